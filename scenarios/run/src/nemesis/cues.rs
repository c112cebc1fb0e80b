//! Detects the [`Cue`]s of a run, from what the engine sees of any system. `trigger` decides what follows from them.
//!
//! A cue is an event that a fault can wait for, such as a restart or a message of some kind.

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

/// Turns a run's steps into signs.
#[derive(Clone, Debug)]
pub(crate) struct CueWatcher {
    /// The cues that a fault waits for. No other yields a sign.
    wanted: Vec<Cue>,
    signs: Vec<Sign>,
    /// The number of messages so far, by kind and in all.
    counts: Vec<(&'static str, u64)>,
    total: u64,
    /// For each node, whether it considered itself the primary after its last step.
    leads: Vec<bool>,
    /// For each node, how often its disk had lost durable data when it last started.
    losses: Vec<u64>,
    /// The highest epoch that any node has had.
    epoch: u64,
    /// The holds that have not caught a message yet, with their targets.
    empty_holds: Vec<(CutId, NodeId)>,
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
        })
    }

    /// Removes and returns the signs so far, in order.
    pub(crate) fn take(&mut self) -> Vec<Sign> {
        std::mem::take(&mut self.signs)
    }

    /// Records that a cue has occurred, if a fault waits for it.
    fn signal(&mut self, cue: Cue, node: NodeId, kind: Option<&'static str>) {
        let sign = Sign { cue, node, kind };
        // The signs are taken after each step, so a broadcast counts once for its sender.
        if self.wanted.contains(&cue) && !self.signs.contains(&sign) {
            self.signs.push(sign);
        }
    }

    /// Counts a message that has left a node, and signals the cues about it for its sender and its receiver.
    pub(crate) fn note_departure(&mut self, departure: Departure) {
        let Departure { from, to, kind, .. } = departure;
        let known = self.counts.iter().position(|(other, _)| *other == kind);
        let place = known.unwrap_or_else(|| {
            self.counts.push((kind, 0));
            self.counts.len() - 1
        });
        self.counts[place].1 += 1;
        self.total += 1;
        // A cue may ask for any message, for this kind by name, or for any rare kind.
        let rare = (self.counts[place].1 * RARE <= self.total).then_some(Kinds::Rare);
        for kinds in [Kinds::Any, Kinds::Named(kind)].into_iter().chain(rare) {
            self.signal(Cue::Sent(kinds), from, Some(kind));
            self.signal(Cue::Incoming(kinds), to, Some(kind));
        }
    }

    /// Notes where a node stands after its step. A node that is down does not lead.
    pub(crate) fn note_standing(&mut self, node: NodeId, leads: bool, epoch: u64) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.signal(Cue::NewEpoch, node, None);
        }
        let led = std::mem::replace(&mut self.leads[node.index()], leads);
        if leads && !led {
            self.signal(Cue::NewLeader, node, None);
        }
    }

    /// Notes that a client has learnt from `node` that its update has succeeded.
    pub(crate) fn note_answer(&mut self, node: NodeId) {
        if self.leads[node.index()] {
            self.signal(Cue::Answered, node, None);
        }
    }

    /// Notes that a node seems to have begun an election.
    pub(crate) fn note_candidate(&mut self, node: NodeId) {
        self.signal(Cue::Candidate, node, None);
    }

    /// Notes the restart of a node whose disk has lost durable data `losses` times in all.
    pub(crate) fn note_restart(&mut self, node: NodeId, losses: u64) {
        self.signal(Cue::Restarted, node, None);
        if std::mem::replace(&mut self.losses[node.index()], losses) != losses {
            self.signal(Cue::Damaged, node, None);
        }
    }

    pub(crate) fn note_hold(&mut self, id: CutId, node: NodeId) {
        self.empty_holds.push((id, node));
    }

    pub(crate) fn note_release(&mut self, id: CutId) {
        self.empty_holds.retain(|(other, _)| *other != id);
    }

    /// Looks for holds that have caught their first message, which is not a step of its own.
    pub(crate) fn find_catches(&mut self, has_caught: impl Fn(CutId) -> bool) {
        while let Some(place) = self.empty_holds.iter().position(|(id, _)| has_caught(*id)) {
            let (_, node) = self.empty_holds.remove(place);
            self.signal(Cue::Held, node, None);
        }
    }
}
