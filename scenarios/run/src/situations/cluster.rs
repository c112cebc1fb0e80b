//! Cluster-wide conditions, derived from connectivity and the state of all nodes.
//!
//! A condition is counted when it starts to hold, so [`States`] remembers which ones already do.

use super::Situation;
use super::node_mask::{NodeMask, bit, first_nodes, select_nodes};
use super::view::{MemberMasks, NodeView};

/// Which links between nodes are cut.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Connectivity {
    /// For each sender, the nodes that its messages cannot reach.
    cut: Vec<NodeMask>,
    /// For each receiver, the nodes whose messages cannot reach it.
    unheard: Vec<NodeMask>,
    any: bool,
    /// Whether two nodes cannot reach each other but can both reach a third.
    is_partial: bool,
}

impl Connectivity {
    /// Builds the matrix for `nodes` nodes. `is_cut(from, to)` returns whether messages in that direction are blocked.
    pub fn new(nodes: usize, is_cut: impl Fn(usize, usize) -> bool) -> Self {
        let receivers = |from| select_nodes(nodes, |to| from != to && is_cut(from, to));
        let cut: Vec<NodeMask> = (0..nodes).map(receivers).collect();
        let senders = |to| select_nodes(nodes, |from| cut[from] & bit(to) != 0);
        let unheard = (0..nodes).map(senders).collect();
        let any = cut.iter().any(|set| *set != 0);
        let mut links = Self {
            unheard,
            cut,
            any,
            is_partial: false,
        };
        links.is_partial = any && links.has_bridge();
        links
    }

    /// Returns whether any link is cut.
    pub fn any_cut(&self) -> bool {
        self.any
    }

    fn everyone(&self) -> NodeMask {
        first_nodes(self.cut.len())
    }

    /// Returns the nodes that `node` can send to, including itself.
    fn sends_to(&self, node: usize) -> NodeMask {
        self.everyone() & !self.cut[node]
    }

    /// Returns the nodes that `node` can receive from, including itself.
    fn hears(&self, node: usize) -> NodeMask {
        self.everyone() & !self.unheard[node]
    }

    /// Returns the nodes connected to `node` in both directions, including itself.
    fn reaches(&self, node: usize) -> NodeMask {
        self.sends_to(node) & self.hears(node)
    }

    /// Returns whether two nodes that cannot reach each other both reach a third.
    fn has_bridge(&self) -> bool {
        for one in 0..self.cut.len() {
            let reached = self.reaches(one);
            for other in 0..self.cut.len() {
                if one != other && reached & bit(other) == 0 && reached & self.reaches(other) != 0 {
                    return true;
                }
            }
        }
        false
    }
}

/// The conditions that are tracked separately for each leader.
const OF_LEADERS: [Situation; 5] = [
    Situation::LeaderIsolated,
    Situation::LeaderReachesOne,
    Situation::LeaderMute,
    Situation::LeaderDeaf,
    Situation::JointUnderPartition,
];

/// The conditions that held at the last update.
#[derive(Clone, Debug, Default)]
pub(super) struct States {
    /// For each of `OF_LEADERS`, the leaders for which it held.
    of_leaders: [NodeMask; OF_LEADERS.len()],
    partial: bool,
    /// Whether a quorum of the voters was up. `None` before the first update.
    has_quorum: Option<bool>,
    all_down: bool,
}

impl States {
    /// Re-evaluates the conditions and calls `reached` for each one that has started to hold, with its node if it has
    /// one.
    pub(crate) fn update(
        &mut self,
        views: &[NodeView],
        links: &Connectivity,
        members: MemberMasks,
        mut reached: impl FnMut(Situation, Option<usize>),
    ) {
        // All conditions of leaders are about partitions, so none counts unless a link is cut.
        let may_hold = links.any_cut() && views.iter().any(NodeView::leads);
        for (holders, situation) in self.of_leaders.iter_mut().zip(OF_LEADERS) {
            let held_before = std::mem::take(holders);
            if !may_hold {
                continue;
            }
            *holders = select_nodes(views.len(), |node| {
                views[node].leads() && holds_for_leader(situation, node, views, links)
            });
            let begun = *holders & !held_before;
            for node in (0..views.len()).filter(|node| begun & bit(*node) != 0) {
                reached(situation, Some(node));
            }
        }
        let partial = links.is_partial;
        if partial && !self.partial {
            reached(Situation::PartialPartition, None);
        }
        self.partial = partial;

        let up = select_nodes(views.len(), |node| views[node].up);
        let has_quorum = members.is_quorum(up);
        let had_quorum = self.has_quorum.replace(has_quorum);
        match (had_quorum, has_quorum) {
            (Some(true), false) => reached(Situation::QuorumLost, None),
            (Some(false), true) => reached(Situation::QuorumRegained, None),
            _ => {}
        }
        let all_down = up == 0;
        if all_down && !self.all_down {
            reached(Situation::WholeClusterDown, None);
        }
        self.all_down = all_down;
    }
}

/// Returns whether one of [`OF_LEADERS`] holds for the leader `node`, by its own configuration.
fn holds_for_leader(situation: Situation, node: usize, views: &[NodeView], links: &Connectivity) -> bool {
    let members = views[node].members();
    let sends_to_quorum = members.is_quorum(links.sends_to(node));
    let hears_quorum = members.is_quorum(links.hears(node));
    let reaches = links.reaches(node);
    match situation {
        Situation::LeaderIsolated => !members.is_quorum(reaches),
        Situation::LeaderMute => hears_quorum && !sends_to_quorum,
        Situation::LeaderDeaf => sends_to_quorum && !hears_quorum,
        Situation::LeaderReachesOne => {
            let others = members.all_voters() & !bit(node);
            // With fewer voters, the leader and one other would still be a majority.
            others.count_ones() >= 3 && (others & reaches).count_ones() == 1
        }
        Situation::JointUnderPartition => members.is_joint() && members.all_voters() & !reaches != 0,
        _ => unreachable!("{} is no state of a leader", situation.name()),
    }
}
