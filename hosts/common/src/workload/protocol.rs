//! The parts of Maelstrom's protocol that both the nodes' side and the clients' side need.

use serde_json::Value;

/// The error code for a request of an unknown type.
pub const NOT_SUPPORTED: u64 = 10;
/// The error code for a request that lacks a field or has a wrong one.
pub const MALFORMED: u64 = 12;
/// The error code for a request that may or may not have had an effect.
pub const CRASH: u64 = 13;
/// The error code for a request that has had no effect.
pub const ABORT: u64 = 14;
/// The error code for a missing key.
pub const KEY_DOES_NOT_EXIST: u64 = 20;
/// The error code for a compare-and-set that has found another value.
pub const PRECONDITION_FAILED: u64 = 22;

/// Returns whether a request has certainly had no effect after an error of this code. Any other leaves that open.
pub(super) fn is_definite(code: u64) -> bool {
    matches!(code, 1 | 10 | 11 | 12 | 14 | 20 | 21 | 22 | 30)
}

/// Adds the `name` that Maelstrom gives to an error's code, for the trace. Any other body stays as it is.
pub fn name_error(body: &mut Value) {
    if body["type"] != "error" || body.get("name").is_some() {
        return;
    }
    let name = match body["code"].as_u64() {
        Some(0) => "timeout",
        Some(1) => "node-not-found",
        Some(NOT_SUPPORTED) => "not-supported",
        Some(11) => "temporarily-unavailable",
        Some(MALFORMED) => "malformed-request",
        Some(CRASH) => "crash",
        Some(ABORT) => "abort",
        Some(KEY_DOES_NOT_EXIST) => "key-does-not-exist",
        Some(21) => "key-already-exists",
        Some(PRECONDITION_FAILED) => "precondition-failed",
        Some(30) => "txn-conflict",
        _ => return,
    };
    body["name"] = name.into();
}

/// Returns whether the body of a reply has a result. That a key is missing or has another value is one.
pub fn is_result(body: &Value) -> bool {
    body["type"] != "error" || matches!(body["code"].as_u64(), Some(KEY_DOES_NOT_EXIST | PRECONDITION_FAILED))
}

/// Removes the numbers that pair a request with its reply.
pub fn strip_numbers(body: &mut Value) {
    if let Some(fields) = body.as_object_mut() {
        fields.retain(|name, _| name != "msg_id" && name != "in_reply_to");
    }
}

/// Returns a round number that is above that of every client.
pub fn round_up_clients(clients: u16) -> u16 {
    if clients <= 100 { 100 } else { 1000 }
}
