//! What the core's features are for, counted when it comes about. A feature that has quietly died breaks no property:
//! nothing is wrong, and nothing is gained. So scenarios that switch one on name here what it must bring.

use raft_core::{Body, Message, Outcome, Output, Progress, Raft, RequestId, Role, Term};
use squall::situations::Sometimes;

pub(super) const TRANSFERRED: Sometimes = Sometimes {
    name: "transfer-succeeded",
    about: "a node that its leader had told to take over became leader",
};
pub(super) const CAMPAIGNED: Sometimes = Sometimes {
    name: "campaigned-by-order",
    about: "a node stood for election because an operator had told it to",
};
pub(super) const QUIET: Sometimes = Sometimes {
    name: "group-quiet",
    about: "an idle group went quiet: its leader sends no heartbeats any more",
};
pub(super) const WOKEN: Sometimes = Sometimes {
    name: "group-woken",
    about: "a node of a quiet group woke up",
};
pub(super) const READ_BY_LEASE: Sometimes = Sometimes {
    name: "read-by-lease",
    about: "a leader answered a read at once, by its lease (counted once in a node's life)",
};
pub(super) const FOLLOWER_READ: Sometimes = Sometimes {
    name: "read-by-follower",
    about: "a node that does not lead answered a read (counted once in a node's life)",
};
pub(super) const BATCHED: Sometimes = Sometimes {
    name: "entries-batched",
    about: "a leader sent several entries in one message (counted once in a node's life)",
};
pub(super) const WINDOW_FILLED: Sometimes = Sometimes {
    name: "window-filled",
    about: "as many messages with entries were under way to a follower as may be (counted once in a node's life)",
};
pub(super) const COMPACTED: Sometimes = Sometimes {
    name: "log-compacted",
    about: "a node gave up entries for which its snapshot stands",
};

/// What a node has to remember to notice them.
#[derive(Clone, Debug, Default)]
pub(super) struct Benefits {
    /// The term of the leader that has told the node to take over.
    told_to_take_over: Option<Term>,
    /// An operator has just told the node to stand for election.
    told_to_campaign: bool,
    /// The read that has just been asked.
    asked: Option<RequestId>,
    was_quiet: bool,
    /// The last entry that the log does not hold any more.
    start: u64,
    has_read_by_lease: bool,
    has_read_as_follower: bool,
    has_batched: bool,
    has_filled_window: bool,
}

impl Benefits {
    /// The node starts with this core.
    pub(super) fn booted(&mut self, raft: &Raft) {
        self.start = raft.log().start().index;
    }

    /// A message of no earlier term than the node's has arrived.
    pub(super) fn received(&mut self, message: &Message) {
        if matches!(message.body, Body::TimeoutNow) {
            self.told_to_take_over = Some(message.term);
        }
    }

    /// The core is about to be told to stand for election.
    pub(super) fn campaign_asked(&mut self) {
        self.told_to_campaign = true;
    }

    /// The core is about to be asked for a read.
    pub(super) fn read_asked(&mut self, id: RequestId) {
        self.asked = Some(id);
    }

    /// A message leaves the node.
    pub(super) fn sent(&mut self, message: &Message) -> Option<Sometimes> {
        let is_batch = matches!(&message.body, Body::AppendEntries { entries, .. } if entries.len() > 1);
        first(&mut self.has_batched, is_batch).then_some(BATCHED)
    }

    /// The core has handled an input and said `outputs`; until then its role was `before`.
    pub(super) fn handled(&mut self, raft: &Raft, outputs: &[Output], before: Role, mut tell: impl FnMut(Sometimes)) {
        let (role, term) = (raft.role(), raft.term());
        let mut tell_if = |holds: bool, sometimes| {
            if holds {
                tell(sometimes);
            }
        };
        let ordered = std::mem::take(&mut self.told_to_campaign);
        tell_if(ordered && before == Role::Follower && role != before, CAMPAIGNED);
        if let Some(leader) = self.told_to_take_over.filter(|leader| term > *leader) {
            tell_if(role == Role::Leader && term == leader + 1, TRANSFERRED);
            let is_over = term > leader + 1 || matches!(role, Role::Leader | Role::Follower);
            self.told_to_take_over = Some(leader).filter(|_| !is_over);
        }
        let was_quiet = std::mem::replace(&mut self.was_quiet, raft.is_quiet());
        tell_if(!was_quiet && self.was_quiet && role == Role::Leader, QUIET);
        tell_if(was_quiet && !self.was_quiet, WOKEN);
        let asked = self.asked.take();
        let reads = outputs.iter().filter_map(|output| match output {
            Output::Answer(answer) if matches!(answer.outcome, Outcome::Readable { .. }) => Some(answer.id),
            _ => None,
        });
        let reads: Vec<RequestId> = reads.collect();
        let as_follower = !reads.is_empty() && role != Role::Leader;
        tell_if(first(&mut self.has_read_as_follower, as_follower), FOLLOWER_READ);
        let by_lease = asked.is_some()
            && role == Role::Leader
            && raft.lease_until().is_some()
            && raft.configuration().1.voters.len() > 1
            && reads.iter().any(|id| Some(*id) == asked);
        tell_if(first(&mut self.has_read_by_lease, by_lease), READ_BY_LEASE);
        if !self.has_filled_window && role == Role::Leader {
            let is_full = |peer: &Progress| peer.in_flight().0 >= raft.config().max_inflight;
            let is_filled = raft.peers().iter().any(is_full);
            tell_if(first(&mut self.has_filled_window, is_filled), WINDOW_FILLED);
        }
        let start = std::mem::replace(&mut self.start, raft.log().start().index);
        let installs = outputs.iter().any(|output| matches!(output, Output::Restore(_)));
        tell_if(self.start > start && !installs, COMPACTED);
    }
}

/// Whether something holds that has not been told; then it has been.
fn first(told: &mut bool, holds: bool) -> bool {
    let is_first = holds && !*told;
    *told |= holds;
    is_first
}
