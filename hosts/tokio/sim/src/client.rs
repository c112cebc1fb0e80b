//! A client's runtime: it carries out the engine's operations with the service's own client, one at a time.
//!
//! In a test that is built with `Sim` there are no such operations. The client runs a program of the test instead,
//! which it gets from the run's `Script`.

use super::error::format_error;
use super::node::Node;
use super::node::host::{Host, Report};
use super::node::run::Run;
use super::node::service::AnyService;
use super::runtime::{Owner, Runtime};
use super::script::Script;
use crate::machine::packet::Packet;
use crate::machine::{Environment, Machine};
use serde_json::{Value, json};
use simulator::{ClientContext, ClientId, ClientOf, Endpoint, Topic};
use squall_base::names::DISTURBANCE;
use squall_hosting::stalls::Stalls;
use squall_run::prelude::*;
use squall_run::system::caller::{Caller, Outcome};
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use tokio::task::JoinHandle;

/// The least time that a call takes, so that one which fails at once is not repeated forever at one instant.
const CALL_MIN: Duration = Duration::from_millis(1);

/// The service's clients that are not in use, by the node for which they were made.
type Idle = Rc<RefCell<BTreeMap<NodeId, Box<dyn Any>>>>;

pub(crate) struct Client {
    run: Arc<Run>,
    id: ClientId,
    stalls: Stalls,
    /// Started by the first call.
    started: Option<Started>,
}

struct Started {
    runtime: Runtime,
    idle: Idle,
    errors: Rc<RefCell<Errors>>,
    call: Option<Call>,
}

/// The attempts in a row that have ended in an error, up to the latest.
#[derive(Default)]
struct Errors {
    count: u64,
    latest: String,
}

impl Errors {
    fn add(&mut self, kind: &'static str, error: &dyn std::error::Error, host: &Host) {
        self.count += 1;
        self.latest = format_error(error);
        host.trace(kind, json!({ "error": self.latest }));
    }
}

struct Call {
    task: JoinHandle<()>,
    outcome: Rc<Cell<Option<Outcome>>>,
    began: Time,
}

impl Client {
    pub(crate) fn new(run: Arc<Run>, id: ClientId) -> Self {
        Self {
            run,
            id,
            stalls: Stalls::default(),
            started: None,
        }
    }

    /// Returns the runtime, which starts if it has not yet.
    fn start<C: ClientOf<Node>>(&mut self, ctx: &mut ClientContext<'_, C>) -> &mut Started {
        self.started.get_or_insert_with(|| {
            let seed = ctx.stream().on(Topic::Process, Stream::next_u64);
            let random = Stream::new(seed, "tokio-client", self.id.0.into());
            Started {
                // A client boots only once.
                runtime: self.run.start(self.id.into(), 1, ctx.now().0, random),
                idle: Idle::default(),
                errors: Rc::default(),
                call: None,
            }
        })
    }

    /// Returns the `Sim` test's script, if this client has yet to start its program from it.
    fn find_waiting_script(&self) -> Option<&Arc<Script>> {
        self.run.script.as_ref().filter(|_| self.started.is_none())
    }

    /// Runs the tasks for one event. The client of a test starts its program in the first.
    fn advance<C: ClientOf<Node>>(&mut self, mut packet: Option<(Endpoint, Packet)>, ctx: &mut ClientContext<'_, C>) {
        if let Some(script) = self.find_waiting_script() {
            let program = Arc::clone(script).run_client(self.id);
            // The script records how the program ends, so nothing needs the task's handle.
            drop(self.start(ctx).runtime.spawn(program));
        }
        if let Some(started) = &mut self.started {
            let now = ctx.now().0;
            let mut port = ClientPort {
                ctx,
                stalls: &mut self.stalls,
            };
            self.run.admit(&mut packet, self.id.into(), &mut port);
            started.runtime.run(now, &mut packet, &mut port);
            // Tokio has caught the task's panic. Raise it again, so that it fails the run.
            if let Some(panic) = started.runtime.panic.take() {
                panic.resume();
            }
        }
    }
}

impl Caller<Node> for Client {
    const IS_LIBRARY: bool = true;

    /// Spawns the task of an attempt, and cancels that of the attempt before if it is still running.
    ///
    /// `stall` is an injected fault: how much later than usual the request is to arrive.
    fn call<C: ClientOf<Node>>(
        &mut self,
        node: NodeId,
        operation: Operation,
        attempt: Attempt,
        stall: Duration,
        ctx: &mut ClientContext<'_, C>,
    ) -> bool {
        if operation.is_order() && !self.run.service.takes_command(&operation) {
            return false;
        }
        self.stalls.begin_call(ctx.now(), stall);
        let service = self.run.service;
        let cluster = Arc::clone(&self.run.cluster);
        let me = self.id.into();
        let began = ctx.now();
        let started = self.start(ctx);
        let earlier = started.call.take().map(|call| call.task);
        if let Some(task) = earlier.as_ref().filter(|task| !task.is_finished()) {
            ctx.trace(
                "call-cancelled",
                || json!({ DISTURBANCE: "cancels its unfinished call" }),
            );
            // This attempt has ended without an error, which ends the row of errors.
            started.errors.take();
            task.abort();
        }
        let host = Host {
            cluster,
            listener: super::node::host::Listener::Machine(started.runtime.machine.clone()),
            me,
            is_wiped: false,
        };
        let idle = Rc::clone(&started.idle);
        let outcome = Rc::<Cell<_>>::default();
        let outcome_of_task = Rc::clone(&outcome);
        let errors = Rc::clone(&started.errors);
        let task = started.runtime.spawn(async move {
            // The cancelled call gives its client back first.
            if let Some(earlier) = earlier {
                _ = earlier.await;
            }
            let ended = match attempt_call(service, &host, idle, &errors, node, operation, attempt).await {
                Some(reply) => Outcome::Answered(node, Answer::new(attempt.sequence, reply)),
                None => Outcome::Lost,
            };
            outcome_of_task.set(Some(ended));
            // Any report makes the simulator handle an event, even if the call has sent nothing.
            host.report(Report::End);
        });
        started.call = Some(Call { task, outcome, began });
        self.advance(None, ctx);
        true
    }

    fn receive<C: ClientOf<Node>>(
        &mut self,
        from: NodeId,
        packet: Packet,
        ctx: &mut ClientContext<'_, C>,
    ) -> Option<Answer> {
        self.advance(Some((from.into(), packet)), ctx);
        None
    }

    fn may_repeat(&self, operation: &Operation) -> bool {
        self.run.service.is_idempotent(operation)
    }

    /// Returns when the runtime's next timer is due, or when the outcome of a finished call may be taken.
    fn deadline(&self) -> Option<Time> {
        if self.find_waiting_script().is_some() {
            return Some(Time(0));
        }
        let started = self.started.as_ref()?;
        let finished = started.call.as_ref().filter(|call| call.task.is_finished());
        let outcome_at = finished.map(|call| call.began + CALL_MIN);
        started.runtime.deadline().map(Time).into_iter().chain(outcome_at).min()
    }

    fn poll(&mut self, now: Time) -> bool {
        self.find_waiting_script().is_some()
            || self.started.as_mut().is_some_and(|started| {
                started.runtime.poll(now.0) || started.call.as_ref().is_some_and(|call| call.task.is_finished())
            })
    }

    fn wake<C: ClientOf<Node>>(&mut self, ctx: &mut ClientContext<'_, C>) {
        self.advance(None, ctx);
    }

    fn find_lasting_error(&self) -> Option<String> {
        let errors = self.started.as_ref()?.errors.borrow();
        (errors.count > 1).then(|| errors.latest.clone())
    }

    fn take_outcome(&mut self, now: Time) -> Option<Outcome> {
        let is_over = |call: &mut Call| call.task.is_finished() && now > call.began;
        self.started.as_mut()?.call.take_if(is_over)?.outcome.take()
    }
}

/// Makes one call to `node`, with the idle client for it or a new one.
///
/// Returns the reply, or `None` if the operation may or may not take effect.
async fn attempt_call(
    service: &dyn AnyService,
    host: &Host,
    idle: Idle,
    errors: &RefCell<Errors>,
    node: NodeId,
    operation: Operation,
    attempt: Attempt,
) -> Option<Reply> {
    let known = idle.borrow_mut().remove(&node);
    let connected = match known {
        Some(client) => Ok(client),
        None => service.connect(host.clone(), node).await,
    };
    let client = match connected {
        Ok(client) => client,
        Err(error) => {
            errors.borrow_mut().add("connect-fails", &*error, host);
            // The operation was never sent, so it surely has no effect.
            return Some(Reply::Refused);
        }
    };
    // After a failed or cancelled call, the client is used again only if the service asks for that.
    let mut borrowed = BorrowedClient {
        client,
        node,
        idle,
        is_kept: service.keeps_clients(),
    };
    match service.call(&mut *borrowed.client, operation, attempt).await {
        Ok(reply) => {
            // A reply shows that the client works, and ends the row of errors.
            borrowed.is_kept = true;
            errors.take();
            Some(reply).filter(|reply| *reply != Reply::Unknown)
        }
        Err(error) => {
            errors.borrow_mut().add("call-fails", &*error, host);
            None
        }
    }
}

/// A client during a call, which may end by being cancelled.
struct BorrowedClient {
    client: Box<dyn Any>,
    node: NodeId,
    idle: Idle,
    /// Whether it goes back to the idle ones when this is dropped.
    is_kept: bool,
}

impl Drop for BorrowedClient {
    fn drop(&mut self) {
        if self.is_kept {
            let client = std::mem::replace(&mut self.client, Box::new(()));
            self.idle.borrow_mut().insert(self.node, client);
        }
    }
}

impl Drop for Started {
    /// The service's clients go while their runtime is there, since their destructors may need it.
    fn drop(&mut self) {
        let idle = std::mem::take(&mut self.idle);
        drop(self.runtime.spawn(async move { drop(idle) }));
    }
}

// With the bound `ClientOf<Node>` here, rustdoc 1.95 panics while it works out the auto traits.
struct ClientPort<'a, 'c, C: simulator::Client> {
    ctx: &'a mut ClientContext<'c, C>,
    stalls: &'a mut Stalls,
}

impl<C: ClientOf<Node>> Environment for ClientPort<'_, '_, C> {
    fn send(&mut self, to: Endpoint, packet: Packet) {
        let stall = self.stalls.find_delay(&packet, self.ctx.now());
        self.ctx
            .send_stalled(to.node().expect("a client has no route to another"), packet, stall);
    }

    fn note(&mut self, kind: &'static str, fields: Value) {
        self.ctx.trace(kind, || fields);
    }

    fn stream(&mut self) -> &mut Stream {
        self.ctx.stream()
    }
}

impl<C: ClientOf<Node>> Owner for ClientPort<'_, '_, C> {
    type Report = Report;

    fn trace(&mut self, kind: &'static str, fields: impl FnOnce() -> Value) {
        self.ctx.trace(kind, fields);
    }

    fn report(&mut self, report: Report) {
        if let Report::Event(kind, fields) = report {
            self.note(kind, fields);
        }
    }

    fn serve_disk(&mut self, _: &Machine, _: bool) -> bool {
        false
    }

    fn has_lost_power(&self) -> bool {
        false
    }
}
