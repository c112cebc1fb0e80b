//! `squall campaign run`: its arguments, and the assembly of a night's result.

use super::ledger_file::LedgerFile;
use super::outlook::Outlook;
use super::result::{NightResult, RetryResult, Weight, head, weight};
use super::runner::NightRunner;
use super::{page, write_page};
use crate::ci::{self, Reports};
use crate::commit;
use crate::corpus;
use crate::error::CliError;
use crate::isolate::IsolateArgs;
use crate::journal::build;
use crate::signals::{self, interruption};
use crate::subject::{Changes, Subject};
use crate::sweep::{self, FailureGroup, SweepResult, processors};
use crate::{Done, Global, exit, output, seed};
use chrono::NaiveTime;
use clap::Args;
use squall_base::program;
use squall_engine::scenario::Scenario;
use squall_engine::verdict::FailureKind;
use squall_search::campaign::{Entry, FailureStatus, Ledger, Night};
use squall_search::host;
use squall_search::sweep::merge::in_turn;
use squall_search::sweep::{Group, SweepReport};
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Arguments of `squall campaign run`.
#[derive(Args, Debug)]
pub struct NightArgs {
    /// The campaign directory; created if it does not exist
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,
    /// Built-in scenarios or paths to .toml files (default: all built-in scenarios)
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// Run only the scenarios with this tag (`squall list tags`); if repeated, all tags must match
    #[arg(long, value_name = "TAG")]
    pub tag: Vec<String>,
    #[command(flatten)]
    pub budget: NightBudget,
    /// Multiply a scenario's share of the night, as in storm=5, or skip it with 0; may be repeated
    #[arg(long, value_name = "SCENARIO=N", value_parser = parse_weight)]
    pub weight: Vec<(String, u64)>,
    /// First seed for scenarios that are new to the campaign, so that parallel campaigns can run different seeds
    #[arg(long, value_name = "SEED", value_parser = seed::parse, default_value = "0")]
    pub first_seed: u64,
    /// The commit of the code under test (default: Git's HEAD in the current directory)
    #[arg(long, value_name = "COMMIT")]
    pub commit: Option<String>,
    /// A directory of capsules (`squall corpus`); a failure that one of them reproduces is not new and is not shrunk
    /// again
    #[arg(long, value_name = "DIR")]
    pub corpus: Option<PathBuf>,
    /// Number of threads (default: one per CPU)
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    pub jobs: Option<u16>,
    /// Time limit for shrinking each new failure (500ms, 60s)
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time, default_value = "20s")]
    pub shrink_time: Duration,
    #[command(flatten)]
    pub isolate: IsolateArgs,
    #[command(flatten)]
    pub reports: Reports,
    #[command(flatten)]
    pub changes: Changes,
}

/// The limits on a night. It ends when the first one is reached.
#[derive(Args, Debug)]
#[group(required = true, multiple = true)]
pub struct NightBudget {
    /// End the night after this long (500ms, 60s, 10m, 8h)
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time)]
    pub time: Option<Duration>,
    /// End the night when the local clock next shows this time (07:00)
    #[arg(long, value_name = "HH:MM", value_parser = parse_time_of_day)]
    pub until: Option<NaiveTime>,
    /// End the night after this much CPU time, summed over all threads (90m, 100h)
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time)]
    pub cpu_time: Option<Duration>,
    /// End the night after this many runs, unless --time runs out first
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub runs: Option<u64>,
}

impl NightArgs {
    /// Returns the number of threads to use.
    pub fn jobs(&self) -> usize {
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
pub fn run(args: &NightArgs, global: &Global) -> Done {
    let interrupted = interruption();
    let mut subjects = Subject::tagged(Subject::load_all(&args.scenarios, &args.changes)?, &args.tag)?;
    let is_here = |name: &str| subjects.iter().any(|subject| subject.name == name);
    if let Some((name, _)) = args.weight.iter().find(|(name, _)| !is_here(name)) {
        let what = format!("--weight {name}: that scenario is not part of this night");
        return Err(CliError::Usage(what));
    }
    for subject in &mut subjects {
        subject.warn(global);
        subject.isolated = args.isolate.limits();
    }
    let corpus = args.corpus.as_deref().map(corpus::entries).transpose()?;
    if corpus.as_ref().is_some_and(Vec::is_empty) {
        output::notice(
            global,
            &program::named("--corpus: the directory has no capsule; add one with `squall corpus add`"),
        );
    }
    let drafts = args.reports.drafts();
    let mut book = LedgerFile::open(&args.folder)?;
    let of = |subject: &Subject| weight(&book.ledger, subject, &args.weight);
    let weights: Vec<Weight> = subjects.iter().map(of).collect();
    if weights.iter().all(|weight| weight.weight == 0) {
        let what = "every scenario has weight 0: there is nothing to run".to_owned();
        return Err(CliError::Nothing(what));
    }
    let bug = subjects.iter().find_map(|subject| subject.bug);
    let code = Night {
        began: host::now(),
        commit: args.commit.clone().or_else(commit::here),
        build: build(),
        bug: bug.map(|bug| bug.id.to_owned()),
        host: host::name(),
    };
    let before = book.ledger.clone();
    book.add(Entry::Night(code.clone()));
    let number = book.ledger.nights.len();
    output::notice(global, &head(number, &code, &weights));
    let mut dark = NightRunner::new(args, global, &subjects, interrupted, book, corpus.unwrap_or_default());
    let retried = dark.try_again();
    dark.sweep(&weights);
    let reports = std::mem::take(&mut dark.reports);
    let (ran, mut report) = all_of(&subjects, reports, dark.interrupted.load(Ordering::Relaxed));
    if ran.is_empty() && retried.is_empty() {
        let what = "the time was up before the first run began: nothing was tested".to_owned();
        return Err(CliError::Nothing(what));
    }
    if !report.interrupted {
        dark.book.add(Entry::End(report.took()));
    }
    let exit_code = match report.interrupted {
        true => signals::exit_code(),
        false => exit_code(&before, &retried, &report),
    };
    let was_fixed = |signature: &String| before.find(signature).is_some_and(|known| !known.is_open());
    let signatures = report.groups.iter().map(|group| group.failure.signature.clone());
    let back: Vec<String> = signatures.filter(was_fixed).collect();
    as_first_seen(&before, &ran, &mut report);
    let keep = |subject: &Subject, group: &Group, of: u64| dark.kept(subject, group, of);
    let failures = sweep::failures(&ran, &report, keep);
    let known = still_failing(&dark, &before, &retried, &report);
    let result = SweepResult::new(&ran, &report, failures, args.jobs()).with_known(known, exit_code);
    let found = dark.book.ledger.known[before.known.len()..].iter();
    let found = found.filter(|known| !dark.in_corpus.contains_key(&known.failure.signature));
    let night = NightResult {
        schema: "squall-night/1",
        night: number,
        code: &code,
        exit_code,
        waiting: weights.iter().filter(|weight| weight.weight > 0).count() - ran.len(),
        weights,
        new: found.map(|known| known.failure.signature.clone()).collect(),
        back,
        retried,
        in_corpus: &dark.in_corpus,
        outlook: Outlook::of(&dark.book.ledger),
        sweep: &result,
    };
    let suite = result.suite(&ran);
    ci::result(global, drafts, &night, &suite, || night.text(global.verbose));
    sweep::write(global, &args.folder, &result);
    write_page(global, &args.folder, &page::page(&dark.book.ledger, &args.folder));
    Ok(exit_code)
}

/// Returns the exit code of the most severe failure, whether it came from the sweep or from a retry.
fn exit_code(before: &Ledger, retried: &[RetryResult], report: &SweepReport) -> u8 {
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
fn all_of(subjects: &[Subject], reports: Vec<(usize, SweepReport)>, interrupted: bool) -> (Vec<Subject>, SweepReport) {
    let has_run = |(_, report): &&(usize, SweepReport)| report.scenarios[0].runs > 0;
    let mut ran: Vec<usize> = reports.iter().filter(has_run).map(|(place, _)| *place).collect();
    ran.sort_unstable();
    ran.dedup();
    let subjects: Vec<Subject> = ran.iter().map(|place| subjects[*place].clone()).collect();
    let scenarios: Vec<Scenario> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let placed = |(place, report)| Some((ran.binary_search(&place).ok()?, report));
    let report = in_turn(&scenarios, reports.into_iter().filter_map(placed).collect());
    (subjects, SweepReport { interrupted, ..report })
}

/// Attributes each known failure to the run that first hit it, because that run has the story and the page.
fn as_first_seen(before: &Ledger, ran: &[Subject], report: &mut SweepReport) {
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

/// Returns the failures of earlier nights that still fail, except those that new seeds hit again.
fn still_failing(
    dark: &NightRunner<'_>,
    before: &Ledger,
    retried: &[RetryResult],
    report: &SweepReport,
) -> Vec<FailureGroup> {
    let is_told = |signature: &str| report.groups.iter().any(|group| group.failure.signature == signature);
    let failing = retried
        .iter()
        .filter(|tried| tried.now != Some(FailureStatus::Passes) && !is_told(&tried.signature));
    let group = |tried: &RetryResult| {
        let known = before.find(&tried.signature)?;
        let folder = Some(dark.folder(&tried.signature)).filter(|folder| folder.is_dir());
        Some(FailureGroup::known(known, tried.replay.clone(), folder))
    };
    failing.filter_map(group).collect()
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
