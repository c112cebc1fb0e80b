//! Several nodes that one fault hits at once, written `target = "n0 n1"`.

use crate::spec::named::{Roster, node_names, parse_nodes_of};
use crate::syntax::error::{ReadError, Result, SourceMark};
use simulator::NodeId;
use std::fmt;

/// A set of nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeGroup(pub(crate) u64);

impl NodeGroup {
    pub(crate) fn of_one(node: u32) -> Self {
        Self(1_u64.unbounded_shl(node))
    }

    /// Returns the nodes, one bit each, with n0 in the lowest.
    #[inline]
    pub fn mask(self) -> u64 {
        self.0
    }

    /// Returns the number of nodes.
    #[inline]
    pub fn len(self) -> u32 {
        self.0.count_ones()
    }

    /// Returns whether there is no node.
    #[inline]
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns whether the node with this number belongs to the group.
    pub fn contains(self, node: u32) -> bool {
        self.0.unbounded_shr(node) & 1 == 1
    }

    /// Yields the nodes in ascending order.
    pub fn nodes(self) -> impl Iterator<Item = NodeId> {
        let end = (u64::BITS - self.0.leading_zeros()) as u16;
        (0..end).filter(move |node| self.contains((*node).into())).map(NodeId)
    }

    /// Returns the highest number of a node.
    pub fn last(self) -> Option<u32> {
        self.0.checked_ilog2()
    }
}

impl fmt::Display for NodeGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes: Vec<u16> = self.nodes().map(|node| node.0).collect();
        f.write_str(&node_names(&nodes).join(" "))
    }
}

/// Returns whether a `target` is meant to name several nodes.
pub(crate) fn is_group(text: &str) -> bool {
    text.contains('|') || split_names(text).count() > 1
}

fn split_names(text: &str) -> impl Iterator<Item = &str> {
    text.split([' ', ',']).filter(|name| !name.is_empty())
}

/// Parses a text for which [`is_group`] holds.
pub(crate) fn parse_group(mark: SourceMark, path: &str, text: &str, roster: Roster<'_>) -> Result<NodeGroup> {
    if text.contains('|') {
        return Err(ReadError::unfit(
            mark,
            format!("`{path}` names several groups, and a fault hits only one"),
            "write one group, such as \"n0 n1\", and a [[fault]] for each of the others",
        ));
    }
    let mut group = NodeGroup::default();
    for (place, name) in split_names(text).enumerate() {
        group.0 |= parse_nodes_of(mark, path, name, roster)?;
        // Two processes may well share a node.
        if split_names(text).take(place).any(|earlier| earlier == name) {
            let what = format!("`{path}` names {name} twice");
            return Err(ReadError::unfit(mark, what, "name each node of the group once"));
        }
    }
    Ok(group)
}
