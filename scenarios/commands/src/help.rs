//! Adapts the help texts, which are written for `squall` and its system, to the running program and its terminal.

use squall_base::program;
use squall_engine::system::{self, Info};

/// Moves the descriptions of examples below their commands wherever the two columns do not fit the width.
pub(crate) fn with_fitted_examples(mut command: clap::Command, width: usize) -> clap::Command {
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
pub(crate) fn renamed(mut command: clap::Command) -> clap::Command {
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
