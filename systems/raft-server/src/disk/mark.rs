//! The file `mark`, which tells damage from a torn write.
//!
//! The log alone cannot: after a power cut, the sectors of a record that was never acknowledged may hold anything, just
//! as those of a damaged one do. So a record is synced, then its mark is synced, and only then is it acknowledged. A
//! log that ends before its mark is damaged. What follows the mark was never acknowledged.
//!
//! The file has two slots, on pages of their own, which are written in turns. A power cut can spoil only the newer.

use super::files::{Folder, InPlace};
use super::records;
use raft_core::{DurableState, HardState, Index, NodeId};
use serde::{Deserialize, Serialize};
use std::io;

pub(super) const FILE: &str = "mark";
const SLOTS: [usize; 2] = [0, 4_096];

/// What the log held at a record. With it, a damaged node still knows its vote, and how much it has lost.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Mark {
    pub(super) id: NodeId,
    pub(super) number: u64,
    pub(super) hard_state: HardState,
    pub(super) last_index: Index,
    /// Stays from one start to the next, until the node has caught up.
    pub(super) fence: Option<Index>,
}

impl Mark {
    pub(super) fn new(id: NodeId, number: u64, state: &DurableState) -> Self {
        Self {
            id,
            number,
            hard_state: state.hard_state,
            last_index: state.entries.last().map_or(state.start.index, |entry| entry.index),
            fence: state.fence,
        }
    }

    /// Returns the marks in the good slots, the newest last.
    pub(super) async fn read(folder: &Folder) -> io::Result<Vec<Self>> {
        let bytes = folder.read(FILE).await?.unwrap_or_default();
        let bodies = SLOTS.into_iter().filter_map(|slot| records::find(&bytes, slot));
        let mut marks: Vec<Self> = bodies.filter_map(|body| postcard::from_bytes(body).ok()).collect();
        marks.sort_by_key(|mark| mark.number);
        Ok(marks)
    }

    /// Replaces the file by one with this mark in both slots.
    pub(super) async fn begin_file(&self, folder: &Folder) -> io::Result<InPlace> {
        let mut bytes = Vec::new();
        for slot in SLOTS {
            bytes.resize(slot, 0);
            bytes.extend(records::encode(self, slot)?);
        }
        Ok(InPlace::new(folder.replace(FILE, &bytes).await?).await)
    }

    /// Returns the offset of this mark's slot, and its bytes.
    pub(super) fn encode(&self) -> io::Result<(usize, Vec<u8>)> {
        let slot = SLOTS[self.number as usize % SLOTS.len()];
        Ok((slot, records::encode(self, slot)?))
    }
}
