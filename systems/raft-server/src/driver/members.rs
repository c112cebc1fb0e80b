//! Changes the members so that the cluster can go on with them (thesis, section 4.2.1).
//!
//! A configuration is in force as soon as it is in the log. If a majority of its voters is down or far behind, nothing
//! commits any more, not even a change back. So new voters are learners first, and the change waits for a majority.
//!
//! Each step follows from the configuration alone, so a request that is sent again, to any leader, goes on from there.

use super::Driver;
use crate::dialect::Dialect;
use crate::protocol::Response;
use crate::refusal::UnknownAddress;
use raft_core::replica::Request;
use raft_core::{Configuration, Machine, Members, NodeId, RequestId, Role, Time};
use std::collections::VecDeque;

/// How long a change waits for a node that does not answer, in nanoseconds.
const SILENCE_MAX: u64 = 5_000_000_000;

#[derive(Default)]
pub(super) struct Changes {
    /// Each with the time at which it came.
    queue: VecDeque<(RequestId, Members, Time)>,
    /// The change that is held up by silent nodes, with the first and the last time that it was.
    stalled: Option<(Members, Time, Time)>,
}

enum Step {
    AddLearners(Members),
    Wait,
    /// These must answer before the change can go on.
    WaitFor(Vec<NodeId>),
    Finish,
}

impl<M: Machine, L: Dialect<M>> Driver<M, L> {
    pub(super) fn queue_change(&mut self, id: RequestId, members: Members) -> Result<(), String> {
        if Configuration::default().towards(&members).is_none() {
            return Err("name 1 to 64 voters, and no node twice".to_owned());
        }
        let own = self.raft().config().id;
        let mut all = members.voters.iter().chain(&members.learners);
        if let Some(stranger) = all.find(|node| **node != own && !self.links.peers.knows(**node)) {
            return Err(UnknownAddress::of(*stranger).to_string());
        }
        self.changes.queue.push_back((id, members, self.now()));
        Ok(())
    }

    /// Takes the next step of the oldest change that somebody still waits for.
    pub(super) fn change_members(&mut self) {
        while let Some((id, members, asked)) = self.changes.queue.front().cloned() {
            let has_left = self.waiting.get(&id).is_none_or(|waiting| waiting.client.is_closed());
            if has_left || self.raft().role() != Role::Leader {
                self.changes.queue.pop_front();
                self.send_to_leader(id);
                continue;
            }
            match self.find_step(&members, asked) {
                Step::Wait => {}
                Step::WaitFor(silent) => self.give_up_if_due(members, &silent),
                Step::AddLearners(members) => {
                    // If the core refuses this, it is simply the next step again.
                    let own = self.next_request_id();
                    self.replica.request(self.now(), own, Request::Members(members));
                }
                Step::Finish => {
                    self.changes.queue.pop_front();
                    self.changes.stalled = None;
                    self.replica.request(self.now(), id, Request::Members(members));
                }
            }
            return;
        }
    }

    fn find_step(&self, wanted: &Members, asked: Time) -> Step {
        let raft = self.raft();
        let (index, current) = raft.configuration();
        if current.is_joint() || index > raft.commit_index() {
            return Step::Wait;
        }
        let new: Vec<NodeId> = wanted
            .voters
            .iter()
            .copied()
            .filter(|id| !current.is_voter(*id))
            .collect();
        if new.iter().any(|id| !current.contains(*id)) {
            let kept = current.learners.iter().filter(|id| !new.contains(id));
            return Step::AddLearners(Members {
                voters: current.voters.clone(),
                learners: kept.chain(&new).copied().collect(),
            });
        }
        let is_blocked_by =
            |nodes: &[NodeId]| 2 * nodes.len() >= wanted.voters.len() || nodes.iter().any(|id| new.contains(id));
        let mut silent = wanted.voters.clone();
        silent.retain(|id| !self.is_answering(*id));
        if is_blocked_by(&silent) {
            return Step::WaitFor(silent);
        }
        let mut unready = wanted.voters.clone();
        unready.retain(|id| silent.contains(id) || !self.is_ready_to_vote(*id, asked));
        if is_blocked_by(&unready) {
            return Step::Wait;
        }
        Step::Finish
    }

    /// Whether a member has caught up, and has answered since `asked`: it may have been stopped just before that.
    fn is_ready_to_vote(&self, node: NodeId, asked: Time) -> bool {
        let raft = self.raft();
        let Some(peer) = raft.peers().iter().find(|peer| peer.id == node) else {
            return node == raft.config().id;
        };
        // In a short log, even a node that has nothing is within the lag.
        let (configured, _) = raft.configuration();
        let needed = configured.max(raft.log().last_index().saturating_sub(raft.config().max_promotion_lag));
        peer.match_index() >= needed && self.heard.get(&node).is_some_and(|heard| *heard >= asked)
    }

    /// A client asks again and again on new connections, so the time is kept for the change and not for a request.
    fn give_up_if_due(&mut self, members: Members, silent: &[NodeId]) {
        let now = self.now();
        let stalled = self.changes.stalled.take();
        let stalled = stalled.filter(|(same, _, last)| *same == members && now < last.after(SILENCE_MAX / 2));
        let since = stalled.map_or(now, |(_, since, _)| since);
        if now < since.after(SILENCE_MAX) {
            self.changes.stalled = Some((members, since, now));
            return;
        }
        let names: Vec<String> = silent.iter().map(NodeId::to_string).collect();
        let why = format!(
            "the voters stay as they are, since no answer comes from {}: see `status`, and try again",
            names.join(" or ")
        );
        for (id, queued, asked) in std::mem::take(&mut self.changes.queue) {
            if queued == members {
                self.answer_plainly(id, Response::Refused(why.clone()));
            } else {
                self.changes.queue.push_back((id, queued, asked));
            }
        }
    }
}
