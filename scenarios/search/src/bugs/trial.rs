//! Runs trials: one search, until its bugs are found or its budget is spent.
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
use squall_engine::watchdog::{Hand, PROCESS, TIMEOUT};
use std::time::Duration;

/// What a search tells its measurement.
pub(super) enum Sent {
    /// A trial has ended.
    Ended(TrialKey, Trial),
    /// A run fails without any bug.
    Unrelated(Finding),
}

/// What becomes of the open trials of a search if the run under way is stuck.
#[derive(Clone, Debug)]
pub(super) struct Standing {
    /// Each open trial, and whether the run is one of its own.
    open: Vec<(TrialKey, bool)>,
    /// The trial that the run would end.
    trial: Trial,
}

impl Standing {
    /// Ends the trials, `spent` of CPU time into the stuck run. Those that only shared the search are censored.
    pub(super) fn end_stuck(self, spent: Duration) -> Vec<(TrialKey, Trial)> {
        let end = |(key, is_own): (TrialKey, bool)| {
            let mut trial = self.trial.clone();
            trial.found.take_if(|_| !is_own);
            trial.cpu_us += if is_own { spent.as_micros() as u64 } else { 0 };
            (key, trial)
        };
        self.open.iter().copied().map(end).collect()
    }
}

/// Runs the trials of `keys`, which are one trial or those of gated bugs over one range, and sends each as it ends. An
/// interrupted trial says nothing, and is not sent; the result is then `None`.
pub(super) fn run(plan: &Plan<'_>, keys: &[TrialKey], hand: &Hand<Standing, Sent>) -> Option<()> {
    let scenarios = plan.scenarios;
    let watch = ThreadStopwatch::start();
    let (TrialKey { bug, range, blind }, is_shared) = (keys[0], keys.len() > 1);
    let strategy = plan.strategy.unwrap_or(Strategy::Random);
    let options = RunOptions {
        bug: (!is_shared).then_some(plan.bugs[bug]),
        sightings: is_shared || strategy == Strategy::Branch,
        ..RunOptions::default()
    };
    let mut open: Vec<(TrialKey, Vec<Situation>)> = keys
        .iter()
        .map(|key| (*key, plan.bugs[key.bug].gate().collect()))
        .collect();
    let mut search = Search::new(scenarios, strategy, range * RANGE);
    let (mut runs, mut events) = (0, 0);
    // No trial is charged for the checks of gates and the repeated runs.
    let mut uncharged = Duration::ZERO;
    let trial = |(runs, events), cpu: Duration, found| Trial {
        first_seed: range * RANGE,
        runs,
        events,
        cpu_us: u64::try_from(cpu.as_micros()).unwrap_or(u64::MAX),
        found,
    };
    let budget = if blind { plan.blind_budget } else { plan.budget };
    while !open.is_empty() && runs < plan.runs && watch.cpu().saturating_sub(uncharged) < budget {
        hand.is_wanted().then_some(())?;
        let batch = search.propose().at_most(plan.runs - runs);
        let scenario = &scenarios[batch.first().scenario];
        let ablated = plan
            .ablation
            .and_then(|ablation| ablation.of(scenario, batch.first().seed));
        let scenario = ablated.as_ref().unwrap_or(scenario);
        let cpu = watch.cpu().saturating_sub(uncharged);
        let standing = Standing {
            open: open.iter().map(|(key, _)| (*key, true)).collect(),
            trial: trial((runs + 1, events), cpu, Some(find_stuck(batch.first(), scenario))),
        };
        for outcome in hand.attend(standing, || batch.run(scenario, options))? {
            (runs, events) = (runs + 1, events + outcome.events);
            search.learn(&outcome);
            let cpu = watch.cpu().saturating_sub(uncharged);
            // The bug explains a failure only if the same run passes without it.
            let mut unrelated = finding(&outcome, scenario, blind);
            if unrelated.is_some() && !is_shared {
                let standing = Standing {
                    open: open.iter().map(|(key, _)| (*key, false)).collect(),
                    trial: trial((runs, events), cpu, None),
                };
                let again = Batch::of(outcome.candidate.clone());
                let control = hand.attend(standing, || again.run(scenario, RunOptions { bug: None, ..options }))?;
                unrelated = finding(&control[0], scenario, blind);
            }
            let mut at = 0;
            while let Some((key, gate)) = open.get(at).filter(|_| unrelated.is_none()) {
                let found = if is_shared && opens(gate, &outcome) {
                    let standing = Standing {
                        open: open.iter().map(|(other, _)| (*other, other.bug == key.bug)).collect(),
                        trial: trial((runs, events), cpu, Some(find_stuck(&outcome.candidate, scenario))),
                    };
                    let (again, bug) = (Batch::of(outcome.candidate.clone()), Some(plan.bugs[key.bug]));
                    let again = hand.attend(standing, || again.run(scenario, RunOptions { bug, ..options }))?;
                    finding(&again[0], scenario, blind)
                } else {
                    finding(&outcome, scenario, blind)
                };
                match found {
                    Some(_) => hand.send(Sent::Ended(open.remove(at).0, trial((runs, events), cpu, found))),
                    None => at += 1,
                }
            }
            if let Some(finding) = unrelated {
                hand.send(Sent::Unrelated(finding));
            }
            uncharged = watch.cpu().saturating_sub(cpu);
        }
    }
    for (key, _) in open {
        hand.send(Sent::Ended(
            key,
            trial((runs, events), watch.cpu().saturating_sub(uncharged), None),
        ));
    }
    Some(())
}

/// Returns the finding for a run that is stuck.
fn find_stuck(candidate: &Candidate, scenario: &Scenario) -> Finding {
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
    gate.iter().all(|next| reached.any(|(situation, _)| situation == *next))
}

fn finding(outcome: &CandidateOutcome, scenario: &Scenario, blind: bool) -> Option<Finding> {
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
