//! Plans how to end the faults of some nodes, and leave those of all others on.
//!
//! The result is a list of ordinary actions, so a recorded run can be replayed and edited like any other. No action
//! ends a part of a cut. So one that reaches beyond the chosen nodes is replaced by smaller ones, and likewise a hold
//! or an impairment.

use super::World;
use crate::client::ClientOf;
use crate::fault::{FaultAction, HoldFilter};
use crate::id::{Endpoint, NodeId};
use crate::network::{CutId, Impairment, Network};
use crate::process::Process;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Returns the actions that end the faults of `nodes`, of the links among them, and of their links to clients.
    /// Lost data stays lost. New cuts, holds and impairments are numbered from `first_id`.
    #[doc(hidden)]
    pub fn plan_mending(&self, nodes: &[NodeId], first_id: CutId) -> Vec<FaultAction> {
        let network = &self.kernel.network;
        let mut mending = Mending {
            network,
            inside: nodes.iter().map(|node| Endpoint::Node(*node)).collect(),
            outside: Vec::new(),
            next_id: first_id,
            actions: Vec::new(),
        };
        mending.inside.extend(self.clients().map(Endpoint::from));
        mending
            .outside
            .extend(self.nodes().filter(|node| !nodes.contains(node)));
        for (id, links) in network.list_cuts() {
            mending.confine(id, &LinkFault::Cut, links);
        }
        for (id, by, links) in network.list_impairments() {
            mending.confine(id, &LinkFault::Impair(by), &links);
        }
        for (id, chosen, links) in self.kernel.holds.list_unspent() {
            mending.confine(id, &LinkFault::Hold(chosen), links);
        }

        let mut actions = mending.actions;
        for &node in nodes {
            // The disk and the clock come first, so that a process which starts finds them working.
            if self.inspect_node(node).has_disk_fault {
                actions.push(FaultAction::MendDisk { node });
            }
            if self.clock(node).is_frozen() {
                actions.push(FaultAction::ClockThaw { node, leap: false });
            }
            if self.is_paused(node) {
                actions.push(FaultAction::Resume { node });
            }
            if !self.is_up(node) || self.has_stopped_process(node) {
                actions.push(FaultAction::Restart { node });
            }
        }
        actions
    }
}

/// What a fault does to its links.
enum LinkFault<'a> {
    Cut,
    Hold(&'a HoldFilter),
    Impair(Impairment),
}

impl LinkFault<'_> {
    fn begin(&self, id: CutId, from: Vec<Endpoint>, to: Vec<Endpoint>, one_way: bool) -> FaultAction {
        match *self {
            Self::Cut => FaultAction::Cut { id, from, to, one_way },
            Self::Hold(chosen) => FaultAction::Hold {
                id,
                from,
                to,
                one_way,
                chosen: chosen.clone(),
            },
            Self::Impair(by) => FaultAction::Impair {
                id,
                from,
                to,
                one_way,
                by,
            },
        }
    }

    fn end(&self, id: CutId) -> FaultAction {
        match self {
            Self::Cut => FaultAction::Mend { id },
            Self::Hold(_) => FaultAction::Release { id },
            Self::Impair(_) => FaultAction::Restore { id },
        }
    }
}

/// The actions on links so far. It is not generic, and so is compiled only once.
struct Mending<'a> {
    network: &'a Network,
    /// The chosen nodes and all clients.
    inside: Vec<Endpoint>,
    outside: Vec<NodeId>,
    next_id: CutId,
    actions: Vec<FaultAction>,
}

impl Mending<'_> {
    /// Confines a fault to those of its `links` that have an end outside.
    fn confine(&mut self, id: CutId, fault: &LinkFault<'_>, links: &[u32]) {
        let inner = self.network.links_between(&self.inside, &self.inside, false);
        if !inner.iter().any(|link| links.binary_search(link).is_ok()) {
            return;
        }
        // Each node joins the peers after its turn, so a link between two outside nodes comes up only once.
        let mut peers = self.inside.clone();
        for node in self.outside.clone() {
            self.renew_around(node.into(), &peers, fault, links);
            peers.push(node.into());
        }
        // The old fault ends last, so that no message slips through in between.
        self.actions.push(fault.end(id));
    }

    /// Adds faults on those of `links` that lie between `node` and its `peers`.
    fn renew_around(&mut self, node: Endpoint, peers: &[Endpoint], fault: &LinkFault<'_>, links: &[u32]) {
        let network = self.network;
        let is_hit = |from, to| links.binary_search(&network.link_number(from, to)).is_ok();
        for (outwards, inwards) in [(true, true), (true, false), (false, true)] {
            let mut alike = peers.to_vec();
            alike.retain(|peer| is_hit(node, *peer) == outwards && is_hit(*peer, node) == inwards);
            if alike.is_empty() {
                continue;
            }
            self.actions.push(if outwards {
                fault.begin(self.next_id, vec![node], alike, !inwards)
            } else {
                fault.begin(self.next_id, alike, vec![node], true)
            });
            self.next_id.0 += 1;
        }
    }
}
