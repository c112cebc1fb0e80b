//! Makes a service runnable.

use super::calls::Calls;
use super::client::Client;
use super::node::host::State;
use super::node::run::Run;
use super::node::service::AnyService;
use super::node::{KeepsRunning, Node, NodeConfig, hides_processor};
use super::sandbox::TokioSandbox;
use super::script::Plan;
use super::settings;
use crate::machine::packet::KINDS;
use squall_engine::Registered;
use squall_hosting::scenarios::{OF_CLUSTER, OF_SINGLE};
use squall_hosting::{RESTART_AFTER, network};
use squall_run::logbook::Logbook;
use squall_run::prelude::*;
use squall_run::run::activity::Activity;
use squall_run::system::GENERIC_SHARES;
use squall_run::system::hooks::{HostHooks, TestScript};
use squall_run::system::own_workload::OwnWorkload;
use squall_run::system::runnable::{Description, Inspector, Runnable, has_primary};
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::{FOR_ANY_SYSTEM, Scenario};
use std::sync::Arc;

/// What makes two runs differ although the C library is interposed.
const CAUSES: &str = "\
the usual causes:
  an order or a hash of addresses on the heap, or of a thread's ID: use numbers of your own
  randomness or time from the processor, /dev/urandom or a raw system call
  a value that was made before the run, such as a HashMap in the service: create all state in `serve`
  if runs are not forked, a static or Tokio's own seed: use `Sim`, `check!` or the command line";

macro_rules! causes_in_processes {
    () => {
        "\
  a real file that has changed between the runs
  `rdrand` in a program that does not ask `cpuid` first, as a build for one processor may not
  an order or a hash of addresses, in a closure or a client, or if a container forbids the call `personality`
  a value that was made before the run, such as a HashMap in the service: create all state in `serve`"
    };
}

const CAUSES_IN_PROCESSES: &str = concat!("the usual causes:\n  ", causes_in_processes!());
const CAUSES_WITH_PROCESSOR: &str = concat!(
    "this machine cannot hide its processor, since it lacks `cpuid_fault`. So programs find its random numbers, as \
     C++'s `std::random_device` and OpenSSL do, and the number of its core. Other causes:\n  ",
    causes_in_processes!()
);

const CAUSES_WITHOUT_LIBC: &str = "\
the usual causes:
  the order of a HashMap or HashSet: use BTreeMap or BTreeSet
  an order of tasks from Tokio's watch or own select!: build with RUSTFLAGS=\"--cfg tokio_unstable\"
  std's Instant::now or SystemTime::now: use tokio::time::Instant or squall_tokio::wall_clock
  rand::rng or Uuid::new_v4: seed a generator with squall_tokio::random
  a static, a thread or std::fs: create all state in `serve`, and use squall_tokio::fs";

/// A service, as the engine's system.
struct Simulated {
    /// The test that the service stands for, if any.
    plan: Option<&'static Plan>,
    service: &'static dyn AnyService,
    description: Description,
}

pub(crate) fn register(service: &'static dyn AnyService, plan: Option<&'static Plan>) -> Registered {
    let has_binary = plan.is_some_and(Plan::has_binary);
    let has_own_commands = service.workload().is_some();
    let description = Description {
        shape: describe_shape(service),
        models: match service.models() {
            // Every scenario has a model, although `Calls` takes its place here.
            [] if !has_own_commands => &[Model::Register],
            models => models,
        },
        has_own_commands,
        settings: [
            service.settings(),
            &settings::list(service.has_own_processes() || has_binary),
            // A `Service` declares settings of its own instead, and one of them may have this name.
            if plan.is_some() { &[Setting::CHOICES] } else { &[] },
        ]
        .concat()
        .leak(),
        message_kinds: [service.message_kinds(), &KINDS].concat().leak(),
        scenarios: list_scenarios(service),
        // A single server has no leader to depose, so its swarm is worth no more than its other scenarios.
        shares: if service.is_single() { &[] } else { GENERIC_SHARES },
        sometimes: service.sometimes(),
        log_properties: service.log_properties(),
        bugs: service.bugs(),
        ..Description::of_host(service.name(), service.about())
    };
    let system = Simulated {
        plan,
        service,
        description,
    };
    Registered::of_runnable(system, Some(&TokioSandbox))
}

fn describe_shape(service: &dyn AnyService) -> SystemShape {
    let mut shape = service.shape();
    if let Some(timeout) = service.election_timeout() {
        shape = shape.paced_by(*timeout.end());
    }
    if service.is_single() && !shape.declares_sizes() {
        return shape.nodes([1]);
    }
    shape
}

/// Returns the built-in scenarios that suit the service. One of its own replaces the one of the same name.
fn list_scenarios(service: &dyn AnyService) -> Vec<(&'static str, &'static str)> {
    let own = service.scenarios();
    let mut built_in = if service.is_single() {
        OF_SINGLE.to_vec()
    } else {
        [FOR_ANY_SYSTEM, OF_CLUSTER].concat()
    };
    built_in.retain(|(name, _)| own.iter().all(|it| it.0 != *name));
    [built_in, own].concat()
}

impl Runnable for Simulated {
    type Process = Node;
    type Caller = Client;

    fn description(&self) -> &Description {
        &self.description
    }

    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        self.service.assumptions(cluster)
    }

    fn workload(&self, _: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
        match self.service.workload() {
            Some(commands) => Some(commands.into()),
            None => self.service.models().is_empty().then(|| Arc::new(Calls) as _),
        }
    }

    fn configure(&self, cluster: &Cluster<'_>) -> Vec<NodeConfig> {
        vec![NodeConfig::new(Run::new(self.service, self.plan, cluster)); cluster.nodes().into()]
    }

    fn connect(&'static self, nodes: &[NodeConfig], id: ClientId) -> Client {
        let run = &nodes[0].run;
        run.network.add_client();
        Client::new(Arc::clone(run), id)
    }

    fn inspector(&self) -> &impl Inspector<Node> {
        self
    }

    fn host_hooks(&self) -> &impl HostHooks<Node> {
        self
    }
}

impl Inspector<Node> for Simulated {
    fn takes_command(&self, command: &Operation) -> bool {
        self.service.takes_command(command)
    }

    fn is_led(&self, survivors: &Survivors<'_, Node>) -> bool {
        has_primary(survivors, |node| self.status(node))
    }

    fn status(&self, node: &Node) -> Option<NodeStatus> {
        node.reported.status
    }

    fn progress(&self, node: &Node) -> NodeProgress {
        node.reported
            .progress
            .or_else(|| node.reported.logbook.as_ref().map(Logbook::progress))
            .unwrap_or_default()
    }

    fn inspect(&self, node: &Node) -> impl serde::Serialize {
        let state = node.reported.state.as_deref();
        state.map_or_else(|| serde_json::json!({}), State::show)
    }

    fn observe<T: Reporter>(&self, node: &mut Node, tell: &mut T) -> Result<(), T::Stop> {
        for name in node.reported.reached.drain(..) {
            tell.sometimes(name);
        }
        node.reported.logbook.as_mut().map_or(Ok(()), |book| book.tell(tell))
    }

    fn properties(&self) -> Vec<OwnProperty<Node>> {
        let about = "a node's `serve` returns only after an error of its disk";
        let mut properties = vec![OwnProperty::new::<KeepsRunning>("keeps-running", about)];
        properties.extend(self.service.properties());
        properties
    }

    fn waits_until(&self, node: &Node) -> Option<LocalTime> {
        node.stalled_until()
    }

    fn obstacle(&self, survivors: &Survivors<'_, Node>) -> Option<Obstacle> {
        self.service.obstacle(survivors)
    }

    /// When the faults end, a node may be about to restart.
    fn catch_up(&self, _: &Survivors<'_, Node>, cluster: &Cluster<'_>) -> Duration {
        let of_network = network::catch_up(cluster.scenario);
        Duration(RESTART_AFTER.0 + of_network.0 + self.service.catch_up(cluster).0)
    }
}

impl HostHooks<Node> for Simulated {
    fn count_activity(&self, config: &NodeConfig, _: &simulator::Exposure, counts: &mut Activity) {
        config.run.network.count_cuts(counts);
        config.run.incidents().count(counts);
    }

    fn test_script(&self, config: &NodeConfig) -> Option<Arc<dyn TestScript>> {
        Some(config.run.script.clone()?)
    }

    /// If a run has got stuck, each node that has a process of its own says what it waits for. Unless a checker has
    /// found a wrong answer, it also says what it has found missing.
    fn explain_failure(&self, _: NodeId, node: &Node, failure: &mut Failure) -> bool {
        if failure.kind == FailureKind::Liveness {
            node.add_waits(&mut failure.details);
        }
        let has_stopped = ["keeps-running/", "test/"]
            .iter()
            .any(|start| failure.signature.starts_with(start));
        if has_stopped || matches!(failure.kind, FailureKind::Liveness | FailureKind::Inconclusive) {
            node.add_gaps(&mut failure.details);
        }
        false
    }

    /// Returns whether `serve` seems stuck before the end of its own assertions. A server may rightly wait for ever.
    /// But if the service gives Squall nothing to check, `serve` is taken for a test that must get to its end.
    fn is_mid_script(&self, node: &Node) -> bool {
        let service = self.service;
        let has_checks = !service.models().is_empty()
            || service.workload().is_some()
            || !service.properties().is_empty()
            || !service.log_properties().is_empty();
        self.plan.is_none() && !has_checks && node.is_waiting_unobserved()
    }

    fn nondeterminism_causes(&self) -> Option<&'static str> {
        let has_processes = self.service.has_own_processes() || self.plan.is_some_and(Plan::has_binary);
        Some(if !squall_libc::is_available() {
            CAUSES_WITHOUT_LIBC
        } else if !has_processes {
            CAUSES
        } else if hides_processor() {
            CAUSES_IN_PROCESSES
        } else {
            CAUSES_WITH_PROCESSOR
        })
    }
}
