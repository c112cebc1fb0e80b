//! The runs that a search proposes, and how they are carried out.
//!
//! A *swarm* is a scenario that draws other faults and features, its *ingredients*, for each seed. Lengths of time are
//! counted in *elections*, the time that one election takes, so that they suit fast and slow clusters alike.
//!
//! A run begins with a *fault phase* of `time.chaos`, after which the cluster has `time.settle` to recover. At a
//! *branch* within that phase, a run goes on with another seed and with added faults.

use super::added_fault::AddedFault;
use simulator::{Duration, Time};
use squall_engine::internal::capsule::ProposedRun;
use squall_engine::internal::tally::Tally;
use squall_engine::internal::{divergence, expectation};
use squall_run::recovery::Milestone;
use squall_run::run::{self, Branch, RunOptions, RunReport};
use squall_run::setup::Parameters;
use squall_run::situations::{Landmark, Sighting, Situation};
use squall_run::verdict::Failure;
use squall_scenario::scenario::{Choice, Scenario, Timing, Verdict};
use squall_scenario::swarm;
use squall_scenario::swarm::scales::Scales;

/// Faults go on for this many elections after a run's last branch.
const HORIZON: u64 = 6;
/// A run of a swarm can branch for this many elections, even if its scenario's fault phase is shorter.
const LONGEST: u64 = 40;
/// The most operations that the scenario format allows a client.
const OPERATIONS_MAX: u32 = 100_000;

/// A run that a search proposes: a seed, and the moments at which it takes another way.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidate {
    /// An index into the search's scenarios.
    pub scenario: usize,
    /// The seed of everything before the first branch.
    pub seed: u64,
    /// Ingredients of a pairwise swarm that the seed does not draw itself.
    pub(super) added: Vec<usize>,
    pub(super) branch_points: Vec<BranchPoint>,
}

/// A [`Branch`] whose faults are not yet fitted to a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct BranchPoint {
    pub at: Time,
    pub seed: u64,
    pub faults: Vec<AddedFault>,
}

/// Candidates that differ at most in the seed and the faults of their last branch.
#[derive(Clone, Debug)]
pub struct Batch(pub(super) Vec<Candidate>);

/// What a search and its callers need to know of a finished run.
#[derive(Clone, Debug)]
pub struct CandidateOutcome {
    /// The run.
    pub candidate: Candidate,
    /// The failure, after applying the scenario's expectations.
    pub failure: Option<Failure>,
    /// The number of events, including those that the run shares with others.
    pub events: u64,
    /// Whether the clients got all their answers after the faults ended.
    pub served: bool,
    /// The landmarks that the run passed, if [`RunOptions::sightings`] was set.
    pub sightings: Vec<Sighting>,
    /// The run can branch before this time.
    pub(super) branchable_until: Time,
    /// The time that an election takes.
    pub(super) election: Duration,
    /// Whether a search may add any fault and prolong the faults.
    pub(super) allows_any_fault: bool,
    /// The true time at which the run ended.
    pub(super) end: Time,
    /// The run's counts, if it is a plain seed.
    pub(super) tally: Box<Tally>,
}

impl Candidate {
    /// Creates a candidate that runs a seed unmodified.
    pub fn of_seed(scenario: usize, seed: u64) -> Self {
        Self {
            scenario,
            seed,
            added: Vec::new(),
            branch_points: Vec::new(),
        }
    }

    /// Returns whether the seed alone reproduces the run.
    pub fn is_plain(&self) -> bool {
        self.added.is_empty() && self.branch_points.is_empty()
    }

    /// Returns the scenario that this candidate runs: `scenario` as its seed draws it, with a fault phase that ends
    /// soon after the last branch. If the draw fails, it returns `scenario`, whose run then reports why.
    pub fn resolve(&self, scenario: &Scenario) -> Scenario {
        let resolved = swarm::resolve_with(scenario, self.seed, &self.added);
        let mut resolved = resolved.map_or_else(|_| scenario.clone(), std::borrow::Cow::into_owned);
        if let Some(last) = self.branch_points.last() {
            self.fit_fault_phase(&mut resolved, scenario, last.at);
        }
        resolved
    }

    /// Ends the fault phase of `resolved` soon after the last branch, and scales the limits that depend on its length.
    /// `resolved` is what this candidate's seed has drawn from `scenario`.
    fn fit_fault_phase(&self, resolved: &mut Scenario, scenario: &Scenario, last_branch: Time) {
        let mut end = (last_branch.0 + HORIZON * Scales::of(resolved).election).max(Timing::CHAOS_MIN_NS);
        // The scenario format demands that the commands of the simulated administrator fall within the phase: each
        // scripted one, and the earliest possible periodic one.
        for scripted in &resolved.orders {
            end = end.max(scripted.at_ns + 1);
        }
        if let Some(operator) = &resolved.operator {
            end = end.max(operator.every.min_ns + 1);
        }
        end = end.min(latest_end_of_faults(scenario, resolved).0);

        // The clients must not run out of operations in a longer phase.
        let growth = end.div_ceil(resolved.time.chaos_ns);
        let operations = u64::from(Parameters::new(resolved, self.seed).operations) * growth;
        resolved.workload.operations = Choice::one(operations.min(OPERATIONS_MAX.into()) as u32);
        // A scenario may have a limit on events that is tighter than the default, `MAX_EVENTS`. Such a limit grows with
        // the phase, and by its own size once more for the added faults.
        if resolved.time.max_events < Timing::MAX_EVENTS {
            let factor = u32::try_from(growth + 1).unwrap_or(u32::MAX);
            resolved.time.max_events = resolved.time.max_events.saturating_mul(factor);
        }
        resolved.time.chaos_ns = end;
    }

    /// Runs the candidate. The result is the same every time.
    pub fn run(&self, scenario: &Scenario, options: RunOptions) -> RunReport {
        let resolved = self.resolve(scenario);
        let branches = to_branches(&self.branch_points, scenario, &resolved);
        run::RunRequest::new(&resolved, self.seed, options)
            .with_branches(&branches)
            .execute_guarded()
    }
}

impl ProposedRun for Candidate {
    fn seed(&self) -> u64 {
        self.seed
    }

    fn is_plain(&self) -> bool {
        self.is_plain()
    }

    fn resolve(&self, scenario: &Scenario) -> Scenario {
        self.resolve(scenario)
    }

    fn run(&self, scenario: &Scenario, options: RunOptions) -> RunReport {
        self.run(scenario, options)
    }
}

impl CandidateOutcome {
    /// Returns the outcome of a run that never ended, from which a search learns nothing.
    pub(super) fn stuck(candidate: Candidate, failure: Failure) -> Self {
        Self {
            candidate,
            failure: Some(failure),
            events: 0,
            served: false,
            sightings: Vec::new(),
            branchable_until: Time(0),
            election: Duration(0),
            allows_any_fault: false,
            end: Time(0),
            tally: Box::default(),
        }
    }

    /// Returns the situations among the sightings, each with its time.
    pub fn situations(&self) -> impl Iterator<Item = (Situation, Time)> {
        self.sightings.iter().filter_map(|sighting| match sighting.landmark {
            Landmark::Situation(situation) => Some((situation, sighting.at)),
            Landmark::Shape(_) => None,
        })
    }
}

impl Batch {
    /// Creates a batch of one candidate.
    pub fn of(candidate: Candidate) -> Self {
        Self(vec![candidate])
    }

    /// Keeps the first `runs` candidates, and at least one.
    #[must_use]
    pub fn at_most(mut self, runs: u64) -> Self {
        self.0.truncate(usize::try_from(runs.max(1)).unwrap_or(usize::MAX));
        self
    }

    /// Returns the first candidate, whose scenario and seed the others share.
    pub fn first(&self) -> &Candidate {
        &self.0[0]
    }

    /// Runs the candidates, and returns their outcomes in the same order.
    pub fn run(self, scenario: &Scenario, options: RunOptions) -> Vec<CandidateOutcome> {
        self.run_and_verify(scenario, options, false)
    }

    /// Like [`run`](Self::run). If `is_verified`, a plain seed is run twice, and fails if the two runs differ.
    pub(super) fn run_and_verify(
        self,
        scenario: &Scenario,
        options: RunOptions,
        is_verified: bool,
    ) -> Vec<CandidateOutcome> {
        let first = self.first();
        let resolved = first.resolve(scenario);
        let reports = match first.branch_points.split_last() {
            // Without a branch the candidates cannot differ, so there is only one.
            None => vec![run::guarded(&resolved, first.seed, options)],
            Some((_, shared_points)) => {
                // All candidates have the same branch points but for the last, so the way there can be shared.
                let trunk = to_branches(shared_points, scenario, &resolved);
                let last_points = self.0.iter().filter_map(|candidate| candidate.branch_points.last());
                let futures = to_branches(last_points, scenario, &resolved);
                run::RunRequest::new(&resolved, first.seed, options)
                    .with_branches(&trunk)
                    .execute_futures(&futures)
            }
        };
        let mut difference = None;
        if is_verified && first.is_plain() {
            let again = run::guarded(&resolved, first.seed, options);
            difference = divergence::compare_reports(&resolved, options.bug, &reports[0], &again);
        }
        let election = Duration(Scales::of(&resolved).election);
        let latest_branch_ns = match scenario.expect.verdict {
            // A branch needs at least one election's time for its faults.
            Verdict::Pass => latest_end_of_faults(scenario, &resolved).0.saturating_sub(election.0),
            // This scenario is written to fail. A branch may well miss that failure, so allow no time for any.
            _ => 0,
        };
        let outcomes = self
            .0
            .into_iter()
            .zip(reports)
            .map(|(candidate, report)| CandidateOutcome {
                tally: match candidate.is_plain() {
                    true => Box::new(Tally::of(&report)),
                    false => Box::default(),
                },
                candidate,
                events: report.events,
                // `Durable` is the last step of recovery, in which the clients have read every key again.
                served: report.recovered[Milestone::Durable as usize].is_some(),
                failure: difference.take().or(expectation::judged(scenario, report.failure)),
                sightings: report.sightings,
                branchable_until: Time(resolved.time.chaos_ns.min(latest_branch_ns)),
                election,
                allows_any_fault: allows_any_fault(scenario),
                end: report.end,
            });
        outcomes.collect()
    }
}

/// Returns whether a search may add any fault and prolong the faults. Only a swarm that rules nothing out allows that.
fn allows_any_fault(scenario: &Scenario) -> bool {
    scenario.swarm.as_ref().is_some_and(|swarm| swarm.classes.is_none()) && scenario.expect.never.is_empty()
}

/// Returns the latest time at which the faults of a candidate may end.
fn latest_end_of_faults(scenario: &Scenario, resolved: &Scenario) -> Time {
    let time = &scenario.time;
    if !allows_any_fault(scenario) {
        return Time(time.chaos_ns);
    }
    // Stay well within the run's time limit, so that the cluster has time to recover.
    let prolonged = LONGEST * Scales::of(resolved).election;
    let prolonged = prolonged
        .min(time.max_time_ns.saturating_sub(time.settle_ns) / 2)
        .min(Timing::CHAOS_MAX_NS);
    Time(time.chaos_ns.max(prolonged))
}

/// Turns branch points into branches, with concrete faults for `resolved`, which a seed has drawn from `scenario`.
fn to_branches<'a>(
    points: impl IntoIterator<Item = &'a BranchPoint>,
    scenario: &Scenario,
    resolved: &Scenario,
) -> Vec<Branch> {
    let mut branches = Vec::new();
    for point in points {
        // An added fault is dropped if the scenario allows only its own kinds of faults, and has none that fits.
        let faults = point
            .faults
            .iter()
            .filter_map(|added| added.fault(resolved, allows_any_fault(scenario), point.at));
        branches.push(Branch {
            at: point.at,
            seed: point.seed,
            faults: faults.collect(),
        });
    }
    branches
}
