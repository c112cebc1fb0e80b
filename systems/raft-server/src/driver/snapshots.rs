//! Decides when a snapshot is due, and has it made and stored on other threads. One is made at a time.

use super::Driver;
use crate::dialect::Dialect;
use crate::disk::SnapshotFile;
use crate::event::Event;
use crate::options::Options;
use raft_core::replica::SnapshotJob;
use raft_core::{Entry, Machine, Snapshot};
use std::io;
use tokio::task::{JoinSet, spawn_blocking};

pub(super) struct Snapshots {
    entries_max: u64,
    bytes_max: u64,
    /// What was applied since the last one began.
    entries: u64,
    bytes: u64,
    is_under_way: bool,
    /// Dropping this ends the task.
    tasks: JoinSet<()>,
    /// Why the last one has failed.
    pub(super) problem: Option<String>,
}

impl Snapshots {
    pub(super) fn new(options: &Options) -> Self {
        Self {
            entries_max: options.raft.snapshot_threshold.unwrap_or(u64::MAX),
            bytes_max: options.snapshot_bytes,
            entries: 0,
            bytes: 0,
            is_under_way: false,
            tasks: JoinSet::new(),
            problem: None,
        }
    }

    pub(super) fn count(&mut self, entry: &Entry) {
        self.entries += 1;
        self.bytes += entry.content.size() as u64;
    }

    pub(super) fn reset(&mut self) {
        self.entries = 0;
        self.bytes = 0;
    }

    fn is_due(&self) -> bool {
        !self.is_under_way && (self.entries >= self.entries_max || self.bytes >= self.bytes_max)
    }
}

impl<M: Machine, L: Dialect<M>> Driver<M, L> {
    pub(super) fn begin_snapshot_if_due(&mut self) {
        if !self.snapshots.is_due() {
            return;
        }
        self.snapshots.reset();
        let Some(job) = self.replica.prepare_snapshot() else {
            return;
        };
        self.snapshots.is_under_way = true;
        let file = self.links.snapshots.clone();
        let events = self.links.events.clone();
        while self.snapshots.tasks.try_join_next().is_some() {}
        self.snapshots.tasks.spawn(async move {
            _ = Event::Snapshot(make(job, file).await).send(&events).await;
        });
    }

    pub(super) fn end_snapshot(&mut self, made: Result<Snapshot, String>) {
        self.snapshots.is_under_way = false;
        match made {
            Ok(snapshot) => {
                self.snapshots.problem = None;
                self.replica.snapshot_made(self.now(), snapshot);
            }
            // Every node would stop at the same entry. The log is whole, so they can go on while the machine is mended.
            Err(why) => {
                log::error!("the log keeps growing, since {why}");
                self.snapshots.problem = Some(format!("its log keeps growing, since {why}"));
            }
        }
    }
}

async fn make(job: SnapshotJob, file: SnapshotFile) -> io::Result<Result<Snapshot, String>> {
    Ok(match spawn_blocking(move || job.run()).await {
        Ok(Ok(snapshot)) => {
            file.keep(&snapshot).await?;
            Ok(snapshot)
        }
        Ok(Err(error)) => Err(error.to_string()),
        Err(panic) => Err(format!("the snapshot's {panic}")),
    })
}
