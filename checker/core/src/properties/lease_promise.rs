//! The promises behind a lease are kept (thesis section 6.4.1).
//!
//! - While a leader's lease lasts, a node that has promised to wait for it votes in no later term. The promise
//!   outlives a restart, and a candidate's own vote counts.
//! - A leader that has told a member to campaign gets no lease in that term again. The order frees the voters from
//!   their promises, and may arrive at any time.
//!
//! `lease-disjointness` fails only once a quorum of broken promises has elected another leader in time. Here one is
//! enough. A leader that hands over gives up its lease first, so the votes of a transfer need no exception.

use super::PropertyInfo;
use super::fact::slot;
use super::ghost::Ghost;
use super::lease_disjointness::LeaseDisjointness;
use super::violation::{PropertyResult, Step, span};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "lease-promise",
    about: "a node that has confirmed a leader's lease does not vote until it expires, even after a restart; a leader \
            that has told another node to campaign gets no further lease",
    source: "thesis sections 6.4.1 and 3.10",
};

/// A node's promise to the leader of `term`, on its own clock.
#[derive(Clone, Copy, Debug, Hash)]
pub struct Promise {
    pub term: u64,
    pub clock: u64,
    pub lasts: u64,
}

#[derive(Clone, Copy, Debug, Default, Hash)]
struct Promises {
    /// The latest promise that binds the node.
    binding: Option<Promise>,
    /// The promise from before a boot, until the node says what its clock reads.
    inherited: Option<Promise>,
    /// The last term in which the node, as leader, ordered a campaign.
    ordered_in: Option<u64>,
}

/// The promises of all nodes.
#[derive(Clone, Debug, Default, Hash)]
pub struct LeasePromise {
    /// Indexed by node. It is empty unless the system reports promises.
    nodes: Vec<Promises>,
}

impl LeasePromise {
    /// Records the node's promise.
    #[inline]
    pub fn promised(&mut self, step: Step, promise: Promise) {
        slot(&mut self.nodes, step.node).binding = Some(promise);
    }

    /// Records that the node booted in `term`.
    pub fn booted(&mut self, step: Step, term: u64) {
        if let Some(node) = self.nodes.get_mut(step.node as usize) {
            // A node that had not written the term yet had not answered that leader either.
            node.inherited = node.binding.take().filter(|promise| promise.term <= term);
        }
    }

    /// Records the clock of the node that has just booted.
    pub fn started(&mut self, step: Step, clock: u64) {
        if let Some(node) = self.nodes.get_mut(step.node as usize)
            && let Some(promise) = node.inherited.take()
        {
            // If the clock was set back meanwhile, the node can do no more than wait the whole time again.
            let clock = clock.min(promise.clock);
            node.binding = Some(Promise { clock, ..promise });
        }
    }

    /// Checks the node's vote in `term`, at `clock`.
    pub fn voted(
        &self,
        ghost: &Ghost,
        leases: &LeaseDisjointness,
        step: Step,
        term: u64,
        clock: u64,
    ) -> PropertyResult {
        let promise = self.nodes.get(step.node as usize).and_then(|node| node.binding);
        let is_broken = |promise: &Promise| promise.term < term && clock < promise.clock.saturating_add(promise.lasts);
        let Some(promise) = promise.filter(is_broken) else {
            return Ok(());
        };
        let Some(holder) = leases.holder(ghost, promise.term, step.at.time) else {
            return Ok(());
        };
        let message = format!(
            "n{} voted in term {term} only {} after it promised n{holder} to wait for {}, and while n{holder} holds a \
             lease of term {}.",
            step.node,
            span(clock.saturating_sub(promise.clock)),
            span(promise.lasts),
            promise.term
        );
        let violation = step.broken(INFO.name, "promise-broken", message);
        Err(violation.in_term(term).with_nodes([holder]))
    }

    /// Records that the node, as leader of `term`, told a member to campaign.
    pub fn ordered(&mut self, step: Step, term: u64) {
        if !self.nodes.is_empty() {
            slot(&mut self.nodes, step.node).ordered_in = Some(term);
        }
    }

    /// Checks a lease that lets the node serve reads locally until `until`.
    #[inline]
    pub fn held(&self, ghost: &Ghost, step: Step, until: u64) -> PropertyResult {
        let term = ghost.node(step.node).role_term;
        let ordered_in = self.nodes.get(step.node as usize).and_then(|node| node.ordered_in);
        if ordered_in != Some(term) || until <= step.at.time {
            return Ok(());
        }
        let message = format!(
            "n{} holds a lease of term {term}, although it has told a member to campaign in that term.",
            step.node
        );
        Err(step.broken(INFO.name, "lease-after-transfer", message).in_term(term))
    }
}
