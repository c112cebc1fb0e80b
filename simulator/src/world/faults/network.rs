//! Network faults: cuts, holds and impairments, between groups or around a single node.

use super::describe;
use crate::client::ClientOf;
use crate::decision::Topic;
use crate::fault::{FaultAction, HoldFilter, OneWay};
use crate::id::{Endpoint, NodeId};
use crate::network::{CutId, CutKind, Impairment};
use crate::process::Process;
use crate::step::{Step, StepKind};
use crate::trace::object;
use crate::world::World;
use serde_json::json;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Applies a network fault. `node` is its resolved target.
    pub(super) fn apply_to_network(&mut self, action: &FaultAction, node: Option<NodeId>, after: u64) -> Step {
        match (action, node) {
            (FaultAction::Cut { id, from, to, one_way }, _) => {
                let kind = CutKind {
                    one_way: *one_way,
                    around_primary: false,
                };
                self.cut(*id, from, to, kind, None, action)
            }
            (
                FaultAction::Isolate {
                    id,
                    one_way,
                    with_clients,
                    keeps,
                    ..
                },
                Some(node),
            ) => {
                let others = self.cut_off(node, *with_clients, *keeps);
                if *keeps > 0 {
                    self.log(drawn_cut(*id, node, &others, *one_way), after);
                }
                self.isolate(*id, node, &others, *one_way, action)
            }
            (FaultAction::Mend { id }, _) => {
                self.kernel.network.mend(*id);
                self.record(None, "mend", StepKind::Mended { id: *id }, || object(&[("id", &id)]))
            }
            (
                FaultAction::Hold {
                    id,
                    from,
                    to,
                    one_way,
                    chosen,
                },
                _,
            ) => {
                self.kernel.hold(*id, from, to, *one_way, chosen);
                self.record(None, "hold-links", StepKind::Held { id: *id }, || describe(action))
            }
            (
                FaultAction::HoldAround {
                    id,
                    one_way,
                    with_clients,
                    chosen,
                    ..
                },
                Some(node),
            ) => self.hold_around(*id, node, (*one_way, *with_clients), chosen, action),
            (FaultAction::Release { id }, _) => {
                self.kernel.release(*id);
                self.record(None, "release", StepKind::Released { id: *id }, || {
                    object(&[("id", &id)])
                })
            }
            (
                FaultAction::Impair {
                    id,
                    from,
                    to,
                    one_way,
                    by,
                },
                _,
            ) => {
                self.kernel.impair(*id, (from, to, *one_way), *by);
                self.record(None, "impair-links", StepKind::Impaired { id: *id }, || {
                    describe(action)
                })
            }
            (
                FaultAction::ImpairAround {
                    id,
                    one_way,
                    with_clients,
                    by,
                    ..
                },
                Some(node),
            ) => self.impair_around(*id, node, (*one_way, *with_clients), *by, action),
            (FaultAction::Restore { id }, _) => {
                self.kernel.restore(Some(*id));
                self.record(None, "restore", StepKind::Restored { id: *id }, || {
                    object(&[("id", &id)])
                })
            }
            (FaultAction::Replay { count }, _) => {
                let step = self.record(None, "replay-old", StepKind::NetworkChanged, || describe(action));
                self.kernel.replay(*count);
                step
            }
            (FaultAction::Network { config }, _) => {
                self.kernel.network.configure(*config);
                self.record(None, "network", StepKind::NetworkChanged, || describe(action))
            }
            _ => unreachable!("world: {action:?} is no network fault, or lacks its target"),
        }
    }

    pub(super) fn is_pointless_for_network(&self, action: &FaultAction) -> bool {
        match action {
            FaultAction::Mend { id } => !self.kernel.network.has_cut(*id),
            FaultAction::Release { id } => !self.kernel.has_hold(*id),
            FaultAction::Restore { id } => !self.kernel.network.has_impairment(*id),
            FaultAction::Replay { .. } => !self.kernel.remembers(),
            _ => false,
        }
    }

    fn cut(
        &mut self,
        id: CutId,
        from: &[Endpoint],
        to: &[Endpoint],
        kind: CutKind,
        node: Option<NodeId>,
        action: &FaultAction,
    ) -> Step {
        self.kernel.network.cut(id, from, to, kind);
        self.record(node, "cut", StepKind::Cut { id }, || {
            let mut fields = describe(action);
            fields["from"] = json!(from);
            fields["to"] = json!(to);
            fields["one_way"] = kind.one_way.into();
            fields
        })
    }

    /// Picks the endpoints to cut `node` off from, leaving it connected to `keeps` other nodes.
    fn cut_off(&mut self, node: NodeId, with_clients: bool, keeps: u16) -> Vec<Endpoint> {
        let mut nodes: Vec<NodeId> = self.nodes().filter(|other| *other != node).collect();
        if keeps > 0 {
            self.kernel.fault_stream.topic(Topic::Target);
            self.kernel.fault_stream.shuffle(&mut nodes);
            nodes.truncate(nodes.len().saturating_sub(keeps.into()));
            // Back into their order. A sort would be compiled again for every system.
            nodes = self.nodes().filter(|other| nodes.contains(other)).collect();
        }
        let clients = self.clients().filter(|_| with_clients).map(Endpoint::from);
        nodes.into_iter().map(Endpoint::from).chain(clients).collect()
    }

    fn isolate(&mut self, id: CutId, node: NodeId, others: &[Endpoint], one_way: OneWay, action: &FaultAction) -> Step {
        let around_primary = self.process(node).is_some_and(P::is_primary);
        let kind = CutKind {
            one_way: one_way != OneWay::None,
            around_primary,
        };
        let node_side = [Endpoint::Node(node)];
        match one_way {
            OneWay::In => self.cut(id, others, &node_side, kind, Some(node), action),
            OneWay::None | OneWay::Out => self.cut(id, &node_side, others, kind, Some(node), action),
        }
    }

    fn hold_around(
        &mut self,
        id: CutId,
        node: NodeId,
        (one_way, with_clients): (OneWay, bool),
        chosen: &HoldFilter,
        action: &FaultAction,
    ) -> Step {
        let (others, node_side) = (self.others(node, with_clients), [Endpoint::Node(node)]);
        match one_way {
            OneWay::In => self.kernel.hold(id, &others, &node_side, true, chosen),
            OneWay::Out => self.kernel.hold(id, &node_side, &others, true, chosen),
            OneWay::None => self.kernel.hold(id, &node_side, &others, false, chosen),
        }
        self.record(Some(node), "hold-links", StepKind::Held { id }, || describe(action))
    }

    fn impair_around(
        &mut self,
        id: CutId,
        node: NodeId,
        (one_way, with_clients): (OneWay, bool),
        by: Impairment,
        action: &FaultAction,
    ) -> Step {
        let (others, node_side) = (self.others(node, with_clients), [Endpoint::Node(node)]);
        let links: (&[Endpoint], &[Endpoint], bool) = match one_way {
            OneWay::In => (&others, &node_side, true),
            OneWay::Out => (&node_side, &others, true),
            OneWay::None => (&node_side, &others, false),
        };
        self.kernel.impair(id, links, by);
        self.record(Some(node), "impair-links", StepKind::Impaired { id }, || {
            describe(action)
        })
    }

    /// Returns all other nodes, plus all clients if `with_clients` is set.
    fn others(&self, node: NodeId, with_clients: bool) -> Vec<Endpoint> {
        let clients = self.clients().filter(|_| with_clients).map(Endpoint::from);
        let nodes = self.nodes().filter(|other| *other != node).map(Endpoint::from);
        nodes.chain(clients).collect()
    }
}

/// Returns the explicit cut that isolates `node` from the randomly chosen `others`.
fn drawn_cut(id: CutId, node: NodeId, others: &[Endpoint], one_way: OneWay) -> FaultAction {
    let (node, others) = (vec![Endpoint::Node(node)], others.to_vec());
    let (from, to) = match one_way {
        OneWay::In => (others, node),
        OneWay::None | OneWay::Out => (node, others),
    };
    let one_way = one_way != OneWay::None;
    FaultAction::Cut { id, from, to, one_way }
}
