//! Makes a hosted system runnable.

use super::client::Client;
use super::node::{Node, Shared};
use super::{BootRequest, HostedCluster, HostedSystem};
use crate::settings::SOAK;
use crate::workload::settings::read_number;
use send_wrapper::SendWrapper;
use serde_json::json;
use simulator::internal::supervisor::Restart;
use simulator::{ClientOf, Endpoint, Exposure, TraceEvent, World};
use squall_base::names::{BOOT_EVENT, BOOTED, intern};
use squall_engine::Registered;
use squall_run::panics;
use squall_run::prelude::*;
use squall_run::run::activity::Activity;
use squall_run::run::registry::Info;
use squall_run::run::sandbox::Sandbox;
use squall_run::system::hooks::{HostHooks, Origin};
use squall_run::system::own_workload::OwnWorkload;
use squall_run::system::runnable::{Description, Inspector, Runnable};
use squall_run::verdict::Failure;
use squall_scenario::scenario::Scenario;
use std::sync::Arc;

/// Registers a hosted system, whose runs are made in `sandbox`.
pub fn register(system: impl HostedSystem, sandbox: &'static dyn Sandbox) -> &'static Info {
    Registered::of_runnable(Adapter(system), Some(sandbox)).info()
}

struct Adapter<H>(H);

type NodeOf<H> = Node<<H as HostedSystem>::Cluster>;

impl<H: HostedSystem> Runnable for Adapter<H> {
    type Process = NodeOf<H>;
    type Caller = Client<H::Cluster>;

    fn description(&self) -> &Description {
        self.0.description()
    }

    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        self.0.assumptions(cluster)
    }

    fn workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
        self.0.workload(scenario)
    }

    fn configure(&self, cluster: &Cluster<'_>) -> Vec<Shared<H::Cluster>> {
        let shared = Shared {
            cluster: SendWrapper::new(self.0.create_cluster(cluster)),
            clients: cluster.clients().into(),
        };
        vec![shared; cluster.nodes().into()]
    }

    fn connect(&'static self, nodes: &[Shared<H::Cluster>], id: ClientId) -> Self::Caller {
        Client::new(nodes[0].clone(), id)
    }

    fn inspector(&self) -> &impl Inspector<NodeOf<H>> {
        self
    }

    fn host_hooks(&self) -> &impl HostHooks<NodeOf<H>> {
        self
    }
}

impl<H: HostedSystem> Inspector<NodeOf<H>> for Adapter<H> {
    fn status(&self, node: &NodeOf<H>) -> Option<NodeStatus> {
        node.cluster.is_leader(node.id).map(|is_leader| NodeStatus {
            word: if is_leader { "leader" } else { "follower" },
            epoch: 0,
            is_primary: Some(is_leader),
        })
    }

    fn observe<T: Reporter>(&self, node: &mut NodeOf<H>, tell: &mut T) -> Result<(), T::Stop> {
        for name in node.cluster.take_situations(node.id) {
            tell.sometimes(name);
        }
        Ok(())
    }

    fn properties(&self) -> Vec<OwnProperty<NodeOf<H>>> {
        let to_property = |&(name, about)| OwnProperty::with(name, about, move |_| Reported(name));
        H::PROPERTIES.iter().map(to_property).collect()
    }

    fn obstacle(&self, survivors: &Survivors<'_, NodeOf<H>>) -> Option<Obstacle> {
        let (_, node) = survivors.up().next()?;
        node.cluster.find_obstacle()
    }

    fn waits_until(&self, node: &NodeOf<H>) -> Option<LocalTime> {
        node.cluster.stalled_until(node.id)
    }

    fn catch_up(&self, _: &Survivors<'_, NodeOf<H>>, cluster: &Cluster<'_>) -> Duration {
        self.0.recovery_time(cluster.scenario)
    }
}

impl<H: HostedSystem> HostHooks<NodeOf<H>> for Adapter<H> {
    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
        self.0.bind(scenario, origin)
    }

    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        self.0.runs_by_default(scenario)
    }

    fn boot_cluster<C: ClientOf<NodeOf<H>>>(&self, world: &mut World<NodeOf<H>, C>) {
        let first = world.process(NodeId(0)).expect("no fault has struck yet");
        let cluster = std::rc::Rc::clone(&first.cluster);
        if cluster.starts_under_faults() {
            return;
        }
        let Node { seed, is_traced, .. } = *first;
        let offsets: Vec<LocalTime> = world.nodes().map(|node| world.local_now(node)).collect();
        let before = world.last_event();
        let mut record = |event: TraceEvent| record_boot_event(world, event, before);
        let report = cluster.boot(BootRequest {
            offsets: &offsets,
            seed,
            trace: is_traced.then_some(&mut record),
        });
        // An event has the same number with and without a trace, and after a copy as after a boot.
        world.skip_event_numbers(before + report.events - world.last_event());
        if !report.outcomes.is_empty() {
            world.digest_outcome(report.outcomes.as_bytes());
        }
        if let Some(took) = report.took {
            world.note(None, BOOTED, || json!({ "took": took.0 }));
        }
    }

    fn show_world<C: ClientOf<NodeOf<H>>>(&self, world: &mut World<NodeOf<H>, C>) -> Result<(), Box<Failure>> {
        let cluster = std::rc::Rc::clone(&world.node_config(NodeId(0)).cluster);
        cluster.show_world(world)
    }

    fn soak(&self, scenario: &Scenario) -> Duration {
        Duration(read_number(scenario, &SOAK))
    }

    fn list_restarts(&self, shared: &Shared<H::Cluster>) -> Vec<Restart> {
        shared.cluster.list_restarts()
    }

    fn count_activity(&self, shared: &Shared<H::Cluster>, faults: &Exposure, counts: &mut Activity) {
        shared.cluster.network().count_cuts(counts);
        shared.cluster.count_activity(faults, counts);
    }

    fn explain_failure(&self, id: NodeId, node: &NodeOf<H>, failure: &mut Failure) -> bool {
        node.cluster.explain(id, failure)
    }

    fn nondeterminism_causes(&self) -> Option<&'static str> {
        Some(H::NONDETERMINISM_CAUSES)
    }
}

/// Adds an event of the boot to the run's trace, which has had so many events `before` the boot.
///
/// The times of a trace never decrease, and the run begins at 0. So the event is wrapped in one of that instant.
fn record_boot_event<P: Process, C: ClientOf<P>>(world: &mut World<P, C>, mut event: TraceEvent, before: u64) {
    event.seq += before;
    event.cause = event.cause.map(|cause| cause + before);
    let at_node = event.node.map(|node| Endpoint::Node(NodeId(node)));
    let at = at_node.or(event.client.map(|client| ClientId(client).into()));
    world.note(at, BOOT_EVENT, || json!({ "event": event }));
}

/// The property of this name, whose violations the cluster finds by itself.
#[derive(Clone)]
struct Reported(&'static str);

impl<C: HostedCluster> Property<Node<C>> for Reported {
    fn judge(&mut self, moment: &Moment<'_, Node<C>>) -> Result<(), Broken> {
        // A property sees only nodes. While all are down, a violation waits for the first that comes back.
        let violation = moment
            .up()
            .next()
            .and_then(|(_, node)| node.cluster.take_violation(self.0));
        let Some(failure) = violation else {
            return Ok(());
        };
        let mut broken = Broken::new(intern(failure.rule()), failure.message);
        broken.nodes.extend(failure.node.map(|node| NodeId(node as u16)));
        Err(broken
            .with_line(failure.line)
            .reported_as(failure.kind, failure.details))
    }

    fn at_rest(&mut self, moment: &Moment<'_, Node<C>>) -> Result<(), Broken> {
        self.judge(moment)?;
        // A doubt is no violation of this property, so it takes the way of a panic.
        match moment.up().next().and_then(|(_, node)| node.cluster.find_doubt()) {
            Some(doubt) => panics::raise(doubt),
            None => Ok(()),
        }
    }
}
