//! `squall sweep --failed`: reruns only the failures of the last sweep.

use crate::error::CliError;
use crate::sweep::SweepArgs;
use crate::terminal::options::Global;
use crate::terminal::progress::SweepDisplay;
use crate::terminal::signals::interruption;
use squall_report::cut::UnfinishedRow;
use squall_search::store::header::{Header, SweepRules};
use squall_search::subject::Subject;
use squall_search::sweep::isolate::Limits;
use squall_search::sweep::{Seeds, Sweep, SweepReport, sweep};

/// Runs each scenario with its own seeds, without a journal, and returns one combined report and the
/// runs that were cut off.
///
/// # Errors
/// Fails if runs are isolated and the path of the current executable is unknown.
pub(super) fn rerun(
    runs: &[(Subject, Vec<u64>)],
    isolated: Option<Limits>,
    args: &SweepArgs,
    global: &Global,
) -> Result<(SweepReport, Vec<UnfinishedRow>), CliError> {
    let (jobs, time, interrupted) = (args.jobs(), args.time, interruption());
    let mut all: Option<SweepReport> = None;
    let mut unfinished = Vec::new();
    for (number, (subject, seeds)) in runs.iter().enumerate() {
        let (subjects, seeds) = (std::slice::from_ref(subject), Seeds::List(seeds.clone()));
        let header = Header::transient(
            subjects,
            &seeds,
            SweepRules {
                isolated,
                ..SweepRules::default()
            },
        );
        let isolation = header.isolation()?;
        let spent = all.as_ref().map(|all| all.wall).unwrap_or_default();
        let time = time.map(|time| time.saturating_sub(spent));
        let plan = Sweep {
            scenarios: std::slice::from_ref(&subject.scenario),
            seeds,
            bug: subject.bug,
            jobs,
            time,
            max_fail: 0,
            verify_every: 0,
            isolation: isolation.as_ref(),
        };
        let mut display = SweepDisplay::new(global, subjects, None, time);
        let mut report = sweep(&plan, &interrupted, &mut display);
        display.finish();
        unfinished.append(&mut display.unfinished);
        // Missing coverage means nothing in so few runs. But a failure that was not run again has not passed.
        let has_run = report.scenarios[0].runs > 0;
        report.groups.retain(|group| group.seed.is_some() || !has_run);
        report.thin = vec![Vec::new()];
        report.groups.iter_mut().for_each(|group| group.scenario = number);
        match &mut all {
            Some(all) => add(all, report),
            None => all = Some(report),
        }
    }
    Ok((all.expect("there is something to run"), unfinished))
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
