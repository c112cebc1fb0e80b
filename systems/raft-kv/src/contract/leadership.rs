//! A leader commits what a quorum has acknowledged, at once (Raft section 5.3). It sends a heartbeat when one is due
//! and not otherwise ([`raft_core::Config::heartbeat_interval`]), and lets go of a removed member once that member
//! knows (thesis, section 4.2.2). The account of its followers also serves the other clauses.

use super::super::benefits;
use super::flow::Flow;
use super::{Turn, Verdict};
use raft_core::{Body, Index, Input, Message, NodeId, Progress, RequestStamp};
use std::collections::VecDeque;

/// The number of unanswered rounds for which a lease is demanded. A leader need not remember all.
const ROUNDS_MAX: usize = 16;
/// The most unanswered rounds that a leader may remember.
const ROUNDS_KEPT_MAX: usize = 64;

#[derive(Clone, Debug, Default)]
pub struct Leadership {
    pub followers: Vec<Follower>,
    /// The end of the heartbeat interval.
    tick_at: u64,
    /// The latest round.
    pub round: u64,
    /// With leases: the unanswered rounds, and when each began.
    begun: VecDeque<(u64, u64)>,
    /// Whether a heartbeat interval began in this turn.
    pub has_ticked: bool,
    /// Whether a round other than that interval's began in this turn.
    pub has_begun_round: bool,
    /// The round that a quorum has answered, if the leader had to count in this turn.
    pub answered: Option<u64>,
    /// When that round began, if it extends the lease.
    pub confirmed_at: Option<u64>,
}

/// One replication session.
#[derive(Clone, Debug)]
pub struct Follower {
    id: NodeId,
    session: u64,
    pub flow: Flow,
    has_amnesia: bool,
    round: u64,
    pub heard_at: u64,
    sent_at: u64,
    /// The number of heartbeats since its last reply.
    unanswered: u32,
    /// The highest commit index that it can have taken from a request.
    commit_told: Index,
    /// Whether the session began in this turn.
    is_new: bool,
    /// Whether the session ended in this turn.
    is_over: bool,
}

impl Leadership {
    /// Returns the last entry that a follower has acknowledged, or 0 if its word does not count.
    pub fn vouched_for(&self, id: NodeId) -> Index {
        self.follower(id)
            .filter(|follower| !follower.has_amnesia)
            .map_or(0, |follower| follower.flow.acknowledged)
    }

    fn follower(&self, id: NodeId) -> Option<&Follower> {
        self.followers.iter().rfind(|follower| follower.id == id)
    }

    #[inline]
    pub fn check(&mut self, turn: &Turn<'_>) -> Verdict {
        if !turn.leads() {
            return if turn.led() { self.step_down(turn) } else { Ok(()) };
        }
        self.followers.retain(|follower| !follower.is_over);
        self.count_rounds(turn)?;
        let reply = turn.message().and_then(|message| self.in_session(turn, message));
        let has_progressed = reply.is_some_and(|(message, _, at)| self.followers[at].replied(turn, &message.body));
        self.follow_sessions(turn)?;
        let is_news = reply.is_some_and(|(message, stamp, _)| self.round_answered(message.from, stamp.round));
        let is_settled = turn.before.configuration_index == turn.after.configuration_index;
        self.count_answers(turn, is_settled && (is_news || self.has_ticked));
        if is_settled && (has_progressed || matches!(turn.input, Input::Persisted(_))) {
            self.check_commit(turn)?;
        }
        Ok(())
    }

    /// A leader that commits its own removal tells the others before it leaves. One that has lost its quorum sends no
    /// more heartbeats, which would put off the next election.
    #[cold]
    fn step_down(&mut self, turn: &Turn<'_>) -> Verdict {
        let Turn { before, after, .. } = turn;
        *self = Self::default();
        require!(
            !matches!(turn.input, Input::Timeout) || turn.sent().all(|sent| request_stamp(sent).is_none()),
            "heartbeat-needless",
            "sends heartbeats as it steps down"
        );
        if after.term == before.term
            && !after.voter
            && after.configuration_index <= after.commit
            && after.commit > before.commit
        {
            let tells =
                |sent: &Message| matches!(sent.body, Body::AppendEntries { commit, .. } if commit == after.commit);
            require!(
                turn.sent().any(tells),
                "removal-not-announced",
                "leaves without telling anyone that its removal is committed"
            );
            let hands_over = turn.sent().any(|sent| sent.body == Body::TimeoutNow);
            require!(
                hands_over || !turn.raft.options().hand_over_on_removal,
                "no-successor",
                "leaves without telling a voter to take over"
            );
        }
        Ok(())
    }

    fn count_rounds(&mut self, turn: &Turn<'_>) -> Verdict {
        self.has_ticked = !turn.led() || turn.wakes() || !turn.before.quiet && turn.now >= self.tick_at;
        if self.has_ticked {
            self.tick_at = turn.now + turn.config.heartbeat_interval;
            let kept = turn.raft.rounds_pending();
            require!(
                kept <= ROUNDS_KEPT_MAX,
                "rounds-unbounded",
                "remembers {kept} unanswered rounds"
            );
        }
        let rests = turn.after.quiet || turn.raft.peers().is_empty();
        require!(
            rests || turn.awaits(self.tick_at),
            "no-heartbeat-timer",
            "has no timer for its next heartbeat"
        );
        let least = std::mem::replace(&mut self.round, turn.raft.round()) + u64::from(self.has_ticked);
        require!(
            self.round >= least,
            "old-round",
            "begins a heartbeat interval without a new round"
        );
        self.has_begun_round = self.round > least;
        if turn.config.lease_drift_ppm.is_some() && (self.has_ticked || self.has_begun_round) {
            self.begun.drain(..self.begun.len().saturating_sub(ROUNDS_MAX));
            self.begun.push_back((self.round, turn.now));
        }
        Ok(())
    }

    /// Returns a reply with its stamp and its follower's position, if it belongs to a current session.
    fn in_session<'m>(&self, turn: &Turn<'_>, message: &'m Message) -> Option<(&'m Message, RequestStamp, usize)> {
        let (Body::AppendAccepted { stamp, .. }
        | Body::AppendRejected { stamp, .. }
        | Body::SnapshotProgress { stamp, .. }) = message.body
        else {
            return None;
        };
        let at = self
            .followers
            .iter()
            .position(|follower| (follower.id, follower.session) == (message.from, stamp.session))?;
        (message.term == turn.after.term).then_some((message, stamp, at))
    }

    fn round_answered(&mut self, from: NodeId, round: u64) -> bool {
        let follower = self.followers.iter_mut().rfind(|follower| follower.id == from);
        follower
            .filter(|follower| follower.round < round)
            .map(|follower| follower.round = round)
            .is_some()
    }

    /// Checks each session, including those that begin or end.
    fn follow_sessions(&mut self, turn: &Turn<'_>) -> Verdict {
        self.followers.iter_mut().for_each(|follower| follower.is_over = true);
        for (place, peer) in turn.raft.peers().iter().enumerate() {
            let is_peer = |follower: &Follower| (follower.id, follower.session) == (peer.id, peer.session());
            // The two lists are usually in the same order.
            let known = match self.followers.get(place) {
                Some(follower) if is_peer(follower) => Some(place),
                _ => self.followers.iter().position(is_peer),
            };
            let at = known.unwrap_or_else(|| {
                self.followers.push(Follower::new(peer, turn.now));
                self.followers.len() - 1
            });
            let follower = &mut self.followers[at];
            (follower.is_new, follower.is_over) = (known.is_none(), false);
            follower.check(turn, peer, self.has_ticked, self.has_begun_round)?;
        }
        for follower in self.followers.iter().filter(|follower| follower.is_over) {
            let has_lost = matches!(turn.current(), Some(&Body::AppendRejected { lost: true, .. }))
                && follower.flow.acknowledged > 0;
            require!(
                has_lost || follower.has_left(turn),
                "follower-dropped",
                "forgets n{}, which has neither lost data nor learnt of a removal",
                follower.id.0
            );
        }
        Ok(())
    }

    /// Returns the largest value that a quorum has reached, given the leader's `own`.
    fn by_quorum(turn: &Turn<'_>, own: u64, of: impl Fn(NodeId) -> u64) -> u64 {
        turn.raft
            .configuration()
            .1
            .reached(|id| if id == turn.config.id { own } else { of(id) })
    }

    fn count_answers(&mut self, turn: &Turn<'_>, must_count: bool) {
        let round = |id| self.follower(id).map_or(0, |follower| follower.round);
        let matters = turn.after.reads_pending > 0 || !self.begun.is_empty();
        self.answered = (must_count && matters).then(|| Self::by_quorum(turn, self.round, round));
        self.confirmed_at = None;
        while let Some((_, began)) = self.begun.pop_front_if(|(round, _)| Some(*round) <= self.answered) {
            self.confirmed_at = Some(began);
        }
    }

    fn check_commit(&self, turn: &Turn<'_>) -> Verdict {
        let (before, commit) = (turn.before.commit, turn.after.commit);
        if before < turn.after.last_index {
            let held = Self::by_quorum(turn, turn.after.durable_index, |id| self.vouched_for(id));
            require!(
                commit >= held || !turn.is_of_term(held),
                "commit-late",
                "has committed only up to entry {commit}, although a quorum holds entry {held}"
            );
            require!(
                commit <= held.max(before),
                "commit-early",
                "has committed entry {commit}, although a quorum vouches only for entry {held}"
            );
        }
        let left = self
            .followers
            .iter()
            .find(|follower| !follower.is_over && follower.has_left(turn));
        require!(
            left.is_none(),
            "former-member-kept",
            "goes on replicating to {}, which knows of its removal",
            super::words::name_nodes(left.map(|follower| follower.id))
        );
        Ok(())
    }
}

impl Follower {
    fn new(peer: &Progress, now: u64) -> Self {
        Self {
            id: peer.id,
            session: peer.session(),
            flow: Flow::default(),
            has_amnesia: false,
            round: 0,
            heard_at: now,
            sent_at: now,
            unanswered: 0,
            commit_told: 0,
            is_new: true,
            is_over: false,
        }
    }

    /// Returns whether the follower has what it needs for the group to go quiet.
    pub fn is_settled(&self, turn: &Turn<'_>) -> bool {
        self.is_over
            || self.flow.acknowledged == turn.after.last_index
                && turn.now - self.heard_at < turn.config.election_timeout_min
    }

    fn has_left(&self, turn: &Turn<'_>) -> bool {
        let (index, active) = turn.raft.configuration();
        !active.contains(self.id) && index <= turn.after.commit.min(self.flow.acknowledged)
    }

    /// Records a reply, and returns whether it acknowledges new entries.
    fn replied(&mut self, turn: &Turn<'_>, reply: &Body) -> bool {
        (self.heard_at, self.unanswered) = (turn.now, 0);
        self.has_amnesia |= matches!(reply, Body::AppendAccepted { amnesia: true, .. });
        self.flow.replied(turn, reply)
    }

    fn check(&mut self, turn: &Turn<'_>, peer: &Progress, has_ticked: bool, has_begun_round: bool) -> Verdict {
        if turn.wakes() {
            (self.heard_at, self.unanswered) = (turn.now, 0);
        }
        let is_due = has_ticked && self.is_heartbeat_due(turn);
        self.flow.begin_turn(turn, peer, has_ticked)?;
        let mut heartbeats = 0;
        let is_in_session = |sent: &&Message| {
            sent.to == peer.id && request_stamp(sent).is_some_and(|stamp| stamp.session == peer.session())
        };
        let commit_due = if turn.raft.options().announce_commits {
            turn.after.commit.min(self.flow.acknowledged)
        } else {
            0
        };
        let has_news = self.commit_told < commit_due;
        for sent in turn.sent().filter(is_in_session) {
            self.sent_at = turn.now;
            if let Body::AppendEntries {
                prev, entries, commit, ..
            } = &sent.body
            {
                let verified = prev.index + entries.len() as Index;
                self.commit_told = self.commit_told.max(verified.min(*commit));
            }
            match &sent.body {
                Body::AppendEntries { entries, .. } if entries.is_empty() => heartbeats += 1,
                body => self.flow.sent(turn, peer.id, body)?,
            }
        }
        // A reply that wakes the leader comes after the heartbeat with which it wakes.
        let is_answered = turn.wakes() && self.flow.has_replied;
        self.unanswered += heartbeats - u32::from(is_answered && heartbeats > 0);
        let is_for_all = has_begun_round || turn.wakes() || turn.after.quiet && !turn.before.quiet;
        let is_needed = !turn.led() || !self.is_new && (is_due || is_for_all);
        require!(
            heartbeats > 0 || !is_needed,
            "heartbeat-missing",
            "sends n{} no heartbeat although one is due",
            self.id.0
        );
        require!(
            self.commit_told >= commit_due,
            "commit-not-announced",
            "does not tell n{} that entry {commit_due} is committed",
            self.id.0
        );
        require!(
            heartbeats == 0 || is_needed || is_for_all || has_news,
            "heartbeat-needless",
            "sends n{} a heartbeat before it is due",
            self.id.0
        );
        if has_ticked && heartbeats == 0 && !self.is_new {
            let backs_off = turn.now - self.sent_at >= turn.config.heartbeat_interval;
            turn.reach_if(backs_off, benefits::HEARTBEAT_BACKED_OFF);
            turn.reach_if(!backs_off, benefits::HEARTBEAT_SAVED);
        }
        self.flow.end_turn(turn, peer)
    }

    fn is_heartbeat_due(&self, turn: &Turn<'_>) -> bool {
        let interval = turn.config.heartbeat_interval;
        let doubled = interval.saturating_mul(2u64.saturating_pow(self.unanswered.saturating_sub(1)));
        turn.now - self.sent_at + interval / 4 >= doubled.min(turn.config.election_timeout_min / 2).max(interval)
    }
}

fn request_stamp(message: &Message) -> Option<RequestStamp> {
    match message.body {
        Body::AppendEntries { stamp, .. } | Body::InstallSnapshot { stamp, .. } => Some(stamp),
        _ => None,
    }
}
