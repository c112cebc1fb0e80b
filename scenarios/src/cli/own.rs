//! Commands that a program has beside those of the engine: registered by its `main`, listed in `--help`, and carried
//! out under the same global options, formats, signals and exit codes.

pub use super::output::{BAD, GOOD, grouped, span};
pub use super::seed::{parse_size, parse_time};

use super::output;
use super::signals::{self, interruption};
use super::{Done, Format, Global, exit};
use crate::verdict::FailureKind;
use clap::ArgMatches;
use std::fmt::Display;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

/// A command of a program's own.
#[derive(Clone, Copy, Debug)]
pub struct OwnCommand {
    /// Its name, its arguments, and what `--help` says of them.
    pub arguments: fn() -> clap::Command,
    /// Carries it out with what was given.
    pub carry_out: fn(&ArgMatches, &Surroundings<'_>) -> Outcome,
}

/// What a command may know of the program around it.
#[derive(Debug)]
pub struct Surroundings<'a> {
    global: &'a Global,
    interrupted: &'a AtomicBool,
}

impl Surroundings<'_> {
    /// Whether somebody wants the command to end: it ends soon, with what it has.
    pub fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// Says something beside the result, on standard error, unless the user wants it quiet.
    pub fn notice(&self, text: &dyn Display) {
        output::notice(self.global, text);
    }
}

/// What came of a command.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// How it ended: the exit code.
    pub ending: Ending,
    /// The result for `--format json`.
    pub json: serde_json::Value,
    /// The result for people; may have colours.
    pub text: String,
}

/// How a command of a program's own has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// Nothing is wrong.
    Passed,
    /// Something that must never happen has happened.
    Violated,
    /// It stopped before it could tell.
    Inconclusive,
    /// A signal ended it.
    Interrupted,
}

impl Ending {
    /// The exit code.
    pub fn code(self) -> u8 {
        match self {
            Self::Passed => exit::PASSED,
            Self::Violated => FailureKind::Safety.exit_code(),
            Self::Inconclusive => FailureKind::Inconclusive.exit_code(),
            Self::Interrupted => signals::exit_code(),
        }
    }
}

static COMMANDS: OnceLock<Vec<OwnCommand>> = OnceLock::new();

/// Makes the commands of this program known, before the command line is read.
pub(crate) fn register(commands: Vec<OwnCommand>) {
    COMMANDS.get_or_init(|| commands);
}

fn all() -> &'static [OwnCommand] {
    COMMANDS.get().map_or(&[], Vec::as_slice)
}

/// The engine's command line with the commands of this program.
pub(super) fn added(engine: clap::Command) -> clap::Command {
    let own = all().iter().map(|own| (own.arguments)());
    engine.subcommands(own)
}

/// The command of this program that was called, with its arguments.
pub(super) fn called(matches: &ArgMatches) -> Option<(&'static OwnCommand, &ArgMatches)> {
    let (name, arguments) = matches.subcommand()?;
    let own = all().iter().find(|own| (own.arguments)().get_name() == name)?;
    Some((own, arguments))
}

impl OwnCommand {
    /// Carries it out and writes the result.
    pub(super) fn run(&self, arguments: &ArgMatches, global: &Global) -> Done {
        if !matches!(global.format, Format::Human | Format::Json) {
            return Err(super::no_such_format());
        }
        let interrupted = interruption();
        let surroundings = Surroundings {
            global,
            interrupted: &interrupted,
        };
        let outcome = (self.carry_out)(arguments, &surroundings);
        let line = outcome.text.trim_end().lines().next_back().unwrap_or_default();
        output::verdict(global, &outcome.json, line, || outcome.text.clone());
        Ok(outcome.ending.code())
    }
}
