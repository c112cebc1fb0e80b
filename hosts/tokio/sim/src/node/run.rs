//! What the nodes and clients of one run share, and how each starts its runtime from that.

use super::host::OwnedCluster;
use super::service::AnyService;
use crate::machine::addresses::Directory;
use crate::machine::packet::Packet;
use crate::runtime::{Owner, Runtime, Start, read_delays};
use crate::script::{Plan, Script};
use simulator::{Endpoint, Stream};
use squall_engine::internal::machine::Identity;
use squall_fs::Volume;
use squall_hosting::incidents::Incidents;
use squall_hosting::network::Network;
use squall_run::system::Cluster;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// What the nodes and clients of one run have in common.
pub(crate) struct Run {
    pub service: &'static dyn AnyService,
    pub cluster: Arc<OwnedCluster>,
    /// The state of the test, if this is a run of a `Sim` and not of a user's `Service`.
    pub script: Option<Arc<Script>>,
    pub network: Network,
    /// The names of a test's hosts and clients.
    names: &'static [(String, Endpoint)],
    /// How each node spells its paths on the disk. That outlives a crash.
    pub volumes: Vec<Volume>,
    /// For the nodes and for the clients, whether an unannounced timer has had an effect.
    has_hidden_timers: [Arc<AtomicBool>; 2],
    /// Whether a client's packet has reached a node.
    pub has_requests: AtomicBool,
    incidents: Mutex<Incidents>,
}

impl Run {
    /// Begins a run of `service`. If that stands for a `Sim` test, `plan` is the test.
    pub(crate) fn new(service: &'static dyn AnyService, plan: Option<&'static Plan>, cluster: &Cluster<'_>) -> Self {
        let names = plan.map_or(&[][..], |plan| &plan.names);
        let directory = Directory {
            nodes: cluster.nodes(),
            resolve: service.resolver(),
            names,
        };
        Self {
            service,
            cluster: Arc::new(OwnedCluster::new(cluster)),
            script: plan.map(|plan| Script::begin(plan, cluster.scenario)),
            network: Network::new(directory, service.describer()),
            names,
            volumes: (0..cluster.nodes()).map(|_| Volume::default()).collect(),
            has_hidden_timers: Default::default(),
            has_requests: AtomicBool::new(false),
            incidents: Mutex::default(),
        }
    }

    pub(crate) fn incidents(&self) -> MutexGuard<'_, Incidents> {
        self.incidents.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Drops the packet that has arrived at `me` if a test has cut its link.
    #[inline]
    pub(crate) fn admit(&self, packet: &mut Option<(Endpoint, Packet)>, me: Endpoint, owner: &mut impl Owner) {
        if let Some(script) = &self.script
            && packet.take_if(|(from, _)| script.is_cut(*from, me)).is_some()
        {
            owner.trace("lost-in-partition", || serde_json::json!({}));
        }
    }

    /// Returns what `me` can learn about its machine, in boot number `boots`.
    pub(crate) fn identify(&self, me: Endpoint, boots: u32) -> Identity {
        let named = self.names.iter().find(|(_, endpoint)| *endpoint == me);
        let name = named.map(|(name, _)| name.as_str());
        Identity::new(&self.cluster.as_cluster(), me, boots, name)
    }

    /// Starts a machine whose clock reads `local`, for boot number `boots`.
    pub(crate) fn start(&self, me: Endpoint, boots: u32, local: u64, random: Stream) -> Runtime {
        let whole = self.cluster.as_cluster();
        // A node may have settings of its own.
        let cluster = me.node().map_or(whole, |node| whole.at(node));
        let wiring = self.network.wire(me, &cluster);
        Runtime::new(Start {
            wiring,
            identity: self.identify(me, boots),
            local,
            random,
            delays: read_delays(&cluster),
            // A runtime looks for tasks that another machine has woken, at intervals of its age divided by this. A
            // test's clients often wake each other through shared memory, and a service's nodes hardly ever.
            uptime_per_look: if self.script.is_some() { 1_000 } else { 32 },
            // A test's first timers may each draw a delay, so that tasks without any I/O run in several orders too.
            timer_events: if self.script.is_some() { 100 } else { 0 },
            volume: me.node().map(|node| self.volumes[node.index()].clone()),
            has_hidden_timers: Arc::clone(&self.has_hidden_timers[usize::from(me.node().is_none())]),
        })
    }
}
