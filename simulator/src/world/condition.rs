//! Tells how well a node or a link works, for a harness that expects something of those that do.

use super::World;
use crate::client::ClientOf;
use crate::condition::{LinkCondition, NodeCondition};
use crate::disk::Disk;
use crate::id::{Endpoint, NodeId};
use crate::process::Process;
use crate::time::Time;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Returns the state of a node's process, disk and clock.
    #[doc(hidden)]
    pub fn inspect_node(&self, node: NodeId) -> NodeCondition {
        let state = &self.kernel.nodes[node.index()];
        let now = self.now();
        let syncs = state
            .files
            .list_awaited()
            .chain([&state.disk])
            .filter_map(Disk::busy_until);
        NodeCondition {
            is_running: state.listens() && !self.is_paused(node),
            has_disk_fault: state.disk.faults.last(now) || state.aimed_lies.iter().any(|lie| lie.until > now),
            sync_backlog: syncs.fold(now, Time::max).since(now),
            has_lost_data: state.wiped || state.retired || self.broken_promises(node) > 0,
            has_clock_fault: state.clock.is_frozen() || self.local_now(node) < state.highest_reading,
        }
    }

    /// Returns the state of the link from one endpoint to another.
    ///
    /// # Panics
    ///
    /// Panics if both are clients.
    #[doc(hidden)]
    pub fn inspect_link(&self, from: Endpoint, to: Endpoint) -> LinkCondition {
        let network = &self.kernel.network;
        let mut condition = network.inspect_link(from, to, self.now());
        let link = network.link_number(from, to);
        for (_, chosen, links) in self.kernel.holds.list_unspent() {
            if links.binary_search(&link).is_ok() {
                condition.is_blocked |= chosen.is_all();
                condition.is_restricted = true;
                condition.is_held = true;
            }
        }
        condition
    }
}
