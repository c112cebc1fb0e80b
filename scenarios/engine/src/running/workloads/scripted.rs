//! An operator that issues one command at a fixed time and retries until it succeeds.

use super::ActorContext;
use crate::operation::{Operation, Reply};
use crate::scenario::{Order, ScriptedOrder};
use crate::system::{Answer, Attempt, System};
use serde_json::json;
use simulator::{Duration, NodeId, Time};

/// The delay between a refusal and the next attempt.
const RETRY_AFTER: Duration = Duration::from_millis(50);

/// An operator that issues one scripted command.
#[derive(Clone, Debug)]
pub struct Scripted {
    operation: Operation,
    /// The recipient, if the command must go to one specific node.
    only: Option<NodeId>,
    at: Time,
    timeout: Duration,
    faults_end: Time,
    /// The presumed leader.
    node: NodeId,
    sequence: u64,
    is_done: bool,
}

impl Scripted {
    /// Creates an operator that waits until its command is due.
    pub fn new(scripted: &ScriptedOrder, faults_end: Time) -> Self {
        let operation = match &scripted.order {
            Order::Add(node) => Operation::Join {
                node: *node,
                learner: false,
            },
            Order::AddLearner(node) => Operation::Join {
                node: *node,
                learner: true,
            },
            Order::Remove(node) => Operation::Leave { node: *node },
            Order::Members { voters, learners } => Operation::Change {
                voters: voters.clone(),
                learners: learners.clone(),
            },
            Order::Transfer(node) => Operation::Transfer { to: *node },
            Order::Campaign(_) => Operation::Campaign,
        };
        let only = match scripted.order {
            Order::Campaign(node) => Some(NodeId(node)),
            _ => None,
        };
        Self {
            operation,
            only,
            at: Time(scripted.at_ns),
            timeout: Duration(scripted.timeout_ns),
            faults_end,
            node: only.unwrap_or(NodeId(0)),
            sequence: 0,
            is_done: false,
        }
    }

    /// Returns the operator's command.
    pub fn operation(&self) -> &Operation {
        &self.operation
    }

    pub(super) fn start<S: System>(&self, ctx: &mut ActorContext<'_, '_, S>) {
        ctx.set_timer(Some(self.at));
    }

    /// Handles the timer: the command is due, has timed out, or should be retried after a refusal.
    pub(super) fn woken<S: System>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        if self.is_done || ctx.now() >= self.faults_end {
            return;
        }
        if self.sequence == 0 {
            ctx.trace("order", || json!({ "operation": self.operation }));
        } else if self.only.is_none() {
            self.node = NodeId((self.node.0 + 1) % ctx.nodes().len() as u16);
        }
        self.give(ctx);
    }

    pub(super) fn answered<S: System>(&mut self, from: NodeId, answer: &Answer, ctx: &mut ActorContext<'_, '_, S>) {
        if answer.sequence != self.sequence || self.is_done {
            return;
        }
        match &answer.reply {
            Reply::NotLeader { leader: Some(leader) } if NodeId(*leader) != from && self.only.is_none() => {
                self.node = NodeId(*leader);
                self.give(ctx);
            }
            Reply::Done => {
                ctx.trace("ordered", || json!({ "reply": answer.reply }));
                self.is_done = true;
                ctx.set_timer(None);
            }
            // A campaign command is not retried after a reply: the node decides whether to campaign.
            reply if self.only.is_some() => {
                ctx.trace("ordered", || json!({ "reply": reply }));
                self.is_done = true;
                ctx.set_timer(None);
            }
            _ => {
                let again = ctx.now() + RETRY_AFTER;
                ctx.set_timer(Some(again));
            }
        }
    }

    fn give<S: System>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        self.sequence += 1;
        let attempt = Attempt {
            session: u32::from(ctx.id().0),
            sequence: self.sequence,
        };
        ctx.ask(self.node, self.operation.clone(), attempt);
        let until = ctx.now() + self.timeout;
        ctx.set_timer(Some(until));
    }
}
