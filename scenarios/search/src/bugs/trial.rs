//! Runs trials. A *trial* looks for one planted bug in one range of seeds, until a run fails or its CPU budget is
//! spent. A *search* chooses the runs: plain seeds, or branches from moments of earlier runs.
//!
//! A *gated* bug is active only once its run has reached certain *situations* (named states of the cluster) in order,
//! which *opens* its gate.
//!
//! Gated bugs can share a search, because a run is the same with or without such a bug until its gate opens. The search
//! then runs without any bug, and each run that opens a gate is repeated with that bug. For plain seeds this finds the
//! very run that a trial of its own would. A branching search differs in that it learns from the runs without the bug.

use super::{Finding, Plan, RANGE, Trial, TrialKey};
use crate::explore::{Batch, Candidate, CandidateOutcome, Search, Strategy};
use squall_base::clock::ThreadStopwatch;
use squall_run::recovery::RECOVERS;
use squall_run::run::RunOptions;
use squall_run::situations::Situation;
use squall_run::verdict::FailureKind;
use squall_run::watchdog::{PROCESS, TIMEOUT, Worker};
use squall_scenario::scenario::Scenario;
use std::time::Duration;

/// What a search tells its measurement.
pub(super) enum TrialMessage {
    /// A trial has ended.
    Ended(TrialKey, Trial),
    /// A run fails without any bug.
    Unrelated(Finding),
}

/// What becomes of the pending trials of a search if the run under way is stuck. A stuck thread cannot say so itself,
/// so it gives this to the watching thread before each run.
#[derive(Clone, Debug)]
pub(super) struct IfStuck {
    /// Each pending trial, and whether the stuck run would count as its finding.
    pending: Vec<(TrialKey, bool)>,
    /// The trial that the run would end.
    trial: Trial,
}

impl IfStuck {
    /// Ends all pending trials. Those that count the stuck run as their finding are charged the CPU time that it has
    /// `spent`. The others end without a finding.
    pub(super) fn end_stuck(self, spent: Duration) -> Vec<(TrialKey, Trial)> {
        let mut ended = Vec::new();
        for (key, is_finding) in self.pending {
            let mut trial = self.trial.clone();
            if is_finding {
                trial.cpu_us += spent.as_micros() as u64;
            } else {
                trial.found = None;
            }
            ended.push((key, trial));
        }
        ended
    }
}

/// What a search has cost so far.
#[derive(Clone, Copy, Default)]
struct Cost {
    runs: u64,
    events: u64,
    cpu: Duration,
}

impl Cost {
    /// Returns the trial over the seeds of `range` that ends at this cost.
    fn to_trial(self, range: u64, found: Option<Finding>) -> Trial {
        Trial {
            first_seed: range * RANGE,
            runs: self.runs,
            events: self.events,
            cpu_us: u64::try_from(self.cpu.as_micros()).unwrap_or(u64::MAX),
            found,
        }
    }
}

/// A trial whose bug has not been found yet.
struct PendingTrial {
    key: TrialKey,
    gate: Vec<Situation>,
}

/// The trials of one search. Its methods return `None` if the watching thread has given up on this one during a run.
struct TrialGroup<'a> {
    plan: &'a Plan<'a>,
    worker: &'a Worker<IfStuck, TrialMessage>,
    range: u64,
    /// Whether only failures that clients can see count.
    blind: bool,
    /// Whether several gated bugs share the search, whose own runs then have no bug.
    is_shared: bool,
    options: RunOptions,
    pending: Vec<PendingTrial>,
    cost: Cost,
}

/// Runs the trials of `keys` with one search, and sends each as it ends. `keys` is a single trial, or the trials of
/// several gated bugs over the same range. Returns `None` if it is interrupted; the pending trials are then not sent.
pub(super) fn run(plan: &Plan<'_>, keys: &[TrialKey], worker: &Worker<IfStuck, TrialMessage>) -> Option<()> {
    let watch = ThreadStopwatch::start();
    let strategy = plan.strategy.unwrap_or(Strategy::Random);
    let mut group = TrialGroup::new(plan, keys, strategy, worker);
    let mut search = Search::new(plan.scenarios, strategy, group.range * RANGE, None);
    // The CPU time spent in `judge`. It repeats runs only for the sake of the measurement, so no trial pays for it.
    let mut uncharged = Duration::ZERO;
    let budget = if group.blind { plan.blind_budget } else { plan.budget };
    while !group.pending.is_empty() && group.cost.runs < plan.runs && watch.cpu().saturating_sub(uncharged) < budget {
        if !worker.is_wanted() {
            return None;
        }
        let batch = search.propose().at_most(plan.runs - group.cost.runs);
        let original = &plan.scenarios[batch.first().scenario];
        // An ablation takes one feature out of the scenario, to measure what that feature is worth.
        let ablated = plan
            .ablation
            .and_then(|ablation| ablation.of(original, batch.first().seed));
        let scenario = ablated.as_ref().unwrap_or(original);
        group.cost.cpu = watch.cpu().saturating_sub(uncharged);
        for outcome in group.run_batch(batch, scenario)? {
            group.cost.runs += 1;
            group.cost.events += outcome.events;
            search.learn(&outcome);
            group.cost.cpu = watch.cpu().saturating_sub(uncharged);
            group.judge(&outcome, scenario)?;
            uncharged = watch.cpu().saturating_sub(group.cost.cpu);
        }
    }
    // The budget is spent, and the remaining trials end without a finding.
    group.cost.cpu = watch.cpu().saturating_sub(uncharged);
    for trial in &group.pending {
        group.send_ended(trial.key, None);
    }
    Some(())
}

impl<'a> TrialGroup<'a> {
    /// Begins the trials of `keys`, which differ only in their bugs.
    fn new(
        plan: &'a Plan<'a>,
        keys: &[TrialKey],
        strategy: Strategy,
        worker: &'a Worker<IfStuck, TrialMessage>,
    ) -> Self {
        let TrialKey { bug, range, blind } = keys[0];
        let is_shared = keys.len() > 1;
        let options = RunOptions {
            bug: (!is_shared).then_some(plan.bugs[bug]),
            // Record the situations that each run reaches, to check gates or to choose where to branch.
            sightings: is_shared || strategy == Strategy::Branch,
            ..RunOptions::default()
        };
        let pending = keys.iter().map(|&key| PendingTrial {
            key,
            gate: plan.bugs[key.bug].gate().collect(),
        });
        Self {
            plan,
            worker,
            range,
            blind,
            is_shared,
            options,
            pending: pending.collect(),
            cost: Cost::default(),
        }
    }

    /// Makes the runs that the search has proposed. If one gets stuck, that is the finding of every pending trial.
    fn run_batch(&self, batch: Batch, scenario: &Scenario) -> Option<Vec<CandidateOutcome>> {
        let with_next_run = Cost {
            runs: self.cost.runs + 1,
            ..self.cost
        };
        let if_stuck = IfStuck {
            pending: self.pending.iter().map(|trial| (trial.key, true)).collect(),
            trial: with_next_run.to_trial(self.range, Some(stuck_finding(batch.first(), scenario))),
        };
        self.worker.run_job(if_stuck, || batch.run(scenario, self.options))
    }

    /// Ends each pending trial whose bug this run shows. A run that fails without any bug ends none.
    fn judge(&mut self, outcome: &CandidateOutcome, scenario: &Scenario) -> Option<()> {
        let finding = to_finding(outcome, scenario, self.blind);
        let finding_without_bug = if finding.is_some() && !self.is_shared {
            // The run had the bug, which explains the failure only if the same run passes without it.
            let repeated = self.repeat(&outcome.candidate, scenario, None)?;
            to_finding(&repeated, scenario, self.blind)
        } else {
            finding
        };
        if let Some(unrelated) = finding_without_bug {
            self.worker.send(TrialMessage::Unrelated(unrelated));
            return Some(());
        }
        let mut index = 0;
        while let Some(trial) = self.pending.get(index) {
            let found = if self.is_shared && opens(&trial.gate, outcome) {
                // The shared run had no bug. This bug would have changed it, so repeat it with the bug.
                let repeated = self.repeat(&outcome.candidate, scenario, Some(trial.key.bug))?;
                to_finding(&repeated, scenario, self.blind)
            } else {
                to_finding(outcome, scenario, self.blind)
            };
            if found.is_some() {
                let ended = self.pending.remove(index);
                self.send_ended(ended.key, found);
            } else {
                index += 1;
            }
        }
        Some(())
    }

    /// Repeats a run with the plan's bug of this index, or with no bug. If the run gets stuck, that is a finding only
    /// for the trial of that bug.
    fn repeat(&self, candidate: &Candidate, scenario: &Scenario, bug: Option<usize>) -> Option<CandidateOutcome> {
        let finding_if_stuck = bug.is_some().then(|| stuck_finding(candidate, scenario));
        let if_stuck = IfStuck {
            pending: self
                .pending
                .iter()
                .map(|trial| (trial.key, Some(trial.key.bug) == bug))
                .collect(),
            trial: self.cost.to_trial(self.range, finding_if_stuck),
        };
        let options = RunOptions {
            bug: bug.map(|index| self.plan.bugs[index]),
            ..self.options
        };
        let batch = Batch::of(candidate.clone());
        let mut outcomes = self.worker.run_job(if_stuck, || batch.run(scenario, options))?;
        Some(outcomes.remove(0))
    }

    fn send_ended(&self, key: TrialKey, found: Option<Finding>) {
        self.worker
            .send(TrialMessage::Ended(key, self.cost.to_trial(self.range, found)));
    }
}

/// Returns the finding for a run that is stuck.
fn stuck_finding(candidate: &Candidate, scenario: &Scenario) -> Finding {
    Finding {
        scenario: scenario.name.clone(),
        seed: candidate.seed,
        steered: !candidate.is_plain(),
        kind: FailureKind::Liveness,
        property: PROCESS.to_owned(),
        signature: format!("{PROCESS}/{TIMEOUT}"),
    }
}

/// Returns whether a run reached the situations of `gate` in order.
fn opens(gate: &[Situation], outcome: &CandidateOutcome) -> bool {
    let mut reached = outcome.situations();
    // Each `any` goes on where the last one stopped, which is what demands the order.
    gate.iter().all(|next| reached.any(|(situation, _)| situation == *next))
}

/// Returns a run's failure if it counts as a detection. A `blind` trial counts only what clients can see.
fn to_finding(outcome: &CandidateOutcome, scenario: &Scenario, blind: bool) -> Option<Finding> {
    let failure = outcome.failure.as_ref()?;
    // If the cluster failed to recover but served all its clients, as when one member stays behind, no client noticed.
    let is_unseen = blind && outcome.served && failure.property == RECOVERS;
    // An inconclusive run, such as one on which the checker gave up, has detected nothing.
    (failure.kind != FailureKind::Inconclusive && !is_unseen).then(|| Finding {
        scenario: scenario.name.clone(),
        seed: outcome.candidate.seed,
        steered: !outcome.candidate.is_plain(),
        kind: failure.kind,
        property: failure.property.clone(),
        signature: failure.signature.clone(),
    })
}
