//! A process that Squall talks to over its standard streams. What the lines mean is left to `lockstep` and `wrapped`.
//!
//! They talk in steps: Squall writes one line, and collects output until the child says that it is done.

use super::confinement::{Confinement, create_scratch};
use super::{Ending, OUTPUT_MAX, Output};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, Signal, kill_process_group};
use rustix::time::{ClockId, clock_gettime};
use squall_base::reaper::Reaper;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::net::{UnixListener, UnixStream};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;

/// A child is waited for in slices. No wait counts for more than two, so a suspended Squall does not fail the step.
const SLICE: Duration = Duration::from_millis(100);

/// The most steps in one event. Only an endless exchange with the disk needs more than a few.
const STEPS_MAX: u32 = 100_000;

/// Counts one more step of an event.
pub(super) fn count_step(steps: &mut u32) -> Result<(), Ending> {
    *steps += 1;
    if *steps > STEPS_MAX {
        return Err(Ending::Endless(format!("took {STEPS_MAX} steps while no time passed")));
    }
    Ok(())
}

/// The leader of a process group, between two steps. It does not outlive Squall.
pub(super) struct Child {
    id: u32,
    /// `None` if another process has started it.
    process: Option<std::process::Child>,
    /// `None` if another process has started it, which then also ends it; or if this machine has no shell.
    reaper: Option<Reaper>,
    confinement: Confinement,
    /// The folder in which it may write. `None` if it shares that of the process that has started it.
    scratch: Option<TempDir>,
    /// How long the current step has been waited for.
    waited: Duration,
    /// `None` once it is closed.
    stdin: Option<File>,
    stdout: File,
    stderr: File,
    is_stdout_open: bool,
    is_stderr_open: bool,
    /// The processor time that [`count_time`](Self::count_time) has passed on.
    counted: Duration,
}

impl Child {
    pub(super) fn spawn(command: &mut Command, confinement: &Confinement) -> io::Result<Self> {
        let (input, stdin) = io::pipe()?;
        Self::start(command.stdin(input), confinement, create_scratch()?, stdin.into())
    }

    /// Starts a child whose standard input is a listening socket, since a confined process can make none. The first
    /// connection takes the place of its input. Returns the socket's path too.
    pub(super) fn spawn_listening(command: &mut Command, confinement: &Confinement) -> io::Result<(Self, PathBuf)> {
        let scratch = create_scratch()?;
        let path = scratch.path().join("fork");
        let listener = OwnedFd::from(UnixListener::bind(&path)?);
        let stdin = UnixStream::connect(&path)?;
        let child = Self::start(command.stdin(listener), confinement, scratch, stdin.into())?;
        Ok((child, path))
    }

    fn start(command: &mut Command, confinement: &Confinement, scratch: TempDir, stdin: OwnedFd) -> io::Result<Self> {
        command
            // Otherwise Python's order of a set of strings differs from child to child.
            .env("PYTHONHASHSEED", "0")
            .env("SQUALL_SCRATCH", scratch.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            // In Squall's own group, Ctrl-C would end the child too, and that would look like a failure of the run.
            .process_group(0);
        let started = confinement.spawn(command, scratch.path());
        // The command holds the child's end of its input, which must close when the child ends.
        command.stdin(Stdio::null());
        let mut process = started?;
        let (Some(stdout), Some(stderr)) = (process.stdout.take(), process.stderr.take()) else {
            unreachable!("both are pipes")
        };
        let mut child = Self::adopt(process.id(), [stdin, stdout.into(), stderr.into()], confinement)?;
        child.scratch = Some(scratch);
        child.reaper = Reaper::start(&process).ok();
        child.process = Some(process);
        Ok(child)
    }

    /// Takes charge of a running process, given the other ends of its three standard streams.
    pub(super) fn adopt(id: u32, streams: [OwnedFd; 3], confinement: &Confinement) -> io::Result<Self> {
        // Make them non-blocking, so that only `wait` ever waits.
        for stream in &streams {
            rustix::io::ioctl_fionbio(stream, true)?;
        }
        let [stdin, stdout, stderr] = streams.map(File::from);
        Ok(Self {
            id,
            process: None,
            reaper: None,
            confinement: confinement.clone(),
            scratch: None,
            waited: Duration::ZERO,
            stdin: Some(stdin),
            stdout,
            stderr,
            is_stdout_open: true,
            is_stderr_open: true,
            counted: Duration::ZERO,
        })
    }

    pub(super) fn id(&self) -> u32 {
        self.id
    }

    /// Adds the child's latest work to the processor time that a sweep reports.
    pub(super) fn count_time(&mut self) {
        if let Some(total) = super::step_meter::read_time_worked(self.id) {
            squall_base::clock::add_child_time(total.saturating_sub(self.counted));
            self.counted = total;
        }
    }

    pub(super) fn close_input(&mut self) {
        self.stdin = None;
    }

    pub(super) fn has_input(&self) -> bool {
        self.stdin.is_some()
    }

    /// Sends what fits of `unsent`, waits for one slice at most, and collects output. Returns how long it has waited.
    pub(super) fn exchange(&mut self, unsent: &mut &[u8], output: &mut Output) -> Duration {
        if let Some(stdin) = self.stdin.as_mut().filter(|_| !unsent.is_empty()) {
            match stdin.write(unsent) {
                Ok(sent) => *unsent = &unsent[sent..],
                // The next call tries again.
                Err(error) if is_transient(&error) => {}
                // The child has closed its input. Its output or its exit will say why.
                Err(_) => *unsent = &[],
            }
        }
        let waited = self.wait(!unsent.is_empty());
        self.set_waited(self.waited + waited);
        self.is_stdout_open = read_some(&mut self.stdout, &mut output.stdout);
        // Standard error comes second: if the end of the step was just read, all that the step logged is in the pipe.
        self.read_errors(output);
        waited
    }

    fn read_errors(&mut self, output: &mut Output) {
        let before = output.stderr.len();
        self.is_stderr_open = read_some(&mut self.stderr, &mut output.stderr);
        if output.stderr.len() > before {
            // A line may come in pieces.
            let line = memchr::memrchr(b'\n', &output.stderr[..before]).map_or(0, |end| end + 1);
            self.confinement.note_denials(&output.stderr[line..]);
        }
    }

    /// Notes that the child has said that it is done.
    pub(super) fn end_step(&mut self) {
        self.set_waited(Duration::ZERO);
    }

    fn set_waited(&mut self, waited: Duration) {
        self.waited = waited;
        if let Some(reaper) = &mut self.reaper {
            // Telling it of every step would double the cost of the short ones.
            reaper.set_busy(waited >= SLICE);
        }
    }

    /// Fails if the child has ended, or has written too much.
    pub(super) fn check(&mut self, output: &mut Output) -> Result<(), Ending> {
        if !self.is_stdout_open {
            Err(self.describe_exit(output))
        } else if output.stdout.len() + output.stderr.len() > OUTPUT_MAX {
            Err(Ending::flood())
        } else {
            Ok(())
        }
    }

    /// Sends a signal to the child's group, unless the child has ended: its number may then be another's.
    pub(super) fn signal(&mut self, signal: Signal) {
        let is_running = match &mut self.process {
            Some(process) => matches!(process.try_wait(), Ok(None)),
            // Only a parent can ask for the status, so an open output is taken as the sign of life.
            None => self.is_stdout_open && read_some(&mut self.stdout, &mut Vec::new()),
        };
        if is_running && let Some(group) = Pid::from_raw(self.id.cast_signed()) {
            let _ = kill_process_group(group, signal);
        }
    }

    /// Waits for one slice at most, until a pipe is ready, and returns how long that took.
    fn wait(&self, has_unsent: bool) -> Duration {
        let stdin = self.stdin.as_ref().filter(|_| has_unsent);
        let mut pipes = vec![PollFd::new(&self.stdout, PollFlags::IN)];
        if self.is_stderr_open {
            pipes.push(PollFd::new(&self.stderr, PollFlags::IN));
        }
        if let Some(stdin) = stdin {
            pipes.push(PollFd::new(stdin, PollFlags::OUT));
        }
        let read_clock = || Duration::try_from(clock_gettime(ClockId::Monotonic)).unwrap_or_default();
        let start = read_clock();
        // The caller tries all pipes anyway, so it does not matter which is ready, or whether the poll was interrupted.
        let _ = poll(&mut pipes, Timespec::try_from(SLICE).ok().as_ref());
        read_clock().saturating_sub(start).min(2 * SLICE)
    }

    /// Waits for the exit of a child whose standard output has closed, and describes it. Meanwhile it collects standard
    /// error, where the child may still be writing why.
    fn describe_exit(&mut self, output: &mut Output) -> Ending {
        // An adopted child's status cannot be read. It would have reported an orderly exit itself.
        if self.process.is_none() {
            return Ending::Exit("was ended by a signal or by native code".to_owned());
        }
        for _ in 0..100 {
            self.read_errors(output);
            if let Some(Ok(Some(status))) = self.process.as_mut().map(std::process::Child::try_wait) {
                self.read_errors(output);
                return Ending::Exit(match status.code() {
                    Some(code) => format!("exited with code {code}"),
                    None => format!("was ended by {status}"),
                });
            }
            // A poll of nothing sleeps. In all, the child gets a second to exit.
            let pause = Timespec {
                tv_sec: 0,
                tv_nsec: 10_000_000,
            };
            let _ = poll(&mut [], Some(&pause));
        }
        Ending::Exit("closed its standard output".to_owned())
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        if let Some(process) = &mut self.process {
            let _ = process.wait();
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
                // A short read has emptied the pipe.
                if count < buffer.len() {
                    break;
                }
            }
            Err(error) => return is_transient(&error),
        }
    }
    true
}
