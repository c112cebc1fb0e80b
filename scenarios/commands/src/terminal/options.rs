//! The options that every command takes.

use crate::parse;
use clap::{Args, ValueEnum};
#[cfg(feature = "bugs")]
use squall_base::atomic_file::fault::Injected;
use squall_run::run::registry;
use squall_run::run::registry::Info;
use squall_run::{binding, shorthands};
use std::time::Duration;

#[derive(Args, Debug)]
#[command(next_help_heading = "Global options")]
pub(crate) struct Global {
    /// Output format: text for a human, a single JSON document, or a CI report
    #[arg(
        long,
        global = true,
        value_enum,
        default_value_t,
        env = "SQUALL_FORMAT",
        value_name = "FORMAT"
    )]
    pub(crate) format: OutputFormat,
    /// Print only results and errors
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Print more: the tables of a sweep, zero counters, and details of failures as they are found
    #[arg(short, long, global = true)]
    pub(crate) verbose: bool,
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
    pub(crate) color: Color,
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
    pub(crate) progress: ProgressMode,
    /// A system file, which describes real servers, or the name of a system (default: the first in
    /// `squall list systems`)
    #[arg(long, global = true, value_name = "NAME|FILE")]
    pub(crate) system: Option<String>,
    /// Fail a run if one event takes this much CPU time, or blocks for ten times as long
    #[arg(
        long,
        global = true,
        value_parser = parse_limit,
        default_value = "10s",
        env = "SQUALL_STUCK_AFTER",
        hide_short_help = true,
        value_name = "TIME"
    )]
    pub(crate) stuck_after: Duration,
    /// For tests: make the n-th write call fail
    #[cfg(feature = "bugs")]
    #[arg(long, global = true, hide = true, value_name = "HOW:N")]
    pub(crate) inject: Option<Injected>,
}

fn parse_limit(text: &str) -> Result<Duration, String> {
    let limit = Some(parse::parse_time(text)?).filter(|limit| !limit.is_zero());
    limit.ok_or_else(|| "every event takes some time: write more than 0, as in 10s".to_owned())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum OutputFormat {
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
pub(crate) enum Color {
    #[default]
    Auto,
    Always,
    Never,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum ProgressMode {
    #[default]
    Auto,
    Plain,
    None,
}

impl Global {
    /// Returns the system to use when a file names none: that of `--system` or of an option of its own, or else the
    /// program's first.
    pub(crate) fn system(&self) -> &'static Info {
        let find = |name| registry::find(name).expect("--system is checked before a command starts");
        let given = self.system.as_deref();
        given
            .map(|given| binding::find_declared_in(given).unwrap_or_else(|| find(given)))
            .or_else(binding::find_chosen_system)
            .or_else(|| {
                shorthands::find_any_given()
                    .and(shorthands::find_declared())
                    .map(|it| find(it.system))
            })
            .unwrap_or_else(registry::default)
    }

    /// Forwards `--inject` to a child process.
    pub(crate) fn pass_on_faults(&self, command: &mut std::process::Command) {
        #[cfg(feature = "bugs")]
        if let Some(fault) = self.inject {
            command.arg("--inject").arg(fault.to_string());
        }
        let _ = (self, command);
    }
}
