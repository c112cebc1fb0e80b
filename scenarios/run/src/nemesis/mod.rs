//! Turns a scenario's faults and a seed into a plan: an explicit list of timed actions, as plain data.
//!
//! Each `[[fault]]` draws from its own stream, so appending a fault to a file does not shift the others. This module
//! schedules timed faults, and `trigger` schedules faults that wait for a situation or one of the `cues`. The
//! submodules, one per domain, expand each injection into actions.

mod clock;
mod clog;
mod cues;
mod disk;
mod effects;
mod exclusive;
mod impair;
mod lasting;
mod leader;
mod network;
mod process;
mod rollout;
mod shape;
mod stop;
mod trigger;
mod unmatched;
mod until;

pub(crate) use cues::{CueWatcher, Sign};
pub(crate) use disk::find_aims;
pub use effects::{EffectEvidence, FaultEffects, FaultOrigin};
pub(crate) use leader::LeaderGuess;
pub(crate) use rollout::list_turns;
pub use trigger::{PendingAction, Triggers};
pub use unmatched::explain_unmatched;

use checker::internal::sort;
use lasting::Lasting;
use simulator::{Domain, Duration, FaultAction, NodeId, PlannedFault, Stream, Time};
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{DurationRange, Fault, FaultKind, HostedProcess, Scenario, Target, When};

/// Draws the fault plan of one run, sorted by time. Only actions that end a fault can fall after the fault phase.
pub fn plan(scenario: &Scenario, draw: &Parameters, seed: u64) -> Vec<PlannedFault> {
    attributed(scenario, draw, seed)
        .into_iter()
        .map(|(planned, _)| planned)
        .collect()
}

/// Like [`plan`], but pairs each action with the `[[fault]]` that injects it.
pub fn attributed(scenario: &Scenario, draw: &Parameters, seed: u64) -> Vec<(PlannedFault, Option<FaultOrigin>)> {
    let mut planner = Planner::new(scenario, draw, seed);
    for (number, fault) in scenario.faults.iter().enumerate() {
        if !depends_on_run(fault) {
            planner.plan_fault_number(number, fault, seed, Time(scenario.time.chaos_ns));
        }
    }
    if let Some(lasting) = Lasting::of(scenario) {
        planner
            .plan
            .retain_mut(|(planned, _)| lasting.keep_on(planned.at, &mut planned.action));
    }
    sort::by_key(&mut planner.plan, |(planned, _)| planned.at.0);
    planner.plan
}

/// Returns whether the end of a scenario's fault is known only during the run, so that `trigger` must schedule it.
fn depends_on_run(fault: &Fault) -> bool {
    fault.until.is_some() || fault.is_exclusive
}

/// Returns the number of the random stream of the fault at `index`: the one that it names, or else its index.
fn find_stream(fault: &Fault, index: usize) -> u64 {
    fault.stream.map_or(index as u64, u64::from)
}

/// Expands faults into timed actions, and collects them in `plan`.
#[derive(Clone)]
struct Planner<'a> {
    draw: &'a Parameters,
    seed: u64,
    stream: Stream,
    plan: Vec<(PlannedFault, Option<FaultOrigin>)>,
    /// The index of the `[[fault]]` being planned.
    origin: Option<usize>,
    /// The node on which the situation was observed, while the fault that it has triggered is planned.
    observed: Option<u32>,
    next_cut: u32,
    /// The baseline drift of each node's clock, in parts per million.
    rates: Vec<i32>,
    /// For each node, the versions of its upgrades.
    versions: Vec<rollout::Versions>,
    /// When the latest rollout of a process is over, at the earliest.
    rolled_out_at: Time,
    /// The processes of a system whose nodes are whole machines.
    processes: Option<&'static [HostedProcess]>,
    /// The seed, which chooses the process for the first `stop` of the current fault, until that is planned.
    first_victim: Option<u64>,
}

impl<'a> Planner<'a> {
    /// Creates a planner whose plan contains only the baseline clock drift.
    fn new(scenario: &Scenario, draw: &'a Parameters, seed: u64) -> Self {
        let mut planner = Self {
            draw,
            seed,
            stream: Stream::new(seed, "drift", 0),
            plan: Vec::new(),
            origin: None,
            observed: None,
            next_cut: 0,
            rates: Vec::new(),
            versions: vec![rollout::Versions::default(); draw.all_nodes().into()],
            rolled_out_at: Time::ZERO,
            processes: scenario.known.processes,
            first_victim: None,
        };
        planner.start_clocks(scenario.clock.drift_max_ppm);
        planner
    }
}

impl Planner<'_> {
    /// Schedules an action that injects the current fault.
    fn add(&mut self, at: Time, action: FaultAction) {
        let shows_as = EffectEvidence::of(&action);
        let origin = self.origin.map(|fault| FaultOrigin { fault, shows_as });
        self.plan.push((PlannedFault { at, action }, origin));
    }

    /// Schedules an action that ends a fault.
    fn add_end(&mut self, at: Time, action: FaultAction) {
        self.plan.push((PlannedFault { at, action }, None));
    }

    /// Draws a number uniformly from `min..=max`.
    fn offset(&mut self, min: i64, max: i64) -> i64 {
        min.wrapping_add_unsigned(self.stream.range(0, max.abs_diff(min)))
    }

    fn draw_duration(&mut self, range: DurationRange) -> Duration {
        Duration(self.stream.range(range.min_ns, range.max_ns))
    }

    /// Plans the fault at index `number`, using that fault's own stream.
    fn plan_fault_number(&mut self, number: usize, fault: &Fault, seed: u64, end: Time) {
        self.stream = Stream::new(seed, "nemesis", find_stream(fault, number));
        self.origin = Some(number);
        self.first_victim = Some(seed);
        self.rolled_out_at = Time::ZERO;
        self.fault(fault, end);
    }

    /// Plans every injection of one fault.
    fn fault(&mut self, fault: &Fault, end: Time) {
        match fault.when {
            // The fault phase is over by then.
            When::At { ns } if Time(ns) >= end => {}
            When::At { ns } => self.plan_injection(Time(ns), &fault.kind, end),
            When::Every(pause) => {
                let mut at = Time(0) + self.draw_duration(pause);
                while at < end {
                    self.plan_injection(at, &fault.kind, end);
                    at += self.draw_duration(pause);
                }
            }
            // The time is only known during the run; see `trigger`.
            When::Reached(_) => {}
        }
    }

    /// Plans the actions of one injection at the time `at`. The fault phase lasts until `end`.
    fn plan_injection(&mut self, at: Time, kind: &FaultKind, end: Time) {
        let first = self.plan.len();
        let kind = &kind.narrowed(&mut |nodes| {
            let drawn = nodes.nodes().nth(self.stream.below(nodes.len().into()) as usize);
            drawn.expect("a process runs somewhere").0.into()
        });
        match kind.describe().domain {
            Domain::Network => self.network(at, kind, end),
            Domain::Process => self.process(at, kind, end),
            Domain::Disk => self.disk(at, kind),
            Domain::Clock => self.clock(at, kind),
        }
        let group = kind.group();
        if group.is_empty() {
            return;
        }
        // Each node of a group gets a copy of what was drawn for one, so that they begin and end together.
        for (planned, origin) in self.plan.split_off(first) {
            for node in group.nodes() {
                let action = planned.action.clone().aimed(node);
                self.plan.push((PlannedFault { action, ..planned }, origin));
            }
        }
    }
}

/// Translates a scenario's target into the simulator's, which picks the node when the fault fires.
fn translate_target(target: Target) -> simulator::Target {
    match target {
        Target::Leader => simulator::Target::Primary,
        Target::Backup => simulator::Target::RandomBackup,
        // If the situation was not observed on a particular node, the fault may hit any node.
        // The actions for a group are aimed at each of its nodes afterwards.
        Target::Any | Target::Observed | Target::Group(_) => simulator::Target::Random,
        Target::Process { .. } => unreachable!("nemesis: one of its nodes has been drawn"),
        Target::Node(node) => {
            simulator::Target::Node(NodeId(u16::try_from(node).expect("bounded by the scenario format")))
        }
    }
}
