//! The shape that each request asks of its reply.

use super::{Service, list_items};
use serde_json::Value;

/// Returns what a response lacks in order to answer the request, if anything.
pub(super) fn find_lack(service: Service, request: &Value, response: &Value) -> Option<String> {
    let asked = request["type"].as_str().unwrap_or_default();
    if response["type"] != format!("{asked}_ok") {
        return Some(format!("the type `{asked}_ok` or `error`"));
    }

    let (fits, lack) = match (asked, service) {
        ("generate", _) => (!response["id"].is_null(), "an `id`"),
        ("read", Service::Broadcast) => (is_list(&response["messages"]), "a list in `messages`"),
        ("read", Service::GSet) => (is_list(&response["value"]), "a list in `value`"),
        ("read", Service::GCounter | Service::PnCounter) => (response["value"].is_i64(), "an integer in `value`"),
        ("send", _) => (is_offset(&response["offset"]), "a whole number in `offset`"),
        ("poll", _) => (
            is_map_of(&response["msgs"], is_log),
            "`msgs` with a list of [offset, message] for each key",
        ),
        ("list_committed_offsets", _) => (
            is_map_of(&response["offsets"], Value::is_i64),
            "`offsets` with an integer for each key",
        ),
        ("txn", _) => {
            let asked_steps = list_items(&request["txn"]);
            let done_steps = list_items(&response["txn"]);
            let fits = asked_steps.len() == done_steps.len()
                && asked_steps
                    .iter()
                    .zip(done_steps)
                    .all(|(step, done)| answers_step(service, step, done));
            (fits, "the same steps in `txn`, with the reads filled in")
        }
        // For any other request, the right type is enough.
        _ => return None,
    };
    (!fits).then(|| lack.to_owned())
}

/// Go writes an empty list as `null`.
fn is_list(value: &Value) -> bool {
    value.is_array() || value.is_null()
}

fn is_offset(value: &Value) -> bool {
    value.as_u64().is_some_and(|offset| offset < 1 << 62)
}

fn is_map_of(value: &Value, fits: fn(&Value) -> bool) -> bool {
    value.as_object().map_or(value.is_null(), |map| map.values().all(fits))
}

/// Returns whether a value is a list of `[offset, message]`.
fn is_log(log: &Value) -> bool {
    is_list(log)
        && list_items(log)
            .iter()
            .all(|pair| list_items(pair).len() == 2 && is_offset(&pair[0]))
}

/// Returns whether `done` repeats the step `asked` of a transaction, with the result filled in if it is a read.
fn answers_step(service: Service, asked: &Value, done: &Value) -> bool {
    if asked[0] != "r" {
        return asked == done;
    }
    done[0] == "r" && done[1] == asked[1] && (service == Service::TxnRegister || is_list(&done[2]))
}
