//! What a search sees of a run: the situations that it reaches and the shapes that its cluster takes, in order.

use super::Situation;
use super::view::NodeView;
use simulator::Time;

/// Something that runs can have in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Landmark {
    /// A situation was reached.
    Situation(Situation),
    /// The cluster took a shape.
    Shape(ClusterShape),
}

/// A landmark, and when a run passed it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sighting {
    /// What was passed.
    pub landmark: Landmark,
    /// The true time of the event.
    pub at: Time,
}

/// How far the nodes disagree. It is deliberately coarse: if most runs reach something new, novelty guides nothing.
///
/// A *rival* is a node whose last entry the newest leader does not have.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct ClusterShape {
    leaders: u8,
    rivals: u8,
    /// The number of distinct terms in which the rivals' logs end.
    rival_terms: u8,
    /// By how many voters a rival's configuration differs from the newest leader's, if that leader lacks its entry.
    rival_voters: u8,
    /// Whether the newest leader or a rival has a joint configuration.
    is_joint: bool,
    /// Whether the newest leader has changed the configuration in its term.
    has_reconfigured: bool,
    /// Whether the newest leader has committed an entry of its term.
    has_committed: bool,
    /// Whether at most half of all nodes hold an entry of the newest leader's term.
    is_little_known: bool,
}

impl ClusterShape {
    /// Larger counts are not told apart.
    const MANY: usize = 3;

    /// Returns the shape of a cluster whose newest leader is `leader`, of `term`.
    pub(super) fn of(views: &[NodeView], leader: usize, term: u64) -> Self {
        let leader = &views[leader];

        let rivals = || views.iter().filter(|view| is_unknown_to(leader, view, view.last));
        // A bit set counts distinct terms without allocating. That terms 64 apart share a bit does no harm.
        let terms = rivals().fold(0_u64, |set, view| set | 1 << (last_term(view) % 64));
        let capped = |count: usize| count.min(Self::MANY) as u8;
        let members = leader.members();
        Self {
            leaders: capped(views.iter().filter(|view| view.leads()).count()),
            rivals: capped(rivals().count()),
            rival_terms: capped(terms.count_ones() as usize),
            rival_voters: rivals()
                .filter(|view| is_unknown_to(leader, view, view.members().index))
                .map(|view| capped((view.members().all_voters() ^ members.all_voters()).count_ones() as usize))
                .max()
                .unwrap_or(0),
            is_joint: members.is_joint() || rivals().any(|view| view.members().is_joint()),
            has_reconfigured: leader.terms.at(members.index) == Some(term),
            has_committed: leader.terms.at(leader.commit) == Some(term),
            is_little_known: 2 * views.iter().filter(|view| last_term(view) == term).count() <= views.len(),
        }
    }
}

/// The sightings of a run so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Trail {
    pub sightings: Vec<Sighting>,
    pub shape: ClusterShape,
    /// Whether something has happened that may change the shape.
    pub is_stale: bool,
}

fn last_term(view: &NodeView) -> u64 {
    view.terms.at(view.last).unwrap_or(0)
}

/// Returns whether `view` has an entry at `index` that `leader` lacks.
fn is_unknown_to(leader: &NodeView, view: &NodeView, index: u64) -> bool {
    match (view.terms.at(index), leader.terms.at(index)) {
        (Some(its @ 1..), Some(leaders @ 1..)) => its != leaders || index > leader.last,
        // Term 0 stands for a snapshot, whose entries are committed.
        _ => false,
    }
}
