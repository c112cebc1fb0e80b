//! Counts the effects of the page cache and of unsynced directories as situations, and says in a failure which of them
//! took data from a node, and which rules of the file system have applied.

use super::Run;
use crate::situations::Situation;
use crate::system::Runnable;
use simulator::internal::volume::FileRule;
use simulator::{DiskEffect, NodeId};

/// For each effect that loses something: what happened to the nodes, what they have to do about it, and what else a
/// state machine in Rust can do.
const LOSSES: [(DiskEffect, &str, &str); 2] = [
    (
        DiskEffect::CachedDataLost,
        "restarted with data that was only in the page cache, and lost it later, which may be unrelated. What a node \
         reads at boot is durable only once it has written and synced it again",
        ". A `Process` can also take it from `DiskImage::synced`, or call `File::drop_cache` and sync",
    ),
    (
        DiskEffect::NameLost,
        "lost the creation, renaming or removal of a file in a power cut, which may be unrelated. That is durable only \
         once the directory is opened and synced",
        " or, in a `Process`, after `Context::sync_directory`",
    ),
];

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

    /// Returns a note for each kind of loss that the disk model has caused. It may or may not explain a failure.
    pub(super) fn describe_disk_losses(&self, names_settings: bool) -> impl Iterator<Item = String> {
        let losses = LOSSES.into_iter().filter_map(|(effect, what, in_rust)| {
            // For a program's files, the rules say more about a lost name.
            let is_told = |node| effect == DiskEffect::NameLost && self.world.has_applied(node, FileRule::Unsynced);
            let names = self.name_nodes(|node| self.world.count_disk_effect(node, effect) > 0 && !is_told(node))?;
            let is_in_rust = self.system.description().traits.is_in_rust;
            let in_rust = if is_in_rust { in_rust } else { "" };
            Some(format!("In this run, {names} {what}{in_rust}."))
        });
        losses.chain(self.describe_file_rules(names_settings))
    }

    /// Returns a note if a program has listed a directory, and got another order than that of the names.
    pub(super) fn describe_listing_order(&self, names_settings: bool) -> Option<String> {
        let rule = FileRule::ListingOrder;
        let names = self.name_nodes(|node| self.world.has_applied(node, rule))?;
        let what = rule.describe(names_settings);
        Some(format!("On {names}, {what}. That may be unrelated."))
    }

    /// Lists the rules that have had an effect on the files of programs.
    pub(super) fn list_file_rules(&self) -> Vec<FileRule> {
        let mut rules = FileRule::ALL.to_vec();
        rules.retain(|rule| self.world.nodes().any(|node| self.world.has_applied(node, *rule)));
        rules
    }

    /// Returns a note with the other rules that have had an effect on the files of programs.
    fn describe_file_rules(&self, names_settings: bool) -> Option<String> {
        let mut rules = self.list_file_rules();
        rules.retain(|rule| *rule != FileRule::ListingOrder);
        let names = self.name_nodes(|node| rules.iter().any(|rule| self.world.has_applied(node, *rule)))?;
        let rules: Vec<String> = rules.iter().map(|rule| rule.describe(names_settings)).collect();
        Some(format!(
            "In this run, the files of {names} met these rules, which may be unrelated: {}.",
            rules.join("; ")
        ))
    }

    /// Lists the nodes that `is_hit` chooses, or returns `None` if there are none.
    fn name_nodes(&self, is_hit: impl Fn(NodeId) -> bool) -> Option<String> {
        let hit = self.world.nodes().filter(|node| is_hit(*node));
        let names: Vec<String> = hit.map(|node| node.to_string()).collect();
        let mut names = squall_base::ranges::ranged(&names);
        let last = names.pop()?;
        Some(if names.is_empty() {
            last
        } else {
            format!("{} and {last}", names.join(", "))
        })
    }
}
