//! Tries a node in its wrapper before any run, to see whether it is an ordinary one and whether it can run at all.
//!
//! An *ordinary* node is written for Maelstrom, and needs the wrapper to simulate its clocks. A node in *lock-step*
//! needs none: it is told the time with each line, and answers `done`. An ordinary node may ignore such a line. Only a
//! wrapper can tell that from a slow answer without a timeout, which is why nodes in lock-step are tried here too.

use super::rehearsal::{Rehearsal, rehearse};
use super::{Invocation, Program};
use crate::guest::{Clocks, Ending, Guest as _, NATIVE, Output, Stop, confinement, lockstep};
use squall_base::plain;
use squall_engine::internal::machine::Identity;
use std::sync::Arc;

const INIT: &str =
    r#"{"id":0,"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1","n2"]}}"#;

/// Any seed will do for a trial.
const SEED: u64 = 0;

/// For how many events a trial follows the node's timers.
const EVENTS: usize = 10;
const LINES_SHOWN: usize = 24;

pub(crate) enum Finding {
    Ordinary(Arc<Program>),
    Lockstep,
}

/// Boots the node three times: without input, to see that it waits for some; with the first line of lock-step, to see
/// whether it speaks that; and with `init`, to see that it can be simulated.
///
/// # Errors
/// Says why the node cannot run.
pub(crate) fn examine(invocation: &Invocation, machine: &Identity) -> Result<Finding, String> {
    // Node.js would run such code before the wrapper has put up its guard, so it is not even started.
    if let Some((option, _)) = invocation.early.first() {
        let why = format!(
            "it has code that Node.js runs before the script (`{option}`), which Squall cannot simulate. Import that in \
             the node itself, and compile any TypeScript first"
        );
        return settle(invocation, Err(why));
    }
    let mut output = Output::default();
    let program = match Program::open(invocation.clone(), &mut output) {
        Ok(program) => program,
        Err(ending) => return settle(invocation, Err(explain(ending, &output))),
    };
    let mut node = program.start_with(SEED, machine);
    node.begin_event(read_clocks(machine));
    if let Stop::Ended(ending) = node.resume(&mut output) {
        return settle(invocation, Err(explain(ending, &output)));
    }
    drop(node);

    let has_ended_on_lockstep =
        try_line(&program, machine, lockstep::write_first_line().trim_end(), &mut output).is_some();
    if lockstep::has_done(output.stdout) {
        return Ok(Finding::Lockstep);
    }
    let mut output = Output::default();
    let result = match try_line(&program, machine, INIT, &mut output) {
        Some(ending @ (Ending::Endless(_) | Ending::Unavailable(_))) => Err(explain(ending, &output)),
        // Any other ending is a bug, which a run shows better.
        _ => Ok(program),
    };
    // Either an ordinary node has choked on that line, or a node in lock-step has done what the wrapper forbids.
    if has_ended_on_lockstep {
        return settle(invocation, result);
    }
    result.map(Finding::Ordinary)
}

/// Prepares a node that has proved to be an ordinary one with other arguments.
pub(crate) fn open_untried(command: &[String]) -> Result<Arc<Program>, String> {
    let invocation = Invocation::recognise(command).filter(|invocation| invocation.early.is_empty());
    let invocation = invocation.ok_or("a choice changes how its interpreter starts; put choices after the script")?;
    let mut output = Output::default();
    Program::open(invocation.resolve()?, &mut output).map_err(|ending| explain(ending, &output))
}

/// Decides on a node that has ended before it showed its kind. `as_ordinary` holds unless it speaks lock-step.
fn settle(invocation: &Invocation, as_ordinary: Result<Arc<Program>, String>) -> Result<Finding, String> {
    match (rehearse(invocation), as_ordinary) {
        (Rehearsal::Answered, _) => Ok(Finding::Lockstep),
        (Rehearsal::Hindered, Err(why)) => Err(format!(
            "{why}\nIf it speaks lock-step, start it from a shell script. {NATIVE}."
        )),
        (_, as_ordinary) => as_ordinary.map(Finding::Ordinary),
    }
}

/// Returns the clocks of `machine` when a run begins.
fn read_clocks(machine: &Identity) -> Clocks {
    Clocks {
        monotonic: machine.uptime.as_nanos() as u64,
        wall: machine.epoch.as_nanos() as u64,
    }
}

/// Boots the node, gives it one line, and returns how it has ended, if it has.
fn try_line(program: &Arc<Program>, machine: &Identity, line: &str, output: &mut Output) -> Option<Ending> {
    let mut node = program.start_with(SEED, machine);
    node.push(line);
    let mut clocks = read_clocks(machine);
    for _ in 0..EVENTS {
        node.begin_event(clocks);
        let deadline = match node.resume(output) {
            Stop::Ended(ending) => return Some(ending),
            Stop::Waits(Some(deadline)) => deadline,
            // It has no timer, so nothing more will happen.
            Stop::Waits(None) => return None,
        };
        // Jump to the deadline. One so far away that the clock overflows never comes.
        clocks.wall = clocks.wall.checked_add(deadline.saturating_sub(clocks.monotonic))?;
        clocks.monotonic = deadline;
    }
    None
}

/// Says how a trial has ended. After an exit, the end of the node's standard error follows.
fn explain(ending: Ending, output: &Output) -> String {
    match ending {
        Ending::Exit(what) => {
            let stderr = String::from_utf8_lossy(&output.stderr);
            let lines: Vec<&str> = stderr.lines().filter(|line| !line.trim().is_empty()).collect();
            let mut text = format!("it {what} before its first message. A node must go on reading its standard input.");
            for line in &lines[lines.len().saturating_sub(LINES_SHOWN)..] {
                text.push_str("\n  ");
                text.extend(plain::line(line).chars().take(200));
            }
            text + &confinement::remind()
        }
        Ending::Trap(what)
        | Ending::Panic(what)
        | Ending::Endless(what)
        | Ending::Memory(what)
        | Ending::Flood(what)
        | Ending::Unfit(what)
        | Ending::Unavailable(what) => format!("it {what}"),
        Ending::Halted(failure) => failure.message,
    }
}
