//! The options that a system brings to the command line: those of its settings, such as `--program`, and its shorthands
//! for `--set`. Giving one selects the system, as `--system` does.

use crate::error::CliError;
use crate::terminal::output;
use clap::builder::{ArgPredicate, NonEmptyStringValueParser};
use clap::{Arg, ArgMatches, Command};
use squall_run::binding;
use squall_run::run::registry;
use squall_run::shorthands::{self, Shorthands};
use squall_scenario::scenario::{self, Setting};
use squall_search::error::LoadError;
use squall_search::input::Input;
use std::path::Path;

/// The heading in the help for `--system`, and for the options of most systems.
const HEADING: &str = "System under test";
/// The heading for `--program` and the options that go with it, which most users can skip.
const MAELSTROM_HEADING: &str = "Maelstrom nodes";

/// The commands that never make a run.
const WITHOUT_RUNS: [&str; 7] = ["check", "list", "new", "schema", "completions", "man", "diff"];

fn list_settings() -> impl Iterator<Item = &'static Setting> {
    let settings = registry::all().into_iter().flat_map(|system| system.known.settings);
    settings.filter(|setting| setting.option().is_some())
}

fn name_id(setting: &Setting) -> &'static str {
    squall_base::names::intern(&setting.path())
}

/// Returns whether an option says what to test.
pub(crate) fn is_about_system(option: &Arg) -> bool {
    matches!(option.get_help_heading(), Some(HEADING | MAELSTROM_HEADING))
}

/// Returns whether an option is only for Maelstrom nodes.
pub(crate) fn is_for_maelstrom(option: &Arg) -> bool {
    let of_shorthands = shorthands::find_declared().map(|declared| declared.heading);
    let heading = option.get_help_heading();
    heading.is_some_and(|heading| heading == MAELSTROM_HEADING || Some(heading) == of_shorthands)
}

/// Returns the heading of a setting's option. Only the system of Maelstrom nodes declares shorthands.
fn choose_heading(setting: &Setting) -> &'static str {
    let maelstrom = shorthands::find_declared().and_then(|declared| registry::find(declared.system).ok());
    if maelstrom.is_some_and(|system| system.known.settings.iter().any(|own| own.name == setting.name)) {
        MAELSTROM_HEADING
    } else {
        HEADING
    }
}

/// Adds the options to every command that can make a run.
pub(crate) fn add(command: Command) -> Command {
    // Clap lists global options last, but keeps a subcommand's own copy of one where it stands.
    let system = command.get_arguments().find(|arg| arg.get_id() == "system");
    let system = system.expect("`--system` is global").clone().help_heading(HEADING);
    command.mut_subcommands(|command| match WITHOUT_RUNS.contains(&command.get_name()) {
        true => command,
        false => add_to_leaves(command, &system),
    })
}

fn add_to_leaves(mut command: Command, system: &Arg) -> Command {
    if command.has_subcommands() {
        return command.mut_subcommands(|below| add_to_leaves(below, system));
    }
    // A custom command may have an argument of that name.
    if command.get_arguments().all(|arg| arg.get_id() != system.get_id()) {
        command = command.arg(system);
    }
    let command = list_settings().fold(command, |command, setting| {
        // A released option keeps its meaning. There, `--system-NAME` does the job.
        let long = match has_option(&command, setting.name) {
            true => squall_base::names::intern(&format!("system-{}", setting.name)),
            false => setting.name,
        };
        let arg = Arg::new(name_id(setting))
            .long(long)
            .help(capitalize(setting.about))
            .help_heading(choose_heading(setting));
        command.arg(match setting.option() {
            Some("") => make_switch(arg),
            name => arg.value_name(name).value_parser(NonEmptyStringValueParser::new()),
        })
    });
    let Some(declared) = shorthands::find_declared() else {
        return command;
    };
    let command = add_aliases(command, declared);
    if has_option(&command, "skip-property") && has_option(&command, "set") {
        return add_shorthands(command, declared);
    }
    command
}

fn add_aliases(mut command: Command, declared: &Shorthands) -> Command {
    for (name, alias) in declared.aliases {
        let Some(setting) = list_settings().find(|setting| setting.name == *name) else {
            continue;
        };
        if let Ok(letter) = alias.parse::<char>() {
            command = command.mut_arg(name_id(setting), |arg| arg.short(letter));
        } else if !has_option(&command, alias) {
            let arg = Arg::new(shorthand_id(name))
                .long(alias)
                .value_name(setting.option())
                .value_parser(NonEmptyStringValueParser::new())
                .conflicts_with(name_id(setting))
                .help(format!(
                    "Like --{name}, but the default scenario is `{}`",
                    declared.scenario
                ))
                .help_heading(choose_heading(setting));
            command = command.arg(arg);
        }
    }
    command
}

/// Makes an option that takes no value, and is read like one that does.
fn make_switch(arg: Arg) -> Arg {
    let arg = arg.action(clap::ArgAction::Set).num_args(0);
    arg.default_missing_value(binding::SWITCHED_ON)
}

fn has_option(command: &Command, long: &str) -> bool {
    command.get_arguments().any(|arg| arg.get_long() == Some(long))
}

fn shorthand_id(name: &str) -> &'static str {
    squall_base::names::intern(&format!("shorthand.{name}"))
}

fn add_shorthands(mut command: Command, declared: &Shorthands) -> Command {
    let long_aliases = declared.aliases.iter().filter(|(_, alias)| alias.len() > 1);
    let mut selectors: Vec<&str> = long_aliases.map(|(setting, _)| shorthand_id(setting)).collect();
    for option in declared.options {
        // A released option keeps its meaning.
        if has_option(&command, option.name) {
            continue;
        }
        let arg = Arg::new(shorthand_id(option.name))
            .long(option.name)
            .help(option.about)
            .hide(option.about.is_none())
            .help_heading(declared.heading);
        command = command.arg(match option.value_name {
            Some(name) => arg.value_name(name).allow_negative_numbers(true),
            None => make_switch(arg),
        });
        if option.selects_scenario {
            selectors.push(shorthand_id(option.name));
        }
    }
    let has_tags = has_option(&command, "tag");
    command.mut_args(|mut arg| {
        if arg.is_positional() && ["scenario", "scenarios"].contains(&arg.get_id().as_str()) {
            // The first condition that holds decides, and a tag chooses scenarios by itself.
            if has_tags {
                arg = arg.default_value_if("tag", ArgPredicate::IsPresent, None);
            }
            for selector in &selectors {
                arg = arg.default_value_if(selector, ArgPredicate::IsPresent, declared.scenario);
            }
        }
        arg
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

/// Returns whether the value of `--system` is a file, and not the name of a system.
fn names_file(given: &str) -> bool {
    let path = Path::new(given);
    let has_extension = path.extension().is_some_and(|it| it.eq_ignore_ascii_case("toml"));
    registry::find(given).is_err() && (given.contains('/') || has_extension || path.is_file())
}

/// Checks `--system`, and registers the system if it names a file.
pub(crate) fn choose_system(given: &str) -> Result<(), CliError> {
    let Err(unknown) = registry::find(given) else {
        return Ok(());
    };
    if !names_file(given) {
        let file = format!("{given}.toml");
        if Path::new(&file).is_file() {
            return Err(CliError::Usage(format!("{unknown}. Did you mean the file {file}?")));
        }
        return Err(unknown.into());
    }
    let read = binding::DECLARATION_READER.get().ok_or_else(|| {
        let needs = "a system file needs the program `squall` itself, on Linux with glibc on x86-64";
        CliError::Usage(format!("{needs}. Elsewhere, run that in a virtual machine or in CI"))
    })?;
    // Earlier releases put this text into each scenario, with escapes, and that must stay within its own limit.
    let text = Input::open(Path::new(given))?.read_without_marks("a system file", scenario::MAX_TEXT / 4)?;
    read(given, &text).map_err(|error| LoadError::Unbound(error).into())
}

/// Passes what the user gave on to the systems.
pub(crate) fn take(mut matches: &ArgMatches) {
    // A worker repeats what its parent has loaded and run, and would repeat the warnings too.
    let warn: fn(&str) = match matches.subcommand_name() {
        Some("worker") => {
            squall_engine::internal::real_files::warn_through_parent();
            |_| {}
        }
        _ => |text| output::warn(&text),
    };
    while let Some((_, inner)) = matches.subcommand() {
        matches = inner;
    }
    let given = |setting: &'static Setting| {
        let ids = [name_id(setting), shorthand_id(setting.name)];
        let value = ids.iter().find_map(|id| matches.try_get_one::<String>(id).ok()?)?;
        Some((setting.name, value.clone()))
    };
    // The option is global, so the innermost command has it wherever it was written.
    let system = matches.try_get_one::<String>("system").ok().flatten();
    let declaration = system.filter(|given| names_file(given)).cloned();
    let overrides = matches.try_get_many::<(String, String)>("set").ok().flatten();
    let overrides = overrides.into_iter().flatten().cloned().collect();
    binding::give(
        list_settings().filter_map(given).collect(),
        declaration,
        overrides,
        warn,
    );

    let mut given = Vec::new();
    for option in shorthands::find_declared().map_or(&[][..], |declared| declared.options) {
        if let Ok(Some(value)) = matches.try_get_one::<String>(shorthand_id(option.name)) {
            given.push((option.name, value.clone()));
        }
    }
    shorthands::give(given);
}
