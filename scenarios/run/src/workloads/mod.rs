//! Simulated clients and operators, and the histories that they record for the checker.
//!
//! The engine provides them for every system. A system only carries out each attempt, through its [`Caller`].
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
use crate::system::caller::{Caller, Outcome};
use crate::system::{Answer, Attempt, Runnable};
use client::Client;
use operator::{OperatorConfig, RandomOperator};
use scripted::Scripted;
use simulator::internal::process::Polled;
use simulator::{ClientContext, Duration, NodeId, Process, Time, World};
use squall_scenario::scenario::ScriptedOrder;
use std::ops::{Deref, DerefMut};

/// The world that a system runs in.
pub type WorldOf<S> = World<<S as Runnable>::Process, Actor<S>>;

/// A client or operator that sends requests to a system.
pub struct Actor<S: Runnable> {
    kind: ActorKind,
    line: Line<S>,
}

/// How an actor reaches the nodes. The actor chooses the operations, and the system's caller carries them out.
struct Line<S: Runnable> {
    caller: S::Caller,
    /// When the actor wants to be woken, if the caller is a library. The simulator has one timer for the two of them.
    alarm: Option<Time>,
}

impl<S: Runnable> Line<S> {
    fn deadline(&self) -> Option<Time> {
        self.alarm.into_iter().chain(self.caller.deadline()).min()
    }
}

impl<S: Runnable> Clone for Actor<S> {
    fn clone(&self) -> Self {
        let caller = self
            .line
            .caller
            .copied()
            .expect("the nodes of this system can be copied");
        Self::new(caller, self.kind.clone_out_of_line())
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
pub(crate) struct ActorContext<'a, 'c, S: Runnable> {
    ctx: &'a mut ClientContext<'c, Actor<S>>,
    line: &'a mut Line<S>,
}

impl<'c, S: Runnable> Deref for ActorContext<'_, 'c, S> {
    type Target = ClientContext<'c, Actor<S>>;

    fn deref(&self) -> &Self::Target {
        self.ctx
    }
}

impl<S: Runnable> DerefMut for ActorContext<'_, '_, S> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        self.ctx
    }
}

impl<S: Runnable> ActorContext<'_, '_, S> {
    /// Returns whether operations go through a client library that the system brings.
    fn has_client_library(&self) -> bool {
        S::Caller::IS_LIBRARY
    }

    /// Returns whether an operation may be retried while its outcome is unknown.
    fn may_repeat(&self, operation: &Operation) -> bool {
        self.line.caller.may_repeat(operation)
    }

    fn set_timer(&mut self, at: Option<Time>) {
        if S::Caller::IS_LIBRARY {
            self.line.alarm = at;
        } else {
            self.ctx.set_timer(at);
        }
    }

    /// Sends an operation to a node. Returns `false` if the system does not support it.
    fn ask(&mut self, node: NodeId, operation: Operation, attempt: Attempt) -> bool {
        self.ask_with_delay(node, operation, attempt, Duration::ZERO)
    }

    /// Sends an operation to a node, where it arrives `stall` later than usual. Returns `false` if the system does not
    /// support it.
    fn ask_with_delay(&mut self, node: NodeId, operation: Operation, attempt: Attempt, stall: Duration) -> bool {
        self.line.caller.call(node, operation, attempt, stall, self.ctx)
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

impl<S: Runnable> simulator::Client for Actor<S> {
    type Request = <S::Process as Process>::Request;
    type Response = <S::Process as Process>::Response;

    const POLLS_TIMER: bool = S::Process::POLLS_TIMER;

    fn on_start(&mut self, ctx: &mut ClientContext<'_, Self>) {
        self.act(ctx, |kind, ctx| match kind {
            ActorKind::Client(client) => client.start(ctx),
            ActorKind::Operator(operator) => operator.start(ctx),
            ActorKind::Scripted(operator) => operator.start(ctx),
        });
    }

    fn on_response(&mut self, from: NodeId, response: Self::Response, ctx: &mut ClientContext<'_, Self>) {
        if let Some(answer) = self.line.caller.receive(from, response, ctx) {
            self.act(ctx, |kind, ctx| kind.take_answer(from, answer, ctx));
        }
        if S::Caller::IS_LIBRARY {
            self.act(ctx, ActorKind::take_outcome);
        }
    }

    /// Wakes the system's client library if there is one, and then the actor if its own deadline has come.
    fn on_timer(&mut self, ctx: &mut ClientContext<'_, Self>) {
        let mut is_actor_due = true;
        if S::Caller::IS_LIBRARY {
            self.line.caller.wake(ctx);
            self.act(ctx, ActorKind::take_outcome);
            // The shared timer may have fired for the library alone.
            is_actor_due = self.line.alarm.take_if(|alarm| *alarm <= ctx.now()).is_some();
        }
        if is_actor_due {
            self.act(ctx, |kind, ctx| match kind {
                ActorKind::Client(client) => client.on_timer(ctx),
                ActorKind::Operator(operator) => operator.on_timer(ctx),
                ActorKind::Scripted(operator) => operator.on_timer(ctx),
            });
        }
    }

    /// Returns whether the expired timer needs a call of `on_timer`, or else the next deadline. It needs none if the
    /// actor is not due yet, and the library only had to let time pass.
    fn poll_timer(&mut self, now: Time) -> Polled<Time> {
        let line = &mut self.line;
        if S::Caller::IS_LIBRARY && line.alarm.is_none_or(|alarm| alarm > now) && !line.caller.poll(now) {
            Polled::Idle(line.deadline())
        } else {
            Polled::Due
        }
    }
}

impl ActorKind {
    #[inline]
    fn take_answer<S: Runnable>(&mut self, from: NodeId, answer: Answer, ctx: &mut ActorContext<'_, '_, S>) {
        match self {
            Self::Client(client) => client.on_answer(answer, ctx),
            Self::Operator(operator) => operator.on_answer(from, &answer, ctx),
            Self::Scripted(operator) => operator.on_answer(from, &answer, ctx),
        }
    }

    /// Passes on how an attempt of a client library has ended, if it has. An operator just times out.
    fn take_outcome<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let now = ctx.now();
        match (ctx.line.caller.take_outcome(now), self) {
            (Some(Outcome::Answered(from, answer)), kind) => kind.take_answer(from, answer, ctx),
            (Some(Outcome::Lost), Self::Client(client)) => client.lose_attempt(ctx),
            _ => {}
        }
    }
}

impl<S: Runnable> Actor<S> {
    fn new(caller: S::Caller, kind: ActorKind) -> Self {
        let line = Line { caller, alarm: None };
        Self { kind, line }
    }

    /// Calls a handler of the client or operator. If a client library shares the timer, it is then set to the earlier
    /// of their deadlines.
    #[inline(always)]
    fn act(
        &mut self,
        ctx: &mut ClientContext<'_, Self>,
        act: impl FnOnce(&mut ActorKind, &mut ActorContext<'_, '_, S>),
    ) {
        let line = &mut self.line;
        act(&mut self.kind, &mut ActorContext { ctx, line });
        if S::Caller::IS_LIBRARY {
            ctx.set_timer(self.line.deadline());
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

    pub(crate) fn from_client(caller: S::Caller, client: Client) -> Self {
        Self::new(caller, ActorKind::Client(client))
    }

    /// Creates an operator for a cluster with `founders` founding members.
    pub(crate) fn operator_of(caller: S::Caller, orders: OperatorConfig, founders: u16) -> Self {
        let kind = ActorKind::Operator(RandomOperator::new(orders, founders));
        Self::new(caller, kind)
    }

    /// Creates an operator that issues the scripted command `order`. It looks at `all` the commands of the scenario to
    /// see whether another races with it.
    pub(crate) fn scripted_among(
        caller: S::Caller,
        order: &ScriptedOrder,
        all: &[ScriptedOrder],
        faults_end: Time,
    ) -> Self {
        let kind = ActorKind::Scripted(Scripted::new(order, faults_end).among(all));
        Self::new(caller, kind)
    }

    /// See [`Caller::find_lasting_error`].
    pub(crate) fn find_lasting_error(&self) -> Option<String> {
        self.line.caller.find_lasting_error()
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
