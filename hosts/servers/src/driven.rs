//! Gives each request of the workload to whoever carries it out: the `[client]`, or an effect's observer.
//!
//! A client program gets a request as a line, and answers with one. If it exits or hangs, the outcome of its
//! request is unknown, and it is started again. If its reply is malformed, the run is inconclusive. If it crashes, the
//! run fails: the library that it calls is under test too.

use crate::basis::has_fault_struck;
use crate::builtin::{BuiltinClient, Finished, Task};
use crate::file::{Client, Observer, ObserverCommand};
use crate::machine::Machine;
use crate::observer::Observation;
use crate::protocols::{self, OBSERVE, Operation, Request};
use crate::servers::{Ending, find_excuse_of_client};
use crate::{endings, replies};
use serde_json::{Value, json};
use simulator::trace::LogLevel;
use simulator::{Duration, Endpoint, NodeId, Time};
use squall_base::plain;
use squall_engine::internal::account::NOT_EXERCISED;
use squall_hosting::endings::{Crash, JobEnd, describe_exit};
use squall_hosting::hosted::MachineContext;
use squall_hosting::workload::protocol::is_result;
use squall_hosting::workload::settings::{WORKLOAD, read_word};
use squall_hosting::workload::to_answer;
use squall_linux::JobId;
use squall_net::packet::Packet;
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

pub(crate) struct Driven {
    client: &'static Client,
    /// It serves the observers that have a `url` too.
    builtin: BuiltinClient,
    observation: Option<Observation>,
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

struct Call {
    node: NodeId,
    sequence: u64,
    began: Time,
    /// Until it is handed over.
    body: Option<Value>,
    route: Route,
    outcome: Option<Outcome>,
}

/// Who carries out a call.
#[derive(Clone, Copy)]
enum Route {
    Program,
    Builtin(&'static Request, &'static Operation),
    Observer(&'static ObserverCommand),
    /// Only a stored run that was edited, or has another file now, asks for something that the file lacks.
    Nobody,
}

impl Driven {
    pub(crate) fn new(client: &'static Client) -> Self {
        Self {
            client,
            builtin: BuiltinClient::default(),
            observation: None,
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

    /// Returns a copy at the end of a boot, when there has been no request yet.
    pub(crate) fn copy(&self) -> Self {
        Self {
            errors: self.errors,
            last_error: self.last_error.clone(),
            exits: self.exits,
            has_crashed: self.has_crashed,
            ..Self::new(self.client)
        }
    }

    /// Begins a call in place of the last. If that was never handed over, it never is.
    pub(crate) fn call(&mut self, machine: &Machine, node: NodeId, body: Value, sequence: u64, now: Time) {
        self.call = Some(Call {
            node,
            sequence,
            began: now,
            route: self.find_route(machine, &body).unwrap_or(Route::Nobody),
            body: Some(body),
            outcome: None,
        });
    }

    fn find_route(&self, machine: &Machine, body: &Value) -> Option<Route> {
        let file = machine.setup.file;
        if body["type"] == OBSERVE.name {
            let place = file.effects.iter().position(|effect| body["effect"] == effect.name)?;
            return Some(match &file.observers[place] {
                Observer::Request(request) => Route::Builtin(request, &OBSERVE),
                Observer::Command(command) => Route::Observer(command),
            });
        }
        if let Client::Program(_) = self.client {
            return Some(Route::Program);
        }
        let operations = protocols::list_operations(read_word(&machine.setup.scenario, &WORKLOAD))?;
        let operation = operations.iter().find(|operation| body["type"] == operation.name)?;
        Some(Route::Builtin(self.client.find_request(operation.name)?, operation))
    }

    /// Returns when a client that is silent gives way to the request that waits for it.
    fn find_restart(&self, machine: &Machine) -> Option<Time> {
        let since = match self.call.as_ref().filter(|call| call.body.is_some())?.route {
            Route::Program => self.busy?.1,
            Route::Builtin(..) => self.builtin.find_task()?.began,
            Route::Observer(_) | Route::Nobody => return None,
        };
        Some(since + Duration(2 * machine.setup.scenario.workload.timeout_ns))
    }

    pub(crate) fn find_deadline(&self, machine: &Machine) -> Option<Time> {
        let finished = self.call.as_ref().filter(|call| call.outcome.is_some());
        let of_call = finished
            .map(|call| call.began + CALL_MIN)
            .or(self.find_restart(machine));
        of_call.into_iter().chain(self.builtin.find_deadline()).min()
    }

    /// Hands over the request that waits, if its client is free for one. Returns whether a job has got it.
    pub(crate) fn hand_over(&mut self, machine: &mut Machine, now: Time, context: &mut dyn MachineContext) -> bool {
        let is_overdue = self.find_restart(machine).is_none_or(|at| at <= now);
        let Some(call) = self.call.as_mut().filter(|call| call.body.is_some()) else {
            return false;
        };
        if let Some(late) = self.observation.take() {
            late.abandon(machine, context);
        }
        match call.route {
            Route::Program => return self.feed_program(machine, now, context),
            // Under faults it hangs up at once, as a client with a timeout does. Without any, it is worth waiting to
            // see whether the servers are only slower than `workload.timeout`.
            Route::Builtin(..) if !is_overdue && !is_under_faults(machine, now, context) => {}
            Route::Builtin(request, operation) => {
                let task = call.body.take().map(|body| Task {
                    request,
                    operation,
                    body,
                    node: call.node,
                    sequence: call.sequence,
                    began: now,
                    redirects: 0,
                });
                if self.builtin.find_task().is_some() {
                    self.note_error(machine, "it has had no answer within `workload.timeout`", "");
                }
                let finished = self.builtin.advance(task, None, machine, context);
                self.take_finished(finished, machine, context);
            }
            Route::Observer(observer) => {
                call.body = None;
                self.observation = Some(Observation::start(observer, call.sequence, machine));
                return true;
            }
            Route::Nobody => {
                call.body = None;
                let sequence = call.sequence;
                self.answer(
                    sequence,
                    protocols::describe_unsent("the system file has no such request"),
                );
            }
        }
        false
    }

    fn feed_program(&mut self, machine: &mut Machine, now: Time, context: &mut dyn MachineContext) -> bool {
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
        let Some(mut body) = call.body.take() else { return false };
        body["msg_id"] = call.sequence.into();
        let message = json!({ "src": machine.me.to_string(), "dest": call.node.to_string(), "body": body });
        self.busy = Some((call.sequence, now));
        self.start(machine);
        machine.kernel.feed_job(JOB, format!("{message}\n").as_bytes());
        true
    }

    /// Starts the client program, if there is one and it does not run.
    pub(crate) fn start(&self, machine: &mut Machine) {
        if let Client::Program(command) = self.client
            && !machine.is_running(JOB)
        {
            let has_input = true;
            let command = command.fill(&machine.setup.names_on(machine.me), has_input);
            machine.start(JOB, NAME, command, None);
        }
    }

    /// Returns whether a packet is for the built-in client, and not for the machine's kernel.
    pub(crate) fn owns(&self, packet: &Packet) -> bool {
        self.builtin.owns(packet)
    }

    /// Returns whether the built-in client carries out an operation, and no observation.
    pub(crate) fn is_calling(&self) -> bool {
        self.builtin.find_task().is_some_and(|task| !task.is_observation())
    }

    /// Runs the built-in client for one event.
    pub(crate) fn advance(
        &mut self,
        packet: Option<(Endpoint, Packet)>,
        machine: &Machine,
        context: &mut dyn MachineContext,
    ) {
        let finished = self.builtin.advance(None, packet, machine, context);
        self.take_finished(finished, machine, context);
    }

    fn take_finished(&mut self, finished: Option<Finished>, machine: &Machine, context: &mut dyn MachineContext) {
        match finished {
            Some(Finished { task, reply }) if task.is_observation() => self.answer(task.sequence, reply),
            Some(Finished { task, reply }) => self.take_body(machine, task.sequence, task.began, reply, context),
            None => {}
        }
    }

    pub(crate) fn take_observed(&mut self, line: &str) {
        if let Some(observation) = &mut self.observation {
            observation.take_line(line);
        }
    }

    pub(crate) fn take_crash_of_observer(&mut self, crash: &Crash) {
        if let Some(observation) = &mut self.observation {
            observation.take_crash(crash);
        }
    }

    pub(crate) fn take_end_of_observer(&mut self, machine: &Machine, ended: &JobEnd) {
        if let Some(observation) = self.observation.take() {
            self.answer(observation.sequence, observation.end(ended, machine));
        }
    }

    pub(crate) fn take_reply(&mut self, machine: &Machine, line: &str, context: &mut dyn MachineContext) {
        let mut message: Value = serde_json::from_str(line).unwrap_or_default();
        if !replies::is_reply(&message) {
            // A library may log JSON to standard output.
            return context.log(LogLevel::Info, NAME, line);
        }
        let busy = self.busy.take();
        if let Some(mistake) = replies::find_mistake(&message, busy.map(|(sequence, _)| sequence)) {
            let line: String = plain::line(line).chars().take(ERROR_CHARS_MAX).collect();
            return machine
                .setup
                .record()
                .halt(blame_client(mistake, format!("It wrote: {line}")));
        }
        let (sequence, since) = busy.expect("a reply to no request is a mistake");
        self.take_body(machine, sequence, since, message["body"].take(), context);
    }

    /// Takes the client's reply to the request that it has had `since` a time.
    fn take_body(
        &mut self,
        machine: &Machine,
        sequence: u64,
        since: Time,
        body: Value,
        context: &mut dyn MachineContext,
    ) {
        if is_result(&body) {
            self.errors = 0;
            self.late_exits = 0;
            let now = context.true_time().unwrap_or(Time::ZERO);
            // A request may have waited for the process, while the engine's clock for it ran.
            let is_awaited = self.call.as_ref().filter(|call| call.sequence == sequence);
            let began = is_awaited.map_or(since, |call| call.began);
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
        self.answer(sequence, body);
    }

    /// Ends the engine's call, unless it has gone on to another.
    fn answer(&mut self, sequence: u64, mut body: Value) {
        if let Some(call) = self.call.as_mut().filter(|call| call.sequence == sequence) {
            body["in_reply_to"] = sequence.into();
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

fn is_under_faults(machine: &Machine, now: Time, context: &dyn MachineContext) -> bool {
    now.0 < machine.setup.scenario.time.chaos_ns && context.exposure().is_some_and(has_fault_struck)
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
