//! Reads and writes history files. A program that records its histories in memory needs none of this.
//!
//! `detect` tells the format from the content. `jsonl` is our own format, `jepsen` reads Jepsen's events from `edn`,
//! from JSON or from a log, and `porcupine` reads the operations of etcd's tests. `stream` and `objects` cut a file
//! into pieces of bounded size, `independent` finds where its keys are, `value` parses one value, and `error` and
//! `nearest` say what is wrong with it.

mod detect;
pub mod edn;
mod error;
mod independent;
pub mod jepsen;
pub mod jsonl;
mod nearest;
mod objects;
mod porcupine;
mod stream;
mod value;

pub use detect::Format;
pub use error::{HistoryError, Place};
pub use independent::Keys;
pub use value::NotAValue;

use super::record::Record;
use super::{History, Import, Op, OperationId, Value};

/// The maximum number of distinct ignored field names to record.
const PASSED_NAMES_MAX: usize = 16;

impl Import {
    /// Counts an ignored field.
    fn pass(&mut self, name: &str) {
        self.passed_fields += 1;
        if let Some(count) = self.passed_names.get_mut(name) {
            *count += 1;
        } else if self.passed_names.len() < PASSED_NAMES_MAX {
            self.passed_names.insert(name.to_owned(), 1);
        }
    }
}

/// The changes to a history that only an importer makes.
impl History {
    /// Replaces the request of the pending operation `id`. Returns `None` if the history is full.
    fn try_replace_op(&mut self, id: OperationId, op: Op<Value<'_>>) -> Option<()> {
        let Record { client, call, .. } = self.records[id.index()];
        self.records[id.index()] = self.record(client, call, op)?;
        Some(())
    }

    /// Keeps the operations whose flag in `keep` is set. This changes their IDs.
    fn retain(&mut self, keep: &[bool]) {
        assert_eq!(keep.len(), self.records.len(), "one flag for each operation");
        let mut flags = keep.iter();
        self.records
            .retain(|_| *flags.next().expect("as many flags as operations"));
    }
}
