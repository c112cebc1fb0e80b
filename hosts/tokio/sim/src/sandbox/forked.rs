//! Makes a run in a forked process, which sends its parent one line of JSON for each [`Message`].
//!
//! Another thread may hold a lock at the instant of the fork, and the child would wait for it for ever. A run is
//! deterministic, so the parent then simply forks again, and skips the trace events that it already has.

use super::output::{self, Output};
use super::report::SentReport;
use super::{TICK, execute_here};
use crate::node::find_running_process;
use crate::runtime::{describe_callers, unsupported};
use crate::{lock, os};
use serde::{Deserialize, Serialize};
use simulator::internal::pulse::{Beat, Pulse};
use simulator::{EventLine, TraceSink};
use squall_base::clock::{ThreadHandle, add_delegated_time, is_asleep};
use squall_base::names::intern;
use squall_engine::internal::real_files::FilesRead;
use squall_libc::Child;
use squall_run::run::sandbox::Job;
use squall_run::run::{Deviation, RunReport, Steering};
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog::{self, PROCESS};
use std::backtrace::Backtrace;
use std::io::{self, BufRead, BufReader, BufWriter, ErrorKind, Write};
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::{Arc, Mutex, OnceLock};

/// If a run hangs in this many forks, the cause is its own code, and no lock that it has inherited.
const FORKS_MAX: u32 = 10;
/// How often in a row a child must be found asleep before another is forked.
const ASLEEP_MAX: u32 = 4;

/// Set in a child.
static PARENT: OnceLock<Parent> = OnceLock::new();

struct Parent {
    socket: Mutex<BufWriter<UnixStream>>,
    is_last_fork: bool,
}

#[derive(Serialize, Deserialize)]
enum Message {
    /// How far the run has come, for the parent's watchdog, which gives up on runs that make no progress.
    /// It comes with the ID of the node's own process, if the run waits for one.
    Reached(Beat, Option<u32>),
    Event {
        seq: u64,
        kind: String,
        json: String,
    },
    Ended(End),
}

#[derive(Serialize, Deserialize)]
enum End {
    Report(Box<SentReport>, FilesRead),
    /// The run's plan does not fit its scenario, so no node has run.
    Misfit,
    /// The run's thread waits for ever, in these callers.
    Waits(String),
}

/// Makes the run in a child process, and in another if that one waits for ever. A child that dies gives a failure.
///
/// Returns `None` if the run cannot begin. The caller then gets the error by trying it itself.
pub(super) fn execute(job: &Job<'_>, steering: &mut Steering<'_>) -> Option<(RunReport, Vec<Deviation>)> {
    let mut listener = Listener {
        job,
        steering,
        events_recorded: 0,
        beat: Beat::default(),
    };
    let mut forks = 0;
    let failure = loop {
        forks += 1;
        let is_last = forks == FORKS_MAX;
        let Fork { child, socket, output } = match start(job, listener.steering, is_last) {
            Ok(started) => started,
            Err(error) => {
                let message = format!("no process could be started for this run: {error}");
                break Failure::new(FailureKind::Inconclusive, PROCESS, "not-started", message);
            }
        };
        let end = listener.listen(&child, socket, is_last);
        let (status, cpu) = child.end();
        // The child's CPU time counts as this thread's.
        add_delegated_time(cpu);
        // The next fork would print the same lines again.
        let forks_again = matches!(end, Some(End::Waits(_))) && !is_last;
        if !forks_again {
            // A closed standard error is no reason to lose the result.
            _ = output.show();
        }
        match end {
            Some(End::Report(sent, files_read)) => {
                files_read.adopt();
                return Some(sent.into_report(job));
            }
            Some(End::Misfit) => return None,
            Some(End::Waits(callers)) if is_last => break describe_wait(callers),
            // Give the thread that held the lock time to release it.
            Some(End::Waits(_)) => std::thread::park_timeout(TICK),
            None => break describe_death(status, &output.read_output_tail()),
        }
    };
    Some((RunReport::without_events(job.seed, job.draw, failure), Vec::new()))
}

struct Fork {
    child: Child,
    socket: UnixStream,
    output: Arc<Output>,
}

/// Forks a child, in which one thread does the `work` of the run while another reports its progress.
fn start(job: &Job<'_>, steering: &Steering<'_>, is_last_fork: bool) -> io::Result<Fork> {
    // If another run's child inherited this one's end of the socket, the parent would not see it close.
    static FORKING: Mutex<()> = Mutex::new(());
    let _forking = lock(&FORKING);
    let (ours, theirs) = UnixStream::pair()?;
    ours.set_read_timeout(Some(TICK))?;
    // The child keeps the points at which the run departs from its seed. Its trace goes to the parent's sink.
    let branches = steering.branches.to_vec();
    let sink = steering.sink.as_ref().map(|sink| ParentSink {
        wants_remarks: sink.wants_remarks(),
    });
    // The progress of the run's thread, which `work` publishes and `watch` reads.
    let pulse = Arc::new(OnceLock::new());
    let watched_pulse = Arc::clone(&pulse);
    let output = Arc::new(Output::new()?);
    let childs_output = Arc::clone(&output);
    let run = Arc::clone(&job.run);
    let work = move || {
        childs_output.redirect().expect("the child has a free descriptor");
        let socket = Mutex::new(BufWriter::new(
            theirs.try_clone().expect("the child has a free descriptor"),
        ));
        PARENT.get_or_init(|| Parent { socket, is_last_fork });
        os::on_endless_wait(report_endless_wait);
        pulse.get_or_init(Pulse::of_this_thread);
        let sink = sink.map(|sink| Box::new(sink) as Box<dyn TraceSink>);
        let child_steering = Steering {
            branches: &branches,
            sink,
            probe: None,
        };
        let (result, files_read) = execute_here(&*run, child_steering);
        let end = match result {
            Ok((report, deviations)) => End::Report(Box::new(SentReport::new(report, deviations)), files_read),
            Err(_) => End::Misfit,
        };
        send(&Message::Ended(end));
    };
    let watch = move || {
        // The parent checks for a hang only after a `TICK` of silence, so the reports must be further apart than that.
        // A node can print hundreds of megabytes in that time, so the output is trimmed more often.
        for _ in 0..5 {
            std::thread::park_timeout(TICK / 2);
            output::trim();
        }
        if let Some(pulse) = watched_pulse.get() {
            send(&Message::Reached(pulse.read(), find_running_process()));
        }
    };
    Ok(Fork {
        child: squall_libc::fork(work, watch)?,
        socket: ours,
        output,
    })
}

/// Errors are ignored: a parent that no longer listens kills the child.
fn send(message: &Message) {
    let Some(parent) = PARENT.get() else { return };
    let mut socket = lock(&parent.socket);
    _ = serde_json::to_writer(&mut *socket, message);
    _ = socket.write_all(b"\n");
    if !matches!(message, Message::Event { .. }) {
        _ = socket.flush();
    }
}

/// Tells the parent, if this is a child, that the run's thread waits for something that will not happen.
fn report_endless_wait() {
    if let Some(parent) = PARENT.get() {
        // Looking up names is slow, and only the last fork's are shown.
        let callers = parent
            .is_last_fork
            .then(|| describe_callers(&Backtrace::force_capture()));
        send(&Message::Ended(End::Waits(callers.unwrap_or_default())));
    }
}

#[derive(Clone, Copy)]
struct ParentSink {
    wants_remarks: bool,
}

impl TraceSink for ParentSink {
    fn record(&mut self, event: EventLine<'_>) {
        send(&Message::Event {
            seq: event.seq,
            kind: event.kind.to_owned(),
            json: event.json.to_owned(),
        });
    }

    fn wants_remarks(&self) -> bool {
        self.wants_remarks
    }
}

/// The parent's side of all the forks for one run.
struct Listener<'a, 's> {
    job: &'a Job<'a>,
    steering: &'a mut Steering<'s>,
    /// How many events the caller's sink has got.
    events_recorded: u64,
    /// The latest progress that a child has reported.
    beat: Beat,
}

impl Listener<'_, '_> {
    /// Passes on what the child says. Returns `None` if it has died, or if nobody waits for its result any longer.
    fn listen(&mut self, child: &Child, socket: UnixStream, is_last_fork: bool) -> Option<End> {
        let handle = ThreadHandle::of_process(child.id());
        self.job.watched.follow(&handle, Beat::default());
        let mut socket = BufReader::new(socket);
        let mut line = Vec::new();
        let mut events_received = 0;
        let mut times_asleep = 0;
        while !watchdog::is_abandoned() {
            // After a timeout, `line` keeps the part that has come.
            if let Err(error) = socket.read_until(b'\n', &mut line) {
                if error.kind() != ErrorKind::WouldBlock {
                    return None;
                }
                if is_asleep(child.id()) == Some(true) {
                    times_asleep += 1;
                } else {
                    times_asleep = 0;
                }
                // A child that stays asleep probably hangs. That is only a guess, so the watchdog judges the last fork.
                if times_asleep == ASLEEP_MAX && !is_last_fork {
                    return Some(End::Waits(String::new()));
                }
                continue;
            }
            // A child that has died leaves an empty or incomplete line, which does not parse.
            match serde_json::from_slice(&line).ok()? {
                Message::Reached(beat, node) => {
                    let has_progressed = std::mem::replace(&mut self.beat, beat) != beat;
                    // While a node's own process computes, the child sleeps with good reason.
                    if has_progressed || node.is_some() {
                        times_asleep = 0;
                    }
                    let of_node = node.map(ThreadHandle::of_process);
                    self.job.watched.follow(of_node.as_ref().unwrap_or(&handle), beat);
                }
                Message::Event { seq, kind, json } => {
                    events_received += 1;
                    // A later fork repeats the events that the sink has from an earlier one.
                    if events_received > self.events_recorded
                        && let Some(sink) = &mut self.steering.sink
                    {
                        self.events_recorded = events_received;
                        sink.record(EventLine {
                            seq,
                            kind: intern(&kind),
                            json: &json,
                        });
                    }
                }
                Message::Ended(end) => return Some(end),
            }
            line.clear();
        }
        None
    }
}

/// Returns the result of a run whose thread has waited for ever in each fork.
fn describe_wait(callers: String) -> Failure {
    let message = "a task blocks its thread for ever. If it takes a lock that it already holds, that is a real \
                   deadlock. If it waits for another task, as for a lock of `std` that is held across an await, a \
                   runtime with more threads might go on: use `tokio::sync` or `spawn_blocking`. A thread that was \
                   started before the run does not exist in it, and another executor's `block_on` needs \
                   `tokio::task::unconstrained`";
    Failure {
        details: callers,
        ..unsupported("blocked-thread", message.to_owned())
    }
}

/// Returns the failure of a run whose process has ended without a report.
fn describe_death(status: ExitStatus, output_tail: &str) -> Failure {
    const SIGABRT: i32 = 6;
    const SIGKILL: i32 = 9;
    let (rule, hint) = match status.signal() {
        None => ("exited", "the code under test has ended it"),
        Some(SIGABRT) => (
            "aborted",
            "perhaps an allocation has failed, or a destructor has panicked",
        ),
        Some(SIGKILL) => ("killed", "perhaps the machine ran out of memory"),
        Some(_) => ("signal", "perhaps the code under test overflowed its stack"),
    };
    let message = format!("the run's process ended with {status}; {hint}");
    let mut failure = Failure::new(FailureKind::Panic, PROCESS, rule, message);
    if !output_tail.is_empty() {
        failure.details = format!("it last printed:\n{}", output_tail.trim_end());
    }
    failure
}
