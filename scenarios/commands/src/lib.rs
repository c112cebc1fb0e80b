//! The command line: argument parsing, dispatch and exit codes.
//!
//! Each command has its own module. Shared code is in `subject` (scenario selection and overrides), `seed` (seed
//! syntax), `output` (formats), `files` (file I/O) and `error`. Standard output carries results and nothing else.

mod artifacts;
mod bugs;
mod campaign;
mod check;
mod ci;
pub mod command;
mod commit;
mod corpus;
mod diff;
mod error;
mod expected;
mod explain;
mod explore;
mod export;
mod failure_path;
mod files;
mod fleet;
mod isolate;
mod journal;
mod list;
mod manual;
mod merge;
mod new;
mod operations;
mod output;
mod pairs;
mod progress;
mod recording;
mod replay;
mod results;
mod run;
mod schema;
mod seed;
mod shard;
mod shrink;
mod signals;
mod subject;
mod sweep;
mod view;
mod when;
mod zstd;

use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use error::CliError;
#[cfg(feature = "bugs")]
use squall_base::atomic_file::fault::{self, Injected};
use squall_base::program;
use squall_engine::system::{self, Info};
#[cfg(feature = "bugs")]
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::OnceLock;

/// Returns the system to use when a file names none: `--system`, or else the program's first.
fn system() -> &'static Info {
    SYSTEM.get().copied().unwrap_or_else(system::default)
}

static SYSTEM: OnceLock<&'static Info> = OnceLock::new();

/// Exit codes that are not verdicts; those are in `FailureKind::exit_code`.
mod exit {
    /// Everything passed.
    pub const PASSED: u8 = 0;
    /// An error that was not caused by the input, such as a failed write.
    pub const TROUBLE: u8 = 1;
    /// The command line is invalid.
    pub const USAGE: u8 = 2;
    /// A file cannot be read or created, or its content is invalid.
    pub const BAD_FILE: u8 = 3;
    /// Nothing was selected to run.
    pub const NOTHING: u8 = 4;
    /// The tool itself panicked.
    pub const OUR_PANIC: u8 = squall_engine::verdict::OUR_PANIC;
    /// An expected failure was not reproduced.
    pub const NOT_REPRODUCED: u8 = 97;
    /// Ctrl-C; other signals have codes of their own.
    pub const INTERRUPTED: u8 = 130;
}

/// The widest that help text gets, in columns.
const HELP_WIDTH: usize = 100;

const EXIT_CODES: &str = "\
Examples:
  squall sweep --time 60s                          a minute of every built-in scenario; failures go to target/squall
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
  100  a safety violation
  101  a panic in the code under test
  102  a liveness violation
  103  non-determinism: one seed gave two different runs
  130  interrupted by Ctrl-C; what was found so far has been written
  143  likewise for SIGTERM (129 for SIGHUP)

A failure is printed the moment it is found. An error writing traces, pages, reports or even standard output \
is a warning on standard error, and changes neither the verdict nor the exit code. Files are written atomically.";

/// Deterministic simulation testing for consensus: one seed is one run.
#[derive(Debug, Parser)]
#[command(name = "squall", version, max_term_width = HELP_WIDTH, after_help = EXIT_CODES)]
struct Cli {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: CliCommand,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "Global options")]
struct Global {
    /// Output format: text, a single JSON document, or a CI report
    #[arg(
        long,
        global = true,
        value_enum,
        default_value_t,
        env = "SQUALL_FORMAT",
        value_name = "FORMAT"
    )]
    format: OutputFormat,
    /// Print only results and errors
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    quiet: bool,
    /// Print more: the tables of a sweep, zero counters, and details of failures as they are found
    #[arg(short, long, global = true)]
    verbose: bool,
    /// When to use colours; `auto` respects NO_COLOR and CLICOLOR_FORCE
    #[arg(
        long,
        global = true,
        value_enum,
        default_value_t,
        env = "SQUALL_COLOR",
        hide_short_help = true,
        value_name = "WHEN"
    )]
    color: Color,
    /// How progress is shown, on standard error; `auto` draws a bar on a terminal and writes a line every 10 s
    /// elsewhere
    #[arg(
        long,
        global = true,
        value_enum,
        default_value_t,
        env = "SQUALL_PROGRESS",
        hide_short_help = true,
        value_name = "HOW"
    )]
    progress: ProgressMode,
    /// The system under test, unless a file names it (default: the first in `squall list systems`)
    #[arg(long, global = true, value_name = "NAME")]
    system: Option<String>,
    /// For tests: make the n-th write call fail
    #[cfg(feature = "bugs")]
    #[arg(long, global = true, hide = true, value_name = "HOW:N")]
    inject: Option<Injected>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
enum OutputFormat {
    #[default]
    Human,
    Json,
    /// A Markdown summary (run, sweep, merge, fleet report, campaign run, replay, corpus verify and bugs)
    Markdown,
    /// JUnit XML (run, sweep, merge, fleet report, campaign run, replay and corpus verify)
    Junit,
    /// GitHub annotations (run, sweep, merge, fleet report, campaign run, replay and corpus verify)
    Github,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
enum Color {
    #[default]
    Auto,
    Always,
    Never,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
enum ProgressMode {
    #[default]
    Auto,
    Plain,
    None,
}

#[derive(Debug, Subcommand)]
enum CliCommand {
    /// Run one seed of a scenario and check everything
    Run(run::RunArgs),
    /// Run many seeds of many scenarios on all cores
    Sweep(sweep::SweepArgs),
    /// Rerun a capsule or a trace and compare the result
    Replay(replay::ReplayArgs),
    /// Merge the sweeps of several machines
    Merge(merge::MergeArgs),
    /// Sweep nightly, running new seeds and retrying known failures
    Campaign(campaign::CampaignArgs),
    /// Sweep on many machines
    Fleet(fleet::FleetArgs),
    /// Explain what went wrong in a failed run and how it happened
    Explain(explain::ExplainArgs),
    /// Shrink a run while preserving its failure
    Shrink(shrink::ShrinkArgs),
    /// Manage and replay a directory of capsules
    Corpus(corpus::CorpusArgs),
    /// Render a trace as a single HTML page
    View(view::ViewArgs),
    /// Convert a trace to another tool's format
    Export(export::ExportArgs),
    /// Find where two traces or two digest files diverge
    Diff(diff::DiffArgs),
    /// Check a recorded history against a model
    Check(check::CheckArgs),
    /// Search for deep bugs by branching from rare moments
    Explore(explore::ExploreArgs),
    /// Measure how long it takes to find the planted bugs
    Bugs(bugs::BugsArgs),
    /// List scenarios, models, properties, faults and more
    List(list::ListArgs),
    /// Create a file from a template
    New(new::NewArgs),
    /// Print the JSON Schema of a file format
    Schema(schema::SchemaArgs),
    /// Print shell completions
    Completions(manual::CompletionsArgs),
    /// Print or write the manual pages
    Man(manual::ManArgs),
    /// For internal use
    #[command(hide = true)]
    Worker(isolate::WorkerArgs),
}

/// Builds the clap command under this program's name.
fn command() -> clap::Command {
    let name = program::name();
    let command = match program::told() {
        None => command::added(Cli::command()),
        Some(_) => renamed(command::added(Cli::command())).name(name).bin_name(name),
    };
    with_fitted_examples(command, output::width().min(HELP_WIDTH))
}

/// Moves the descriptions of examples below their commands wherever the two columns do not fit the width.
fn with_fitted_examples(mut command: clap::Command, width: usize) -> clap::Command {
    let text = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let start = format!("  {} ", program::name());
    if text
        .lines()
        .any(|line| line.starts_with(&start) && line.chars().count() > width)
    {
        let stacked = |line: &str| match line.strip_prefix(&start).and_then(|rest| rest.split_once("  ")) {
            Some((arguments, about)) => format!("{start}{arguments}\n      {}", about.trim_start()),
            None => line.to_owned(),
        };
        command = command.after_help(text.lines().map(stacked).collect::<Vec<_>>().join("\n"));
    }
    command.mut_subcommands(|command| with_fitted_examples(command, width))
}

/// Replaces the scenario and planted bugs in help examples if this program's system does not have them.
fn with_own_names(text: &str, system: &Info) -> String {
    let mut text = text.to_owned();
    let has = |scenario: &str| system.scenarios.iter().any(|builtin| builtin.name == scenario);
    if let (false, Some(last)) = (has("leader-isolation"), system.scenarios.last()) {
        text = text.replace("leader-isolation", last.name);
    }
    if let (Err(_), Some(first)) = (system.bug("L2"), system.bugs.first()) {
        for ours in ["--bug L2", "--bug E7"] {
            text = text.replace(ours, &format!("--bug {}", first.id));
        }
    }
    text
}

/// Substitutes this program's name in the help of a command and its subcommands.
fn renamed(mut command: clap::Command) -> clap::Command {
    let said = |text: Option<&clap::builder::StyledStr>| {
        let text = text.map(|text| text.ansi().to_string());
        text.map(|text| with_own_names(&program::named(&text), system::default()))
    };
    if let Some(text) = said(command.get_about()) {
        command = command.about(text);
    }
    if let Some(text) = said(command.get_long_about()) {
        command = command.long_about(text);
    }
    if let Some(text) = said(command.get_after_help()) {
        command = command.after_help(text);
    }
    command = command.mut_args(|mut arg| {
        if let Some(text) = said(arg.get_help()) {
            arg = arg.help(text);
        }
        if let Some(text) = said(arg.get_long_help()) {
            arg = arg.long_help(text);
        }
        arg
    });
    command.mut_subcommands(renamed)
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
        command().error(clap::error::ErrorKind::ArgumentConflict, text).exit();
    }
}

/// Parses the command line, runs the command and returns the exit code. The program's systems must already be
/// registered.
pub fn main() -> ExitCode {
    program::started_as(std::env::args_os().next().as_deref());
    let matches = command().get_matches();
    refuse_two_folders(&matches);
    if let Some((own, arguments)) = command::called(&matches) {
        let global = Global::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
        return ended(&global, false, || own.run(arguments, &global));
    }
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let is_bare = matches!(&cli.command, CliCommand::Worker(args) if args.is_bare());
    ended(&cli.global, is_bare, || dispatch(&cli))
}

/// Runs a command with the global options and returns the exit code. With `is_bare`, installs no signal handlers.
fn ended(global: &Global, is_bare: bool, carry_out: impl FnOnce() -> Done) -> ExitCode {
    if let Some(name) = &global.system {
        match system::find(name) {
            Ok(system) => _ = SYSTEM.set(system),
            Err(error) => {
                output::print_error(&CliError::UnknownSystem(error));
                return ExitCode::from(exit::USAGE);
            }
        }
    }
    let choice = match global.color {
        Color::Auto => anstream::ColorChoice::Auto,
        Color::Always => anstream::ColorChoice::Always,
        Color::Never => anstream::ColorChoice::Never,
    };
    choice.write_global();
    let done = if is_bare {
        Ok(())
    } else {
        signals::listen().map_err(CliError::Signal)
    };
    #[cfg(feature = "bugs")]
    if let Some(fault) = global.inject {
        fault::inject(fault);
    }
    let done = done.and_then(|()| {
        let result = catch_unwind(AssertUnwindSafe(carry_out));
        result.unwrap_or(Err(CliError::OurPanic))
    });
    let code = done.unwrap_or_else(|error| {
        output::print_error(&error);
        error.exit_code()
    });
    #[cfg(feature = "bugs")]
    if fault::has_struck() {
        let _ = writeln!(std::io::stderr(), "injected");
    }
    ExitCode::from(code)
}

/// Forwards `--inject` to a child process.
fn pass_on_faults(global: &Global, command: &mut std::process::Command) {
    #[cfg(feature = "bugs")]
    if let Some(fault) = global.inject {
        command.arg("--inject").arg(fault.to_string());
    }
    let _ = (global, command);
}

fn dispatch(cli: &Cli) -> Done {
    let global = &cli.global;
    match &cli.command {
        command if !command.writes(global.format) => Err(no_such_format()),
        CliCommand::Run(args) => run::run(args, global),
        CliCommand::Sweep(args) => sweep::sweep(args, global),
        CliCommand::Merge(args) => merge::merge(args, global),
        CliCommand::Campaign(args) => campaign::campaign(args, global),
        CliCommand::Fleet(args) => fleet::fleet(args, global),
        CliCommand::Replay(args) => replay::replay(args, global),
        CliCommand::Explain(args) => explain::explain(args, global),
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
        CliCommand::Completions(args) => manual::completions(args),
        CliCommand::Man(args) => manual::man(args, global),
        CliCommand::Worker(args) => isolate::worker(args, global),
    }
}

fn no_such_format() -> CliError {
    CliError::Usage("this command has no such format; use --format human or json".to_owned())
}

impl CliCommand {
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

type Done = Result<u8, CliError>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_are_consistent() {
        Cli::command().debug_assert();
    }
}
