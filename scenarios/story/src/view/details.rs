//! Reads the fields of the events on a page, in one pass, since each pass unpacks them.
//!
//! The type of a message and its other end become columns. The remaining fields are JSON text that the page parses on
//! demand. An arrival omits the fields that it shares with its send.

use super::contents::shortened;
use crate::chronicle::basics::name_peer_field;
use crate::chronicle::{Chronicle, narrow};
use crate::lookup::LookupMap;
use crate::timeline::{Row, seconds};
use simulator::Fields;
use std::borrow::Cow;

/// The maximum size of an event's detail, in bytes.
pub(super) const DETAIL_MAX: usize = 16 << 10;
/// The maximum number of distinct kind and type names.
const NAMES_MAX: usize = 1000;

/// The event fields that hold nanoseconds, as (kind, field).
const TIMES: [(&str, &str); 8] = [
    (squall_base::names::CALL_STRUCK, "nanoseconds"),
    ("violation", "at"),
    ("timer", "local"),
    ("crash", "restart_after"),
    ("pause", "resume_after"),
    ("squall:stop", "restart_after"),
    ("squall:hold-thread", "resume_after"),
    ("clock", "by"),
];

/// A field's name, and its value as JSON text.
type Field<'a> = (Cow<'a, str>, Cow<'a, str>);

/// What the columns say of an event's kind and fields.
#[derive(Clone, Copy, Debug)]
pub(super) struct Found {
    /// The position of its kind among the names.
    pub kind: u16,
    /// The position of its message's type among the names.
    pub message_type: Option<u16>,
    /// The index of the node or client at the other end of its message.
    pub peer: Option<u32>,
}

/// Takes the kept events of one trace, in order.
#[derive(Debug, Default)]
pub(super) struct Details {
    names: Names,
    /// One for each event taken.
    pub found: Vec<Found>,
}

impl Details {
    /// Adds the columns of the event with index `row` to `found`, and returns its *detail*: its other fields as JSON
    /// text.
    pub(super) fn take(&mut self, timeline: &Chronicle, row: Row) -> Option<String> {
        let event = &timeline.events[row];
        let unpacked = event.fields.unpack();
        let fields = unpacked.texts();
        // If the system named the event itself, `type` is a field like any other.
        let message_type = read_string(&fields, "type").filter(|_| !event.is_own());
        let peer_name = name_peer_field(&event.kind).and_then(|field| read_string(&fields, field));
        let peer = peer_name.and_then(|name| timeline.lane(name.parse().ok()?));
        self.found.push(Found {
            kind: self.names.intern(&event.kind),
            message_type: message_type.map(|name| self.names.intern(&name)),
            peer: peer.map(narrow),
        });
        format_detail(timeline, row, &unpacked, fields)
    }

    /// Returns the kinds and types of the events so far.
    pub(super) fn names(&self) -> &[String] {
        &self.names.list
    }
}

/// Returns a field that is a string. If the name occurs twice, the last counts, as when JSON is parsed.
fn read_string(fields: &[Field<'_>], name: &str) -> Option<String> {
    let (_, value) = fields.iter().rfind(|field| field.0 == name)?;
    serde_json::from_str(value).ok()
}

/// Returns an event's fields that are in neither its columns nor its send, or `None` if there are none. `fields`
/// lists all of `unpacked`.
fn format_detail(timeline: &Chronicle, row: Row, unpacked: &Fields, mut fields: Vec<Field<'_>>) -> Option<String> {
    let event = &timeline.events[row];
    let is_arrival_or_drop = matches!(&*event.kind, "deliver" | "request" | "response" | "drop");
    let cause = timeline.cause(row).map(|cause| &timeline.events[cause]);
    if is_arrival_or_drop && let Some(send) = cause.filter(|cause| cause.kind == "send") {
        let sent = send.fields.unpack();
        // Equal texts have equal fields, which saves splitting them.
        if unpacked.line().is_some() && unpacked.line() == sent.line() {
            return None;
        }
        let sent_fields = sent.texts();
        fields.retain(|field| !sent_fields.contains(field));
    }
    // Columns have the type of a message and the event's own location, which is the sender or the receiver.
    let has_column = |name: &str| match name {
        "type" => !event.is_own(),
        "from" => event.kind == "send",
        "to" => is_arrival_or_drop,
        _ => false,
    };
    fields.retain(|(name, _)| !has_column(name));
    let members: Vec<String> = fields
        .iter()
        .map(|(name, value)| format_field(&event.kind, name, value))
        .collect();
    (!members.is_empty()).then(|| shortened(format!("{{{}}}", members.join(",")), DETAIL_MAX))
}

/// Formats a field of an event of this `kind` as a member of a JSON object. Nanoseconds become seconds.
fn format_field(kind: &str, name: &str, value: &str) -> String {
    match value.parse::<i64>() {
        Ok(ns) if TIMES.contains(&(kind, name)) => {
            let sign = if ns < 0 { "-" } else { "" };
            format!(r#""{name}":"{sign}{}""#, seconds(ns.unsigned_abs()))
        }
        _ => format!(r#""{name}":{value}"#),
    }
}

#[derive(Debug, Default)]
struct Names {
    list: Vec<String>,
    /// The position of each name, by its whole text. `list` may have it shortened.
    numbers: LookupMap<String, u16>,
}

impl Names {
    /// Returns the position of a name in the list, adding it if it is new. A trace may have any number of names, so all
    /// beyond `NAMES_MAX` share one last entry, `(other)`.
    fn intern(&mut self, name: &str) -> u16 {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        let shown = match self.list.len() {
            0..NAMES_MAX => shortened(name.to_owned(), 100),
            _ => "(other)".to_owned(),
        };
        let number = self.list.len() as u16;
        if self.list.len() <= NAMES_MAX {
            self.list.push(shown);
            self.numbers.insert(name.to_owned(), number);
            return number;
        }
        NAMES_MAX as u16
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_name_is_listed_once() {
        let mut names = Names::default();
        let long = "x".repeat(200);
        assert_eq!([names.intern(&long), names.intern(&long)], [0, 0]);
        assert_eq!(names.list.len(), 1);
    }
}
