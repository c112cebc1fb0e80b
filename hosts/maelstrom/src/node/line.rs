//! A message of the protocol: one JSON object on a line, with `src`, `dest` and `body`.

use super::numbers;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;
use serde_json::value::RawValue;
use simulator::{Payload, Stamp};
use squall_base::names::intern;
use squall_hosting::workload::protocol::{name_error, strip_numbers};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// The most words of the program that one run may use as names, and their greatest length. Names are never freed.
const WORDS_MAX: usize = 64;
const WORD_BYTES_MAX: usize = 40;

/// The kinds of messages and events, and the roles, that the nodes of a run have named.
#[derive(Debug, Default)]
pub(super) struct Words(BTreeSet<&'static str>);

impl Words {
    /// Interns `word`, to name something in a trace. Returns `otherwise` if it has odd characters, is empty or too
    /// long, or if the run has used up its names.
    pub(super) fn admit(&mut self, word: &str, otherwise: &'static str) -> &'static str {
        if let Some(known) = self.0.get(word) {
            return known;
        }
        let is_plain = word
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        if !is_plain || !(1..=WORD_BYTES_MAX).contains(&word.len()) || self.0.len() == WORDS_MAX {
            return otherwise;
        }
        let word = intern(word);
        self.0.insert(word);
        word
    }
}

/// A line as the program wrote it.
#[derive(Debug, Deserialize)]
pub(super) struct Envelope<'a> {
    #[serde(borrow)]
    pub src: Cow<'a, str>,
    #[serde(borrow)]
    pub dest: Cow<'a, str>,
    #[serde(borrow)]
    body: &'a RawValue,
    /// Whether the line does not fit [`ExactEnvelope`].
    #[serde(skip)]
    pub has_spare_field: bool,
}

/// A line with only the fields that Maelstrom allows.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ExactEnvelope<'a> {
    #[serde(borrow)]
    src: Cow<'a, str>,
    #[serde(borrow)]
    dest: Cow<'a, str>,
    #[serde(borrow)]
    body: &'a RawValue,
    #[serde(default, rename = "id")]
    _id: i128,
}

impl<'a> Envelope<'a> {
    /// Parses a line, or says what is wrong with it.
    pub(super) fn parse(line: &'a str) -> Result<Self, String> {
        if !line.starts_with('{') {
            return Err("it is no JSON object".to_owned());
        }
        // A line that only the lenient parse accepts has a field that Maelstrom would reject.
        let envelope = match serde_json::from_str(line) {
            Ok(ExactEnvelope { src, dest, body, .. }) => Self {
                src,
                dest,
                body,
                has_spare_field: false,
            },
            Err(_) => Self {
                has_spare_field: true,
                ..serde_json::from_str(line).map_err(|error| error.to_string())?
            },
        };
        if envelope.body.get().starts_with('{') {
            Ok(envelope)
        } else {
            Err("its `body` is no object".to_owned())
        }
    }

    pub(super) fn body_text(&self) -> &str {
        self.body.get()
    }

    pub(super) fn body(&self) -> Value {
        parse_body(self.body.get())
    }

    /// Returns the body with its [long numbers](numbers) protected.
    pub(super) fn exact_body(&self) -> Value {
        parse_body(&numbers::protect(self.body.get()))
    }
}

/// Parses a body, or returns a placeholder. An envelope accepts a body that is nested too deeply to become a `Value`,
/// and such a message is still delivered.
fn parse_body(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| serde_json::json!({ "unreadable": text.len() }))
}

/// A message on the simulated network. Between nodes it is the whole line, and a client's request is only a body.
#[derive(Clone, Debug)]
pub(crate) struct Line {
    text: Arc<str>,
    body: Range<usize>,
    pub(super) kind: &'static str,
    is_of_client: bool,
}

/// The `type` of a body, for reading it without the other fields.
#[derive(Deserialize)]
struct Head<'a> {
    #[serde(borrow, rename = "type")]
    kind: Cow<'a, str>,
}

impl Line {
    /// Wraps the line `text`, from which `envelope` must have been parsed.
    pub(super) fn new(text: &str, envelope: &Envelope<'_>, words: &mut Words) -> Self {
        let body = envelope.body.get();
        // `body` is a slice of `text`, so the addresses give its place.
        let start = body.as_ptr().addr() - text.as_ptr().addr();
        let head = serde_json::from_str::<Head<'_>>(body);
        Self {
            text: text.into(),
            body: start..start + body.len(),
            kind: head.map_or("message", |head| words.admit(&head.kind, "message")),
            is_of_client: false,
        }
    }

    /// Marks this as a response to a client.
    pub(super) fn for_client(mut self) -> Self {
        self.is_of_client = true;
        self
    }

    /// Wraps the body of a client's request, and gives it `id` as its `msg_id`.
    pub(crate) fn of_request(mut body: Value, id: u64) -> Self {
        body["msg_id"] = id.into();
        let kind = intern(body["type"].as_str().unwrap_or("request"));
        let text: Arc<str> = body.to_string().into();
        let body = 0..text.len();
        Self {
            text,
            body,
            kind,
            is_of_client: true,
        }
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    pub(super) fn body_text(&self) -> &str {
        &self.text[self.body.clone()]
    }

    pub(crate) fn body(&self) -> Value {
        // Only an ID can be a number that parsing would round. Any other value was first sent by a client.
        if self.kind == "generate_ok" {
            return parse_body(&numbers::protect(self.body_text()));
        }
        parse_body(self.body_text())
    }
}

impl Serialize for Line {
    /// Writes the body for the trace, without what that shows anyway: the type, and the IDs that pair a client's
    /// request with its response.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut body = self.body();
        name_error(&mut body);
        if let Some(fields) = body
            .as_object_mut()
            .filter(|fields| fields.get("type") == Some(&self.kind.into()))
        {
            fields.remove("type");
        }
        if self.is_of_client {
            strip_numbers(&mut body);
        }
        body.serialize(serializer)
    }
}

impl Payload for Line {
    fn kind(&self) -> &'static str {
        self.kind
    }

    fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.str(&self.text);
    }

    fn size(&self) -> u64 {
        self.text.len() as u64
    }
}

/// Gives a line the `id` that Maelstrom's network puts on every message. It replaces one that the sender has written,
/// as a node does that changes a line of its input and passes it on.
pub(super) fn set_id(line: &str, id: u64) -> String {
    // The search for the word saves parsing most lines.
    if line.contains(r#""id""#)
        && let Ok(fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(line)
        && let Some(old) = fields.get("id")
    {
        // `old` is a slice of `line`, so the addresses give its place.
        let start = old.get().as_ptr().addr() - line.as_ptr().addr();
        return format!("{}{id}{}", &line[..start], &line[start + old.get().len()..]);
    }
    let fields = line.strip_prefix('{').expect("a message is an object");
    format!(r#"{{"id":{id},{fields}"#)
}

/// Returns the number in a name such as `n2` or `c0`, if it has that `prefix` and is below `count`.
pub(super) fn parse_name(name: &str, prefix: char, count: u16) -> Option<u16> {
    let digits = name
        .strip_prefix(prefix)
        .filter(|digits| *digits == "0" || !digits.starts_with(['0', '+']))?;
    digits.parse().ok().filter(|number| *number < count)
}
