//! CSV export: one line per event, quoted per RFC 4180. The last column holds the remaining fields and the remarks as
//! JSON.
//!
//! No text becomes a formula in a spreadsheet, even in one that splits the lines at semicolons or tabs.

use crate::timeline::place;
use serde_json::Value;
use simulator::TraceEvent;
use std::io::{self, Write};

const HEAD: &str = "seq,t_ns,at,kind,cause,type,from,to,detail";

/// Writes the header row.
pub fn head(out: &mut dyn Write) -> io::Result<()> {
    write!(out, "{HEAD}\r\n")
}

/// Writes one event as a row.
pub fn line(event: &TraceEvent, out: &mut dyn Write) -> io::Result<()> {
    let mut fields = event.fields.to_map();
    if event.state_update().is_some() || !event.log_records().is_empty() {
        let Value::Object(line) = serde_json::to_value(event)? else {
            unreachable!("an event is an object")
        };
        fields.extend(line.into_iter().filter(|(key, _)| key.starts_with("squall:")));
    }
    let mut text = |name: &str| match fields.remove(name) {
        Some(Value::String(text)) => defuse(&text),
        Some(other) => format_json(&other),
        None => String::new(),
    };
    let (sort, from, to) = (text("type"), text("from"), text("to"));
    let detail = if fields.is_empty() {
        String::new()
    } else {
        format_json(&fields.into())
    };
    let cells = [
        event.seq.to_string(),
        event.t.to_string(),
        place(event).map_or_else(String::new, |place| place.to_string()),
        defuse(&event.kind),
        event.cause.map_or_else(String::new, |cause| cause.to_string()),
        sort,
        from,
        to,
        detail,
    ];
    let line: Vec<String> = cells.iter().map(|cell| quoted(cell)).collect();
    write!(out, "{}\r\n", line.join(","))
}

/// Returns whether a spreadsheet would evaluate a cell that begins with `text`.
fn is_formula(text: &str) -> bool {
    let start = text.trim_start_matches(|c: char| c.is_whitespace() || c == '"');
    start.starts_with(['=', '+', '-', '@'])
}

/// Puts an apostrophe before whatever could begin a cell and would be a formula there.
fn defuse(text: &str) -> String {
    let parts = text.split_inclusive([';', '\t', '\r', '\n']);
    parts
        .flat_map(|part| [if is_formula(part) { "'" } else { "" }, part])
        .collect()
}

/// Formats a value as JSON in which no formula follows a semicolon. Those are all in strings, where an escape means
/// the same.
fn format_json(value: &Value) -> String {
    let text = value.to_string();
    let mut parts = text.split(';');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| {
        text + if is_formula(part) { "\\u003b" } else { ";" } + part
    })
}

fn quoted(cell: &str) -> String {
    if cell.contains(['"', ',', '\n', '\r']) {
        format!("\"{}\"", cell.replace('"', "\"\""))
    } else {
        cell.to_owned()
    }
}
