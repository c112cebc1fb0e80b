//! Executes runs in separate processes, so that a crash or hang loses only one run.
//!
//! Each sweep thread has a worker process that reads a job number, runs the job and replies with the outcome. If a
//! worker dies or is killed for exceeding a limit, that run fails and a new worker takes over. Isolation does not
//! change a run's counters. While a run lasts, its worker also says how far it has come.
//!
//! This module implements both ends of the pipe and maps a worker's death to a failure. The caller chooses the worker
//! program.

use super::jobs::Jobs;
use super::journal::Early;
use super::{JobOutcome, Sweep, SweepState};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_base::clock::{SAMPLE_MAX, WallWatch, cpu_time_of, is_asleep};
use squall_base::deadlines;
use squall_base::plain;
use squall_engine::verdict::{Failure, FailureKind};
use squall_engine::watchdog::{self, PoolOptions, Position, TIMEOUT, WatchedRun};
use std::collections::VecDeque;
use std::ffi::OsString;
use std::fmt;
use std::io::{self, BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The property that a run's process neither dies nor has to be killed.
pub const PROCESS: &str = watchdog::PROCESS;
/// The rule of that property for a run whose process could not be started.
pub const NOT_STARTED: &str = "not-started";
/// The interval between checks of the time limit.
const TICK: Duration = Duration::from_millis(100);
/// The time that a run may sleep, as a multiple of the CPU time limit.
const SLEEP_FACTOR: u32 = 10;
/// How many of the last lines of a worker's standard error are kept.
const LINES: usize = 6;
/// The maximum length of each kept line, in characters.
const LINE_MAX: usize = 400;

/// The resource limits for one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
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

/// A line from a worker.
#[derive(Serialize, Deserialize)]
enum WorkerReply {
    /// The job's run has come this far.
    Reached(Position),
    /// The job is done. `Early` serves here as the serializable form of a job's number and outcome.
    Done(Box<Early>),
}

/// Runs the worker's side of the pipe: reads one job number per line and replies to each, until the input ends.
///
/// # Errors
/// Returns an error if the other end has closed the pipe.
pub fn work(sweep: &Sweep<'_>, jobs: impl BufRead + Send, answers: impl Write + Send) -> io::Result<()> {
    work_from(sweep, &SweepState::new(sweep.scenarios.len()), jobs, answers)
}

/// Runs the worker's side of the pipe: reads one job number per line from `jobs`, runs that job, and writes its
/// progress and its outcome to `answers`. `begun` says which scenario and seed each number stands for.
///
/// # Errors
/// Returns an error if the other end has closed the pipe.
#[doc(hidden)]
pub fn work_from(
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
    for line in jobs.lines() {
        let index = line?.trim().parse().map_err(io::Error::other)?;
        let job_table = Arc::clone(&job_table);
        // The job runs on another thread, while this one reports how far it has come.
        let outcome = watchdog::watch(
            pool_options,
            move || job_table.run(index),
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
    Isolated::new(&jobs, isolation).run_job(0).failure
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
    pub(crate) fn run_job(&mut self, index: u64) -> JobOutcome {
        let (scenario, seed) = self.jobs.look_up(index);
        // Tell this process's watchdog that the run is in another one, or it would take the waiting thread for stuck.
        let watched = WatchedRun::begin(&scenario.name, Some(seed));
        watched.mirror(Position::default());
        let runs = if self.jobs.runs_twice(index) { 2 } else { 1 };
        let limit = self.isolation.limits.time.saturating_mul(runs);
        let ended = match self.assign(index) {
            Err(error) => WorkerExit::NotStarted(error.to_string()),
            Ok(mut worker) => match worker.wait_for_outcome(index, limit, &watched) {
                Ok(outcome) => {
                    self.worker = Some(worker);
                    return outcome;
                }
                Err(ended) => ended,
            },
        };
        self.jobs.fail(index, ended.failure(self.isolation.limits))
    }

    /// Sends a job to the idle worker, or else to a new one, and returns that worker.
    fn assign(&mut self, index: u64) -> io::Result<Worker> {
        // A worker that died while idle is not this run's fault, and is simply replaced.
        if let Some(mut worker) = self.worker.take()
            && worker.send_job(index).is_ok()
        {
            return Ok(worker);
        }
        let mut worker = Worker::start(self.isolation)?;
        worker.send_job(index)?;
        Ok(worker)
    }
}

/// How a worker ended in the middle of a run.
#[derive(Debug)]
enum WorkerExit {
    /// The worker could not be started.
    NotStarted(String),
    /// The worker was killed for exceeding the time limit, or because the sweep has ended.
    TimedOut(Position),
    /// The worker was killed because its run made no progress.
    Stuck(Position),
    /// The worker exited or was killed externally. Includes the last lines of its standard error.
    Died(ExitStatus, Vec<String>),
}

impl WorkerExit {
    /// Returns the failure of the run that the worker was making.
    fn failure(&self, limits: Limits) -> Failure {
        match self {
            Self::NotStarted(error) => {
                let what = format!("no process could be started for this run: {error}");
                Failure::new(FailureKind::Inconclusive, PROCESS, NOT_STARTED, what)
            }
            Self::TimedOut(position) => {
                let what = format!(
                    "the run did not end within {:?} of processor time, and its process was killed: it may never terminate",
                    limits.time
                );
                position.locate(Failure::new(FailureKind::Liveness, PROCESS, TIMEOUT, what))
            }
            Self::Stuck(position) => position.to_failure(watchdog::limit()),
            Self::Died(status, lines) => {
                let (rule, what) = describe_death(*status, lines, limits);
                Failure {
                    details: lines.iter().map(|line| format!("{line}\n")).collect(),
                    ..Failure::new(FailureKind::Panic, PROCESS, rule, what)
                }
            }
        }
    }
}

/// Returns a short name and a message for the cause of a worker's death. `lines` is the end of its standard error.
fn describe_death(status: ExitStatus, lines: &[String], limits: Limits) -> (&'static str, String) {
    let mebibytes = limits.memory >> 20;
    // Rust aborts in both of these cases, so only its last words on standard error tell them apart.
    if lines.iter().any(|line| line.contains("has overflowed its stack")) {
        return ("stack-overflow", "the code under test overflowed its stack".to_owned());
    }
    if lines.iter().any(|line| line.contains("memory allocation of")) {
        let message = format!("the run asked for more memory than its limit of {mebibytes} MiB");
        return ("memory", message);
    }
    #[cfg(unix)]
    if let Some(signal) = std::os::unix::process::ExitStatusExt::signal(&status) {
        return match signal {
            6 => ("aborted", "the run's process was aborted (SIGABRT)".to_owned()),
            9 => (
                "killed",
                "the run's process was killed from outside (SIGKILL): perhaps the machine ran out of memory".to_owned(),
            ),
            _ => ("signal", format!("the run's process was ended by signal {signal}")),
        };
    }
    let code = status.code().unwrap_or_default();
    (
        "exited",
        format!("the code under test ended its process, with code {code}"),
    )
}

/// A child process that runs one job at a time. Dropping it kills the process.
struct Worker {
    child: Child,
    jobs: ChildStdin,
    answers: Receiver<String>,
    last_lines: Arc<Mutex<VecDeque<String>>>,
    /// Signals the end of standard error.
    stderr_closed: Receiver<()>,
    /// The worker's CPU time when it was sent its latest job.
    cpu_before_job: Duration,
}

impl Worker {
    /// Starts the process, and a thread for each of its two outputs, so that neither pipe fills up and blocks it.
    fn start(isolation: &Isolation) -> io::Result<Self> {
        let mut command = Command::new(&isolation.program);
        command
            .args(&isolation.arguments)
            // Only the last lines of output are kept, and a backtrace would crowd out the message.
            .env("RUST_BACKTRACE", "0")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        // Terminal signals should reach only the sweep, which decides what becomes of the runs.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let mut child = command.spawn()?;
        let (Some(mut jobs), Some(out), Some(err)) = (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(io::Error::other("a pipe is missing"));
        };
        let (sender, answers) = sync_channel(1);
        std::thread::Builder::new().name("answers".to_owned()).spawn(move || {
            for line in BufReader::new(out).lines() {
                let Ok(line) = line else { return };
                if sender.send(line).is_err() {
                    return;
                }
            }
        })?;
        let last_lines = Arc::default();
        let kept = Arc::clone(&last_lines);
        let (closed_sender, stderr_closed) = sync_channel(1);
        std::thread::Builder::new().name("errors".to_owned()).spawn(move || {
            keep_last_lines(BufReader::new(err), &kept);
            let _ = closed_sender.send(());
        })?;
        // If the worker is already dead, the first job will detect that.
        let _ = writeln!(jobs, "{}", isolation.brief);
        Ok(Self {
            child,
            jobs,
            answers,
            last_lines,
            stderr_closed,
            cpu_before_job: Duration::ZERO,
        })
    }

    /// Sends a job to the worker.
    fn send_job(&mut self, index: u64) -> io::Result<()> {
        self.cpu_before_job = cpu_time_of(self.child.id()).unwrap_or_default();
        writeln!(self.jobs, "{index}")
    }

    /// Waits for the outcome of job `index`, and shows in `watched` how far its run has come.
    ///
    /// Fails if the worker dies, stays in one event for too long, uses more CPU time than `limit` or sleeps for many
    /// times that, or if the sweep gives up on this thread.
    fn wait_for_outcome(
        &mut self,
        index: u64,
        limit: Duration,
        watched: &WatchedRun,
    ) -> Result<JobOutcome, WorkerExit> {
        let mut position = Position::default();
        let mut slept = Duration::ZERO;
        // The wall time stands in for the CPU time where the OS does not report that.
        let mut wall = Duration::ZERO;
        let mut since_sample = WallWatch::start();
        loop {
            match self.answers.recv_timeout(TICK).map(|line| serde_json::from_str(&line)) {
                Ok(Ok(WorkerReply::Done(reply))) => {
                    if let Some((answered, outcome)) = reply.outcome()
                        && answered == index
                    {
                        return Ok(outcome);
                    }
                }
                Ok(Ok(WorkerReply::Reached(reached))) => {
                    position = reached;
                    watched.mirror(position);
                }
                Err(RecvTimeoutError::Disconnected) => return Err(self.collect_exit()),
                // A line that is no reply is output from the code under test. After it, as after silence, only the
                // limits are checked.
                Ok(Err(_)) | Err(RecvTimeoutError::Timeout) => {}
            }
            let time_in_event = position.still;
            if time_in_event >= watchdog::limit() {
                return Err(WorkerExit::Stuck(position));
            }
            if since_sample.elapsed() < TICK {
                continue;
            }
            // A gap longer than `SAMPLE_MAX` means that this process was suspended, which is not the run's fault.
            let passed = since_sample.elapsed().min(SAMPLE_MAX);
            since_sample = WallWatch::start();
            wall += passed;
            // A blocked run uses no CPU time, so sleep has a limit of its own. Waiting for a processor is not sleep,
            // but where the OS does not tell the two apart, all time counts.
            if is_asleep(self.child.id()).unwrap_or(true) {
                slept += passed;
            }
            let cpu = cpu_time_of(self.child.id()).map_or(wall, |total| total.saturating_sub(self.cpu_before_job));
            watched.mirror_cpu(self.cpu_before_job + cpu);
            if cpu > limit || slept > limit.saturating_mul(SLEEP_FACTOR) || watchdog::is_abandoned() {
                return Err(WorkerExit::TimedOut(position));
            }
        }
    }

    fn end(&mut self) {
        // Ignore errors: the worker may already have exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Collects the exit status and the last error lines of a worker whose standard output has closed.
    fn collect_exit(&mut self) -> WorkerExit {
        // Standard output may close just before the process exits. Give it time to finish its error message, and kill
        // it if it is still there after that.
        let _ = self
            .stderr_closed
            .recv_timeout(deadlines::after(Duration::from_secs(5)));
        let status = match self.child.try_wait() {
            Ok(Some(status)) => Ok(status),
            _ => {
                let _ = self.child.kill();
                self.child.wait()
            }
        };
        let lines = self.last_lines.lock().unwrap_or_else(PoisonError::into_inner);
        match status {
            Ok(status) => WorkerExit::Died(status, lines.iter().cloned().collect()),
            // Without a status nothing can be blamed on the run, and this variant makes it inconclusive.
            Err(error) => WorkerExit::NotStarted(error.to_string()),
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.end();
    }
}

/// Reads a worker's standard error to its end, and keeps the last [`LINES`] lines in a form that is safe to print.
fn keep_last_lines(mut err: impl BufRead, kept: &Mutex<VecDeque<String>>) {
    let mut bytes = Vec::new();
    while err.read_until(b'\n', &mut bytes).is_ok_and(|count| count > 0) {
        let text = String::from_utf8_lossy(&bytes);
        let line: String = strip_thread_ids(&plain::line(text.trim_end()))
            .chars()
            .take(LINE_MAX)
            .collect();
        bytes.clear();
        let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
        if !line.is_empty() {
            kept.push_back(line);
        }
        if kept.len() > LINES {
            kept.pop_front();
        }
    }
}

/// Strips thread IDs such as ` (1234)`, which vary between runs.
fn strip_thread_ids(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once(" (") {
        out.push_str(before);
        match after.split_once(')') {
            Some((number, after)) if number.bytes().all(|byte| byte.is_ascii_digit()) => rest = after,
            _ => {
                out.push_str(" (");
                rest = after;
            }
        }
    }
    out + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_of_threads_are_left_out() {
        assert_eq!(
            strip_thread_ids("thread 'sweep-0' (123) has overflowed its stack (really)"),
            "thread 'sweep-0' has overflowed its stack (really)"
        );
    }

    #[test]
    #[cfg(unix)]
    fn the_end_of_a_process_says_what_its_run_did() {
        use std::os::unix::process::ExitStatusExt;
        let place =
            |status, line: &str| describe_death(ExitStatus::from_raw(status), &[line.to_owned()], Limits::DEFAULT).0;
        assert_eq!(place(6, ""), "aborted");
        assert_eq!(place(6, "memory allocation of 8 bytes failed"), "memory");
        assert_eq!(place(6, "thread 'a' has overflowed its stack"), "stack-overflow");
        assert_eq!(place(9, ""), "killed");
        assert_eq!(place(11, ""), "signal");
        assert_eq!(place(3 << 8, ""), "exited");
    }
}
