//! Lists the commands in `--help` by their purpose, in the groups of `docs/reference/commands.md`.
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
    ("Understand", &["explain", "view", "diff", "export"]),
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

/// Returns the command line with a help that groups its commands, in `width` columns.
pub(crate) fn group_commands(command: Command, width: usize) -> Command {
    let visible = command.get_subcommands().filter(|below| !below.is_hide_set());
    let about = |below: &Command| below.get_about().or(below.get_long_about()).map(ToString::to_string);
    let mut all: Vec<(&str, String)> = visible
        .map(|below| (below.get_name(), about(below).unwrap_or_default()))
        .collect();
    all.push((HELP, HELP_ABOUT.to_owned()));
    let is_added = |name: &&str| GROUPS.iter().all(|(_, names)| !names.contains(name));
    let added: Vec<&str> = all.iter().map(|(name, _)| *name).filter(is_added).collect();

    let (header, literal) = (*command.get_styles().get_header(), *command.get_styles().get_literal());
    let column = all.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    let next_line = format!("\n{:1$}", "", column + 4);
    let groups = GROUPS.into_iter().chain([(ADDED, &added[..])]);
    let mut text = String::new();
    for (heading, names) in groups.filter(|(_, names)| !names.is_empty()) {
        let _ = writeln!(text, "{header}{heading}:{header:#}");
        for (name, about) in names
            .iter()
            .filter_map(|name| all.iter().find(|(other, _)| other == name))
        {
            let about = wrapped(about, width.saturating_sub(column + 4)).join(&next_line);
            let gap = column - name.chars().count();
            let _ = writeln!(text, "  {literal}{name}{literal:#}{:gap$}  {about}", "");
        }
        text.push('\n');
    }
    // The list goes in as `before-help`, since braces in a description would be tags in the template itself.
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{{before-help}}{header}Options:{header:#}\n\
         {{options}}{{after-help}}"
    );
    command.before_help(text.trim_end().to_owned()).help_template(template)
}
