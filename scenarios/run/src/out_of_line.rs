//! Keeps long clones and sorts out of the crates of systems.

use simulator::NodeId;
use std::collections::BTreeSet;

/// A derived `Clone` is `#[inline]`, so each crate that instantiates the run loop would compile it again, with those of
/// all its fields. An implementation of this trait is compiled once, here.
pub(crate) trait CloneOutOfLine {
    fn clone_out_of_line(&self) -> Self;
}

/// Collects nodes into a set. In generic code, `collect` would compile a sort again for every system.
pub(crate) fn collect_nodes(nodes: &mut dyn Iterator<Item = NodeId>) -> BTreeSet<NodeId> {
    let mut set = BTreeSet::new();
    set.extend(nodes);
    set
}
