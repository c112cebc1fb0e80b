//! The one refusal after which a client should try again.
//!
//! A refusal travels as a sentence, and released clients accept no other form. So the beginning of this one is a part
//! of the protocol. Only this module writes and reads it.

use raft_core::NodeId;
use std::fmt;
use std::io::{Error, ErrorKind};

const BEGINNING: &str = "this node has no address of ";

/// The leader cannot reach a new member, since that has not told its address yet.
#[derive(Debug)]
pub(crate) struct UnknownAddress(String);

impl UnknownAddress {
    pub(crate) fn of(node: NodeId) -> Self {
        Self(format!(
            "{BEGINNING}{node}: start {node} with all addresses, and try again"
        ))
    }

    /// Returns whether an error from [`decode`] is this refusal.
    pub(crate) fn has_caused(error: &Error) -> bool {
        matches!(error.get_ref(), Some(cause) if cause.is::<Self>())
    }
}

impl fmt::Display for UnknownAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for UnknownAddress {}

/// Turns the sentence with which a server has refused a request into the client's error.
pub(crate) fn decode(why: String) -> Error {
    if why.starts_with(BEGINNING) {
        return Error::new(ErrorKind::InvalidInput, UnknownAddress(why));
    }
    Error::new(ErrorKind::InvalidInput, why)
}
