//! Linearizable reads (thesis, section 6.4). A leader confirms them by a round of heartbeats or from its lease; any
//! other node asks the leader for the index that it must have applied before it reads.

use crate::io::{Outcome, Refusal};
use crate::leader::Leader;
use crate::message::Body;
use crate::raft::{Raft, RoleState};
use crate::random::Jitter;
use crate::rounds::Reader;
use crate::server::Server;
use crate::state_hash::ago;
use crate::types::{Index, NodeId, RequestId, Time};
use alloc::collections::VecDeque;
use core::hash::{Hash, Hasher};
use core::hint::cold_path;

/// Pending reads from this node's clients that outlive a change of role.
#[derive(Clone, Debug)]
pub(crate) struct Reads {
    /// Confirmed reads, each with the index that must be applied first. Indexes never decrease.
    confirmed: VecDeque<(Index, RequestId)>,
    /// Reads forwarded to a leader, oldest first.
    forwarded: VecDeque<Forwarded>,
    /// Counts the forwarded reads, from a number that the seed decides.
    last_forwarded: u64,
    /// Whether an earlier start of this node may have counted from the same number.
    may_repeat: bool,
    /// The round of the last `AppendEntries` that this node has heard.
    pub(crate) leader_round: u64,
}

/// A read that was forwarded to a leader.
#[derive(Clone, Copy, Debug)]
struct Forwarded {
    /// The number that identifies the read in the leader's reply.
    read: u64,
    id: RequestId,
    /// When the read is refused if no reply has arrived.
    deadline: Time,
}

impl Reads {
    /// Creates an empty queue that counts forwarded reads from `number`, as an earlier start may have if `may_repeat`.
    pub(crate) fn named_after(number: u64, may_repeat: bool) -> Self {
        Self {
            confirmed: VecDeque::new(),
            forwarded: VecDeque::new(),
            last_forwarded: number,
            may_repeat,
            leader_round: 0,
        }
    }

    /// Returns the number of unanswered reads.
    pub(crate) fn pending(&self) -> usize {
        self.confirmed.len() + self.forwarded.len()
    }

    /// Records that read `id` may be answered once `index` is applied.
    pub(crate) fn confirm(&mut self, index: Index, id: RequestId) {
        let at = self.confirmed.partition_point(|(earlier, _)| *earlier <= index);
        self.confirmed.insert(at, (index, id));
    }

    /// Returns the next read whose read index is at most `applied`, along with that index.
    fn next_readable(&mut self, applied: Index) -> Option<(Index, RequestId)> {
        self.confirmed.pop_front_if(|(index, _)| *index <= applied)
    }

    /// Returns whether a confirmed read waits for an entry after `index`.
    pub(crate) fn wait_beyond(&self, index: Index) -> bool {
        self.confirmed.back().is_some_and(|(awaited, _)| *awaited > index)
    }

    /// Returns when the oldest forwarded read times out.
    pub(crate) fn deadline(&self) -> Option<Time> {
        self.forwarded.front().map(|forwarded| forwarded.deadline)
    }

    /// Records a forwarded read and returns its number.
    fn forward(&mut self, id: RequestId, deadline: Time) -> u64 {
        self.last_forwarded = self.last_forwarded.wrapping_add(1);
        let mut read = self.last_forwarded;
        if self.may_repeat {
            // A late reply to a read from before the restart has a stale index, so this read needs another number. The
            // disk does not count restarts. But the clock, the request's id or the leader's round will differ: the
            // leader began a new round to confirm that earlier read.
            for part in [deadline.0, id.0, self.leader_round] {
                read = Jitter::mix(read, part);
            }
        }
        self.forwarded.push_back(Forwarded { read, id, deadline });
        read
    }

    /// Removes a forwarded read and returns its request id, if it is still pending.
    fn take_forwarded(&mut self, read: u64) -> Option<RequestId> {
        let at = self.forwarded.iter().position(|forwarded| forwarded.read == read)?;
        self.forwarded.remove(at).map(|forwarded| forwarded.id)
    }
}

impl Reads {
    /// See `state_hash`.
    pub(crate) fn distinguish<H: Hasher>(&self, now: Time, state: &mut H) {
        let Self {
            confirmed,
            forwarded,
            last_forwarded,
            may_repeat: _,
            leader_round: _,
        } = self;
        (confirmed, last_forwarded).hash(state);
        for Forwarded { read, id, deadline } in forwarded {
            (read, id, ago(*deadline, now)).hash(state);
        }
    }
}

impl Raft {
    /// Declares that no earlier start of this node had its [`Config::seed`](crate::Config::seed). The seed alone then
    /// numbers the reads that it forwards, and not the clock too. Only a simulation needs this, to repeat runs that
    /// were recorded with such numbers.
    #[must_use]
    pub fn with_fresh_seed(mut self) -> Self {
        self.server.reads.may_repeat = false;
        self
    }

    /// Handles a read from one of this node's clients.
    pub(crate) fn read(&mut self, id: RequestId) {
        if let RoleState::Leader(leader) = &mut self.role {
            return leader.read(&mut self.server, id);
        }
        mutate!(self.server, LocalFollowerRead, () => return self.server.read_locally(id));
        match self.known_leader() {
            Some(leader) => {
                let deadline = self.server.now.after(self.server.config.election_timeout_max);
                let read = self.server.reads.forward(id, deadline);
                self.server.reply_after_hard_state(leader, Body::ReadIndex { read });
            }
            None => self.server.refuse(id, Refusal::NotLeader { leader: None }),
        }
    }

    /// Handles a read forwarded by another node.
    pub(crate) fn on_read_index(&mut self, from: NodeId, read: u64) {
        match &mut self.role {
            RoleState::Leader(leader) => leader.confirm_read(&mut self.server, Reader::Node { id: from, read }),
            _ => {
                let refusal = Body::ReadIndexReply { read, index: None };
                self.server.reply_after_hard_state(from, refusal);
            }
        }
    }

    /// Returns the time until which this leader may serve reads locally, or `None` if it has no lease.
    #[must_use]
    #[inline]
    pub fn lease_until(&self) -> Option<Time> {
        match &self.role {
            RoleState::Leader(leader) => leader.lease_until(&self.server),
            _ => None,
        }
    }
}

impl Leader {
    fn read(&mut self, server: &mut Server, id: RequestId) {
        mutate!(server, LocalLeaderRead, () => return server.read_locally(id));
        let has_lease = self.lease_until(server).is_some_and(|until| server.now < until);
        if has_lease && Self::may_confirm_reads(server) {
            server.reads.confirm(server.committed.index, id);
            return server.answer_reads();
        }
        self.confirm_read(server, Reader::Client(id));
    }

    fn confirm_read(&mut self, server: &mut Server, reader: Reader) {
        self.rounds.arrived(reader);
        self.start_round_if_due(server);
    }

    /// Reads may be confirmed only once an entry of the leader's own term is committed. Before that, its commit index
    /// may be behind what earlier leaders have answered.
    fn may_confirm_reads(server: &Server) -> bool {
        mutate!(server, ReadIndexWithoutTermCommit | ReadIndexByTermParity,
            server.has_committed_in_term() => server.seems_to_have_committed_in_term())
    }

    /// Starts a round if reads are waiting for one.
    pub(crate) fn start_round_if_due(&mut self, server: &mut Server) {
        if self.rounds.is_due() && Self::may_confirm_reads(server) {
            self.begin_round(server);
            self.rounds.join(server.stamp.round, server.committed.index);
            self.broadcast_heartbeat(server);
            self.confirm_rounds(server);
        }
    }

    pub(crate) fn begin_round(&mut self, server: &mut Server) {
        server.stamp.round += 1;
        self.rounds.begin(server.stamp.round, server.now);
    }

    /// Records that the follower at `place` has replied, positively or not, to a request stamped with `round`.
    pub(crate) fn round_answered(&mut self, server: &mut Server, place: usize, round: u64) {
        if self.peers[place].round < round {
            self.peers.change(place).round = round;
            self.confirm_rounds(server);
        }
    }

    /// Confirms the reads whose round a quorum has answered by now.
    pub(crate) fn confirm_rounds(&mut self, server: &mut Server) {
        // Half of the replies to a round come after its quorum, and need no count.
        if let Some(oldest) = self.rounds.oldest_awaited()
            && !self.is_short_of_quorum(server, |peer| peer.round >= oldest)
        {
            self.count_answers_to_rounds(server);
        }
        server.answer_reads();
        self.start_round_if_due(server);
    }

    fn count_answers_to_rounds(&mut self, server: &mut Server) {
        let round = mutate!(server, ReadQuorumMinusOne,
            self.reached_by_quorum(server, server.stamp.round, |peer| peer.round) => self.round_of_too_few(server));
        let (confirmed, index) = mutate!(server, LeaseFromAckTime,
            self.rounds.answered(round) => self.rounds.answered_at(round, server.now));
        for reader in confirmed {
            match reader {
                Reader::Client(id) => server.reads.confirm(index, id),
                Reader::Node { id, read } => {
                    let index = Some(index);
                    server.send(id, Body::ReadIndexReply { read, index });
                }
            }
        }
    }

    /// Returns the end of the lease (section 6.4.1). It is measured from the *start* of the latest round that a quorum
    /// has acknowledged. Each member's promise not to elect another leader runs from its reply, which came later.
    #[inline]
    fn lease_until(&self, server: &Server) -> Option<Time> {
        // Most nodes take no leases, and a driver may ask after every input.
        server.config.lease_drift_ppm?;
        self.find_end_of_lease(server)
    }

    fn find_end_of_lease(&self, server: &Server) -> Option<Time> {
        let config = &server.config;
        let duration = mutate!(server, LeaseIgnoresDrift,
            config.lease_duration() => config.lease_drift_ppm.and(Some(config.election_timeout_min)))?;
        let confirmed_at = self.rounds.confirmed_at.filter(|_| !self.lease_revoked)?;
        Some(confirmed_at.after(duration))
    }
}

impl Server {
    /// Handles the reply to a forwarded read. `index` is `None` if the sender is no longer the leader.
    pub(crate) fn on_read_index_reply(&mut self, read: u64, index: Option<Index>) {
        let Some(id) = self.reads.take_forwarded(read) else {
            return;
        };
        match index {
            Some(index) => {
                self.reads.confirm(index, id);
                self.answer_reads();
            }
            None => self.refuse(id, Refusal::NotLeader { leader: None }),
        }
    }

    /// Answers the confirmed reads whose read index has been applied.
    #[inline]
    pub(crate) fn answer_reads(&mut self) {
        let applied = mutate!(self, ReadBeforeApplied, self.committed.applied => self.committed.index);
        while let Some((index, id)) = self.reads.next_readable(applied) {
            self.answer(id, Outcome::Readable { index });
        }
    }

    /// Refuses forwarded reads that have timed out.
    #[inline]
    pub(crate) fn give_up_forwarded_reads(&mut self) {
        let now = self.now;
        while let Some(read) = self.reads.forwarded.pop_front_if(|read| read.deadline <= now) {
            cold_path();
            mutate!(self, ForwardedReadForgotten, self.refuse(read.id, Refusal::NoAnswer) => ());
        }
    }

    /// Refuses the confirmed reads that wait for entries which this node does not know to be committed.
    pub(crate) fn give_up_undecided_reads(&mut self) {
        let commit = self.committed.index;
        while let Some((_, id)) = self.reads.confirmed.pop_back_if(|(index, _)| *index > commit) {
            self.refuse(id, Refusal::NoAnswer);
        }
    }

    /// Refuses every pending read.
    pub(crate) fn refuse_reads(&mut self, refusal: Refusal) {
        while let Some(read) = self.reads.forwarded.pop_front() {
            self.refuse(read.id, refusal);
        }
        while let Some((_, id)) = self.reads.next_readable(Index::MAX) {
            self.refuse(id, refusal);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;

    #[test]
    fn reads_of_one_index_are_answered_in_the_order_in_which_they_were_confirmed() {
        let mut reads = Reads::named_after(0, false);
        for (index, id) in [(5, 1), (7, 2), (5, 3), (6, 4), (5, 5)] {
            reads.confirm(index, RequestId(id));
        }
        let answered: Vec<u64> = core::iter::from_fn(|| reads.next_readable(7))
            .map(|(_, id)| id.0)
            .collect();
        assert_eq!(answered, [1, 3, 5, 4, 2]);
    }

    #[test]
    fn thesis_6_4_a_read_waits_until_its_index_is_applied() {
        let mut reads = Reads::named_after(0, false);
        reads.confirm(5, RequestId(1));
        assert_eq!(reads.next_readable(4), None);
        assert_eq!(reads.next_readable(5), Some((5, RequestId(1))));
    }
}
