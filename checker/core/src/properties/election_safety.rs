//! Election Safety: at most one leader in a term (Raft figure 3, §5.2).
//!
//! The winner of every term is kept for the whole run, so a second leader is caught even if the first is long gone. A
//! candidate always campaigns in a term it has just entered, so one node winning the same term twice is also a
//! violation. `legal-roles` checks whether a node may win from its previous role.

use std::collections::BTreeMap;

use super::PropertyInfo;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "election-safety",
    about: "a term is won at most once, by one node, over the whole run",
    source: "Raft figure 3 and section 5.2; raft.tla elections; etcd ElectionSafetyInv",
};

/// The winner of each term: one entry for each election that was won.
#[derive(Clone, Debug, Default, Hash)]
pub struct ElectionSafety {
    winners: BTreeMap<u64, u32>,
}

impl ElectionSafety {
    /// Returns the node that won `term`, if any did.
    pub fn winner(&self, term: u64) -> Option<u32> {
        self.winners.get(&term).copied()
    }

    /// Records that the node became leader of `term`, and checks that the term was not won before.
    pub fn won(&mut self, step: Step, term: u64) -> PropertyResult {
        let Some(first) = self.winners.insert(term, step.node) else {
            return Ok(());
        };
        let node = step.node;
        let (rule, message) = if first == node {
            (
                "term-won-twice",
                format!("n{node} became leader of term {term} again, after losing the leadership."),
            )
        } else {
            (
                "second-leader",
                format!("n{node} became leader of term {term}, which n{first} had won before."),
            )
        };
        Err(step.broken(INFO.name, rule, message).in_term(term).with_nodes([first]))
    }
}
