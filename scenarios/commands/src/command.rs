//! Custom commands that a program adds to the engine's. They are registered by its `main`, appear in `--help`, and
//! share the global options, formats, signal handling and exit codes.

pub use crate::parse::{parse_size, parse_time};

use crate::error::{self, Done};
use crate::terminal::options::{Global, OutputFormat};
use crate::terminal::signals::{self, interruption};
use crate::terminal::{output, progress};
use clap::ArgMatches;
use squall_base::exit;
use squall_run::verdict::FailureKind;
use std::fmt::Display;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

/// A custom subcommand of a program.
#[derive(Clone, Copy, Debug)]
pub struct CustomCommand {
    /// Builds the command's name, arguments and help text.
    pub arguments: fn() -> clap::Command,
    /// Runs the command with the parsed arguments.
    pub carry_out: fn(&ArgMatches, &CommandContext<'_>) -> CommandOutcome,
}

/// The context that a custom command runs in.
#[derive(Debug)]
pub struct CommandContext<'a> {
    global: &'a Global,
    interrupted: &'a AtomicBool,
}

impl CommandContext<'_> {
    /// Returns whether a signal has arrived. The command should then stop soon and return its partial result.
    pub fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// Prints a line to standard error unless `--quiet` is set.
    pub fn notice(&self, text: &dyn Display) {
        output::notice(self.global, text);
    }

    /// Prints a line of progress to standard error unless `--quiet` or `--progress none` is set.
    pub fn progress(&self, text: &dyn Display) {
        if progress::is_shown(self.global) {
            output::notice(self.global, text);
        }
    }
}

/// The result of a custom command.
#[derive(Clone, Debug)]
pub struct CommandOutcome {
    /// The status that determines the exit code.
    pub ending: Ending,
    /// The result for `--format json`.
    pub json: serde_json::Value,
    /// The human-readable result, which may contain colours.
    pub text: String,
}

/// The exit status of a custom command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// The command found no problem.
    Passed,
    /// The command found a safety violation.
    Violated,
    /// The command stopped before reaching a verdict.
    Inconclusive,
    /// A signal stopped the command.
    Interrupted,
}

impl Ending {
    /// Returns the process exit code.
    pub fn code(self) -> u8 {
        match self {
            Self::Passed => exit::PASSED,
            Self::Violated => FailureKind::Safety.exit_code(),
            Self::Inconclusive => FailureKind::Inconclusive.exit_code(),
            Self::Interrupted => signals::exit_code(),
        }
    }
}

static COMMANDS: OnceLock<Vec<CustomCommand>> = OnceLock::new();

/// Registers the program's custom commands. Call this before parsing the command line.
pub(crate) fn register(commands: Vec<CustomCommand>) {
    COMMANDS.get_or_init(|| commands);
}

fn all() -> &'static [CustomCommand] {
    COMMANDS.get().map_or(&[], Vec::as_slice)
}

/// Adds the custom commands to the engine's command line, each after `adapt` has seen it.
pub(super) fn add_custom(engine: clap::Command, adapt: fn(clap::Command) -> clap::Command) -> clap::Command {
    let own = all().iter().map(|own| adapt((own.arguments)()));
    engine.subcommands(own)
}

/// Returns the invoked custom command and its arguments, if any.
pub(super) fn called(matches: &ArgMatches) -> Option<(&'static CustomCommand, &ArgMatches)> {
    let (name, arguments) = matches.subcommand()?;
    let own = all().iter().find(|own| (own.arguments)().get_name() == name)?;
    Some((own, arguments))
}

impl CustomCommand {
    /// Runs the command and prints its result.
    pub(super) fn run(&self, arguments: &ArgMatches, global: &Global) -> Done {
        if !matches!(global.format, OutputFormat::Human | OutputFormat::Json) {
            return Err(error::no_such_format());
        }
        let interrupted = interruption();
        let context = CommandContext {
            global,
            interrupted: &interrupted,
        };
        let outcome = (self.carry_out)(arguments, &context);
        let line = outcome.text.trim_end().lines().next_back().unwrap_or_default();
        output::verdict(global, &outcome.json, line, || outcome.text.clone());
        Ok(outcome.ending.code())
    }
}
