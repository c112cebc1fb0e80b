//! What is checked of every machine, beside its clients' history and the properties of its log.
//!
//! [`audit`] looks at one replica between two entries: at its snapshot, and at the user's invariants. [`agreement`]
//! compares replicas. Both look less often as the state grows, so that their cost for each entry stays bounded.
//! [`encoding`] looks at each request and reply.

pub(crate) mod agreement;
pub(crate) mod audit;
mod difference;
pub(crate) mod encoding;
mod printed;
mod show;

pub(crate) use show::show;

use crate::machine::Simulated;
use raft_core::Entry;
use raft_core::replica::decode_command;

/// Names an entry with its command, as in "entry 7 (Restock(3))".
pub(crate) fn name_entry<M: Simulated>(entry: &Entry) -> String {
    match decode_command::<M>(entry) {
        Ok(Some((_, _, command))) => format!("entry {} ({})", entry.index, show(&command)),
        _ => format!("entry {}", entry.index),
    }
}
