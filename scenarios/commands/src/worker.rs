//! The hidden `worker` command: the child process that makes isolated runs, or that saves a failure.

use crate::error::{CliError, Done};
use crate::shared::memory_cap;
use crate::shared::saving::{SaveReply, SaveRequest};
use crate::terminal::options::Global;
use crate::terminal::output::notice;
use crate::terminal::progress::ShrinkDisplay;
use crate::terminal::shutdown::exit_now;
use crate::terminal::signals::{self, interruption};
use clap::{Args, Subcommand};
use serde::Deserialize;
use squall_base::json_log::line_of;
use squall_base::{exit, program};
use squall_engine::internal::shrink::{Options, describe_needed_rules};
use squall_engine::internal::{divergence, real_files};
use squall_report::artifacts;
use squall_report::shrink::ShrinkSummary;
use squall_run::run::{RunOptions, guarded};
use squall_search::error::LoadError;
use squall_search::findings::Findings;
use squall_search::store::failures;
use squall_search::store::rerun::capsule_of;
use squall_search::subject::Subject;
use squall_search::sweep::Sweep;
use squall_search::sweep::isolate::work;
use squall_search::workers::WorkerConfig;
use std::io::{self, BufRead, BufReader, Write as _};
use std::path::Path;

/// Arguments of the hidden `squall worker` command.
#[derive(Args, Debug)]
pub(crate) struct WorkerArgs {
    #[command(subcommand)]
    what: WorkerCommand,
}

#[derive(Debug, Subcommand)]
enum WorkerCommand {
    /// Execute the runs requested on standard input
    Run,
    /// Save the failure described on standard input
    Keep,
}

impl WorkerArgs {
    /// Returns whether the worker keeps the default signal handlers, because the way it exits is part of the run's
    /// result.
    pub(crate) fn is_bare(&self) -> bool {
        matches!(self.what, WorkerCommand::Run)
    }
}

/// Runs `squall worker`.
pub(crate) fn worker(args: &WorkerArgs, global: &Global) -> Done {
    end_with_the_parent();
    match args.what {
        WorkerCommand::Run => run(global),
        WorkerCommand::Keep => keep(global),
    }
}

/// Makes this process die with its parent, the only consumer of its results.
fn end_with_the_parent() {
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{Signal, set_parent_process_death_signal};
        // If this fails, EOF on standard input still ends the worker after its current run.
        let _ = set_parent_process_death_signal(Some(Signal::KILL));
    }
}

fn run(global: &Global) -> Done {
    let mut stdin = BufReader::new(io::stdin());
    let brief: WorkerConfig = read_request(&mut stdin)?;
    memory_cap::set(brief.memory);
    let subjects = brief.header.subjects_to_run(global.system())?;
    let scenarios: Vec<_> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let plan = Sweep {
        scenarios: &scenarios,
        seeds: brief.header.seeds.clone(),
        bug: subjects.iter().find_map(|subject| subject.bug),
        jobs: 1,
        time: None,
        max_fail: 0,
        verify_every: brief.header.verify_every,
        isolation: None,
    };
    work(&plan, &brief.header.begin(), stdin, io::stdout()).map_err(CliError::Stdout)?;
    Ok(exit::PASSED)
}

fn read_request<T: for<'a> Deserialize<'a>>(stdin: &mut impl BufRead) -> Result<T, CliError> {
    let mut line = String::new();
    stdin.read_line(&mut line).map_err(LoadError::NoProcess)?;
    // As bytes, so that the header shares the parser of journals.
    serde_json::from_slice(line.as_bytes()).map_err(|error| {
        CliError::Usage(format!(
            "this command is for {} itself, which sends it instructions on standard input: {error}",
            program::name()
        ))
    })
}

fn keep(global: &Global) -> Done {
    // From here on, a signal stops the shrinking but lets file writes finish.
    interruption();
    let order: SaveRequest = read_request(&mut BufReader::new(io::stdin()))?;
    signals::keep_silent();
    real_files::mute_notes();
    // A run that is not repeated needs no cap, and its failure may be that no process fits under it.
    if let Some(limits) = order.limits
        && order.group.failure.why_not_recorded().is_none()
    {
        memory_cap::set(limits.memory);
    }
    give_up_with_the_parent().map_err(CliError::Signal)?;
    let mut subjects = order.header.subjects_to_run(global.system())?;
    let mut subject = subjects.remove(0);
    subject.isolated = order.limits;
    let _lock = failures::lock(&order.out)?;
    let written = artifacts::write_failure(&order.out, &subject, &order.group, order.seed, global)?;
    say(&SaveReply::Artefacts(written.folder.clone()))?;
    let mut smallest = None;
    if let Some((time, jobs)) = order.shrink {
        let options = Options {
            // The threads share this process's cap.
            jobs: order.limits.map_or(jobs, |limits| jobs.min(limits.count_threads())),
            time: Some(time),
            attempts: u64::MAX,
        };
        let shrunk = shrink_seed(global, &subject, &order, &written.folder, &options);
        if let Some(shrunk) = shrunk {
            smallest = shrunk.has_shrunk().then(|| shrunk.capsule.clone());
            say(&SaveReply::Shrunk(shrunk))?;
        }
    }
    if let Some(story) = artifacts::show_smaller(&written, smallest.as_deref(), global) {
        say(&SaveReply::Story(story))?;
    }
    Ok(exit::PASSED)
}

/// Ends this process when the parent closes its standard input, because it cannot wait any longer.
fn give_up_with_the_parent() -> io::Result<()> {
    let wait = || {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        exit_now(exit::INTERRUPTED)
    };
    std::thread::Builder::new().spawn(wait).map(drop)
}

fn say(made: &SaveReply) -> Result<(), CliError> {
    let mut out = io::stdout().lock();
    write!(out, "\n{}", line_of(made))
        .and_then(|()| out.flush())
        .map_err(CliError::Stdout)
}

/// Shrinks the failure of a sweep's seed and writes it to `folder`. Errors are reported but do not fail the sweep.
fn shrink_seed(
    global: &Global,
    subject: &Subject,
    order: &SaveRequest,
    folder: &Path,
    options: &Options,
) -> Option<ShrinkSummary> {
    let seed = order.seed;
    let mut display = ShrinkDisplay::new(global);
    let mut shrink = || -> Result<ShrinkSummary, Box<dyn std::error::Error>> {
        let capsule = capsule_of(subject, seed)?;
        let shrunk = squall_engine::internal::shrink::shrink(&capsule, options, &interruption(), &mut display)?;
        Findings::at(&order.out, global).attach(&order.record, &shrunk.capsule);
        let mut summary = ShrinkSummary::keep(&shrunk, folder)?;
        summary.file_rules = describe_needed_rules(&shrunk.capsule, &interruption());
        Ok(summary)
    };
    let shrunk = shrink();
    display.finish();
    display.warn_of_stuck();
    let complain = |error: Box<dyn std::error::Error>| {
        let why = find_difference(subject, seed).unwrap_or_else(|| error.to_string());
        notice(global, &format_args!("not shrunk: {why}"));
    };
    shrunk.map_err(complain).ok()
}

/// Describes how two runs of a seed differ, if they do. That is the usual reason why a failure has no capsule.
fn find_difference(subject: &Subject, seed: u64) -> Option<String> {
    let options = RunOptions {
        bug: subject.bug,
        ..RunOptions::default()
    };
    let run = || guarded(&subject.scenario, seed, options);
    let failure = divergence::compare_reports(&subject.scenario, subject.bug, &run(), &run())?;
    Some(format!("{}\n{}", failure.message, failure.details))
}
