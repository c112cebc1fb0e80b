//! Tracks the work that remains before a cluster has recovered, and whether it is shrinking.
//!
//! Each measure is bounded and compared with its best value so far, so endless activity that gets no closer is not
//! progress. The measures are: unserved client operations; entries that existed when the faults ended and that a node
//! has not received, applied or seen committed; and bytes of a snapshot in flight. For entries added since then,
//! progress means a smaller backlog than at the previous sample.

use crate::system::{Inspector, Runnable};
use crate::workloads::WorldOf;
use simulator::NodeId;
use std::collections::BTreeSet;

/// The best value of each measure so far.
#[derive(Clone, Debug)]
pub(crate) struct RemainingWork {
    /// The longest log when the faults ended.
    entries: u64,
    nodes: Vec<NodeSample>,
    /// Each client's lowest number of remaining operations.
    clients: Vec<usize>,
    /// The number of missing or uncommitted entries at the last sample, summed over all nodes.
    behind: u64,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
struct NodeSample {
    up: bool,
    entries: u64,
    applied: u64,
    committed: u64,
    /// The last index of the snapshot being received, and the bytes received so far.
    snapshot: (u64, u64),
}

impl RemainingWork {
    /// Takes the initial sample.
    pub(crate) fn new<S: Runnable>(system: &S, world: &WorldOf<S>) -> Self {
        let ends = |id: NodeId| {
            world
                .process(id)
                .map_or(0, |node| system.inspector().progress(node).has)
        };
        let mut left = Self {
            entries: world.nodes().map(ends).max().unwrap_or(0),
            nodes: vec![NodeSample::default(); world.nodes().count()],
            clients: Vec::new(),
            behind: u64::MAX,
        };
        left.take_sample(system, world, &BTreeSet::new());
        left
    }

    /// Takes a new sample. Returns whether any measure has improved.
    pub(crate) fn take_sample<S: Runnable>(&mut self, system: &S, world: &WorldOf<S>, lost: &BTreeSet<NodeId>) -> bool {
        let mut has_improved = false;
        // The last index and the commit index of each node that is up.
        let mut ends: Vec<(u64, u64)> = Vec::new();
        for id in world.nodes().filter(|id| !lost.contains(id)) {
            let Some(process) = world.process(id) else { continue };
            let progress = system.inspector().progress(process);
            // Only the entries from the fault phase count here, or a leader that appends for ever would progress.
            let sample = NodeSample {
                up: true,
                entries: progress.has.min(self.entries),
                applied: progress.applied.min(self.entries),
                committed: progress.decided.min(self.entries),
                snapshot: progress.receiving,
            };
            ends.push((progress.has, progress.decided));
            let best = &mut self.nodes[id.index()];
            let better = NodeSample {
                up: true,
                entries: best.entries.max(sample.entries),
                applied: best.applied.max(sample.applied),
                committed: best.committed.max(sample.committed),
                snapshot: best.snapshot.max(sample.snapshot),
            };
            has_improved |= better != *best;
            *best = better;
        }
        // For later entries: how many each node lacks of the longest log, and how many it has yet to commit.
        let longest = ends.iter().map(|(last, _)| *last).max().unwrap_or(0);
        let behind = ends
            .iter()
            .map(|(last, commit)| (longest - last) + longest.saturating_sub(*commit))
            .sum();
        // Unlike the others, this measure is compared with the last sample and not with the best.
        has_improved |= behind < std::mem::replace(&mut self.behind, behind);
        let clients = world.clients().filter_map(|client| world.client(client).client());
        for (number, client) in clients.enumerate() {
            let left = client.left_to_serve();
            match self.clients.get_mut(number) {
                Some(least) if left < *least => {
                    *least = left;
                    has_improved = true;
                }
                Some(_) => {}
                // The first sample has nothing to improve on.
                None => self.clients.push(left),
            }
        }
        has_improved
    }
}
