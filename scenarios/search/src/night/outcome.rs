//! Turns a night's batches into one report.
//!
//! A *batch* is a sweep of new seeds of one *subject*, a scenario with its overrides, so its report has one scenario.
//! The *ledger* has the failures of earlier nights.

use crate::campaign::{FailureStatus, Ledger};
use crate::findings::retry::RetryResult;
use crate::subject::Subject;
use crate::sweep::merge::in_turn;
use crate::sweep::{FailedSeeds, SweepReport};
use squall_engine::checker::sort;
use squall_engine::scenario::Scenario;

/// Returns the subjects that ran, the merged report of their batches, and the failed seeds by the index among those
/// subjects. Each batch comes with its subject's index.
pub fn merge_batches(
    subjects: &[Subject],
    reports: Vec<(usize, SweepReport)>,
    failed_seeds: FailedSeeds,
    interrupted: bool,
) -> (Vec<Subject>, SweepReport, FailedSeeds) {
    let with_runs = reports.iter().filter(|(_, report)| report.scenarios[0].runs > 0);
    let mut ran: Vec<usize> = with_runs.map(|(index, _)| *index).collect();
    sort::ascending(&mut ran);
    ran.dedup();
    let ran_subjects: Vec<Subject> = ran.iter().map(|index| subjects[*index].clone()).collect();
    let scenarios: Vec<Scenario> = ran_subjects.iter().map(|subject| subject.scenario.clone()).collect();
    // Leaving out the subjects that did not run has changed the indices of the others.
    let mut renumbered = Vec::new();
    for (old_index, report) in reports {
        if let Ok(new_index) = ran.binary_search(&old_index) {
            renumbered.push((new_index, report));
        }
    }
    let report = in_turn(&scenarios, renumbered);
    let failed_seeds = failed_seeds.renumber(|old| ran.binary_search(&old).expect("a subject that failed has run"));
    (ran_subjects, SweepReport { interrupted, ..report }, failed_seeds)
}

/// Makes the report cite the run that first hit a failure, if that failure was known and unfixed `before` tonight. The
/// saved files that explain the failure are those of that run. But after a change, that seed may well pass.
pub fn attribute_to_first_runs(before: &Ledger, retried: &[RetryResult], ran: &[Subject], report: &mut SweepReport) {
    for group in &mut report.groups {
        let known = before.find(&group.failure.signature).filter(|known| known.is_open());
        let Some(known) = known else { continue };
        let mut retries = retried
            .iter()
            .filter(|result| result.signature == known.failure.signature);
        if !retries.any(|result| result.is_unchanged && result.now == Some(FailureStatus::Fails)) {
            continue;
        }
        let run = &known.run;
        // The report can refer only to a subject that ran tonight, with the same overrides.
        if let Some(index) = ran
            .iter()
            .position(|subject| subject.name == run.scenario && subject.set == run.set)
        {
            group.failure = known.failure.clone();
            group.scenario = index;
            group.seed = Some(run.seed);
        }
    }
}
