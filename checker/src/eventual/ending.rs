//! Which reads of a key stand for its end.
//!
//! A read is *quiet* if it began after the key's last write: after every acknowledged write returned, and after every
//! write of unknown outcome was called. A read is *marked* if the test calls it final. The *closing* reads are the
//! quiet ones that are marked or that no other read follows; they are what can show convergence.
//!
//! Without a quiet read, the verdict of a key with writes is at best *unknown*. It is also at best *unknown* if no add
//! is known to have taken effect, or if the quiet reads that are marked or end the history do not show convergence.

use crate::sort;
use std::cmp::Reverse;

use crate::findings::{Tally, cite};
use crate::history::{History, Op, OperationId};

pub(super) const READ_AT_THE_END: &str = "end the test by stopping the writes, healing all faults, waiting, and then \
    reading on every node; mark those reads as final";

/// The reads that the test marked as final.
pub(super) struct Marks(Vec<OperationId>);

impl Marks {
    pub(super) fn new(history: &History, finals: &[OperationId]) -> Self {
        let is_read =
            |id: &OperationId| id.index() < history.len() && matches!(history.operation(*id).op, Op::Read { .. });
        let mut ids: Vec<_> = finals.iter().copied().filter(is_read).collect();
        ids.sort_unstable();
        ids.dedup();
        Marks(ids)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Notes the marked reads that never returned.
    pub(super) fn note_unanswered(&self, history: &History, tally: &mut Tally) {
        let unanswered = self.0.iter().filter(|&&id| history.returned(id).is_none()).count();
        if unanswered > 0 {
            tally.note(format!(
                "Of the reads marked as final, {unanswered} did not complete; what they would have seen is not checked."
            ));
        }
    }
}

/// A completed read.
#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) id: OperationId,
    pub(super) call: u64,
    pub(super) returned: u64,
    pub(super) is_quiet: bool,
    pub(super) is_marked: bool,
    pub(super) is_closing: bool,
}

/// The reads of one key.
pub(super) struct Ending {
    /// The latest to begin comes first.
    pub(super) reads: Vec<Read>,
    last_write: Option<OperationId>,
}

impl Ending {
    /// Classifies the reads among `ids`, the operations of one key. All others count as writes.
    pub(super) fn new(history: &History, ids: &[OperationId], marks: &Marks) -> Self {
        let is_read = |id: &OperationId| matches!(history.operation(*id).op, Op::Read { .. });
        let end = |id: OperationId| history.returned(id).unwrap_or(history.call(id));
        let last_write = ids.iter().copied().filter(|id| !is_read(id)).max_by_key(|&id| end(id));
        let completed = |id: OperationId| {
            let call = history.call(id);
            Some(Read {
                id,
                call,
                returned: history.returned(id)?,
                is_quiet: last_write.is_none_or(|write| end(write) < call),
                is_marked: marks.0.binary_search(&id).is_ok(),
                is_closing: false,
            })
        };
        let mut reads: Vec<_> = ids.iter().copied().filter(is_read).filter_map(completed).collect();
        sort::by_any_key(&mut reads, |read| Reverse((read.call, read.id)));
        let last_call = reads.first().map_or(0, |last| last.call);
        for read in &mut reads {
            read.is_closing = read.is_quiet && (read.is_marked || read.returned >= last_call);
        }
        Ending { reads, last_write }
    }

    /// Returns the reads that `is_wanted` accepts, latest first.
    pub(super) fn select(&self, is_wanted: fn(&Read) -> bool) -> Vec<Read> {
        self.reads.iter().copied().filter(is_wanted).collect()
    }

    /// Adds the key to the totals, and doubts the verdict if no read is quiet.
    pub(super) fn tally(&self, history: &History, tally: &mut Tally) {
        tally.add("keys", 1);
        tally.add("reads", self.reads.len());
        tally.add("final-reads", self.reads.iter().filter(|read| read.is_marked).count());
        if let Some(write) = self.last_write
            && !self.reads.first().is_some_and(|last| last.is_quiet)
        {
            tally.doubt(READ_AT_THE_END, || {
                let write = cite(history, write);
                format!("no completed read of its key began after the last write, {write}")
            });
        }
    }
}
