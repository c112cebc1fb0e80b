//! Executes runs in separate processes, so that a crash or hang loses only one run.
//!
//! Each sweep thread has a worker process that reads a job, runs it and replies with the outcome. If a
//! worker dies or is killed for exceeding a limit, that run fails and a new worker takes over. Isolation does not
//! change a run's counters. While a run lasts, its worker also says how far it has come.
//!
//! This module implements both ends of the pipe and leaves the child itself to `process`. The caller chooses the worker
//! program.

mod process;

use super::jobs::{Jobs, Task};
use super::journal::Early;
use super::{JobOutcome, Sweep, SweepState};
use process::{Worker, WorkerExit};
use serde::{Deserialize, Serialize};
use squall_run::verdict::Failure;
use squall_run::watchdog::{self, PoolOptions, Position, WatchedRun};
use std::ffi::OsString;
use std::fmt;
use std::io::{self, BufRead, Write};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

pub use squall_base::names::PROCESS;

/// The rule of the property [`PROCESS`] for a run whose process could not be started.
pub const NOT_STARTED: &str = "not-started";

/// The resource limits for one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Limits {
    /// The CPU time limit for a run. It may sleep for ten times this. Both double for a run that is executed twice.
    pub time: Duration,
    /// Address space of a worker, in bytes.
    pub memory: u64,
}

impl Limits {
    /// The default limits: 60 s and 4 GiB.
    pub const DEFAULT: Self = Self {
        time: Duration::from_secs(60),
        memory: 4 << 30,
    };

    /// No limits. A sweep then needs no workers, and only turns to them once a run of this process has been stuck.
    pub(crate) const NONE: Self = Self {
        time: Duration::MAX,
        memory: u64::MAX,
    };

    /// Returns how many threads of one process can allocate side by side under the cap on memory.
    pub fn count_threads(self) -> usize {
        // glibc reserves 64 MiB of address space for the arena of each. That may take an eighth of the cap.
        const BYTES_PER_THREAD: u64 = 512 << 20;
        usize::try_from(self.memory / BYTES_PER_THREAD).map_or(usize::MAX, |count| count.max(1))
    }

    /// Returns the variable, with its value, that keeps the arenas of idle threads from using up the cap on memory.
    /// Returns `None` if there is no cap, or if a process inherits that variable anyway.
    pub fn bound_arenas(self) -> Option<(&'static str, String)> {
        const ARENAS: &str = "MALLOC_ARENA_MAX";
        let is_needed = self != Self::NONE && std::env::var_os(ARENAS).is_none();
        is_needed.then(|| (ARENAS, self.count_threads().to_string()))
    }
}

/// The limits that a command line gives.
#[derive(Clone, Copy, Debug, Default)]
pub struct GivenLimits {
    /// `--isolate`.
    pub isolate: bool,
    /// `--run-time`.
    pub time: Option<Duration>,
    /// `--run-memory`.
    pub memory: Option<u64>,
}

impl GivenLimits {
    /// Returns the limits of a run, or `None` if it needs no process of its own. A run that has exceeded a limit is not
    /// fixed by a wider default, so the `recorded` ones stay unless others are given.
    pub fn apply(self, recorded: Option<Limits>) -> Option<Limits> {
        let limits = recorded.or(self.isolate.then_some(Limits::DEFAULT))?;
        Some(Limits {
            time: self.time.unwrap_or(limits.time),
            memory: self.memory.unwrap_or(limits.memory),
        })
    }
}

impl fmt::Display for Limits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} and {} MiB for each run", self.time, self.memory >> 20)
    }
}

/// How workers are started.
#[derive(Clone, Debug)]
pub struct Isolation {
    /// The worker executable.
    pub program: PathBuf,
    /// The worker's command-line arguments.
    pub arguments: Vec<OsString>,
    /// The first line sent to a worker, which describes the sweep.
    pub brief: String,
    /// The resource limits for each run.
    pub limits: Limits,
}

impl Isolation {
    /// Starts one worker and ends it once it is ready, so that later ones find its compiled module in the cache.
    ///
    /// A module is compiled anew for a process with a memory limit, and that must not use up a sweep's time limit.
    pub fn warm_up(&self, interrupted: &AtomicBool) {
        if self.limits != Limits::NONE {
            // If it cannot start, the first run will report that.
            let _ = Worker::start(self, || interrupted.load(Ordering::Relaxed));
        }
    }
}

/// A line from a worker.
#[derive(Serialize, Deserialize)]
enum WorkerReply {
    /// It has loaded the system, and waits for its first job.
    Ready,
    /// The job's run has come this far.
    Reached(Position),
    /// The job is done. `Early` serves here as the serializable form of a job's number and outcome.
    Done(Box<Early>),
    /// Its own code has panicked, and it is about to exit.
    Panicked,
}

impl WorkerReply {
    /// Parses the line as bytes, as a journal's records are. A parser of `str` would be compiled in addition.
    fn parse(line: &str) -> serde_json::Result<Self> {
        serde_json::from_slice(line.as_bytes())
    }
}

/// Runs the worker's side of the pipe: reads one job per line from `jobs`, runs that job, and writes its
/// progress and its outcome to `answers`. `begun` says which jobs are sampled.
///
/// # Errors
/// Returns an error if the other end has closed the pipe.
pub fn work(
    sweep: &Sweep<'_>,
    begun: &SweepState,
    jobs: impl BufRead + Send,
    mut answers: impl Write + Send,
) -> io::Result<()> {
    let served = catch_unwind(AssertUnwindSafe(|| serve_jobs(sweep, begun, jobs, &mut answers)));
    served.unwrap_or_else(|panic| {
        // Without this, the sweep would blame the worker's death on the run.
        _ = send_reply(&mut answers, &WorkerReply::Panicked);
        resume_unwind(panic)
    })
}

fn serve_jobs(
    sweep: &Sweep<'_>,
    begun: &SweepState,
    jobs: impl BufRead + Send,
    mut answers: impl Write + Send,
) -> io::Result<()> {
    let job_table = Arc::new(Jobs::new(sweep, begun));
    // Set once the sweep no longer reads the replies, which interrupts the run.
    let is_pipe_closed = AtomicBool::new(false);
    // The sweep decides when a run is stuck, and kills this process.
    let pool_options = PoolOptions {
        stuck_after: Duration::MAX,
        ..PoolOptions::new(&is_pipe_closed)
    };
    send_reply(&mut answers, &WorkerReply::Ready)?;
    for line in jobs.lines() {
        let task: Task = serde_json::from_str(&line?).map_err(io::Error::other)?;
        let index = task.index;
        let job_table = Arc::clone(&job_table);
        // The job runs on another thread, while this one reports how far it has come.
        let outcome = watchdog::watch(
            pool_options,
            move || job_table.run(&task),
            |run| {
                let sent = send_reply(&mut answers, &WorkerReply::Reached(run.position));
                is_pipe_closed.fetch_or(sent.is_err(), Ordering::Relaxed);
            },
        );
        // Nothing but the closed pipe can leave the run unfinished.
        let outcome = outcome.map_err(|_| io::ErrorKind::BrokenPipe)?;
        send_reply(&mut answers, &WorkerReply::Done(Box::new(Early::new(index, &outcome))))?;
    }
    Ok(())
}

fn send_reply(answers: &mut impl Write, reply: &WorkerReply) -> io::Result<()> {
    let text = serde_json::to_string(reply).map_err(io::Error::other)?;
    // Start a new line, in case the code under test printed a partial one.
    answers.write_all(format!("\n{text}\n").as_bytes())?;
    answers.flush()
}

/// Runs the sweep's first job in a worker and returns its failure, if any.
pub fn one(sweep: &Sweep<'_>) -> Option<Failure> {
    let isolation = sweep.isolation?;
    let jobs = Jobs::new(sweep, &SweepState::new(sweep.scenarios.len()));
    let task = Task::of_turn(0, &jobs.schedule)?;
    Isolated::new(&jobs, isolation).run_job(&task).failure
}

/// Executes one sweep thread's runs in that thread's worker.
pub(super) struct Isolated<'a> {
    jobs: &'a Jobs,
    isolation: &'a Isolation,
    worker: Option<Worker>,
}

impl<'a> Isolated<'a> {
    pub(super) fn new(jobs: &'a Jobs, isolation: &'a Isolation) -> Self {
        Self {
            jobs,
            isolation,
            worker: None,
        }
    }

    /// Runs a job in the worker process. If that dies or must be killed, the job fails, and the next gets a new one.
    pub(super) fn run_job(&mut self, task: &Task) -> JobOutcome {
        let (scenario, seed) = self.jobs.look_up(task);
        // Tell this process's watchdog that the run is in another one, or it would take the waiting thread for stuck.
        let watched = WatchedRun::begin(&scenario.name, Some(seed));
        watched.mirror(Position::default());
        let runs = if self.jobs.runs_twice(task) { 2 } else { 1 };
        let limit = self.isolation.limits.time.saturating_mul(runs);
        let ended = match self.assign(task) {
            Err(error) => WorkerExit::NotStarted(error.to_string()),
            Ok(mut worker) => match worker.wait_for_outcome(task.index, limit, &watched) {
                Ok(outcome) => {
                    self.worker = Some(worker);
                    return outcome;
                }
                Err(ended) => ended,
            },
        };
        self.jobs.fail(task, ended.failure(self.isolation.limits))
    }

    /// Sends a job to the idle worker, or else to a new one, and returns that worker.
    fn assign(&mut self, task: &Task) -> io::Result<Worker> {
        // A worker that died while idle is not this run's fault, and is simply replaced.
        if let Some(mut worker) = self.worker.take()
            && worker.send_job(task).is_ok()
        {
            return Ok(worker);
        }
        let mut worker = Worker::start(self.isolation, watchdog::is_abandoned)?;
        worker.send_job(task)?;
        Ok(worker)
    }
}
