//! Describes a program's calls to Maelstrom's services, such as `seq-kv`, and their replies.

use crate::chronicle::Event;
use crate::values;
use serde_json::{Map, Value};

/// The most characters of a request or a reply.
const BODY_MAX: usize = 100;

/// Returns whether an event is the arrival of a service's reply.
pub(crate) fn is_reply_of_service(event: &Event) -> bool {
    event.kind == "reply"
        && event
            .to_own()
            .is_some_and(|own| describe(&own.name, &own.fields).is_some())
}

/// Describes a call or a reply, or returns `None` for any other event of a system's own.
pub(super) fn describe(name: &str, fields: &Map<String, Value>) -> Option<String> {
    let mut body = fields.get("with")?.as_object()?.clone();
    let kind = body.remove("type")?;
    let kind = kind.as_str()?;
    let content = match body.get("value") {
        Some(value) if kind == "read_ok" => values::describe(value, BODY_MAX),
        _ if body.is_empty() => kind.to_owned(),
        _ => format!("{kind} {}", values::describe(&Value::Object(body), BODY_MAX)),
    };
    if name == "call" {
        return Some(format!("asks {}: {content}", fields.get("of")?.as_str()?));
    }
    let service = fields.get("from").filter(|_| name == "reply")?.as_str()?;
    let staleness = match fields.get("holds") {
        Some(latest) => format!(" from an old state (it holds {})", values::describe(latest, BODY_MAX)),
        None => String::new(),
    };
    Some(format!("{service} answers {content}{staleness}"))
}
