//! The replies that Maelstrom's clients reject although their meaning is plain. Its schemas are closed: each field that
//! they name must be there, and no other.

use serde_json::value::RawValue;
use squall_base::plain;
use squall_hosting::workload::Service;
use std::collections::BTreeMap;

/// Returns what Maelstrom objects to in the `body` of a reply of this `kind`, such as "lacks the field `id`".
pub(crate) fn find_objection(service: Service, kind: &str, body: &str) -> Option<String> {
    let result_field = match kind {
        "echo_ok" => Some("echo"),
        "generate_ok" => Some("id"),
        "read_ok" if service == Service::Broadcast => Some("messages"),
        "read_ok" => Some("value"),
        "txn_ok" => Some("txn"),
        "send_ok" => Some("offset"),
        "poll_ok" => Some("msgs"),
        "list_committed_offsets_ok" => Some("offsets"),
        "topology_ok" | "broadcast_ok" | "add_ok" | "write_ok" | "cas_ok" | "commit_offsets_ok" => None,
        // Neither `init_ok` nor an error has a schema.
        _ => return None,
    };
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(body).ok()?;
    for (name, value) in &fields {
        match name.as_str() {
            // Any reply may have these.
            "type" | "in_reply_to" => {}
            "msg_id" if value.get().parse::<i128>().is_ok() => {}
            "msg_id" => return Some("has a `msg_id` that is no integer".to_owned()),
            other if Some(other) != result_field => {
                let name = plain::shorten(other, 40);
                return Some(format!("has the spare field `{name}`"));
            }
            // Null passes for an empty list, but not for an empty object.
            "msgs" | "offsets" if value.get() == "null" => return Some(format!("has null in `{name}`, and not {{}}")),
            // This is the result's field.
            _ => {}
        }
    }
    let missing = result_field.filter(|name| !fields.contains_key(*name))?;
    Some(format!("lacks the field `{missing}`"))
}
