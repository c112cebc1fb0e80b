//! What the sockets of one run have in common, and what becomes of a process's connections when it ends.

use super::node::Node;
use super::service::AnyService;
use super::settings::{EDITION, PARTIAL_IO, RESETS};
use crate::machine::Machine;
use crate::machine::addresses::Directory;
use crate::machine::packet::Packet;
use crate::machine::sockets::{RETRY_MAX, Wiring};
use simulator::{Endpoint, Ratio, Topic};
use squall_engine::prelude::*;
use squall_engine::scenario::Scenario;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The shortest pause before TCP sends something again, in nanoseconds.
const RETRY_MIN: u64 = 20_000_000;

type Ctx<'a> = Context<'a, Node>;

pub(crate) struct Network {
    names: &'static [(String, Endpoint)],
    clients: Arc<AtomicU64>,
    connections: Arc<AtomicU64>,
    /// For each node, the packets that would end the connections of its last process.
    resets: Vec<Mutex<Vec<(Endpoint, Packet)>>>,
}

impl Network {
    pub(crate) fn new(nodes: u16, names: &'static [(String, Endpoint)]) -> Self {
        Self {
            names,
            clients: Arc::default(),
            connections: Arc::default(),
            resets: (0..nodes).map(|_| Mutex::default()).collect(),
        }
    }

    pub(crate) fn add_client(&self) {
        self.clients.fetch_add(1, Relaxed);
    }

    /// Returns how the machine `me` is connected.
    pub(crate) fn wire(&self, me: Endpoint, cluster: &Cluster<'_>, service: &'static dyn AnyService) -> Wiring {
        let read_ratio = |setting: Setting| Ratio::from_ppm(cluster.number(setting.name) as u32);
        Wiring {
            me,
            directory: Directory {
                nodes: cluster.nodes(),
                resolve: service.resolver(),
                names: self.names,
            },
            clients: Arc::clone(&self.clients),
            connections: Arc::clone(&self.connections),
            describe: service.describer(),
            retry: choose_retry(cluster.scenario),
            partial: read_ratio(PARTIAL_IO),
            resets: read_ratio(RESETS),
            is_first_edition: cluster.number(EDITION.name) == 1,
        }
    }

    fn resets(&self, node: NodeId) -> MutexGuard<'_, Vec<(Endpoint, Packet)>> {
        self.resets[node.index()].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes the connections of a process that has crashed. It cannot send anything now.
    pub(crate) fn crash(&self, node: NodeId, machine: &Machine) {
        *self.resets(node) = machine.lock().sockets.list_resets();
    }

    /// After a kill the peers are told that the connections are gone. After a cut of the power they stay half open.
    pub(crate) fn boot(&self, ctx: &mut Ctx<'_>) {
        let resets = std::mem::take(&mut *self.resets(ctx.id()));
        let half = Ratio::from_ppm(500_000);
        if !resets.is_empty() && !ctx.stream().on(Topic::Link, |stream| stream.chance(half)) {
            for (to, packet) in resets {
                send(to, packet, ctx);
            }
        }
    }
}

/// Ends the connections of a process that exits by itself.
pub(crate) fn exit(machine: &Machine, ctx: &mut Ctx<'_>) {
    let resets = machine.lock().sockets.list_resets();
    for (to, packet) in resets {
        send(to, packet, ctx);
    }
}

pub(crate) fn send(to: Endpoint, packet: Packet, ctx: &mut Ctx<'_>) {
    match to {
        Endpoint::Node(node) => ctx.send(node, packet),
        Endpoint::Client(client) => ctx.respond(client, packet),
    }
}

/// Returns a pause after which an answer is overdue, unless there is a fault.
fn choose_retry(scenario: &Scenario) -> u64 {
    let network = &scenario.network;
    (3 * network.latency.max_ns.max(network.client_latency.max_ns)).max(RETRY_MIN)
}

/// Returns the time that TCP may need once the faults have ended. It may have just begun its longest pause. What it
/// then sends may find the connection gone, and the first try at a new one may have been lost as well.
pub(crate) fn catch_up(cluster: &Cluster<'_>) -> Duration {
    Duration(2 * RETRY_MAX.max(choose_retry(cluster.scenario)))
}
