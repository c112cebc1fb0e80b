//! Records on disk, and what waits for their sync. The meaning of the records is left to the caller.

use super::{Mistake, Options};
use crate::records::Records;
use serde::Serialize;
use serde::de::DeserializeOwned;
use simulator::{Context, DiskImage, Duration, NodeId, Process, SyncToken};
use std::collections::VecDeque;

/// The token of a batch that waits for no sync. Syncs count from 1, so this one always counts as completed.
pub(super) const NO_SYNC: SyncToken = SyncToken(0);

/// A node's [`Records`] of type `R`, with a queue of batches that wait until the records before them are durable.
///
/// A batch holds messages `M` to send, and a receipt `T` that the caller gets back, such as the number by which the
/// library wants to be told of the write. Batches are released in order. The journal owns the node's main file and its
/// syncs.
#[derive(Clone, Debug)]
pub struct Journal<R, M, T = ()> {
    records: Records<R>,
    batches: VecDeque<Batch<M, T>>,
    mistake: Option<Mistake>,
}

#[derive(Clone, Debug)]
pub(super) struct Batch<M, T> {
    pub(super) until: SyncToken,
    pub(super) messages: Vec<(NodeId, M)>,
    pub(super) receipt: T,
}

impl<R: Serialize + DeserializeOwned, M, T> Journal<R, M, T> {
    /// Opens the journal at boot, and returns it with the records that survived, oldest first.
    #[track_caller]
    pub fn recover(image: &DiskImage<'_>, options: &Options) -> (Self, Vec<R>) {
        let (records, found) = Records::recover(image);
        let journal = Self {
            records,
            batches: VecDeque::new(),
            mistake: options.mistake,
        };
        (journal, found)
    }

    /// Writes a record, of which a crash keeps all or nothing. The next [`flush`](Self::flush) syncs it.
    #[track_caller]
    pub fn append<P: Process>(&mut self, record: &R, ctx: &mut Context<'_, P>) {
        self.records.append(record, ctx);
    }

    /// Starts a sync if anything was written since the last one, and queues a batch behind all records so far.
    pub fn flush<P: Process<Message = M>>(&mut self, messages: Vec<(NodeId, M)>, receipt: T, ctx: &mut Context<'_, P>) {
        let until = self.sync(ctx);
        send(self.queue(until, messages, receipt), ctx);
    }

    /// Queues a batch that waits only for the batches before it, and starts no sync.
    pub fn defer<P: Process<Message = M>>(&mut self, messages: Vec<(NodeId, M)>, receipt: T, ctx: &mut Context<'_, P>) {
        send(self.queue(NO_SYNC, messages, receipt), ctx);
    }

    /// Sends the messages of the oldest batch and returns its receipt, unless it must still wait. Call this until it
    /// returns `None` after each sync, and after each flush, since a flush without a write may not have to wait.
    pub fn release<P: Process<Message = M>>(&mut self, ctx: &mut Context<'_, P>) -> Option<T> {
        let batch = self.pop()?;
        send(batch.messages, ctx);
        Some(batch.receipt)
    }

    /// Returns whether no batch is left to release.
    pub fn is_idle(&self) -> bool {
        self.batches.is_empty()
    }

    /// Iterates over the receipts of the batches that are not released yet.
    pub fn receipts(&self) -> impl Iterator<Item = &T> {
        self.batches.iter().map(|batch| &batch.receipt)
    }

    /// Call this from [`Process::on_sync`].
    pub fn synced(&mut self, token: SyncToken) {
        self.records.synced(token);
    }

    /// Call this from [`Process::on_sync_failed`]. Nobody knows what the disk holds now, so the node restarts.
    pub fn sync_failed<P: Process>(&mut self, token: SyncToken, ctx: &mut Context<'_, P>) {
        match self.mistake {
            Some(Mistake::SyncFailureIgnored) => self.synced(token),
            _ => ctx.restart(Duration::from_millis(10)),
        }
    }

    pub(super) fn sync<P: Process>(&mut self, ctx: &mut Context<'_, P>) -> SyncToken {
        self.records.sync(ctx)
    }

    /// Queues a batch until the sync `until`. Returns the messages to send at once: none, unless the planted mistake
    /// `SentBeforeSync` is on.
    pub(super) fn queue(&mut self, until: SyncToken, messages: Vec<(NodeId, M)>, receipt: T) -> Vec<(NodeId, M)> {
        let (early, messages) = match self.mistake {
            Some(Mistake::SentBeforeSync) => (messages, Vec::new()),
            _ => (Vec::new(), messages),
        };
        self.batches.push_back(Batch {
            until,
            messages,
            receipt,
        });
        early
    }

    pub(super) fn pop(&mut self) -> Option<Batch<M, T>> {
        self.batches.pop_front_if(|batch| self.records.is_durable(batch.until))
    }
}

fn send<P: Process>(messages: Vec<(NodeId, P::Message)>, ctx: &mut Context<'_, P>) {
    for (to, message) in messages {
        ctx.send(to, message);
    }
}
