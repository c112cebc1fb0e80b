//! Builds a simulated world from a scenario and a seed, configuring each component with the drawn parameters.

use crate::run_plan::RunPlan;
use crate::system::hooks::HostHooks;
use crate::system::{Cluster, PlantedBug, Runnable};
use crate::workloads::chains::Chains;
use crate::workloads::client::{Client, ClientConfig};
use crate::workloads::edge_values::EdgeValues;
use crate::workloads::operator::OperatorConfig;
use crate::workloads::script::{Script, ScriptConfig};
use crate::workloads::{Actor, WorldOf};
use checker::internal::sort;
use simulator::{
    ClientId, ClockConfig, ConfigError, DecisionSource, DiskConfig, Duration, FaultAction, Latency, LinkConfig,
    NetworkConfig, NodeId, PlannedFault, Ratio, Shape, Target, Time, TraceSink, World, WorldConfig,
};
use squall_scenario::scenario::{self, DurationRange, Fault, FaultKind, Flips, Pace, Scenario, small};

pub use squall_scenario::parameters::Parameters;

/// The inputs to a world other than the scenario, its drawn parameters and the fault plan.
#[derive(Clone, Copy, Debug)]
pub struct WorldInputs<'a> {
    /// The seed from which all random streams derive.
    pub seed: u64,
    /// The source of the world's random decisions.
    pub chance: &'a DecisionSource,
    /// The faults and operations of a stored run, to replay instead of drawing them from the seed.
    pub run_plan: Option<&'a RunPlan>,
    /// The planted bug to enable, if any.
    pub bug: Option<&'static PlantedBug>,
    /// Whether to record a trace, starting from the first boot.
    pub trace: bool,
}

/// Builds the world for one run: its network, disks, nodes and clients. `draw` has the sizes that the seed has chosen
/// among those that the scenario allows, and `plan` the timed faults. If `sink` is set, it receives the trace
/// regardless of `inputs.trace`.
///
/// # Errors
/// Fails if the simulator rejects the configuration. This cannot happen for anything that scenario validation checks.
pub fn world<S: Runnable>(
    system: &'static S,
    (scenario, draw): (&Scenario, &Parameters),
    plan: Vec<PlannedFault>,
    inputs: WorldInputs<'_>,
    sink: Option<Box<dyn TraceSink>>,
) -> Result<WorldOf<S>, ConfigError> {
    let WorldInputs { run_plan, bug, .. } = inputs;
    let replaced = replaced(&plan);
    let config = world_config(scenario, draw, plan, inputs);
    let cluster = Cluster {
        flips: flips(scenario, run_plan),
        bug,
        ..Cluster::new(scenario, draw)
    };
    let nodes = system.configure(&cluster);

    // An actor is a client, or an operator that administers the cluster. The simulator numbers them all as clients, in
    // this order: the clients, the operator of random commands, and one operator for each command at a fixed time.
    let mut actors = Vec::with_capacity(usize::from(draw.clients) + 1 + scenario.orders.len());
    let own_workload = system.workload(scenario);
    let has_clients = system.description().shape.has_clients();
    for id in 0..draw.clients {
        let mut client = Client::new(ClientConfig {
            given: run_plan.map(|run_plan| run_plan.tasks_of(id)),
            ..client_config(scenario, draw)
        });
        if !has_clients {
            // A world always has a client, even if its system takes no requests.
            client.make_idle();
        } else if let Some(own) = &own_workload {
            client.follow(&**own, ClientId(id), draw);
        }
        actors.push(Actor::from_client(system.connect(&nodes, ClientId(id)), client));
    }
    if let Some(operator) = &scenario.operator {
        let config = OperatorConfig {
            given: run_plan.map(|run_plan| run_plan.orders.clone().unwrap_or_default()),
            replaced,
            ..operator_config(scenario, operator)
        };
        let caller = system.connect(&nodes, ClientId(draw.clients));
        actors.push(Actor::operator_of(caller, config, draw.nodes));
    }
    let faults_end = Time(scenario.time.chaos_ns);
    for order in &scenario.orders {
        let caller = system.connect(&nodes, ClientId(actors.len() as u16));
        actors.push(Actor::scripted_among(caller, order, &scenario.orders, faults_end));
    }
    let mut world = World::with_disk_model(config, scenario.disk.model, nodes, actors, sink)?;
    system.host_hooks().boot_cluster(&mut world);
    Ok(world)
}

/// Returns the simulator's configuration for a run with the timed faults of `plan`.
fn world_config(
    scenario: &Scenario,
    draw: &Parameters,
    plan: Vec<PlannedFault>,
    inputs: WorldInputs<'_>,
) -> WorldConfig {
    let mut config = WorldConfig::new(inputs.seed);
    config.chance = inputs.chance.clone();
    config.network = network(scenario);
    config.disk = disk(scenario);
    config.clocks = ClockConfig {
        offset_max: Duration(scenario.clock.offset_max_ns),
        // The simulator draws no drift. `plan` sets it, so that a fault that changes it can be undone.
        drift_max_ppm: 0,
    };
    config.plan = plan;
    // A node's background work is to apply a batch of entries to its state machine.
    config.work = latency(scenario.cluster.apply);
    // The simulator skips a fault that would take down more nodes than this at once.
    config.max_down = match inputs.run_plan {
        None => small(scenario.max_down(draw.all_nodes().into())),
        // A stored run lists only the faults that were applied, so none of them may be skipped.
        Some(_) => draw.all_nodes(),
    };
    if inputs.run_plan.is_some_and(RunPlan::replays_old) {
        config.network.links.memory = OLD_MESSAGES_KEPT;
    }
    config.trace = inputs.trace;
    config
}

/// Returns the network configuration for the fault phase.
pub fn network(scenario: &Scenario) -> NetworkConfig {
    let from = &scenario.network;
    NetworkConfig {
        latency: latency(from.latency).with_tail(Ratio::from_ppm(from.tail_ppm), Duration(from.tail_max_ns)),
        client_latency: latency(from.client_latency),
        client_connections: from.client_connections,
        loss: Ratio::from_ppm(from.loss_ppm),
        duplicate: Ratio::from_ppm(from.duplicate_ppm),
        duplicate_delay_max: Duration(from.duplicate_delay_ns),
        reorder: Ratio::from_ppm(from.reorder_ppm),
        reorder_delay_max: Duration(from.reorder_delay_ns),
        links: links(scenario),
    }
}

/// The number of old messages that the network keeps if a fault replays them.
const OLD_MESSAGES_KEPT: u32 = 256;

/// Translates the scenario's links. They remember old messages only if a fault replays some.
fn links(scenario: &Scenario) -> LinkConfig {
    let from = &scenario.network.links;
    let replays = |fault: &Fault| matches!(fault.kind, FaultKind::ReplayOld { .. });
    LinkConfig {
        shape: match from.shape {
            scenario::Shape::Uniform => Shape::Uniform,
            scenario::Shape::LongTailed => Shape::LongTailed,
            scenario::Shape::Bimodal => Shape::Bimodal,
            scenario::Shape::Mixed => Shape::Mixed,
        },
        slow: Ratio::from_ppm(from.slow_ppm),
        slow_factor: from.slow_factor,
        huge: Ratio::from_ppm(from.huge_ppm),
        huge_max: Duration(from.huge_max_ns),
        // To the simulator, 0 means no limit.
        bandwidth: from.bandwidth.unwrap_or(0),
        queue_messages: from.queue,
        queue_bytes: from.queue_bytes,
        corrupt: Ratio::from_ppm(from.corrupt_ppm),
        memory: if scenario.faults.iter().any(replays) {
            OLD_MESSAGES_KEPT
        } else {
            0
        },
    }
}

fn disk(scenario: &Scenario) -> DiskConfig {
    let from = &scenario.disk;
    DiskConfig {
        sync: latency(from.sync).with_tail(Ratio::from_ppm(from.slow_ppm), Duration(from.slow_max_ns)),
        lost: Ratio::from_ppm(from.lost_ppm),
        torn: Ratio::from_ppm(from.torn_ppm),
        reorder: Ratio::from_ppm(from.reorder_ppm),
        error: Ratio::from_ppm(from.error_ppm),
        settle_age: Duration(from.rot_age_ns),
        ..DiskConfig::default()
    }
}

fn latency(range: DurationRange) -> Latency {
    Latency::uniform(Duration(range.min_ns), Duration(range.max_ns))
}

/// Returns the settings that the run's upgrades flip, if any. They come from the run plan if there is one, and
/// otherwise from the scenario.
pub fn flips(scenario: &Scenario, run_plan: Option<&RunPlan>) -> Option<Flips> {
    if let Some(run_plan) = run_plan {
        return run_plan.flips;
    }
    let upgrades: Vec<Flips> = scenario
        .faults
        .iter()
        .filter_map(|fault| match fault.kind {
            FaultKind::Upgrade { flips, .. } => Some(flips),
            _ => None,
        })
        .collect();
    Flips::of(|flip| upgrades.iter().any(|flips| flips.has(flip)))
}

/// Returns the nodes that the plan permanently retires, each with the time at which its loss becomes known, sorted by
/// time.
fn replaced(plan: &[PlannedFault]) -> Vec<(Time, NodeId)> {
    let gone = |planned: &PlannedFault| match planned.action {
        FaultAction::Wipe {
            target: Target::Node(node),
            after,
            retires: true,
        } => Some((planned.at + after, node)),
        _ => None,
    };
    let mut replaced: Vec<_> = plan.iter().filter_map(gone).collect();
    sort::ascending(&mut replaced);
    replaced
}

fn operator_config(scenario: &Scenario, from: &scenario::Operator) -> OperatorConfig {
    OperatorConfig {
        every: (Duration(from.every.min_ns), Duration(from.every.max_ns)),
        mix: from.mix,
        min_voters: small(from.min_voters),
        timeout: Duration(from.timeout_ns),
        faults_end: Time(scenario.time.chaos_ns),
        replaced: Vec::new(),
        given: None,
    }
}

fn client_config(scenario: &Scenario, draw: &Parameters) -> ClientConfig {
    let from = &scenario.workload;
    let mix = &scenario.workload.mix;
    let timeout = Duration(from.timeout_ns);
    let weights = if scenario.workload.is_chained && mix.cas > 0 {
        [mix.read, 0, mix.write + mix.cas, mix.append]
    } else {
        [mix.read, mix.write, mix.cas, mix.append]
    };
    let settings = ScriptConfig {
        model: from.model,
        keys: draw.keys,
        mix: weights,
        value_bytes: usize::try_from(draw.value_bytes).expect("bounded by the scenario format"),
        chaos: Duration(scenario.time.chaos_ns),
    };
    ClientConfig {
        script: Script::new(&settings),
        clients: draw.clients,
        think: (Duration(from.think.min_ns), Duration(from.think.max_ns)),
        timeout,
        // Leave time to try several nodes before giving up on an operation.
        attempt: Duration((timeout.0 / 4).max(1)),
        attempt_max: Duration(Pace::of_scenario(scenario).patience_ns(from)),
        operations: draw.operations,
        sticky: draw.sticky,
        faults_end: Time(scenario.time.chaos_ns),
        given: None,
        is_refusal_final: scenario.workload.is_refusal_final,
        late_requests: Ratio::from_ppm(scenario.workload.late_requests_ppm),
        // The deadlines of recovery allow a quarter of the timeout for each attempt.
        retry_pause: Duration(scenario.workload.retry_pause_ns.min(timeout.0 / 4)),
        edge_values: EdgeValues::new(scenario),
        chains: scenario.workload.is_chained.then(|| Chains::new(mix.write > 0)),
        is_aimed: scenario.workload.is_aimed(),
    }
}
