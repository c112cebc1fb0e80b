//! Simulated clients and operators, and the histories that they record for the checker.
//!
//! The engine provides them for every system. A system only translates operations into requests ([`System::request`])
//! and responses into replies ([`System::answer`]).

pub mod client;
pub mod history;
mod offsets;
pub mod online;
pub mod operator;
pub mod script;
pub mod scripted;
pub mod tasks;

use crate::operation::Operation;
use crate::scenario::ScriptedOrder;
use crate::system::own_workload::OwnScript;
use crate::system::{Attempt, RequestOf, ResponseOf, System};
use client::{Client, ClientConfig};
use operator::{OperatorConfig, RandomOperator};
use scripted::Scripted;
use simulator::{ClientContext, NodeId, Time, World};
use std::ops::{Deref, DerefMut};

/// The world that a system runs in.
pub type WorldOf<S> = World<<S as System>::Process, Actor<S>>;

/// A client or operator that sends requests to a system.
#[derive(Debug)]
pub struct Actor<S: System> {
    system: &'static S,
    part: ActorKind,
}

impl<S: System> Clone for Actor<S> {
    fn clone(&self) -> Self {
        Self {
            system: self.system,
            part: self.part.clone(),
        }
    }
}

#[derive(Clone, Debug)]
enum ActorKind {
    Client(Client),
    /// An operator that issues a sequence of commands.
    Operator(RandomOperator),
    /// An operator that issues one command at a fixed time.
    Scripted(Scripted),
}

/// The context through which a client or operator talks to the nodes.
pub(crate) struct ActorContext<'a, 'c, S: System> {
    system: &'static S,
    ctx: &'a mut ClientContext<'c, Actor<S>>,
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
    /// Returns whether an operation may be retried while its outcome is unknown.
    fn may_repeat(&self, operation: &Operation) -> bool {
        self.system.is_idempotent(operation)
    }

    /// Sends an operation to a node. Returns `false` if the system does not support it.
    fn ask(&mut self, node: NodeId, operation: Operation, attempt: Attempt) -> bool {
        let request = self.system.request(operation, attempt);
        let has = request.is_some();
        if let Some(request) = request {
            self.ctx.send(node, request);
        }
        has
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

    fn on_start(&mut self, ctx: &mut ClientContext<'_, Self>) {
        let line = &mut ActorContext {
            system: self.system,
            ctx,
        };
        match &mut self.part {
            ActorKind::Client(client) => client.start(line),
            ActorKind::Operator(operator) => operator.start(line),
            ActorKind::Scripted(operator) => operator.start(line),
        }
    }

    fn on_response(&mut self, from: NodeId, response: ResponseOf<S>, ctx: &mut ClientContext<'_, Self>) {
        let answer = self.system.answer(response);
        let line = &mut ActorContext {
            system: self.system,
            ctx,
        };
        match &mut self.part {
            ActorKind::Client(client) => client.answered(answer, line),
            ActorKind::Operator(operator) => operator.answered(from, &answer, line),
            ActorKind::Scripted(operator) => operator.answered(from, &answer, line),
        }
    }

    fn on_timer(&mut self, ctx: &mut ClientContext<'_, Self>) {
        let line = &mut ActorContext {
            system: self.system,
            ctx,
        };
        match &mut self.part {
            ActorKind::Client(client) => client.woken(line),
            ActorKind::Operator(operator) => operator.woken(line),
            ActorKind::Scripted(operator) => operator.woken(line),
        }
    }
}

impl<S: System> Actor<S> {
    /// Creates a client.
    pub fn client_of(system: &'static S, work: ClientConfig) -> Self {
        let part = ActorKind::Client(Client::new(work));
        Self { system, part }
    }

    /// Says whether a client takes the refusal of a first attempt as final.
    pub(crate) fn with_final_refusals(mut self, is_final: bool) -> Self {
        if let ActorKind::Client(client) = &mut self.part {
            client.is_refusal_final = is_final;
        }
        self
    }

    /// Makes a client follow the script of a system's own workload.
    pub(crate) fn with_own_script(mut self, script: Option<Box<dyn OwnScript>>) -> Self {
        if let (ActorKind::Client(client), Some(script)) = (&mut self.part, script) {
            client.follow(script);
        }
        self
    }

    /// Creates an operator for a cluster with `founders` founding members.
    pub fn operator_of(system: &'static S, orders: OperatorConfig, founders: u16) -> Self {
        let part = ActorKind::Operator(RandomOperator::new(orders, founders));
        Self { system, part }
    }

    /// Creates an operator that issues one scripted command.
    pub fn scripted_of(system: &'static S, order: &ScriptedOrder, faults_end: Time) -> Self {
        Self::scripted_among(system, order, &[], faults_end)
    }

    /// Like [`scripted_of`](Self::scripted_of), for one of `all` the commands of a scenario.
    pub(crate) fn scripted_among(
        system: &'static S,
        order: &ScriptedOrder,
        all: &[ScriptedOrder],
        faults_end: Time,
    ) -> Self {
        let part = ActorKind::Scripted(Scripted::new(order, faults_end).among(all));
        Self { system, part }
    }

    /// Returns the client, if this actor is one.
    pub fn client(&self) -> Option<&Client> {
        match &self.part {
            ActorKind::Client(client) => Some(client),
            ActorKind::Operator(_) | ActorKind::Scripted(_) => None,
        }
    }

    /// Returns the operator, if this actor issues a sequence of commands.
    pub fn operator(&self) -> Option<&RandomOperator> {
        match &self.part {
            ActorKind::Operator(operator) => Some(operator),
            ActorKind::Client(_) | ActorKind::Scripted(_) => None,
        }
    }

    /// Returns the operator, if this actor issues one scripted command.
    pub fn scripted(&self) -> Option<&Scripted> {
        match &self.part {
            ActorKind::Scripted(operator) => Some(operator),
            ActorKind::Client(_) | ActorKind::Operator(_) => None,
        }
    }
}
