//! What a system sees of its cluster during recovery, and what it says about it.

use super::quorums::Quorums;
use crate::operation::Operation;
use simulator::{ClientOf, NodeId, Process, World};
use std::collections::BTreeSet;

/// A view of a world's nodes that excludes the permanently lost ones.
pub struct Survivors<'a, P: Process> {
    nodes: &'a dyn Nodes<P>,
    lost: &'a BTreeSet<NodeId>,
    /// Set while the engine chooses the nodes to lose.
    quorums: Option<&'a Quorums>,
}

/// Access to a world's nodes, with the client type erased.
pub(super) trait Nodes<P> {
    fn count(&self) -> u16;
    fn process(&self, node: NodeId) -> Option<&P>;
}

impl<P: Process, C: ClientOf<P>> Nodes<P> for World<P, C> {
    fn count(&self) -> u16 {
        self.nodes().count() as u16
    }

    fn process(&self, node: NodeId) -> Option<&P> {
        Self::process(self, node)
    }
}

/// Returns the commands that operators may have sent. One that the system does not take has never been sent.
fn list_commands(
    (asked, scripted): (&BTreeSet<Vec<u16>>, &[Operation]),
    takes_command: &dyn Fn(&Operation) -> bool,
) -> Vec<Operation> {
    let changes = asked.iter().map(|voters| Operation::Change {
        voters: voters.clone(),
        learners: Vec::new(),
    });
    changes.chain(scripted.iter().cloned()).filter(takes_command).collect()
}

impl<'a, P: Process> Survivors<'a, P> {
    /// Creates a view of `world` without the `lost` nodes.
    pub fn of<C: ClientOf<P>>(world: &'a World<P, C>, lost: &'a BTreeSet<NodeId>) -> Self {
        Self {
            nodes: world,
            lost,
            quorums: None,
        }
    }

    /// Adds what the default of `System::can_do_without` needs to know.
    pub(crate) fn with_quorums(self, quorums: &'a Quorums) -> Self {
        Self {
            quorums: Some(quorums),
            ..self
        }
    }

    /// Returns whether a quorum remains without the `lost` nodes, whichever of the operators' orders take effect.
    pub(super) fn keeps_quorum_without(
        &self,
        lost: &BTreeSet<NodeId>,
        orders: (&BTreeSet<Vec<u16>>, &[Operation]),
        takes_command: &dyn Fn(&Operation) -> bool,
    ) -> bool {
        match self.quorums {
            Some(quorums) => quorums.can_lose(lost, &list_commands(orders, takes_command)),
            // Outside a run the voters are not known, so a majority of all nodes must remain.
            None => 2 * lost.len() < self.count(),
        }
    }

    /// Returns the total number of nodes, including lost ones.
    pub fn count(&self) -> usize {
        self.nodes.count().into()
    }

    /// Iterates over the survivors and their processes. The process is `None` while a node is down.
    pub fn each(&self) -> impl Iterator<Item = (NodeId, Option<&'a P>)> + '_ {
        let nodes = (0..self.nodes.count()).map(NodeId);
        nodes
            .filter(|node| !self.lost.contains(node))
            .map(|node| (node, self.nodes.process(node)))
    }

    /// Iterates over the survivors that are up.
    pub fn up(&self) -> impl Iterator<Item = (NodeId, &'a P)> + '_ {
        self.each().filter_map(|(node, process)| Some((node, process?)))
    }

    /// Returns the process of `node`, if it is up.
    pub fn process(&self, node: NodeId) -> Option<&'a P> {
        self.nodes.process(node)
    }

    /// Returns an obstacle for the first surviving, running member that has not applied everything the leader has
    /// committed. Use it to implement [`System::obstacle`](super::System::obstacle) for a replicated log.
    pub fn member_behind(
        &self,
        (leader, committed): (NodeId, u64),
        mut members: impl Iterator<Item = NodeId>,
        applied: impl Fn(&P) -> u64,
    ) -> Option<Obstacle> {
        let behind = members.find(|node| {
            !self.lost.contains(node) && self.process(*node).is_some_and(|process| applied(process) < committed)
        })?;
        Some(Obstacle {
            place: "behind",
            sentence: format!("{behind} has not applied all that {leader} has committed"),
            is_late: true,
        })
    }
}

/// A reason that a cluster has not recovered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Obstacle {
    /// A short kebab-case name, used in the failure's signature.
    pub place: &'static str,
    /// A human-readable explanation.
    pub sentence: String,
    /// Whether clients can be served despite the obstacle.
    pub is_late: bool,
}

/// A node's replication progress. Each value only increases as the node catches up.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct NodeProgress {
    /// The number of operations that the node has received, such as its last log index.
    pub has: u64,
    /// The number of operations that the node has applied.
    pub applied: u64,
    /// The number of operations that the node knows to be decided.
    pub decided: u64,
    /// The bulk transfer in progress: the snapshot's index and the bytes received so far.
    pub receiving: (u64, u64),
}
