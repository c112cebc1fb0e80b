//! Adapts the help texts, which are written for `squall` and its system, to the running program and its terminal. Man
//! pages and completions are made from the same texts.

use clap::Command;
use clap::builder::StyledStr;
use squall_base::program;
use squall_run::binding;
use squall_run::run::registry::Info;

/// Where `squall` in a help text is not the program's name: defaults that every program shares, and a database.
/// Everywhere else it is replaced.
const KEPT: [&str; 4] = ["target/squall", "job/squall-", "job squall-", "db/squall"];

/// The planted bugs that the examples name.
const BUGS: [&str; 5] = ["L2", "E7", "D1", "G29", "R1"];

/// What the examples say of this repository's files and failures, and what stands for it in any other program.
const GENERAL: [(&str, &str); 8] = [
    ("squall itself panicked", "Squall itself panicked"),
    ("stale.jsonl.zst", "trace.jsonl.zst"),
    ("a planted bug that plain seeds seldom find", "with a planted bug"),
    ("squall/tests/digests.txt", "digests.txt"),
    ("linearizable--kv", "SIGNATURE"),
    ("linearizable/kv", "SIGNATURE"),
    ("read-freshness--stale-read", "SIGNATURE"),
    ("--tag membership", "--tag net"),
];

/// Rewrites the help of the built-in commands for a program that is not `squall`, with `system` as its default.
pub(crate) fn adapt(command: Command, system: &Info) -> Command {
    let name = program::name();
    let adapt_text = |text: &str| {
        let lines = text.split('\n').filter(|line| !is_refused_example(line, system));
        let lines: Vec<String> = lines.map(|line| adapt_line(line, name, system)).collect();
        lines.join("\n")
    };
    rewrite(command, &adapt_text).name(name).bin_name(name)
}

/// Puts the program's name into the commands that the help of a custom command mentions. The rest is its author's.
pub(crate) fn adapt_custom(command: Command) -> Command {
    rewrite(command, &|text| program::named(text).into_owned())
}

fn is_example(line: &str) -> bool {
    line.starts_with("  squall ")
}

/// Returns whether an example needs what this program lacks: a ladder of bugs, or the runner of system files.
fn is_refused_example(line: &str, system: &Info) -> bool {
    let lacks_ladder = line.contains(" --ladder") && system.ladder.is_empty();
    let needs_servers = line.contains(" --system ") || line.contains(" new server ");
    is_example(line) && (lacks_ladder || needs_servers && binding::DECLARATION_READER.get().is_none())
}

fn adapt_line(line: &str, name: &str, system: &Info) -> String {
    let adapt = |text: &str| replace_name(&replace_subjects(text, system), name);
    let columns = line.strip_prefix("  ").and_then(|rest| rest.split_once("  "));
    let Some((example, about)) = columns.filter(|_| is_example(line)) else {
        return adapt(line);
    };
    // The descriptions stay in one column, which moves with the length of the name.
    let gap = about.len() - about.trim_start().len();
    let width = example.len() + gap + name.len() - "squall".len();
    format!("  {:<width$}  {}", adapt(example), adapt(about.trim_start()))
}

/// Replaces `squall` by `name`, except in the [`KEPT`] phrases.
fn replace_name(text: &str, name: &str) -> String {
    match KEPT.iter().find_map(|kept| Some((kept, text.split_once(kept)?))) {
        Some((kept, (before, after))) => replace_name(before, name) + kept + &replace_name(after, name),
        None => text.replace("squall", name),
    }
}

/// Replaces the scenarios, bugs and failures that `system` does not have.
fn replace_subjects(text: &str, system: &Info) -> String {
    let text = GENERAL
        .iter()
        .fold(text.to_owned(), |text, (ours, general)| text.replace(ours, general));
    let scenarios = || system.scenarios.iter().map(|builtin| builtin.name);
    let mut bugs = system.bugs.iter().map(|bug| bug.id);
    let is_foreign_bug = |word: &str| BUGS.contains(&word) && system.bug(word).is_err();
    let has_foreign_bug = text.split(' ').any(is_foreign_bug);
    let mut replace = |previous: &str, word: &str| match word {
        // Only a sweep can tell which seeds find another system's bug.
        _ if has_foreign_bug && previous == "--seed" => "FAILING_SEED".to_owned(),
        "leader-isolation" | "storm" | "calm" if scenarios().all(|name| name != word) => {
            // Scenarios are ordered from the gentlest to the harshest.
            let like = if word == "calm" {
                scenarios().next()
            } else {
                scenarios().next_back()
            };
            like.unwrap_or("my.toml").to_owned()
        }
        "'disk-*'" if !scenarios().any(|name| name.starts_with("disk-")) => "'*-disks'".to_owned(),
        _ if is_foreign_bug(word) => bugs.next().unwrap_or("NAME").to_owned(),
        _ => word.to_owned(),
    };
    let pairs = std::iter::once("").chain(text.split(' ')).zip(text.split(' '));
    let words: Vec<String> = pairs.map(|(previous, word)| replace(previous, word)).collect();
    words.join(" ")
}

/// Applies `change` to every help text of a command and of its subcommands.
fn rewrite(mut command: Command, change: &dyn Fn(&str) -> String) -> Command {
    let changed = |text: Option<&StyledStr>| text.map(|text| change(&text.ansi().to_string()));
    if let Some(text) = changed(command.get_about()) {
        command = command.about(text);
    }
    if let Some(text) = changed(command.get_long_about()) {
        command = command.long_about(text);
    }
    if let Some(text) = changed(command.get_after_help()) {
        command = command.after_help(text);
    }
    command = command.mut_args(|mut arg| {
        if let Some(text) = changed(arg.get_help()) {
            arg = arg.help(text);
        }
        if let Some(text) = changed(arg.get_long_help()) {
            arg = arg.long_help(text);
        }
        arg
    });
    command.mut_subcommands(|command| rewrite(command, change))
}

/// Returns the text below a command's options, without styles.
pub(crate) fn read_after_help(command: &Command) -> String {
    let Some(styled) = command.get_after_help() else {
        return String::new();
    };
    // Stripping styles is slow, each start reads all these texts, and few have any.
    let text = styled.ansi().to_string();
    if text.contains('\x1b') {
        styled.to_string()
    } else {
        text
    }
}

/// Moves the descriptions of examples below their commands wherever the two columns do not fit the width, and
/// continues the commands that still do not fit as a shell does.
pub(crate) fn fit_examples(mut command: Command, name: &str, width: usize) -> Command {
    let text = read_after_help(&command);
    let start = format!("  {name} ");
    if text
        .lines()
        .any(|line| line.starts_with(&start) && line.chars().count() > width)
    {
        let stacked = |line: &str| {
            let Some(example) = line.strip_prefix("  ").filter(|_| line.starts_with(&start)) else {
                return line.to_owned();
            };
            match example.split_once("  ") {
                Some((example, about)) => format!("{}\n      {}", break_command(example, width), about.trim_start()),
                None => break_command(example, width),
            }
        };
        command = command.after_help(text.lines().map(stacked).collect::<Vec<_>>().join("\n"));
    }
    command.mut_subcommands(|command| fit_examples(command, name, width))
}

/// Indents a command and breaks it with `\` between its words, so that clap has no line left to wrap.
fn break_command(example: &str, width: usize) -> String {
    let whole = format!("  {example}");
    if whole.chars().count() <= width {
        return whole;
    }
    let fits = |line: &str| line.chars().count() + " \\".len() <= width;
    let mut is_quoted = false;
    let mut words = example.split(|c| {
        is_quoted ^= c == '\'';
        c == ' ' && !is_quoted
    });
    let (mut text, mut line) = (String::new(), format!("  {}", words.next().unwrap_or_default()));
    for word in words {
        let longer = format!("{line} {word}");
        if fits(&longer) {
            line = longer;
            continue;
        }
        // Clap would break an overlong line at any space, even at its indentation. So a word that is too long stands
        // alone, and the indentation of the next line parts it from the next word.
        text += &format!("{line}{}\\\n", if fits(&line) { " " } else { "" });
        line = Some(format!("  {word}"))
            .filter(|indented| fits(indented))
            .unwrap_or_else(|| word.to_owned());
        if !line.starts_with(' ') && !text.ends_with(" \\\n") {
            text += " \\\n";
        }
    }
    text + &line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_example_can_be_pasted_into_a_shell_at_every_width() {
        let example =
            "squall view failures/read-freshness--stale-read/a failures/read-freshness--stale-read/b --set 'a b' -q";
        for width in 20..110 {
            let command = Command::new("squall")
                .term_width(width)
                .after_help(format!("Examples:\n  {example}"));
            let help = fit_examples(command, "squall", width).render_help().to_string();
            let pasted = help.split_once("Examples:\n").unwrap().1.replace("\\\n", "");
            let words: Vec<&str> = pasted.trim_end().split(' ').filter(|word| !word.is_empty()).collect();
            assert_eq!(words.join(" "), example, "{help}");
        }
    }
}
