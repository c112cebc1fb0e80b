//! An event in 32 bytes, from which its [`TraceEvent`] is restored exactly.
//!
//! Its number, time and cause are integers. Its place and kind are a [`Label`] that it shares with others. The rest of
//! its line is compressed in `texts`, and nothing that is parsed from it is kept.

use super::basics::place;
use super::texts::{Stream, TextId, Texts, TextsWriter};
use crate::lookup::LookupMap;
use serde_json::{Map, Value};
use simulator::trace::events::TypedEvent;
use simulator::trace::{LogRecord, OwnEvent, StateUpdate};
use simulator::{Endpoint, Fields, TraceEvent};
use std::borrow::Cow;
use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

/// An event of a chronicle. It dereferences to its [`Label`].
pub(crate) struct Event {
    /// The number of the event.
    pub seq: u64,
    /// True time in nanoseconds.
    pub t: u64,
    /// The fields specific to its kind.
    pub fields: PackedFields,
}

/// The fields of an event, which are unpacked for each question. To ask several, [restore](Event::restore) the event.
pub(crate) struct PackedFields {
    label: Arc<Label>,
    text: TextId,
    /// How far the number of the cause lies before that of the event, or 0. It is here to fill the padding.
    cause_distance: u32,
}

/// What many events have in common.
pub(crate) struct Label {
    pub node: Option<u16>,
    pub client: Option<u16>,
    pub kind: Cow<'static, str>,
    place: Option<Endpoint>,
    is_own: bool,
    shape: Shape,
    /// The place and the kind, as they stand in a line.
    json: String,
    /// Set once all events are packed.
    texts: Arc<OnceLock<Texts>>,
}

/// How an event is stored.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Shape {
    form: Form,
    /// If not, the event has neither a state update nor log records.
    may_have_remarks: bool,
    /// A cause that `cause_distance` cannot express. Only a trace that was tampered with has one.
    odd_cause: Option<u64>,
}

/// Which part of an event's line of JSON is stored as its text.
///
/// Squall begins each line with the same keys: `seq`, `t`, the place, `kind` and `cause`. This *head* need not be
/// stored, because `write_head` can write it again.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Form {
    /// The rest of the line after the head and its comma. Of `{"seq":7,"t":0,"kind":"commit","index":3}`, that is
    /// `"index":3}`.
    Tail,
    /// Nothing, because the line ends after its head.
    Bare,
    /// The whole line, because it does not begin with that head. Another tool has written it.
    Line,
    /// The fields as an object. They were changed in memory, as by a migration, so the event has no line.
    Map,
}

impl Deref for Event {
    type Target = Label;

    fn deref(&self) -> &Label {
        &self.fields.label
    }
}

impl Label {
    /// Returns the node or client where the event happened.
    pub(crate) fn place(&self) -> Option<Endpoint> {
        self.place
    }

    /// Returns whether the system named the event itself.
    pub(crate) fn is_own(&self) -> bool {
        self.is_own
    }
}

impl Event {
    /// Returns the number of the event that caused this one.
    pub(crate) fn cause(&self) -> Option<u64> {
        match self.fields.cause_distance {
            0 => self.shape.odd_cause,
            distance => Some(self.seq - u64::from(distance)),
        }
    }

    /// Returns the event as it was packed.
    pub(crate) fn restore(&self) -> TraceEvent {
        let fields = match self.shape.form {
            // These forms were stored without the keys that all events have, so the line gets those back.
            Form::Tail => Fields::of_line(self.fields.read_after(&(self.format_head() + ","))),
            Form::Bare => Fields::of_line(self.format_head() + "}"),
            Form::Line | Form::Map => self.fields.unpack(),
        };
        TraceEvent {
            seq: self.seq,
            t: self.t,
            node: self.node,
            client: self.client,
            kind: self.kind.clone(),
            cause: self.cause(),
            fields,
        }
    }

    /// Returns the beginning of the event's line of JSON, up to its own fields.
    fn format_head(&self) -> String {
        let mut head = String::with_capacity(128);
        write_head(&mut head, self.seq, self.t, &self.json, self.cause());
        head
    }

    /// Parses the event as a `T`, if it is of that kind.
    pub(crate) fn read<T: TypedEvent>(&self) -> Option<T> {
        (self.kind == T::KIND).then(|| T::read(&self.restore()))?
    }

    /// Returns the event's name and fields, if the system named it itself.
    pub(crate) fn to_own(&self) -> Option<OwnEvent> {
        self.is_own.then(|| self.restore().to_own())?
    }

    /// Returns what the event records of the state that its node shows.
    pub(crate) fn state_update(&self) -> Option<StateUpdate> {
        self.shape.may_have_remarks.then(|| self.restore().state_update())?
    }

    /// Returns the lines that the system logged during the event.
    pub(crate) fn log_records(&self) -> Vec<LogRecord> {
        if self.shape.may_have_remarks {
            self.restore().log_records()
        } else {
            Vec::new()
        }
    }
}

impl fmt::Debug for Event {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.restore().fmt(formatter)
    }
}

impl PackedFields {
    /// Returns a field that is a string.
    pub(crate) fn text(&self, name: &str) -> Option<String> {
        self.unpack().text(name).map(Cow::into_owned)
    }

    /// Returns a field that is an unsigned integer.
    pub(crate) fn number(&self, name: &str) -> Option<u64> {
        self.unpack().number(name)
    }

    /// Returns a field of any type.
    pub(crate) fn value(&self, name: &str) -> Option<Value> {
        self.unpack().value(name)
    }

    /// Returns a field, unless any of the fields is too large or too deep to be parsed.
    pub(crate) fn get(&self, name: &str) -> Option<Value> {
        self.unpack().to_map().remove(name)
    }

    /// Returns the fields. Their line may lack the keys that all events have.
    pub(crate) fn unpack(&self) -> Fields {
        match self.label.shape.form {
            Form::Tail => Fields::of_line(self.read_after("{")),
            Form::Bare => Fields::of_line("{}"),
            Form::Line => Fields::of_line(self.read_after("")),
            Form::Map => {
                let map = serde_json::from_str::<Map<String, Value>>(&self.read_after(""));
                map.unwrap_or_default().into()
            }
        }
    }

    /// Returns `prefix`, followed by the stored text.
    fn read_after(&self, prefix: &str) -> String {
        let texts = self.label.texts.get();
        texts.expect("story: all events are packed").read(prefix, self.text)
    }
}

/// Writes the keys that all events have, as a line of Squall's begins.
fn write_head(out: &mut String, seq: u64, t: u64, label: &str, cause: Option<u64>) {
    let mut digits = itoa::Buffer::new();
    out.push_str("{\"seq\":");
    out.push_str(digits.format(seq));
    out.push_str(",\"t\":");
    out.push_str(digits.format(t));
    out.push_str(label);
    if let Some(cause) = cause {
        out.push_str(",\"cause\":");
        out.push_str(digits.format(cause));
    }
}

/// The labels of one place and kind.
struct Family {
    json: String,
    stream: Stream,
    labels: LookupMap<Shape, Arc<Label>>,
}

/// An event's node and client.
type Place = (Option<u16>, Option<u16>);

/// Packs events. Their fields cannot be read before [`finish`](Self::finish).
#[derive(Default)]
pub(super) struct Packer {
    families: LookupMap<String, LookupMap<Place, Family>>,
    /// The place of each family.
    places: Vec<Endpoint>,
    writer: TextsWriter,
    texts: Arc<OnceLock<Texts>>,
    /// A buffer for [`write_head`].
    head: String,
}

impl Packer {
    /// Splits an event into its numbers, a label that it shares with others, and the rest of its line.
    pub(super) fn pack(&mut self, event: &TraceEvent) -> Event {
        // `entry` alone would allocate a key for every event.
        let families = match self.families.get_mut(&*event.kind) {
            Some(families) => families,
            None => self.families.entry(event.kind.to_string()).or_default(),
        };
        let family = families.entry((event.node, event.client));
        let family = family.or_insert_with(|| {
            self.places.extend(place(event));
            Family::new(event)
        });
        // If the line begins just as `restore` would write it, only the rest needs to be stored.
        self.head.clear();
        write_head(&mut self.head, event.seq, event.t, &family.json, event.cause);
        let (form, text) = match event.fields.line().map(|line| (line, line.strip_prefix(&*self.head))) {
            Some((_, Some("}"))) => (Form::Bare, Cow::Borrowed("")),
            Some((_, Some(rest))) if rest.starts_with(',') => (Form::Tail, rest[1..].into()),
            Some((line, _)) => (Form::Line, line.into()),
            None => (Form::Map, Value::Object(event.fields.to_map()).to_string().into()),
        };
        // 0 stands for no cause, or for one that is not earlier or is too far back. `odd_cause` keeps those.
        let distance = event.cause.and_then(|cause| event.seq.checked_sub(cause));
        let cause_distance = distance.and_then(|distance| distance.try_into().ok()).unwrap_or(0);
        let shape = Shape {
            form,
            // The keys of state updates and log records have this prefix.
            may_have_remarks: text.contains("squall:"),
            odd_cause: event.cause.filter(|_| cause_distance == 0),
        };
        let label = family.labels.entry(shape).or_insert_with(|| {
            Arc::new(Label {
                node: event.node,
                client: event.client,
                kind: event.kind.clone(),
                place: place(event),
                is_own: event.is_own(),
                shape,
                json: family.json.clone(),
                texts: Arc::clone(&self.texts),
            })
        });
        Event {
            seq: event.seq,
            t: event.t,
            fields: PackedFields {
                label: Arc::clone(label),
                text: self.writer.push(family.stream, &text),
                cause_distance,
            },
        }
    }

    /// Makes the fields of the events readable, and returns their places, with repetitions.
    pub(super) fn finish(self) -> Vec<Endpoint> {
        self.texts.get_or_init(|| self.writer.finish());
        self.places
    }
}

impl Family {
    fn new(event: &TraceEvent) -> Self {
        let key = |name: &str, number: Option<u16>| number.map_or_else(String::new, |it| format!(",\"{name}\":{it}"));
        let (node, client) = (key("node", event.node), key("client", event.client));
        Self {
            json: format!("{node}{client},\"kind\":{}", Value::from(&*event.kind)),
            stream: match &*event.kind {
                "send" | "deliver" | "request" | "response" | "drop" => Stream::Messages,
                _ => Stream::Others,
            },
            labels: LookupMap::default(),
        }
    }
}
