//! The log store. Quotations are from the documentation of `RaftLogStorage`.

use crate::host::Host;
use crate::machine::State;
use crate::observer;
use crate::settings::Mutant;
use crate::types::{Entry, LogId, Types, Vote};
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{LogIdOptionExt, LogState, RaftLogReader};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::ops::RangeBounds;

/// A change that is written atomically.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Record {
    Vote(Vote),
    Append(Vec<Entry>),
    /// Removes the entries from this index on.
    Truncate(u64),
    Purge(LogId),
    Committed(Option<LogId>),
    Snapshot(State),
}

/// The result of all records so far, durable or not.
#[derive(Default)]
pub(crate) struct Stored {
    pub(crate) vote: Option<Vote>,
    pub(crate) entries: BTreeMap<u64, Entry>,
    purged: Option<LogId>,
    pub(crate) committed: Option<LogId>,
    pub(crate) snapshot: State,
}

impl Stored {
    pub(crate) fn replay(&mut self, record: Record) {
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Append(new) => self
                .entries
                .extend(new.into_iter().map(|entry| (entry.log_id.index, entry))),
            Record::Truncate(from) => _ = self.entries.split_off(&from),
            Record::Purge(last) => {
                (self.entries, self.purged) = (self.entries.split_off(&(last.index + 1)), Some(last))
            }
            Record::Committed(last) => self.committed = last,
            // A leader's snapshot may overtake one that is being built.
            Record::Snapshot(state) if state.applied < self.snapshot.applied => {}
            Record::Snapshot(state) => self.snapshot = state,
        }
    }

    pub(crate) fn last(&self) -> Option<LogId> {
        self.entries
            .values()
            .next_back()
            .map(|entry| entry.log_id)
            .or(self.purged)
    }
}

impl RaftLogReader<Types> for Host {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> io::Result<Vec<Entry>> {
        let stored = self.stored.borrow();
        Ok(stored.entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.stored.borrow().vote)
    }
}

impl RaftLogStorage<Types> for Host {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let stored = self.stored.borrow();
        Ok(LogState {
            last_purged_log_id: stored.purged,
            last_log_id: stored.last(),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    /// "The vote must be persisted on disk before returning."
    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        observer::leaves_vote(self);
        self.write(Record::Vote(*vote));
        if !self.has(Mutant::VoteNotSynced) {
            self.synced().await;
        }
        Ok(())
    }

    /// Saving this is optional, so it may wait for the next sync, unless a leader is to resume from it after a restart
    /// (`Config::enable_leader_restore`).
    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        self.write(Record::Committed(committed));
        if self.config.restores_leader() {
            self.synced().await;
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.stored.borrow().committed)
    }

    /// "It should return immediately after saving the input log entries in memory and calls the `callback` when the
    /// entries are persisted on disk".
    async fn append<I: IntoIterator<Item = Entry>>(
        &mut self,
        entries: I,
        callback: IOFlushed<Types>,
    ) -> io::Result<()> {
        self.write(Record::Append(entries.into_iter().collect()));
        let (host, last) = (self.clone(), self.stored.borrow().last());
        let flushed = move || {
            observer::acknowledged(&host, host.id, last);
            callback.io_completed(Ok(()));
        };
        if self.has(Mutant::FlushedBeforeSync) {
            flushed();
            self.sync(|| {});
        } else {
            self.sync(flushed);
        }
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        self.write(Record::Truncate(last.next_index()));
        observer::members_in_force(self);
        Ok(())
    }

    async fn purge(&mut self, last: LogId) -> io::Result<()> {
        self.write(Record::Purge(last));
        Ok(())
    }
}
