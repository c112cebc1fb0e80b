//! Reads the fields of the events on a page, in one pass, since each pass unpacks them.
//!
//! The type of a message and its other end become columns. The remaining fields are JSON text that the page parses on
//! demand. An arrival omits the fields that it shares with its send.

use super::contents::shortened;
use crate::chronicle::basics::name_peer_field;
use crate::chronicle::{Chronicle, narrow};
use crate::timeline::{Row, seconds};
use simulator::Fields;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The maximum size of an event's detail, in bytes.
pub(super) const DETAIL_MAX: usize = 16 << 10;
/// The maximum number of distinct kind and type names.
const NAMES_MAX: usize = 1000;

/// The event fields that hold nanoseconds, as (kind, field).
const TIMES: [(&str, &str); 5] = [
    ("violation", "at"),
    ("timer", "local"),
    ("crash", "restart_after"),
    ("pause", "resume_after"),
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
    pub sort: Option<u16>,
    /// The lane at the other end of its message.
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
    /// Takes the next event, and returns its detail.
    pub(super) fn take(&mut self, timeline: &Chronicle, row: Row) -> Option<String> {
        let event = &timeline.events[row];
        let own = event.fields.unpack();
        let said = own.texts();
        let text = |name: &str| {
            let (_, value) = said.iter().rfind(|field| field.0 == name)?;
            serde_json::from_str::<String>(value).ok()
        };
        let peer = || timeline.lane(text(name_peer_field(&event.kind)?)?.parse().ok()?);
        self.found.push(Found {
            kind: self.names.of(&event.kind),
            sort: text("type")
                .filter(|_| !event.is_own())
                .map(|sort| self.names.of(&sort)),
            peer: peer().map(narrow),
        });
        format_detail(timeline, row, &own, said)
    }

    /// Returns the kinds and types of the events so far.
    pub(super) fn names(&self) -> &[String] {
        &self.names.list
    }
}

/// Returns an event's fields that are in neither its columns nor its send, or `None` if there are none. `said`
/// lists all of `own`.
fn format_detail(timeline: &Chronicle, row: Row, own: &Fields, mut said: Vec<Field<'_>>) -> Option<String> {
    let event = &timeline.events[row];
    let is_end = matches!(&*event.kind, "deliver" | "request" | "response" | "drop");
    let sent = timeline.cause(row).map(|cause| &timeline.events[cause]);
    if let (true, Some(sent)) = (is_end, sent.filter(|sent| sent.kind == "send")) {
        let sent = sent.fields.unpack();
        if own.line().is_some() && own.line() == sent.line() {
            return None;
        }
        let sent = sent.texts();
        said.retain(|field| !sent.contains(field));
    }
    let has_column = |name: &str| match name {
        "type" => !event.is_own(),
        "from" => event.kind == "send",
        "to" => is_end,
        _ => false,
    };
    said.retain(|(name, _)| !has_column(name));
    let is_time = |name: &str| TIMES.iter().any(|time| *time == (&*event.kind, name));
    let field = |(name, value): &Field<'_>| match value.parse::<i64>() {
        Ok(ns) if is_time(name) => {
            let sign = if ns < 0 { "-" } else { "" };
            format!(r#""{name}":"{sign}{}""#, seconds(ns.unsigned_abs()))
        }
        _ => format!(r#""{name}":{value}"#),
    };
    let fields: Vec<String> = said.iter().map(field).collect();
    (!fields.is_empty()).then(|| shortened(format!("{{{}}}", fields.join(",")), DETAIL_MAX))
}

#[derive(Debug, Default)]
struct Names {
    list: Vec<String>,
    numbers: BTreeMap<String, u16>,
}

impl Names {
    fn of(&mut self, name: &str) -> u16 {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        let name = match self.list.len() {
            0..NAMES_MAX => shortened(name.to_owned(), 100),
            _ => "(other)".to_owned(),
        };
        let number = self.list.len() as u16;
        if self.list.len() <= NAMES_MAX {
            self.list.push(name.clone());
            self.numbers.insert(name, number);
            return number;
        }
        NAMES_MAX as u16
    }
}
