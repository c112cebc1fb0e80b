//! Storage in which every write is durable at once, except that installing a snapshot never finishes.

use crate::cluster::Types;
use futures_util::{Stream, TryStreamExt};
use openraft::alias::{EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf};
use openraft::storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    EntryPayload, LogIdOptionExt, LogState, RaftLogReader, RaftSnapshotBuilder, Snapshot, StoredMembership,
};
use std::io::Result;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard};

#[derive(Default)]
pub struct Disk {
    vote: Option<VoteOf<Types>>,
    log: Vec<EntryOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    snapshot: Option<SnapshotMetaOf<Types>>,
    pub has_begun_snapshot: bool,
}

/// A disk, and a state machine in memory that keeps only its position and membership.
#[derive(Clone, Default)]
pub struct Store(Arc<Mutex<Disk>>, SnapshotMetaOf<Types>);

impl Store {
    pub fn disk(&self) -> MutexGuard<'_, Disk> {
        self.0.lock().unwrap()
    }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64> + Send>(&mut self, range: R) -> Result<Vec<EntryOf<Types>>> {
        let mut log = self.disk().log.clone();
        log.retain(|entry| range.contains(&entry.log_id.index));
        Ok(log)
    }

    async fn read_vote(&mut self) -> Result<Option<VoteOf<Types>>> {
        Ok(self.disk().vote)
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<Types>> {
        let disk = self.disk();
        Ok(LogState {
            last_purged_log_id: disk.purged,
            last_log_id: disk.log.last().map(|entry| entry.log_id).or(disk.purged),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> Result<()> {
        self.disk().vote = Some(*vote);
        Ok(())
    }

    async fn append<I: IntoIterator<Item = EntryOf<Types>> + Send>(
        &mut self,
        entries: I,
        done: IOFlushed<Types>,
    ) -> Result<()> {
        self.disk().log.extend(entries);
        done.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> Result<()> {
        self.disk().log.retain(|entry| entry.log_id.index < last.next_index());
        Ok(())
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> Result<()> {
        self.disk().log.retain(|entry| entry.log_id.index > last.index);
        self.disk().purged = Some(last);
        Ok(())
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotData = ();
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        Ok((self.1.last_log_id, self.1.last_membership.clone()))
    }

    async fn apply<S: Stream<Item = Result<EntryResponder<Types>>> + Unpin + Send>(
        &mut self,
        mut entries: S,
    ) -> Result<()> {
        while let Some((entry, responder)) = entries.try_next().await? {
            self.1.last_log_id = Some(entry.log_id);
            if let EntryPayload::Membership(members) = entry.payload {
                self.1.last_membership = StoredMembership::new(Some(entry.log_id), members);
            }
            responder.into_iter().for_each(|responder| responder.send(()));
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, _: &SnapshotMetaOf<Types>, (): ()) -> Result<()> {
        self.disk().has_begun_snapshot = true;
        std::future::pending().await
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<SnapshotOf<Types, ()>>> {
        Ok(self.disk().snapshot.clone().map(|meta| Snapshot { meta, snapshot: () }))
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    type SnapshotData = ();

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<Types, ()>> {
        let meta = self.disk().snapshot.insert(self.1.clone()).clone();
        Ok(Snapshot { meta, snapshot: () })
    }
}
