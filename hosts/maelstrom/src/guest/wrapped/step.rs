//! One step of a wrapper, our code that runs a node inside its interpreter: Squall writes a request, the node runs
//! until all of it waits, and the wrapper reports.
//!
//! A request is a line of three parts: monotonic nanoseconds, microseconds since 1970, and then a message, nothing, or
//! `boot SEED PID CORES HOST UPTIME`. A report is [`MARK`] and a line of JSON. The `link` of each wrapper is the other
//! side.

use super::invocation::Language;
use crate::guest::child::Child;
use crate::guest::step_meter::{StepMeter, WorkMeter};
use crate::guest::{Clocks, Ending, Output};
use rustix::process::Signal;
use serde::Deserialize;
use squall_base::plain;
use squall_engine::internal::machine::Identity;
use squall_run::watchdog;
use std::time::Duration;

/// Divides a report from the node's own output, which may end in the middle of a line. No JSON holds its first byte.
const MARK: &[u8] = b"\0squall";

/// How long a child that was told to end has for its last words.
const GRACE: Duration = Duration::from_secs(2);

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Report {
    pub wake_at: Option<u64>,
    /// Whether the process can boot again.
    pub reusable: bool,
    /// The exit code of a forked node, whose status Squall cannot wait for.
    exit: Option<u8>,
    /// What the node has done that cannot be simulated.
    refused: Option<String>,
}

pub(super) fn write_boot(seed: u64, identity: &Identity) -> String {
    let Identity {
        process_id,
        cores,
        host_name,
        uptime,
        ..
    } = identity;
    format!("boot {seed} {process_id} {cores} {host_name} {}", uptime.as_nanos())
}

pub(super) fn write_request(clocks: Clocks, line: &str) -> String {
    format!("{} {} {line}\n", clocks.monotonic, clocks.wall / 1_000)
}

/// Sends a request, and collects the node's output up to the report.
pub(super) fn take(
    child: &mut Child,
    language: Language,
    request: &str,
    output: &mut Output,
) -> Result<Report, Ending> {
    let mut unsent = request.as_bytes();
    let mut meter = WorkMeter::default();
    let limit = watchdog::limit();
    // `limit` is --stuck-after, and bounds the wall time without any work. Processor time does not grow on a busy
    // machine, so a quarter of that is enough to call a loop endless, though it is not lowered below a second.
    let shortest = limit.min(Duration::from_secs(1));
    let work_max = (limit / 4).max(shortest);
    loop {
        let slice = child.exchange(&mut unsent, output);
        if let Some(report) = take_report(&mut output.stdout) {
            child.end_step();
            // The wrapper has refused something that it cannot simulate. If the node then exits, that is the cause.
            if let Some(what) = &report.refused {
                return Err(Ending::Unavailable(plain::line(what).to_string()));
            }
            if let Some(code) = report.exit {
                return Err(Ending::Exit(format!("exited with code {code}")));
            }
            return Ok(report);
        }
        child.check(output)?;
        meter.add(child.id(), slice);
        if meter.worked >= work_max {
            return Err(Ending::Endless(format!(
                "computed for {work_max:?} without waiting{}. Time stands still while a node computes, so a loop must \
                 sleep or wait for input. If the node is only slow, raise --stuck-after. {}",
                find_place(child, language),
                watchdog::DECIDED_BY_TIMER
            )));
        } else if meter.idle >= limit {
            return Err(Ending::Unavailable(format!(
                "was held up for {limit:?} (--stuck-after){}. A node may wait only for its standard input, its timers \
                 and its own threads",
                find_place(child, language)
            )));
        }
    }
}

/// Removes the report from the end of the output, if it is there.
fn take_report(stdout: &mut Vec<u8>) -> Option<Report> {
    let lines = stdout.strip_suffix(b"\n")?;
    let start = lines.iter().rposition(|byte| matches!(byte, 0 | b'\n'))?;
    let report = serde_json::from_slice(lines[start..].strip_prefix(MARK)?).ok()?;
    stdout.truncate(start);
    Some(report)
}

/// Makes a child print its stack and end. Returns ", at" and the user's innermost line, or nothing.
fn find_place(child: &mut Child, language: Language) -> String {
    child.signal(match language {
        Language::Python => Signal::VTALARM,
        Language::JavaScript => Signal::INT,
    });
    let stderr = await_end(child).stderr;
    let stack = String::from_utf8_lossy(&stderr);
    let mut frames = stack.lines().filter_map(|line| line.strip_prefix("    at "));
    let own = frames.find(|frame| !frame.contains("squall:") && !frame.contains("node:"));
    own.map_or_else(String::new, |frame| format!(", at {}", plain::line(frame)))
}

/// Gives a child a moment to end, and returns what it writes until then.
pub(super) fn await_end(child: &mut Child) -> Output {
    let mut output = Output::default();
    let mut meter = StepMeter::new(child.id());
    loop {
        let slice = child.exchange(&mut [].as_slice(), &mut output);
        if child.check(&mut output).is_err() || meter.add(slice) >= GRACE {
            return output;
        }
    }
}
