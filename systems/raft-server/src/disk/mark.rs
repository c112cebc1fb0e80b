//! The file `mark`, which tells damage from a torn write.
//!
//! The log alone cannot: after a power cut, the sectors of a record that was never acknowledged may hold anything, just
//! as those of a damaged one do. So a record is synced, then its mark is synced, and only then is it acknowledged. A
//! log that ends before its mark is damaged. What follows the mark was never acknowledged.
//!
//! Most records are small, and get a `witness` in the place of a mark. So the mark may be behind, but only by a bounded
//! number of entries, and never in the term or the vote. It is what a node goes by that has lost the head of its log.
//!
//! The file has two slots, on pages of their own, which are written in turns. A power cut can spoil only the newer.

use super::files::{Folder, InPlace};
use super::{Owner, records};
use raft_core::{DurableState, HardState, Index};
use serde::{Deserialize, Serialize};
use std::io;

pub(super) const FILE: &str = "mark";
const SLOTS: [usize; 2] = [0, 4_096];
/// The most entries by which the log may be ahead of its mark. Stored marks rely on this.
const UNMARKED_MAX: Index = 256;

/// What the log held at a record. With it, a damaged node still knows its vote, and how much it has lost.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Mark {
    pub(super) owner: Owner,
    pub(super) number: u64,
    pub(super) hard_state: HardState,
    pub(super) last_index: Index,
    /// Stays from one start to the next, until the node has caught up.
    pub(super) fence: Option<Index>,
}

impl Mark {
    pub(super) fn new(owner: Owner, number: u64, state: &DurableState) -> Self {
        Self {
            owner,
            number,
            hard_state: state.hard_state,
            last_index: state.entries.last().map_or(state.start.index, |entry| entry.index),
            fence: state.fence,
        }
    }

    /// Returns the highest entry that can have been acknowledged without a later mark.
    pub(super) fn reach(&self) -> Index {
        self.last_index + UNMARKED_MAX
    }

    /// Whether this mark can stand for a later one.
    pub(super) fn covers(&self, later: &Self) -> bool {
        self.hard_state == later.hard_state && self.fence == later.fence && later.last_index <= self.reach()
    }

    /// Returns the marks in the good slots, the newest last.
    pub(super) async fn read(folder: &Folder) -> io::Result<Vec<Self>> {
        let bytes = folder.read(FILE).await?.unwrap_or_default();
        let bodies = SLOTS.into_iter().filter_map(|slot| records::find(&bytes, slot));
        let mut marks: Vec<Self> = bodies.filter_map(|body| postcard::from_bytes(body).ok()).collect();
        marks.sort_by_key(|mark| mark.number);
        Ok(marks)
    }
}

/// The file, open for writing.
pub(super) struct MarkFile {
    pub(super) file: InPlace,
    pub(super) latest: Mark,
    next_slot: usize,
}

impl MarkFile {
    /// Replaces the file by one with `mark` in both slots.
    pub(super) async fn begin(folder: &Folder, mark: Mark) -> io::Result<Self> {
        let mut bytes = Vec::new();
        for slot in SLOTS {
            bytes.resize(slot, 0);
            bytes.extend(records::encode(&mark, slot)?);
        }
        Ok(Self {
            file: InPlace::new(folder.replace(FILE, &bytes).await?).await,
            latest: mark,
            next_slot: 0,
        })
    }

    /// Makes `mark` the latest. Returns the offset of its slot, and the bytes to write there.
    pub(super) fn advance(&mut self, mark: Mark) -> io::Result<(usize, Vec<u8>)> {
        let slot = SLOTS[self.next_slot];
        self.next_slot = 1 - self.next_slot;
        self.latest = mark;
        Ok((slot, records::encode(&mark, slot)?))
    }
}
