//! The layout of the file `log`: `kv-log 2`, the node's id, its owner, the slots of `witness`, records, and then zeros.
//!
//! A record is a number and a list of [`Change`]s. The numbers count the syncs of the node's whole life, for `mark`. A
//! new file begins with what the old one held, in records of the number 0, and then an empty one with the last number.
//!
//! In `kv-log 1` a record had no number, and the snapshot was in the log. That is read, and rewritten at the start.

use super::files::{Draft, Folder};
use super::records::{self, Records};
use super::{Owner, witness};
use raft_core::{DurableState, Entry, EntryId, HardState, Index, NodeId, Persist, Snapshot, WriteId};
use serde::{Deserialize, Serialize};
use std::io::{self, Error};
use std::sync::Arc;

pub(super) const FILE: &str = "log";
/// A long list of entries is split into records of about this size, so that none takes long to encode.
const RECORD_BYTES: usize = 1 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    First,
    Second,
}

impl Format {
    pub(super) fn preamble(self, id: NodeId) -> Vec<u8> {
        let magic = match self {
            Self::First => b"kv-log 1",
            Self::Second => b"kv-log 2",
        };
        [&magic[..], &id.0.to_le_bytes()].concat()
    }
}

/// The stored part of a [`Persist`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Change {
    hard_state: Option<HardState>,
    /// Only in `kv-log 1`.
    snapshot: Option<Arc<Snapshot>>,
    truncate: Option<Index>,
    pub(super) start: Option<EntryId>,
    entries: Vec<Entry>,
}

impl Change {
    /// Takes what belongs in the log out of a write, if there is anything.
    pub(super) fn take(write: &mut Persist) -> Option<Self> {
        let keeps_log = write.truncate.is_none() && write.start.is_none() && write.entries.is_empty();
        (!keeps_log || write.hard_state.is_some()).then(|| Self {
            hard_state: write.hard_state,
            snapshot: None,
            truncate: write.truncate,
            start: write.start,
            entries: std::mem::take(&mut write.entries),
        })
    }

    /// Returns the change that leads from nothing to `state`.
    pub(super) fn whole(state: &DurableState) -> Self {
        Self {
            hard_state: Some(state.hard_state),
            start: Some(state.start),
            entries: state.entries.clone(),
            ..Self::default()
        }
    }

    pub(super) fn apply(self, state: &mut DurableState) {
        state.apply(&Persist {
            id: WriteId::default(),
            hard_state: self.hard_state,
            snapshot: self.snapshot,
            truncate: self.truncate,
            start: self.start,
            entries: Vec::new(),
            then: Vec::new(),
        });
        state.entries.extend(self.entries);
    }
}

pub(super) fn encode_record(number: u64, changes: &[Change], offset: usize) -> io::Result<Vec<u8>> {
    records::encode(&(number, changes), offset)
}

/// Begins a new file with `whole`. It is of no use until [`end_draft`] has given it its number.
pub(super) async fn begin_draft(folder: Folder, owner: Owner, whole: Change) -> io::Result<Draft> {
    let mut head = Format::Second.preamble(owner.id);
    head.extend(records::encode(&owner, head.len())?);
    let mut draft = Draft::create(&folder, FILE).await?;
    draft.append(&witness::make_head(head)?).await?;
    append(&mut draft, vec![whole]).await?;
    Ok(draft)
}

pub(super) async fn end_draft(draft: &mut Draft, changes: Vec<Change>, number: u64) -> io::Result<()> {
    append(draft, changes).await?;
    draft.append(&encode_record(number, &[], draft.len)?).await
}

async fn append(draft: &mut Draft, changes: Vec<Change>) -> io::Result<()> {
    let mut record = Vec::new();
    let mut bytes = 0;
    for mut change in changes {
        let entries = std::mem::take(&mut change.entries);
        for entry in entries {
            bytes += size_of::<Entry>() + entry.content.size();
            change.entries.push(entry);
            if bytes >= RECORD_BYTES {
                record.push(std::mem::take(&mut change));
                draft.append(&encode_record(0, &record, draft.len)?).await?;
                record.clear();
                bytes = 0;
            }
        }
        record.push(change);
    }
    if record.is_empty() {
        return Ok(());
    }
    draft.append(&encode_record(0, &record, draft.len)?).await
}

/// What the good records at the start of a file hold.
#[derive(Default)]
pub(super) struct Contents {
    pub(super) state: DurableState,
    /// The number of the last one.
    pub(super) number: u64,
    /// The offset after it.
    pub(super) end: usize,
}

pub(super) fn find_owner(bytes: &[u8]) -> Option<Owner> {
    let offset = Format::Second.preamble(NodeId(0)).len();
    postcard::from_bytes(records::find(bytes, offset)?).ok()
}

pub(super) fn decode(bytes: &[u8], format: Format, id: NodeId) -> io::Result<Contents> {
    let mut contents = Contents::default();
    let offset = match format {
        Format::First => format.preamble(id).len(),
        Format::Second => witness::END,
    };
    let mut records = Records { bytes, offset };
    for body in records.by_ref() {
        let record: Result<(u64, Vec<Change>), _> = match format {
            Format::First => postcard::from_bytes(body).map(|changes| (0, changes)),
            Format::Second => postcard::from_bytes(body),
        };
        let (number, changes) = record.map_err(Error::other)?;
        for change in changes {
            change.apply(&mut contents.state);
        }
        contents.number = number;
    }
    contents.end = records.offset;
    Ok(contents)
}
