//! Takes jobs one at a time, and hands them to a caller that blocks.
//!
//! The worker of `apalis` runs on the queue's own thread, so heartbeats go on while the caller computes. It ends at the
//! first error of the database. Another then takes its place under a new name, and the old one's lease runs out.

use crate::database::{Pool, Queue};
use crate::jobs::{ATTEMPTS_MAX, Job};
use apalis::prelude::{
    AbortError, Attempt, BackendExt, BoxDynError, Data, WorkerBuilder, WorkerBuilderExt, WorkerError,
};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// A lease runs out after this many heartbeats are missed.
const HEARTBEATS_PER_LEASE: u32 = 4;
/// How often an idle worker asks for a job, and a disconnected one tries to connect.
const POLL: Duration = Duration::from_secs(1);
/// How long a worker that ends waits for its last acknowledgement to be stored.
const GRACE: Duration = Duration::from_secs(5);

/// Takes the jobs of one build until it is dropped.
#[derive(Debug)]
pub struct Worker<'q> {
    queue: &'q Queue,
    /// `None` only while it is dropped.
    events: Option<Receiver<Event>>,
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
}

/// What a worker has to tell.
#[derive(Debug)]
pub enum Event {
    /// It has taken a job.
    Leased(Lease),
    /// The database failed. The worker keeps trying.
    Disconnected {
        /// The error.
        why: String,
        /// Whether this begins an outage: the attempt before it lasted a minute, or there was none.
        is_first: bool,
    },
}

/// The right to run a job. Dropping it gives the job back, which counts as an attempt.
#[derive(Debug)]
pub struct Lease {
    /// What to run.
    pub job: Job,
    done: oneshot::Sender<()>,
}

impl Lease {
    /// Acknowledges the job. Store its result first.
    pub fn complete(self) {
        // After an outage nobody listens. The job then comes again, and its result is found.
        let _ = self.done.send(());
    }
}

impl Queue {
    /// Starts to take the jobs of `build`. No other worker, alive or dead, may have the same `name`. The jobs of a
    /// worker that is silent for `lease` are handed out again; it is counted in whole seconds, and all must use the
    /// same.
    pub fn worker(&self, build: &str, name: &str, lease: Duration) -> Worker<'_> {
        let (sender, events) = channel();
        let (stop, stopped) = watch::channel(false);
        let session = Session {
            pool: self.pool.clone(),
            build: build.to_owned(),
            heartbeat: lease / HEARTBEATS_PER_LEASE,
            events: sender,
            stopped,
        };
        Worker {
            queue: self,
            events: Some(events),
            stop,
            task: self.runtime.spawn(session.keep_up(name.to_owned())),
        }
    }
}

impl Worker<'_> {
    /// Waits for the next event, for at most `timeout`.
    pub fn next(&self, timeout: Duration) -> Option<Event> {
        loop {
            match self.events.as_ref()?.recv_timeout(timeout).ok()? {
                Event::Leased(lease) if lease.done.is_closed() => {}
                event => return Some(event),
            }
        }
    }

    /// Takes no further job. Call this before a lease is given back, or the same worker takes it again.
    pub fn stop(&self) {
        self.stop.send_replace(true);
    }
}

impl Drop for Worker<'_> {
    fn drop(&mut self) {
        self.stop();
        // This gives back a job that nobody has looked at.
        self.events = None;
        let ended = async { tokio::time::timeout(GRACE, &mut self.task).await };
        if self.queue.runtime.block_on(ended).is_err() {
            self.task.abort();
        }
    }
}

/// What the workers of `apalis` that follow each other have in common.
struct Session {
    pool: Pool,
    build: String,
    heartbeat: Duration,
    events: Sender<Event>,
    stopped: watch::Receiver<bool>,
}

impl Session {
    async fn keep_up(self, name: String) {
        for generation in 0_u64.. {
            let began = Instant::now();
            let ended = self.run(format!("{name}-{generation}")).await;
            if *self.stopped.borrow() {
                return;
            }
            if let Err(error) = ended {
                let _ = self.events.send(Event::Disconnected {
                    why: error.to_string(),
                    is_first: generation == 0 || began.elapsed() >= Duration::from_secs(60),
                });
            }
            tokio::time::sleep(POLL).await;
        }
    }

    async fn run(&self, name: String) -> Result<(), WorkerError> {
        let mut stopped = self.stopped.clone();
        let stopped = async move {
            let _ = stopped.wait_for(|stopped| *stopped).await;
            Ok::<_, WorkerError>(())
        };
        macro_rules! run_on {
            ($backend:ident, $storage:ident, $pool:ident) => {{
                let config = $backend::Config::default()
                    .queue(&self.build)
                    .batch_size(1)
                    .heartbeat_interval(self.heartbeat)
                    .missed_heartbeats(HEARTBEATS_PER_LEASE as usize);
                let storage = $backend::$storage::<Job>::new($pool).with_config(config);
                let builder = WorkerBuilder::new(name).backend(storage.poll_with_interval(POLL));
                let worker = builder.concurrency(1).data(self.events.clone()).build(hand_over);
                worker.run_until(stopped).await
            }};
        }
        match &self.pool {
            Pool::Postgres(pool) => run_on!(apalis_postgres, PostgresStorage, pool),
            Pool::Sqlite(pool) => run_on!(apalis_sqlite, SqliteStorage, pool),
        }
    }
}

async fn hand_over(job: Job, attempt: Attempt, events: Data<Sender<Event>>) -> Result<(), BoxDynError> {
    // `apalis` counts a lease that ran out as an attempt, but hands such a job out again whatever the count.
    if attempt.current() > ATTEMPTS_MAX {
        return Err(AbortError::new("every worker that took this shard died").into());
    }
    let (done, completed) = oneshot::channel();
    drop(events.send(Event::Leased(Lease { job, done })));
    completed.await.map_err(|_| "the worker gave the shard back".into())
}
