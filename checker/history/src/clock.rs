//! The unit of a history's timestamps, and how to format them.
//!
//! No verdict depends on the unit: the checker only compares timestamps.

/// The duration of one tick of a history's clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Clock {
    /// A logical tick: timestamps count events, or the unit is unknown.
    #[default]
    Counter,
    /// A nanosecond.
    Nanoseconds,
    /// A microsecond.
    Microseconds,
    /// A millisecond.
    Milliseconds,
}

/// A clock of unknown unit that reaches this value (one millisecond) is assumed to count nanoseconds.
const NANOSECONDS_FROM: u64 = 1_000_000;
/// The years 2014 to 2036, in milliseconds since 1970.
const EPOCH_MILLISECONDS: std::ops::Range<u64> = 1_400_000_000_000..2_100_000_000_000;
/// About a day in milliseconds. In nanoseconds it would be a tenth of a second, too short for a real history.
const DAY_OR_SO: u64 = 100_000_000;

impl Clock {
    /// Guesses the unit of timestamps that range from `earliest` to `latest`. The guess is nanoseconds, unless they are
    /// small enough to be event counts or look like recent Unix milliseconds spanning at most about a day.
    pub fn guess(earliest: u64, latest: u64) -> Self {
        if EPOCH_MILLISECONDS.contains(&earliest) && latest - earliest < DAY_OR_SO {
            Clock::Milliseconds
        } else if latest >= NANOSECONDS_FROM {
            Clock::Nanoseconds
        } else {
            Clock::Counter
        }
    }

    /// Whether times are shown in seconds.
    pub fn is_known(self) -> bool {
        self != Clock::Counter
    }

    /// Formats a time without its unit: in seconds at full precision if the clock is known.
    pub fn number(self, time: u64) -> String {
        let digits = match self {
            Clock::Counter => return time.to_string(),
            Clock::Milliseconds => 3,
            Clock::Microseconds => 6,
            Clock::Nanoseconds => 9,
        };
        let one = 10u64.pow(digits);
        let fraction = format!("{:0width$}", time % one, width = digits as usize);
        let fraction = fraction.trim_end_matches('0');
        let point = if fraction.is_empty() { "" } else { "." };
        format!("{}{point}{fraction}", time / one)
    }

    /// Formats a time with its unit: `1.5 s`.
    pub fn time(self, time: u64) -> String {
        self.number(time) + self.unit()
    }

    /// Formats an interval, which may be open-ended: `[1.5, 2] s`.
    pub fn interval(self, from: u64, to: Option<u64>) -> String {
        let from = self.number(from);
        match to {
            Some(to) => format!("[{from}, {}]{}", self.number(to), self.unit()),
            None if self.is_known() => format!("[{from}{}, …", self.unit()),
            None => format!("[{from}, …"),
        }
    }

    fn unit(self) -> &'static str {
        if self.is_known() { " s" } else { "" }
    }
}
