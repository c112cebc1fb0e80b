//! The command line: argument parsing, dispatch and exit codes.
//!
//! Each command has its own module, and none imports another. They share `terminal` (global options, output, progress
//! and signals), `shared` (arguments, publishing and child processes), `parse` (the values of options) and `error`. The
//! work is done by the crates below this one. Standard output carries results and nothing else.

#![warn(unreachable_pub)]

mod bugs;
mod campaign;
mod check;
pub mod command;
mod corpus;
mod debug;
mod default_limits;
mod diff;
mod error;
mod explain;
mod explore;
mod export;
mod fleet;
mod groups;
mod help;
mod list;
mod manual;
mod merge;
mod new;
mod parse;
mod replay;
mod run;
mod schema;
mod shared;
mod short_help;
mod shrink;
mod sweep;
mod system_options;
mod terminal;
mod view;
mod without;
mod worker;

use crate::bugs::BugsArgs;
use crate::campaign::CampaignArgs;
use crate::check::CheckArgs;
use crate::corpus::CorpusArgs;
use crate::debug::DebugArgs;
use crate::diff::DiffArgs;
use crate::error::{CliError, Done, no_such_format};
use crate::explain::ExplainArgs;
use crate::explore::ExploreArgs;
use crate::export::ExportArgs;
use crate::fleet::FleetArgs;

use crate::list::ListArgs;
use crate::manual::{CompletionsArgs, ManArgs};
use crate::merge::MergeArgs;
use crate::new::NewArgs;
use crate::replay::ReplayArgs;
use crate::run::RunArgs;
use crate::schema::SchemaArgs;
use crate::shrink::ShrinkArgs;
use crate::sweep::SweepArgs;
use crate::terminal::options::{Color, Global, OutputFormat};
use crate::terminal::output::{self, layout};
use crate::terminal::{signals, watchdog};
use crate::view::ViewArgs;
use crate::worker::WorkerArgs;
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
#[cfg(feature = "bugs")]
use squall_base::atomic_file::fault;
use squall_base::{atomic_file, program};
use squall_run::run::registry;
use squall_run::run::registry::Info;
use squall_search::commit;
#[cfg(feature = "bugs")]
use std::io::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::OnceLock;

/// The widest that help text gets, in columns.
const HELP_WIDTH: usize = 100;

const EXIT_CODES: &str = "\
Examples:
  squall new server shop                           write a system file, which says how to start a real server
  squall sweep --system shop/system.toml           test that server under faults; failures go to target/squall
  squall sweep --time 60s                          a minute of every built-in scenario, on the built-in system
  squall run leader-isolation --seed 1 --bug L2 --trace stale.jsonl.zst
  squall explain stale.jsonl.zst                   what went wrong, and how it happened
  squall view stale.jsonl.zst --open               the same in a browser

Exit codes:
  0    everything passed
  1    internal error, not caused by the input (such as a full disk)
  2    invalid command line
  3    a file cannot be read or created, or its content is invalid
  4    nothing was selected to run
  70   squall itself panicked: a bug in the tool, which says nothing about the code under test
  97   a capsule's failure is gone or has changed
  98   inconclusive: a checker gave up, or something expected never happened
  100  a safety violation, or a conformance check says that behaviour changed
  101  a panic in the code under test
  102  a liveness violation, or a run that is stuck
  103  non-determinism: one seed gave two different runs
  130  interrupted by Ctrl-C; what was found so far has been written
  143  likewise for SIGTERM (129 for SIGHUP, 131 for SIGQUIT)

A failure is printed the moment it is found. An error writing traces, pages, reports or even standard output \
is a warning on standard error, and changes neither the verdict nor the exit code. Files are written atomically.";

/// Deterministic simulation testing for distributed systems: one seed is one run.
#[derive(Debug, Parser)]
#[command(name = "squall", version, max_term_width = HELP_WIDTH, after_help = EXIT_CODES)]
struct Cli {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: CliCommand,
}

#[derive(Debug, Subcommand)]
enum CliCommand {
    /// Run one seed of a scenario and check everything
    Run(RunArgs),
    /// Run many seeds of many scenarios on all cores
    Sweep(SweepArgs),
    /// Rerun a capsule or a trace and compare the result
    Replay(ReplayArgs),
    /// Merge the sweeps of several machines
    Merge(MergeArgs),
    /// Sweep nightly, running new seeds and retrying known failures
    Campaign(CampaignArgs),
    /// Sweep on many machines
    Fleet(FleetArgs),
    /// Explain what went wrong in a failed run and how it happened
    Explain(ExplainArgs),
    /// Start GDB on a process of a run, at any moment
    Debug(DebugArgs),
    /// Shrink a run while preserving its failure
    Shrink(ShrinkArgs),
    /// Manage and replay a directory of capsules
    Corpus(CorpusArgs),
    /// Render a trace as a single HTML page
    View(ViewArgs),
    /// Convert a trace to another tool's format
    Export(ExportArgs),
    /// Find where two traces or two digest files diverge
    Diff(DiffArgs),
    /// Check a recorded history against a model
    Check(Box<CheckArgs>),
    /// Search for deep bugs by branching from rare moments
    Explore(ExploreArgs),
    /// Measure how long it takes to find the planted bugs
    Bugs(BugsArgs),
    /// List scenarios, models, properties, faults and more
    List(ListArgs),
    /// Create a scenario, a system file, or a crate for your own system
    New(NewArgs),
    /// Print the JSON Schema of a file format
    Schema(SchemaArgs),
    /// Print shell completions
    Completions(CompletionsArgs),
    /// Print or write the manual pages
    Man(ManArgs),
    /// For internal use
    #[command(hide = true)]
    Worker(WorkerArgs),
}

/// Builds the clap command under this program's name, with examples that suit `system`.
fn command(system: &Info) -> clap::Command {
    command_of_width(system, layout().width.min(HELP_WIDTH))
}

/// Like [`command`], with help that is laid out for `width` columns.
fn command_of_width(system: &Info, width: usize) -> clap::Command {
    let command = match program::told() {
        None => command::add_custom(Cli::command(), std::convert::identity),
        Some(_) => command::add_custom(help::adapt(Cli::command(), system), help::adapt_custom),
    };
    let command = match program::commit() {
        Some(commit) => {
            static VERSION: OnceLock<String> = OnceLock::new();
            let describe = || format!("{} (commit {})", env!("CARGO_PKG_VERSION"), commit::short(commit));
            command.version(VERSION.get_or_init(describe).as_str())
        }
        None => command,
    };
    let command = default_limits::apply(system_options::add(command));
    let command = help::fit_examples(command, program::name(), width);
    short_help::shorten(groups::group_commands(command, width))
}

/// Rejects `--resume` together with `--out`, since a sweep resumes in its own directory. An output directory from the
/// environment is simply ignored.
fn refuse_two_folders(matches: &clap::ArgMatches) {
    let Some(("sweep", sweep)) = matches.subcommand() else {
        return;
    };
    let is_said = |name| sweep.value_source(name) == Some(clap::parser::ValueSource::CommandLine);
    if is_said("resume") && is_said("out") {
        let text = "--resume DIR continues in that directory: omit --out";
        command(registry::default())
            .error(clap::error::ErrorKind::ArgumentConflict, text)
            .exit();
    }
}

/// Searches count `--runs`, but a sweep counts seeds. For that slip, clap would suggest `--run-time`.
fn advise_seeds(error: clap::Error) -> clap::Error {
    use clap::error::{ContextKind, ContextValue, ErrorKind};
    let has = |kind, option: &str| error.get(kind) == Some(&ContextValue::String(option.to_owned()));
    if !has(ContextKind::InvalidArg, "--runs") || !has(ContextKind::SuggestedArg, "--run-time") {
        return error;
    }
    let arguments: Vec<String> = std::env::args_os()
        .map(|it| it.to_string_lossy().into_owned())
        .collect();
    let mut words = arguments.iter().flat_map(|argument| argument.split('='));
    let count = words
        .find(|word| *word == "--runs")
        .and_then(|_| words.next()?.parse::<u64>().ok());
    let text = format!(
        "unexpected argument '--runs' found\n\n  tip: a sweep runs each scenario once for each seed: give '--seeds 0..{}'\n",
        count.unwrap_or(100)
    );
    clap::Error::raw(ErrorKind::UnknownArgument, text)
}

/// Parses the command line, runs the command and returns the exit code. The program's systems must already be
/// registered.
pub fn main(commands: Vec<command::CustomCommand>) -> ExitCode {
    for sandbox in squall_run::run::list_sandboxes() {
        sandbox.take_process();
    }
    command::register(commands);
    program::started_as(std::env::args_os().next().as_deref());
    let parsed = command(registry::default()).try_get_matches();
    let matches = parsed.unwrap_or_else(|error| advise_seeds(error).exit());
    refuse_two_folders(&matches);
    system_options::take(&matches);
    if let Some((own, arguments)) = command::called(&matches) {
        let global = Global::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
        return run_command(&global, false, || own.run(arguments, &global));
    }
    let mut cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    if let (CliCommand::Run(args), Some((_, given))) = (&mut cli.command, matches.subcommand()) {
        args.is_scenario_given = given.value_source("scenario") == Some(clap::parser::ValueSource::CommandLine);
    }
    let is_bare = matches!(&cli.command, CliCommand::Worker(args) if args.is_bare());
    run_command(&cli.global, is_bare, || dispatch(&cli))
}

/// Runs a command with the global options and returns the exit code. With `is_bare`, installs no signal handlers.
fn run_command(global: &Global, is_bare: bool, carry_out: impl FnOnce() -> Done) -> ExitCode {
    if let Some(Err(error)) = global.system.as_deref().map(system_options::choose_system) {
        output::print_error(&error);
        return ExitCode::from(error.exit_code());
    }
    let choice = match global.color {
        Color::Auto => anstream::ColorChoice::Auto,
        Color::Always => anstream::ColorChoice::Always,
        Color::Never => anstream::ColorChoice::Never,
    };
    choice.write_global();
    squall_run::watchdog::set_limit(global.stuck_after);
    let done = if is_bare {
        Ok(())
    } else {
        signals::listen()
            .and_then(|()| watchdog::start())
            .map_err(CliError::Signal)
    };
    #[cfg(feature = "bugs")]
    if let Some(fault) = global.inject {
        fault::inject(fault);
    }
    let done = done.and_then(|()| {
        let result = catch_unwind(AssertUnwindSafe(carry_out));
        result.unwrap_or(Err(CliError::OurPanic))
    });
    output::warn_of_copies();
    let code = done.unwrap_or_else(|error| {
        if !matches!(error, CliError::Reported(_)) {
            output::print_error(&error);
        }
        error.exit_code()
    });
    // A run that was left behind may still hold the draft of its trace.
    atomic_file::abandon();
    #[cfg(feature = "bugs")]
    if fault::has_struck() {
        let _ = writeln!(std::io::stderr(), "injected");
    }
    ExitCode::from(code)
}

fn dispatch(cli: &Cli) -> Done {
    let global = &cli.global;
    // Only this project's own program has the feature, and its profiles are chosen with care.
    let is_advised = cli.command.makes_many_runs() && global.format == OutputFormat::Human && !cfg!(feature = "bugs");
    if let Some(advice) = squall_run::optimisation::take_advice().filter(|_| is_advised) {
        output::notice(global, &advice);
    }
    match &cli.command {
        command if !command.writes(global.format) => Err(no_such_format()),
        CliCommand::Run(args) => run::run(args, global).map(signals::override_code),
        CliCommand::Sweep(args) => sweep::sweep(args, global),
        CliCommand::Merge(args) => merge::merge(args, global),
        CliCommand::Campaign(args) => campaign::campaign(args, global),
        CliCommand::Fleet(args) => fleet::fleet(args, global),
        CliCommand::Replay(args) => replay::replay(args, global).map(signals::override_code),
        CliCommand::Explain(args) => explain::explain(args, global),
        CliCommand::Debug(args) => debug::debug(args, global),
        CliCommand::Shrink(args) => shrink::shrink(args, global),
        CliCommand::Corpus(args) => corpus::corpus(args, global),
        CliCommand::View(args) => view::view(args, global),
        CliCommand::Export(args) => export::export(args, global),
        CliCommand::Diff(args) => diff::diff(args, global),
        CliCommand::Check(args) => check::check(args, global),
        CliCommand::Explore(args) => explore::explore(args, global),
        CliCommand::Bugs(args) => bugs::bugs(args, global),
        CliCommand::List(args) => list::list(args, global),
        CliCommand::New(args) => new::new(args, global),
        CliCommand::Schema(args) => schema::schema(args, global),
        CliCommand::Completions(args) => manual::completions(args, global, command(registry::default())),
        CliCommand::Man(args) => manual::man(args, global, command(registry::default())),
        CliCommand::Worker(args) => worker::worker(args, global),
    }
}

impl CliCommand {
    /// Returns whether the command's time goes into runs.
    fn makes_many_runs(&self) -> bool {
        match self {
            Self::Sweep(_) | Self::Explore(_) | Self::Shrink(_) | Self::Bugs(_) => true,
            Self::Campaign(args) => args.runs(),
            _ => false,
        }
    }

    /// Returns whether the command supports this output format.
    fn writes(&self, format: OutputFormat) -> bool {
        let is_for_ci = match self {
            Self::Run(_) | Self::Sweep(_) | Self::Merge(_) | Self::Replay(_) => true,
            Self::Corpus(args) => args.verifies(),
            Self::Campaign(args) => args.runs(),
            Self::Fleet(args) => args.reports(),
            _ => false,
        };
        match format {
            OutputFormat::Human | OutputFormat::Json => true,
            OutputFormat::Markdown => is_for_ci || matches!(self, Self::Bugs(_)),
            OutputFormat::Junit | OutputFormat::Github => is_for_ci,
        }
    }
}

#[cfg(test)]
mod tests;
