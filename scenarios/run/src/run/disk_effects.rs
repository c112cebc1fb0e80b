//! Counts the effects of the page cache and of unsynced directories as situations, and lists the rules of the file
//! system that have applied. Most are bystanders, so no failure's message names them: shrinking finds those it needs.

use super::Run;
use crate::situations::Situation;
use crate::system::Runnable;
use simulator::internal::volume::FileRule;
use simulator::{DiskEffect, NodeId};

impl<S: Runnable> Run<'_, S> {
    /// Tells the watcher of the effects that it does not know yet, after a step of `node` that may have had some.
    #[cold]
    pub(super) fn watch_disk(&mut self, node: NodeId) {
        for &effect in DiskEffect::ALL {
            let total: u64 = self
                .world
                .nodes()
                .map(|node| self.world.count_disk_effect(node, effect))
                .sum();
            if total > 0
                && let Some(situation) = Situation::of_disk(effect)
            {
                // The world keeps only totals. Those beyond the watcher's count are new, and so belong to this step.
                for _ in self.watcher.situations().count(situation)..total {
                    self.watcher.reached(situation, node.index());
                }
            }
        }
    }

    /// Lists the rules that have had an effect on the files of programs.
    pub(super) fn list_file_rules(&self) -> Vec<FileRule> {
        let mut rules = FileRule::ALL.to_vec();
        rules.retain(|rule| self.world.nodes().any(|node| self.world.has_applied(node, *rule)));
        rules
    }
}
