//! `squall campaign run`: what it takes, and what a night has come to.

use super::book::Book;
use super::dark::Dark;
use super::outlook::Outlook;
use super::told::{NightResult, Tried, Weight, head, weight};
use super::{page, write_page};
use crate::campaign::{Entry, Ledger, Night, Now};
use crate::cli::ci::{self, Reports};
use crate::cli::commit;
use crate::cli::corpus;
use crate::cli::error::CliError;
use crate::cli::isolate::IsolateArgs;
use crate::cli::journal::build;
use crate::cli::signals::{self, interruption};
use crate::cli::subject::{Changes, Subject};
use crate::cli::sweep::{self, FailureGroup, SweepResult, processors};
use crate::cli::{Done, Global, exit, output, seed};
use crate::clock;
use crate::program;
use crate::scenario::Scenario;
use crate::sweep::merge::in_turn;
use crate::sweep::{Group, SweepReport};
use crate::verdict::FailureKind;
use chrono::NaiveTime;
use clap::Args;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Arguments of `squall campaign run`.
#[derive(Args, Debug)]
pub struct NightArgs {
    /// The campaign's folder; it is made if it is not there
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,
    /// Built-in scenarios or paths to .toml files; all built-in ones if none are named
    #[arg(value_name = "SCENARIO")]
    pub scenarios: Vec<String>,
    /// Of these, only the scenarios that have to do with this (`squall list tags`); may be repeated: then with all of
    /// them
    #[arg(long, value_name = "TAG")]
    pub tag: Vec<String>,
    #[command(flatten)]
    pub budget: Budget,
    /// Give a scenario so many times its part of the night, as in storm=5, or none with 0; may be repeated
    #[arg(long, value_name = "SCENARIO=N", value_parser = parse_weight)]
    pub weight: Vec<(String, u64)>,
    /// Begin with this seed where a scenario is new to the campaign: several campaigns side by side need not run the
    /// same
    #[arg(long, value_name = "SEED", value_parser = seed::parse, default_value = "0")]
    pub first_seed: u64,
    /// The commit of the code under test; what Git says of this folder if not given
    #[arg(long, value_name = "COMMIT")]
    pub commit: Option<String>,
    /// A folder of capsules (`squall corpus`): a failure that one of them shows is not new, and is not shrunk again
    #[arg(long, value_name = "DIR")]
    pub corpus: Option<PathBuf>,
    /// Threads; as many as there are processors if not given
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    pub jobs: Option<u16>,
    /// How long a new failure may be made smaller (500ms, 60s)
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time, default_value = "20s")]
    pub shrink_time: Duration,
    #[command(flatten)]
    pub isolate: IsolateArgs,
    #[command(flatten)]
    pub reports: Reports,
    #[command(flatten)]
    pub changes: Changes,
}

/// How long a night is: the first of these limits ends it.
#[derive(Args, Debug)]
#[group(required = true, multiple = true)]
pub struct Budget {
    /// How long the night is (500ms, 60s, 10m, 8h)
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time)]
    pub time: Option<Duration>,
    /// End the night when the local clock next shows this time (07:00)
    #[arg(long, value_name = "HH:MM", value_parser = parse_time_of_day)]
    pub until: Option<NaiveTime>,
    /// End it after this much processor time, of all threads together (90m, 100h)
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time)]
    pub cpu_time: Option<Duration>,
    /// Make so many runs, or as many as there is --time for
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub runs: Option<u64>,
}

impl NightArgs {
    /// Threads.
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

/// Carries out `squall campaign run`.
pub fn run(args: &NightArgs, global: &Global) -> Done {
    let interrupted = interruption();
    let mut subjects = Subject::tagged(Subject::load_all(&args.scenarios, &args.changes)?, &args.tag)?;
    let is_here = |name: &str| subjects.iter().any(|subject| subject.name == name);
    if let Some((name, _)) = args.weight.iter().find(|(name, _)| !is_here(name)) {
        let what = format!("--weight {name}: that scenario is not among those of this night");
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
            &program::named("--corpus: the folder has no capsule; `squall corpus add` puts one there"),
        );
    }
    let drafts = args.reports.drafts();
    let mut book = Book::open(&args.folder)?;
    let of = |subject: &Subject| weight(&book.ledger, subject, &args.weight);
    let weights: Vec<Weight> = subjects.iter().map(of).collect();
    if weights.iter().all(|weight| weight.weight == 0) {
        let what = "every scenario has the weight 0: there is nothing to run".to_owned();
        return Err(CliError::Nothing(what));
    }
    let bug = subjects.iter().find_map(|subject| subject.bug);
    let code = Night {
        began: clock::now(),
        commit: args.commit.clone().or_else(commit::here),
        build: build(),
        bug: bug.map(|bug| bug.id.to_owned()),
        host: program::host(),
    };
    let before = book.ledger.clone();
    book.add(Entry::Night(code.clone()));
    let number = book.ledger.nights.len();
    output::notice(global, &head(number, &code, &weights));
    let mut dark = Dark::new(args, global, &subjects, interrupted, book, corpus.unwrap_or_default());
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
    let was_mended = |signature: &String| before.find(signature).is_some_and(|known| !known.is_open());
    let signatures = report.groups.iter().map(|group| group.failure.signature.clone());
    let back: Vec<String> = signatures.filter(was_mended).collect();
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

/// Of the gravest failure that was seen: new or old, in a sweep or tried again.
fn exit_code(before: &Ledger, retried: &[Tried], report: &SweepReport) -> u8 {
    let kind = |tried: &Tried| match tried.now {
        Some(Now::Passes) => None,
        Some(Now::Flaky) => Some(FailureKind::NonDeterminism),
        Some(Now::Fails | Now::Otherwise) => Some(before.find(&tried.signature)?.failure.kind),
        None => Some(FailureKind::Inconclusive),
    };
    let gravest = retried.iter().filter_map(kind).chain(report.gravest()).max();
    gravest.map_or(exit::PASSED, FailureKind::exit_code)
}

/// Those that ran, and what all their runs came to.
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

/// What was known before is told by the run that showed it first, of which there are a story and a page.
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

/// What earlier nights have found and still fails, but for what new seeds have shown again.
fn still_failing(dark: &Dark<'_>, before: &Ledger, retried: &[Tried], report: &SweepReport) -> Vec<FailureGroup> {
    let is_told = |signature: &str| report.groups.iter().any(|group| group.failure.signature == signature);
    let failing = retried
        .iter()
        .filter(|tried| tried.now != Some(Now::Passes) && !is_told(&tried.signature));
    let group = |tried: &Tried| {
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
