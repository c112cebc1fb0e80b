//! Describes messages: those of Raft by the fields that matter to the failure, and any other by its content.

use super::{indices, number, operation, plain, text};
use crate::chronicle::{Chronicle, Event};
use crate::explain::ingredients::Ingredient;
use crate::timeline::Row;
use crate::values::{self, operations};
use serde_json::Value;
use simulator::TraceEvent;

/// The maximum length of a message's content, in characters.
const CONTENT_MAX: usize = 150;

/// The fields by which Maelstrom pairs a reply with its request. A story has the order of events instead.
pub(crate) const SERIALS: [&str; 2] = ["msg_id", "in_reply_to"];

/// Describes the result of an operation.
pub(super) fn reply(reply: Option<&Value>) -> String {
    match reply.and_then(|reply| reply.get("not-leader")) {
        Some(told) => match told.get("leader").and_then(Value::as_u64) {
            Some(leader) => format!("not the leader, n{leader} is"),
            None => "not the leader".to_owned(),
        },
        None => reply.map_or_else(|| "?".to_owned(), operations::answered),
    }
}

/// Describes the reply in a message to a client. The result is empty if the message has no content.
pub(super) fn answer(event: &TraceEvent) -> String {
    let message = event.fields.get("message");
    match message.and_then(|message| message.get("reply")) {
        None => foreign(text(event, "type"), message),
        told => reply(told),
    }
}

/// Describes a client's request. If its fields have no names, the operation that it asks for comes first.
pub(super) fn request(timeline: &Chronicle, row: Row, about: &[Ingredient]) -> String {
    let event = &timeline.events[row].restore();
    let content = describe_message(event, about);
    let has_names = |message: &Value| unwrap_variant(text(event, "type"), message).1.is_object();
    let sent = match &*event.kind {
        "send" => Some(row),
        _ => timeline.cause(row),
    };
    let invoked = || {
        let client = timeline.events[sent?].client?;
        let mut before = timeline.events[..sent?].iter().rev();
        before.find(|event| event.client == Some(client) && matches!(&*event.kind, "invoke" | "order"))
    };
    if event.fields.get("message").is_some_and(has_names) {
        return content;
    }
    match invoked().map(|invoked| operation(&invoked.restore())) {
        Some(asked) if content.is_empty() => asked,
        Some(asked) if asked.starts_with(text(event, "type")) => content,
        Some(asked) => format!("{asked}, as {content}"),
        None => content,
    }
}

/// Splits a message into its name and its content. A serialized enum wraps the content in the variant's name.
fn unwrap_variant<'m>(sort: &'m str, message: &'m Value) -> (&'m str, &'m Value) {
    let letters = |name: &str| name.to_lowercase().replace(['-', '_'], "");
    // Without a kind of its own, only a capital tells a variant from a struct with one field.
    let is_variant = |name: &str| {
        letters(name) == letters(sort) || sort == "message" || is_unnamed(sort) && name.starts_with(char::is_uppercase)
    };
    let name_of = |name: &'m str| if is_unnamed(sort) { name } else { sort };
    match message {
        Value::Object(fields) if fields.len() == 1 => {
            let variant = fields.iter().find(|(name, _)| is_variant(name));
            variant.map_or((sort, message), |(name, content)| (name_of(name), content))
        }
        Value::String(name) if is_variant(name) => (name_of(name), &Value::Null),
        _ => (sort, message),
    }
}

/// Returns whether a kind says no more than the surrounding sentence does.
fn is_unnamed(sort: &str) -> bool {
    let plain = ["request", "response", "message", "?"];
    plain.iter().any(|plain| sort.eq_ignore_ascii_case(plain))
}

/// Describes a message of an unknown protocol by its kind and its content. The result is empty if it has neither.
fn foreign(sort: &str, message: Option<&Value>) -> String {
    let (sort, content) = unwrap_variant(sort, message.unwrap_or(&Value::Null));
    let parts = values::describe_parts(content, CONTENT_MAX);
    match (is_unnamed(sort), parts.is_empty()) {
        // Without brackets, the items of a tuple would read as the clauses of the sentence.
        (true, false) if content.is_array() => format!("({parts})"),
        (true, _) => parts,
        (false, true) => sort.to_owned(),
        (false, false) => format!("{sort} ({parts})"),
    }
}

/// Describes a message between nodes as the object of "sends" or "receives".
pub(crate) fn name_message(event: &TraceEvent, about: &[Ingredient]) -> String {
    let content = describe_message(event, about);
    let sort = text(event, "type");
    let (sort, _) = unwrap_variant(sort, event.fields.get("message").unwrap_or(&Value::Null));
    match is_unnamed(sort) {
        true if content.is_empty() => "a message".to_owned(),
        true if content.starts_with('(') => format!("a message {content}"),
        true => format!("a message ({content})"),
        false => content,
    }
}

/// Describes a message briefly.
fn describe_message(event: &TraceEvent, about: &[Ingredient]) -> String {
    let message = event.fields.get("message");
    // Between nodes, the fields beside an operation, such as its view and number, matter as much as the operation.
    let is_of_client = ["from", "to"].iter().any(|end| text(event, end).starts_with('c'));
    if let Some(message) = message.filter(|_| is_of_client) {
        if let Some(asked) = message.get("operation").filter(|asked| asked["op"].is_string()) {
            return plain(&operations::asked(asked));
        }
        if message.get("reply").is_some() {
            return plain(&answer(event));
        }
    }
    let body = message.and_then(|message| message.get("body"));
    // For other protocols, only the message's JSON is available.
    if body.is_none() || message.and_then(|message| message.get("term")).is_none() {
        let content = strip_routing(event, message.unwrap_or(&Value::Null));
        return plain(&match open_envelope(&content) {
            Some((variant, fields)) => foreign(&variant, Some(&fields)),
            None => foreign(text(event, "type"), Some(&content)),
        });
    }
    let field = |name: &str| body.and_then(|body| body.get(name));
    let (sort, term) = (
        text(event, "type"),
        number(message.and_then(|message| message.get("term"))),
    );
    let index = |mark: &str| number(field(mark).and_then(|mark| mark.get("index")));
    let words = match sort {
        "heartbeat" => format!("a heartbeat of term {term}"),
        "append-accepted" => format!(
            "append-accepted of term {term} up to entry {}",
            number(field("match_index"))
        ),
        "vote-reply" | "pre-vote-reply" => match field("granted").and_then(Value::as_bool) {
            Some(true) => format!("a granted {sort} of term {term}"),
            _ => format!("a refused {sort} of term {term}"),
        },
        "install-snapshot" => format!("install-snapshot of term {term} up to entry {}", index("last")),
        _ => format!("{sort} of term {term}"),
    };
    match details(sort, body.unwrap_or(&Value::Null), about).join(", ") {
        details if details.is_empty() => plain(&words),
        details => plain(&format!("{words} ({details})")),
    }
}

/// Returns a message without the fields that only route it, since its sentence names both ends.
fn strip_routing(event: &TraceEvent, message: &Value) -> Value {
    let Value::Object(mut fields) = message.clone() else {
        return message.clone();
    };
    // A compare-and-set has the fields `from` and `to` as well, but also a key.
    let repeats_ends = ["from", "to"]
        .iter()
        .all(|end| format!("n{}", message[end]) == text(event, end));
    if repeats_ends && !fields.contains_key("key") {
        fields.remove("from");
        fields.remove("to");
    }
    fields.retain(|name, _| !SERIALS.contains(&name.as_str()));
    Value::Object(fields)
}

/// If a message is an envelope around a variant, as in `{term: 1, message: Vote {index: 2}}`, returns the name of the
/// variant and the fields of both.
fn open_envelope(message: &Value) -> Option<(String, Value)> {
    let holder = ["message", "msg", "body"]
        .into_iter()
        .find(|name| message.get(name).is_some())?;
    let wrapper = message[holder].as_object().filter(|wrapper| wrapper.len() == 1)?;
    let (variant, inner) = wrapper.iter().find(|(name, _)| name.starts_with(char::is_uppercase))?;
    let mut fields = message.as_object()?.clone();
    fields.remove(holder);
    match inner.as_object() {
        Some(inner) if inner.keys().all(|name| !fields.contains_key(name)) => fields.extend(inner.clone()),
        _ => _ = fields.insert(holder.to_owned(), inner.clone()),
    }
    Some((variant.clone(), Value::Object(fields)))
}

/// Returns the type of an event's message, or nothing if it has none.
pub(crate) fn name_type(event: &Event) -> String {
    let fields = event.fields.unpack();
    let opened = fields.value("message").and_then(|message| open_envelope(&message));
    match opened {
        Some((variant, _)) => plain(&variant),
        None => plain(&fields.text("type").unwrap_or_default()),
    }
}

/// Lists the fields of a Raft message that matter to the failure.
fn details(sort: &str, body: &Value, about: &[Ingredient]) -> Vec<String> {
    let entry = |name: &str| match (body[name]["index"].as_u64()?, body[name]["term"].as_u64()) {
        (0, _) => Some("entry 0".to_owned()),
        (index, Some(term)) => Some(format!("T{term}:{index}")),
        (index, None) => Some(format!("entry {index}")),
    };
    let labelled = |label: &str, value: &Value| Some(format!("{label} {}", value.as_u64()?));
    let flag = |name: &str, words: &str| (body[name] == true).then(|| words.to_owned());
    let has_logs = about.contains(&Ingredient::Logs);
    let mut details = match sort {
        "append-entries" | "heartbeat" => vec![
            (sort != "heartbeat").then(|| entries(body.get("entries"))),
            entry("prev").filter(|_| has_logs).map(|prev| format!("after {prev}")),
            labelled("commit", &body["commit"]).filter(|_| has_logs),
            flag("quiesce", "going quiet"),
        ],
        "append-accepted" => vec![flag("amnesia", "not to be counted")],
        "append-rejected" => vec![
            labelled("for entries after", &body["prev_index"]),
            entry("hint").map(|hint| format!("hinting at {hint}")),
            flag("lost", "reporting lost entries"),
        ],
        "request-vote" | "pre-vote" => vec![
            match body["last"]["index"] == 0 {
                true => Some("empty log".to_owned()),
                false => entry("last").map(|last| format!("log up to {last}")),
            },
            flag("transfer", "for a transfer"),
        ],
        "read-index-reply" => vec![labelled("read index", &body["index"])],
        _ => Vec::new(),
    };
    if about.contains(&Ingredient::Leases) {
        details.push(labelled("round", &body["stamp"]["round"]));
    }
    details.into_iter().flatten().collect()
}

fn entries(entries: Option<&Value>) -> String {
    let marks: Vec<u64> = entries
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .filter_map(|entry| entry.get("index")?.as_u64())
        .collect();
    indices(&marks)
}
