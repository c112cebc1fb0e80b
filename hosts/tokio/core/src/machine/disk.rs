//! Carries out a node's file operations, in the order in which its tasks have asked for them.
//!
//! As on Tokio's pool of threads, an operation goes on if its future is dropped. Only a sync takes time, and others
//! overtake it.
//!
//! They may also overtake a write for which its `File` does not wait. A random draw may make it *late*: it stays in
//! the queue while a few later operations pass, or until the tasks have nothing else to do.

use super::Machine;
use crate::machine::file_failure::Failure;
use serde_json::json;
use simulator::{Context, Process, Ratio, Stream, SyncToken, Topic};
use squall_fs::{Controller, Device, FileError, Files, Volume};
use std::collections::VecDeque;
use std::io::{self, Error, ErrorKind};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::task::{self, Poll, Waker};
use tokio::sync::oneshot;

type Work = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The chance that a write is late, if it races with another operation.
const LATE: Ratio = Ratio::from_percent(50);
/// The most operations that pass a late write. Without a limit, a loop that looks for the bytes would never end.
const PASSES_MAX: u64 = 12;

/// What a `File` shares with a write that it has already reported as done.
#[derive(Debug)]
pub(crate) struct BackgroundWrite {
    pub path: Arc<str>,
    /// Whether the `File` has been used since. Tokio then waits for the write, so nothing more may pass it.
    pub is_awaited: AtomicBool,
}

/// A file operation that has not begun.
pub struct Job {
    /// If it is a write for which its `File` does not wait.
    write: Option<Arc<BackgroundWrite>>,
    /// How many more operations may pass this write, once that is drawn.
    passes: Option<u64>,
    begin: Box<dyn FnOnce(Files) -> Work + Send>,
}

/// The result of a [`Job`].
#[derive(Debug)]
pub struct Ticket<T>(oneshot::Receiver<io::Result<T>>);

impl<T> Future for Ticket<T> {
    type Output = io::Result<T>;

    fn poll(mut self: Pin<&mut Self>, context: &mut task::Context<'_>) -> Poll<io::Result<T>> {
        Pin::new(&mut self.0).poll(context).map(|result| match result {
            Ok(result) => result,
            Err(_) => Err(Error::new(ErrorKind::Unsupported, "a simulated client has no disk")),
        })
    }
}

impl Machine {
    pub(crate) fn submit<T: Send + 'static, F: Future<Output = Result<T, Failure>> + Send + 'static>(
        &self,
        work: impl FnOnce(Files) -> F + Send + 'static,
    ) -> Ticket<T> {
        self.queue(None, work)
    }

    /// Queues a file operation, which runs even if its ticket is dropped. On a client the ticket yields an error.
    pub(crate) fn queue<T: Send + 'static, F: Future<Output = Result<T, Failure>> + Send + 'static>(
        &self,
        write: Option<Arc<BackgroundWrite>>,
        work: impl FnOnce(Files) -> F + Send + 'static,
    ) -> Ticket<T> {
        let (done, ticket) = oneshot::channel();
        let begin = Box::new(move |files| -> Work {
            Box::pin(async move {
                let result = work(files).await;
                _ = done.send(result.map_err(Failure::to_error));
            })
        });
        if let Some(jobs) = &mut self.lock().jobs {
            jobs.push_back(Job {
                write,
                passes: None,
                begin,
            });
        }
        Ticket(ticket)
    }
}

/// Takes the operation whose turn it is. `may_get_more` says whether a task is about to run, and could ask for another.
fn take_next<P: Process>(machine: &Machine, may_get_more: bool, ctx: &mut Context<'_, P>) -> Option<Job> {
    let mut state = machine.lock();
    let jobs = state.jobs.as_mut()?;
    let Some(next) = (0..jobs.len()).find(|index| !decide_lateness(jobs, *index, ctx)) else {
        // Only late writes are left. They land before the node rests, so a process that ends loses none.
        return if may_get_more { None } else { jobs.pop_front() };
    };
    for late in jobs.range_mut(..next) {
        late.passes = late.passes.map(|passes| passes - 1);
    }
    jobs.remove(next)
}

/// Returns whether the job at `index` is a late write, which lets another pass. That is drawn once for each write.
fn decide_lateness<P: Process>(jobs: &mut VecDeque<Job>, index: usize, ctx: &mut Context<'_, P>) -> bool {
    let Some(write) = &jobs[index].write else {
        return false;
    };
    if write.is_awaited.load(Relaxed) {
        return false;
    }
    if let Some(passes) = jobs[index].passes {
        return passes > 0;
    }
    // If nothing follows, nobody could see that the write is late.
    if index + 1 == jobs.len() {
        return false;
    }
    // A topic is the key under which a saved run records a draw. The node's disk faults already use `Topic::File`,
    // and two streams must not share one, so this borrows another.
    let passes = ctx.stream().on(Topic::Replay, draw_passes);
    if passes > 0 {
        ctx.trace("late-write", || {
            let words = format!("its write to {} lands late, since it was not flushed", write.path);
            json!({ "disturbance": words })
        });
    }
    jobs[index].passes = Some(passes);
    passes > 0
}

/// Draws how many operations may pass a write: 0 if it is not late.
fn draw_passes(stream: &mut Stream) -> u64 {
    if stream.chance(LATE) {
        stream.range(1, PASSES_MAX)
    } else {
        0
    }
}

struct RunningJob {
    device: Device,
    work: Work,
}

/// A node's side of its file operations.
pub struct Disk {
    volume: Volume,
    pub controller: Controller,
    /// The operations that wait for a sync.
    waiting: Vec<RunningJob>,
    has_sync_ended: bool,
}

impl Disk {
    pub fn new(volume: Volume) -> Self {
        Self {
            volume,
            controller: Controller::default(),
            waiting: Vec::new(),
            has_sync_ended: false,
        }
    }

    pub fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>) {
        for job in &self.waiting {
            job.device.complete(token, result);
        }
        self.has_sync_ended = true;
    }

    /// Returns whether an operation that has waited can go on.
    pub fn has_sync_ended(&self) -> bool {
        self.has_sync_ended
    }

    /// Works until every operation is over or waits, and returns whether any is over.
    pub fn serve<P: Process>(&mut self, machine: &Machine, ctx: &mut Context<'_, P>) -> bool {
        let mut has_finished = false;
        if std::mem::take(&mut self.has_sync_ended) {
            for job in std::mem::take(&mut self.waiting) {
                has_finished |= self.advance(job, ctx);
            }
        }
        while !ctx.has_lost_power() {
            // An operation that has finished wakes its task, which may ask for another.
            let may_get_more = has_finished;
            let Some(job) = take_next(machine, may_get_more, ctx) else {
                break;
            };
            let files = Files::new(&self.volume).at(ctx.now());
            let job = RunningJob {
                device: files.device.clone(),
                work: (job.begin)(files),
            };
            has_finished |= self.advance(job, ctx);
        }
        has_finished
    }

    /// Works on an operation, and returns whether it is over. Otherwise it joins those that wait.
    fn advance<P: Process>(&mut self, mut job: RunningJob, ctx: &mut Context<'_, P>) -> bool {
        let mut context = task::Context::from_waker(Waker::noop());
        while !ctx.has_lost_power() {
            if job.work.as_mut().poll(&mut context).is_ready() {
                return true;
            }
            // The operation has left a request in its device. Carry that out, and stop if the answer takes time.
            if !self.controller.serve(&job.device, ctx) {
                break;
            }
        }
        self.waiting.push(job);
        false
    }
}
