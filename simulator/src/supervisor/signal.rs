//! The signals that stop a process, with the names and numbers of Linux on x86-64. See signal(7).

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

const KILL: u8 = 9;
const TERM: u8 = 15;
/// The real-time signals as glibc numbers them, which keeps the first two for itself.
const REAL_TIME_MIN: u8 = 34;
const REAL_TIME_MAX: u8 = 64;

/// The names of the signals from 1 on.
const NAMES: [&str; 31] = [
    "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2", "PIPE", "ALRM", "TERM",
    "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG", "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH", "IO",
    "PWR", "SYS",
];

/// The signal with which a [`Stop`](super::Stop) begins. It is written without `SIG`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum StopSignal {
    /// The process may shut down, as in a deploy. If it has a stop signal of its own, it gets that instead.
    #[default]
    Term,
    /// The process ends at once.
    Kill,
    /// Any other signal, by its number. The process may shut down too.
    Other(u8),
}

/// A text that is neither the name nor the number of a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is no signal of Linux")]
pub struct UnknownSignal;

impl StopSignal {
    /// The standard signals, each with its name.
    pub const NAMED: [(&str, Self); NAMES.len()] = {
        let mut named = [("", Self::Term); NAMES.len()];
        let mut index = 0;
        while index < NAMES.len() {
            named[index] = (NAMES[index], Self::of(index as u8 + 1));
            index += 1;
        }
        named
    };

    const fn of(number: u8) -> Self {
        match number {
            TERM => Self::Term,
            KILL => Self::Kill,
            other => Self::Other(other),
        }
    }

    /// Returns the signal's number.
    pub const fn number(self) -> u8 {
        match self {
            Self::Term => TERM,
            Self::Kill => KILL,
            Self::Other(number) => number,
        }
    }
}

impl fmt::Display for StopSignal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (Self::NAMED.iter().find(|(_, it)| it == self), self.number()) {
            (Some((name, _)), _) => f.write_str(name),
            (None, number @ REAL_TIME_MIN..) => write!(f, "RTMIN+{}", number - REAL_TIME_MIN),
            (None, number) => write!(f, "{number}"),
        }
    }
}

impl FromStr for StopSignal {
    type Err = UnknownSignal;

    /// Takes what Docker takes: a number, or a name in any case, with or without `SIG`.
    fn from_str(text: &str) -> Result<Self, UnknownSignal> {
        let upper = text.to_ascii_uppercase();
        let name = upper.strip_prefix("SIG").unwrap_or(&upper);
        let number = match (name, name.split_at_checked("RTMIN+".len())) {
            ("RTMIN", _) => Some(REAL_TIME_MIN),
            ("RTMAX", _) => Some(REAL_TIME_MAX),
            (_, Some(("RTMIN+", step))) => step.parse().ok().and_then(|it| REAL_TIME_MIN.checked_add(it)),
            (_, Some(("RTMAX-", step))) => {
                let number = step.parse().ok().and_then(|it| REAL_TIME_MAX.checked_sub(it));
                number.filter(|number| *number >= REAL_TIME_MIN)
            }
            _ => match Self::NAMED.iter().find(|(known, _)| *known == name) {
                Some((_, signal)) => Some(signal.number()),
                None => text.parse().ok(),
            },
        };
        let number = number.filter(|number| (1..=REAL_TIME_MAX).contains(number));
        number.map(Self::of).ok_or(UnknownSignal)
    }
}

impl From<StopSignal> for String {
    fn from(signal: StopSignal) -> Self {
        signal.to_string()
    }
}

impl TryFrom<String> for StopSignal {
    type Error = UnknownSignal;

    fn try_from(text: String) -> Result<Self, UnknownSignal> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_signal_is_read_as_it_is_written() {
        for number in 1..=REAL_TIME_MAX {
            let signal = StopSignal::of(number);
            assert_eq!(signal.to_string().parse(), Ok(signal));
        }
    }

    #[test]
    fn a_signal_is_spelt_as_docker_takes_it() {
        for (text, number) in [
            ("SIGQUIT", 3),
            ("winch", 28),
            ("2", 2),
            ("SIGRTMIN+3", 37),
            ("RTMAX-1", 63),
        ] {
            assert_eq!(text.parse().map(StopSignal::number), Ok(number), "{text}");
        }
        for text in ["", "0", "65", "SIG", "SIG9", "RTMIN+31", "RTMAX-40", "TERMINATE"] {
            assert_eq!(text.parse::<StopSignal>(), Err(UnknownSignal), "{text}");
        }
    }
}
