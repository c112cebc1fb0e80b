//! The runs near a capsule: a small search for a failure that a change of the code has moved, but not mended.
//!
//! Shrinking leaves no slack in a capsule. Its faults last just long enough for the code's timeouts, it has just
//! enough operations to fill a batch, and each recorded delay belongs to one message. A nearby run gives some of that
//! slack back. It stretches or squeezes the times, draws its decisions anew, and may have a whole workload again.
//! Its fixed delays may get a little jitter, for a failure that needs a tie to be broken in a certain way.
//!
//! Every nearby run is within the capsule's [`Limits`], so code that passes the original scenario passes these too.

use super::change::{end_of, find_chaos_min, task_lists, trim_fault_phase};
use super::jury::{Variant, evaluate, reads_back};
use super::limits::{Limits, add_jitter, find_settle, restore_environment};
use super::periods::sort_of_action;
use super::remix::aim;
use crate::capsule::Capsule;
use simulator::{DecisionScope, DecisionSource, Decisions, Ratio, Stream, Topic};
use squall_run::run::{RunOptions, RunReport, guarded};
use squall_run::workloads::tasks::Tasks;
use squall_scenario::scenario::{Choice, Scenario, raise_progress_bound};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

/// The most runs near one capsule.
const RUNS_MAX: u64 = 64;
/// The runs near a capsule, however long it is.
const RUNS_MIN: u64 = 8;
/// Between those bounds, the runs are as many as the capsule's events fit into this number.
const EVENTS_MAX: u64 = 200_000;
/// Every other run only scales the capsule's times by the next of these percentages, until none is left. If the code's
/// timeouts have all changed by about one of them, that run is much like the recorded one.
const PLAIN_SCALES: [u64; 10] = [150, 50, 125, 75, 110, 200, 135, 90, 65, 170];
/// The other runs draw from these. Most are above 100, since shrinking has made the times as short as they can be.
const SCALES: [u64; 10] = [50, 70, 85, 100, 100, 125, 150, 150, 200, 300];
/// The number of workloads that the runs share. Each takes one more run to draw.
const WORKLOADS: u64 = 2;

/// A run that resembles a capsule's.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NearbyRun {
    /// The inputs of the run, which may yet replace the operations. The outcome is still the one that was recorded.
    pub capsule: Capsule,
    /// The seed of fresh decisions, or `None` for those of `capsule`.
    pub seed: Option<u64>,
    /// Takes the place of the capsule's own operations.
    workload: Option<Arc<Workload>>,
}

impl NearbyRun {
    /// Carries out the run.
    pub fn run(&self, options: RunOptions) -> RunReport {
        let (source, seed) = self.find_decisions(DecisionSource::Drawn);
        self.complete().run_by(&source, seed, options)
    }

    /// Returns all inputs of the run but its fresh decisions.
    fn complete(&self) -> Capsule {
        let mut capsule = self.capsule.clone();
        if let Some(tasks) = self.workload.as_ref().and_then(|workload| workload.draw()) {
            capsule.run_plan.clients = tasks.to_vec();
        }
        capsule
    }

    /// Returns the source of the run's decisions, which is `fresh` if it draws them, and its seed.
    fn find_decisions(&self, fresh: DecisionSource) -> (DecisionSource, u64) {
        match self.seed {
            Some(seed) => (fresh, seed),
            // Only proposed, since the times have moved: a recorded loss might fall after the end of the faults.
            None => (
                DecisionSource::Proposed(Arc::clone(&self.capsule.run_plan.decisions)),
                0,
            ),
        }
    }

    /// Returns a sealed capsule of this run, or `None` if it passes or cannot be recorded.
    pub fn capture(&self) -> Option<Capsule> {
        let (source, seed) = self.find_decisions(DecisionSource::Recorded);
        let variant = Variant::new(self.complete(), source, seed);
        let mut capsule = evaluate(variant, None).ok()?.capsule;
        let signature = capsule.outcome.signature.clone();
        let untrimmed = capsule.scenario.clone();
        trim_fault_phase(&mut capsule);
        capsule.scenario.time.settle_ns = find_settle(&untrimmed, capsule.scenario.time.chaos_ns);
        capsule.seal().ok()?;
        (capsule.outcome.signature == signature && reads_back(&capsule)).then_some(capsule)
    }
}

/// As many operations as the scenario's clients draw in a run without faults.
///
/// The capsule's own cannot be repeated instead: checkers rely on unique values, in a form that only the system knows.
#[derive(Debug)]
struct Workload {
    scenario: Scenario,
    seed: u64,
    /// Filled in by the first run that needs them, since only runs are watched for code that hangs.
    tasks: OnceLock<Option<Vec<Tasks>>>,
}

impl Workload {
    /// Returns the tasks of each client, or `None` if the run that draws them aborts.
    fn draw(&self) -> Option<&[Tasks]> {
        // `get_or_init` would block the later runs behind one that hangs.
        if self.tasks.get().is_none() {
            let options = RunOptions {
                run_plan: true,
                ..RunOptions::default()
            };
            let run_plan = guarded(&self.scenario, self.seed, options).run_plan;
            _ = self.tasks.set(run_plan.map(|plan| plan.clients));
        }
        self.tasks.get()?.as_deref()
    }
}

/// Lists the runs near a capsule, the most promising first. `original` is the scenario from which its seed was drawn.
///
/// If that has a swarm, this may run the code under test, as the original seed does before it draws.
pub fn list_nearby(capsule: &Capsule, original: Option<&Scenario>) -> impl Iterator<Item = NearbyRun> + use<> {
    let property = capsule.signature().and_then(|signature| signature.split('/').next());
    let count = if property == Some(squall_base::names::THRESHOLD) {
        // A threshold bounds a figure of the whole run, and another run has other figures.
        0
    } else {
        (EVENTS_MAX / capsule.outcome.events.max(1)).clamp(RUNS_MIN, RUNS_MAX)
    };
    let search = Neighbourhood::new(capsule, original);
    // Some draws are beyond the limits, and are passed over.
    let runs = (0..count * 4).filter_map(move |number| search.draw(number));
    runs.take(count as usize)
}

/// Draws the runs near one capsule.
struct Neighbourhood {
    centre: Capsule,
    limits: Limits,
    workloads: Vec<Arc<Workload>>,
    /// The longest fault phase that a run may have, in nanoseconds.
    chaos_max: u64,
}

impl Neighbourhood {
    fn new(capsule: &Capsule, original: Option<&Scenario>) -> Self {
        let limits = Limits::new(capsule, original);
        let mut centre = capsule.clone();
        trim_fault_phase(&mut centre);
        // These hashes of the recorded run's events say nothing about a new run.
        centre.outcome.marks = Default::default();
        let chaos = centre.scenario.time.chaos_ns;
        let chaos_max = limits.drawn().map_or(u64::MAX, |drawn| drawn.time.chaos_ns.max(chaos));
        let mut calm = centre.scenario.clone();
        if let Some(drawn) = limits.drawn() {
            let clients = drawn.workload.clients.largest().max(calm.workload.clients.largest());
            calm.workload.clients = Choice::one(clients);
        }
        // About as long as the longest run that is drawn.
        calm.end_faults_at(chaos_max.min(3 * chaos + 2 * calm.cluster.election.max_ns));
        let workloads = (0..WORKLOADS).map(|seed| {
            Arc::new(Workload {
                scenario: calm.clone(),
                seed,
                tasks: OnceLock::new(),
            })
        });
        Self {
            centre,
            limits,
            workloads: workloads.collect(),
            chaos_max,
        }
    }

    /// Returns the run with this number, which seeds its choices, or `None` if it is beyond the limits.
    fn draw(&self, number: u64) -> Option<NearbyRun> {
        let mut run = NearbyRun {
            capsule: self.centre.clone(),
            seed: None,
            workload: None,
        };
        match PLAIN_SCALES.get(number as usize / 2) {
            Some(&percent) if number.is_multiple_of(2) => {
                scale_times(&mut run.capsule, &mut |ns| scale(ns, percent));
                scale_delays(&mut run.capsule, percent);
            }
            _ => self.vary(&mut run, number),
        }
        let capsule = &mut run.capsule;
        let chaos = capsule
            .scenario
            .time
            .chaos_ns
            .max(find_chaos_min(capsule))
            .min(self.chaos_max);
        capsule.scenario.end_faults_at(chaos);
        self.limits.keep_deadline(capsule);
        raise_progress_bound(&mut capsule.scenario);
        capsule.run_plan.faults.retain(|fault| fault.at.0 <= chaos);
        self.limits.shorten_faults(capsule);
        capsule.run_plan.decisions = self.limits.propose_decisions(capsule);
        (self.limits.admits(capsule, chaos) && reads_back(capsule)).then_some(run)
    }

    /// Changes the times, the operations and the decisions of a run at random.
    fn vary(&self, run: &mut NearbyRun, number: u64) {
        let random = &mut Stream::new(number, "nearby", 0);
        let capsule = &mut run.capsule;
        if let Some(drawn) = self.limits.drawn() {
            restore_environment(&mut capsule.scenario, drawn);
        }
        // Each stretch of time also differs from the others, since an edit seldom changes all timeouts alike.
        let percent = *random.pick(&SCALES).expect("there are scales");
        let spread = if random.below(2) == 0 { 20 } else { 50 };
        scale_times(capsule, &mut |ns| {
            scale(scale(ns, percent), random.range(100 - spread, 100 + spread))
        });
        // The failure came at the very end of the fault phase, and may now take longer.
        capsule.scenario.time.chaos_ns += random.below(3) * capsule.scenario.cluster.election.max_ns;
        if random.chance(Ratio::from_percent(60)) {
            let workload = random.pick(&self.workloads).expect("there are workloads");
            capsule.scenario.workload.clients = workload.scenario.workload.clients.clone();
            run.workload = Some(Arc::clone(workload));
        }
        // The recorded decisions settle who is elected, and which messages are lost. Fresh ones explore more.
        if random.chance(Ratio::from_percent(40)) {
            shift_decisions(capsule, random);
        } else {
            capsule.run_plan.decisions = Arc::default();
            run.seed = Some(number);
            // Another node may be elected now.
            for fault in &mut capsule.run_plan.faults {
                let reach = self.limits.find_reach(sort_of_action(&fault.action));
                aim(&mut fault.action, reach, random.below(3) > 0);
            }
            // Some runs keep their ties, since the failure may need two events at one instant.
            if random.below(3) > 0 {
                add_jitter(&mut capsule.scenario);
            }
        }
    }
}

fn scale(ns: u64, percent: u64) -> u64 {
    ns.saturating_mul(percent) / 100
}

/// Passes each stretch of time through `scaled`: the gaps between faults, their durations, and the clients' pauses.
fn scale_times(capsule: &mut Capsule, scaled: &mut dyn FnMut(u64) -> u64) {
    let end = end_of(capsule).min(capsule.scenario.time.chaos_ns);
    let mut old = 0;
    let mut new = 0;
    for fault in &mut capsule.run_plan.faults {
        new += scaled(fault.at.0.saturating_sub(old));
        old = fault.at.0;
        fault.at.0 = new;
        if let Some(span) = fault.action.length_mut() {
            span.0 = scaled(span.0);
        }
    }
    // Latencies do not get shorter, so the operations need as much time as before.
    let rest = end.saturating_sub(old);
    capsule.scenario.time.chaos_ns = new + scaled(rest).max(rest);
    for scripted in &mut capsule.scenario.orders {
        scripted.at_ns = scaled(scripted.at_ns);
    }
    for task in task_lists(capsule).flat_map(|tasks| &mut tasks.tasks) {
        task.pause.0 = scaled(task.pause.0);
    }
}

/// Scales the recorded delays of messages between nodes, within the scenario's range.
fn scale_delays(capsule: &mut Capsule, percent: u64) {
    let latency = capsule.scenario.network.latency;
    let decisions = capsule.run_plan.decisions.iter().map(|(subject, place, value)| {
        let is_between_nodes = matches!(
            subject.scope,
            DecisionScope::Link(from, to) if from.node().is_some() && to.node().is_some()
        );
        if subject.topic != Topic::Delay || !is_between_nodes {
            return (subject, place, value);
        }
        // A delay above the usual range came from the tail. It may stay as long as it is.
        let delay = scale(value, percent).clamp(latency.min_ns, latency.max_ns.max(value));
        (subject, place, delay)
    });
    capsule.run_plan.decisions = Arc::new(decisions.collect());
}

/// Moves the decisions of some links to earlier or later messages, as an edit does that sends one less or a few more.
fn shift_decisions(capsule: &mut Capsule, random: &mut Stream) {
    let mut shifts = BTreeMap::new();
    let mut shifted = Decisions::default();
    for (subject, mut place, value) in capsule.run_plan.decisions.iter() {
        if matches!(subject.topic, Topic::Loss | Topic::Delay | Topic::Behind | Topic::Copy) {
            let shift = shifts
                .entry(subject.scope)
                .or_insert_with(|| *random.pick(&[-1, 0, 0, 1, 1, 2]).expect("there are shifts"));
            place.number = place.number.saturating_add_signed(*shift);
        }
        shifted.insert(subject, place, value);
    }
    capsule.run_plan.decisions = Arc::new(shifted);
}
