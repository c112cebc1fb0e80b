//! What a caller knows about a history file, and what its check needs of it.

use super::rules::{Meaning, Rule};
use super::text::name::is_same_name;

/// What `--field` calls the array of records inside an object that describes the test.
pub const RECORDS_FIELD: &str = "records";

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
    /// Pairs of one of [`FIELDS`](Self::FIELDS) and the name that the file has for it (`--field`). `input.key` and
    /// `args.0` lead into an object and a list, and `table+row` joins two fields.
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
    /// Whether the caller judges the evidence of the import itself.
    #[doc(hidden)]
    pub weighs_readings: bool,
    /// Whether the options say all that the file means, so that no other field gets a role (`--no-guess`).
    #[doc(hidden)]
    pub is_complete: bool,
    /// The names in the options that hit only a field of exactly that spelling. Others hit any letter case.
    #[doc(hidden)]
    pub exact_names: Vec<String>,
    /// Whether `operations` only says what the codes in Porcupine's format mean, which its importer then follows.
    #[doc(hidden)]
    pub has_porcupine_codes: bool,
    /// What records mean that meet a condition (`--failed-if` and its kin).
    #[doc(hidden)]
    pub rules: Vec<Rule>,
    /// Pairs of a subject and its meaning (`--assume`).
    #[doc(hidden)]
    pub assumed: Vec<(String, String)>,
    /// Whether a read of nil matches any value, whoever wrote the events (`--drop-nil-reads`).
    #[doc(hidden)]
    pub drops_nil_reads: bool,
    /// The model that the user has chosen (`--model`), which says what a verb such as `push` means.
    #[doc(hidden)]
    pub model: Option<String>,
    /// Whether the user has said how the objects start (`--initial`).
    #[doc(hidden)]
    pub has_initial_state: bool,
}

impl ReadOptions {
    /// The fields that a file may have under other names.
    pub const FIELDS: &[&str] = &[
        "client", "op", "key", "value", "from", "to", "output", "ok", "call", "return", "process", "type", "f", "time",
        "index", "final",
    ];

    /// Returns the file's name for our field `ours`, if the caller has given one.
    pub fn find_field(&self, ours: &str) -> Option<&str> {
        let (_, theirs) = self.fields.iter().find(|(own, _)| own == ours)?;
        Some(theirs)
    }

    /// Returns whether the caller has given `subject` this `meaning`.
    pub fn assumes(&self, subject: &str, meaning: &str) -> bool {
        self.assumed.iter().any(|own| own.0 == subject && own.1 == meaning)
    }

    #[doc(hidden)]
    pub fn has_rule(&self, meaning: Meaning) -> bool {
        self.rules.iter().any(|rule| rule.meaning == meaning)
    }

    /// Returns whether the field `name` is among the ignored ones.
    pub fn ignores_field(&self, name: &str) -> bool {
        self.ignored_fields.iter().any(|ignored| self.hits(ignored, name))
    }

    /// Returns whether `given`, a name in the options, stands for the field `name`.
    pub(super) fn hits(&self, given: &str, name: &str) -> bool {
        given == name || is_same_name(given, name) && self.exact_names.iter().all(|exact| exact != given)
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
            weighs_readings: false,
            is_complete: false,
            exact_names: Vec::new(),
            has_porcupine_codes: false,
            rules: Vec::new(),
            assumed: Vec::new(),
            drops_nil_reads: false,
            model: None,
            has_initial_state: false,
        }
    }
}
