//! Exports one key's history in Jepsen's format: a map per invocation and per completion, in real-time order, each with
//! its true time in nanoseconds and its index.
//!
//! As in Jepsen, a compare-and-set that found a different value is a `:fail`. A reader learns that it had no effect,
//! but not that the value differed. An append is an `:append`. Values are strings, and an unset key reads as the empty
//! string.

use super::ExportError;
use crate::chronicle::Chronicle;
use crate::timeline::operations;
use checker::history::{Atom, History, Operation, Output, Value};
use checker::sort;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

/// Writes the history of `key`, or of the only key there is.
pub(crate) fn write(chronicle: &Chronicle, key: Option<&str>, out: &mut dyn Write) -> Result<(), ExportError> {
    let history = operations::build_history(chronicle).ok_or(ExportError::NoHistory)?;
    let key = choose_key(&history, key)?;
    let mut lines: Vec<(Moment, String)> = Vec::new();
    // For each client, its latest return, which its next call must follow in the file.
    let mut last_returns: BTreeMap<u32, Moment> = BTreeMap::new();
    for operation in history.operations().filter(|operation| operation.op.key() == key) {
        let call = Moment::after(
            last_returns.get(&operation.client).copied(),
            operation.call,
            Moment::CALLS,
        );
        lines.push((call, format_invocation(&history, &operation)));
        if let Some(returned) = operation.returned {
            let end = Moment::after(Some(call), returned, Moment::RETURNS);
            last_returns.insert(operation.client, end);
            lines.push((end, format_completion(&history, &operation)));
        }
    }
    sort::by_any_key(&mut lines, |(moment, _)| (moment.time, moment.phase));
    writeln!(out, "[")?;
    for (index, (Moment { time, .. }, line)) in lines.into_iter().enumerate() {
        writeln!(out, " {{{line}, :time {time}, :index {index}}}")?;
    }
    writeln!(out, "]")?;
    Ok(())
}

/// The place of a line in the file: its time, and its order among the lines with that time.
#[derive(Clone, Copy)]
struct Moment {
    time: u64,
    phase: u64,
}

impl Moment {
    // Within an instant, calls precede returns, because operations that touch count as concurrent.
    const CALLS: u64 = 0;
    const RETURNS: u64 = 1;

    /// Returns the moment of a client's line at `time`. It has the `usual` phase, unless it must follow that client's
    /// `previous` line within one instant.
    fn after(previous: Option<Self>, time: u64, usual: u64) -> Self {
        let phase = match previous {
            Some(previous) if previous.time == time => previous.phase + 1,
            _ => usual,
        };
        Self { time, phase }
    }
}

/// Returns the requested key, or the only key if none was requested.
fn choose_key(history: &History, key: Option<&str>) -> Result<Atom, ExportError> {
    let keys: BTreeSet<Atom> = history.operations().map(|operation| operation.op.key()).collect();
    let found = match key {
        Some(wanted) => keys.iter().find(|key| name_key(history, **key) == wanted),
        None if keys.len() == 1 => keys.first(),
        None => None,
    };
    if let Some(found) = found {
        return Ok(*found);
    }
    let mut names: Vec<String> = keys.iter().map(|key| name_key(history, *key)).collect();
    sort::ascending(&mut names);
    Err(match key {
        Some(wanted) => ExportError::UnknownKey {
            key: wanted.to_owned(),
            keys: names,
        },
        None => ExportError::SeveralKeys { keys: names },
    })
}

/// Returns a key as the user types it, without quotes.
fn name_key(history: &History, key: Atom) -> String {
    match history.value(key) {
        Value::Text(text) => text.to_owned(),
        other => other.to_string(),
    }
}

/// Formats the fields of a map, except for its time and index.
fn format_event(operation: &Operation, kind: &str, value: &str) -> String {
    format!(
        ":process {}, :type :{kind}, :f :{}, :value {value}",
        operation.client,
        operation.op.name()
    )
}

/// Formats an operation's arguments: `nil` for a read, the value for a write, and `[from to]` for a compare-and-set.
fn format_arguments(history: &History, operation: &Operation) -> String {
    let arguments: Vec<String> = operation
        .op
        .arguments()
        .map(|atom| format_value(history.value(atom)))
        .collect();
    match &arguments[..] {
        [] => "nil".to_owned(),
        [only] => only.clone(),
        several => format!("[{}]", several.join(" ")),
    }
}

fn format_invocation(history: &History, operation: &Operation) -> String {
    format_event(operation, "invoke", &format_arguments(history, operation))
}

/// Formats a completion. As in Jepsen, a read has its result as its value, and all others repeat their arguments.
fn format_completion(history: &History, operation: &Operation) -> String {
    match operation.output {
        Some(Output::Value(read)) => format_event(operation, "ok", &format_value(history.value(read))),
        Some(Output::Done(false)) => format_event(operation, "fail", &format_arguments(history, operation)),
        _ => format_event(operation, "ok", &format_arguments(history, operation)),
    }
}

/// Formats a value as EDN, escaping strings as needed.
fn format_value(value: Value<'_>) -> String {
    let text = match value {
        Value::Null => return "nil".to_owned(),
        Value::Integer(integer) => return integer.to_string(),
        Value::Other(text) => return text.to_owned(),
        Value::Text(text) => text,
        Value::List(list) => {
            let items: Vec<String> = list.iter().map(format_value).collect();
            return format!("[{}]", items.join(" "));
        }
    };
    let mut out = String::from("\"");
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            c if u32::from(c) < 0x20 => out.push_str(&format!("\\u{:04x}", u32::from(c))),
            c => out.push(c),
        }
    }
    out.push('"');
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_lines_of_a_client_in_one_instant_keep_their_order() {
        let mut previous = Moment::after(None, 5, Moment::CALLS);
        for _ in 0..1000 {
            let next = Moment::after(Some(previous), 5, Moment::RETURNS);
            assert!(next.phase > previous.phase);
            previous = next;
        }
    }
}
