//! Timing: election timeouts (paper, section 5.2), heartbeats, check-quorum (thesis, section 6.2), and quiescence.
//! Heartbeats are skipped when other messages serve the purpose, and back off when a follower does not answer.

use crate::io::Input;
use crate::leader::{Leader, Tenure};
use crate::message::Body;
use crate::progress::Progress;
use crate::raft::{Raft, RoleState};
use crate::random::Jitter;
use crate::server::Server;
use crate::types::{NodeId, Time};
use core::hint::cold_path;

/// For how many of the longest election timeouts a node without a leader waits to learn what became of its requests.
/// That is long, because a node that is only cut off will learn it. One that was removed meanwhile never will.
const TIMEOUTS_TO_GIVE_UP: u64 = 100;

/// Tracks when a server should campaign, and whether it believes that a leader is active.
#[derive(Clone, Debug)]
pub(crate) struct ElectionTimer {
    pub(crate) jitter: Jitter,
    /// When a server that does not lead starts an election.
    pub(crate) deadline: Time,
    /// How many elections in a row this node has started and not won.
    pub(crate) failed_elections: u32,
    /// When this node last heard from a leader.
    pub(crate) leader_heard: Option<Time>,
    /// When this node last stepped down, or else started.
    pub(crate) led_until: Time,
    /// Since when some write of term and vote has been in flight without a break, if one is.
    pub(crate) hard_state_awaited_since: Time,
    /// The group is idle: there are neither heartbeats nor elections until something happens.
    pub(crate) quiet: bool,
}

impl ElectionTimer {
    pub(crate) fn new(jitter: Jitter, now: Time, leader_heard: Option<Time>) -> Self {
        Self {
            jitter,
            deadline: now,
            failed_elections: 0,
            leader_heard,
            led_until: now,
            hard_state_awaited_since: now,
            quiet: false,
        }
    }
}

impl Server {
    /// Draws the next election timeout (section 5.2). A lower-priority node waits longer at first. Its extra delay
    /// halves with each election that it fails to win, so priorities never leave the cluster without a leader.
    #[inline]
    pub(crate) fn reset_election_timer(&mut self) {
        let (config, timer) = (&self.config, &mut self.timer);
        let (min, max) = (config.election_timeout_min, config.election_timeout_max);
        let timeout = mutate!(self, FixedElectionTimeout, timer.jitter.between(min, max) => min);
        let steps = u64::from(crate::Config::MAX_PRIORITY - config.priority);
        let delay = steps.saturating_mul(max) >> timer.failed_elections.min(63);
        timer.deadline = self.now.after(timeout).after(delay);
    }

    /// Returns whether this node may campaign: it is a voter and remembers all its promises. A voter that its own log
    /// removes may campaign until it knows that configuration to be committed, because it may be the only node whose
    /// log is good enough to win and commit the removal (thesis, section 4.2.2). It does not count its own vote in that
    /// case.
    #[inline(always)]
    pub(crate) fn may_campaign(&self) -> bool {
        let is_voter = self.storage.may_be_voter(self.committed.index);
        mutate!(self, LearnerCampaigns, is_voter => true) && self.storage.promises().are_known()
    }

    /// Returns whether this node has heard from a leader within the last `timeout`.
    fn has_heard_leader_within(&self, timeout: u64) -> bool {
        self.timer
            .leader_heard
            .is_some_and(|heard| self.now < heard.after(timeout))
    }

    /// Returns when a node that does not lead gives up on the requests that wait for a leader's word, if it has any.
    #[cold]
    fn give_up_deadline(&self) -> Option<Time> {
        let is_waiting = self.committed.has_undecided_proposals() || self.reads.wait_beyond(self.committed.index);
        let timer = &self.timer;
        let last_contact = timer.led_until.max(timer.leader_heard.unwrap_or_default());
        let patience = self.config.election_timeout_max.saturating_mul(TIMEOUTS_TO_GIVE_UP);
        // Only an election timeout looks at this deadline, so that no other input pays for it.
        is_waiting.then(|| last_contact.after(patience).max(timer.deadline))
    }

    /// Answers the requests that have waited too long for a leader's word.
    #[cold]
    fn give_up_if_due(&mut self) {
        if self.give_up_deadline().is_some_and(|deadline| deadline <= self.now) {
            self.give_up_undecided_proposals();
            self.give_up_undecided_reads();
        }
    }
}

impl Raft {
    /// Returns when the driver should pass [`Input::Timeout`], unless another input comes first. Returns `None` if no
    /// timer is running.
    #[must_use]
    #[inline(always)]
    pub fn next_deadline(&self) -> Option<Time> {
        let server = &self.server;
        if server.storage.has_failed() {
            cold_path();
            return None;
        }
        let of_role = match &self.role {
            // A quiet leader has committed its whole log, so none of its requests is undecided.
            _ if server.timer.quiet => server.give_up_deadline(),
            RoleState::Leader(leader) => leader.deadline(),
            _ if server.may_campaign() => Some(server.timer.deadline),
            _ => server.give_up_deadline(),
        };
        earlier(server.reads.deadline(), of_role)
    }

    /// Fires the timers that are due.
    #[inline]
    pub(crate) fn check_timers(&mut self) {
        if self.server.storage.has_failed() {
            return;
        }
        self.server.give_up_forwarded_reads();
        match &self.role {
            _ if self.server.timer.quiet => self.server.give_up_if_due(),
            RoleState::Leader(_) => {
                mutate!(self.server, TermBumpWithoutStepDown, self.lead(Leader::on_timer) => self.step_down_late());
            }
            _ if self.server.now >= self.server.timer.deadline => {
                self.server.give_up_if_due();
                if self.server.may_campaign() {
                    self.election_timeout();
                }
            }
            _ => {}
        }
    }

    /// Records a message from the leader of the current term.
    #[inline(always)]
    pub(crate) fn hear_leader(&mut self, leader: NodeId) {
        assert!(
            !matches!(self.role, RoleState::Leader(_)),
            "there is one leader in a term"
        );
        let is_known = matches!(self.role, RoleState::Follower { leader: known } if known == Some(leader));
        if mutate!(self.server, VoteClearedSameTerm, !is_known => true) {
            self.become_follower(self.term(), Some(leader));
        }
        self.server.timer.failed_elections = 0;
        self.server.reset_election_timer();
        self.server.timer.leader_heard = Some(self.server.now);
    }

    /// Returns a follower's leader, if known. A node without an election timer may not have noticed that it is gone, so
    /// a leader last heard from long ago does not count.
    pub(crate) fn known_leader(&self) -> Option<NodeId> {
        let server = &self.server;
        let is_current = server.has_heard_leader_within(server.config.election_timeout_max.saturating_mul(2));
        self.leader().filter(|_| is_current)
    }

    /// Returns whether this node is the leader, or has heard from one within the minimum election timeout.
    pub(crate) fn is_leader_alive(&self) -> bool {
        let timeout = self.server.config.election_timeout_min;
        let is_heard = self.server.has_heard_leader_within(timeout);
        let is_missed = mutate!(self.server, PreCandidateKeepsLeader, false => self.leader().is_some());
        matches!(self.role, RoleState::Leader(_))
            || mutate!(self.server, LeaseWithoutStickiness, is_heard => false)
            || is_missed
    }

    /// Thesis, section 4.2.3: while a leader is active, vote requests are ignored, unless the leader itself told the
    /// candidate to campaign. This keeps removed servers from disrupting its followers, and makes leases safe.
    pub(crate) fn ignores(&self, body: &Body) -> bool {
        let is_uncalled = matches!(body, Body::RequestVote { transfer: false, .. });
        mutate!(self.server, IgnoreHigherTermInReply, false => body.is_reply())
            || is_uncalled && self.server.config.check_quorum && self.is_leader_alive()
    }

    /// Wakes a quiet group on any input that is not part of quiescing. A leader then sends heartbeats immediately, and
    /// the others wait for them.
    #[inline]
    pub(crate) fn wake_for(&mut self, input: &Input) {
        mutate!(self.server, TimerResetByTraffic, () => self.reset_timer_for(input));
        let (is_idle, is_request) = match input {
            Input::Message(message) => {
                let is_idle = matches!(
                    message.body,
                    Body::AppendAccepted { .. } | Body::AppendEntries { quiesce: true, .. }
                );
                (is_idle, false)
            }
            Input::Persisted(_) | Input::Applied(_) | Input::SnapshotTaken { .. } | Input::Timeout => (true, false),
            _ => (false, true),
        };
        let is_woken = !is_idle && core::mem::take(&mut self.server.timer.quiet);
        if let RoleState::Leader(leader) = &mut self.role
            && (is_request || is_woken)
        {
            leader.busy_at = self.server.now;
        }
        if is_woken {
            cold_path();
            self.server.reset_election_timer();
            self.lead(Leader::wake);
            self.wake_leader_for(input);
        }
    }

    /// Lets a follower that a request has woken wake its leader too. It would otherwise time out on a leader that is
    /// only quiet, and the other followers, who have not heard that leader for as long, would elect it.
    ///
    /// Any request wakes a leader. This one is for a pre-vote in the current term, which changes nothing at its
    /// receiver, and whose grant no campaign counts.
    #[cold]
    fn wake_leader_for(&mut self, input: &Input) {
        let RoleState::Follower { leader: Some(leader) } = self.role else {
            return;
        };
        let is_needed = match input {
            Input::Propose { .. } | Input::ChangeMembership { .. } | Input::Transfer { .. } => true,
            // A read that is forwarded wakes the leader itself.
            Input::Read { .. } => self.known_leader().is_none(),
            _ => false,
        };
        if is_needed {
            let last = self.server.storage.last_durable();
            self.server.reply_after_hard_state(leader, Body::PreVote { last });
        }
    }

    /// Quiesces a follower along with its leader, if its whole log is committed.
    pub(crate) fn follow_into_quiet(&mut self, quiesce: bool) {
        let has_all = self.server.committed.index == self.server.storage.log().last_index();
        self.server.timer.quiet = quiesce && has_all && matches!(self.role, RoleState::Follower { .. });
    }
}

impl Leader {
    /// Returns the next deadline. A leader with followers ticks once per heartbeat interval, for all of them.
    #[inline]
    fn deadline(&self) -> Option<Time> {
        let tick = (!self.peers.is_empty()).then_some(self.tick_deadline);
        let transfer = self.transfer.as_ref().map(|transfer| transfer.deadline);
        earlier(tick, transfer)
    }

    #[inline(always)]
    pub(crate) fn on_timer(&mut self, server: &mut Server) -> Tenure {
        self.give_up_transfer_if_due(server);
        if server.now < self.tick_deadline {
            return Tenure::Continues;
        }
        let tenure = self.tick(server);
        if tenure == Tenure::Continues && !server.timer.quiet {
            self.send_due_heartbeats(server);
        }
        tenure
    }

    /// Handles the end of a heartbeat interval.
    #[inline(never)]
    fn tick(&mut self, server: &mut Server) -> Tenure {
        self.tick_deadline = server.now.after(server.config.heartbeat_interval);
        let needs_quorum = mutate!(server, NoCheckQuorum, server.config.check_quorum => false);
        if needs_quorum && (!self.hears_quorum(server) || self.should_make_way(server)) {
            return Tenure::Over;
        }
        self.begin_round(server);
        self.confirm_rounds(server);
        for peer in self.peers.change_all() {
            peer.tick(server.now, server.options);
        }
        if self.may_go_quiet(server) {
            for peer in self.peers.change_all() {
                server.send_heartbeat(peer, true);
            }
            server.timer.quiet = true;
        }
        Tenure::Continues
    }

    /// Whether a quorum has answered within the longest election timeout.
    fn hears_quorum(&self, server: &Server) -> bool {
        let heard = self.reached_by_quorum(server, server.now.0, |peer| peer.heard.0);
        server.now < Time(heard).after(server.config.election_timeout_max)
    }

    /// Section 5.2: heartbeats keep the others from starting elections. A follower that was recently sent another
    /// message needs none. A heartbeat due within a quarter of the interval is sent now; the rest wait for the next
    /// tick.
    #[inline(never)]
    fn send_due_heartbeats(&mut self, server: &mut Server) {
        let (interval, max) = (server.config.heartbeat_interval, server.config.max_heartbeat_interval());
        let soon = server.now.after(interval / 4);
        for peer in self.peers.change_all() {
            if peer.heartbeat_due(interval, max) <= soon {
                server.send_heartbeat(peer, false);
            }
        }
    }

    pub(crate) fn broadcast_heartbeat(&mut self, server: &mut Server) {
        for peer in self.peers.change_all() {
            server.send_heartbeat(peer, false);
        }
    }

    /// A group quiesces when it has been idle long enough and every member is responsive and has the whole log.
    fn may_go_quiet(&self, server: &Server) -> bool {
        let last_index = server.storage.log().last_index();
        let is_idle = |after| server.now >= self.busy_at.after(after);
        let is_settled = |peer: &Progress| {
            peer.match_index() == last_index && server.now < peer.heard.after(server.config.election_timeout_min)
        };
        server.config.quiesce_after.is_some_and(is_idle)
            && server.committed.index == last_index
            && self.rounds.pending() + server.reads.pending() == 0
            && self.transfer.is_none()
            && mutate!(server, QuietWithLaggards, self.peers.iter().all(is_settled) => self.peers.iter().any(is_settled))
    }

    /// Wakes a quiet group. No follower was expected to answer meanwhile, so all count as recently heard from.
    fn wake(&mut self, server: &mut Server) -> Tenure {
        for peer in self.peers.change_all() {
            peer.answered(server.now);
        }
        self.announce(server)
    }

    /// Starts a heartbeat interval by sending a heartbeat to every peer.
    pub(crate) fn announce(&mut self, server: &mut Server) -> Tenure {
        let tenure = self.tick(server);
        if tenure == Tenure::Continues {
            self.broadcast_heartbeat(server);
        }
        tenure
    }
}

#[inline]
fn earlier(a: Option<Time>, b: Option<Time>) -> Option<Time> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.min(b)),
        (one, other) => one.or(other),
    }
}
