//! Facts from `--help`: commands, arguments, flags and the documented exit codes.

use super::{Facts, start};
use std::path::Path;

/// Returns the facts of a command, such as `["fleet"]`, and of all below it.
pub fn observe(binary: &Path, command: &[&str]) -> Facts {
    let output = start(binary).args(command).arg("--help").output();
    let help = String::from_utf8(output.expect("the binary starts").stdout).expect("the binary writes UTF-8");
    let name = [&["squall"], command].concat().join(" ");
    let usage = help.split("Usage:").nth(1).and_then(|rest| rest.split("\n\n").next());
    let usage: Vec<&str> = usage.unwrap_or_default().split([' ', '\n', '<', '|']).collect();
    let mut facts = Facts::default();
    let mut position = 0;
    for Entry { section, head, body } in split_entries(&help) {
        let words: Vec<&str> = head.split([' ', ',']).filter(|word| !word.is_empty()).collect();
        let subject = match section {
            "Exit codes:" => {
                facts.add(&name, &format!("exit={}", words[0]));
                continue;
            }
            // The first page has its commands in groups, each under its own heading.
            _ if section == "Commands:"
                || command.is_empty() && !["Options:", "Global options:", "Examples:"].contains(&section) =>
            {
                facts.add(&name, words[0]);
                if words[0] != "help" {
                    facts.0.extend(observe(binary, &[command, &words[..1]].concat()).0);
                }
                continue;
            }
            "Arguments:" => {
                position += 1;
                format!("{name} argument {position}")
            }
            _ => match words.iter().find(|word| word.starts_with("--")) {
                Some(long) if head.starts_with('-') => format!("{name} {long}"),
                _ => continue, // An example.
            },
        };
        let is_flag = head.starts_with('-');
        let takes_value = head.contains(['<', '[']);
        facts.add(&subject, if takes_value { "value" } else { "switch" });
        if is_flag && !words[0].starts_with("--") {
            facts.add(&subject, words[0]);
        }
        // The usage line spells out the flags that are required.
        if head.starts_with('[') || is_flag && !words.iter().any(|word| word.starts_with("--") && usage.contains(word))
        {
            facts.add(&subject, "optional");
        }
        if head.ends_with("...") {
            facts.add(&subject, "many");
        }
        for note in read_notes(&body) {
            facts.add(&subject, &note);
        }
    }
    facts
}

/// A command, argument, flag or example, with the lines that are indented below it.
struct Entry<'a> {
    section: &'a str,
    head: &'a str,
    body: Vec<&'a str>,
}

fn split_entries(help: &str) -> Vec<Entry<'_>> {
    let (mut entries, mut section) = (Vec::<Entry<'_>>::new(), "");
    for line in help.lines().filter(|line| !line.trim().is_empty()) {
        let head = line.trim();
        match line.len() - line.trim_start().len() {
            0 => section = line,
            // A flag without a short form is indented further.
            indent if indent == 2 || indent == 6 && head.starts_with("--") => {
                let body = Vec::new();
                entries.push(Entry { section, head, body });
            }
            _ => entries.last_mut().into_iter().for_each(|entry| entry.body.push(head)),
        }
    }
    entries
}

/// Returns what clap adds to a description: values, default, environment variable and aliases.
fn read_notes(body: &[&str]) -> Vec<String> {
    let described = body.iter().skip_while(|line| **line != "Possible values:");
    let values = described.filter_map(|line| line.strip_prefix("- ")?.split(':').next());
    let mut notes: Vec<String> = values.map(|value| format!("takes={value}")).collect();
    for bracket in body.join(" ").split('[').skip(1) {
        let Some((label, values)) = bracket.split(']').next().and_then(|note| note.split_once(": ")) else {
            continue;
        };
        let label = match label {
            "possible values" => "takes",
            "alias" | "aliases" => "alias",
            "default" | "env" => label,
            _ => continue,
        };
        // After `=` stands a variable's present value.
        let values = values.split(", ").filter_map(|value| value.split('=').next());
        notes.extend(values.map(|value| format!("{label}={value}")));
    }
    notes
}
