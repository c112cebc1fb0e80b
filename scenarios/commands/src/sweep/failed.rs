//! `squall sweep --failed`: reruns only the failures of the last sweep.

use crate::error::CliError;
use crate::sweep::SweepArgs;
use crate::terminal::options::Global;
use crate::terminal::progress::SweepDisplay;
use crate::terminal::signals::interruption;
use squall_base::plain;
use squall_base::text::counted;
use squall_engine::verdict::FailureKind;
use squall_report::cut::UnfinishedRow;
use squall_report::sweep::stored::LastFailures;
use squall_search::store::header::{Header, SweepRules};
use squall_search::sweep::{Seeds, Sweep, SweepReport, sweep};

/// Runs each scenario with its own seeds, without a journal, and returns one combined report and the
/// runs that were cut off.
///
/// # Errors
/// Fails if runs are isolated and the path of the current executable is unknown.
pub(super) fn rerun(
    last: &LastFailures,
    args: &SweepArgs,
    global: &Global,
) -> Result<(SweepReport, Vec<UnfinishedRow>), CliError> {
    let (jobs, time, interrupted) = (args.jobs(), args.time, interruption());
    let mut all: Option<SweepReport> = None;
    let mut unfinished = Vec::new();
    for (number, run) in last.runs.iter().enumerate() {
        let subject = &run.subject;
        let subjects = std::slice::from_ref(subject);
        let seeds = Seeds::List(run.seeds.clone());
        let header = Header::transient(
            subjects,
            &seeds,
            SweepRules {
                isolated: subject.isolated,
                verify_every: u64::from(run.need_two_runs),
                ..SweepRules::default()
            },
        );
        let isolation = header.isolation()?;
        if let Some(isolation) = &isolation {
            isolation.warm_up(&interrupted);
        }
        let spent = all.as_ref().map(|all| all.wall).unwrap_or_default();
        let time = time.map(|time| time.saturating_sub(spent));
        let plan = Sweep {
            scenarios: std::slice::from_ref(&subject.scenario),
            seeds,
            bug: subject.bug,
            jobs,
            time,
            max_fail: 0,
            verify_every: header.verify_every,
            isolation: isolation.as_ref(),
        };
        let mut display = SweepDisplay::new(global, subjects, None, time);
        let mut report = sweep(&plan, &interrupted, &mut display);
        display.finish();
        unfinished.append(&mut display.unfinished);
        // Missing coverage means nothing in so few runs.
        report.groups.retain(|group| group.seed.is_some());
        report.thin = vec![Vec::new()];
        report.groups.iter_mut().for_each(|group| group.scenario = number);
        match &mut all {
            Some(all) => add(all, report),
            None => all = Some(report),
        }
    }
    Ok((all.expect("there is something to run"), unfinished))
}

/// Describes the seeds that have no new verdict, because they were cut off or their runs were inconclusive.
pub(super) fn list_not_rerun(last: &LastFailures, report: &SweepReport) -> Vec<String> {
    let mut lines = Vec::new();
    for (run, tally) in last.runs.iter().zip(&report.scenarios) {
        let left = (run.seeds.len() as u64).saturating_sub(tally.runs);
        if left > 0 {
            let scenario = plain::line(&run.subject.scenario.name);
            lines.push(format!(
                "a new verdict on {} of {scenario}",
                counted(left, "earlier failure")
            ));
        }
    }
    // Such a run may have ended before it came to the earlier failure.
    for group in &report.groups {
        if group.failure.kind == FailureKind::Inconclusive {
            let signature = plain::line(&group.failure.signature);
            lines.push(format!(
                "a new verdict on {} that ended as {signature}",
                counted(group.count, "run")
            ));
        }
    }
    lines
}

fn add(all: &mut SweepReport, more: SweepReport) {
    all.scenarios.extend(more.scenarios);
    all.groups.extend(more.groups);
    all.thin.extend(more.thin);
    all.out_of_time += more.out_of_time;
    all.interrupted |= more.interrupted;
    all.scenario_times.extend(more.scenario_times);
    all.wall += more.wall;
    all.cpu = all.cpu.zip(more.cpu).map(|(one, other)| one + other);
}
