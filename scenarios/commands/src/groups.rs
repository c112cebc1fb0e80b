//! Lists the commands in `--help` by their purpose.
//!
//! Clap has one heading for all commands, so the list is written here and takes the place of clap's. The commands
//! themselves are unchanged, for the parser, the man pages and the completions.

use clap::Command;
use squall_base::text::wrapped;
use std::fmt::Write as _;

/// The headings and their commands. Any other command was added by the program.
const GROUPS: [(&str, &[&str]); 5] = [
    (
        "Run",
        &["run", "sweep", "campaign", "fleet", "merge", "replay", "explore"],
    ),
    ("Understand", &["explain", "debug", "view", "diff", "export"]),
    ("Keep", &["shrink", "corpus"]),
    ("Check a history", &["check"]),
    (
        "Look up and set up",
        &["list", "new", "schema", "bugs", "completions", "man", HELP],
    ),
];

const ADDED: &str = "Added by this program";

/// The command that clap adds when it builds the command line.
const HELP: &str = "help";
const HELP_ABOUT: &str = "Print this message or the help of a command";

/// The commands of daily use, which are all that `-h` shows.
const DAILY: [&str; 9] = [
    "run", "sweep", "replay", "explain", "view", "shrink", "check", "new", "list",
];

/// Returns the command line with a help that groups its commands, in `width` columns.
pub(crate) fn group_commands(command: Command, width: usize) -> Command {
    let visible = command.get_subcommands().filter(|below| !below.is_hide_set());
    let added: Vec<&str> = visible
        .map(Command::get_name)
        .filter(|name| GROUPS.iter().all(|(_, names)| !names.contains(name)))
        .collect();
    let mut groups = GROUPS.to_vec();
    if !added.is_empty() {
        groups.push((ADDED, &added));
    }
    let all = render_groups(&command, &groups, width);
    let daily = render_groups(&command, &[("Commands", &DAILY)], width);

    // The list goes in as `before-help`, since braces in a description would be tags in the template itself.
    let header = command.get_styles().get_header();
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{{before-help}}{header}Options:{header:#}\n\
         {{options}}{{after-help}}"
    );
    command.before_help(daily).before_long_help(all).help_template(template)
}

/// Renders each heading with its commands, whose descriptions all start in one column.
fn render_groups(command: &Command, groups: &[(&str, &[&str])], width: usize) -> String {
    let header = command.get_styles().get_header();
    let literal = command.get_styles().get_literal();
    let names = groups.iter().flat_map(|(_, names)| *names);
    let column = names.map(|name| name.chars().count()).max().unwrap_or(0);
    let next_line = format!("\n{:1$}", "", column + 4);
    let mut text = String::new();
    for (heading, names) in groups {
        let _ = writeln!(text, "{header}{heading}:{header:#}");
        for name in *names {
            let about = wrapped(&describe(command, name), width.saturating_sub(column + 4)).join(&next_line);
            let gap = column - name.chars().count();
            let _ = writeln!(text, "  {literal}{name}{literal:#}{:gap$}  {about}", "");
        }
        text.push('\n');
    }
    text.trim_end().to_owned()
}

/// Returns the description of the subcommand `name`.
fn describe(command: &Command, name: &str) -> String {
    if name == HELP {
        return HELP_ABOUT.to_owned();
    }
    let below = command.find_subcommand(name);
    let about = below.and_then(|below| below.get_about().or(below.get_long_about()));
    about.map(ToString::to_string).unwrap_or_default()
}
