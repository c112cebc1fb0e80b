//! Takes the default time limits off the command line if [deadlines](squall_base::deadlines) are off.

use clap::{Arg, Command};
use squall_base::deadlines;

/// The options whose default cuts a search short after some wall time.
const LIMITS: [&str; 2] = ["time", "shrink-time"];

/// [`deadlines::NEVER`], as it is written on a command line.
const NEVER: &str = "10000h";

/// Returns the command as it is, or without its default time limits if deadlines are off.
pub(crate) fn apply(command: Command) -> Command {
    if deadlines::are_off() {
        lift_all(command)
    } else {
        command
    }
}

fn lift_all(command: Command) -> Command {
    command.mut_args(lift).mut_subcommands(lift_all)
}

fn lift(option: Arg) -> Arg {
    let is_limit = option.get_long().is_some_and(|name| LIMITS.contains(&name));
    if is_limit && !option.get_default_values().is_empty() {
        option.default_value(NEVER)
    } else {
        option
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Cli;
    use crate::parse::parse_time;
    use clap::CommandFactory;
    use std::collections::BTreeSet;

    /// Collects the options that take a time, and have a default that can be reached.
    fn collect_defaults(command: &Command, found: &mut BTreeSet<String>) {
        for option in command.get_arguments() {
            let is_time = option.get_value_names().is_some_and(|names| names == ["TIME"]);
            if is_time && option.get_default_values().iter().any(|value| value != NEVER) {
                found.extend(option.get_long().map(str::to_owned));
            }
        }
        for below in command.get_subcommands() {
            collect_defaults(below, found);
        }
    }

    #[test]
    fn no_default_limit_on_wall_time_is_left() {
        assert_eq!(parse_time(NEVER), Ok(deadlines::NEVER));
        let mut left = BTreeSet::new();
        collect_defaults(&lift_all(Cli::command()), &mut left);
        // Only with the feature `queue`: how long to wait for a database that is down.
        left.remove("patience");
        // Two count processor time, which load does not change, and `--within` is simulated time.
        assert_eq!(Vec::from_iter(left), ["budget", "stuck-after", "within"]);
    }
}
