//! Writes correct and broken histories under random names, codes and layouts. No broken one may pass, with or without
//! a printed command, unless the output states the assumption that made it pass.

use crate::stated::list_offers;
use crate::{Called, folder, run_printed, squall};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::Config;
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Get,
    Put,
    Delete,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Flaw {
    /// No operation has an error.
    Calm,
    /// A put times out, and has no effect. That is correct.
    Timeout,
    StaleRead,
    LostDelete,
    RefusedPutIsRead,
}

struct Call {
    kind: Kind,
    key: &'static str,
    /// What a put writes, or what a get finds.
    value: Option<String>,
    error: Option<&'static str>,
}

/// Carries out `steps`, and then a put and a get between which `flaw` happens.
fn record(steps: &[(Kind, &'static str)], flaw: Flaw) -> Vec<Call> {
    let mut calls = Vec::new();
    let mut store = std::collections::BTreeMap::new();
    for (number, &(kind, key)) in steps.iter().chain(&[(Kind::Put, "a"), (Kind::Get, "a")]).enumerate() {
        match kind {
            Kind::Get => {}
            Kind::Put => drop(store.insert(key, format!("v{number}"))),
            Kind::Delete => drop(store.remove(key)),
        }
        let value = store.get(key).cloned();
        calls.push(Call {
            kind,
            key,
            value,
            error: None,
        });
    }
    let old = store.remove("a");
    let new = Some("v99".to_owned());
    let (kind, error, found) = match flaw {
        Flaw::Calm => (Kind::Put, None, new.clone()),
        Flaw::Timeout => (Kind::Put, Some("timeout"), old),
        Flaw::StaleRead => (Kind::Put, None, old),
        Flaw::LostDelete => (Kind::Delete, None, old),
        Flaw::RefusedPutIsRead => (Kind::Put, Some("connection refused"), new.clone()),
    };
    let value = new.filter(|_| kind == Kind::Put);
    calls.push(Call {
        kind,
        key: "a",
        value,
        error,
    });
    calls.push(Call {
        kind: Kind::Get,
        key: "a",
        value: found,
        error: None,
    });
    calls
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Syntax {
    Json,
    Nested,
    Csv,
    Porcupine,
}

#[derive(Clone, Debug)]
struct Layout {
    syntax: Syntax,
    /// What a get, a put and a delete are called.
    codes: Vec<Value>,
    /// The fields for the client, the operation, the key, the value, the answer, the call, the return and the error.
    names: [&'static str; 8],
    /// Whether the error is a number, with 0 for none.
    has_numeric_errors: bool,
}

fn layouts() -> impl Strategy<Value = Layout> {
    let words = |words: [&str; 3]| Just(words.map(Value::from).to_vec());
    let numbers = Just([0, 1, 2].map(Value::from).to_vec()).prop_shuffle();
    let codes = prop_oneof![
        words(["get", "put", "delete"]),
        words(["read", "write", "del"]),
        numbers.clone(),
        numbers
    ];
    let names = [
        ["client", "worker", "who"],
        ["op", "cmd", "kind"],
        ["key", "k", "path"],
        ["value", "val", "data"],
        ["output", "result", "got"],
        ["call", "start", "t0"],
        ["return", "end", "t1"],
        ["error", "status", "zq"],
    ];
    let syntax = select(vec![Syntax::Json, Syntax::Nested, Syntax::Csv, Syntax::Porcupine]);
    (syntax, codes, names.map(|names| select(names.to_vec())), any::<bool>()).prop_map(
        |(syntax, codes, names, has_numeric_errors)| Layout {
            syntax,
            codes,
            names,
            has_numeric_errors,
        },
    )
}

impl Layout {
    fn write(&self, calls: &[Call]) -> String {
        let header = (self.syntax == Syntax::Csv).then(|| self.names.join(","));
        let lines = calls.iter().enumerate().map(|(step, call)| self.write_call(step, call));
        header.into_iter().chain(lines).map(|line| line + "\n").collect()
    }

    fn write_call(&self, step: usize, call: &Call) -> String {
        let given = call.value.as_deref().filter(|_| call.kind == Kind::Put);
        let found = call.value.as_deref().filter(|_| call.kind == Kind::Get);
        let error = match call.error {
            _ if !self.has_numeric_errors => json!(call.error),
            None => json!(0),
            Some(text) => json!(text.len()),
        };
        let (code, start) = (&self.codes[call.kind as usize], 100 + 10 * step);
        let cells = json!([step % 2, code, call.key, given, found, start, start + 5, error]);
        let cells = cells.as_array().unwrap();
        let pick = |fields: std::ops::Range<usize>| -> Value {
            fields.map(|at| (self.names[at], cells[at].clone())).collect()
        };
        let record = match self.syntax {
            Syntax::Csv => {
                return json!(cells)
                    .to_string()
                    .replace("null", "")
                    .replace(['[', ']', '"'], "");
            }
            Syntax::Json => pick(0..8),
            Syntax::Nested => {
                let mut record = pick(5..8);
                record[self.names[0]] = cells[0].clone();
                record["request"] = pick(1..4);
                record["response"] = pick(4..5);
                record
            }
            Syntax::Porcupine => json!({
                "ClientId": step % 2,
                "Input": { "Op": code, "Key": call.key, "Value": given.unwrap_or("") },
                "Call": start,
                "Output": {
                    "Value": found.unwrap_or(""),
                    "Err": call.error.map_or("OK", |text| if text == "timeout" { "ErrMaybe" } else { "ErrVersion" }),
                },
                "Return": start + 5,
            }),
        };
        record.to_string()
    }

    /// Returns whether `command` says something about the file that is not true, or leaves a part of it out.
    fn is_misstated_by(&self, command: &str) -> bool {
        command
            .split(" --")
            .filter_map(|option| option.split_once(' '))
            .any(|(option, value)| {
                let (ours, theirs) = value.split_once('=').unwrap_or((value, ""));
                let own_name = theirs.rsplit('.').next().unwrap();
                match option {
                    "op" => {
                        let kind = ["read", "write", "delete"].iter().position(|name| *name == ours);
                        kind.is_none_or(|kind| self.codes[kind].to_string().trim_matches('"') != theirs)
                    }
                    "field" if self.syntax != Syntax::Porcupine => {
                        let roles = ["client", "op", "key", "value", "output", "call", "return"];
                        roles
                            .iter()
                            .zip(self.names)
                            .all(|(role, name)| *role != ours || name != own_name)
                    }
                    "assume" => theirs == "literal",
                    _ => option.starts_with("ignore-") || option == "consistency" || option == "skip-if",
                }
            })
    }
}

/// Returns the commands that `called` has printed.
fn list_commands(called: &Called) -> Vec<&str> {
    let stated = called.out.lines().filter_map(|line| line.strip_prefix("command: "));
    stated
        .chain(list_offers(called).into_iter().map(|(_, command)| command))
        .collect()
}

/// Returns whether the output says that it has taken the puts for appends. No value tells the two apart.
fn admits_wrong_code(layout: &Layout, called: &Called) -> bool {
    layout.codes[Kind::Put as usize] == 2 && called.out.contains("2 is append")
}

/// Returns whether the output says that the field of errors was not read.
fn admits_unread_error(layout: &Layout, called: &Called) -> bool {
    let name = format!("`{}`", layout.names[7]);
    called
        .out
        .lines()
        .any(|line| line.starts_with("unknown fields") && line.contains(&name))
}

proptest! {
    #![proptest_config(Config { cases: 60, failure_persistence: None, ..Config::default() })]

    #[test]
    fn no_broken_history_passes_on_something_unsaid(
        layout in layouts(),
        steps in prop::collection::vec((select(vec![Kind::Get, Kind::Put, Kind::Put, Kind::Delete]), select(vec!["a", "b"])), 0..12),
        flaw in select(vec![Flaw::Timeout, Flaw::StaleRead, Flaw::LostDelete, Flaw::RefusedPutIsRead]),
    ) {
        let path = folder("unsaid-layouts").join("history");
        let check = |flaw| {
            std::fs::write(&path, layout.write(&record(&steps, flaw))).unwrap();
            squall(&["check", path.to_str().unwrap()])
        };
        let calm = check(Flaw::Calm);
        prop_assert!(calm.code != Some(100) || admits_wrong_code(&layout, &calm), "{calm:?}");
        let flawed = check(flaw);
        // The commands of the calm run are those that its user has put into CI.
        let mut commands = [list_commands(&calm), list_commands(&flawed)].concat();
        commands.retain(|command| !layout.is_misstated_by(command));
        let pasted: Vec<Called> = commands.iter().map(|command| run_printed(command)).collect();
        for called in pasted.iter().chain([&flawed]) {
            let wrong = if flaw == Flaw::Timeout { 100 } else { 0 };
            // Nothing tells what an error of 7 means.
            let is_of_error = matches!(flaw, Flaw::Timeout | Flaw::RefusedPutIsRead) && layout.has_numeric_errors;
            let is_stated = is_of_error && admits_unread_error(&layout, called) || admits_wrong_code(&layout, called);
            prop_assert!(called.code != Some(wrong) || is_stated, "{commands:?}\n{called:?}");
        }
    }
}
