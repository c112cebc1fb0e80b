//! Decides when a snapshot is due, and has it made and stored on other threads. One is made at a time.

use super::Driver;
use super::clients::contain_panic;
use crate::dialect::Dialect;
use crate::disk::SnapshotFile;
use crate::event::Event;
use crate::options::Options;
use raft_core::replica::SnapshotJob;
use raft_core::{Entry, Machine, Snapshot};
use std::io;
use std::sync::mpsc;
use tokio::sync::oneshot;
use tokio::task::{JoinSet, spawn_blocking};

/// A snapshot, or why the machine makes none.
type Made = Result<Snapshot, String>;
type Work = Box<dyn FnOnce() + Send>;

pub(super) struct Snapshots {
    entries_max: u64,
    bytes_max: u64,
    /// What was applied since the last one began.
    entries: u64,
    bytes: u64,
    is_under_way: bool,
    /// Dropping this ends the task.
    tasks: JoinSet<()>,
    /// Leads to the thread that makes them, once there is one. Dropping this ends it.
    worker: Option<mpsc::Sender<Work>>,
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
            worker: None,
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

    /// All snapshots are made on one thread. An allocator keeps freed memory for each thread, so with Tokio's pool a
    /// node would come to hold that of several machines.
    fn run_elsewhere(&mut self, work: Work) -> io::Result<()> {
        if tokio::is_simulated() {
            spawn_blocking(work);
            return Ok(());
        }
        if self.worker.is_none() {
            let (worker, queue) = mpsc::channel::<Work>();
            let thread = std::thread::Builder::new().name("snapshots".to_owned());
            thread.spawn(|| queue.into_iter().for_each(|work| work()))?;
            self.worker = Some(worker);
        }
        let sent = self.worker.as_ref().and_then(|worker| worker.send(work).ok());
        sent.ok_or_else(|| io::Error::other("the thread for snapshots has ended"))
    }

    fn is_due(&self) -> bool {
        !self.is_under_way && (self.entries >= self.entries_max || self.bytes >= self.bytes_max)
    }
}

impl<M: Machine, L: Dialect<M>> Driver<M, L> {
    pub(super) fn begin_snapshot_if_due(&mut self) -> io::Result<()> {
        if !self.snapshots.is_due() {
            return Ok(());
        }
        self.snapshots.reset();
        let Some(job) = self.replica.prepare_snapshot() else {
            return Ok(());
        };
        let (done, made) = oneshot::channel();
        self.snapshots.run_elsewhere(Box::new(|| _ = done.send(make(job))))?;
        self.snapshots.is_under_way = true;
        let file = self.links.snapshots.clone();
        let events = self.links.events.clone();
        while self.snapshots.tasks.try_join_next().is_some() {}
        self.snapshots.tasks.spawn(async move {
            _ = Event::Snapshot(store(made, file).await).send(&events).await;
        });
        Ok(())
    }

    pub(super) fn end_snapshot(&mut self, made: Made) {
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

fn make(job: SnapshotJob) -> Made {
    contain_panic("snapshot", || job.run())?.map_err(|error| error.to_string())
}

async fn store(made: oneshot::Receiver<Made>, file: SnapshotFile) -> io::Result<Made> {
    let made = made.await.map_err(io::Error::other)?;
    if let Ok(snapshot) = &made {
        file.keep(snapshot).await?;
    }
    Ok(made)
}
