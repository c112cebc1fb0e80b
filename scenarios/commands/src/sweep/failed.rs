//! `squall sweep --failed`: retries the failures that are open in an output directory.

use crate::error::{CliError, Done};
use crate::shared::ending::{EndedSweep, remind_of_open_findings};
use crate::sweep::SweepArgs;
use crate::terminal::options::Global;
use crate::terminal::output;
use crate::terminal::signals::{self, interruption};
use squall_base::clock::Stopwatch;
use squall_base::plain;
use squall_engine::internal::judge::Policy;
use squall_report::sweep::circumstances::Circumstances;
use squall_report::sweep::stored::SavedFailure;
use squall_run::binding;
use squall_search::findings::program::is_same_command;
use squall_search::findings::record::Record;
use squall_search::findings::retry::{Patience, RetryRequest, RetryResult};
use squall_search::findings::{Findings, StoredFinding};
use squall_search::input::open_file;
use squall_search::store::failures;
use squall_search::subject::Subject;
use squall_search::sweep::{Group, SweepReport};
use std::path::Path;

/// Runs `squall sweep --failed`.
pub(super) fn sweep_failed(args: &SweepArgs, global: &Global) -> Done {
    let out = args.out();
    let findings = Findings::at(out, global);
    // This is read before the import, which passes over what it cannot read.
    findings.list()?;
    findings.import_earlier();
    let open = select_open(findings.list()?);
    if open.is_empty() {
        remind_of_open_findings(global, out);
        return Err(refuse_empty(findings, out));
    }
    // From here on, a signal yields a report.
    let interrupted = interruption();
    let drafts = args.reports.drafts(global);
    let watch = Stopwatch::start();
    let signatures: Vec<String> = open.iter().map(|it| it.record.signature.clone()).collect();
    let retry = |finding: &StoredFinding| {
        let request = RetryRequest {
            system: global.system(),
            limits: args.isolate.given(),
            patience: Patience {
                time: args.time.map(|time| time.saturating_sub(watch.elapsed())),
                interrupted: &interrupted,
            },
            open: &signatures,
            // A sweep's result names each failure by its seed, as long as that gives it.
            begins_with_seed: true,
            must_recur: false,
        };
        if binding::traits_of(global.system().name).has_real_servers {
            let signature = plain::line(&finding.record.signature);
            let text = format!("retrying {signature}; if it passes, that takes up to about 90 runs");
            output::notice(global, &text);
        }
        let result = findings.retry(finding, request);
        output::print_retry(global, &result, false);
        result
    };
    let retried: Vec<RetryResult> = open.iter().map(retry).collect();
    let (subjects, mut report) = sum_up(&retried);
    report.wall = watch.elapsed();
    report.cpu = watch.cpu();

    // A failure that no seed gives has its capsule already, and there is no seed to trace and shrink.
    let find_saved = |group: &Group| {
        let result = retried.iter().find(|result| has_failure(result, group))?;
        result.failed.as_ref().filter(|run| !run.is_seed)?;
        let folder = failures::folder_of(out, &group.failure.signature);
        Some(SavedFailure {
            folder: folder.is_dir().then_some(folder),
            replay: Some(result.replay.clone()),
            ..SavedFailure::default()
        })
    };
    let circumstances = Circumstances {
        retried: retried.clone(),
        // A signal after the last retry has cut nothing short.
        signal: signals::ended_early().filter(|_| retried.iter().any(|result| result.now.is_none())),
        ..Circumstances::new(Policy::Particular, args.jobs())
    };
    let ended = EndedSweep {
        subjects: &subjects,
        report: &report,
        circumstances,
        shrink: args.shrink.options(true, args.jobs()),
        out,
        drafts,
    };
    Ok(ended.publish(global, &find_saved, |result| result))
}

/// Returns the open findings that the command line means. Several programs may share a directory, and the pass of one
/// says nothing about the failure of another.
fn select_open(mut findings: Vec<StoredFinding>) -> Vec<StoredFinding> {
    let is_named = |finding: &StoredFinding| {
        let options = &finding.record.run.options;
        let is_as_given =
            |(name, value): &(String, String)| binding::find_given(name).is_none_or(|it| is_same_command(it, value));
        !options.is_empty() && options.iter().all(is_as_given)
    };
    if let Some(system) = binding::find_chosen_system() {
        // A program that has never failed here can only be meant to take the place of one that has.
        let is_replacement = !findings.iter().any(is_named);
        findings.retain(|finding| {
            let Record { run, code, .. } = &finding.record;
            let is_of_system = run.system.as_deref() == Some(system.name) || !run.options.is_empty();
            // What an earlier release has left may not say whose it is.
            let is_unknown = code.is_none() && run.options.is_empty();
            is_named(finding) || is_replacement && is_of_system || is_unknown
        });
    }
    findings.retain(|finding| finding.record.is_open);
    findings
}

/// Returns the error for a directory without an open failure.
fn refuse_empty(findings: Findings<'_>, out: &Path) -> CliError {
    // The likely cause is a wrong `--out`, and then the file that every sweep writes is missing.
    if let Err(error) = open_file(&out.join("results.json"))
        && !findings.exist()
    {
        return error.into();
    }
    let why = match findings.exist() {
        true => "no failure of this code is open there",
        false => "no seed failed in that sweep",
    };
    CliError::Nothing(format!("{}: {why}: there is nothing to run again", out.display()))
}

fn has_failure(result: &RetryResult, group: &Group) -> bool {
    let failed = result.failed.as_ref();
    failed.is_some_and(|run| run.failure.signature == group.failure.signature)
}

/// Gives the retries the form of a sweep's report, and returns it with its subjects.
fn sum_up(retried: &[RetryResult]) -> (Vec<Subject>, SweepReport) {
    let mut subjects: Vec<Subject> = Vec::new();
    let mut report = SweepReport {
        is_time_whole: true,
        ..SweepReport::default()
    };
    for result in retried {
        let Some((subject, tally)) = &result.ran else { continue };
        let index = subjects.iter().position(|known| known == subject).unwrap_or_else(|| {
            subjects.push(subject.clone());
            report.scenarios.push(Default::default());
            report.thin.push(Vec::new());
            subjects.len() - 1
        });
        report.scenarios[index].merge(tally);
        let Some(run) = &result.failed else { continue };
        let mut group = Group::new(run.failure.clone(), index, run.seed);
        // If only a capsule still has the failure, its seed passes now.
        if !run.is_seed {
            group = group.without_seeds();
        }
        group.add_to(&mut report.groups);
    }
    (subjects, report)
}
