//! Detects the [`Cue`]s of a run, from what the engine sees of any system. `trigger` decides what follows from them.
//!
//! A cue is an event that a fault can wait for, such as a restart or a message of some kind.
//!
//! A kind is rare while it makes up at most a sixteenth of the run's messages, as votes and snapshot chunks do. A
//! message that is lost or cut off as it is sent gives no cue.

use simulator::{CutId, Departure, NodeId};
use squall_scenario::scenario::{Cue, Kinds};

/// A kind is rare while at most one message in this many has been of it.
const RARE: u64 = 16;

/// One occurrence of a cue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sign {
    pub cue: Cue,
    /// The node that is observed.
    pub node: NodeId,
    /// For a cue about messages, the kind of this one.
    pub kind: Option<&'static str>,
}

/// Returns whether two kinds of message are equal. They are constants, so equal ones nearly always have one address.
#[inline]
pub(super) fn is_same_kind(one: &str, other: &str) -> bool {
    std::ptr::eq(one, other) || one == other
}

/// The messages of one kind.
#[derive(Clone, Debug)]
struct KindCount {
    kind: &'static str,
    sent: u64,
    /// The wanted cues that such a message can be.
    cues: Vec<Cue>,
}

impl KindCount {
    fn new(kind: &'static str, wanted: &[Cue]) -> Self {
        let mut cues = Vec::new();
        // A cue may ask for any message, for this kind by name, or for any rare kind.
        for kinds in [Kinds::Any, Kinds::Named(kind), Kinds::Rare] {
            for cue in [Cue::Sent(kinds), Cue::Incoming(kinds)] {
                if wanted.contains(&cue) {
                    cues.push(cue);
                }
            }
        }
        Self { kind, sent: 0, cues }
    }
}

/// Turns a run's steps into signs.
#[derive(Clone, Debug)]
pub(crate) struct CueWatcher {
    /// The cues that a fault waits for. No other yields a sign.
    wanted: Vec<Cue>,
    signs: Vec<Sign>,
    /// The number of messages so far, by kind and in all.
    counts: Vec<KindCount>,
    total: u64,
    /// For each node, whether it considered itself the primary after its last step.
    leads: Vec<bool>,
    /// For each node, how often its disk had lost durable data when it last started.
    losses: Vec<u64>,
    /// The highest epoch that any node has had.
    epoch: u64,
    /// The holds that have not caught a message yet, with their targets.
    empty_holds: Vec<(CutId, NodeId)>,
    /// How many faults had had an effect when those holds were last looked at. `None` if a hold has begun since.
    effective_at_last_look: Option<usize>,
}

impl CueWatcher {
    /// Returns a watcher for `nodes` nodes, or `None` if nothing is wanted.
    pub(crate) fn new(wanted: Vec<Cue>, nodes: u16) -> Option<Self> {
        (!wanted.is_empty()).then(|| Self {
            wanted,
            signs: Vec::new(),
            counts: Vec::new(),
            total: 0,
            leads: vec![false; nodes.into()],
            losses: vec![0; nodes.into()],
            epoch: 0,
            empty_holds: Vec::new(),
            effective_at_last_look: None,
        })
    }

    /// Returns whether a fault waits for a message.
    pub(crate) fn wants_messages(&self) -> bool {
        self.wanted
            .iter()
            .any(|cue| matches!(cue, Cue::Sent(_) | Cue::Incoming(_)))
    }

    /// Returns the signs of this step, in order.
    #[inline]
    pub(crate) fn signs(&self) -> &[Sign] {
        &self.signs
    }

    /// Forgets the signs of this step.
    #[inline]
    pub(crate) fn end_step(&mut self) {
        self.signs.clear();
    }

    /// Records that a cue has occurred, if a fault waits for it.
    #[inline(never)]
    fn signal(&mut self, cue: Cue, node: NodeId) {
        if self.wanted.contains(&cue) {
            self.add(Sign { cue, node, kind: None });
        }
    }

    fn add(&mut self, sign: Sign) {
        // The signs are forgotten after each step, so a broadcast counts once for its sender.
        if !self.signs.contains(&sign) {
            self.signs.push(sign);
        }
    }

    /// Counts a message that has left a node, and signals the cues about it for its sender and its receiver.
    pub(crate) fn note_departure(&mut self, departure: Departure) {
        let Departure { from, to, kind, .. } = departure;
        let known = self.counts.iter().position(|count| is_same_kind(count.kind, kind));
        let place = known.unwrap_or_else(|| {
            self.counts.push(KindCount::new(kind, &self.wanted));
            self.counts.len() - 1
        });
        self.counts[place].sent += 1;
        self.total += 1;
        let is_rare = self.counts[place].sent * RARE <= self.total;
        for index in 0..self.counts[place].cues.len() {
            let cue = self.counts[place].cues[index];
            let node = match cue {
                Cue::Sent(Kinds::Rare) | Cue::Incoming(Kinds::Rare) if !is_rare => continue,
                Cue::Sent(_) => from,
                _ => to,
            };
            let kind = Some(kind);
            self.add(Sign { cue, node, kind });
        }
    }

    /// Notes where a node stands after its step. A node that is down does not lead.
    #[inline]
    pub(crate) fn note_standing(&mut self, node: NodeId, leads: bool, epoch: u64) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.signal(Cue::NewEpoch, node);
        }
        let led = std::mem::replace(&mut self.leads[node.index()], leads);
        if leads && !led {
            self.signal(Cue::NewLeader, node);
        }
    }

    /// Notes that a client has learnt from `node` that its update has succeeded.
    pub(crate) fn note_answer(&mut self, node: NodeId) {
        if self.leads[node.index()] {
            self.signal(Cue::Answered, node);
        }
    }

    /// Notes that a node seems to have begun an election.
    pub(crate) fn note_candidate(&mut self, node: NodeId) {
        self.signal(Cue::Candidate, node);
    }

    /// Notes the restart of a node whose disk has lost durable data `losses` times in all.
    pub(crate) fn note_restart(&mut self, node: NodeId, losses: u64) {
        self.signal(Cue::Restarted, node);
        if std::mem::replace(&mut self.losses[node.index()], losses) != losses {
            self.signal(Cue::Damaged, node);
        }
    }

    pub(crate) fn note_hold(&mut self, id: CutId, node: NodeId) {
        self.empty_holds.push((id, node));
        self.effective_at_last_look = None;
    }

    pub(crate) fn note_release(&mut self, id: CutId) {
        self.empty_holds.retain(|(other, _)| *other != id);
    }

    /// Looks for holds that have caught their first message, which is not a step of its own. There is none unless
    /// the number of `effective` faults has grown.
    pub(crate) fn find_catches(&mut self, effective: usize, has_caught: impl Fn(CutId) -> bool) {
        if self.effective_at_last_look == Some(effective) {
            return;
        }
        self.effective_at_last_look = Some(effective);
        while let Some(place) = self.empty_holds.iter().position(|(id, _)| has_caught(*id)) {
            let (_, node) = self.empty_holds.remove(place);
            self.signal(Cue::Held, node);
        }
    }
}
