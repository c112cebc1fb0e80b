//! Finds the mistakes in a driven client's reply that the checker would take for those of the servers.
//!
//! A Maelstrom node may leave out an empty value, and is itself what is tested. A client is held to more.

use serde_json::Value;

/// Returns whether a line of JSON is meant as a reply.
pub(crate) fn is_reply(message: &Value) -> bool {
    let is_ok = |kind: &Value| kind.as_str().is_some_and(|kind| kind.ends_with("_ok"));
    let body = &message["body"];
    let is_numbered = !body["in_reply_to"].is_null() || !message["in_reply_to"].is_null();
    is_numbered || is_ok(&message["type"]) || is_ok(&body["type"]) || body["type"] == "error" && !body["code"].is_null()
}

/// Says what is wrong with a reply to the request `awaited`.
pub(crate) fn find_mistake(message: &Value, awaited: Option<u64>) -> Option<&'static str> {
    let body = &message["body"];
    let has = |field| body.get(field).is_some();
    Some(if !body.is_object() {
        "must wrap its reply, as in {\"body\": {…}}"
    } else if awaited.is_none() || body["in_reply_to"].as_u64() != awaited {
        "must answer each request once, with its `msg_id` as `in_reply_to`"
    } else if body["type"] == "error" && !body["code"].is_u64() {
        "must give an error a number as its `code`"
    } else if body["type"] == "read_ok" && !has("value") && !has("messages") {
        "must give a `read_ok` its `value`, even if that is null or empty"
    } else if has_quoted_number(&body["value"])
        || has_quoted_number(&body["messages"])
        || has_quoted_number(&body["txn"])
    {
        "must return numbers as numbers, and not as strings"
    } else {
        return None;
    })
}

fn has_quoted_number(value: &Value) -> bool {
    match value {
        Value::String(text) => text.parse::<i64>().is_ok(),
        Value::Array(items) => items.iter().any(has_quoted_number),
        _ => false,
    }
}
