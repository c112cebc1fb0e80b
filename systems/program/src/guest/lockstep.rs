//! A command that runs in lock-step: it gets one line with the time, and answers with any lines and then `done`.
//!
//! Starting an interpreter costs as much as a short run, so children are kept in a [`Pool`], and `boot` tells one to
//! begin anew. Real time matters only in the limit on a step, as it does for any run that is stuck.

use super::step_meter::StepMeter;
use super::{Boot, Clocks, Ending, Guest, OUTPUT_MAX, Output, Stop};
use crate::source::BUILD;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, Signal, kill_process_group};
use rustix::time::{ClockId, clock_gettime};
use serde::Deserialize;
use serde_json::Value;
use squall_base::plain;
use squall_engine::watchdog;
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{ChildStderr, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// A child is waited for in slices. No wait counts for more than two, so a suspended Squall does not fail the step.
const SLICE: Duration = Duration::from_millis(100);

/// The most steps in one event. Only an endless exchange with the disk needs more than a few.
const STEPS_MAX: u32 = 100_000;

/// The idle children of one command.
pub(crate) struct Pool {
    command: Vec<String>,
    idle: Mutex<Vec<Child>>,
}

impl Pool {
    /// Starts the first child, and checks that it knows the protocol.
    pub(crate) fn open(command: Vec<String>) -> Result<Arc<Self>, String> {
        let remedy = format!(
            "A command must run in lock-step, as the guide's chapter on programs describes. An ordinary Go node needs \
             no change, but must be built as a module: {BUILD}"
        );
        let mut child = Child::spawn(&command).map_err(|error| format!("cannot be started ({error}). {remedy}"))?;
        let (mut output, line) = (Output::default(), add_clocks(&write_boot("n0", 0), Clocks::default()));
        if let Err(Ending::Exit(what) | Ending::Endless(what) | Ending::Flood(what) | Ending::Unfit(what)) =
            child.step(&line, &mut output)
        {
            let stderr = String::from_utf8_lossy(&output.stderr);
            let last = stderr.lines().rfind(|line| line.contains("Error"));
            let last = last.or_else(|| stderr.lines().rfind(|line| !line.trim().is_empty()));
            let last = last.map(|line| plain::line(line).chars().take(200).collect::<String>());
            let last = last.map_or_else(String::new, |line| format!(" Its last words: {line}"));
            return Err(format!("when told to boot, it {what}. {remedy}{last}"));
        }
        let idle = Mutex::new(vec![child]);
        Ok(Arc::new(Self { command, idle }))
    }

    pub(crate) fn start(self: &Arc<Self>, boot: &Boot) -> Lockstep {
        // Every JSON parser keeps 53 bits.
        let seed = boot.random.clone().next_u64() >> 11;
        Lockstep {
            child: self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop(),
            pool: Arc::clone(self),
            input: VecDeque::from([write_boot(&boot.name, seed)]),
            name: boot.name.clone(),
            clocks: Clocks::default(),
            wake_at: None,
            is_due: false,
            steps: 0,
        }
    }
}

fn write_boot(name: &str, seed: u64) -> String {
    format!(r#"{{"src":"squall","dest":"{name}","body":{{"type":"boot","seed":{seed}}}}}"#)
}

/// Adds the clocks to a message. They come last, and so win against those of a message that a node has passed on.
fn add_clocks(message: &str, clocks: Clocks) -> String {
    let open = message.trim_end().strip_suffix('}').unwrap_or(message);
    format!(
        "{open},\"now\":{},\"wall_us\":{}}}\n",
        clocks.monotonic,
        clocks.wall / 1_000
    )
}

/// One boot of a node.
pub(crate) struct Lockstep {
    pool: Arc<Pool>,
    /// `None` before the first step if the pool was empty, and after a step has failed.
    child: Option<Child>,
    name: String,
    input: VecDeque<String>,
    clocks: Clocks,
    wake_at: Option<u64>,
    /// Whether the deadline had come when this event began. One that is set during the event waits for the next.
    is_due: bool,
    steps: u32,
}

impl Guest for Lockstep {
    fn push(&mut self, line: &str) {
        self.input.push_back(line.to_owned());
    }

    fn begin_event(&mut self, clocks: Clocks) {
        (self.clocks, self.steps) = (clocks, 0);
        self.is_due = self.wake_at.is_some_and(|at| at <= clocks.monotonic);
    }

    fn run(&mut self, output: &mut Output) -> Stop {
        if std::mem::take(&mut self.is_due) {
            let wake = format!(r#"{{"src":"squall","dest":"{}","body":{{"type":"wake"}}}}"#, self.name);
            self.input.push_front(wake);
        }
        while let Some(line) = self.input.pop_front() {
            if let Err(ending) = self.step(&line, output) {
                return Stop::Ended(ending);
            }
        }
        Stop::Waits(self.wake_at)
    }
}

impl Lockstep {
    fn step(&mut self, line: &str, output: &mut Output) -> Result<(), Ending> {
        self.steps += 1;
        if self.steps > STEPS_MAX {
            return Err(Ending::Endless(format!("took {STEPS_MAX} steps while no time passed")));
        }
        let child = self.child.take().map_or_else(|| Child::spawn(&self.pool.command), Ok);
        let mut child = child.map_err(|error| Ending::Unavailable(format!("could not be started: {error}")))?;
        self.wake_at = child.step(&add_clocks(line, self.clocks), output)?;
        self.child = Some(child);
        Ok(())
    }
}

impl Drop for Lockstep {
    fn drop(&mut self) {
        let mut idle = self.pool.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.extend(self.child.take());
    }
}

/// A child process between two steps. An idle one ends when Squall does, at the end of its input.
struct Child {
    process: std::process::Child,
    stdin: ChildStdin,
    stdout: ChildStdout,
    stderr: ChildStderr,
}

impl Child {
    fn spawn(command: &[String]) -> io::Result<Self> {
        let mut process = Command::new(&command[0])
            .args(&command[1..])
            // Otherwise the order of a set of strings differs from child to child.
            .env("PYTHONHASHSEED", "0")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            // Ctrl-C would end the child too, and that would look like a failure of the run.
            .process_group(0)
            .spawn()?;
        let (Some(stdin), Some(stdout), Some(stderr)) =
            (process.stdin.take(), process.stdout.take(), process.stderr.take())
        else {
            unreachable!("all three are pipes")
        };
        rustix::io::ioctl_fionbio(&stdin, true)?;
        rustix::io::ioctl_fionbio(&stdout, true)?;
        rustix::io::ioctl_fionbio(&stderr, true)?;
        Ok(Self {
            process,
            stdin,
            stdout,
            stderr,
        })
    }

    /// Sends a line, collects what the child writes up to its `done`, and returns the deadline in that.
    fn step(&mut self, line: &str, output: &mut Output) -> Result<Option<u64>, Ending> {
        let mut unsent = line.as_bytes();
        let mut scanned = output.stdout.len();
        let mut meter = StepMeter::new(self.process.id());
        let mut is_stderr_open = true;
        loop {
            if !unsent.is_empty() {
                match self.stdin.write(unsent) {
                    Ok(sent) => unsent = &unsent[sent..],
                    Err(error) if is_transient(&error) => {}
                    Err(_) => unsent = &[],
                }
            }
            let slice = self.wait(!unsent.is_empty(), is_stderr_open);
            let is_open = read_some(&mut self.stdout, &mut output.stdout);
            let done = take_done(&mut output.stdout, &mut scanned);
            // Whatever the child has logged before its `done` is in the pipe by now.
            is_stderr_open = read_some(&mut self.stderr, &mut output.stderr);
            if let Some(done) = done {
                return done.read_deadline();
            } else if !is_open {
                return Err(self.describe_exit(output));
            } else if output.stdout.len() + output.stderr.len() > OUTPUT_MAX {
                return Err(Ending::flood());
            } else if meter.add(slice) >= watchdog::limit() {
                return Err(Ending::Endless(format!(
                    "did not end a step with `done` within {:?} (--stuck-after)",
                    watchdog::limit()
                )));
            }
        }
    }

    /// Waits for one slice at most, until a pipe is ready, and returns how long that took.
    fn wait(&self, has_input: bool, is_stderr_open: bool) -> Duration {
        let mut pipes = vec![PollFd::new(&self.stdout, PollFlags::IN)];
        pipes.extend(is_stderr_open.then(|| PollFd::new(&self.stderr, PollFlags::IN)));
        pipes.extend(has_input.then(|| PollFd::new(&self.stdin, PollFlags::OUT)));
        let read_clock = || Duration::try_from(clock_gettime(ClockId::Monotonic)).unwrap_or_default();
        let start = read_clock();
        let _ = poll(&mut pipes, Timespec::try_from(SLICE).ok().as_ref());
        read_clock().saturating_sub(start).min(2 * SLICE)
    }

    /// Tells how a child has ended that has closed its standard output. It may still be writing why.
    fn describe_exit(&mut self, output: &mut Output) -> Ending {
        for _ in 0..100 {
            read_some(&mut self.stderr, &mut output.stderr);
            if let Ok(Some(status)) = self.process.try_wait() {
                read_some(&mut self.stderr, &mut output.stderr);
                return Ending::Exit(match status.code() {
                    Some(code) => format!("exited with code {code}"),
                    None => format!("was ended by {status}"),
                });
            }
            let (tv_sec, tv_nsec) = (0, 10_000_000);
            let _ = poll(&mut [], Some(&Timespec { tv_sec, tv_nsec }));
        }
        Ending::Exit("closed its standard output".to_owned())
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        // Once a process has been waited for, its number may be another's.
        if matches!(self.process.try_wait(), Ok(None)) {
            let _ = kill_process_group(Pid::from_child(&self.process), Signal::KILL);
            let _ = self.process.wait();
        }
    }
}

fn is_transient(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted)
}

/// Appends what a pipe holds, up to the limit on output, and returns whether it is still open.
fn read_some(pipe: &mut impl Read, bytes: &mut Vec<u8>) -> bool {
    let mut buffer = [0; 8192];
    while bytes.len() <= OUTPUT_MAX {
        match pipe.read(&mut buffer) {
            Ok(0) => return false,
            Ok(count) => {
                bytes.extend(&buffer[..count]);
                if count < buffer.len() {
                    break;
                }
            }
            Err(error) => return is_transient(&error),
        }
    }
    true
}

#[derive(Deserialize)]
struct Done {
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    wake_at: Value,
}

impl Done {
    fn read_deadline(&self) -> Result<Option<u64>, Ending> {
        let deadline = self
            .wake_at
            .as_u64()
            .or_else(|| Some(self.wake_at.as_f64()?.ceil() as u64));
        match deadline.is_some() || self.wake_at.is_null() {
            true => Ok(deadline),
            false => Err(Ending::Unfit(
                "ended a step with a `wake_at` that is neither a number nor null".to_owned(),
            )),
        }
    }
}

/// Removes the line `done` from the whole lines after `scanned`, if it is among them.
fn take_done(stdout: &mut Vec<u8>, scanned: &mut usize) -> Option<Done> {
    #[derive(Deserialize)]
    struct Message {
        dest: String,
        body: Done,
    }
    while let Some(length) = stdout[*scanned..].iter().position(|byte| *byte == b'\n') {
        let line = *scanned..*scanned + length + 1;
        let text = std::str::from_utf8(&stdout[line.clone()]).unwrap_or_default();
        let message = text.contains("\"done\"").then(|| serde_json::from_str::<Message>(text));
        if let Some(Ok(Message { dest, body })) = message
            && (&*dest, &*body.kind) == ("squall", "done")
        {
            stdout.drain(line);
            return Some(body);
        }
        *scanned = line.end;
    }
    None
}
