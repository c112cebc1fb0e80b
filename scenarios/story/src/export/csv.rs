//! CSV export: one line per event, quoted per RFC 4180. The last column holds the remaining fields as JSON, with any
//! changes of the node's state and its log records.
//!
//! No text becomes a formula in a spreadsheet, even in one that splits the lines at semicolons or tabs.

use crate::timeline::place;
use csv_core::{Terminator, WriterBuilder};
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
        // These two are not among the fields. Only the serialized event has them, under keys that begin with `squall:`.
        let Value::Object(line) = serde_json::to_value(event)? else {
            unreachable!("an event is an object")
        };
        fields.extend(line.into_iter().filter(|(key, _)| key.starts_with("squall:")));
    }
    let message_type = format_cell(fields.remove("type"));
    let from = format_cell(fields.remove("from"));
    let to = format_cell(fields.remove("to"));
    let detail = if fields.is_empty() {
        String::new()
    } else {
        format_json(&fields.into())
    };
    let cells = [
        event.seq.to_string(),
        event.t.to_string(),
        place(event).map_or_else(String::new, |place| place.to_string()),
        escape_formulas(&event.kind),
        event.cause.map_or_else(String::new, |cause| cause.to_string()),
        message_type,
        from,
        to,
        detail,
    ];
    write_row(&cells, out)
}

fn write_row(cells: &[String], out: &mut dyn Write) -> io::Result<()> {
    let mut writer = WriterBuilder::new().terminator(Terminator::CRLF).build();
    // At worst a cell is all quotes, which are doubled. It also gets two around it, and a comma or a line end.
    let mut row = vec![0; cells.iter().map(|cell| 2 * cell.len() + 4).sum()];
    let mut len = 0;
    for (index, cell) in cells.iter().enumerate() {
        if index > 0 {
            len += writer.delimiter(&mut row[len..]).1;
        }
        len += writer.field(cell.as_bytes(), &mut row[len..]).2;
    }
    len += writer.terminator(&mut row[len..]).1;
    out.write_all(&row[..len])
}

/// Formats a field that has a column of its own.
fn format_cell(field: Option<Value>) -> String {
    match field {
        Some(Value::String(text)) => escape_formulas(&text),
        Some(other) => format_json(&other),
        None => String::new(),
    }
}

/// Returns whether a spreadsheet would evaluate a cell that begins with `text`.
fn is_formula(text: &str) -> bool {
    let start = text.trim_start_matches(|c: char| c.is_whitespace() || c == '"');
    start.starts_with(['=', '+', '-', '@'])
}

/// Puts an apostrophe before whatever could begin a cell and would be a formula there.
fn escape_formulas(text: &str) -> String {
    let parts = text.split_inclusive([';', '\t', '\r', '\n']);
    parts
        .flat_map(|part| [if is_formula(part) { "'" } else { "" }, part])
        .collect()
}

/// Formats a value as JSON in which no formula follows a semicolon. JSON has semicolons only in strings, where the
/// escape `\u003b` means the same.
fn format_json(value: &Value) -> String {
    let text = value.to_string();
    let mut parts = text.split(';');
    let mut safe = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        safe += if is_formula(part) { "\\u003b" } else { ";" };
        safe += part;
    }
    safe
}
