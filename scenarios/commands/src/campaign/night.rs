//! `squall campaign run`: its arguments, and the assembly of a night's result.

use crate::campaign::display::NightDisplay;
use crate::error::{CliError, Done};
use crate::parse;
use crate::shared::args::{Changes, IsolateArgs, processors};
use crate::shared::ending::remind_of_open_findings;
use crate::shared::publish::{Reports, publish};
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout};
use crate::terminal::signals::{self, interruption};
use chrono::NaiveTime;
use clap::Args;
use squall_base::notices::attempt;
use squall_base::program;
use squall_base::seed::parse_seed;
use squall_engine::internal::judge::{Judgement, Policy};
use squall_report::campaign::night::{NightResult, head};
use squall_report::campaign::page::{self, CampaignReport};
use squall_report::cut::UnfinishedRow;
use squall_report::sweep;
use squall_report::sweep::circumstances::Circumstances;
use squall_report::sweep::document::{FailureGroup, SweepResult};
use squall_report::sweep::stored::SavedFailure;
use squall_search::campaign::{Entry, FailureStatus, Ledger, Night};
use squall_search::findings::Findings;
use squall_search::findings::retry::RetryResult;
use squall_search::night::outcome::{attribute_to_first_runs, merge_batches};
use squall_search::night::outlook::Outlook;
use squall_search::night::weight::{self, Weight};
use squall_search::night::{NightPlan, NightRunner};
use squall_search::store::failures;
use squall_search::store::header::{Header, SweepRules, identify_code};
use squall_search::store::ledger::LedgerFile;
use squall_search::subject::Subject;
use squall_search::sweep::{Group, Seeds, SweepReport};
use squall_search::{commit, corpus, host};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Arguments of `squall campaign run`.
#[derive(Args, Debug)]
pub(crate) struct NightArgs {
    /// The campaign directory; created if it does not exist
    #[arg(value_name = "DIR")]
    pub(crate) folder: PathBuf,
    /// Built-in scenarios or paths to .toml files (default: all built-in ones that apply to the system)
    #[arg(value_name = "SCENARIO")]
    pub(crate) scenarios: Vec<String>,
    /// Run only the scenarios with this tag (`squall list tags`); if repeated, all tags must match
    #[arg(long, value_name = "TAG")]
    pub(crate) tag: Vec<String>,
    #[command(flatten)]
    pub(crate) budget: NightBudget,
    /// Multiply a scenario's share of the night, as in storm=5, or skip it with 0; may be repeated
    #[arg(long, value_name = "SCENARIO=N", value_parser = parse_weight)]
    pub(crate) weight: Vec<(String, u64)>,
    /// First seed for scenarios that are new to the campaign, so that parallel campaigns can run different seeds
    #[arg(long, value_name = "SEED", value_parser = parse_seed, default_value = "0")]
    pub(crate) first_seed: u64,
    /// The commit of the code under test (default: Git's HEAD in the current directory)
    #[arg(long, value_name = "COMMIT")]
    pub(crate) commit: Option<String>,
    /// A directory of capsules (`squall corpus`); a failure that one of them reproduces is not new and is not shrunk
    /// again
    #[arg(long, value_name = "DIR")]
    pub(crate) corpus: Option<PathBuf>,
    /// Number of threads (default: one per CPU)
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    pub(crate) jobs: Option<u16>,
    /// Time limit for shrinking each new failure (500ms, 60s)
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time, default_value = "20s")]
    pub(crate) shrink_time: Duration,
    #[command(flatten)]
    pub(crate) isolate: IsolateArgs,
    #[command(flatten)]
    pub(crate) reports: Reports,
    #[command(flatten)]
    pub(crate) changes: Changes,
}

/// The limits on a night. It ends when the first one is reached.
#[derive(Args, Debug)]
#[group(required = true, multiple = true)]
pub(crate) struct NightBudget {
    /// End the night after this long (500ms, 60s, 10m, 8h)
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time)]
    pub(crate) time: Option<Duration>,
    /// End the night when the local clock next shows this time (07:00)
    #[arg(long, value_name = "HH:MM", value_parser = parse_time_of_day)]
    pub(crate) until: Option<NaiveTime>,
    /// End the night after this much CPU time, summed over all threads (90m, 100h)
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time)]
    pub(crate) cpu_time: Option<Duration>,
    /// End the night after this many runs, unless --time runs out first
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) runs: Option<u64>,
}

impl NightArgs {
    /// Returns the number of threads to use.
    pub(crate) fn jobs(&self) -> usize {
        self.jobs.map_or_else(processors, usize::from)
    }
}

fn parse_time_of_day(text: &str) -> Result<NaiveTime, String> {
    NaiveTime::parse_from_str(text, "%H:%M").map_err(|_| "write a time of day from 00:00 to 23:59".to_owned())
}

fn parse_weight(text: &str) -> Result<(String, u64), String> {
    let wrong = || "write SCENARIO=N, as in storm=5".to_owned();
    let (name, weight) = text.split_once('=').ok_or_else(wrong)?;
    let weight: u64 = weight.parse().map_err(|_| wrong())?;
    if weight > 1_000 {
        return Err("a weight is at most 1000".to_owned());
    }
    Ok((name.to_owned(), weight))
}

/// Runs `squall campaign run`.
pub(crate) fn run(args: &NightArgs, global: &Global) -> Done {
    let interrupted = interruption();
    let mut subjects = args.changes.loader(global).load_tagged(&args.scenarios, &args.tag)?;
    let is_here = |name: &str| subjects.iter().any(|subject| subject.name == name);
    if let Some((name, _)) = args.weight.iter().find(|(name, _)| !is_here(name)) {
        let what = format!("--weight {name}: that scenario is not part of this night");
        return Err(CliError::Usage(what));
    }
    for subject in &mut subjects {
        output::print_warnings(global, subject);
        subject.isolated = args.isolate.limits();
    }
    let corpus = args.corpus.as_deref().map(corpus::read_entries).transpose()?;
    if corpus.as_ref().is_some_and(Vec::is_empty) {
        output::notice(
            global,
            &program::named("--corpus: the directory has no capsule; add one with `squall corpus add`"),
        );
    }
    let drafts = args.reports.drafts(global);
    let mut ledger_file = LedgerFile::open(&args.folder)?;
    Findings::at(&args.folder, global).import_earlier();
    let weigh = |subject: &Subject| weight::weigh(&ledger_file.ledger, subject, &args.weight);
    let weights: Vec<Weight> = subjects.iter().map(weigh).collect();
    if weights.iter().all(|weight| weight.weight == 0) {
        let what = "every scenario has weight 0: there is nothing to run".to_owned();
        return Err(CliError::Nothing(what));
    }
    let bug = subjects.iter().find_map(|subject| subject.bug);
    let code = Night {
        began: host::now(),
        commit: args.commit.clone().or_else(commit::here),
        build: identify_code(subjects.iter().map(|subject| &subject.scenario)),
        bug: bug.map(|bug| bug.id.to_owned()),
        host: host::name(),
    };
    let before = ledger_file.ledger.clone();
    ledger_file.add(Entry::Night(code.clone()), global);
    let number = ledger_file.ledger.nights.len();
    output::notice(global, &head(number, &code, &weights, layout()));
    let plan = NightPlan {
        folder: &args.folder,
        system: global.system(),
        subjects: &subjects,
        corpus: corpus.as_deref().unwrap_or_default(),
        time: args
            .budget
            .until
            .map(host::until)
            .into_iter()
            .chain(args.budget.time)
            .min(),
        cpu_time: args.budget.cpu_time,
        runs: args.budget.runs,
        first_seed: args.first_seed,
        jobs: args.jobs(),
        shrink_time: args.shrink_time,
        limits: args.isolate.given(),
        interrupted: &interrupted,
    };
    warm_up(&subjects, &interrupted)?;
    let mut runner = NightRunner::new(plan, ledger_file, global);
    let mut display = NightDisplay::new(global, &args.folder, &interrupted);
    let retried = runner.retry_all(&mut display)?;
    runner.sweep(&weights, &mut display);
    display.finish();
    let reports = std::mem::take(&mut runner.reports);
    let (ran, mut report) = merge_batches(&subjects, reports, interrupted.load(Ordering::Relaxed));
    if ran.is_empty() && retried.is_empty() && runner.unfinished.is_empty() && !report.interrupted {
        let what = "the time was up before the first run began: nothing was tested".to_owned();
        return Err(CliError::Nothing(what));
    }
    if !report.interrupted {
        runner.ledger_file.add(Entry::End(report.took()), global);
    }
    let signatures = report.groups.iter().map(|group| group.failure.signature.clone());
    let back: Vec<String> = signatures.filter(|it| runner.was_closed(it)).collect();
    attribute_to_first_runs(&before, &retried, &ran, &mut report);
    let keep = |subject: &Subject, group: &Group, seed: u64| {
        display.find_saved(group, seed).unwrap_or_else(|| SavedFailure {
            folder: runner.find_earlier_folder(subject, group, seed),
            ..SavedFailure::default()
        })
    };
    let failures = sweep::list_failures(&ran, &report, keep);
    let known = list_still_failing(&args.folder, &before, &retried, &report);
    let circumstances = Circumstances {
        unfinished: UnfinishedRow::list(&runner.unfinished, &subjects),
        retried: retried.clone(),
        signal: report.interrupted.then(signals::exit_code),
        ..Circumstances::new(Policy::Search, args.jobs())
    };
    let result = SweepResult::new(&ran, &report, failures, circumstances).with_known(known);
    let found = runner.ledger_file.ledger.known[before.known.len()..].iter();
    let found = found.filter(|known| !runner.in_corpus.contains_key(&known.failure.signature));
    let night = NightResult {
        schema: "squall-night/1",
        night: number,
        code: &code,
        verdict: result.judgement.status(),
        exit_code: result.judgement.exit_code(),
        waiting: weights.iter().filter(|weight| weight.weight > 0).count() - ran.len(),
        weights,
        new: found.map(|known| known.failure.signature.clone()).collect(),
        back,
        retried,
        in_corpus: &runner.in_corpus,
        outlook: Outlook::of(&runner.ledger_file.ledger),
        sweep: &result,
    };
    let suite = result.suite(&ran);
    publish(global, drafts, &night, &suite, || night.text(global.verbose, layout()));
    sweep::write_results(global, &args.folder, &result);
    let ledger = &runner.ledger_file.ledger;
    // The verdict is out, and a record that another command has damaged meanwhile must not change it.
    if let Some(standing) = attempt(global, || CampaignReport::read(ledger, &args.folder, global)) {
        page::write_page(&standing, ledger, &args.folder, global);
    }
    if result.judgement == Judgement::Passed {
        remind_of_open_findings(global, &args.folder);
    }
    Ok(result.judgement.exit_code())
}

/// Lets a worker compile the program under test, if runs are isolated. That must not use up a short night.
fn warm_up(subjects: &[Subject], interrupted: &AtomicBool) -> Result<(), CliError> {
    let rules = SweepRules {
        isolated: subjects.iter().find_map(|subject| subject.isolated),
        ..SweepRules::default()
    };
    if rules.isolated.is_some()
        && let Some(isolation) = Header::transient(subjects, &Seeds::List(vec![0]), rules).isolation()?
    {
        isolation.warm_up(interrupted);
    }
    Ok(())
}

/// Returns the failures of earlier nights that still fail, except those that new seeds hit again.
fn list_still_failing(out: &Path, before: &Ledger, retried: &[RetryResult], report: &SweepReport) -> Vec<FailureGroup> {
    let is_told = |signature: &str| report.groups.iter().any(|group| group.failure.signature == signature);
    let mut groups = Vec::new();
    for tried in retried {
        let signature = match &tried.failed {
            Some(run) => &run.failure.signature,
            None if tried.now == Some(FailureStatus::Flaky) => &tried.signature,
            None => continue,
        };
        if let Some(known) = before.find(&tried.signature).filter(|_| !is_told(signature)) {
            let folder = Some(failures::folder_of(out, signature)).filter(|folder| folder.is_dir());
            groups.push(FailureGroup::known(known, tried, folder));
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_weight_has_a_scenario_and_a_number() {
        assert_eq!(parse_weight("storm=5"), Ok(("storm".to_owned(), 5)));
        for wrong in ["storm", "storm=", "storm=-1", "storm=many", "storm=5000"] {
            assert!(parse_weight(wrong).is_err(), "{wrong}");
        }
    }
}
