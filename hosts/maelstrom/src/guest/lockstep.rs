//! A command that runs in lock-step: it gets one line with the time, and answers with any lines and then `done`.
//!
//! Starting an interpreter costs as much as a short run, so children are kept in a [`Pool`], and `boot` tells one to
//! begin anew. Real time matters only in the limit on a step, as it does for any run that is stuck.

use super::child::{Child, count_step};
use super::confinement::{self, Confinement};
use super::step_meter::StepMeter;
use super::{Boot, Clocks, Ending, Guest, Output, Stop};
use crate::guest::{BUILD, NATIVE, NodeContext};
use serde::Deserialize;
use serde_json::Value;
use squall_base::plain;
use squall_run::watchdog;
use std::collections::VecDeque;
use std::io;
use std::process::Command;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// When the first child's input is closed, if it has not answered. An ordinary node, which ignores `boot`, then ends
/// and is refused at once. One that speaks lock-step but starts slowly still reads its line and answers.
const PATIENCE: Duration = Duration::from_secs(2);

/// The idle children of one command.
pub(crate) struct Pool {
    command: Vec<String>,
    confinement: Confinement,
    idle: Mutex<Vec<Child>>,
}

impl Pool {
    /// Starts the first child, and checks that it knows the protocol.
    pub(crate) fn open(command: Vec<String>) -> Result<Arc<Self>, String> {
        let remedy = format!(
            "{NATIVE}.\nWithout that flag, a command must run in lock-step, as the guide's chapter on programs \
             describes, or be 'python3 node.py', 'node node.js' or a WASI module, which Go builds with: {BUILD}"
        );
        let pool = Self::untried(command);
        let mut child = pool
            .spawn()
            .map_err(|error| format!("cannot be started ({error}). {remedy}"))?;
        let mut output = Output::default();
        // These are all the ways in which a step can fail.
        if let Err(Ending::Exit(what) | Ending::Endless(what) | Ending::Flood(what) | Ending::Unfit(what)) =
            greet(&mut child, &mut output)
        {
            // If its input was closed for taking too long, its exit is only a consequence of that.
            let what = if child.has_input() {
                &what
            } else {
                "did not answer with `done`"
            };
            let last = describe_output_tail(&String::from_utf8_lossy(&output.stderr));
            let reminder = confinement::remind();
            return Err(format!("when told to boot, it {what}. {remedy}{last}{reminder}"));
        }
        // A child that answered only after its input was closed has passed, but cannot be used again.
        if child.has_input() {
            pool.idle.lock().unwrap_or_else(PoisonError::into_inner).push(child);
        }
        Ok(pool)
    }

    /// Returns an empty pool for a command that has passed that check with other arguments.
    pub(crate) fn untried(command: Vec<String>) -> Arc<Self> {
        Arc::new(Self {
            confinement: Confinement::new(&command),
            command,
            idle: Mutex::default(),
        })
    }

    fn spawn(&self) -> io::Result<Child> {
        let mut command = Command::new(&self.command[0]);
        Child::spawn(command.args(&self.command[1..]), &self.confinement)
    }

    /// Begins a boot, with an idle child if there is one. Nothing is sent before the first step.
    pub(crate) fn start(self: &Arc<Self>, boot: &Boot) -> Lockstep {
        // The seed is cut to 53 bits, which even a parser that reads numbers as floats keeps exactly.
        let seed = boot.random.clone().next_u64() >> 11;
        Lockstep {
            child: self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop(),
            pool: Arc::clone(self),
            input: VecDeque::from([write_boot(&boot.node.to_string(), seed)]),
            name: boot.node.to_string().clone(),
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
        self.clocks = clocks;
        self.steps = 0;
        self.is_due = self.wake_at.is_some_and(|at| at <= clocks.monotonic);
    }

    fn run(&mut self, output: &mut Output, _: &mut dyn NodeContext) -> Stop {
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
    /// Gives the child one line, and waits for its `done`. A child whose step fails is dropped, and so never reused.
    fn step(&mut self, line: &str, output: &mut Output) -> Result<(), Ending> {
        count_step(&mut self.steps)?;
        let child = self.child.take().map_or_else(|| self.pool.spawn(), Ok);
        let mut child = child.map_err(|error| Ending::Unavailable(format!("could not be started: {error}")))?;
        self.wake_at = take_step(&mut child, &add_clocks(line, self.clocks), Duration::MAX, output)?;
        self.child = Some(child);
        Ok(())
    }
}

impl Drop for Lockstep {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            child.count_time();
        }
        let mut idle = self.pool.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.extend(self.child.take());
    }
}

/// Sends a line, collects what the child writes up to its `done`, and returns the deadline in that. The child's input
/// is closed if it takes longer than `patience`.
fn take_step(child: &mut Child, line: &str, patience: Duration, output: &mut Output) -> Result<Option<u64>, Ending> {
    let mut unsent = line.as_bytes();
    let mut scanned = output.stdout.len();
    let mut meter = StepMeter::new(child.id());
    loop {
        let slice = child.exchange(&mut unsent, output);
        if let Some(done) = take_done(&mut output.stdout, &mut scanned) {
            child.end_step();
            return done.read_deadline();
        }
        child.check(output)?;
        let taken = meter.add(slice);
        if taken >= watchdog::limit() {
            return Err(Ending::Endless(format!(
                "did not end a step with `done` within {:?} (--stuck-after). {}",
                watchdog::limit(),
                watchdog::DECIDED_BY_TIMER
            )));
        } else if taken >= patience {
            child.close_input();
        }
    }
}

/// Returns a sentence with the last line that names an error, or else the last line at all. It is empty without one.
fn describe_output_tail(stderr: &str) -> String {
    let error = stderr.lines().rfind(|line| line.contains("Error"));
    let Some(line) = error.or_else(|| stderr.lines().rfind(|line| !line.trim().is_empty())) else {
        return String::new();
    };
    let start = plain::shorten(line, 200);
    format!(" Its last words: {start}")
}

/// Tells a new child to boot, and waits for its `done`.
pub(super) fn greet(child: &mut Child, output: &mut Output) -> Result<(), Ending> {
    take_step(child, &write_first_line(), PATIENCE, output).map(drop)
}

/// Returns the line that every command is tried with.
pub(super) fn write_first_line() -> String {
    add_clocks(&write_boot("n0", 0), Clocks::default())
}

/// Returns whether this output ends a step.
pub(super) fn has_done(mut stdout: Vec<u8>) -> bool {
    take_done(&mut stdout, &mut 0).is_some()
}

#[derive(Deserialize)]
struct Done {
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    wake_at: Value,
}

impl Done {
    /// Returns `wake_at`. A fraction is rounded up, so that the node is never woken too early.
    fn read_deadline(&self) -> Result<Option<u64>, Ending> {
        let deadline = self
            .wake_at
            .as_u64()
            .or_else(|| Some(self.wake_at.as_f64()?.ceil() as u64));
        if deadline.is_some() || self.wake_at.is_null() {
            Ok(deadline)
        } else {
            Err(Ending::Unfit(
                "ended a step with a `wake_at` that is neither a number nor null".to_owned(),
            ))
        }
    }
}

#[derive(Deserialize)]
struct Message {
    dest: String,
    body: Done,
}

/// Removes the line `done` from the whole lines after the offset `scanned`, if it is among them. Moves `scanned` past
/// the lines before it, so that the next call skips them.
fn take_done(stdout: &mut Vec<u8>, scanned: &mut usize) -> Option<Done> {
    while let Some(length) = stdout[*scanned..].iter().position(|byte| *byte == b'\n') {
        let line = *scanned..*scanned + length + 1;
        let text = std::str::from_utf8(&stdout[line.clone()]).unwrap_or_default();
        // The search for the word saves parsing most lines.
        if text.contains("\"done\"")
            && let Ok(Message { dest, body }) = serde_json::from_str(text)
            && dest == "squall"
            && body.kind == "done"
        {
            stdout.drain(line);
            return Some(body);
        }
        *scanned = line.end;
    }
    None
}
