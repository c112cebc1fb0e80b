//! The process of `[client]`, which gets one request at a time as a line, and answers with one.
//!
//! If it exits or hangs, the outcome of its request is unknown, and it is started again. If its reply is malformed, the
//! run is inconclusive. If it crashes, the run fails: the library that it calls is under test too.

use crate::file::Command;
use crate::machine::Machine;
use crate::servers::{Ending, find_excuse_of_client};
use crate::{endings, replies};
use serde_json::{Value, json};
use simulator::trace::LogLevel;
use simulator::{Duration, NodeId, Time};
use squall_base::plain;
use squall_engine::internal::account::NOT_EXERCISED;
use squall_hosting::endings::{Crash, JobEnd, describe_exit};
use squall_hosting::hosted::MachineContext;
use squall_hosting::workload::protocol::is_result;
use squall_hosting::workload::to_answer;
use squall_linux::JobId;
use squall_run::binding;
use squall_run::system::caller::Outcome;
use squall_run::verdict::{Failure, FailureKind};
use std::sync::Once;

pub(crate) const JOB: JobId = 0;
const NAME: &str = "client";
/// The least time that a call takes, so that one which fails at once is not repeated for ever at one instant.
const CALL_MIN: Duration = Duration::from_millis(1);
/// A program that exits this often before it has sent a single packet will never work.
const FALSE_STARTS_MAX: u32 = 3;
/// After this many exits in a row, when the faults are over, a stall would be blamed on servers that may be well.
const LATE_EXITS_MAX: u32 = 15;
const EXITS: &str = "the [client] has exited, so the outcome of its request is unknown. If that is not meant, see why \
                     with SQUALL_PRINT=all, and answer with error 13 instead";
/// After this many restarts of one silent client in a run, the user is warned of their cost.
const SILENCES_MAX: u32 = 3;
const ERROR_CHARS_MAX: usize = 300;

#[derive(Clone)]
pub(crate) struct Driven {
    command: &'static Command,
    /// The engine's latest call.
    call: Option<Call>,
    /// The number of the request that the process has not answered yet, and when it got that.
    busy: Option<(u64, Time)>,
    /// How many calls in a row have had no result, and why the latest had none.
    errors: u32,
    last_error: String,
    /// How often it was restarted for being silent.
    silences: u32,
    exits: u32,
    /// How often it has exited since the faults ended, and since its last result.
    late_exits: u32,
    /// Whether its process has had a crash, which then explains its end.
    has_crashed: bool,
}

#[derive(Clone)]
struct Call {
    node: NodeId,
    sequence: u64,
    began: Time,
    /// Until the process gets it.
    line: Option<String>,
    outcome: Option<Outcome>,
}

impl Driven {
    pub(crate) fn new(command: &'static Command) -> Self {
        Self {
            command,
            call: None,
            busy: None,
            errors: 0,
            last_error: String::new(),
            silences: 0,
            exits: 0,
            late_exits: 0,
            has_crashed: false,
        }
    }

    /// Begins a call in place of the last. If that was never handed over, it never is.
    pub(crate) fn call(&mut self, machine: &Machine, node: NodeId, mut body: Value, sequence: u64, now: Time) {
        body["msg_id"] = sequence.into();
        let message = json!({ "src": machine.me.to_string(), "dest": node.to_string(), "body": body });
        self.call = Some(Call {
            node,
            sequence,
            began: now,
            line: Some(format!("{message}\n")),
            outcome: None,
        });
    }

    /// Returns when a process that is silent gives way to the request that waits for it.
    fn find_restart(&self, machine: &Machine) -> Option<Time> {
        self.call.as_ref()?.line.as_ref()?;
        let (_, since) = self.busy?;
        Some(since + Duration(2 * machine.setup.scenario.workload.timeout_ns))
    }

    pub(crate) fn find_deadline(&self, machine: &Machine) -> Option<Time> {
        let finished = self.call.as_ref().filter(|call| call.outcome.is_some());
        finished
            .map(|call| call.began + CALL_MIN)
            .or(self.find_restart(machine))
    }

    /// Gives the process the request that waits, if it is free for one. Returns whether it has.
    pub(crate) fn hand_over(&mut self, machine: &mut Machine, now: Time, context: &mut dyn MachineContext) -> bool {
        if self.find_restart(machine).is_some_and(|at| at <= now) {
            let output_tail = machine.kernel.job_tail(JOB);
            self.note_error(
                machine,
                "it was silent for twice `workload.timeout`. Does it flush its replies, each with a `body`?",
                &output_tail,
            );
            context.tell("client-restarts", "is silent, so its process is restarted");
            excuse(machine, Ending::Unresponsive);
            machine.kill(JOB, context);
            self.busy = None;
            self.silences += 1;
            // A client that has never had a result may only fail to flush its replies, and gets other advice.
            if self.silences >= SILENCES_MAX && machine.setup.record().has_served {
                warn_of_restarts(Duration(machine.setup.scenario.workload.timeout_ns));
            }
        }
        let Some(call) = self.call.as_mut().filter(|_| self.busy.is_none()) else {
            return false;
        };
        let Some(line) = call.line.take() else { return false };
        self.busy = Some((call.sequence, now));
        self.start(machine);
        machine.kernel.feed_job(JOB, line.as_bytes());
        true
    }

    /// Starts the process, unless it runs.
    pub(crate) fn start(&self, machine: &mut Machine) {
        if !machine.is_running(JOB) {
            let has_input = true;
            let command = self.command.fill(&machine.setup.names_on(machine.me), has_input);
            machine.start(JOB, NAME, command, None);
        }
    }

    pub(crate) fn take_reply(&mut self, machine: &Machine, line: &str, context: &mut dyn MachineContext) {
        let mut message: Value = serde_json::from_str(line).unwrap_or_default();
        if !replies::is_reply(&message) {
            // A library may log JSON to standard output.
            return context.log(LogLevel::Info, NAME, line);
        }
        let (sequence, since) = self.busy.take().unzip();
        if let Some(mistake) = replies::find_mistake(&message, sequence) {
            let line: String = plain::line(line).chars().take(ERROR_CHARS_MAX).collect();
            return machine
                .setup
                .record()
                .halt(blame_client(mistake, format!("It wrote: {line}")));
        }
        let body = message["body"].take();
        if is_result(&body) {
            self.errors = 0;
            self.late_exits = 0;
            let now = context.true_time().unwrap_or(Time::ZERO);
            // A request may have waited for the process, while the engine's clock for it ran.
            let is_awaited = self.call.as_ref().filter(|call| Some(call.sequence) == sequence);
            let began = is_awaited.map(|call| call.began).or(since).unwrap_or(now);
            let took = now.0 - began.0;
            let mut record = machine.setup.record();
            if is_awaited.is_some() && took <= machine.setup.scenario.workload.timeout_ns {
                record.has_served = true;
            } else {
                record.late_result = Some((now.0, took));
            }
        } else {
            let what = match body["text"].as_str() {
                Some(text) => format!("error {}: {text}", body["code"]),
                None => format!("error {}", body["code"]),
            };
            self.note_error(machine, &what, "");
            context.log(LogLevel::Info, NAME, &self.last_error);
        }
        if let Some(call) = self.call.as_mut().filter(|call| Some(call.sequence) == sequence) {
            call.outcome = Some(Outcome::Answered(call.node, to_answer(body)));
        }
    }

    pub(crate) fn take_crash(&mut self, machine: &Machine, crash: &Crash) {
        if excuse(machine, Ending::Crash(crash)) {
            return;
        }
        let mut failure = endings::describe_crash(crash, NAME, machine.me, &machine.kernel.describe_gaps());
        // A client that has never got as far as the network is not finished, and has tested no library.
        if machine.sent == 0 && !machine.setup.record().has_served && failure.kind != FailureKind::Inconclusive {
            failure = describe_unserved(&format!("{}\n{}", failure.message, failure.details));
        }
        self.has_crashed = true;
        machine.setup.fail(failure);
    }

    pub(crate) fn take_end(&mut self, machine: &Machine, ended: &JobEnd, context: &mut dyn MachineContext) {
        let mut how = format!("its process has {}", describe_exit(&ended.end));
        if let Some(gap) = &ended.gap {
            how += &format!(" right after {gap}");
        }
        context.tell("process-ends", &how);
        self.note_error(machine, &how, &ended.output_tail);
        // The call is left to time out. If it ended now, a program that always exits would be started without a pause.
        self.busy = None;
        if std::mem::take(&mut self.has_crashed) {
            return;
        }
        self.exits += 1;
        let is_late =
            !machine.setup.is_booting() && context.read_clock().local.0 > machine.setup.scenario.time.chaos_ns;
        self.late_exits += u32::from(is_late);
        excuse(machine, Ending::Exit(ended));
        let mut record = machine.setup.record();
        if self.exits >= FALSE_STARTS_MAX && machine.sent == 0 && !record.has_served {
            let failure = describe_unserved(&record.client_error);
            record.halt(failure);
        } else if self.late_exits >= LATE_EXITS_MAX {
            let failure = blame_client(
                "keeps exiting, where it should answer with error 13",
                record.client_error.clone(),
            );
            record.halt(failure);
        } else if machine.sent > 0 {
            binding::warn_once(EXITS);
        }
    }

    fn note_error(&mut self, machine: &Machine, what: &str, output_tail: &str) {
        self.errors += 1;
        self.last_error = plain::line(what).chars().take(ERROR_CHARS_MAX).collect();
        machine.setup.record().client_error = [&*self.last_error, &*plain::block(output_tail)].join("\n");
    }

    pub(crate) fn take_outcome(&mut self, now: Time) -> Option<Outcome> {
        let is_over = |call: &mut Call| call.outcome.is_some() && now > call.began;
        self.call.take_if(is_over)?.outcome
    }

    pub(crate) fn find_lasting_error(&self) -> Option<String> {
        (self.errors > 1).then(|| self.last_error.clone())
    }
}

/// Warns that the client waits for longer than Squall does. `timeout` is `workload.timeout`.
fn warn_of_restarts(timeout: Duration) {
    // Scenarios may differ in their timeouts, and one warning is enough.
    static WARNED: Once = Once::new();
    let limit = Duration(2 * timeout.0);
    WARNED.call_once(|| {
        binding::warn_once(&format!(
            "the [client] is restarted again and again, which makes runs costly: its own timeout is longer than \
             {limit}, which is twice `workload.timeout` ({timeout}). Have it answer with error 13 within {timeout}, or \
             raise `workload.timeout` to the client's own timeout"
        ));
    });
}

fn blame_client(mistake: &str, details: String) -> Failure {
    let message = format!("the [client] {mistake}. That says nothing about the servers");
    Failure {
        details,
        ..Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, "client", message)
    }
}

/// Returns the end of a run in which no request has had a result. Then the client is as likely at fault as the servers.
pub(crate) fn describe_unserved(error: &str) -> Failure {
    let message = "no request of a client had a result, so nothing was checked. Look at the [client], and at the \
                   address and the port on which the servers listen";
    let error = Some(error.trim_end()).filter(|error| !error.is_empty());
    Failure {
        details: error
            .map(|error| format!("The last trouble of a client: {error}"))
            .unwrap_or_default(),
        ..Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, "client", message.to_owned())
    }
}

/// Returns the end of a run whose clients are not served only because the results come after `timeout`.
pub(crate) fn describe_slow(took: Duration, timeout: Duration) -> Failure {
    let message = format!(
        "the servers do answer, but after `workload.timeout` ({timeout}), when the outcome already counts as unknown. \
         The last result took {took}. Raise `workload.timeout`, or lower `workload.clients`"
    );
    Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, "slow-answers", message)
}

/// Counts the excuse of an ending, and returns whether it has one.
fn excuse(machine: &Machine, ending: Ending<'_>) -> bool {
    let Some(excuse) = find_excuse_of_client(ending) else {
        return false;
    };
    machine.setup.record().incidents.excuse(NAME, excuse);
    true
}
