//! The options that a system's settings bring to the command line, such as `--program`. Giving one selects the system.

use crate::terminal::output;
use clap::builder::NonEmptyStringValueParser;
use clap::{Arg, ArgMatches, Command};
use squall_engine::scenario::Setting;
use squall_engine::system::{self, binding};

/// The commands that never make a run.
const WITHOUT_RUNS: [&str; 7] = ["check", "list", "new", "schema", "completions", "man", "diff"];

fn list_settings() -> impl Iterator<Item = &'static Setting> {
    let settings = system::all().into_iter().flat_map(|system| system.known.settings);
    settings.filter(|setting| setting.option().is_some())
}

fn name_id(setting: &Setting) -> &'static str {
    squall_base::names::intern(&setting.path())
}

/// Adds the options to every command that can make a run.
pub(crate) fn add(command: Command) -> Command {
    command.mut_subcommands(|command| match WITHOUT_RUNS.contains(&command.get_name()) {
        true => command,
        false => add_to_leaves(command),
    })
}

fn add_to_leaves(command: Command) -> Command {
    if command.has_subcommands() {
        return command.mut_subcommands(add_to_leaves);
    }
    list_settings().fold(command, |command, setting| {
        // A released option keeps its meaning. There, `--system-NAME` does the job.
        let is_taken = command.get_arguments().any(|arg| arg.get_long() == Some(setting.name));
        let long = match is_taken {
            true => squall_base::names::intern(&format!("system-{}", setting.name)),
            false => setting.name,
        };
        let arg = Arg::new(name_id(setting))
            .long(long)
            .value_name(setting.option())
            .value_parser(NonEmptyStringValueParser::new())
            .help(capitalize(setting.about))
            .help_heading("System under test");
        command.arg(arg)
    })
}

fn capitalize(text: &str) -> String {
    let mut chars = text.chars();
    chars
        .next()
        .into_iter()
        .flat_map(char::to_uppercase)
        .chain(chars)
        .collect()
}

/// Passes what the user gave on to the systems.
pub(crate) fn take(mut matches: &ArgMatches) {
    while let Some((_, inner)) = matches.subcommand() {
        matches = inner;
    }
    let given = |setting: &'static Setting| {
        let value = matches.try_get_one::<String>(name_id(setting)).ok()??;
        Some((setting.name, value.clone()))
    };
    binding::give(list_settings().filter_map(given).collect(), |text| output::warn(&text));
}
