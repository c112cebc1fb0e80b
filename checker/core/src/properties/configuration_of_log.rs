//! A node uses the last configuration in its log or snapshot. A configuration takes effect when its entry is appended,
//! and is reverted if that entry is removed (thesis §4.1).
//!
//! The configuration that a node reports is compared with its mirrored log after each append, truncation, snapshot
//! install and boot. The report may come later in the same event, so the comparison waits until the event ends.
//! Reported members are also checked against the log: an entry always holds the same configuration, and a snapshot
//! holds the one committed at its index. `one-change-at-a-time` checks whether the change was allowed.

use super::PropertyInfo;
use super::configuration::Members;
use super::ghost::Ghost;
use super::names::{ends_at, name_members};
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "configuration-of-log",
    about: "a node acts under the last configuration in its log, committed or not",
    source: "thesis section 4.1; Raft section 6; CCF configurations as a function of the log",
};

/// The nodes that must still report their new active configuration in the current event.
#[derive(Clone, Debug, Default, Hash)]
pub struct ConfigurationOfLog {
    open: Vec<Step>,
}

impl ConfigurationOfLog {
    /// Records that the node's log or active configuration changed.
    pub fn changed(&mut self, ghost: &Ghost, step: Step) {
        let membership = &ghost.node(step.node).membership;
        let agree = membership.active() == membership.in_force().id;
        if !agree && self.open.iter().all(|open| open.node != step.node) {
            self.open.push(step);
        }
    }

    /// Runs the checks deferred by events before `event`.
    #[inline]
    pub fn settle(&mut self, ghost: &Ghost, event: u64) -> PropertyResult {
        if self.open.is_empty() {
            return Ok(());
        }
        std::hint::cold_path();
        if self.open[0].at.event == event {
            return Ok(());
        }
        let verdict = self.at_rest(ghost);
        self.open.clear();
        verdict
    }

    /// Runs the remaining deferred checks. No event may be in progress.
    #[cold]
    pub fn at_rest(&self, ghost: &Ghost) -> PropertyResult {
        self.open.iter().try_for_each(|step| agrees(ghost, *step))
    }
}

fn agrees(ghost: &Ghost, step: Step) -> PropertyResult {
    let node = ghost.node(step.node);
    let (active, in_force) = (node.membership.active(), node.membership.in_force());
    if active == in_force.id || !node.up {
        return Ok(());
    }
    let named = |id| ghost.configurations.get(id).named();
    let message = format!(
        "n{} acts under {}, but the last configuration in its log, at entry {}, has {}.",
        step.node,
        named(active),
        in_force.index,
        named(in_force.id)
    );
    Err(step
        .broken(INFO.name, "not-the-last-of-the-log", message)
        .in_term(node.term)
        .at_index(in_force.index))
}

/// Checks the members reported for the node's entry or snapshot at `index`.
pub fn told(ghost: &Ghost, step: Step, index: u64, members: Members<'_>) -> PropertyResult {
    let node = ghost.node(step.node);
    let Some(mark) = node.log.mark(index) else {
        return not_in_log(ghost, step, index);
    };
    let (known, rule) = match ghost.configurations.of_entry(mark.chain) {
        Some(known) => (known, "entry-differs"),
        None if index > 0 && index == node.snapshot => (ghost.configurations.committed_at(index), "snapshot-differs"),
        None => return Ok(()),
    };
    if ghost.configurations.consists_of(known, members) {
        return Ok(());
    }
    let Members {
        voters,
        outgoing,
        learners,
    } = members;
    let message = format!(
        "n{} has {} as the configuration at entry {index}, but the same log had {} before.",
        step.node,
        name_members(voters, outgoing, learners),
        ghost.configurations.get(known).named()
    );
    Err(step.broken(INFO.name, rule, message).at_index(index))
}

/// Checks that the configuration entry that the node activated is within its log.
pub fn activated(ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
    if index <= ghost.node(step.node).log.last() {
        return Ok(());
    }
    not_in_log(ghost, step, index)
}

#[cold]
fn not_in_log(ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
    let last = ghost.node(step.node).log.last();
    let message = format!(
        "n{} takes its configuration from entry {index}, which it does not hold: its log {}.",
        step.node,
        ends_at(last)
    );
    Err(step.broken(INFO.name, "not-in-log", message).at_index(index))
}
