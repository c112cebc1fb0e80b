//! What the sockets of one run have in common, and what becomes of a process's connections when it ends.

use crate::settings::{ACCEPT_ERRORS, PARTIAL_IO, RESETS};
use simulator::{Endpoint, Ratio, Topic};
use squall_net::addresses::{Directory, name_of};
use squall_net::packet::{Describe, Packet};
use squall_net::sockets::{Orphan, Sockets, Wiring};
use squall_run::prelude::*;
use squall_run::run::activity::{Activity, Counter, PARTIAL_IO_FAULT};
use squall_scenario::scenario::Scenario;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The shortest pause before TCP sends something again, in nanoseconds.
const RETRY_MIN: u64 = 20_000_000;
/// The longest pause, as on Linux.
const RETRY_MAX: u64 = 120_000_000_000;
/// The longest pause of a run with hardly any time for faults.
const RETRY_SHORT: u64 = 400_000_000;

/// A node whose programs use sockets.
pub trait Wired: Process<Message = Packet, Response = Packet> {}

impl<P: Process<Message = Packet, Response = Packet>> Wired for P {}

/// The network of one run.
pub struct Network {
    directory: Directory,
    describe: Describe,
    clients: Arc<AtomicU64>,
    connections: Arc<AtomicU64>,
    cuts_made: Arc<AtomicU64>,
    /// For each node, the connections of its last process.
    orphans: Vec<Mutex<Vec<Orphan>>>,
}

impl Network {
    /// Connects the machines of a directory. `describe` shows their packets in a trace.
    pub fn new(directory: Directory, describe: Describe) -> Self {
        Self {
            directory,
            describe,
            clients: Arc::default(),
            connections: Arc::default(),
            cuts_made: Arc::default(),
            orphans: (0..directory.nodes).map(|_| Mutex::default()).collect(),
        }
    }

    /// Returns the name that a test has given a node, or else one such as `n0`.
    pub fn name_of(&self, node: NodeId) -> String {
        name_of(node.into(), self.directory.names)
    }

    /// Lets the nodes reach one more client.
    pub fn add_client(&self) {
        self.clients.fetch_add(1, Relaxed);
    }

    /// Returns how many connections have been opened.
    pub fn count_connections(&self) -> u64 {
        self.connections.load(Relaxed)
    }

    /// Numbers further connections as if so many had been opened.
    pub fn continue_after(&self, connections: u64) {
        self.connections.store(connections, Relaxed);
    }

    /// Adds the partial reads and writes to a run's activity.
    pub fn count_cuts(&self, counts: &mut Activity) {
        let cuts = self.cuts_made.load(Relaxed);
        if cuts > 0 {
            Counter::Injected.add(counts, PARTIAL_IO_FAULT, cuts);
        }
    }

    /// Returns how the machine `me` is connected.
    pub fn wire(&self, me: Endpoint, cluster: &Cluster<'_>) -> Wiring {
        let read_ratio = |setting: Setting| Ratio::from_ppm(cluster.number(setting.name) as u32);
        Wiring {
            me,
            directory: self.directory,
            clients: Arc::clone(&self.clients),
            connections: Arc::clone(&self.connections),
            cuts_made: Arc::clone(&self.cuts_made),
            describe: self.describe,
            retry: choose_retry(cluster.scenario),
            retry_max: choose_retry_max(cluster.scenario),
            partial: read_ratio(PARTIAL_IO),
            resets: read_ratio(RESETS),
            accept_errors: read_ratio(ACCEPT_ERRORS),
        }
    }

    fn orphans(&self, node: NodeId) -> MutexGuard<'_, Vec<Orphan>> {
        self.orphans[node.index()]
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes the connections of a process that has crashed. It cannot send anything now.
    pub fn crash(&self, node: NodeId, sockets: &Sockets) {
        *self.orphans(node) = sockets.list_orphans();
    }

    /// Drops those of a crashed node's connections that lead to a client which the run does not have.
    pub fn forget_absent_clients(&self, node: NodeId, clients: usize) {
        self.orphans(node)
            .retain(|orphan| !is_absent_client(orphan.peer, clients));
    }

    /// Deals with the connections that a booting node had before its crash. If only the process was killed, the peers
    /// are told that they are gone. After a cut of the power they stay half open. A coin decides which it was, unless
    /// a test has killed the process (`is_killed`).
    pub fn boot(&self, is_killed: bool, ctx: &mut Context<'_, impl Wired>) {
        let orphans = std::mem::take(&mut *self.orphans(ctx.id()));
        let half = Ratio::from_ppm(500_000);
        if !orphans.is_empty() && (is_killed || !ctx.stream().on(Topic::Link, |stream| stream.chance(half))) {
            for orphan in orphans {
                send(orphan.peer, orphan.after_crash(), ctx);
            }
        }
    }
}

/// Ends the connections of a process that exits by itself.
pub fn exit(sockets: &Sockets, ctx: &mut Context<'_, impl Wired>) {
    for orphan in sockets.list_orphans() {
        for packet in orphan.after_exit() {
            send(orphan.peer, packet, ctx);
        }
    }
}

/// Returns whether `peer` is none of a run's `clients`. A cluster may have booted with more, which are simply gone.
pub fn is_absent_client(peer: Endpoint, clients: usize) -> bool {
    matches!(peer, Endpoint::Client(client) if client.index() >= clients)
}

/// Sends a packet from a node.
pub fn send(to: Endpoint, packet: Packet, ctx: &mut Context<'_, impl Wired>) {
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

/// Returns the longest pause before TCP sends again, which is capped at the length of the faults to keep [`catch_up`]
/// short. The cap matters only if a clock leaps: a pause that doubles is about as long as the outage so far.
fn choose_retry_max(scenario: &Scenario) -> u64 {
    let longest = scenario.time.chaos_ns.clamp(RETRY_SHORT, RETRY_MAX);
    longest.max(choose_retry(scenario))
}

/// Returns the time that TCP may need once the faults have ended. It may have just begun its longest pause. What it
/// then sends may find the connection gone, and the first try at a new one may have been lost as well.
pub fn catch_up(scenario: &Scenario) -> Duration {
    Duration(choose_retry_max(scenario) + RETRY_SHORT.max(choose_retry(scenario)))
}
