//! Turns a night's batches and retries into one report and one exit code.

use crate::campaign::{FailureStatus, Ledger};
use crate::night::retry::RetryResult;
use crate::subject::Subject;
use crate::sweep::SweepReport;
use crate::sweep::merge::in_turn;
use squall_base::exit;
use squall_engine::checker::sort;
use squall_engine::scenario::Scenario;
use squall_engine::verdict::FailureKind;

/// Returns the exit code of the most severe failure, whether it came from the sweep or from a retry.
pub fn decide_exit_code(before: &Ledger, retried: &[RetryResult], report: &SweepReport) -> u8 {
    let kind = |tried: &RetryResult| match tried.now {
        Some(FailureStatus::Passes) => None,
        Some(FailureStatus::Flaky) => Some(FailureKind::NonDeterminism),
        Some(FailureStatus::Fails | FailureStatus::Otherwise) => Some(before.find(&tried.signature)?.failure.kind),
        None => Some(FailureKind::Inconclusive),
    };
    let gravest = retried.iter().filter_map(kind).chain(report.gravest()).max();
    gravest.map_or(exit::PASSED, FailureKind::exit_code)
}

/// Returns the subjects that ran and the merged report of their batches.
pub fn merge_batches(
    subjects: &[Subject],
    reports: Vec<(usize, SweepReport)>,
    interrupted: bool,
) -> (Vec<Subject>, SweepReport) {
    let has_run = |(_, report): &&(usize, SweepReport)| report.scenarios[0].runs > 0;
    let mut ran: Vec<usize> = reports.iter().filter(has_run).map(|(place, _)| *place).collect();
    sort::ascending(&mut ran);
    ran.dedup();
    let subjects: Vec<Subject> = ran.iter().map(|place| subjects[*place].clone()).collect();
    let scenarios: Vec<Scenario> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let placed = |(place, report)| Some((ran.binary_search(&place).ok()?, report));
    let report = in_turn(&scenarios, reports.into_iter().filter_map(placed).collect());
    (subjects, SweepReport { interrupted, ..report })
}

/// Attributes each known failure to the run that first hit it, because that run has the story and the page.
pub fn attribute_to_first_runs(before: &Ledger, ran: &[Subject], report: &mut SweepReport) {
    for group in &mut report.groups {
        let known = before.find(&group.failure.signature).filter(|known| known.is_open());
        let Some(known) = known else { continue };
        let is_its = |subject: &Subject| subject.name == known.run.scenario && subject.set == known.run.set;
        if let Some(place) = ran.iter().position(is_its) {
            group.failure = known.failure.clone();
            (group.scenario, group.seed) = (place, Some(known.run.seed));
        }
    }
}
