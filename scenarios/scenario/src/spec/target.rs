//! Which node a fault hits, and which of its messages.

use crate::spec::group::NodeGroup;
use std::fmt::Display;

/// The node that a fault hits, resolved when the fault fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// `leader`: the current leader, or any node if there is none.
    Leader,
    /// `backup`: any node but the leader.
    Backup,
    /// `any`: any node that is up.
    Any,
    /// `n2`: the node with this 0-based ID, which exists for every choice of `cluster.nodes`.
    Node(u32),
    /// `observed`: the node on which the `when` situation was observed, or any node if the situation has no particular
    /// node.
    Observed,
    /// `n0 n1`: all of these nodes, at least two. The fault begins and ends on them together.
    Group(NodeGroup),
    /// `db`: one of the nodes that run this process of a system file, drawn for each injection.
    Process {
        /// The name of the process.
        name: &'static str,
        /// Its nodes.
        nodes: NodeGroup,
    },
}

impl Target {
    /// Returns the nodes that are named. A role names none.
    pub(crate) fn nodes(self) -> NodeGroup {
        match self {
            Self::Node(node) => NodeGroup::of_one(node),
            Self::Group(nodes) | Self::Process { nodes, .. } => nodes,
            Self::Leader | Self::Backup | Self::Any | Self::Observed => NodeGroup::default(),
        }
    }
}

impl Display for Target {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Leader => f.write_str("leader"),
            Self::Backup => f.write_str("backup"),
            Self::Any => f.write_str("any"),
            Self::Node(number) => write!(f, "n{number}"),
            Self::Observed => f.write_str("observed"),
            Self::Group(group) => group.fmt(f),
            Self::Process { name, .. } => f.write_str(name),
        }
    }
}

/// The messages of a node that a `clog`, `hold` or `impair` affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// `both`: incoming and outgoing messages.
    Both,
    /// `in`: incoming messages.
    In,
    /// `out`: outgoing messages.
    Out,
}
