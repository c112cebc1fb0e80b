//! One worker process, as its sweep sees it: how it is started and watched, and what its death means.
//!
//! A worker first loads the system, which may mean compiling a module, and then says that it is ready. Only what
//! happens after that is blamed on a run.

use super::{Isolation, Limits, NOT_STARTED, PROCESS, WorkerReply};
use crate::sweep::JobOutcome;
use crate::sweep::jobs::Task;
use squall_base::clock::{SAMPLE_MAX, WallWatch, cpu_time_of, is_asleep};
use squall_base::json_log::line_of;
use squall_base::{deadlines, plain};
use squall_engine::internal::real_files;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog::{self, Position, TIMEOUT, WatchedRun};
use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The longest wait for a worker to be ready. A development build on a busy machine compiles a module for minutes.
const START_TIME_MAX: Duration = Duration::from_mins(20);
/// The interval between checks of the time limit.
const TICK: Duration = Duration::from_millis(100);
/// The time that a run may sleep, as a multiple of the CPU time limit.
const SLEEP_FACTOR: u32 = 10;
/// How many of the last lines of a worker's standard error are kept.
const LINES: usize = 6;
/// The maximum length of each kept line, in characters.
const LINE_MAX: usize = 400;

/// How a worker ended in the middle of a run.
#[derive(Debug)]
pub(super) enum WorkerExit {
    /// The worker could not be started.
    NotStarted(String),
    /// The worker was killed for exceeding the time limit, or because the sweep has ended.
    TimedOut(Position),
    /// The worker was killed because its run made no progress.
    Stuck(Position),
    /// The worker itself has panicked, as when its memory has no room for a thread. A run's own panic is caught.
    Panicked(ExitStatus, Vec<String>),
    /// The worker exited or was killed externally. Includes the last lines of its standard error.
    Died(ExitStatus, Vec<String>),
}

impl WorkerExit {
    /// Returns the failure of the run that the worker was making.
    pub(super) fn failure(&self, limits: Limits) -> Failure {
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
            Self::Panicked(status, lines) => {
                Self::NotStarted(describe_failed_start(*status, lines, limits)).failure(limits)
            }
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

/// Says how a worker died through no fault of a run. `lines` is the end of its standard error.
fn describe_failed_start(status: ExitStatus, lines: &[String], limits: Limits) -> String {
    let mut text = format!("the worker ended ({status})");
    for line in lines {
        text += &format!("; {line}");
    }
    if limits != Limits::NONE {
        text += &format!(". If {} MiB are too few, raise --run-memory", limits.memory >> 20);
    }
    text
}

/// A child process that runs one job at a time. Dropping it kills the process.
pub(super) struct Worker {
    child: Child,
    jobs: ChildStdin,
    answers: Receiver<String>,
    last_lines: Arc<Mutex<VecDeque<String>>>,
    /// Signals the end of standard error.
    stderr_closed: Receiver<()>,
    /// The CPU time that the worker took to load the system.
    cpu_at_ready: Duration,
    /// The worker's CPU time when it was sent its latest job.
    cpu_before_job: Duration,
}

impl Worker {
    /// Starts a worker, and waits until it is ready for a job or `is_cancelled`.
    pub(super) fn start(isolation: &Isolation, is_cancelled: impl Fn() -> bool) -> io::Result<Self> {
        let mut worker = Self::spawn(isolation)?;
        let watch = WallWatch::start();
        while watch.elapsed() < START_TIME_MAX && !is_cancelled() {
            match worker.answers.recv_timeout(TICK).map(|line| WorkerReply::parse(&line)) {
                Ok(Ok(WorkerReply::Ready)) => {
                    worker.cpu_at_ready = cpu_time_of(worker.child.id()).unwrap_or_default();
                    return Ok(worker);
                }
                Err(RecvTimeoutError::Disconnected) => {
                    let (status, lines) = worker.collect_exit()?;
                    return Err(io::Error::other(describe_failed_start(
                        status,
                        &lines,
                        isolation.limits,
                    )));
                }
                // The user's `main` may print lines of its own.
                Ok(_) | Err(RecvTimeoutError::Timeout) => {}
            }
        }
        let seconds = watch.elapsed().as_secs();
        Err(io::Error::other(format!(
            "it was still loading the system after {seconds} s"
        )))
    }

    /// Starts the process, and a thread for each of its two outputs, so that neither pipe fills up and blocks it.
    fn spawn(isolation: &Isolation) -> io::Result<Self> {
        let mut command = Command::new(&isolation.program);
        command
            .args(&isolation.arguments)
            // Only the last lines of output are kept, and a backtrace would crowd out the message.
            .env("RUST_BACKTRACE", "0")
            .envs(isolation.limits.bound_arenas())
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
        // If the worker is already dead, the wait for it to be ready will detect that.
        let _ = writeln!(jobs, "{}", isolation.brief);
        Ok(Self {
            child,
            jobs,
            answers,
            last_lines,
            stderr_closed,
            cpu_at_ready: Duration::ZERO,
            cpu_before_job: Duration::ZERO,
        })
    }

    /// Sends a job to the worker.
    pub(super) fn send_job(&mut self, task: &Task) -> io::Result<()> {
        self.cpu_before_job = cpu_time_of(self.child.id()).unwrap_or_default();
        self.jobs.write_all(line_of(task).as_bytes())
    }

    /// Waits for the outcome of job `index`, and shows in `watched` how far its run has come.
    ///
    /// Fails if the worker dies, stays in one event for too long, uses more CPU time than `limit` or sleeps for many
    /// times that, or if the sweep gives up on this thread.
    pub(super) fn wait_for_outcome(
        &mut self,
        index: u64,
        limit: Duration,
        watched: &WatchedRun,
    ) -> Result<JobOutcome, WorkerExit> {
        let mut position = Position::default();
        let mut has_panicked = false;
        let mut slept = Duration::ZERO;
        // The wall time stands in for the CPU time where the OS does not report that.
        let mut wall = Duration::ZERO;
        let mut since_sample = WallWatch::start();
        loop {
            match self.answers.recv_timeout(TICK).map(|line| WorkerReply::parse(&line)) {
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
                Ok(Ok(WorkerReply::Panicked)) => has_panicked = true,
                Err(RecvTimeoutError::Disconnected) => {
                    return Err(match self.collect_exit() {
                        Ok((status, lines)) if has_panicked => WorkerExit::Panicked(status, lines),
                        Ok((status, lines)) => WorkerExit::Died(status, lines),
                        // Without a status nothing can be blamed on the run, and this variant makes it inconclusive.
                        Err(error) => WorkerExit::NotStarted(error.to_string()),
                    });
                }
                // A line that is no reply is output from the code under test. After it, as after silence, only the
                // limits are checked.
                Ok(Ok(WorkerReply::Ready) | Err(_)) | Err(RecvTimeoutError::Timeout) => {}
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
            watched.mirror_cpu(self.cpu_before_job.saturating_sub(self.cpu_at_ready) + cpu);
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
    fn collect_exit(&mut self) -> io::Result<(ExitStatus, Vec<String>)> {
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
        Ok((status?, lines.iter().cloned().collect()))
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
        if real_files::pass_on_note(text.trim_end()) {
            bytes.clear();
            continue;
        }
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

    /// Runs one job in a worker that is a shell script.
    #[cfg(unix)]
    fn run_in_script(script: &str) -> Failure {
        use crate::sweep::{Seeds, Sweep, isolate, tests};
        let isolation = Isolation {
            program: "sh".into(),
            arguments: vec!["-c".into(), script.into()],
            brief: String::new(),
            limits: Limits {
                time: Duration::ZERO,
                ..Limits::DEFAULT
            },
        };
        let scenarios = [tests::calm()];
        let sweep = Sweep {
            isolation: Some(&isolation),
            ..tests::plan(&scenarios, Seeds::List(vec![0]))
        };
        isolate::one(&sweep).unwrap()
    }

    #[test]
    #[cfg(unix)]
    fn a_run_is_blamed_only_once_its_worker_is_ready() {
        let early = run_in_script("echo hello; sleep 0.3; echo no module >&2; exit 3");
        assert_eq!((early.kind, early.rule()), (FailureKind::Inconclusive, NOT_STARTED));
        assert!(early.message.contains("no module"), "{early:?}");
        let late = run_in_script(r#"echo '"Ready"'; while read line; do :; done"#);
        assert_eq!((late.kind, late.rule()), (FailureKind::Liveness, TIMEOUT));
    }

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
