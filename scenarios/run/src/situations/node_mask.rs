//! Sets of nodes as bit masks.

/// A set of nodes, one bit each.
pub(crate) type NodeMask = u64;

const _: () = assert!(squall_scenario::scenario::MAX_NODES <= NodeMask::BITS);

/// Converts a list of nodes to a mask.
pub(super) fn mask(nodes: &[u32]) -> NodeMask {
    nodes.iter().fold(0, |set, node| set | bit(*node as usize))
}

pub(crate) fn bit(node: usize) -> NodeMask {
    1 << node
}

/// Returns the nodes `0..count`, which may fill the mask.
pub(super) fn first_nodes(count: usize) -> NodeMask {
    !NodeMask::MAX.unbounded_shl(count as u32)
}

/// Returns those of the nodes `0..count` for which `is_selected` holds.
pub(super) fn select_nodes(count: usize, is_selected: impl Fn(usize) -> bool) -> NodeMask {
    // A branch for each node could not be predicted.
    (0..count).fold(0, |set, node| set | NodeMask::from(is_selected(node)) << node)
}
