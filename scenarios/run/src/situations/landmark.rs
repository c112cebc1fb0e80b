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

    fn cap(count: usize) -> u8 {
        count.min(Self::MANY) as u8
    }

    /// Returns the shape of a cluster whose newest leader is `leader`, of `term`.
    pub(super) fn of(views: &[NodeView], leader: usize, term: u64) -> Self {
        let leader = &views[leader];
        let members = leader.members();
        let rivals = views.iter().filter(|view| is_unknown_to(leader, view, view.last));

        let mut rival_count = 0;
        // A bit set counts distinct terms without allocating. Terms that are 64 apart share a bit, which does no harm.
        let mut rival_terms = 0_u64;
        let mut differing_voters_max = 0;
        let mut is_joint = members.is_joint();
        for rival in rivals {
            let rival_members = rival.members();
            rival_count += 1;
            rival_terms |= 1 << (last_term(rival) % 64);
            is_joint |= rival_members.is_joint();
            if is_unknown_to(leader, rival, rival_members.index) {
                let differing_voters = rival_members.all_voters() ^ members.all_voters();
                differing_voters_max = differing_voters.count_ones().max(differing_voters_max);
            }
        }
        let holders_of_term = views.iter().filter(|view| last_term(view) == term).count();
        Self {
            leaders: Self::cap(views.iter().filter(|view| view.leads()).count()),
            rivals: Self::cap(rival_count),
            rival_terms: Self::cap(rival_terms.count_ones() as usize),
            rival_voters: Self::cap(differing_voters_max as usize),
            is_joint,
            has_reconfigured: leader.terms.at(members.index) == Some(term),
            has_committed: leader.terms.at(leader.commit) == Some(term),
            is_little_known: 2 * holders_of_term <= views.len(),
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
