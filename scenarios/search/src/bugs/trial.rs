//! Runs trials: one search, until its bugs are found or its budget is spent.
//!
//! A *gated* bug is active only once its run has reached certain situations in order, which *opens* its gate.
//!
//! Gated bugs can share a search, because a run is the same with or without such a bug until its gate opens. The search
//! then runs without any bug, and each run that opens a gate is repeated with that bug. For plain seeds this finds the
//! very run that a trial of its own would. A branching search differs in that it learns from the runs without the bug.

use super::{Finding, Plan, RANGE, Trial, TrialKey};
use crate::explore::{Batch, Candidate, CandidateOutcome, Search, Strategy};
use squall_base::clock::ThreadStopwatch;
use squall_engine::recovery::RECOVERS;
use squall_engine::run::RunOptions;
use squall_engine::scenario::Scenario;
use squall_engine::situations::Situation;
use squall_engine::verdict::FailureKind;
use squall_engine::watchdog::{PROCESS, TIMEOUT, Worker};
use std::time::Duration;

/// What a search tells its measurement.
pub(super) enum TrialMessage {
    /// A trial has ended.
    Ended(TrialKey, Trial),
    /// A run fails without any bug.
    Unrelated(Finding),
}

/// What becomes of the open trials of a search if the run under way is stuck. A stuck thread cannot say so itself, so
/// it gives this to the watching thread before each run.
#[derive(Clone, Debug)]
pub(super) struct IfStuck {
    /// Each open trial, and whether the run is one of its own.
    open: Vec<(TrialKey, bool)>,
    /// The trial that the run would end.
    trial: Trial,
}

impl IfStuck {
    /// Ends the trials, `spent` of CPU time into the stuck run. Those that only shared the search are censored.
    pub(super) fn end_stuck(self, spent: Duration) -> Vec<(TrialKey, Trial)> {
        let mut ended = Vec::new();
        for (key, is_own) in self.open {
            let mut trial = self.trial.clone();
            if is_own {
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

/// Runs the trials of `keys`, which are one trial or those of gated bugs over one range, and sends each as it ends. An
/// interrupted trial says nothing, and is not sent; the result is then `None`.
pub(super) fn run(plan: &Plan<'_>, keys: &[TrialKey], worker: &Worker<IfStuck, TrialMessage>) -> Option<()> {
    let scenarios = plan.scenarios;
    let watch = ThreadStopwatch::start();
    let TrialKey { bug, range, blind } = keys[0];
    let is_shared = keys.len() > 1;
    let strategy = plan.strategy.unwrap_or(Strategy::Random);
    let options = RunOptions {
        bug: (!is_shared).then_some(plan.bugs[bug]),
        sightings: is_shared || strategy == Strategy::Branch,
        ..RunOptions::default()
    };
    // The trials whose bug has not been found yet, each with that bug's gate.
    let mut open: Vec<(TrialKey, Vec<Situation>)> = keys
        .iter()
        .map(|key| (*key, plan.bugs[key.bug].gate().collect()))
        .collect();
    let mut search = Search::new(scenarios, strategy, range * RANGE);
    let mut cost = Cost::default();
    // No trial is charged for the checks of gates and the repeated runs.
    let mut uncharged = Duration::ZERO;
    let budget = if blind { plan.blind_budget } else { plan.budget };
    while !open.is_empty() && cost.runs < plan.runs && watch.cpu().saturating_sub(uncharged) < budget {
        if !worker.is_wanted() {
            return None;
        }
        let batch = search.propose().at_most(plan.runs - cost.runs);
        let scenario = &scenarios[batch.first().scenario];
        let ablated = plan
            .ablation
            .and_then(|ablation| ablation.of(scenario, batch.first().seed));
        let scenario = ablated.as_ref().unwrap_or(scenario);
        cost.cpu = watch.cpu().saturating_sub(uncharged);
        let with_next_run = Cost {
            runs: cost.runs + 1,
            ..cost
        };
        let if_stuck = IfStuck {
            open: open.iter().map(|(key, _)| (*key, true)).collect(),
            trial: with_next_run.to_trial(range, Some(stuck_finding(batch.first(), scenario))),
        };
        for outcome in worker.run_job(if_stuck, || batch.run(scenario, options))? {
            cost.runs += 1;
            cost.events += outcome.events;
            search.learn(&outcome);
            cost.cpu = watch.cpu().saturating_sub(uncharged);
            // The bug explains a failure only if the same run passes without it.
            let mut unrelated = to_finding(&outcome, scenario, blind);
            if unrelated.is_some() && !is_shared {
                let if_stuck = IfStuck {
                    open: open.iter().map(|(key, _)| (*key, false)).collect(),
                    trial: cost.to_trial(range, None),
                };
                let again = Batch::of(outcome.candidate.clone());
                let control = worker.run_job(if_stuck, || again.run(scenario, RunOptions { bug: None, ..options }))?;
                unrelated = to_finding(&control[0], scenario, blind);
            }
            // End each open trial whose bug this run shows.
            let mut at = 0;
            while unrelated.is_none()
                && let Some((key, gate)) = open.get(at)
            {
                let found = if is_shared && opens(gate, &outcome) {
                    // The shared run had no bug. This bug would have changed it, so repeat it with the bug.
                    let if_stuck = IfStuck {
                        open: open.iter().map(|(other, _)| (*other, other.bug == key.bug)).collect(),
                        trial: cost.to_trial(range, Some(stuck_finding(&outcome.candidate, scenario))),
                    };
                    let again = Batch::of(outcome.candidate.clone());
                    let bug = Some(plan.bugs[key.bug]);
                    let again = worker.run_job(if_stuck, || again.run(scenario, RunOptions { bug, ..options }))?;
                    to_finding(&again[0], scenario, blind)
                } else {
                    to_finding(&outcome, scenario, blind)
                };
                if found.is_some() {
                    let (key, _) = open.remove(at);
                    worker.send(TrialMessage::Ended(key, cost.to_trial(range, found)));
                } else {
                    at += 1;
                }
            }
            if let Some(finding) = unrelated {
                worker.send(TrialMessage::Unrelated(finding));
            }
            uncharged = watch.cpu().saturating_sub(cost.cpu);
        }
    }
    // The budget is spent, and the remaining trials end without a finding.
    cost.cpu = watch.cpu().saturating_sub(uncharged);
    for (key, _) in open {
        worker.send(TrialMessage::Ended(key, cost.to_trial(range, None)));
    }
    Some(())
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
    // A checker giving up is not a detection, and clients that are served do not notice a member that stays behind.
    let is_unseen = blind && outcome.served && failure.property == RECOVERS;
    (failure.kind != FailureKind::Inconclusive && !is_unseen).then(|| Finding {
        scenario: scenario.name.clone(),
        seed: outcome.candidate.seed,
        steered: !outcome.candidate.is_plain(),
        kind: failure.kind,
        property: failure.property.clone(),
        signature: failure.signature.clone(),
    })
}
