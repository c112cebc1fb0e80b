//! `time.heal_majority`: chooses a majority and ends its faults, as the liveness mode of TigerBeetle's VOPR does.
//!
//! `nemesis/lasting` keeps the other faults on. The healing consists of ordinary actions, so a replay's plan has it.

use super::{Checked, Run};
use crate::situations::bit;
use crate::system::Runnable;
use checker::internal::sort;
use simulator::{CutId, NodeId, Stream};

/// The first ID for what is left of the cuts, between those of triggered faults and of permanent losses.
const FIRST_REMAINING_CUT: CutId = CutId(1 << 26);

impl<S: Runnable> Run<'_, S> {
    #[cold]
    pub(super) fn heal_majority(&mut self) -> Checked {
        let majority = self.choose_majority();
        self.healed.clone_from(&majority);
        self.world
            .note(None, "majority-healed", || serde_json::json!({ "nodes": majority }));
        for action in self.world.plan_mending(&majority, FIRST_REMAINING_CUT) {
            let step = self.world.apply(action);
            self.check_step(&step)?;
        }
        Ok(())
    }

    /// Returns as few voters as the system needs, or all that have kept their data if those are too few.
    fn choose_majority(&self) -> Vec<NodeId> {
        // A change of members may have reached other nodes than the latest leader, and any of those may lead next.
        let current = self.watcher.current_members();
        let mut configurations = vec![current];
        for node in self.world.nodes() {
            let members = self.watcher.members_of(node.index());
            if members.index >= current.index && !configurations.contains(&members) {
                configurations.push(members);
            }
        }
        let voters = configurations.iter().fold(0, |all, members| all | members.all_voters());
        let mut order = Vec::new();
        for node in self.world.nodes() {
            if voters & bit(node.index()) != 0 && !self.world.inspect_node(node).has_lost_data {
                order.push(node);
            }
        }
        let mut stream = Stream::new(self.seed, "majority", 0);
        stream.shuffle(&mut order);
        // The leader comes first in half of the runs, and last in the others. A node that a restart may have left
        // unable to vote is taken only if the rest are too few.
        let has_leader = stream.below(2) == 0;
        sort::by_any_key(&mut order, |node| {
            (self.is_damaged_by_restart(*node), self.leads(*node) != has_leader)
        });

        let mut chosen = 0;
        for node in order {
            chosen |= bit(node.index());
            let is_quorum = configurations.iter().all(|members| members.is_quorum(chosen));
            if is_quorum && self.claims_to_work_with(chosen) {
                break;
            }
        }
        let is_chosen = |node: &NodeId| chosen & bit(node.index()) != 0;
        self.world.nodes().filter(is_chosen).collect()
    }
}
