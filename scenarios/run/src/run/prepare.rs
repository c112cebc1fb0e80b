//! Sets up a run: the world, the fault plan, and the checks that the scenario asks for.

use super::aimed::NextCall;
use super::allowance::Allowance;
use super::catch_up::CatchUpWatch;
use super::progress::ProgressWatch;
use super::spinning::Spin;
use super::steady::SteadyWatch;
use super::{LINEARIZABLE, Phase, Run, RunInputs, registry};
use crate::nemesis::{self, CueWatcher, LeaderGuess, Triggers};
use crate::setup::{self, WorldInputs};
use crate::situations::{Situation, Watcher};
use crate::system::{Cluster, Inspector, PlantedBug, Runnable};
use crate::workloads::aim::Aim;
use crate::workloads::history::EffectIndexes;
use crate::workloads::online::Online;
use checker::properties::{PROPERTIES, Properties, Timing};
use simulator::{ConfigError, Time, TraceSink};
use squall_scenario::scenario::{Cue, Flip, ProgressDemand, Scenario};

/// Builds a run that is ready for its first event.
pub(super) fn prepare<'a, S: Runnable>(
    system: &'static S,
    inputs: &RunInputs<'a>,
    sink: Option<Box<dyn TraceSink>>,
) -> Result<Run<'a, S>, ConfigError> {
    let RunInputs {
        scenario,
        draw,
        seed,
        options,
        run_plan,
        ref chance,
        ..
    } = *inputs;
    // A `run_plan` is given when a stored run is replayed. Otherwise the seed draws the plan, and `origins` says which
    // `[[fault]]` of the scenario each action comes from.
    let (plan, origins): (Vec<_>, Vec<_>) = match run_plan {
        Some(run_plan) => (run_plan.planned().collect(), Vec::new()),
        None => nemesis::attributed(scenario, draw, seed).into_iter().unzip(),
    };
    // A gated bug is enabled only once the run has reached certain situations, so the nodes boot without it.
    let gated = options.bug.filter(|bug| bug.is_gated());
    let bug = options.bug.filter(|_| gated.is_none());
    let world_inputs = WorldInputs {
        seed,
        chance,
        run_plan,
        bug,
        trace: options.trace,
    };
    // An aim refines a planned action. It says, for example, that a crash also cuts the power.
    let aims = nemesis::find_aims(scenario, &plan, &origins);
    let mut world = setup::world(system, (scenario, draw), plan, world_inputs, sink)?;
    world.limit_volumes(super::memory::find_limit());
    for (index, aim) in aims {
        world.aim_planned(index, aim);
    }

    // What watches the run, and the faults that wait for what it sees.
    let info = registry::of(scenario);
    let mut watcher = Watcher::new(draw.all_nodes(), draw.nodes).admitting(&info.situations);
    watcher.wait_for(gated.into_iter().flat_map(PlantedBug::gate));
    if options.sightings {
        watcher.record_sightings();
    }
    let triggers = match run_plan {
        None => Triggers::new(scenario, draw, seed, &mut watcher),
        // A replay has no faults that wait, but must still fire some between two events of one instant.
        Some(run_plan) => Triggers::given(scenario, draw, run_plan.afterwards()),
    };
    // Cues are events, such as a restart, that faults wait for.
    let mut wanted = triggers.list_cues();
    // The leader is guessed only to aim faults and requests. A replay's plan already has their nodes and times.
    let aims_requests = scenario.workload.is_aimed() && run_plan.is_none();
    let needs_guess = scenario.network.infers_leader || aims_requests || wanted.contains(&Cue::Candidate);
    let infers_leader = needs_guess && run_plan.is_none();
    // The guess is updated only while some cue is wanted.
    if infers_leader {
        wanted.push(Cue::NewLeader);
    }
    world.watch_traffic(infers_leader);
    let cues = CueWatcher::new(wanted, draw.all_nodes());
    world.watch_departures(cues.as_ref().is_some_and(CueWatcher::wants_messages));
    let never = scenario.expect.never.iter();
    let never = never.filter_map(|name| Situation::from_name(name));
    watcher.forbid(never, scenario.expect.never_from_ns);

    // What judges the run.
    let own_workload = system.workload(scenario);
    let has_commands = own_workload.as_ref().is_some_and(|own| own.carries_commands());
    let cluster = Cluster {
        flips: setup::flips(scenario, run_plan),
        bug,
        ..Cluster::new(scenario, draw)
    };
    let own = system.inspector().properties().into_iter();
    let own = own.filter(|property| is_listed(scenario, property.name));
    Ok(Run {
        system,
        witnesses: Vec::new(),
        own_properties: own.map(|property| (property.name, property.judge(&cluster))).collect(),
        world,
        scenario,
        draw: *draw,
        properties: build_log_properties(system, &cluster),
        watcher,
        triggers,
        cues,
        leader: infers_leader.then(|| LeaderGuess::new(draw.nodes, draw.all_nodes())),
        aim: aims_requests.then(|| Box::new(Aim::new(scenario, seed))),
        next_call: NextCall::NEVER,
        steady: SteadyWatch::new(system, &cluster),
        progress: watch_progress(system, &cluster),
        catch_up: watch_catching_up(system, &cluster),
        healed: Vec::new(),
        spins: vec![Spin::default(); draw.all_nodes().into()],
        run_plan,
        phase: Phase::Faults,
        pause_at: None,
        origins,
        fault_effects: run_plan.is_none().then(nemesis::FaultEffects::default),
        marks: Vec::new(),
        mark_every: options.marks,
        allowance: options.limit.map(Allowance::new),
        next_memory_check: 0,
        effects: EffectIndexes::default(),
        own_workload,
        arrivals: vec![Vec::new(); if has_commands { draw.clients.into() } else { 0 }],
        online: checks_online(scenario).then(|| Online::new(scenario.workload.model, draw.clients)),
        probe: None,
        gated,
        broken_promises: vec![0; draw.all_nodes().into()],
        statuses: vec![None; draw.all_nodes().into()],
        observes: !system.description().log_properties.is_empty(),
        seed,
        faults_end: Time(scenario.time.chaos_ns),
    })
}

/// Returns the watch of `expect.progress`, if the scenario has that key.
fn watch_progress<S: Runnable>(system: &S, cluster: &Cluster<'_>) -> Option<Box<ProgressWatch>> {
    let Cluster { scenario, draw, .. } = *cluster;
    if !scenario.demands_progress() {
        return None;
    }
    let own_election = system.assumptions(cluster).election();
    ProgressWatch::new(scenario, draw, own_election.unwrap_or(scenario.cluster.election))
}

/// Returns the watch of `expect.catch_up`, if the scenario has that key.
fn watch_catching_up<S: Runnable>(system: &S, cluster: &Cluster<'_>) -> Option<Box<CatchUpWatch>> {
    let Cluster { scenario, draw, .. } = *cluster;
    if scenario.expect.catch_up == ProgressDemand::Off {
        return None;
    }
    let own_election = system.assumptions(cluster).election();
    CatchUpWatch::new(scenario, draw, own_election.unwrap_or(scenario.cluster.election))
}

/// Returns whether the history is checked while it grows.
pub(super) fn checks_online(scenario: &Scenario) -> bool {
    if !scenario.expect.online || !is_listed(scenario, LINEARIZABLE) {
        return false;
    }
    // The online check cannot take back an operation that turns out to be refused.
    let is_refusal_final = scenario.workload.is_refusal_final || registry::find_own_workload(scenario).is_some();
    !is_refusal_final
}

/// Returns whether a property is checked. Properties that `[expect] properties` cannot name are always checked.
pub(super) fn is_listed(scenario: &Scenario, property: &str) -> bool {
    let listed = scenario.expect.properties.iter().any(|listed| listed == property);
    listed || !scenario.known.properties.contains(&property)
}

/// Builds those properties of replicated logs that the scenario asks for.
fn build_log_properties<S: Runnable>(system: &S, cluster: &Cluster<'_>) -> Properties {
    let Cluster {
        scenario, draw, flips, ..
    } = *cluster;
    let listed: Vec<&str> = scenario
        .expect
        .properties
        .iter()
        .map(String::as_str)
        .filter(|name| PROPERTIES.iter().any(|property| property.name == *name))
        .collect();
    // An upgrade may flip a setting node by node. The properties can rely only on a setting that it leaves alone.
    let is_constant = |flip| !flips.is_some_and(|flips| flips.has(flip));
    let rules = scenario.log_rules();
    let timing = Timing {
        election_timeout_min: scenario.cluster.election.min_ns,
        election_timeout_max: scenario.cluster.election.max_ns,
        heartbeat_interval: scenario.cluster.heartbeat_ns,
        check_quorum: rules.check_quorum && is_constant(Flip::CheckQuorum),
    };
    let (index, term) = system.description().founded_at;
    let all = Properties::new(draw.nodes.into())
        .founded_at(index, term)
        .pre_vote(rules.pre_vote && is_constant(Flip::PreVote))
        .timing(timing);
    let all = if system.description().defers_facts {
        all.defer_facts()
    } else {
        all
    };
    all.only(&listed).expect("every listed property is one of them")
}
