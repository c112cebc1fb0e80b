//! A simulated operator that issues commands during the fault phase: membership changes, leadership transfers and badly
//! timed elections. A refused or unanswered command is dropped, and the next one follows on schedule.
//!
//! The operator also replaces nodes. A node that loses its disk either returns under its own name, knowing that the
//! disk is new, or never returns. In the second case the operator, which learns of the loss from the run plan, removes
//! the node and adds a spare. So a name always means the same node.

use super::client::{operation_to_json, reply_to_json};
use super::tasks::{Task, Tasks};
use super::{ActorContext, Redirects};
use crate::operation::{Operation, Reply};
use crate::system::{Answer, Attempt, Runnable};
use checker::internal::sort;
use simulator::internal::trace::events::{Order, Ordered};
use simulator::{Duration, NodeId, Time, Topic};
use squall_scenario::scenario::OrderMix;
use std::collections::BTreeSet;

/// The configuration of an operator.
#[derive(Clone, Debug)]
pub struct OperatorConfig {
    /// The shortest and longest pause between two commands.
    pub every: (Duration, Duration),
    /// The relative weight of each kind of command.
    pub mix: OrderMix,
    /// The minimum number of voters that a command leaves.
    pub min_voters: u16,
    /// The time to wait for a reply to a command.
    pub timeout: Duration,
    /// The time at which the operator stops issuing commands.
    pub faults_end: Time,
    /// The nodes that are permanently lost, and when. The operator replaces them with nodes that were never members.
    pub replaced: Vec<(Time, NodeId)>,
    /// The commands and pauses of a stored run that is replayed, used instead of random ones.
    pub given: Option<Tasks>,
}

/// An operator that issues a sequence of commands.
#[derive(Clone, Debug)]
pub struct RandomOperator {
    config: OperatorConfig,
    /// The presumed leader.
    node: NodeId,
    redirects: Redirects,
    sequence: u64,
    /// The command in flight and its deadline.
    current: Option<(Operation, Time)>,
    /// Whether the last command was answered with `Done`.
    was_obeyed: bool,
    /// The commands issued so far. `pauses` holds the pause before each.
    issued: Vec<Operation>,
    pauses: Vec<Duration>,
    /// The voters of the last acknowledged change; initially the founders.
    voters: Vec<u16>,
    /// Every node ever requested as a member.
    ever_members: BTreeSet<u16>,
    /// Every voter set ever requested, since a delayed command may take effect at any time.
    asked: BTreeSet<Vec<u16>>,
}

impl RandomOperator {
    /// Creates an operator for a cluster with `founders` founding members.
    pub fn new(config: OperatorConfig, founders: u16) -> Self {
        Self {
            config,
            node: NodeId(0),
            redirects: Redirects::default(),
            sequence: 0,
            current: None,
            was_obeyed: false,
            issued: Vec::new(),
            pauses: Vec::new(),
            voters: (0..founders).collect(),
            ever_members: (0..founders).collect(),
            asked: BTreeSet::new(),
        }
    }

    /// Not generic, so that no system's crate compiles these trees.
    fn note_asked(&mut self, voters: &[u16], learners: &[u16]) {
        self.ever_members.extend(voters.iter().chain(learners));
        self.asked.insert(voters.to_vec());
    }

    /// Adds the sets of voters that this operator has requested to `all`.
    pub(crate) fn add_asked_to(&self, all: &mut BTreeSet<Vec<u16>>) {
        all.extend(self.asked().cloned());
    }

    /// Returns every voter set that the operator has requested.
    pub fn asked(&self) -> impl Iterator<Item = &Vec<u16>> {
        self.asked.iter()
    }

    /// Returns the commands issued so far, with their pauses.
    pub fn tasks(&self) -> Tasks {
        Tasks::new(&self.pauses, self.issued.iter().cloned())
    }

    /// Returns the command that awaits its answer, and its number.
    pub(crate) fn in_flight(&self) -> Option<(usize, &Operation)> {
        self.current.as_ref().map(|(command, _)| (self.issued.len(), command))
    }

    /// Returns whether the last command has been answered with [`Reply::Done`].
    pub(crate) fn was_obeyed(&self) -> bool {
        self.was_obeyed
    }

    /// Returns whether the operator has stopped issuing commands.
    pub fn is_done(&self, now: Time) -> bool {
        now >= self.config.faults_end
    }

    pub(super) fn start<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        self.pause(ctx);
    }

    /// Gives up the command in flight, if there is one, and issues the next.
    pub(super) fn on_timer<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        if self.current.take().is_some() {
            // No answer: perhaps another node leads.
            self.node = NodeId((self.node.0 + 1) % ctx.nodes().len() as u16);
            // The next command follows a timeout at once, unless a replayed run has a pause before it. Even a pause of
            // zero is recorded, so that `pauses` has one for each command.
            match self.next_task() {
                Some(task) if task.pause > Duration::ZERO => return self.pause(ctx),
                _ => self.pauses.push(Duration::ZERO),
            }
        }
        if !self.is_done(ctx.now())
            && let Some(operation) = self.next(ctx)
        {
            if let Operation::Change { voters, learners } = &operation {
                self.note_asked(voters, learners);
            }
            self.issued.push(operation.clone());
            self.was_obeyed = false;
            ctx.tell(|| Order {
                operation: operation_to_json(&operation),
            });
            self.current = Some((operation, ctx.now() + self.config.timeout));
            self.send_command(ctx);
        }
    }

    /// Follows a redirect, or ends the command with the node's reply.
    pub(super) fn on_answer<S: Runnable>(&mut self, from: NodeId, answer: &Answer, ctx: &mut ActorContext<'_, '_, S>) {
        // Ignore an answer to an earlier attempt, or to a command that has ended.
        if answer.sequence != self.sequence || self.current.is_none() {
            return;
        }
        match &answer.reply {
            Reply::NotLeader { leader: Some(leader) } if NodeId(*leader) != from && self.redirects.admit(ctx.now()) => {
                self.node = NodeId(*leader);
                self.send_command(ctx);
            }
            // There is no redirect to follow. The command times out, and the next goes to another node.
            Reply::NotLeader { .. } => {}
            reply => {
                if let (Reply::Done, Some((Operation::Change { voters, .. }, _))) = (reply, &self.current) {
                    self.voters.clone_from(voters);
                }
                ctx.tell(|| Ordered {
                    reply: reply_to_json(reply),
                });
                self.current = None;
                self.was_obeyed = *reply == Reply::Done;
                self.pause(ctx);
            }
        }
    }

    /// Sends the command in flight to the presumed leader, or to a random node if it is to campaign.
    fn send_command<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let Some((operation, until)) = self.current.clone() else {
            return;
        };
        self.sequence += 1;
        let to = match operation {
            Operation::Campaign => {
                let last = ctx.nodes().len() as u64 - 1;
                NodeId(ctx.range_about(Topic::RetryPolicy, 0, last) as u16)
            }
            _ => self.node,
        };
        let attempt = Attempt {
            session: u32::from(ctx.id().0),
            sequence: self.sequence,
        };
        // An unsupported command times out, like one sent to a dead node.
        ctx.ask(to, operation, attempt);
        ctx.set_timer(Some(until));
    }

    /// Sets the timer for the next command, and records the pause so that the run can be replayed.
    fn pause<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let (min, max) = self.config.every;
        let pause = match &self.config.given {
            None => Some(Duration(ctx.range(min.0, max.0))),
            Some(given) => {
                // After the last command, pause once more as the recorded operator did; the faults will have ended by
                // then. A `rest` of zero means that it made no such pause, and no timer is set.
                let rest = Some(given.rest).filter(|rest| *rest > Duration::ZERO);
                self.next_task().map(|task| task.pause).or(rest)
            }
        };
        self.pauses.extend(pause);
        let now = ctx.now();
        ctx.set_timer(pause.map(|pause| now + pause));
    }

    /// Returns the next explicit task, if any.
    fn next_task(&self) -> Option<&Task> {
        self.config.given.as_ref()?.tasks.get(self.issued.len())
    }

    /// Returns the next command, if any.
    fn next<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) -> Option<Operation> {
        match &self.config.given {
            None => Some(self.replace_lost_voters(ctx).unwrap_or_else(|| self.draw(ctx))),
            Some(_) => self.next_task().map(|task| task.operation.clone()),
        }
    }

    /// Draws a command by the weights of `operator.mix`.
    fn draw<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) -> Operation {
        let OrderMix {
            change,
            replace,
            transfer,
            campaign,
            ..
        } = self.config.mix;
        let draw = ctx.range(0, u64::from(self.config.mix.total()) - 1) as u32;
        if draw < change {
            self.draw_any_members(ctx)
        } else if draw < change + replace {
            self.draw_other_voters(ctx)
        } else if draw < change + replace + transfer {
            let at = ctx.range(0, self.voters.len() as u64 - 1) as usize;
            Operation::Transfer { to: self.voters[at] }
        } else if draw < change + replace + transfer + campaign {
            Operation::Campaign
        } else {
            // What remains of the total is the weight `single`.
            self.draw_single_change(ctx)
        }
    }

    /// Returns the nodes that are not permanently lost.
    fn remaining_nodes<S: Runnable>(&self, ctx: &ActorContext<'_, '_, S>) -> Vec<u16> {
        let is_gone = |node: &NodeId| {
            let mut gone = self.config.replaced.iter().filter(|(at, _)| *at <= ctx.now());
            gone.any(|(_, gone)| gone == node)
        };
        ctx.nodes().filter(|node| !is_gone(node)).map(|node| node.0).collect()
    }

    /// Returns a change that replaces the permanently lost voters, or `None` if none is lost or no node is left.
    fn replace_lost_voters<S: Runnable>(&self, ctx: &ActorContext<'_, '_, S>) -> Option<Operation> {
        let remaining_nodes = self.remaining_nodes(ctx);
        let mut voters = self.voters.clone();
        voters.retain(|voter| remaining_nodes.contains(voter));
        let missing = self.voters.len() - voters.len();
        let mut others: Vec<u16> = remaining_nodes
            .into_iter()
            .filter(|node| !voters.contains(node))
            .collect();
        // `false` sorts first, so nodes that were never members are preferred.
        sort::by_any_key(&mut others, |node| self.ever_members.contains(node));
        voters.extend(others.into_iter().take(missing));
        (missing > 0 && !voters.is_empty()).then_some(Operation::Change {
            voters,
            learners: Vec::new(),
        })
    }

    /// Returns a change that adds or removes one voter. A coin decides if both are possible. If neither is, the change
    /// names the same voters.
    fn draw_single_change<S: Runnable>(&self, ctx: &mut ActorContext<'_, '_, S>) -> Operation {
        let mut voters = self.voters.clone();
        let mut outside = self.remaining_nodes(ctx);
        outside.retain(|id| !voters.contains(id));
        let may_shrink = voters.len() > usize::from(self.config.min_voters.max(1));
        let grows = !outside.is_empty() && (!may_shrink || ctx.range(0, 1) == 0);
        if grows {
            voters.push(outside[ctx.range(0, outside.len() as u64 - 1) as usize]);
        } else if may_shrink {
            voters.remove(ctx.range(0, voters.len() as u64 - 1) as usize);
        }
        Operation::Change {
            voters,
            learners: Vec::new(),
        }
    }

    /// Returns a change that randomly makes each node a voter, a learner or a non-member.
    fn draw_any_members<S: Runnable>(&self, ctx: &mut ActorContext<'_, '_, S>) -> Operation {
        let mut nodes = self.remaining_nodes(ctx);
        ctx.stream().shuffle(&mut nodes);
        let most = nodes.len() as u64;
        let least = u64::from(self.config.min_voters).clamp(1, most);
        let voter_count = ctx.range(least, most) as usize;
        // The first nodes become the voters, and a coin decides for each other whether it becomes a learner.
        let learners = nodes
            .split_off(voter_count)
            .into_iter()
            .filter(|_| ctx.range(0, 1) == 0)
            .collect();
        Operation::Change {
            voters: nodes,
            learners,
        }
    }

    /// Returns a change that keeps the number of voters but replaces as many of them as possible.
    fn draw_other_voters<S: Runnable>(&self, ctx: &mut ActorContext<'_, '_, S>) -> Operation {
        let mut nodes = self.remaining_nodes(ctx);
        ctx.stream().shuffle(&mut nodes);
        // The current voters sort last, so they are the first to be cut off.
        sort::by_any_key(&mut nodes, |id| self.voters.contains(id));
        nodes.truncate(self.voters.len().max(usize::from(self.config.min_voters)));
        Operation::Change {
            voters: nodes,
            learners: Vec::new(),
        }
    }
}
