//! Encodes what a system says in its own terms, for each event of a page: own events, log records and state.
//!
//! Changes are put into words here. To show a whole state, the page starts from the last `whole` and makes the `edits`
//! after it. Scalars are JSON text, because a script would round 64-bit numbers, and each key follows a dot, so that
//! none is special to the script.

use super::contents::Rows;
use crate::chronicle::{Chronicle, Event};
use crate::lookup::LookupMap;
use serde::Serialize;
use serde_json::{Value, json};
use simulator::trace::{StateChange, StateUpdate, format_value};

/// The most characters of a scalar in a state.
const SCALAR_MAX: usize = 300;

/// What the page shows of one event, apart from its fields.
#[derive(Debug, Default, PartialEq, Serialize)]
pub(crate) struct Remarks {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    changes: Vec<String>,
    /// Each is `[path, whether there was a value, the new value or null]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    edits: Vec<Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    log: Vec<String>,
    /// The event in words, if the system named it.
    #[serde(skip_serializing_if = "Option::is_none")]
    own: Option<String>,
    /// The node's state after the event, or null if it is not known from here on.
    #[serde(skip_serializing_if = "Option::is_none")]
    whole: Option<Value>,
}

/// One node's state, as the trace is followed.
#[derive(Default)]
struct Followed {
    state: Option<Value>,
    /// Whether the page's edits so far do not lead to `state`.
    is_stale: bool,
}

impl Followed {
    /// Applies an event of the node to `state`, and returns its update. A crash or a whole new state cannot be given
    /// as edits, and so sets `is_stale`.
    fn advance(&mut self, event: &Event) -> Option<StateUpdate> {
        if matches!(&*event.kind, "crash" | "exit") {
            self.is_stale |= self.state.take().is_some();
        }
        let update = event.state_update()?;
        self.state = update.apply(self.state.take());
        self.is_stale |= update.whole.is_some() || self.state.is_none();
        Some(update)
    }
}

/// Returns one item for each event that the page keeps (`rows`): its remarks, or `None` if it has none. The other
/// events are followed too, since they change the states.
pub(crate) fn list_remarks(timeline: &Chronicle, rows: &Rows) -> impl Iterator<Item = Option<Remarks>> {
    let mut nodes: LookupMap<u16, Followed> = LookupMap::default();
    let mut kept = rows.kept.iter().peekable();
    let of_kept_events = timeline.events.iter().enumerate().filter_map(move |(row, event)| {
        let mut node = event.node.map(|node| nodes.entry(node).or_default());
        let update = node.as_mut().and_then(|node| node.advance(event));
        if kept.next_if_eq(&&row).is_none() {
            // The page will miss this update, so the node's next kept event must bring the whole state.
            if let Some(node) = node {
                node.is_stale |= update.is_some();
            }
            return None;
        }
        let update = update.unwrap_or_default();
        let records = event.log_records().into_iter();
        let mut remarks = Remarks {
            own: event.to_own().map(|own| own.to_string()),
            log: records
                .map(|it| format!("{} {}: {}", it.level, it.target, it.text))
                .collect(),
            changes: update.changes.iter().map(ToString::to_string).collect(),
            ..Remarks::default()
        };
        if update.more > 0 {
            remarks.changes.push(format!("and {} more", update.more));
        }
        match node {
            Some(node) if node.is_stale => {
                node.is_stale = false;
                remarks.whole = Some(node.state.as_ref().map_or(Value::Null, encode));
            }
            _ => remarks.edits = update.changes.iter().map(encode_edit).collect(),
        }
        Some(remarks)
    });
    of_kept_events.map(|remarks| (remarks != Remarks::default()).then_some(remarks))
}

fn encode(value: &Value) -> Value {
    match value {
        Value::Array(items) => items.iter().map(encode).collect(),
        Value::Object(items) => items
            .iter()
            .map(|(key, item)| (format!(".{key}"), encode(item)))
            .collect(),
        scalar => format_value(scalar, SCALAR_MAX).into(),
    }
}

fn encode_edit(change: &StateChange) -> Value {
    json!([change.path, change.before.is_some(), change.after.as_ref().map(encode)])
}
