//! The types that the library is instantiated with.

use crate::runtime::Runtime;
use openraft::alias;
use serde::{Deserialize, Serialize};
use squall::prelude::*;
use std::fmt;

openraft::declare_raft_types!(
    /// All else is the library's default, including leader IDs that allow several leaders in one term.
    pub Types: D = Proposal, R = Option<Reply>, NodeId = u16, Node = openraft::EmptyNode, AsyncRuntime = Runtime
);

pub(crate) type Raft = openraft::Raft<Types, crate::host::Host>;
pub(crate) type Entry = alias::EntryOf<Types>;
pub(crate) type LogId = alias::LogIdOf<Types>;
pub(crate) type Vote = alias::VoteOf<Types>;
pub(crate) type Membership = openraft::Membership<u16, openraft::EmptyNode>;
pub(crate) type Snapshot = alias::SnapshotOf<Types, crate::machine::State>;

/// A command, which the library needs to be able to display.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Proposal(pub Command);

impl fmt::Display for Proposal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}
