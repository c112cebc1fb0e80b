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
    if event.fields.get("message").is_some_and(has_names) {
        return content;
    }
    let invocation = sent.and_then(|sent| {
        let client = timeline.events[sent].client?;
        let mut before = timeline.events[..sent].iter();
        before.rfind(|event| event.client == Some(client) && matches!(&*event.kind, "invoke" | "order"))
    });
    match invocation.map(|invocation| operation(&invocation.restore())) {
        Some(asked) if content.is_empty() => asked,
        Some(asked) if asked.starts_with(text(event, "type")) => content,
        Some(asked) => format!("{asked}, as {content}"),
        None => content,
    }
}

/// Splits a message into its name and its content. A serialized enum wraps the content in the variant's name.
fn unwrap_variant<'m>(kind: &'m str, message: &'m Value) -> (&'m str, &'m Value) {
    let letters = |name: &str| name.to_lowercase().replace(['-', '_'], "");
    // Without a kind of its own, only a capital tells a variant from a struct with one field.
    let is_variant = |name: &str| {
        letters(name) == letters(kind) || kind == "message" || is_unnamed(kind) && name.starts_with(char::is_uppercase)
    };
    let name_of = |name: &'m str| if is_unnamed(kind) { name } else { kind };
    match message {
        Value::Object(fields) if fields.len() == 1 => {
            let variant = fields.iter().find(|(name, _)| is_variant(name));
            variant.map_or((kind, message), |(name, content)| (name_of(name), content))
        }
        Value::String(name) if is_variant(name) => (name_of(name), &Value::Null),
        _ => (kind, message),
    }
}

/// Returns whether a kind says no more than the surrounding sentence does.
fn is_unnamed(kind: &str) -> bool {
    let plain = ["request", "response", "message", "?"];
    plain.iter().any(|plain| kind.eq_ignore_ascii_case(plain))
}

/// Describes a message of an unknown protocol by its kind and its content. The result is empty if it has neither.
fn foreign(kind: &str, message: Option<&Value>) -> String {
    let (kind, content) = unwrap_variant(kind, message.unwrap_or(&Value::Null));
    let parts = values::describe_parts(content, CONTENT_MAX);
    match (is_unnamed(kind), parts.is_empty()) {
        // Without brackets, the items of a tuple would read as the clauses of the sentence.
        (true, false) if content.is_array() => format!("({parts})"),
        (true, _) => parts,
        (false, true) => kind.to_owned(),
        (false, false) => format!("{kind} ({parts})"),
    }
}

/// Describes a message between nodes as the object of "sends" or "receives".
pub(crate) fn name_message(event: &TraceEvent, about: &[Ingredient]) -> String {
    let content = describe_message(event, about);
    let kind = text(event, "type");
    let (kind, _) = unwrap_variant(kind, event.fields.get("message").unwrap_or(&Value::Null));
    match is_unnamed(kind) {
        true if content.is_empty() => "a message".to_owned(),
        true if content.starts_with('(') => format!("a message {content}"),
        true => format!("a message ({content})"),
        false => content,
    }
}

/// Describes a message briefly. `about` lists the topics of the failure, which decide on the details.
fn describe_message(event: &TraceEvent, about: &[Ingredient]) -> String {
    let message = event.fields.get("message").unwrap_or(&Value::Null);
    let kind = text(event, "type");
    // A client's message is told by its operation or reply alone. Between nodes, the other fields matter as much.
    let is_of_client = ["from", "to"].iter().any(|end| text(event, end).starts_with('c'));
    if is_of_client && message["operation"]["op"].is_string() {
        return plain(&operations::asked(&message["operation"]));
    }
    if is_of_client && message.get("reply").is_some() {
        return plain(&answer(event));
    }
    // A message of `raft-core` has a term and a body. Of any other, only the JSON is known.
    let Some(body) = message.get("body").filter(|_| message.get("term").is_some()) else {
        let content = strip_routing(event, message);
        return plain(&match open_envelope(&content) {
            Some((variant, fields)) => foreign(&variant, Some(&fields)),
            None => foreign(kind, Some(&content)),
        });
    };
    let name = format!("{kind} of term {}", number(message.get("term")));
    let words = match kind {
        "heartbeat" => format!("a {name}"),
        "append-accepted" => format!("{name} up to entry {}", number(body.get("match_index"))),
        "vote-reply" | "pre-vote-reply" if body["granted"] == true => format!("a granted {name}"),
        "vote-reply" | "pre-vote-reply" => format!("a refused {name}"),
        "install-snapshot" => format!("{name} up to entry {}", number(body["last"].get("index"))),
        _ => name,
    };
    match details(kind, body, about).join(", ") {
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
    // Parsing is slow, and without a capital a message has no variant.
    let has_capital = fields.line().is_none_or(|line| has_capital(line.as_bytes()));
    match has_capital.then(|| open_envelope(&fields.value("message")?)).flatten() {
        Some((variant, _)) => plain(&variant),
        None => plain(&fields.text("type").unwrap_or_default()),
    }
}

/// A user's profile leaves this crate unoptimised, and an iterator would then cost several calls for each byte.
fn has_capital(line: &[u8]) -> bool {
    let mut at = 0;
    while at < line.len() && !line[at].is_ascii_uppercase() {
        at += 1;
    }
    at < line.len()
}

/// Lists the fields of a Raft message that matter to the failure.
fn details(kind: &str, body: &Value, about: &[Ingredient]) -> Vec<String> {
    let entry = |name: &str| match (body[name]["index"].as_u64()?, body[name]["term"].as_u64()) {
        (0, _) => Some("entry 0".to_owned()),
        (index, Some(term)) => Some(format!("T{term}:{index}")),
        (index, None) => Some(format!("entry {index}")),
    };
    let labelled = |label: &str, value: &Value| Some(format!("{label} {}", value.as_u64()?));
    let flag = |name: &str, words: &str| (body[name] == true).then(|| words.to_owned());
    let has_logs = about.contains(&Ingredient::Logs);
    let mut details = match kind {
        "append-entries" | "heartbeat" => vec![
            (kind != "heartbeat").then(|| entries(body.get("entries"))),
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
            match body["last"]["index"].as_u64() {
                Some(0) => Some("empty log".to_owned()),
                _ => entry("last").map(|last| format!("log up to {last}")),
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
    let entries = entries.and_then(Value::as_array).into_iter().flatten();
    indices(&Vec::from_iter(entries.filter_map(|entry| entry["index"].as_u64())))
}
