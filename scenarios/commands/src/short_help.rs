//! Keeps `-h` to what a newcomer needs: the common options of `run` and `sweep`, and a few examples. `--help`, the man
//! pages and the completions have everything. `groups` chooses the commands that `-h` shows.

use crate::{help, system_options};
use clap::{Arg, Command};
use squall_base::program;

/// The options of its own that `run -h` shows.
const COMMON_RUN_OPTIONS: &[&str] = &["seed", "trace", "history", "capsule", "set", "bug"];
/// The same for `sweep -h`.
const COMMON_SWEEP_OPTIONS: &[&str] = &[
    "tag", "seeds", "time", "jobs", "out", "resume", "failed", "max-fail", "set", "bug",
];

/// The number of examples in a shortened help.
const EXAMPLES_SHOWN: usize = 4;

/// Shortens `-h` of the program, and of its `run` and `sweep`.
pub(crate) fn shorten(command: Command) -> Command {
    let command = command.mut_args(keep_in_man_page);
    let globals = Vec::from_iter(command.get_arguments().filter(|arg| arg.is_global_set()).cloned());
    // Unlike `mut_subcommand`, this keeps the order of the commands.
    let command = command.mut_subcommands(|below| {
        let common = match below.get_name() {
            "run" => COMMON_RUN_OPTIONS,
            "sweep" => COMMON_SWEEP_OPTIONS,
            _ => return below,
        };
        let below = put_maelstrom_last(below.mut_args(|option| hide_if_rare(option, common)), &globals);
        shorten_examples(below, "--help lists all options, and more examples.")
    });
    shorten_examples(command, "--help lists all commands, and the exit codes.")
}

/// Moves Maelstrom's options behind the global ones, which clap would otherwise append.
fn put_maelstrom_last(mut command: Command, globals: &[Arg]) -> Command {
    for global in globals {
        if command.get_arguments().all(|own| own.get_id() != global.get_id()) {
            command = command.arg(global);
        }
    }
    let options = command
        .get_arguments()
        .filter(|it| system_options::is_for_maelstrom(it));
    // Headings are listed in the order of their first options, and `mut_arg` moves an option to the end.
    for id in Vec::from_iter(options.map(|option| option.get_id().clone())) {
        command = command.mut_arg(id, std::convert::identity);
    }
    command
}

fn hide_if_rare(option: Arg, common: &[&str]) -> Arg {
    let is_common = option.get_long().is_none_or(|name| common.contains(&name));
    // Without an option such as `--program`, its system cannot be tested at all.
    if is_common || system_options::is_about_system(&option) {
        return option;
    }
    keep_in_man_page(option.hide_short_help(true))
}

/// Gives an option that is hidden from `-h` a long help. Without one, `clap_mangen` would leave its description out.
fn keep_in_man_page(option: Arg) -> Arg {
    match option.get_help().cloned() {
        Some(help) if option.is_hide_short_help_set() && option.get_long_help().is_none() => option.long_help(help),
        _ => option,
    }
}

/// Leaves the text below the options to `--help`. `-h` gets its first examples, and then `pointer`.
fn shorten_examples(command: Command, pointer: &str) -> Command {
    let whole = help::read_after_help(&command);
    let mut examples = whole.split("\n\n").next().unwrap_or_default();
    let start_of_example = format!("\n  {} ", program::name());
    if let Some((end, _)) = examples.match_indices(&start_of_example).nth(EXAMPLES_SHOWN) {
        examples = &examples[..end];
    }
    command
        .after_help(format!("{examples}\n\n{pointer}"))
        .after_long_help(whole)
}
