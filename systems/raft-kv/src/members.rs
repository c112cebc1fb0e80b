//! Observes a leader's replication: how long each member went without a message, and the progress that the leader
//! records for it. This module decides when to report; the checkers decide what is allowed.

use checker::properties::Observation;
use raft_core::{Body, Message, NodeId, Progress, ProgressState, Raft, RequestStamp, Role, Term};
use std::hint::cold_path;

/// The members of one leadership.
#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    term: Term,
    known: Vec<Member>,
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
    /// Reports what is overdue or new about this member, whose progress is `peer`.
    #[inline(never)]
    fn report(&mut self, peer: &Progress, turn: &Turn<'_>, tell: &mut impl FnMut(Observation<'static>)) {
        let Turn { raft, clock, .. } = *turn;
        let member = node_index(peer.id);
        let silence = clock - self.sent;
        if silence > raft.config().heartbeat_interval && !raft.is_quiet() {
            cold_path();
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
        if let Some(member) = self.known.iter_mut().find(|member| member.id == message.to) {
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
        let known = |peer: &&Progress| peer.id == message.from && peer.session() == stamp.session;
        if message.term == raft.term()
            && let Some(peer) = raft.peers().iter().find(known)
            && let Some(member) = self.known.iter_mut().find(|member| member.id == message.from)
        {
            member.answered = Some(clock);
            member.heard = clock;
            self.refusal = Refusal::of(message, peer);
        }
    }

    /// Reports on each member after all outputs of an input were executed.
    pub(super) fn acted(&mut self, raft: &Raft, clock: u64, mut tell: impl FnMut(Observation<'static>)) {
        let refusal = self.refusal.take();
        if raft.role() != Role::Leader {
            return;
        }
        if self.term != raft.term() {
            cold_path();
            *self = Self {
                term: raft.term(),
                ..Self::default()
            };
        }
        let woke = std::mem::replace(&mut self.quiet, raft.is_quiet()) && !raft.is_quiet();
        let peers = raft.peers();
        if peers.len() != self.known.len() {
            self.follow(peers, clock);
        }
        let turn = Turn {
            raft,
            clock,
            woke,
            refusal,
        };
        let is_ordinary = !woke && refusal.is_none();
        // Most inputs concern one member at most, so all that the others cost is this comparison.
        let sent_since = clock.saturating_sub(raft.config().heartbeat_interval);
        let heard_since = clock.saturating_sub(raft.config().election_timeout_max);
        for (place, peer) in peers.iter().enumerate() {
            if self.known[place].id != peer.id {
                self.follow(peers, clock);
            }
            let member = &mut self.known[place];
            let is_timely = member.sent >= sent_since && member.heard >= heard_since;
            if !(is_ordinary && is_timely && member.reported == Some(PeerProgress::of(peer))) {
                member.report(peer, &turn, &mut tell);
            }
        }
        let (commit, last_index) = (raft.commit_index(), raft.log().last_index());
        if commit != self.accounted && commit == last_index && raft.status().applied == commit {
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
            })
        };
        self.known = peers.iter().map(member).collect();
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
