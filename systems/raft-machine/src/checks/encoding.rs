//! Checks that a command, a query or a reply comes back unchanged from [`Machine::encode`](raft_core::Machine::encode),
//! as it must between a real client and a server.
//!
//! Linearizability cannot tell: the model gets the same changed command as the replicas.

use super::difference::{describe, is_printed_alike, is_same};
use super::show::show;
use crate::machine::{Plain, Request, Simulated};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) const ENCODING_COMPLETE: &str = "encoding-complete";

const CAUSES: &str = "Is the field `#[serde(skip)]`, left out where its default is another value, or rounded? The \
    default encoding also reads `Some(None)` and `Some(())` as `None`, so use an enum for those. If the field is only \
    a cache, leave it out of `PartialEq`";

/// Says how a request that a client has just drawn changes when it is encoded, if it does.
pub(crate) fn check_request<M: Simulated>(request: &Request<M>) -> Option<String> {
    match request {
        // A command that does not decode at all is refused by the replica, which ends the run with its own words.
        Request::Command(command) => find_change::<M, _>("command", command).unwrap_or_default(),
        Request::Query(query) => check::<M, _>("query", query),
    }
}

/// The same for a reply that a node is about to send.
pub(crate) fn check_reply<M: Simulated>(reply: &M::Reply) -> Option<String> {
    check::<M, _>("reply", reply)
}

fn check<M: Simulated, T: Plain + Serialize + DeserializeOwned>(noun: &str, value: &T) -> Option<String> {
    find_change::<M, _>(noun, value).unwrap_or_else(|why| {
        let value = show(value);
        Some(format!("the {noun} {value} has no encoding that decodes: {why}"))
    })
}

/// Returns a sentence that names the changed fields, `None` if there are none, or the error of the user's encoding.
fn find_change<M: Simulated, T>(noun: &str, value: &T) -> Result<Option<String>, String>
where
    T: Plain + Serialize + DeserializeOwned,
{
    let bytes = M::encode(value)?;
    let decoded: T = M::decode(&bytes)?;
    if is_same(value, &decoded) {
        return Ok(None);
    }
    // A `PartialEq` that compares addresses, as `Arc::ptr_eq` does, even tells two decodings of the same bytes apart.
    // It says nothing about the encoding, so only `Debug` is left.
    if decoded != M::decode(&bytes)? && is_printed_alike(value, &decoded) {
        return Ok(None);
    }
    Ok(Some(format!(
        "the {noun} {} changes when it is encoded: {}. {CAUSES}",
        show(value),
        describe((value, "before encoding"), (&decoded, "after decoding")),
    )))
}
