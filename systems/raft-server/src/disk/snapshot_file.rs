//! The file `snapshot`: `kv-snapshot 1`, a record with its owner, last entry, members and length, and then its bytes.
//!
//! A snapshot holds only what is committed, so the file may be replaced by a later one at any time, whatever the log
//! has. That is why a node's own snapshot can be written beside the log, before the core hears of it.

use super::Owner;
use super::files::{Draft, Folder};
use super::records::{self, Records};
use raft_core::{Configuration, EntryId, Index, Snapshot};
use std::io;
use std::sync::Arc;
use tokio::sync::Mutex;

pub(super) const FILE: &str = "snapshot";
const MAGIC: &[u8] = b"kv-snapshot 1";
const CHUNK_BYTES: usize = 1 << 20;

#[derive(Clone)]
pub(crate) struct SnapshotFile {
    folder: Folder,
    owner: Owner,
    /// The last entry of the durable snapshot. It is locked while the file is written.
    stored: Arc<Mutex<Index>>,
}

impl SnapshotFile {
    pub(super) fn new(folder: Folder, owner: Owner, stored: Index) -> Self {
        let stored = Arc::new(Mutex::new(stored));
        Self { folder, owner, stored }
    }

    /// Makes `snapshot` durable, unless it or a later one is.
    pub(crate) async fn keep(&self, snapshot: &Snapshot) -> io::Result<()> {
        let mut stored = self.stored.lock().await;
        if *stored < snapshot.last.index {
            let written = self.write(snapshot).await;
            written.map_err(|error| self.folder.explain(FILE, &error))?;
            *stored = snapshot.last.index;
        }
        Ok(())
    }

    async fn write(&self, snapshot: &Snapshot) -> io::Result<()> {
        let mut draft = Draft::create(&self.folder, FILE).await?;
        let head = (self.owner, snapshot.last, &snapshot.configuration, snapshot.data.len());
        let head = records::encode(&head, MAGIC.len())?;
        draft.append(&[MAGIC, &head].concat()).await?;
        for chunk in snapshot.data.chunks(CHUNK_BYTES) {
            draft.append(&records::frame(chunk, draft.len)?).await?;
        }
        draft.finish().await.map(drop)
    }
}

/// Returns nothing if the file is damaged.
pub(super) fn decode(bytes: &[u8]) -> Option<(Owner, Snapshot)> {
    let offset = bytes.starts_with(MAGIC).then_some(MAGIC.len())?;
    let mut records = Records { bytes, offset };
    let (owner, last, configuration, len): (Owner, EntryId, Configuration, usize) =
        postcard::from_bytes(records.next()?).ok()?;
    let data = records.collect::<Vec<&[u8]>>().concat();
    let snapshot = Snapshot {
        last,
        configuration,
        data: data.into(),
    };
    (snapshot.data.len() == len).then_some((owner, snapshot))
}
