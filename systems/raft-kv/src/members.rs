//! Observes a leader's replication: how long each member went without a message, and the progress that the leader
//! records for it. This module decides when to report; the checkers decide what is allowed.

use checker::properties::Observation;
use raft_core::{Body, Config, Message, NodeId, Progress, ProgressState, Raft, RequestStamp, Role, Term};
use std::hint::cold_path;

/// The members of one leadership.
#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    term: Term,
    /// In the order of the core's peers.
    known: Vec<Member>,
    /// Each member's place in `known`, by its number.
    places: Vec<Option<usize>>,
    /// The group was quiet when the leader acted last.
    quiet: bool,
    /// The commit index at which the uncommitted bytes were last reported.
    accounted: u64,
    /// The refusal that the leader is dealing with.
    refusal: Option<Refusal>,
}

/// A member's rejection of an append.
#[derive(Clone, Copy, Debug)]
struct Refusal {
    from: NodeId,
    acquaintance: u64,
    prev_index: u64,
}

impl Refusal {
    /// Returns the rejection in `message`, unless newer progress of `peer` contradicts it.
    fn of(message: &Message, peer: &Progress) -> Option<Self> {
        let Body::AppendRejected { prev_index, stamp, .. } = message.body else {
            return None;
        };
        let may_be = match peer.state() {
            ProgressState::Probe { .. } => prev_index < peer.next_index(),
            ProgressState::Replicate => true,
            ProgressState::Snapshot { .. } => false,
        };
        (may_be && prev_index > peer.match_index()).then_some(Self {
            from: message.from,
            acquaintance: stamp.session,
            prev_index,
        })
    }
}

#[derive(Clone, Copy, Debug)]
struct Member {
    id: NodeId,
    /// The local time of the last message to the member, or of its addition.
    sent: u64,
    /// The local time of its answer to that message, if any.
    answered: Option<u64>,
    /// The local time of its last answer, or of its addition.
    heard: u64,
    reported: Option<PeerProgress>,
    /// Before this local time there is nothing to report, unless the member's progress changes. It may be too early.
    next_look: u64,
}

/// What the reports on all members after one input have in common.
struct Turn<'a> {
    raft: &'a Raft,
    clock: u64,
    /// The group was quiet before the input, and is not any more.
    woke: bool,
    refusal: Option<Refusal>,
}

impl Member {
    /// Returns the last local time at which the leader need not have sent this member anything more.
    fn find_send_deadline(&self, config: &Config) -> u64 {
        let interval = config.heartbeat_interval;
        // Heartbeats may back off, but not for as long as an election timeout, and not once the member has answered.
        let backed_off = interval.max(config.election_timeout_min.saturating_sub(1));
        let after_answer = self.answered.map_or(u64::MAX, |at| at.saturating_add(interval));
        self.sent.saturating_add(backed_off).min(after_answer)
    }

    /// Reports what is overdue or new about this member, whose progress is `peer`.
    #[inline(never)]
    fn report(&mut self, peer: &Progress, turn: &Turn<'_>, tell: &mut impl FnMut(Observation<'static>)) {
        let Turn { raft, clock, .. } = *turn;
        let member = node_index(peer.id);
        let send_deadline = self.find_send_deadline(raft.config());
        if clock > send_deadline && !raft.is_quiet() {
            cold_path();
            let silence = clock - self.sent;
            let answered = self.answered.map(|at| clock - at);
            tell(Observation::MemberSilent {
                member,
                silence,
                answered,
            });
        }
        let progress = PeerProgress::of(peer);
        let is_new_session = self
            .reported
            .is_some_and(|reported| reported.acquaintance != progress.acquaintance);
        // The member had nothing to answer until now.
        if turn.woke || is_new_session {
            cold_path();
            self.heard = clock;
        }
        let unheard = clock - self.heard;
        if unheard > raft.config().election_timeout_max && !raft.is_quiet() {
            tell(Observation::MemberUnheard { member, unheard, clock });
        }
        if let Some(refusal) = turn.refusal
            && refusal.from == peer.id
            && refusal.acquaintance == progress.acquaintance
        {
            cold_path();
            tell(Observation::MemberRefused {
                member,
                acquaintance: progress.acquaintance,
                prev_index: refusal.prev_index,
                match_index: progress.match_index,
                next_index: progress.next_index,
            });
        }
        if self.reported.is_none_or(|reported| progress.is_news_after(&reported)) {
            tell(observation(peer.id, progress));
        }
        self.reported = Some(progress);
        let hear_deadline = self.heard.saturating_add(raft.config().election_timeout_max);
        self.next_look = send_deadline.min(hear_deadline).saturating_add(1);
    }
}

/// The fields of a leader's [`Progress`] that the checkers see.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct PeerProgress {
    acquaintance: u64,
    match_index: u64,
    next_index: u64,
    messages: u64,
    bytes: u64,
}

impl PeerProgress {
    fn of(peer: &Progress) -> Self {
        let (messages, bytes) = peer.in_flight();
        Self {
            acquaintance: peer.session(),
            match_index: peer.match_index(),
            next_index: peer.next_index(),
            messages: messages as u64,
            bytes: bytes as u64,
        }
    }

    /// Returns whether the change since `before` is worth reporting. A window that only fills is not.
    fn is_news_after(&self, before: &Self) -> bool {
        (self.acquaintance, self.match_index) != (before.acquaintance, before.match_index)
            || self.next_index < before.next_index
            || (self.messages == 0 && self != before)
    }
}

impl Members {
    /// A message leaves a leader at `clock`.
    pub(super) fn sent(&mut self, message: &Message, clock: u64) {
        if !matches!(message.body, Body::AppendEntries { .. } | Body::InstallSnapshot { .. }) {
            return;
        }
        if let Some(place) = self.find_place(message.to) {
            let member = &mut self.known[place];
            member.sent = clock;
            member.answered = None;
        }
    }

    /// A message reaches the node at `clock`, which may be a member's answer to a leader.
    pub(super) fn received(&mut self, message: &Message, raft: &Raft, clock: u64) {
        let stamp: RequestStamp = match message.body {
            Body::AppendAccepted { stamp, .. }
            | Body::AppendRejected { stamp, .. }
            | Body::SnapshotProgress { stamp, .. } => stamp,
            _ => return,
        };
        if message.term == raft.term()
            && let Some(place) = self.find_place(message.from)
            && let Some(peer) = raft.peers().get(place)
            && peer.id == message.from
            && peer.session() == stamp.session
        {
            let member = &mut self.known[place];
            member.next_look = 0;
            member.answered = Some(clock);
            member.heard = clock;
            self.refusal = Refusal::of(message, peer);
        }
    }

    #[inline(always)]
    fn find_place(&self, id: NodeId) -> Option<usize> {
        *self.places.get(id.0 as usize)?
    }

    /// Reports on each member after all outputs of an input were executed.
    #[inline(always)]
    pub(super) fn acted(&mut self, raft: &mut Raft, clock: u64, tell: impl FnMut(Observation<'static>)) {
        if raft.role() == Role::Leader {
            self.acted_as_leader(raft, clock, tell);
        } else {
            self.refusal = None;
        }
    }

    #[inline(never)]
    fn acted_as_leader(&mut self, raft: &mut Raft, clock: u64, mut tell: impl FnMut(Observation<'static>)) {
        let refusal = self.refusal.take();
        if self.term != raft.term() {
            cold_path();
            *self = Self {
                term: raft.term(),
                ..Self::default()
            };
        }
        let woke = std::mem::replace(&mut self.quiet, raft.is_quiet()) && !raft.is_quiet();
        let changed = raft.take_changed_peers();
        let peers = raft.peers();
        if peers.len() != self.known.len() {
            self.follow(peers, clock);
        }
        // Waking concerns every member, whether or not its progress has changed.
        for place in if woke { 0..peers.len() } else { changed } {
            if self.known[place].id != peers[place].id {
                self.follow(peers, clock);
            }
            self.known[place].next_look = 0;
        }
        let turn = Turn {
            raft,
            clock,
            woke,
            refusal,
        };
        // Most inputs concern one member at most, so all that the others cost is this comparison.
        for (member, peer) in self.known.iter_mut().zip(peers) {
            if clock >= member.next_look {
                member.report(peer, &turn, &mut tell);
            }
        }
        let (commit, last_index) = (raft.commit_index(), raft.log().last_index());
        if commit != self.accounted && commit == last_index && raft.applied_index() == commit {
            self.accounted = commit;
            tell(Observation::Uncommitted {
                bytes: raft.uncommitted_bytes() as u64,
            });
        }
    }

    /// The members that the leader has not heard for `timeout`, at `clock`.
    pub(super) fn lost(&self, clock: u64, timeout: u64) -> impl Iterator<Item = u32> {
        let lost = move |member: &&Member| clock - member.heard >= timeout;
        self.known.iter().filter(lost).map(|member| node_index(member.id))
    }

    /// Keeps one member for each of the `peers`, in their order. A new one counts as just sent to and heard from.
    #[cold]
    fn follow(&mut self, peers: &[Progress], clock: u64) {
        let member = |peer: &Progress| {
            let known = self.known.iter().find(|member| member.id == peer.id);
            known.copied().unwrap_or(Member {
                id: peer.id,
                sent: clock,
                answered: None,
                heard: clock,
                reported: None,
                next_look: 0,
            })
        };
        self.known = peers.iter().map(member).collect();
        let numbers = peers.iter().map(|peer| peer.id.0 as usize + 1).max();
        self.places = vec![None; numbers.unwrap_or(0)];
        for (place, peer) in peers.iter().enumerate() {
            self.places[peer.id.0 as usize] = Some(place);
        }
    }
}

fn observation(member: NodeId, progress: PeerProgress) -> Observation<'static> {
    let PeerProgress {
        acquaintance,
        match_index,
        next_index,
        messages,
        bytes,
    } = progress;
    Observation::MemberProgress {
        member: node_index(member),
        acquaintance,
        match_index,
        next_index,
        messages,
        bytes,
    }
}

/// The number of a node in the world.
pub(super) fn node_index(id: NodeId) -> u32 {
    u32::try_from(id.0).expect("nodes are numbered from 0 by the world")
}
