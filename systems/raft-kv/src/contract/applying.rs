//! Committed entries reach the state machine at once, within `max_unapplied`. A snapshot is taken at
//! `snapshot_threshold`, and once it is durable the log shrinks to `snapshot_tail` (thesis, section 5.1). A leader
//! may keep more for its followers, within the bound of [`raft_core::Options::keep_entries_for_followers`].

use super::super::benefits;
use super::refusals::size;
use super::{Turn, Verdict};
use raft_core::{Index, Input, Output, Status, WriteId};

/// What a leader may keep for its followers beyond the size of its snapshot, in bytes.
const SPARE_BYTES: usize = 64 * 1024;

#[derive(Clone, Debug)]
pub struct Applying {
    /// The last entry that the state machine was given.
    pub handed_out: Index,
    is_snapshot_requested: bool,
    /// The write that holds the latest snapshot, until it is durable.
    snapshot_write: Option<WriteId>,
    /// The first entry of the log, as far as the disk was told.
    written_first: Index,
}

impl Applying {
    pub fn new(status: &Status) -> Self {
        Self {
            handed_out: status.applied,
            is_snapshot_requested: false,
            snapshot_write: None,
            written_first: status.first_index,
        }
    }

    #[inline]
    pub fn check(&mut self, turn: &Turn<'_>) -> Verdict {
        let (limit, mut requests) = (turn.after.applied + turn.config.max_unapplied, false);
        for output in turn.outputs {
            match output {
                Output::Apply(entry) => {
                    require!(
                        entry.index <= limit,
                        "too-many-unapplied",
                        "hands out entry {}, although its limit on unapplied entries ends at entry {limit}",
                        entry.index
                    );
                    self.handed_out = entry.index;
                }
                Output::Restore(snapshot) => self.handed_out = snapshot.last.index,
                Output::TakeSnapshot { .. } => requests = true,
                _ => {}
            }
        }
        let due = turn.after.commit.min(limit);
        require!(
            self.handed_out >= due,
            "not-handed-out",
            "keeps the committed entry {due} from its state machine"
        );
        self.check_snapshot(turn, requests)?;
        self.check_compaction(turn)
    }

    #[inline(always)]
    fn check_snapshot(&mut self, turn: &Turn<'_>, requests: bool) -> Verdict {
        let (since, threshold) = (
            turn.after.applied.saturating_sub(turn.after.snapshot_index),
            turn.config.snapshot_threshold,
        );
        match *turn.input {
            Input::Applied(_) => {
                let is_due = !self.is_snapshot_requested && threshold.is_some_and(|threshold| since >= threshold);
                require!(
                    requests == is_due,
                    "snapshot-threshold",
                    "{} a snapshot after {since} entries since the last one, with {}",
                    if requests { "asks for" } else { "does not ask for" },
                    threshold.map_or_else(|| "no threshold".to_owned(), |at| format!("a threshold of {at}"))
                );
                self.is_snapshot_requested |= requests;
            }
            Input::SnapshotTaken { index, .. } => {
                require!(
                    turn.after.snapshot_index == index.max(turn.before.snapshot_index),
                    "snapshot-dropped",
                    "does not keep the later of its last snapshot and the one at entry {index}"
                );
                turn.reach_if(index < turn.before.snapshot_index, benefits::SNAPSHOT_OVERTAKEN);
                self.is_snapshot_requested = false;
            }
            _ => {}
        }
        Ok(())
    }

    #[inline(always)]
    fn check_compaction(&mut self, turn: &Turn<'_>) -> Verdict {
        let Turn { before, after, .. } = turn;
        let (first, mut due) = (after.first_index, before.first_index);
        if let Input::Persisted(id) = *turn.input
            && self.snapshot_write.take_if(|write| *write <= id).is_some()
        {
            due = due.max(after.snapshot_index.saturating_sub(turn.config.snapshot_tail) + 1);
            if (before.first_index..due).contains(&first) && may_keep_up_to(turn, due) {
                due = first;
            }
        }
        require!(
            first == due || turn.has_restored(),
            "compaction",
            "begins its log at entry {first} instead of {due}"
        );
        if after.snapshot_index != before.snapshot_index {
            self.snapshot_write = None;
        }
        if let Some(persist) = turn.persist {
            require!(
                persist.start.is_none_or(|start| start.index >= self.written_first),
                "compaction-needless",
                "tells its disk again that the log begins at entry {first}"
            );
            self.snapshot_write = persist.snapshot.as_ref().map(|_| persist.id).or(self.snapshot_write);
            self.written_first = persist.start.map_or(self.written_first, |start| start.index + 1);
        }
        require!(
            self.written_first == first || after.failed,
            "compaction-not-written",
            "has not told its disk that the log begins at entry {first}"
        );
        Ok(())
    }
}

/// Returns whether a node may keep the entries that its log has before the entry `due`.
#[cold]
fn may_keep_up_to(turn: &Turn<'_>, due: Index) -> bool {
    let kept = turn.raft.log().from(turn.after.first_index);
    let bytes: usize = kept.take_while(|entry| entry.index < due).map(size).sum();
    let snapshot_bytes = turn.raft.snapshot().map_or(0, |snapshot| snapshot.data.len());
    turn.led() && turn.raft.options().keep_entries_for_followers && bytes <= snapshot_bytes + SPARE_BYTES
}
