//! An operator (a simulated administrator) that issues one command at the time that the scenario gives, and retries
//! until it succeeds. It remembers how that went, so that the run can say if the command came late or never.

use super::client::{operation_to_json, reply_to_json};
use super::{ActorContext, Redirects};
use crate::operation::{Operation, Reply};
use crate::system::{Answer, Attempt, Runnable};
use simulator::internal::trace::events;
use simulator::{Duration, NodeId, Ratio, Time, Topic};
use squall_scenario::scenario::{Order, ScriptedOrder};

/// The delay between a refusal and the next attempt.
const RETRY_AFTER: Duration = Duration::from_millis(50);

/// A command that only had to find the leader counts as on time if it is confirmed within this.
const ON_TIME: Duration = Duration::from_millis(500);

/// An operator that issues one scripted command.
#[derive(Clone, Debug)]
pub struct Scripted {
    operation: Operation,
    /// The recipient, if the command must go to one specific node.
    fixed_recipient: Option<NodeId>,
    at: Time,
    timeout: Duration,
    faults_end: Time,
    /// The presumed leader.
    node: NodeId,
    redirects: Redirects,
    /// The number of attempts so far, which is also the sequence number of the latest.
    sequence: u64,
    is_done: bool,
    /// The time until which another transfer, scripted for the same instant, may take the lead from this one's target.
    /// Zero if there is no such transfer.
    contested_until: Time,
    /// Whether the target of a contested transfer was found to lead.
    has_led: bool,
    progress: Progress,
}

/// How far a command has come.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    is_unsupported: bool,
    refusals: u32,
    /// The number of attempts that got no answer in time.
    timeouts: u32,
    /// Whether the latest attempt has had no answer.
    is_waiting: bool,
    /// When the command was confirmed, or found to have nothing to do.
    confirmed: Option<Time>,
    /// Whether the command was a transfer to the node that already led.
    was_needless: bool,
}

/// Returns whether a transfer may end because its target already leads. That is true in every new run.
///
/// It is drawn as a certain chance so that it is stored with the run's random choices. A replay takes a missing choice
/// for `false`, so runs that were stored before this rule go on retrying, as they did then.
fn may_stop_retrying<S: Runnable>(ctx: &mut ActorContext<'_, '_, S>) -> bool {
    ctx.stream().on(Topic::RetryPolicy, |stream| stream.chance(Ratio::ONE))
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
        // A campaign must go to the node that is to campaign. All other commands go to whichever node leads.
        let fixed_recipient = match scripted.order {
            Order::Campaign(node) => Some(NodeId(node)),
            _ => None,
        };
        Self {
            operation,
            fixed_recipient,
            at: Time(scripted.at_ns),
            timeout: Duration(scripted.timeout_ns),
            faults_end,
            node: fixed_recipient.unwrap_or(NodeId(0)),
            redirects: Redirects::default(),
            sequence: 0,
            is_done: false,
            contested_until: Time::ZERO,
            has_led: false,
            progress: Progress::default(),
        }
    }

    /// Looks in `all` the scenario's commands for a leadership transfer that races with this one: due at the same
    /// instant, but to another node. The race lasts until the next transfer to another node is due, or else for ever.
    pub(super) fn among(mut self, all: &[ScriptedOrder]) -> Self {
        let Operation::Transfer { to } = self.operation else {
            return self;
        };
        let rivals = all
            .iter()
            .filter(|other| matches!(other.order, Order::Transfer(node) if node != to));
        let mut rival_times = rivals.map(|other| Time(other.at_ns));
        let next_rival_time = rival_times.clone().filter(|at| *at > self.at).min();
        if rival_times.any(|at| at == self.at) {
            self.contested_until = next_rival_time.unwrap_or(Time::MAX);
        }
        self
    }

    /// Says why the command was not simply carried out at its time, in words that follow its name. Returns `None` if it
    /// was, or if no attempt has been made yet.
    pub(crate) fn find_deviation(&self, now: Time) -> Option<String> {
        let Progress {
            refusals,
            timeouts,
            confirmed,
            ..
        } = self.progress;
        if self.sequence == 0 {
            return None;
        }
        if self.progress.is_unsupported {
            return Some("did not happen: the system has no such command".to_owned());
        }
        let mut causes = Vec::new();
        for (count, how) in [(refusals, "refused"), (timeouts, "unanswered")] {
            match count {
                0 => {}
                1 => causes.push(format!("1 attempt {how}")),
                _ => causes.push(format!("{count} attempts {how}")),
            }
        }
        let was_hindered = !causes.is_empty();
        let why = if was_hindered {
            causes.join(", ")
        } else {
            "no leader answered in time".to_owned()
        };
        match confirmed {
            None if self.has_led => Some("found its target leading, and raced with another transfer".to_owned()),
            None => Some(format!(
                "was not confirmed by {} ({why})",
                Duration(now.min(self.faults_end).0)
            )),
            Some(at) if was_hindered || at > self.at + ON_TIME => {
                Some(format!("was confirmed only at {} ({why})", Duration(at.0)))
            }
            Some(_) if self.progress.was_needless => Some("had nothing to do: its target already led".to_owned()),
            Some(_) => None,
        }
    }

    /// Returns the operator's command.
    pub fn operation(&self) -> &Operation {
        &self.operation
    }

    pub(super) fn start<S: Runnable>(&self, ctx: &mut ActorContext<'_, '_, S>) {
        ctx.set_timer(Some(self.at));
    }

    /// Handles the timer: the command is due, has timed out, or should be retried after a refusal.
    pub(super) fn on_timer<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        if self.is_done || ctx.now() >= self.faults_end {
            return;
        }
        // The target has led, and a later transfer is due now. Another attempt could undo that one.
        if self.has_led && ctx.now() >= self.contested_until {
            return;
        }
        self.progress.timeouts += u32::from(self.progress.is_waiting);
        if self.sequence == 0 {
            ctx.tell(|| events::Order {
                operation: operation_to_json(&self.operation),
            });
        } else if self.fixed_recipient.is_none() {
            // The last attempt failed, so perhaps another node leads.
            self.node = NodeId((self.node.0 + 1) % ctx.nodes().len() as u16);
        }
        self.send_command(ctx);
    }

    /// Follows a redirect, ends the command, or sets the timer for another attempt.
    pub(super) fn on_answer<S: Runnable>(&mut self, from: NodeId, answer: &Answer, ctx: &mut ActorContext<'_, '_, S>) {
        // Ignore an answer to an earlier attempt, or one that comes after the end.
        if answer.sequence != self.sequence || self.is_done {
            return;
        }
        let was_waiting = std::mem::take(&mut self.progress.is_waiting);
        match &answer.reply {
            Reply::NotLeader { leader: Some(leader) }
                if NodeId(*leader) != from && self.fixed_recipient.is_none() && self.redirects.admit(ctx.now()) =>
            {
                self.node = NodeId(*leader);
                self.send_command(ctx);
            }
            Reply::Done => {
                self.progress.confirmed = Some(ctx.now());
                self.finish(&answer.reply, ctx);
            }
            // A campaign command is not retried after a reply: the node decides whether to campaign.
            reply if self.fixed_recipient.is_some() => {
                self.progress.refusals += 1;
                self.finish(reply, ctx);
            }
            reply => {
                // Only a leader refuses. So if the target of a transfer refuses it, that node already leads, and
                // retrying would only take the lead back from some later leader.
                let target_leads = *reply == Reply::Refused && self.operation == Operation::Transfer { to: from.0 };
                if target_leads && may_stop_retrying(ctx) {
                    self.has_led = true;
                    // While a rival transfer may still take the lead away, keep trying.
                    if ctx.now() >= self.contested_until {
                        self.progress.confirmed = Some(ctx.now());
                        self.progress.was_needless = true;
                        return self.finish(reply, ctx);
                    }
                }
                // `was_waiting` keeps a duplicate of the answer from counting again.
                self.progress.refusals += u32::from(was_waiting && *reply == Reply::Refused);
                let again = ctx.now() + RETRY_AFTER;
                ctx.set_timer(Some(again));
            }
        }
    }

    fn finish<S: Runnable>(&mut self, reply: &Reply, ctx: &mut ActorContext<'_, '_, S>) {
        ctx.tell(|| events::Ordered {
            reply: reply_to_json(reply),
        });
        self.is_done = true;
        ctx.set_timer(None);
    }

    /// Makes one attempt, and sets the timer for its timeout.
    fn send_command<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        self.sequence += 1;
        let attempt = Attempt {
            session: u32::from(ctx.id().0),
            sequence: self.sequence,
        };
        self.progress.is_unsupported = !ctx.ask(self.node, self.operation.clone(), attempt);
        self.progress.is_waiting = true;
        let until = ctx.now() + self.timeout;
        ctx.set_timer(Some(until));
    }
}
