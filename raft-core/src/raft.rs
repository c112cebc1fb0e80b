//! The entry points of the core, and the rules for all servers (paper, figure 2). The rules for each kind of message
//! are in their own modules.

#[cfg(feature = "bugs")]
use crate::bugs::Memory;
use crate::bugs::Planted;
use crate::config::{Config, ConfigError};
use crate::election::Votes;
use crate::io::{Input, Output, Refusal};
use crate::leader::{Leader, Tenure};
use crate::message::{Body, Message, RequestStamp};
use crate::server::Server;
use crate::snapshot::Incoming;
use crate::types::{DurableState, EntryId, Index, NodeId, Payload, RequestId, Term, Time, WriteId};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::hint::cold_path;

/// The role of a server (paper, figure 4; pre-candidates are those of the thesis, section 9.6).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(rename_all = "kebab-case"))]
pub enum Role {
    /// Responds to leaders and candidates.
    Follower,
    /// Asks the others whether it could win an election. Its term is still the old one.
    PreCandidate,
    /// Asks for votes in a new term.
    Candidate,
    /// Replicates its log to the others.
    Leader,
}

/// A role and its role-specific state.
#[derive(Clone, Debug)]
pub(crate) enum RoleState {
    Follower {
        /// The leader of the current term, if known.
        leader: Option<NodeId>,
    },
    PreCandidate(Votes),
    Candidate(Votes),
    Leader(Box<Leader>),
}

/// A Raft server as a pure state machine.
///
/// It has four kinds of methods. **Input**: [`handle`](Self::handle) takes an event and the time on the node's clock.
/// If that clock goes backwards, time stands still for the core. **Output**: after each input, or after several
/// simultaneous ones, call [`poll_output`](Self::poll_output) until it returns `None`. Proposals that were handled
/// together share messages and a write. **Time**: when the clock reaches [`next_deadline`](Self::next_deadline), pass
/// [`Input::Timeout`]. All other methods are accessors, apart from [`reseed`](Self::reseed).
#[derive(Clone, Debug)]
pub struct Raft {
    pub(crate) role: RoleState,
    pub(crate) server: Server,
    #[cfg(feature = "bugs")]
    pub(crate) memory: Memory,
}

impl Raft {
    /// Starts a server from its durable state, or from [`DurableState::default`] if it has never run. It always starts
    /// as a follower, and knows only the entries in its snapshot to be committed. The driver's state machine starts
    /// from the same snapshot. If a crash has cut a write short, the node's first [`Output::Persist`] completes it.
    ///
    /// # Errors
    /// If `config` is invalid (see [`Config::validate`]).
    ///
    /// # Panics
    /// If `durable` has lost what no crash may lose: its entries have a gap or begin after its snapshot ends, or their
    /// terms decrease.
    pub fn restore(config: Config, durable: DurableState, now: Time) -> Result<Self, ConfigError> {
        Self::restore_planted(config, durable, now, Planted::default())
    }

    pub(crate) fn restore_planted(
        config: Config,
        durable: DurableState,
        now: Time,
        planted: Planted,
    ) -> Result<Self, ConfigError> {
        config.validate()?;
        Ok(Self {
            role: RoleState::Follower { leader: None },
            server: Server::restore(config, durable, now, planted),
            #[cfg(feature = "bugs")]
            memory: Memory::default(),
        })
    }

    /// Processes one input at `now` on the node's clock. Fetch the resulting outputs with
    /// [`poll_output`](Self::poll_output).
    pub fn handle(&mut self, now: Time, input: Input) {
        self.server.now = self.server.now.max(now);
        if self.server.is_cut_off_from(&input) {
            return;
        }
        if matches!(&input, Input::Message(message) if message.to != self.server.config.id) {
            return;
        }
        self.wake_for(&input);
        match input {
            Input::Message(message) => self.receive(message),
            Input::Propose { id, payload } => {
                self.ask_leader(id, |leader, server| leader.propose(server, id, payload));
            }
            Input::Read { id } => self.read(id),
            Input::ChangeMembership { id, members } => {
                self.ask_leader(id, |leader, server| leader.change_membership(server, id, &members));
            }
            Input::Transfer { id, to } => {
                self.ask_leader(id, |leader, server| leader.transfer_leadership(server, id, to));
            }
            Input::Campaign => self.campaign_by_order(),
            Input::Persisted(id) => self.persisted(id),
            Input::WriteFailed(id) => {
                mutate!(self.server, IgnoreWriteError, self.write_failed(id) => self.persisted(id));
            }
            Input::Applied(index) => self.applied(index),
            Input::SnapshotTaken { index, data } => self.snapshot_taken(index, data),
            Input::Timeout => {}
        }
        mutate!(self.server, RemovedLeaderQuitsEarly, () => self.quit_if_removed());
        self.check_timers();
    }

    /// Returns the next action for the driver. After each [`handle`](Self::handle), call this until it returns `None`.
    #[inline]
    pub fn poll_output(&mut self) -> Option<Output> {
        if self.server.outbox.is_empty() {
            self.flush();
        }
        self.server.outbox.pop(self.server.committed.applied)
    }

    /// Replaces the contents of `outputs` with everything that [`poll_output`](Self::poll_output) would return. The
    /// core and the caller swap buffers, so no output is copied.
    #[inline(always)]
    pub fn poll_outputs(&mut self, outputs: &mut Vec<Output>) {
        self.flush();
        self.server.outbox.take_all(outputs, self.server.committed.applied);
    }

    /// Builds the write and the appends for everything that has changed since the last call.
    #[inline(always)]
    fn flush(&mut self) {
        let server = &mut self.server;
        if server.storage.has_failed() {
            return;
        }
        while server.storage.is_write_due() {
            server.write();
        }
        if let RoleState::Leader(leader) = &mut self.role {
            leader.send_appends(server);
        }
    }

    /// Applies the rules for all servers (figure 2), and then the rule for this kind of message.
    fn receive(&mut self, message: Message) {
        let Message { from, term, body, .. } = message;
        if term > self.term() && self.ignores(&body) {
            return;
        }
        mutate!(self.server, TermBumpWithoutStepDown, () => if self.puts_off_stepping_down(from, term, &body) {
            return;
        });
        // Pre-votes are asked for, and granted, in a term that has not begun.
        let is_prospective = matches!(body, Body::PreVote { .. } | Body::PreVoteReply { granted: true });
        if term > self.term() && !is_prospective {
            self.become_follower(term, None);
        }
        let is_stale = mutate!(self.server, StaleVoteRespCounted | AcceptStaleTermAppend,
            term < self.term() => term < self.term() && !self.takes_stale(&body));
        if is_stale {
            cold_path();
            return self.server.answer_stale(from, &body);
        }
        match body {
            Body::PreVote { last } => self.on_pre_vote(from, term, last),
            Body::PreVoteReply { granted } => self.on_pre_vote_reply(from, term, granted),
            Body::RequestVote { last, transfer } => self.on_request_vote(from, last, transfer),
            Body::VoteReply { granted } => self.on_vote_reply(from, granted),
            Body::AppendEntries {
                prev,
                entries,
                commit,
                quiesce,
                stamp,
            } => {
                self.hear_leader(from);
                self.server.reads.leader_round = stamp.round;
                let stamp = self.server.storage.promises().echo(stamp);
                self.server.on_append_entries(from, prev, entries, commit, stamp);
                self.follow_into_quiet(quiesce);
            }
            Body::AppendAccepted {
                match_index,
                amnesia,
                stamp,
            } => self.lead(|leader, server| leader.on_append_accepted(server, from, match_index, amnesia, stamp)),
            Body::AppendRejected {
                prev_index,
                hint,
                lost,
                stamp,
            } => self.lead(|leader, server| leader.on_append_rejected(server, from, prev_index, hint, lost, stamp)),
            Body::InstallSnapshot {
                last,
                configuration,
                offset,
                total,
                chunk,
                stamp,
            } => {
                self.hear_leader(from);
                let stamp = self.server.storage.promises().echo(stamp);
                let expected = Incoming::expected(term, last, *configuration, total);
                mutate!(self.server, SnapshotChunksJoined, () => self.join_snapshots(term));
                self.server.on_install_snapshot(from, expected, offset, &chunk, stamp);
            }
            Body::SnapshotProgress { last, received, stamp } => {
                self.lead(|leader, server| leader.on_snapshot_progress(server, from, last, received, stamp));
            }
            Body::TimeoutNow => self.on_timeout_now(),
            Body::ReadIndex { read } => self.on_read_index(from, read),
            Body::ReadIndexReply { read, index } => self.server.on_read_index_reply(read, index),
        }
    }

    /// Becomes a follower in `term`, which is the current term or a later one. Drops the state of the previous role.
    #[cold]
    pub(crate) fn become_follower(&mut self, term: Term, leader: Option<NodeId>) {
        let is_deposed = term > self.term();
        self.server.storage.adopt_term(term);
        let former = core::mem::replace(&mut self.role, RoleState::Follower { leader });
        if let RoleState::Leader(former) = former {
            mutate!(self.server, LateProgressReset, () => self.memory.peers = former.peers.to_vec());
            self.server.reset_election_timer();
            self.server.timer.led_until = self.server.now;
            former.step_down(&mut self.server, is_deposed, leader);
        }
    }

    /// Runs `act` if this server is the leader, and steps down if that ends its tenure.
    #[inline(always)]
    pub(crate) fn lead<T: Into<Tenure>>(&mut self, act: impl FnOnce(&mut Leader, &mut Server) -> T) {
        if let RoleState::Leader(leader) = &mut self.role
            && act(leader, &mut self.server).into() == Tenure::Over
        {
            self.become_follower(self.term(), None);
        }
    }

    /// Runs `request` if this server is the leader, and refuses `id` otherwise.
    fn ask_leader(&mut self, id: RequestId, request: impl FnOnce(&mut Leader, &mut Server)) {
        if let RoleState::Leader(leader) = &mut self.role {
            return request(leader, &mut self.server);
        }
        let leader = self.known_leader();
        self.server.refuse(id, Refusal::NotLeader { leader });
    }

    /// Handles the completion of write `id` and all earlier writes.
    fn persisted(&mut self, id: WriteId) {
        if self.server.storage.written(id) {
            // The node was cut off by a failed write. Give it time to hear from its leader.
            self.server.reset_election_timer();
        }
        self.count_own_vote_if_durable();
        let tail = self.server.config.snapshot_tail;
        if let Some(due) = self.server.storage.take_due_compaction(id, tail) {
            self.compact(due);
        }
        mutate!(self.server, SingleVoterNeverCommits, self.lead(Leader::advance_commit) => ());
    }

    /// Compacts the log up to the entry `due`, except for what a leader keeps for its followers.
    #[cold]
    fn compact(&mut self, due: Index) {
        let server = &mut self.server;
        let start = match &mut self.role {
            RoleState::Leader(leader) if server.options.keep_entries_for_followers => {
                leader.limit_compaction(server, due)
            }
            _ => due,
        };
        server.storage.compact(start);
    }

    /// Handles the failure of write `id`. The node now behaves as if partitioned (see `promises`): queued messages are
    /// dropped, while pending writes and entries to apply are kept.
    fn write_failed(&mut self, id: WriteId) {
        self.server.storage.write_failed(id);
        self.become_follower(self.term(), None);
        self.server.outbox.drop_messages();
        self.server.give_up_proposals();
        self.server.refuse_reads(Refusal::StorageFailed);
    }

    /// Records that the state machine has applied all entries up to `index`.
    fn applied(&mut self, index: Index) {
        let bytes = self.server.applied(index);
        self.lead(|leader, _| leader.no_longer_uncommitted(bytes));
    }

    /// Handles a snapshot of the state machine as of `index`.
    #[cold]
    fn snapshot_taken(&mut self, index: Index, data: Payload) {
        self.server.snapshot_taken(index, data);
        // A driver that reports in batches may not have said yet that it got this far.
        let committed = &self.server.committed;
        if committed.applied < index && index <= committed.handed_out {
            self.applied(index);
        }
    }
}

impl Server {
    /// After a failed write, refuses requests and ignores all other inputs except those from the disk and the state
    /// machine. Returns whether `input` was consumed.
    #[inline(always)]
    fn is_cut_off_from(&mut self, input: &Input) -> bool {
        if !self.storage.has_failed() {
            return false;
        }
        cold_path();
        match input {
            Input::Propose { id, .. }
            | Input::Read { id }
            | Input::ChangeMembership { id, .. }
            | Input::Transfer { id, .. } => self.refuse(*id, Refusal::StorageFailed),
            Input::Message(_) | Input::Campaign | Input::Timeout => {}
            Input::Persisted(_) | Input::WriteFailed(_) | Input::Applied(_) | Input::SnapshotTaken { .. } => {
                return false;
            }
        }
        true
    }

    /// Answers a request from an earlier term with the current term. A reply from an earlier term needs no answer.
    ///
    /// The sender may be leading the current term by now, with the same round and session numbers. The rejection
    /// carries no stamp, so that it cannot be mistaken for a reply to one of those.
    fn answer_stale(&mut self, from: NodeId, request: &Body) {
        let rejection = |prev_index| Body::AppendRejected {
            prev_index,
            hint: EntryId::default(),
            lost: false,
            stamp: RequestStamp::default(),
        };
        let reply = match *request {
            Body::PreVote { .. } => {
                mutate!(self, PreVoteLowTermDropped, Body::PreVoteReply { granted: false } => return)
            }
            Body::RequestVote { .. } => Body::VoteReply { granted: false },
            Body::AppendEntries { prev, .. } => rejection(prev.index),
            Body::InstallSnapshot { last, .. } => rejection(last.index),
            Body::ReadIndex { read } => Body::ReadIndexReply { read, index: None },
            _ => return,
        };
        self.reply_after_hard_state(from, reply);
    }
}
