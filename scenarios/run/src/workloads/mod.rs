//! Simulated clients and operators, and the histories that they record for the checker.
//!
//! The engine provides them for every system. A system only translates operations into requests ([`System::request`])
//! and responses into replies ([`System::answer`]).
//!
//! `script` generates operations, with one file for each kind of model, and `client` sends them to nodes. `history`
//! builds the checker's input, with the log order or that of an event log's `offsets`. `online` stops a run at the
//! first impossible response, and `boxed_model` lets most models share one copy of it. `chains` and `aim` guide the
//! clients' choice of values, moments and nodes.

pub(crate) mod aim;
mod boxed_model;
pub(crate) mod chains;
pub mod client;
pub(crate) mod edge_values;
pub mod history;
mod offsets;
pub mod online;
pub mod operator;
pub mod script;
pub mod scripted;
pub mod tasks;

use crate::operation::Operation;
use crate::out_of_line::CloneOutOfLine;
use crate::system::own_client::{Outcome, OwnClient};
use crate::system::{Answer, Attempt, RequestOf, ResponseOf, System};
use client::Client;
use operator::{OperatorConfig, RandomOperator};
use scripted::Scripted;
use simulator::process::Polled;
use simulator::{ClientContext, Duration, NodeId, Process, Time, World};
use squall_scenario::scenario::ScriptedOrder;
use std::hint::cold_path;
use std::ops::{Deref, DerefMut};

/// The world that a system runs in.
pub type WorldOf<S> = World<<S as System>::Process, Actor<S>>;

/// A client or operator that sends requests to a system.
#[derive(Debug)]
pub struct Actor<S: System> {
    system: &'static S,
    kind: ActorKind,
    own: Option<Hosted<S>>,
}

/// A client that the system under test brings along, such as its client library. The actor still chooses the
/// operations, and this client carries them out. The simulator has one timer for the two of them.
#[derive(Debug)]
struct Hosted<S: System> {
    client: Box<dyn OwnClient<Actor<S>>>,
    /// When the actor wants to be woken. The system's client has a deadline of its own.
    alarm: Option<Time>,
}

impl<S: System> Hosted<S> {
    fn deadline(&self) -> Option<Time> {
        self.alarm.into_iter().chain(self.client.deadline()).min()
    }
}

impl<S: System> Clone for Actor<S> {
    /// A system's own client is left out. Nor can its processes be copied, so such a world is never cloned.
    fn clone(&self) -> Self {
        Self::new(self.system, self.kind.clone_out_of_line())
    }
}

#[derive(Clone, Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "most actors are clients, and a box would slow their events down"
)]
enum ActorKind {
    Client(Client),
    /// An operator that issues a sequence of commands.
    Operator(RandomOperator),
    /// An operator that issues one command at a fixed time.
    Scripted(Scripted),
}

impl CloneOutOfLine for ActorKind {
    fn clone_out_of_line(&self) -> Self {
        self.clone()
    }
}

/// The context through which a client or operator talks to the nodes.
pub(crate) struct ActorContext<'a, 'c, S: System> {
    system: &'static S,
    ctx: &'a mut ClientContext<'c, Actor<S>>,
    own: Option<&'a mut Hosted<S>>,
}

impl<'c, S: System> Deref for ActorContext<'_, 'c, S> {
    type Target = ClientContext<'c, Actor<S>>;

    fn deref(&self) -> &Self::Target {
        self.ctx
    }
}

impl<S: System> DerefMut for ActorContext<'_, '_, S> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        self.ctx
    }
}

impl<S: System> ActorContext<'_, '_, S> {
    /// Returns whether operations go through a client library that the system brings.
    fn has_client_library(&self) -> bool {
        self.own.is_some()
    }

    /// Returns whether an operation may be retried while its outcome is unknown.
    fn may_repeat(&self, operation: &Operation) -> bool {
        self.system.is_idempotent(operation)
    }

    fn set_timer(&mut self, at: Option<Time>) {
        match &mut self.own {
            Some(own) => own.alarm = at,
            None => self.ctx.set_timer(at),
        }
    }

    /// Sends an operation to a node. Returns `false` if the system does not support it.
    fn ask(&mut self, node: NodeId, operation: Operation, attempt: Attempt) -> bool {
        self.ask_with_delay(node, operation, attempt, Duration::ZERO)
    }

    /// Sends an operation to a node, where it arrives `stall` later than usual. Returns `false` if the system does not
    /// support it.
    fn ask_with_delay(&mut self, node: NodeId, operation: Operation, attempt: Attempt, stall: Duration) -> bool {
        if let Some(own) = &mut self.own {
            cold_path();
            // The system's client makes its own messages. The request is built only to see whether there is one.
            let is_supported = self.system.request(operation.clone(), attempt).is_some();
            if is_supported {
                own.client.call(node, operation, attempt, stall, self.ctx);
            }
            return is_supported;
        }
        let request = self.system.request(operation, attempt);
        let is_supported = request.is_some();
        if let Some(request) = request {
            self.ctx.send_stalled(node, request, stall);
        }
        is_supported
    }
}

/// Counts the redirects that an operator follows at one instant. Without latency, two nodes that take each other for
/// the leader would send it back and forth forever.
#[derive(Clone, Copy, Debug, Default)]
struct Redirects {
    at: Time,
    count: u32,
}

impl Redirects {
    const MAX: u32 = 100;

    /// Counts a redirect, and returns whether to follow it.
    fn admit(&mut self, now: Time) -> bool {
        let count = if self.at == now { self.count + 1 } else { 1 };
        *self = Self { at: now, count };
        count <= Self::MAX
    }
}

impl<S: System> simulator::Client for Actor<S> {
    type Request = RequestOf<S>;
    type Response = ResponseOf<S>;

    const POLLS_TIMER: bool = S::Process::POLLS_TIMER;

    fn on_start(&mut self, ctx: &mut ClientContext<'_, Self>) {
        self.act(ctx, |kind, ctx| match kind {
            ActorKind::Client(client) => client.start(ctx),
            ActorKind::Operator(operator) => operator.start(ctx),
            ActorKind::Scripted(operator) => operator.start(ctx),
        });
    }

    fn on_response(&mut self, from: NodeId, response: ResponseOf<S>, ctx: &mut ClientContext<'_, Self>) {
        if let Some(own) = &mut self.own {
            cold_path();
            own.client.receive(from, response, ctx);
            return self.act(ctx, ActorKind::take_outcome);
        }
        let answer = self.system.answer(response);
        self.act(ctx, |kind, ctx| kind.take_answer(from, answer, ctx));
    }

    /// Wakes the system's own client if there is one, and then the actor if its own deadline has come.
    fn on_timer(&mut self, ctx: &mut ClientContext<'_, Self>) {
        if let Some(own) = &mut self.own {
            cold_path();
            own.client.wake(ctx);
            self.act(ctx, ActorKind::take_outcome);
        }
        let now = ctx.now();
        let is_actor_due = match &mut self.own {
            // The shared timer may have fired for the system's client alone.
            Some(own) => own.alarm.take_if(|alarm| *alarm <= now).is_some(),
            None => true,
        };
        if is_actor_due {
            self.act(ctx, |kind, ctx| match kind {
                ActorKind::Client(client) => client.on_timer(ctx),
                ActorKind::Operator(operator) => operator.on_timer(ctx),
                ActorKind::Scripted(operator) => operator.on_timer(ctx),
            });
        }
    }

    /// Returns whether the expired timer needs a call of `on_timer`, or else the next deadline. It needs none if the
    /// actor is not due yet, and the system's own client only had to let time pass.
    fn poll_timer(&mut self, now: Time) -> Polled<Time> {
        match &mut self.own {
            Some(own) if own.alarm.is_none_or(|alarm| alarm > now) => {
                if own.client.poll(now) {
                    Polled::Due
                } else {
                    Polled::Idle(own.deadline())
                }
            }
            _ => Polled::Due,
        }
    }
}

impl ActorKind {
    #[inline]
    fn take_answer<S: System>(&mut self, from: NodeId, answer: Answer, ctx: &mut ActorContext<'_, '_, S>) {
        match self {
            Self::Client(client) => client.on_answer(answer, ctx),
            Self::Operator(operator) => operator.on_answer(from, &answer, ctx),
            Self::Scripted(operator) => operator.on_answer(from, &answer, ctx),
        }
    }

    /// Passes on how an attempt of the system's own client has ended, if it has. An operator just times out.
    fn take_outcome<S: System>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let now = ctx.now();
        match (ctx.own.as_mut().and_then(|own| own.client.take_outcome(now)), self) {
            (Some(Outcome::Answered(from, answer)), kind) => kind.take_answer(from, answer, ctx),
            (Some(Outcome::Lost), Self::Client(client)) => client.lose_attempt(ctx),
            _ => {}
        }
    }
}

impl<S: System> Actor<S> {
    fn new(system: &'static S, kind: ActorKind) -> Self {
        Self {
            system,
            kind,
            own: None,
        }
    }

    /// Calls a handler of the client or operator. If a system's own client shares the timer, it is then set to the
    /// earlier of their deadlines.
    #[inline(always)]
    fn act(
        &mut self,
        ctx: &mut ClientContext<'_, Self>,
        act: impl FnOnce(&mut ActorKind, &mut ActorContext<'_, '_, S>),
    ) {
        let system = self.system;
        let own = self.own.as_mut();
        act(&mut self.kind, &mut ActorContext { system, ctx, own });
        if let Some(own) = &self.own {
            cold_path();
            ctx.set_timer(own.deadline());
        }
    }

    /// Begins the next operation of an aimed client.
    pub(crate) fn end_pause(&mut self, ctx: &mut ClientContext<'_, Self>) {
        self.act(ctx, |kind, ctx| {
            if let ActorKind::Client(client) = kind {
                client.end_pause(ctx);
            }
        });
    }

    pub(crate) fn from_client(system: &'static S, client: Client) -> Self {
        Self::new(system, ActorKind::Client(client))
    }

    /// Lets a system's own client carry out this actor's operations.
    pub(crate) fn set_own_client(&mut self, client: Box<dyn OwnClient<Self>>) {
        self.own = Some(Hosted { client, alarm: None });
    }

    /// Creates an operator for a cluster with `founders` founding members.
    pub fn operator_of(system: &'static S, orders: OperatorConfig, founders: u16) -> Self {
        let kind = ActorKind::Operator(RandomOperator::new(orders, founders));
        Self::new(system, kind)
    }

    /// Creates an operator that issues the scripted command `order`. It looks at `all` the commands of the scenario to
    /// see whether another races with it.
    pub(crate) fn scripted_among(
        system: &'static S,
        order: &ScriptedOrder,
        all: &[ScriptedOrder],
        faults_end: Time,
    ) -> Self {
        let kind = ActorKind::Scripted(Scripted::new(order, faults_end).among(all));
        Self::new(system, kind)
    }

    /// See [`OwnClient::find_lasting_error`].
    pub(crate) fn find_lasting_error(&self) -> Option<String> {
        self.own.as_ref()?.client.find_lasting_error()
    }

    /// Returns the client, if this actor is one.
    pub fn client(&self) -> Option<&Client> {
        match &self.kind {
            ActorKind::Client(client) => Some(client),
            ActorKind::Operator(_) | ActorKind::Scripted(_) => None,
        }
    }

    pub(crate) fn client_mut(&mut self) -> Option<&mut Client> {
        match &mut self.kind {
            ActorKind::Client(client) => Some(client),
            ActorKind::Operator(_) | ActorKind::Scripted(_) => None,
        }
    }

    /// Returns the operator, if this actor issues a sequence of commands.
    pub fn operator(&self) -> Option<&RandomOperator> {
        match &self.kind {
            ActorKind::Operator(operator) => Some(operator),
            ActorKind::Client(_) | ActorKind::Scripted(_) => None,
        }
    }

    /// Returns the operator, if this actor issues one scripted command.
    pub fn scripted(&self) -> Option<&Scripted> {
        match &self.kind {
            ActorKind::Scripted(operator) => Some(operator),
            ActorKind::Client(_) | ActorKind::Operator(_) => None,
        }
    }
}
