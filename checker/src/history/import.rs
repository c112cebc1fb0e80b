//! What a reader of histories made of a file beside the operations: what it left out, and how it took the values.
//!
//! Owns the counts and their words. A reader that leaves something out says so here, so that a verdict is never about
//! less than it seems to be.

use std::collections::BTreeMap;
use std::fmt;

use super::Operation;

/// Most names of fields that were passed over that are kept.
const PASSED_NAMES_MAX: usize = 16;

/// The version that a read of a register has shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReadVersion {
    /// The place of the read among the operations, or of what follows it where it is none of them.
    pub(super) place: usize,
    pub(super) version: i64,
    /// The read, where it has shown nil: without the version that says nothing, so it is not among the operations.
    pub(super) nil: Option<Operation>,
}

/// What a history was made of. Nothing was left out of JSON Lines, or of a history that was built by calls.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Import {
    /// Whether the values of the file were `[key value]`, and each key is an object of its own.
    pub has_keys_in_values: bool,
    /// How many reads returned nil: what they saw is not known, so they constrain nothing.
    pub nil_reads: usize,
    /// Those reads.
    pub(super) nil: Vec<Operation>,
    /// Clients that have a name in the file which does not end in their number here, by that.
    pub client_names: Vec<(u32, String)>,
    /// Versions of registers, `[version value]`, that no operation has.
    pub versions: usize,
    /// The versions that reads have shown, in the order of the file.
    pub(super) read_versions: Vec<ReadVersion>,
    /// Requests that say nothing of what there is now: for an earlier revision, say, or to compact.
    pub other_requests: usize,
    /// Events of processes without a number, the nemesis: they are no operations.
    pub nemesis_events: usize,
    /// Operations that failed, so did not happen; in the order of the file.
    pub failed: Vec<Operation>,
    /// Events by their places, which are the times of this history, with the times that the file gives them in
    /// nanoseconds, as far as it does.
    pub(super) times: Vec<(u64, u64)>,
    /// Fields that say nothing about an operation, so were passed over.
    pub passed_fields: usize,
    /// How many of them had each name; of sixteen names at most.
    pub passed_names: BTreeMap<String, usize>,
}

impl Import {
    /// Counts a field that was passed over.
    pub(super) fn pass(&mut self, name: &str) {
        self.passed_fields += 1;
        if let Some(count) = self.passed_names.get_mut(name) {
            *count += 1;
        } else if self.passed_names.len() < PASSED_NAMES_MAX {
            self.passed_names.insert(name.to_owned(), 1);
        }
    }

    /// Whether anything of the file is not among the operations.
    pub fn leaves_out(&self) -> bool {
        self.nil_reads + self.versions + self.other_requests + self.nemesis_events + self.failed.len() > 0
    }
}

/// What was left out, as `2 failed operations, 1 read of nil`; empty when that is nothing.
impl fmt::Display for Import {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts = [
            (self.failed.len(), "failed operation", "failed operations"),
            (self.nil_reads, "read of nil", "reads of nil"),
            (self.versions, "version of a value", "versions of values"),
            (
                self.other_requests,
                "request about nothing that there is now",
                "requests about nothing that there is now",
            ),
            (self.nemesis_events, "event of the nemesis", "events of the nemesis"),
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
