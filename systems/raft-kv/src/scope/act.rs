//! What can happen to a node, apart from messages.

use raft_core::NodeId;

/// An action on a node, other than a message delivery.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Act {
    /// The election timer fires, or on a leader the heartbeat timer.
    Timer,
    /// Enough time passes for the node to consider its leader gone, but not enough for it to campaign.
    Miss,
    /// The oldest in-flight write becomes durable.
    Written,
    /// The oldest in-flight write fails.
    WriteError,
    /// The node crashes and restarts.
    Crash {
        /// The number of in-flight writes that survive, oldest first.
        kept: u8,
    },
    /// A client proposes a command.
    Propose,
    /// A client reads.
    Read,
    /// An operator requests a leadership transfer.
    Transfer {
        /// The node that should become leader.
        to: u8,
    },
    /// An operator requests a membership change.
    Change {
        /// The new voters.
        voters: NodeSet,
        /// The new learners.
        learners: NodeSet,
    },
}

impl Act {
    /// Returns a change to each possible membership of `nodes` nodes.
    pub(super) fn changes(nodes: usize) -> impl Iterator<Item = Self> {
        let sets = move || (0..1 << nodes).map(NodeSet);
        sets().skip(1).flat_map(move |voters| {
            let others = sets().filter(move |learners| learners.0 & voters.0 == 0);
            others.map(move |learners| Self::Change { voters, learners })
        })
    }
}

/// A set of node ids below eight.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct NodeSet(u8);

impl NodeSet {
    /// Returns the ids in ascending order.
    pub fn ids(self) -> Vec<NodeId> {
        (0..8).filter(|id| self.0 >> id & 1 == 1).map(NodeId).collect()
    }
}
