//! The two slots at the head of the log, which let a small write do with one sync where `mark` needs two.
//!
//! A *witness* is a second copy of a record, far from the end of the log, and is synced together with it. The two may
//! reach the disk in any order. If the witness is there, it makes up for its own record, and proves that all earlier
//! ones were synced. If it is not, its record was never acknowledged. The slots are written in turns, so a power cut
//! can spoil only the newer.

use super::log_file::Change;
use super::records;
use raft_core::Index;
use serde::{Deserialize, Serialize};
use std::io;

/// Each is on a page of its own, and after the sector of the preamble.
const SLOTS: [usize; 2] = [512, 4_608];
/// Where the records of the log begin.
pub(super) const END: usize = 8_192;
/// The largest record whose witness surely fits into a slot.
pub(super) const RECORD_BYTES_MAX: usize = 3_072;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Witness {
    pub(super) number: u64,
    /// The last entry of the log after these changes.
    pub(super) last_index: Index,
    pub(super) changes: Vec<Change>,
}

impl Witness {
    /// Returns the witnesses in the good slots of a log, the newest last.
    pub(super) fn find_all(log: &[u8]) -> Vec<Self> {
        let bodies = SLOTS.into_iter().filter_map(|slot| records::find(log, slot));
        let mut witnesses: Vec<Self> = bodies.filter_map(|body| postcard::from_bytes(body).ok()).collect();
        witnesses.sort_by_key(|witness| witness.number);
        witnesses
    }

    /// Returns the offset of this witness's slot, and its bytes.
    pub(super) fn encode(&self) -> io::Result<(usize, Vec<u8>)> {
        let slot = SLOTS[self.number as usize % SLOTS.len()];
        Ok((slot, records::encode(self, slot)?))
    }
}

/// Returns the head of a new log, whose slots are good and say nothing.
pub(super) fn make_head(preamble: Vec<u8>) -> io::Result<Vec<u8>> {
    let mut head = preamble;
    for slot in SLOTS {
        head.resize(slot, 0);
        head.extend(records::encode(&Witness::default(), slot)?);
    }
    head.resize(END, 0);
    Ok(head)
}
