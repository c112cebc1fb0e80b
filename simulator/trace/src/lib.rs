//! The format of a trace: its events, their schema, and the reader of trace files.
//!
//! Depend on `simulator`, which writes traces and re-exports this crate as `simulator::trace`. The paths of this crate
//! are no stable interface.
//!
//! No run reads a trace, so a user's development profile leaves this crate unoptimised.

pub mod events;
mod fields;
pub mod format;
mod lines;
mod migration;
mod own;
mod remarks;
mod scan;
#[cfg(feature = "schema")]
mod schema;
mod words;

pub use fields::Fields;
pub use own::OwnEvent;
pub use remarks::{LogLevel, LogRecord, StateChange, StateUpdate};
#[cfg(feature = "schema")]
pub use schema::json_schema;
pub use words::format_value;

/// What `simulator` needs to write a trace.
pub mod internal {
    pub use crate::own::choose_kind;
    pub use crate::remarks::{LOG, STATE, make_log_record};
    pub use crate::scan::{abbreviated, split};
    pub use crate::words::TEXT_MAX;
}

use serde::de::Error as _;
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use std::borrow::Cow;

/// The path of this file, from which the engine tells a panic in this crate from one in the code under test.
pub const SOURCE: &str = file!();

/// Identifies the generator and its key derivation in traces. Changing either requires a new name.
pub const RNG: &str = "chacha8/streams-v1";

/// The line length in bytes above which a message is abbreviated, if abbreviation is on.
const WHOLE_MAX: usize = 4 << 10;

/// The keys common to all events, which fields may not use.
pub const RESERVED: [&str; 8] = [
    "seq",
    "t",
    "node",
    "client",
    "kind",
    "cause",
    remarks::STATE,
    remarks::LOG,
];

/// The keys of an event's remarks.
const REMARKS: [&str; 2] = [remarks::STATE, remarks::LOG];

/// One trace event. Its JSON form is a flat object, in which a field with a reserved name gets a trailing underscore.
///
/// ```
/// use simulator::trace::TraceEvent;
/// let line = r#"{"seq":7,"t":1500,"node":2,"kind":"timer","cause":3,"local":1500}"#;
/// let event: TraceEvent = serde_json::from_str(line).unwrap();
/// assert_eq!((event.seq, event.node, event.cause), (7, Some(2), Some(3)));
/// assert_eq!(serde_json::to_string(&event).unwrap(), line);
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct TraceEvent {
    /// The number of the event, ascending.
    pub seq: u64,
    /// True time in nanoseconds.
    pub t: u64,
    /// The node at which the event occurred, if any.
    pub node: Option<u16>,
    /// The client at which the event occurred, if any.
    pub client: Option<u16>,
    /// The kind of event, such as `send` or `timer`.
    pub kind: Cow<'static, str>,
    /// The number of the event that caused this one, if any.
    pub cause: Option<u64>,
    /// The fields specific to this kind.
    pub fields: Fields,
}

impl Serialize for TraceEvent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("seq", &self.seq)?;
        map.serialize_entry("t", &self.t)?;
        if let Some(node) = self.node {
            map.serialize_entry("node", &node)?;
        }
        if let Some(client) = self.client {
            map.serialize_entry("client", &client)?;
        }
        map.serialize_entry("kind", &self.kind)?;
        if let Some(cause) = self.cause {
            map.serialize_entry("cause", &cause)?;
        }
        for (name, value) in &self.fields.to_map() {
            if RESERVED.contains(&name.as_str()) {
                map.serialize_entry(&format!("{name}_"), value)?;
            } else {
                map.serialize_entry(name, value)?;
            }
        }
        for key in REMARKS {
            let remark = self.fields.find_remark(key);
            if let Some(Ok(value)) = remark.map(serde_json::from_str::<Value>) {
                map.serialize_entry(key, &value)?;
            }
        }
        map.end()
    }
}

impl<'de> Deserialize<'de> for TraceEvent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        fn typed<T: serde::de::DeserializeOwned, E: serde::de::Error>(
            fields: &mut Map<String, Value>,
            name: &'static str,
        ) -> Result<Option<T>, E> {
            let Some(value) = fields.remove(name) else {
                return Ok(None);
            };
            serde_json::from_value(value)
                .map(Some)
                .map_err(|error| E::custom(format!("key `{name}`: {error}")))
        }
        let mut fields = Map::deserialize(deserializer)?;
        // Remarks are kept only in a line.
        if REMARKS.iter().any(|key| fields.contains_key(*key)) {
            return Self::of_line(&Value::Object(fields).to_string()).map_err(D::Error::custom);
        }
        Ok(Self {
            seq: typed(&mut fields, "seq")?.ok_or_else(|| D::Error::missing_field("seq"))?,
            t: typed(&mut fields, "t")?.ok_or_else(|| D::Error::missing_field("t"))?,
            node: typed(&mut fields, "node")?,
            client: typed(&mut fields, "client")?,
            kind: typed::<String, _>(&mut fields, "kind")?
                .ok_or_else(|| D::Error::missing_field("kind"))?
                .into(),
            cause: typed(&mut fields, "cause")?,
            fields: fields.into(),
        })
    }
}

impl TraceEvent {
    /// Parses a trace line. The event keeps the line as the storage for its fields.
    ///
    /// # Errors
    ///
    /// Returns the parse error, with its column.
    pub fn of_line(line: &str) -> Result<Self, serde_json::Error> {
        let outline: Outline<'_> = serde_json::from_str(line)?;
        Ok(Self {
            seq: outline.seq,
            t: outline.t,
            node: outline.node,
            client: outline.client,
            kind: known(outline.kind),
            cause: outline.cause,
            fields: Fields::of_line(line),
        })
    }

    /// Shortens its message if its line is long.
    fn abbreviate_long(&mut self) {
        let has_message = matches!(&*self.kind, "send" | "deliver" | "request" | "response" | "drop");
        let remarks = || REMARKS.iter().filter_map(|key| self.fields.find_remark(key));
        let is_long = |line: &&str| line.len() > WHOLE_MAX + remarks().map(str::len).sum::<usize>();
        let line = self.fields.line().filter(|line| has_message && line.len() > WHOLE_MAX);
        let line = line.filter(is_long);
        if let Some(Ok(short)) = line.map(scan::abbreviated) {
            self.fields = Fields::of_line(short);
        }
    }
}

/// The keys common to all events.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Outline<'a> {
    /// The number of the event, ascending.
    seq: u64,
    /// The true time.
    t: u64,
    /// The node at which it occurred, if any.
    node: Option<u16>,
    /// The client at which it occurred, if any.
    client: Option<u16>,
    #[serde(borrow)]
    kind: Cow<'a, str>,
    /// The event that caused it, if any.
    cause: Option<u64>,
}

/// Interns the most common kinds to avoid an allocation.
fn known(kind: Cow<'_, str>) -> Cow<'static, str> {
    const KINDS: [&str; 24] = [
        "append",
        "apply",
        "commit",
        "crash",
        "deliver",
        "discard",
        "drop",
        "duplicate",
        "invoke",
        "kept",
        "lost",
        "request",
        "response",
        "restart",
        "return",
        "role",
        "send",
        "sync",
        "sync-start",
        "timer",
        "vote",
        "work",
        "worked",
        "write",
    ];
    match KINDS.binary_search(&&*kind) {
        Ok(place) => KINDS[place].into(),
        Err(_) => kind.into_owned().into(),
    }
}

/// An event as it is handed to a `TraceSink`.
#[derive(Clone, Copy, Debug)]
pub struct EventLine<'a> {
    /// The number of the event.
    pub seq: u64,
    /// The kind of event, such as `send` or `timer`.
    pub kind: &'static str,
    /// The whole event as a line of JSON, without the line terminator.
    pub json: &'a str,
}

impl EventLine<'_> {
    /// Parses the event and abbreviates a long message, as [`format::Reader::abbreviating`] does.
    pub fn abbreviated(&self) -> TraceEvent {
        let mut event = self.parsed();
        event.abbreviate_long();
        event
    }

    /// Parses the event.
    pub fn parsed(&self) -> TraceEvent {
        TraceEvent::of_line(self.json).expect("trace: a line that was just written is an event")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remarks_are_written_again_but_are_no_fields() {
        let bare = r#"{"seq":1,"t":5,"node":0,"kind":"timer","local":5"#;
        let line = format!(r#"{bare},"squall:state":{{"whole":null}},"squall:log":[]}}"#);
        for event in [TraceEvent::of_line(&line), serde_json::from_str(&line)].map(Result::unwrap) {
            assert_eq!(serde_json::to_string(&event).unwrap(), line);
            assert_eq!(event.state_update().unwrap().whole, Some(Value::Null));
            assert_eq!(event, TraceEvent::of_line(&format!("{bare}}}")).unwrap());
            assert_eq!(event.fields.texts().len(), 1);
        }
    }

    #[test]
    fn an_event_without_its_number_is_refused() {
        let error = serde_json::from_str::<TraceEvent>(r#"{"t":1,"kind":"a"}"#)
            .unwrap_err()
            .to_string();
        assert!(error.contains("seq"), "{error}");
        let error = serde_json::from_str::<TraceEvent>(r#"{"seq":1,"t":-1,"kind":"a"}"#)
            .unwrap_err()
            .to_string();
        assert!(error.contains("key `t`"), "{error}");
    }
}
