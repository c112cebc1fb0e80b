//! Raft's persistent state as values: a change of it, and the result of all changes. `durable` puts them on disk.

use super::LogMark;
use checker::properties::EntryMark;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use simulator::{NodeId, Process};

/// What a message says of its sender's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acknowledgement {
    pub(super) term: u64,
    pub(super) index: u64,
}

impl Acknowledgement {
    /// Describes a message of `term` that tells the leader that the sender holds its log up to `index`.
    pub fn new(term: u64, index: u64) -> Self {
        Self { term, index }
    }
}

/// What a message says of its sender's vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Vote {
    /// The sender has voted for itself in this term, and asks for the receiver's vote.
    Requested(u64),
    /// The sender votes for the receiver in this term.
    Granted(u64),
}

/// Tells the kit how to read a library's entries, snapshots and messages. Implement it for the node's [`Process`].
///
/// Indexes count from 1. A type that has no `serde` support can be stored as `Vec<u8>`.
pub trait Storable: Process {
    /// An entry of the log.
    type Entry: Clone + Serialize + DeserializeOwned;
    /// A snapshot, or `()` if the library takes none.
    type Snapshot: Clone + Serialize + DeserializeOwned;

    /// Returns an entry's index and term, and a [digest](crate::logbook::digest) of its content.
    fn mark(entry: &Self::Entry) -> EntryMark;

    /// Returns the index and term of the last entry that a snapshot covers. The default suits `()` alone.
    fn last_covered(_snapshot: &Self::Snapshot) -> LogMark {
        LogMark::default()
    }

    /// Returns the vote that a message asks for or grants; a pre-vote is none. The properties `one-durable-vote`,
    /// `election-restriction` and `elected-by-quorum` need this.
    fn find_vote(_message: &Self::Message) -> Option<Vote> {
        None
    }

    /// Returns the acknowledgement in a message, if a leader may count it toward a commit. The properties
    /// `acknowledged-durable`, `committed-acknowledged` and `fit-after-loss` need this.
    fn find_acknowledgement(_message: &Self::Message) -> Option<Acknowledgement> {
        None
    }
}

/// The state that Raft keeps on disk apart from its log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct HardState {
    /// The current term.
    pub term: u64,
    /// The candidate that the node voted for in that term.
    pub vote: Option<NodeId>,
    /// The commit index, or 0 if the library does not store it.
    pub commit: u64,
}

impl HardState {
    /// Creates a hard state.
    pub fn new(term: u64, vote: Option<NodeId>, commit: u64) -> Self {
        Self { term, vote, commit }
    }
}

/// What a library asks to have stored. It becomes one record, so a crash keeps all of it or nothing.
#[derive(Clone, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Change<P: Storable> {
    /// The term, the voted node's number plus one or 0 for none, and the commit index.
    pub(super) hard: Option<(u64, u64, u64)>,
    pub(super) snapshot: Option<P::Snapshot>,
    /// Whether the node took the snapshot itself, so that the entries after it stay.
    pub(super) is_own: bool,
    pub(super) entries: Vec<P::Entry>,
}

impl<P: Storable> Change<P> {
    /// Creates a change. A leader's `snapshot` replaces the whole log. Then the consecutive `entries` replace the log
    /// from their first index on. They may repeat entries that the node holds, such as those that the library keeps
    /// after that snapshot.
    pub fn new(hard: Option<HardState>, snapshot: Option<P::Snapshot>, entries: Vec<P::Entry>) -> Self {
        Self {
            hard: hard.map(|hard| {
                let vote = hard.vote.map_or(0, |node| u64::from(node.0) + 1);
                (hard.term, vote, hard.commit)
            }),
            snapshot,
            is_own: false,
            entries,
        }
    }

    pub(super) fn hard(&self) -> Option<HardState> {
        let (term, vote, commit) = self.hard?;
        let vote = vote.checked_sub(1).map(|node| NodeId(node as u16));
        Some(HardState::new(term, vote, commit))
    }
}

/// The hard state, the latest snapshot and the retained entries of a node, whether or not they are durable.
#[derive(Clone)]
pub struct MemoryLog<P: Storable> {
    hard: HardState,
    snapshot: Option<P::Snapshot>,
    covered: LogMark,
    /// The entry before the first retained one. It is never after `covered`.
    start: LogMark,
    entries: Vec<P::Entry>,
    terms: Vec<u64>,
}

impl<P: Storable> MemoryLog<P> {
    pub(super) fn new(founding: Option<P::Snapshot>) -> Self {
        let start = founding.as_ref().map(P::last_covered).unwrap_or_default();
        Self {
            hard: HardState::new(start.term, None, start.index),
            snapshot: founding,
            covered: start,
            start,
            entries: Vec::new(),
            terms: Vec::new(),
        }
    }

    /// Returns the latest hard state.
    pub fn hard(&self) -> HardState {
        self.hard
    }

    /// Returns the latest snapshot.
    pub fn snapshot(&self) -> Option<&P::Snapshot> {
        self.snapshot.as_ref()
    }

    /// Returns the last entry that the snapshot covers, or zeros if there is no snapshot.
    pub fn covered(&self) -> LogMark {
        self.covered
    }

    /// Returns the index of the first retained entry, or of the next one if none is retained.
    pub fn first_index(&self) -> u64 {
        self.start.index + 1
    }

    /// Returns the index of the last entry, even if only the snapshot holds it.
    pub fn last_index(&self) -> u64 {
        self.start.index + self.entries.len() as u64
    }

    /// Returns the term of a retained entry, or of the one just before them.
    pub fn term(&self, index: u64) -> Option<u64> {
        match index.checked_sub(self.start.index)? {
            0 => Some(self.start.term),
            offset => self.terms.get(offset as usize - 1).copied(),
        }
    }

    /// Returns the entries from `index` on, or `None` if some are compacted or there would be a gap before `index`.
    pub fn entries_from(&self, index: u64) -> Option<&[P::Entry]> {
        self.entries.get(index.checked_sub(self.first_index())? as usize..)
    }

    /// Makes a change. Entries that do not connect to the log are left out: only a lost write leads to that, and the
    /// checkers report it.
    pub fn apply(&mut self, change: &Change<P>) {
        match change.snapshot.clone() {
            // The node's own snapshot drops just the entries that it covers. A leader's replaces the whole log.
            Some(snapshot) if change.is_own => self.compact(snapshot, 0),
            Some(snapshot) => self.install(snapshot),
            None => {}
        }
        for entry in &change.entries {
            let EntryMark { index, term, .. } = P::mark(entry);
            let connects = self.entries_from(index).is_some();
            if connects {
                self.truncate(index);
                self.entries.push(entry.clone());
                self.terms.push(term);
            }
        }
        self.hard = change.hard().unwrap_or(self.hard);
    }

    /// Drops the entries from `index` on. On disk, the entries that take their place do that.
    pub fn truncate(&mut self, index: u64) {
        let kept = index.saturating_sub(self.first_index()) as usize;
        self.entries.truncate(kept);
        self.terms.truncate(kept);
    }

    /// Keeps a snapshot that the node took itself, and drops the entries that it covers, except for the last `tail`.
    pub fn compact(&mut self, snapshot: P::Snapshot, tail: u64) {
        let covered = P::last_covered(&snapshot);
        // If the log lacks the snapshot's last entry, nothing in it is known to follow the snapshot.
        if self.term(covered.index) != Some(covered.term) {
            return self.install(snapshot);
        }
        let dropped = (covered.index - self.start.index).saturating_sub(tail) as usize;
        self.entries.drain(..dropped);
        // The last dropped entry, if there is one, is now the one before the first retained entry.
        if let Some(term) = self.terms.drain(..dropped).next_back() {
            let index = self.start.index + dropped as u64;
            self.start = LogMark { index, term };
        }
        self.snapshot = Some(snapshot);
        self.covered = covered;
    }

    fn install(&mut self, snapshot: P::Snapshot) {
        let HardState { term, vote, .. } = self.hard;
        *self = Self::new(Some(snapshot));
        self.hard.term = term;
        self.hard.vote = vote;
    }
}
