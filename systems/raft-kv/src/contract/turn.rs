//! A turn: one input of the core with all its outputs, as the clauses see it.

use raft_core::{
    Answer, Body, Config, Input, Message, NodeId, Outcome, Output, Persist, Raft, RequestId, Role, Status,
};
use squall_run::situations::Sometimes;
use std::cell::RefCell;

/// A copy of an input. The entries of an `AppendEntries` are only counted.
#[derive(Clone, Debug)]
pub struct Cause {
    pub input: Input,
    pub entries: u64,
}

impl Cause {
    #[inline]
    pub fn of(input: &Input) -> Self {
        if let Input::Message(message) = input
            && let Body::AppendEntries {
                prev,
                ref entries,
                commit,
                quiesce,
                stamp,
            } = message.body
        {
            let body = Body::AppendEntries {
                prev,
                entries: Vec::new(),
                commit,
                quiesce,
                stamp,
            };
            return Self {
                input: Input::Message(Message { body, ..*message }),
                entries: entries.len() as u64,
            };
        }
        Self {
            input: input.clone(),
            entries: 0,
        }
    }
}

/// What nearly every clause asks about a turn, worked out once. See the methods of [`Turn`].
pub struct Kind<'a> {
    message: Option<&'a Message>,
    current: Option<&'a Body>,
    request: Option<RequestId>,
    hears_leader: bool,
    wakes: bool,
    has_restored: bool,
}

impl<'a> Kind<'a> {
    #[inline]
    pub fn of(input: &'a Input, before: &Status, outputs: &[Output]) -> Self {
        let (message, request, is_busy) = match input {
            Input::Message(message) => {
                let is_idle = matches!(
                    message.body,
                    Body::AppendAccepted { .. } | Body::AppendEntries { quiesce: true, .. }
                );
                ((!before.failed).then_some(message), None, !is_idle)
            }
            Input::Propose { id, .. }
            | Input::Read { id }
            | Input::ChangeMembership { id, .. }
            | Input::Transfer { id, .. } => (None, Some(*id), true),
            Input::Campaign | Input::WriteFailed(_) => (None, None, true),
            Input::Persisted(_) | Input::Applied(_) | Input::SnapshotTaken { .. } | Input::Timeout => {
                (None, None, false)
            }
        };
        let current = message.filter(|message| message.term >= before.term);
        let current = current.map(|message| &message.body);
        let is_snapshot = matches!(current, Some(Body::InstallSnapshot { .. }));
        Self {
            message,
            current,
            request,
            hears_leader: is_snapshot || matches!(current, Some(Body::AppendEntries { .. })),
            wakes: before.quiet && is_busy,
            has_restored: is_snapshot && outputs.iter().any(|output| matches!(output, Output::Restore(_))),
        }
    }
}

/// Timers that are due fire in any turn, after the input. Times are in nanoseconds on the node's clock.
pub struct Turn<'a> {
    pub config: &'a Config,
    pub now: u64,
    pub input: &'a Input,
    /// The number of entries, if the input is an `AppendEntries`.
    pub entries: u64,
    pub before: &'a Status,
    pub after: &'a Status,
    /// The core after the turn.
    pub raft: &'a Raft,
    pub outputs: &'a [Output],
    /// The write among the outputs.
    pub persist: Option<&'a Persist>,
    pub kind: Kind<'a>,
    /// When the core wants its next turn.
    pub deadline: Option<u64>,
    /// When the node last heard from a leader before this turn.
    pub leader_heard: Option<u64>,
    pub reached: &'a RefCell<Vec<Sometimes>>,
}

impl Turn<'_> {
    pub fn led(&self) -> bool {
        self.before.role == Role::Leader
    }

    pub fn leads(&self) -> bool {
        self.after.role == Role::Leader
    }

    /// Returns the incoming message. A node whose write has failed hears none.
    pub fn message(&self) -> Option<&Message> {
        self.kind.message
    }

    /// Returns the body of the incoming message, unless its term is over.
    pub fn current(&self) -> Option<&Body> {
        self.kind.current
    }

    pub fn hears_leader(&self) -> bool {
        self.kind.hears_leader
    }

    /// Returns whether the node leads, or has promised a leader to wait for it.
    pub fn has_leader(&self) -> bool {
        self.led() || self.has_heard_leader_within(self.config.election_timeout_min)
    }

    /// Returns the leader to which the node refers clients.
    pub fn known_leader(&self) -> Option<NodeId> {
        self.before
            .leader
            .filter(|_| self.has_heard_leader_within(2 * self.config.election_timeout_max))
    }

    /// Returns whether the node may give up on the requests that wait for a leader's word.
    pub fn is_forsaken(&self) -> bool {
        !self.led() && !self.has_heard_leader_within(100 * self.config.election_timeout_max)
    }

    /// Returns whether a leader has just committed its removal from the members.
    pub fn has_left(&self) -> bool {
        let (index, members) = self.raft.configuration();
        let has_committed = self.before.term == self.after.term && index <= self.after.commit;
        self.led() && has_committed && !self.leads() && !members.contains(self.config.id)
    }

    fn has_heard_leader_within(&self, time: u64) -> bool {
        self.leader_heard.is_some_and(|heard| self.now - heard < time)
    }

    /// Returns whether the input must wake the node: it was quiet, and this is not part of going quiet.
    pub fn wakes(&self) -> bool {
        self.kind.wakes
    }

    /// Returns the id of the input, if it is a request that needs an answer.
    pub fn request(&self) -> Option<RequestId> {
        self.kind.request
    }

    /// Returns the messages that leave at once.
    pub fn sent(&self) -> impl Iterator<Item = &Message> {
        self.outputs.iter().filter_map(|output| match output {
            Output::Send(message) => Some(message),
            _ => None,
        })
    }

    /// Returns the messages that leave when the write is durable.
    pub fn held(&self) -> &[Message] {
        self.persist.map_or(&[], |persist| &persist.then)
    }

    /// Returns the messages that leave now or later.
    pub fn outgoing(&self) -> impl Iterator<Item = &Message> {
        self.sent().chain(self.held())
    }

    pub fn answers(&self) -> impl Iterator<Item = Answer> {
        self.outputs.iter().filter_map(|output| match output {
            Output::Answer(answer) => Some(*answer),
            _ => None,
        })
    }

    pub fn outcome(&self, id: RequestId) -> Option<Outcome> {
        self.answers()
            .find(|answer| answer.id == id)
            .map(|answer| answer.outcome)
    }

    /// Returns whether the node has installed a leader's snapshot.
    pub fn has_restored(&self) -> bool {
        self.kind.has_restored
    }

    /// Returns whether the entry at `index` is of the node's term.
    pub fn is_of_term(&self, index: u64) -> bool {
        self.raft.log().term(index) == Some(self.after.term)
    }

    /// Returns whether `time` is still to come, and the core has asked for a turn by then.
    pub fn awaits(&self, time: u64) -> bool {
        self.now < time && self.deadline.is_some_and(|deadline| deadline <= time)
    }

    pub fn reach_if(&self, holds: bool, situation: Sometimes) {
        if holds {
            reach(self.reached, situation);
        }
    }
}

/// Adds a situation unless it was reached before.
#[inline(never)]
pub fn reach(reached: &RefCell<Vec<Sometimes>>, situation: Sometimes) {
    let mut reached = reached.borrow_mut();
    if reached.iter().all(|known| known.name != situation.name) {
        reached.push(situation);
    }
}

/// Returns the write among the outputs of a turn. There is at most one.
pub fn persist(outputs: &[Output]) -> Option<&Persist> {
    outputs.iter().find_map(|output| match output {
        Output::Persist(persist) => Some(persist),
        _ => None,
    })
}

/// Returns whether a node is sure of its promises, and so may vote and campaign.
pub fn remembers(status: &Status) -> bool {
    !status.fenced && !status.amnesia
}
