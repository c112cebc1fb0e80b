//! What a caller knows about a history file, and what its check needs of it.

use std::sync::Arc;

use super::read::{Adapter, FindNames};

/// Where a Jepsen file stores its keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Keys {
    /// Detect from the file: keys are in the values if reads are invoked as `[key nil]`.
    #[default]
    Auto,
    /// Each `:value` is `[key value]`.
    InValue,
    /// Each `:value` is the value.
    None,
}

/// What gives the real-time order of a file of events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum EventOrder {
    /// The file's order, `index` and `time` are compared. A file in which they contradict each other is refused.
    #[default]
    Auto,
    /// The file's order, whatever `index` and `time` say.
    File,
    /// The field `time`. Events at the same time are concurrent.
    Time,
}

/// The unit of the numbers that a file gives as times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TimeUnit {
    /// Seconds.
    Seconds,
    /// Milliseconds.
    Milliseconds,
    /// Microseconds.
    Microseconds,
    /// Nanoseconds.
    Nanoseconds,
    /// The numbers only count.
    None,
}

impl TimeUnit {
    /// Returns the length of the unit in nanoseconds, if it has one.
    pub fn nanoseconds(self) -> Option<u64> {
        match self {
            TimeUnit::Seconds => Some(1_000_000_000),
            TimeUnit::Milliseconds => Some(1_000_000),
            TimeUnit::Microseconds => Some(1_000),
            TimeUnit::Nanoseconds => Some(1),
            TimeUnit::None => None,
        }
    }
}

/// The options of [`History::read_as`](crate::History::read_as). Errors and notes call them by their flags in
/// `squall check`.
///
/// ```
/// use checker::history::{History, ReadOptions};
///
/// let events = r#"{"process":1,"type":"invoke","f":"write","val":7}"#;
/// let refusal = History::read(events.as_bytes()).unwrap_err();
/// assert!(refusal.to_string().contains("--field value=val"));
///
/// let mut options = ReadOptions::default();
/// options.fields.push(("value".into(), "val".into()));
/// let (history, _) = History::read_as(events.as_bytes(), &options)?;
/// assert_eq!(history.describe(history.id(0).unwrap()), "write 7 (outcome unknown)");
/// # Ok::<(), checker::history::HistoryError>(())
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ReadOptions {
    /// Where a file of events stores its keys (`--keys`).
    pub keys: Keys,
    /// What gives the order of events (`--order`).
    pub order: EventOrder,
    /// The unit of the file's times (`--unit`).
    pub unit: Option<TimeUnit>,
    /// Pairs of one of [`FIELDS`](Self::FIELDS) and the name that the file has for it (`--field`).
    pub fields: Vec<(String, String)>,
    /// Fields that say nothing about an operation (`--ignore-field`).
    pub ignored_fields: Vec<String>,
    /// Pairs of an operation and the name that the file has for it (`--op`).
    pub operations: Vec<(String, String)>,
    /// Operations that change nothing, and are left out (`--ignore-op`).
    pub ignored_operations: Vec<String>,
    /// Whether an event's read of nil stays in the history, as a read of null.
    pub keeps_nil_reads: bool,
    /// The most memory, in bytes, that the history and the importer's tables may hold. There is no limit by default.
    pub bytes_max: u64,
    /// Whether the check compares the operations of different clients in real time, which is the default. If not, a
    /// file needs no invocations, and the times in its history only keep each client's order.
    pub needs_real_time: bool,
    /// Whether the check needs the order of each client's operations.
    pub needs_sessions: bool,
    /// Whether the check measures the time between events.
    pub needs_durations: bool,
    /// Finds a driver's own names. A caller that sets it holds its verdict against the file's other readings.
    #[doc(hidden)]
    pub find_names: Option<FindNames>,
    /// Whether a read of nil matches any value, whoever wrote the events (`--drop-nil-reads`).
    #[doc(hidden)]
    pub drops_nil_reads: bool,
    /// The model that the user has chosen (`--model`), which says what a verb such as `push` means.
    #[doc(hidden)]
    pub model: Option<String>,
    /// Whether the user has said how the objects start (`--initial`).
    #[doc(hidden)]
    pub has_initial_state: bool,
    #[doc(hidden)]
    pub adapter: Option<Arc<dyn Adapter>>,
}

impl ReadOptions {
    /// The fields that a file may have under other names.
    pub const FIELDS: &[&str] = &[
        "client", "op", "key", "value", "from", "to", "output", "ok", "call", "return", "process", "type", "f", "time",
        "index", "final",
    ];

    pub(super) fn with_keys(keys: Keys) -> Self {
        ReadOptions {
            keys,
            ..ReadOptions::default()
        }
    }

    pub(super) fn weighs_readings(&self) -> bool {
        self.find_names.is_some()
    }

    #[doc(hidden)]
    pub fn ignores_field(&self, name: &str) -> bool {
        self.ignored_fields.iter().any(|ignored| is_same_name(ignored, name))
    }
}

impl Default for ReadOptions {
    fn default() -> Self {
        ReadOptions {
            keys: Keys::Auto,
            order: EventOrder::Auto,
            unit: None,
            fields: Vec::new(),
            ignored_fields: Vec::new(),
            operations: Vec::new(),
            ignored_operations: Vec::new(),
            keeps_nil_reads: false,
            bytes_max: u64::MAX,
            needs_real_time: true,
            needs_sessions: false,
            needs_durations: false,
            find_names: None,
            drops_nil_reads: false,
            model: None,
            has_initial_state: false,
            adapter: None,
        }
    }
}

/// Returns whether two names differ at most in letter case, outer spaces, a keyword's colon, and `_` for `-`.
pub(super) fn is_same_name(one: &str, other: &str) -> bool {
    letters(one).eq(letters(other))
}

/// Returns the spelling that all names share for which [`is_same_name`] holds.
pub(super) fn plain_name(name: &str) -> String {
    letters(name).collect()
}

fn letters(name: &str) -> impl Iterator<Item = char> {
    let letters = name.trim().trim_start_matches(':').chars();
    letters.map(|letter| {
        if letter == '_' {
            '-'
        } else {
            letter.to_ascii_lowercase()
        }
    })
}
