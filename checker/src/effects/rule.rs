//! How often an effect may happen, given how the requests of its identifier have ended.

use std::fmt;
use std::str::FromStr;

/// How often something may happen: `1`, `0..1` or `1..`. Both ends are included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Count {
    min: u32,
    /// `u32::MAX` if there is no limit.
    max: u32,
}

/// Why a text is no [`Count`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CountError {
    /// It is neither a whole number nor a range of those.
    #[error("write a whole number such as 1, or a range such as \"0..1\" or \"1..\"")]
    Syntax,
    /// Its range is empty.
    #[error("write the lower end of the range first")]
    Reversed,
}

impl Count {
    /// Returns the count that allows only `times`.
    pub const fn exactly(times: u32) -> Self {
        Self { min: times, max: times }
    }

    /// Returns the fewest times that it allows.
    pub fn min(self) -> u32 {
        self.min
    }

    /// Returns it as words that follow "must happen".
    pub(super) fn describe(self) -> String {
        match (self.min, self.max) {
            (min, max) if min == max => describe_times(min),
            (min, u32::MAX) => format!("at least {}", describe_times(min)),
            (0, max) => format!("at most {}", describe_times(max)),
            (min, max) => format!("{min} to {max} times"),
        }
    }
}

pub(super) fn describe_times(times: u32) -> String {
    match times {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{times} times"),
    }
}

impl FromStr for Count {
    type Err = CountError;

    fn from_str(text: &str) -> Result<Self, CountError> {
        let (min, max) = text.split_once("..").unwrap_or((text, text));
        let min = min.trim().parse().map_err(|_| CountError::Syntax)?;
        let max = match max.trim() {
            "" => u32::MAX,
            max => max.parse().map_err(|_| CountError::Syntax)?,
        };
        if min > max {
            return Err(CountError::Reversed);
        }
        Ok(Self { min, max })
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.min, self.max) {
            (min, max) if min == max => write!(f, "{min}"),
            (min, u32::MAX) => write!(f, "{min}.."),
            (min, max) => write!(f, "{min}..{max}"),
        }
    }
}

/// What a client knows after all its requests under one identifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// One of them has succeeded.
    Confirmed,
    /// Every one was refused.
    Refused,
    /// None has succeeded, and one has had no definite answer. A later refusal says nothing about that one.
    Unknown,
}

/// The requests under one identifier.
#[derive(Clone, Copy, Debug, Default)]
pub struct Attempts {
    /// How many were begun.
    pub begun: u32,
    /// How many of those were refused.
    pub refused: u32,
    /// Whether one has succeeded.
    pub is_confirmed: bool,
}

impl Attempts {
    /// Returns what they add up to.
    pub fn outcome(self) -> Outcome {
        if self.is_confirmed {
            Outcome::Confirmed
        } else if self.refused == self.begun {
            Outcome::Refused
        } else {
            Outcome::Unknown
        }
    }
}

/// How an effect breaks its rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Anomaly {
    /// It has happened too seldom. Only this can mend itself.
    Missing,
    /// It has happened too often.
    Duplicated,
    /// It has happened, and must not.
    Unexpected,
}

/// How often an effect may happen after each [`Outcome`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rule {
    ok: Count,
    refused: Count,
    /// `None` unless the user has set it.
    unknown: Option<Count>,
}

impl Rule {
    /// Fills in the defaults: once after a success, and never after a refusal.
    pub fn new(ok: Option<Count>, refused: Option<Count>, unknown: Option<Count>) -> Self {
        let ok = ok.unwrap_or(Count::exactly(1));
        let refused = refused.unwrap_or(Count::exactly(0));
        Self { ok, refused, unknown }
    }

    /// Returns how often the effect may happen after `outcome`.
    pub fn count(self, outcome: Outcome) -> Count {
        match outcome {
            Outcome::Confirmed => self.ok,
            Outcome::Refused => self.refused,
            // An unknown outcome is one of those two, so by default it allows whatever they do.
            Outcome::Unknown => self.unknown.unwrap_or(Count {
                min: self.ok.min.min(self.refused.min),
                max: self.ok.max.max(self.refused.max),
            }),
        }
    }

    /// Returns whether the effect follows only a success, so that a request which has it has succeeded.
    pub fn proves_success(self) -> bool {
        self.refused.max == 0 && self.ok.max > 0
    }

    /// Returns the outcome to judge by, if an effect that [proves success](Self::proves_success) has happened or not.
    pub fn infer(self, outcome: Outcome, is_proven: bool) -> Outcome {
        if outcome == Outcome::Unknown && is_proven && self.unknown.is_none() {
            Outcome::Confirmed
        } else {
            outcome
        }
    }

    /// Judges an effect that has happened so many `times`. An identifier that nobody has asked for has no outcome.
    pub fn judge(self, outcome: Option<Outcome>, times: u32) -> Option<Anomaly> {
        let count = outcome.map_or(Count::exactly(0), |outcome| self.count(outcome));
        if times < count.min {
            Some(Anomaly::Missing)
        } else if times <= count.max {
            None
        } else if count.max == 0 {
            Some(Anomaly::Unexpected)
        } else {
            Some(Anomaly::Duplicated)
        }
    }
}

/// The key under which a history has the observations of an effect, such as `shipped ok=1 refused=0 unknown=0..1`. It
/// holds all that the check needs to know of the system file, and has `unknown` only if the user has set that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key<'a> {
    /// The name of the effect.
    pub name: &'a str,
    /// How often it may happen.
    pub rule: Rule,
    /// A restart may have lost the effects of the identifiers that were first sent until this time.
    pub lost_until: Option<u64>,
}

impl<'a> Key<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let (name, rest) = text.split_once(" ok=")?;
        let (ok, rest) = rest.split_once(" refused=")?;
        let (rest, lost_until) = split_optional(rest, " lost-until=")?;
        let (refused, unknown) = split_optional(rest, " unknown=")?;
        let rule = Rule {
            ok: ok.parse().ok()?,
            refused: refused.parse().ok()?,
            unknown,
        };
        Some(Self { name, rule, lost_until })
    }
}

/// Splits an optional last field off a key. Returns `None` if its value is not valid.
fn split_optional<'a, T: FromStr>(text: &'a str, label: &str) -> Option<(&'a str, Option<T>)> {
    match text.split_once(label) {
        Some((rest, value)) => Some((rest, Some(value.parse().ok()?))),
        None => Some((text, None)),
    }
}

impl fmt::Display for Key<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Rule { ok, refused, unknown } = self.rule;
        write!(f, "{} ok={ok} refused={refused}", self.name)?;
        if let Some(unknown) = unknown {
            write!(f, " unknown={unknown}")?;
        }
        match self.lost_until {
            Some(time) => write!(f, " lost-until={time}"),
            None => Ok(()),
        }
    }
}
