//! A leadership transfer blocks writes: a leader appends no commands from when it accepts a transfer until it completes
//! or abandons it (thesis §3.10, step 1). Otherwise the target, which needs the leader's whole log, might never catch
//! up.
//!
//! Configurations are exempt, so the leader can leave a joint configuration that commits during the transfer. A
//! configuration is reported just after its entry, so each entry is checked at the end of its event. The duration of a
//! transfer is not checked.

use super::PropertyInfo;
use super::ghost::Ghost;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "transfer-holds-writes",
    about: "a leader appends no commands during a leadership transfer",
    source: "thesis section 3.10",
};

/// Tracks the transfers in progress.
#[derive(Clone, Debug, Default, Hash)]
pub struct TransferHoldsWrites {
    /// The (node, term) of each leader that is transferring.
    begun: Vec<(u32, u64)>,
    /// The step, term and index of each entry that such a leader appended in the current event, and that has not been
    /// reported as a configuration.
    open: Vec<(Step, u64, u64)>,
}

impl TransferHoldsWrites {
    /// Records that the node accepted a transfer command.
    pub fn begun(&mut self, ghost: &Ghost, step: Step) {
        self.ended(step);
        self.begun.push((step.node, ghost.node(step.node).role_term));
    }

    /// Records that the node completed, abandoned or refused its transfer.
    pub fn ended(&mut self, step: Step) {
        self.begun.retain(|(node, _)| *node != step.node);
    }

    /// Records that the node appended the entry at `index`.
    #[inline]
    pub fn appended(&mut self, ghost: &Ghost, step: Step, index: u64) {
        if self.begun.is_empty() {
            return;
        }
        let node = ghost.node(step.node);
        if node.leads_now() && self.begun.contains(&(step.node, node.role_term)) {
            self.open.push((step, node.role_term, index));
        }
    }

    /// Exempts the node's entry at `index`, which holds a configuration.
    pub fn is_configuration(&mut self, step: Step, index: u64) {
        self.open.retain(|(open, _, at)| (open.node, *at) != (step.node, index));
    }

    /// Runs the check deferred by an event before `event`.
    #[inline]
    pub fn settle(&mut self, event: u64) -> PropertyResult {
        if self.open.is_empty() {
            return Ok(());
        }
        std::hint::cold_path();
        if self.open[0].0.at.event == event {
            return Ok(());
        }
        let verdict = self.at_rest();
        self.open.clear();
        verdict
    }

    /// Runs any remaining deferred check. No event may be in progress.
    #[cold]
    pub fn at_rest(&self) -> PropertyResult {
        let Some(&(step, term, index)) = self.open.first() else {
            return Ok(());
        };
        let message = format!(
            "n{}, leader of term {term}, appended a command at entry {index} during a leadership transfer.",
            step.node
        );
        let violation = step.broken(INFO.name, "command-during-a-transfer", message);
        Err(violation.in_term(term).at_index(index))
    }
}
