//! One run: a scenario and a seed, from the first boot to the verdict.
//!
//! A run has two phases. In the first, faults are injected while clients work, and every event is checked against the
//! safety properties. Then the faults end, and within `time.settle` the cluster must elect a leader, serve every key
//! and converge. Finally, the client history is checked against the model.

// - `registration` puts a system into the `registry`, with its `runner` and perhaps its `sandbox`.
// - Every run begins as a `request`. `prepare` builds the run, and `phases` drives it.
// - `watch` feeds each step to the checkers, `node_report` receives the nodes' reports, and `judgement` checks the
//   history.
// - `fork` is a paused run that can continue in many ways, and `branch` makes a run leave its seed at given moments.
// - `cues` times faults by any system's messages and roles, and `aimed` times requests by them. `pace` measures a
//   system for a swarm.
// - `activity` counts what a run has exercised, and `tested` names it. `deviation` lists the scripted events that did
//   not happen.
// - `growth`, `refusals`, `steady` and `spinning` check bounded logs, final refusals, service and commands without
//   faults, and runaway timers.
// - `outage` measures how long no write succeeded, and `progress` bounds that beside a healthy majority, which
//   `healing` can bring about. `catch_up` bounds how long a follower lags.
// - `allowance` abandons a run that is too large for the shrinker, and `screening` makes the runs of a sweep cheaper.
// - `restarts` has what the restarts of hosted programs call for, and what they excuse.
// - `memory` stops a run that holds too much data, and `inspection` is how a user looks into a replay.

#[doc(hidden)]
pub mod activity;
mod aimed;
mod allowance;
mod assumed;
mod branch;
mod catch_up;
mod cues;
mod deviation;
mod disk_effects;
mod fork;
mod growth;
mod handlers;
mod healing;
mod heap;
#[doc(hidden)]
pub mod inspection;
mod judgement;
mod memory;
mod node_report;
#[doc(hidden)]
pub mod outage;
mod own_history;
mod pace;
mod phases;
mod prepare;
mod progress;
mod refusals;
mod registration;
#[doc(hidden)]
pub mod registry;
mod report;
mod request;
mod restarts;
mod runner;
#[doc(hidden)]
pub mod sandbox;
mod screening;
mod spinning;
mod steady;
mod steady_warnings;
mod tested;
mod watch;

pub use crate::timetable::Timetable;
pub use allowance::SizeLimit;
pub use branch::Branch;
pub use deviation::Deviation;
pub use fork::Fork;
pub use handlers::Handler;
pub use registration::{Registered, register};
pub use registry::{
    find_nondeterminism_causes, find_own_workload, find_sandbox, list_handlers, list_sandboxes, runs_by_default,
};
pub use report::RunReport;
pub use request::{RunRequest, guarded, run};
pub use screening::{Conformance, screen};
pub use steady_warnings::find_steady_warnings;

use crate::nemesis::{self, CueWatcher, LeaderGuess, Triggers};
use crate::out_of_line::CloneOutOfLine;
use crate::recovery::RecoveryProgress;
use crate::run_plan::RunPlan;
use crate::setup;
use crate::situations::Watcher;
use crate::system::hooks::HostHooks;
use crate::system::own_workload::{Loss, OwnWorkload};
use crate::system::{Inspector, Judge, NodeStatus, PlantedBug, Runnable, StateMachine, System};
use crate::verdict::Failure;
use crate::watchdog::WatchedRun;
use crate::workloads::WorldOf;
use crate::workloads::aim::Aim;
use crate::workloads::history::EffectIndexes;
use crate::workloads::online::Online;
use allowance::Allowance;
use checker::history::History;
use checker::properties::Properties;
use prepare::is_listed;
use simulator::{DecisionSource, NodeId, Step, Time, TraceSink};
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::Scenario;
use std::any::Any;
use std::cell::Cell;
use std::collections::BTreeSet;
use std::fmt;
use std::num::NonZeroU64;
use std::sync::Arc;

pub use crate::verdict::LINEARIZABLE;

pub use squall_base::names::MUST_NOT_HAPPEN;

/// Options for a single run.
#[derive(Clone, Copy, Debug, Default)]
pub struct RunOptions {
    /// The planted bug to enable.
    pub bug: Option<&'static PlantedBug>,
    /// Whether to record the full trace in memory.
    pub trace: bool,
    /// Whether to record the run plan in [`RunReport::run_plan`].
    pub run_plan: bool,
    /// The number of events between entries in [`RunReport::marks`], or `None` to record no marks.
    pub marks: Option<NonZeroU64>,
    /// The size beyond which the run is abandoned as inconclusive, without a history or a run plan.
    pub limit: Option<SizeLimit>,
    /// Whether to record [`RunReport::sightings`].
    pub sightings: bool,
}

/// A sample of the digest partway through a run, for comparing two runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DigestMark {
    /// The last event, as numbered in the trace.
    pub seq: u64,
    /// The first two bytes of the digest at that event.
    pub digest: u16,
}

/// Overrides and hooks for a run, in addition to its scenario, seed and options.
#[derive(Default)]
pub struct Steering<'a> {
    /// The moments at which the run takes another way than its seed, in order.
    pub branches: &'a [Branch],
    /// Receives trace events as they occur, instead of [`RunReport::trace`]. It does not affect the run.
    pub sink: Option<Box<dyn TraceSink>>,
    /// Inspects the world after each step.
    pub probe: Option<Probe<'a>>,
}

/// A read-only callback that inspects the world after each step, before any checks run.
pub struct Probe<'a>(Box<dyn Inspect + 'a>);

trait Inspect: FnMut(&dyn Any, &Step) + Send {}

impl<F: FnMut(&dyn Any, &Step) + Send> Inspect for F {}

impl<'a> Probe<'a> {
    /// Creates a probe that calls `inspect` after each step. It ignores runs of systems other than `S`.
    pub fn new<S: System>(mut inspect: impl FnMut(&WorldOf<StateMachine<S>>, &Step) + Send + 'a) -> Self {
        Self(Box::new(move |world: &dyn Any, step: &Step| {
            if let Some(world) = world.downcast_ref::<WorldOf<StateMachine<S>>>() {
                inspect(world, step);
            }
        }))
    }
}

impl fmt::Debug for Probe<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Probe")
    }
}

/// The inputs that determine a run, once the seed has resolved the scenario.
#[derive(Clone)]
struct RunInputs<'a> {
    scenario: &'a Scenario,
    /// The scenario parameters drawn from the seed.
    draw: &'a Parameters,
    seed: u64,
    options: RunOptions,
    /// An explicit run plan that overrides the seed.
    run_plan: Option<&'a RunPlan>,
    /// The source of low-level random decisions.
    chance: DecisionSource,
    /// Receives the deviations at the end of the run, if they are wanted.
    deviations: Option<&'a Cell<Vec<Deviation>>>,
    /// A time from which the run draws other decisions, and the number that seeds those.
    future: Option<(Time, u64)>,
}

impl<'a> RunInputs<'a> {
    /// Returns the inputs of a run in which the seed draws everything, and no decision is recorded.
    fn new(scenario: &'a Scenario, draw: &'a Parameters, seed: u64, options: RunOptions) -> Self {
        Self {
            scenario,
            draw,
            seed,
            options,
            run_plan: None,
            chance: DecisionSource::Drawn,
            deviations: None,
            future: None,
        }
    }

    /// Shows the run to the watchdog until the result is dropped. One that follows a plan has no seed to be named by.
    fn show_to_watchdog(&self) -> WatchedRun {
        WatchedRun::begin(&self.scenario.name, self.run_plan.is_none().then_some(self.seed))
    }
}

/// The current phase of a run.
#[derive(Clone, Debug)]
enum Phase {
    /// Faults are injected while clients work.
    Faults,
    /// The faults have ended, and the cluster has to recover.
    Recovery(Box<Recovering>),
}

/// State that exists only in the recovery phase.
#[derive(Clone, Debug)]
struct Recovering {
    /// The number of faults injected during the fault phase.
    faults_applied: usize,
    progress: RecoveryProgress,
    /// The nodes that never come back.
    lost: BTreeSet<NodeId>,
}

impl Phase {
    fn recovery(&self) -> Option<&Recovering> {
        match self {
            Self::Faults => None,
            Self::Recovery(recovery) => Some(recovery),
        }
    }
}

/// A run under way: the world, and everything that watches or disturbs it.
struct Run<'a, S: Runnable> {
    system: &'static S,
    world: WorldOf<S>,
    scenario: &'a Scenario,
    draw: Parameters,
    properties: Properties,
    own_properties: Vec<NamedProperty<S::Process>>,
    /// The events that a violated custom property has named.
    witnesses: Vec<crate::system::property::Witness>,
    /// Detects and counts situations: states of the cluster such as a split vote.
    watcher: Watcher,
    /// The faults whose start or end depends on what happens in the run.
    triggers: Triggers<'a>,
    /// Present if a fault waits for a cue.
    cues: Option<CueWatcher>,
    /// Present if the leader is inferred. There are `cues` then too.
    leader: Option<LeaderGuess>,
    /// Present if the seed aims requests at leaders. There are `cues` then too.
    aim: Option<Box<Aim>>,
    next_call: aimed::NextCall,
    /// Present while the system is held to its steadiness.
    steady: Option<Box<steady::SteadyWatch>>,
    /// Present if the scenario demands progress while faults last.
    progress: Option<Box<progress::ProgressWatch>>,
    /// Present if the scenario demands that followers catch up while faults last.
    catch_up: Option<Box<catch_up::CatchUpWatch>>,
    /// The nodes that `time.heal_majority` has healed.
    healed: Vec<NodeId>,
    /// How fast each node's timer fires.
    spins: Vec<spinning::Spin>,
    /// An explicit run plan that overrides the seed.
    run_plan: Option<&'a RunPlan>,
    phase: Phase,
    /// The scenario fault that produced each planned fault.
    origins: Vec<Option<nemesis::FaultOrigin>>,
    /// The faults that have fired, or `None` if the faults do not come from the scenario.
    fault_effects: Option<nemesis::FaultEffects>,
    marks: Vec<DigestMark>,
    mark_every: Option<NonZeroU64>,
    /// What is left of `RunOptions::limit`.
    allowance: Option<Allowance>,
    /// The world's count of digested bytes at which the run's data is next added up.
    next_memory_check: u64,
    effects: EffectIndexes,
    /// The system's own operations and rules, if it brings some in place of the scenario's model.
    own_workload: Option<Arc<dyn OwnWorkload>>,
    /// For each client of the user's own commands, the events in which a node got one of its requests.
    arrivals: Vec<Vec<u64>>,
    /// The online linearizability check, or `None` if the history is only checked at the end.
    online: Option<Online>,
    /// Inspects the world after each step.
    probe: Option<Probe<'a>>,
    /// The planted bug, if it waits for situations.
    gated: Option<&'static PlantedBug>,
    /// Whether the nodes report log observations.
    observes: bool,
    seed: u64,
    faults_end: Time,
    /// The time at which to pause, or `None` to run to the end.
    pause_at: Option<Time>,
    /// The number of times each node's disk had violated its guarantees, as of the node's last boot.
    broken_promises: Vec<u64>,
    /// The last status traced for each node.
    statuses: Vec<Option<NodeStatus>>,
}

impl<S: Runnable> Run<'_, S> {
    /// Checks the history of a run that has `ended`, and reports on it.
    fn conclude(mut self, inputs: &RunInputs<'_>, ended: Checked) -> RunReport {
        let scenario = inputs.scenario;
        if let Some(deviations) = inputs.deviations {
            deviations.set(self.list_deviations());
        }
        // The violation of a property that the scenario leaves out is no failure.
        let mut failure = ended.err().filter(|failure| is_listed(scenario, &failure.property));
        // An undetected corrupt frame takes precedence, since any other failure follows from it.
        failure = self.undetected_damage().or(failure);
        // Nobody wants the history of a run that has outgrown its limit, so it is not checked.
        let is_abandoned = self.allowance.is_some_and(|left| left.is_spent(self.world.steps()));
        if let Some(failure) = failure.take_if(|_| is_abandoned) {
            return self.into_report(Some(*failure), History::new());
        }
        let mut seen = self.collect_history();
        let known_end = failure.clone().filter(|failure| failure.is_known(scenario));
        let ended = failure.clone();
        failure = self.find_gravest(failure, &seen);
        let loss = failure.as_deref().and_then(|failure| self.find_loss(failure));
        let has_allowed_loss = matches!(loss, Some(Loss::Allowed));
        if matches!(loss, Some(Loss::Allowed | Loss::Unexplained(_)))
            && let Some(excused) = self.record_excused()
        {
            seen.history = excused;
        }
        failure = match loss {
            None => failure,
            Some(Loss::Allowed) => ended,
            Some(Loss::Unclaimed(other)) => Some(Box::new(other)),
            Some(Loss::Unexplained(mut other)) => {
                other.prefer_unknown(scenario);
                Some(Box::new(other))
            }
        };
        // A system's own workload may demand more than a correct history, such as availability.
        if failure.is_none() && self.own_workload.is_some() {
            failure = self.grade_own(&seen);
        }
        if let Some(failure) = failure.as_deref_mut() {
            // Add what may explain the failure: the system's assumptions that the run broke, and the details of the
            // first node that has any. Then write the failure to the trace.
            self.add_breaches(failure);
            for node in self.world.nodes() {
                if let Some(process) = self.world.process(node)
                    && self.system.host_hooks().explain_failure(node, process, failure)
                {
                    break;
                }
            }
            self.tell(failure);
        }
        // A run plan must have the random decisions, and a run that only draws them has kept none.
        let is_recorded = inputs.options.run_plan && inputs.chance != DecisionSource::Drawn;
        let recorded = is_recorded.then(|| RunPlan {
            damageable: inputs.draw.damageable,
            flips: setup::flips(scenario, inputs.run_plan),
            ..RunPlan::of::<S>(
                &self.world,
                self.phase.recovery().map(|recovery| recovery.faults_applied),
            )
        });
        let mut timetable = Timetable::default();
        if is_recorded && failure.is_some() {
            let mut clients = self.world.clients().filter_map(|id| self.world.client(id).client());
            timetable = Timetable::new(&self.watcher, &mut clients);
        }
        let findings = failure.iter().flat_map(|it| it.others.iter().chain([&**it]));
        let known_last: Vec<Failure> = findings.filter(|it| it.is_known(scenario)).cloned().collect();
        let mut report = self.into_report(failure.map(|failure| *failure), seen.history);
        if has_allowed_loss {
            activity::Counter::Excused.add(&mut report.activity, restarts::ALLOWED_LOSS, 1);
        }
        for known in known_end.as_deref().into_iter().chain(&known_last) {
            activity::count_known(&mut report.activity, &known.signature);
        }
        RunReport {
            run_plan: recorded.map(Box::new),
            timetable,
            ..report
        }
    }

    /// Returns a copy that continues identically, or `None` if the system's processes cannot be copied.
    fn copied(&self) -> Option<Self> {
        Some(Self {
            system: self.system,
            world: self.world.copied(&|process| self.system.inspector().copy(process))?,
            scenario: self.scenario,
            draw: self.draw,
            properties: self.properties.clone_out_of_line(),
            witnesses: Vec::new(),
            own_properties: self
                .own_properties
                .iter()
                .map(|(name, own)| (*name, own.copied()))
                .collect(),
            watcher: self.watcher.clone_out_of_line(),
            triggers: self.triggers.clone_out_of_line(),
            cues: self.cues.clone(),
            leader: self.leader.clone(),
            aim: self.aim.clone(),
            next_call: self.next_call,
            steady: self.steady.clone(),
            progress: self.progress.clone(),
            catch_up: self.catch_up.clone(),
            healed: self.healed.clone(),
            spins: self.spins.clone(),
            run_plan: self.run_plan,
            phase: self.phase.clone(),
            origins: self.origins.clone(),
            fault_effects: self.fault_effects.clone(),
            marks: self.marks.clone(),
            mark_every: self.mark_every,
            allowance: self.allowance,
            next_memory_check: self.next_memory_check,
            effects: self.effects.clone(),
            own_workload: self.own_workload.clone(),
            arrivals: self.arrivals.clone(),
            // A fork checks the client history only at the end, and has no probe.
            online: None,
            probe: None,
            gated: self.gated,
            observes: self.observes,
            seed: self.seed,
            faults_end: self.faults_end,
            pause_at: self.pause_at,
            broken_promises: self.broken_promises.clone(),
            statuses: self.statuses.clone(),
        })
    }
}

impl CloneOutOfLine for Properties {
    fn clone_out_of_line(&self) -> Self {
        self.clone()
    }
}

impl CloneOutOfLine for Watcher {
    fn clone_out_of_line(&self) -> Self {
        self.clone()
    }
}

impl CloneOutOfLine for Triggers<'_> {
    fn clone_out_of_line(&self) -> Self {
        self.clone()
    }
}

/// A custom property and its name.
type NamedProperty<P> = (&'static str, Box<dyn Judge<P>>);

/// The result of a stretch of a run. The first failure ends the run.
type Checked = Result<(), Box<Failure>>;
