//! Log Matching: if two logs have an entry of the same index and term, they are equal up to there (Raft figure 3,
//! §5.3).
//!
//! The check remembers the hash chain of every entry that any log ever held, in memory or on disk, even after its
//! removal. Each entry is created once by one leader, so the chain at a given index and term never changes. An index
//! rarely sees more than one term, so a dense table holds the latest term of each index, and displaced entries go to a
//! map. This takes 16 bytes per index plus one map entry per displaced entry, which is bounded by the number of entries
//! created in the run.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::PropertyInfo;
use super::ghost::{Ghost, LogPosition};
use super::names::name_holders;
use super::violation::{PropertyResult, Step, Violation};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "log-matching",
    about: "two logs that hold an entry of the same index and term are equal up to it, in memory and on disk",
    source: "Raft figure 3 and section 5.3; etcd and CCF LogMatchingInv",
};

/// The hash chain at every index and term ever seen.
#[derive(Clone, Debug, Default)]
pub struct LogMatching {
    /// The highest term seen at each index; index `i` is at `i - 1`.
    pub(super) latest: Vec<LogPosition>,
    /// Maps (index, term) to the chain, for all lower terms. Used only for lookups.
    pub(super) older: HashMap<(u64, u64), u64, FxBuildHasher>,
}

impl LogMatching {
    /// Records the next position covered by the founders' initial snapshot.
    pub fn found(&mut self, mark: LogPosition) {
        self.latest.push(mark);
    }

    /// Checks an entry about to be added at `index` to either of the node's logs. `index` must be at most one above the
    /// highest seen so far.
    pub fn appended(&mut self, ghost: &Ghost, step: Step, index: u64, mark: LogPosition) -> PropertyResult {
        let offset = usize::try_from(index - 1).expect("a log that is held in memory has an index that fits it");
        let Some(latest) = self.latest.get_mut(offset) else {
            assert!(
                offset == self.latest.len(),
                "log-matching sees indices without holes, as index-order checked"
            );
            self.latest.push(mark);
            return Ok(());
        };
        if *latest == mark {
            return Ok(());
        }
        let chain = if latest.term == mark.term {
            latest.chain
        } else if latest.term < mark.term {
            self.older.insert((index, latest.term), latest.chain);
            *latest = mark;
            mark.chain
        } else {
            *self.older.entry((index, mark.term)).or_insert(mark.chain)
        };
        if chain == mark.chain {
            Ok(())
        } else {
            Err(mismatch(ghost, step, index, LogPosition { chain, ..mark }))
        }
    }
}

#[cold]
fn mismatch(ghost: &Ghost, step: Step, index: u64, first: LogPosition) -> Box<Violation> {
    let term = first.term;
    let message = format!(
        "n{} has an entry {index} of term {term} that differs from the first entry {index} of term {term}{}, in its \
         content or in the entries before it.",
        step.node,
        name_holders(ghost, index, first)
    );
    step.broken(INFO.name, "other-log", message)
        .in_term(term)
        .at_index(index)
}
