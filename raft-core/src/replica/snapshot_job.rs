//! A snapshot that is made beside the replica, which meanwhile goes on.
//!
//! A machine need be neither `Clone` nor `Send`, and even to copy a large one would stop its driver for long. So the
//! job takes only shared bytes: the previous snapshot and the entries since. From those it builds a machine of its own.

use super::Replica;
use super::io::Error;
use super::machine::Machine;
use super::state::{State, decode_checked_entry};
use crate::configuration::Configuration;
use crate::io::Input;
use crate::types::{Entry, EntryId, Payload, Snapshot, Time};
use alloc::vec::Vec;

/// The work of making one snapshot. It may be sent to another thread.
#[derive(Debug)]
pub struct SnapshotJob {
    previous: Option<Snapshot>,
    entries: Vec<Entry>,
    last: EntryId,
    configuration: Configuration,
    /// A pointer keeps the machine's type, and so its lack of `Send` and `'static`, out of this one.
    encode: fn(&Self) -> Result<Payload, Error>,
}

impl SnapshotJob {
    /// Makes the snapshot, for [`Replica::snapshot_made`]. This applies each entry a second time, and needs memory for
    /// a second machine.
    ///
    /// # Errors
    /// If the machine makes no snapshot that decodes. The replica is not affected.
    pub fn run(self) -> Result<Snapshot, Error> {
        Ok(Snapshot {
            data: (self.encode)(&self)?,
            last: self.last,
            configuration: self.configuration,
        })
    }
}

fn encode<M: Machine>(job: &SnapshotJob) -> Result<Payload, Error> {
    let mut state = match &job.previous {
        // The replica has checked that it reads all of this one.
        Some(Snapshot { last, data, .. }) => {
            State::<M>::decode_known_part(data).map_err(|why| Error::Snapshot(last.index, why))?
        }
        None => State::new(),
    };
    for entry in &job.entries {
        if let Some(operation) = decode_checked_entry::<M>(entry)? {
            state.apply(entry.index, operation);
        }
    }
    let data = state.encode(job.last.index)?;
    // The check builds a machine too.
    drop(state);
    State::<M>::check(job.last.index, &data)?;
    Ok(data)
}

impl<M: Machine> Replica<M> {
    /// Returns the job that makes a snapshot of all that is applied, unless the latest snapshot has that. A driver that
    /// uses this leaves [`Config::snapshot_threshold`](crate::Config::snapshot_threshold) unset.
    #[must_use]
    pub fn prepare_snapshot(&self) -> Option<SnapshotJob> {
        let storage = &self.raft.server.storage;
        let count = self.applied.checked_sub(storage.snapshot_index())?;
        let since = storage.log().from(storage.snapshot_index() + 1);
        let entries: Vec<Entry> = since.take(count as usize).cloned().collect();
        let Entry { term, index, .. } = *entries.last()?;
        Some(SnapshotJob {
            previous: self.raft.snapshot().cloned(),
            entries,
            last: EntryId { term, index },
            configuration: storage.configuration_as_of(index).clone(),
            encode: encode::<M>,
        })
    }

    /// Takes the result of a [`SnapshotJob`] of this replica. It comes back in a write, like any snapshot.
    pub fn snapshot_made(&mut self, now: Time, snapshot: Snapshot) {
        let taken = Input::SnapshotTaken {
            index: snapshot.last.index,
            data: snapshot.data,
        };
        self.raft.handle(now, taken);
    }
}
