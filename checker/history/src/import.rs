//! A summary of an import: what the parser dropped from the file, and how it interpreted the values.
//!
//! Parsers record every omission here, so that a verdict never covers less than it appears to.

use std::collections::BTreeMap;
use std::fmt;

use super::{Clock, Operation, OperationId};

/// The register version that a read observed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReadVersion {
    /// The index of the read among the operations or, if it was dropped, of the next operation.
    pub(super) place: usize,
    pub(super) version: i64,
    /// The read itself if it returned nil. Such a read is uninformative without its version, so it was dropped.
    pub(super) nil: Option<Operation>,
}

/// One thing that an importer assumed about a file, or did not read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Note {
    /// What it is about, such as `keys`, `order`, `times` or `unknown fields`.
    pub subject: &'static str,
    /// What was assumed or left, and the option that overrides it.
    pub text: String,
    /// Whether the importer chose among several readings.
    pub is_guess: bool,
    /// The options of `squall check` that state the guess, if any do.
    pub options: String,
}

impl Note {
    /// Creates a note that is no guess.
    pub fn new(subject: &'static str, text: impl Into<String>) -> Self {
        Note {
            subject,
            text: text.into(),
            is_guess: false,
            options: String::new(),
        }
    }

    /// Creates the note on an option that had no effect.
    pub fn unused(text: String) -> Self {
        Note::new("not used", text)
    }

    /// Marks the note as a guess that `options` would state.
    #[must_use]
    pub fn stated_by(mut self, options: impl Into<String>) -> Self {
        self.options = options.into();
        self.guessed()
    }

    /// Marks the note as a guess.
    #[must_use]
    pub fn guessed(mut self) -> Self {
        self.is_guess = true;
        self
    }
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.subject, self.text)
    }
}

/// The files of a history, through all of which its lines are numbered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LineNames {
    /// The name of each file, and the number that was added to its lines. Empty for a single file.
    pub(super) files: Vec<(String, u64)>,
}

impl LineNames {
    /// Returns the file that has a line, and the line's number there. Returns `None` for a single file.
    pub(super) fn locate(&self, line: u64) -> Option<(&str, u64)> {
        let (name, start) = self.files.iter().rfind(|(_, start)| *start < line)?;
        Some((name, line - start))
    }

    /// Returns `line 12`, or among several files `line 2 of FILE`.
    pub fn name(&self, line: u64) -> String {
        match self.locate(line) {
            Some((file, line)) => format!("line {line} of {file}"),
            None => format!("line {line}"),
        }
    }
}

/// A summary of how a history was imported. A history that was built in code has an empty one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Import {
    /// Whether the file's values were `[key value]` pairs, each key being an independent object.
    pub has_keys_in_values: bool,
    /// The number of reads that returned nil. Their results are unknown, so they constrain nothing.
    pub nil_reads: usize,
    /// The reads that returned nil.
    pub(super) nil: Vec<Operation>,
    /// The clients whose name in the file does not end in their assigned number, sorted by number.
    pub client_names: Vec<(u32, String)>,
    /// The number of register versions (`[version value]`) stripped from operations.
    pub versions: usize,
    /// The versions that reads observed, in file order.
    pub(super) read_versions: Vec<ReadVersion>,
    /// The number of requests that do not concern the current state, such as compactions and reads of old revisions.
    pub other_requests: usize,
    /// The number of nemesis events, which are not operations.
    pub nemesis_events: usize,
    /// The operations that failed and therefore did not happen, in file order.
    pub failed: Vec<Operation>,
    /// Maps event positions, which serve as this history's times, to the file's times if all events have one.
    pub times: Vec<(u64, u64)>,
    /// The number of fields ignored because they do not describe an operation.
    pub passed_fields: usize,
    /// The number of ignored fields by name, for at most sixteen names.
    pub passed_names: BTreeMap<String, usize>,
    /// What to call its lines in a message.
    pub line_names: LineNames,
    /// What the importer assumed, and what it did not read.
    pub notes: Vec<Note>,
    #[cfg(feature = "formats")]
    #[doc(hidden)]
    pub evidence: super::formats::internal::Evidence,
    /// The operations that the file marks as `final?`: reads made after the system had time to converge.
    pub final_reads: Vec<OperationId>,
    /// The place of each event position in the order of the events' times; empty if that is the same.
    pub by_time: Vec<u32>,
    /// What a difference of one between two times of the file has become in the history, or in its
    /// [event times](super::History::has_event_times). It is `None` unless the file has numbers for times.
    pub ticks_per_unit: Option<u64>,
    /// The unit of those times, if the file's format or the caller said what it is.
    pub known_clock: Option<Clock>,
}

impl Import {
    #[inline]
    pub(super) fn bytes(&self) -> usize {
        let operations = size_of::<Operation>() * (self.nil.len() + self.failed.len());
        #[cfg(feature = "formats")]
        let operations = operations + self.evidence.bytes();
        let times = size_of_val(&self.times[..]) + size_of_val(&self.by_time[..]);
        operations + times + size_of_val(&self.read_versions[..]) + size_of_val(&self.final_reads[..])
    }

    /// Returns whether the import dropped anything from the file.
    pub fn leaves_out(&self) -> bool {
        self.nil_reads + self.versions + self.other_requests + self.nemesis_events + self.failed.len() > 0
    }
}

/// Lists the omissions, as in `2 failed operations, 1 read of nil`. Writes nothing if there are none.
impl fmt::Display for Import {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts = [
            (self.failed.len(), "failed operation", "failed operations"),
            (self.nil_reads, "read of nil", "reads of nil"),
            (self.versions, "version of a value", "versions of values"),
            (
                self.other_requests,
                "request not about the current state",
                "requests not about the current state",
            ),
            (self.nemesis_events, "nemesis event", "nemesis events"),
        ];
        let mut separator = "";
        for (count, one, many) in counts {
            if count > 0 {
                write!(f, "{separator}{count} {}", if count == 1 { one } else { many })?;
                separator = ", ";
            }
        }
        Ok(())
    }
}
