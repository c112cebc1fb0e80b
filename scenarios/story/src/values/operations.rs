//! Puts the operations of clients, and their results, into words.

use checker::history::{self, Output};
use serde_json::Value;

/// The maximum displayed length of a value, in characters.
const SHOWN: usize = 28;

/// Abbreviates a value by removing padding and excess characters, and appends its original length.
/// Workloads pad a value to its size by repeating one character, so 200 characters may become `"c1-7…" (200)`.
fn abbreviate(value: &Value) -> String {
    if let Some((head, length)) = value.as_str().and_then(split_abbreviated) {
        // The trace's reader has shortened it already, and only the quotes are missing.
        return format!("{:?} ({length})", format!("{head}…"));
    }
    if value.is_object() || value.is_array() || value.is_null() {
        return super::describe(value, 3 * SHOWN);
    }
    let text = value
        .as_str()
        .map_or_else(|| value.to_string(), |text| format!("{text:?}"));
    let inner = text.strip_suffix('"').unwrap_or(&text);
    let padding = inner.chars().next_back();
    let bare = padding.map_or(inner, |padding| inner.trim_end_matches(padding));
    let (length, quote) = match value.as_str() {
        Some(text) => (text.chars().count(), "\""),
        None => (text.chars().count(), ""),
    };
    // Fewer than eight repetitions may well be part of the value, as in 1000.
    if bare.len() + 8 > inner.len() && length <= SHOWN {
        return text;
    }
    let head: String = bare.chars().take(SHOWN).collect();
    format!("{head}…{quote} ({length})")
}

/// Returns the beginning and the length of a text that is already abbreviated, as in long messages.
pub(super) fn split_abbreviated(text: &str) -> Option<(&str, u64)> {
    let (head, length) = text.rsplit_once("… (").filter(|_| text.len() <= 400)?;
    Some((head, length.strip_suffix(')')?.parse().ok()?))
}

/// Describes an operation by its name, key and remaining fields.
pub(crate) fn asked(operation: &Value) -> String {
    let Some(fields) = operation.as_object() else {
        return abbreviate(operation);
    };
    let name = fields.get("op").and_then(Value::as_str).unwrap_or("?");
    let key = fields.get("key").map_or_else(String::new, |key| match key.as_u64() {
        Some(key) => format!(" k{key}"),
        None => format!(" {}", abbreviate(key)),
    });
    if let Some(words) = describe_order(name, operation).or_else(|| describe_call(&key, operation)) {
        return words;
    }
    let others = fields
        .iter()
        .filter(|(field, _)| !["op", "key"].contains(&field.as_str()));
    let others: Vec<String> = others
        .map(|(field, value)| match field.as_str() {
            "value" | "from" => abbreviate(value),
            "to" if name == "cas" => format!("→ {}", abbreviate(value)),
            _ => format!("{field} {}", abbreviate(value)),
        })
        .collect();
    let gap = if others.is_empty() { "" } else { " " };
    format!("{name}{key}{gap}{}", others.join(" "))
}

/// Describes an operator's command, or returns `None` for any other operation.
fn describe_order(name: &str, order: &Value) -> Option<String> {
    Some(match name {
        "change" => format!(
            "change to {} and {}",
            describe_members(&order["voters"], "voter")?,
            describe_members(&order["learners"], "learner")?
        ),
        "join" if order["learner"] == true => format!("add {} as a learner", name_node(&order["node"])?),
        "join" => format!("add {} as a voter", name_node(&order["node"])?),
        "leave" => format!("remove {}", name_node(&order["node"])?),
        "transfer" => format!("transfer the leadership to {}", name_node(&order["to"])?),
        _ => return None,
    })
}

fn name_node(number: &Value) -> Option<String> {
    Some(format!("n{}", number.as_u64()?))
}

/// Describes an array of node numbers, as in `the voters n0 n2` or `no learners`.
fn describe_members(numbers: &Value, noun: &str) -> Option<String> {
    let nodes: Vec<String> = numbers.as_array()?.iter().filter_map(name_node).collect();
    Some(match &nodes[..] {
        [] => format!("no {noun}s"),
        [only] => format!("the {noun} {only}"),
        several => format!("the {noun}s {}", squall_base::ranges::ranged(several).join(" ")),
    })
}

/// Describes a call on an object, such as `enqueue 3 on queue k1`. `key` begins with a space.
fn describe_call(key: &str, operation: &Value) -> Option<String> {
    let (object, call) = operation["call"].as_object()?.iter().next()?;
    let call = match call.as_object().and_then(|call| call.iter().next()) {
        Some((name, arguments)) => format!("{name} {}", abbreviate(arguments)),
        None => call.as_str()?.to_owned(),
    };
    Some(format!("{call} on {object}{key}"))
}

/// Describes a reply in a few words: the value read, whether a compare-and-set swapped, or an object's response.
pub(crate) fn answered(reply: &Value) -> String {
    // The reply to one of the user's own commands may be any value, even one of the words that the engine uses.
    if let Some(own) = reply.get("own-reply") {
        return super::describe(own, 3 * SHOWN);
    }
    match read_output(reply) {
        Some(Output::Value(history::Value::Text(text))) => abbreviate(&Value::from(text)),
        Some(Output::Done(swapped)) => if swapped { "swapped" } else { "not swapped" }.to_owned(),
        _ => match reply.get("answer").and_then(|answer| answer.get("answer")) {
            Some(answer) => describe_object_answer(answer),
            None => match reply.as_str() {
                // A short text is the name of a result, such as `done`, and needs no quotes.
                Some(words) if words.chars().count() <= 3 * SHOWN => words.to_owned(),
                Some(_) => super::describe(reply, 4 * SHOWN),
                None => abbreviate(reply),
            },
        },
    }
}

/// Returns the value inside a serialized enum such as `{"number": 1}`, or else the item itself.
fn strip_tag(item: &Value) -> &Value {
    item.as_object()
        .and_then(|tagged| tagged.values().next())
        .unwrap_or(item)
}

/// Describes the response of an object such as a queue, without the tags of its enums: `{"value": {"number": 1}}` is 1.
fn describe_object_answer(answer: &Value) -> String {
    match answer.as_object().and_then(|fields| fields.iter().next()) {
        // A list of data is tagged item by item.
        Some((_, Value::Array(items))) => abbreviate(&items.iter().map(strip_tag).cloned().collect()),
        Some((_, inner @ (Value::Object(_) | Value::String(_)))) => describe_object_answer(inner),
        Some((_, inner)) => abbreviate(inner),
        None => answer.as_str().map_or_else(|| abbreviate(answer), str::to_owned),
    }
}

/// Converts a reply to the checker's form. Returns `None` for an unknown outcome.
pub(crate) fn read_output(reply: &Value) -> Option<Output<history::Value<'_>>> {
    match reply {
        Value::String(done) if done == "done" => Some(Output::Ok),
        Value::Object(fields) => {
            let value = fields.get("value").and_then(|value| value.get("value"));
            let swapped = fields.get("swapped").and_then(|swapped| swapped.get("swapped"));
            let value = value
                .and_then(Value::as_str)
                .map(|text| Output::Value(history::Value::Text(text)));
            value.or_else(|| swapped.and_then(Value::as_bool).map(Output::Done))
        }
        _ => None,
    }
}
