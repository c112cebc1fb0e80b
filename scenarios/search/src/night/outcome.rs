//! Turns a night's batches into one report.
//!
//! A *batch* is a sweep of new seeds of one *subject*, a scenario with its overrides, so its report has one scenario.
//! The *ledger* has the failures of earlier nights.

use crate::campaign::{FailureStatus, Ledger};
use crate::findings::retry::RetryResult;
use crate::subject::Subject;
use crate::sweep::SweepReport;
use crate::sweep::merge::in_turn;
use squall_engine::checker::internal::sort;
use squall_scenario::scenario::Scenario;

/// Returns the subjects that ran, and the merged report of their batches. Each batch has its subject's index.
pub fn merge_batches(
    subjects: &[Subject],
    reports: Vec<(usize, SweepReport)>,
    interrupted: bool,
) -> (Vec<Subject>, SweepReport) {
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
    (ran_subjects, SweepReport { interrupted, ..report })
}

/// Makes the report cite the run that first hit a failure, if that was `before` tonight and the run still fails. The
/// saved files that explain the failure are those of that run. But after a change, that seed may well pass.
pub fn attribute_to_first_runs(before: &Ledger, retried: &[RetryResult], ran: &[Subject], report: &mut SweepReport) {
    for group in &mut report.groups {
        let Some(known) = before.find(&group.failure.signature) else {
            continue;
        };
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
