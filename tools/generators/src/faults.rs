//! Generates `docs/reference/faults.md`: the kinds of fault with their keys, the classes that are counted, and what a
//! swarm draws from.
//!
//! ```sh
//! cargo run -p squall-generators -- faults > docs/reference/faults.md
//! ```

use simulator::FaultClass;
use squall_scenario::scenario::{self, FaultKind, Form, SchemaKey};
use squall_scenario::swarm::CLASSES;
use std::fmt::Write;

/// The keys that say when a fault fires or ends, and what it hits. The page describes them once for all kinds.
const COMMON: [&str; 14] = [
    "at",
    "every",
    "when",
    "after",
    "probability",
    "limit",
    "for",
    "until",
    "linger",
    "until_on_target",
    "target",
    "exclusive",
    "fires",
    "stream",
];

/// A key with more words than this to choose from has a page of its own.
const WORDS_SHOWN_MAX: usize = 6;

const INTRODUCTION: &str = "\
# Faults

This page is generated from the code. [The guide](../guide/scenarios.md#faults) has examples, and
`squall list settings` describes every key of every kind.
";

const KINDS: &str = "
## Kinds

[`stop`](stops.md), [`hold-thread`](system-file.md#functions) and [`call`](calls.md) need a system file. Defaults are in
parentheses.

| `kind` | what it does | further keys |
|---|---|---|
";

const COUNTED: &str = "
## Classes

Reports and `expect.fired` name faults by their class, and count one only when it has an effect. `squall list faults`
says what each class counts, and which keys cause it.

";

const SWARM: &str = "
## What a swarm draws from

`swarm.classes` and `swarm.favour` take these names. [Their declarations](../../scenarios/scenario/src/swarm/classes)
describe each.

";

/// Renders the whole file.
pub fn file() -> String {
    let schema = scenario::keys(&raft_kv::known());
    let mut text = INTRODUCTION.to_owned();
    text += "\n| key of a `[[fault]]` | meaning |\n|---|---|\n";
    for name in COMMON {
        // This kind has each common key in its usual meaning.
        let key = schema.iter().find(|key| key.of_fault() == Some(("isolate", name)));
        let key = key.expect("`isolate` has all common keys");
        let default = Some(&key.default).filter(|default| !default.is_empty());
        let default = default.map(|it| format!("; default {it}")).unwrap_or_default();
        let _ = writeln!(text, "| `{name}` | {}{default} |", key.about);
    }
    text += KINDS;
    for kind in FaultKind::ALL {
        text += &render_kind(kind.name(), &schema);
    }
    text += COUNTED;
    text += &list_names(&FaultClass::ALL.map(FaultClass::name));
    text + SWARM + &list_names(&Vec::from_iter(CLASSES.iter().map(|class| class.name)))
}

/// Returns the names as a paragraph, with few enough on a line to stay within the manual's width.
fn list_names(names: &[&str]) -> String {
    let lines = names.chunks(6).map(|line| format!("`{}`", line.join("`, `")));
    Vec::from_iter(lines).join(",\n") + ".\n"
}

/// Returns the row of one kind of fault.
fn render_kind(kind: &str, schema: &[SchemaKey]) -> String {
    let mut about = "";
    let mut keys = Vec::new();
    for key in schema {
        match key.of_fault().filter(|(own, _)| *own == kind) {
            Some((_, "kind")) => about = key.about,
            // Not every kind has a target, so the row names it.
            Some((_, "target")) if key.default == "any" => keys.push("`target`".to_owned()),
            Some((_, name)) if name == "target" || !COMMON.contains(&name) => keys.push(describe_key(name, key)),
            _ => {}
        }
    }
    format!("| `{kind}` | {about} | {} |\n", keys.join(", "))
}

fn describe_key(name: &str, key: &SchemaKey) -> String {
    let mut notes = Vec::from_iter(Some(key.default.clone()).filter(|default| !default.is_empty()));
    if let Form::Word(words) | Form::WordOr(words, _) = &key.form
        && (2..=WORDS_SHOWN_MAX).contains(&words.len())
    {
        let others = words.iter().copied().filter(|word| *word != key.default);
        notes.push(format!("or {}", Vec::from_iter(others).join(", ")));
    }
    if notes.is_empty() {
        return format!("`{name}`");
    }
    format!("`{name}` ({})", notes.join("; "))
}
