//! What a node says of itself when it is asked for its status. It needs no leader for that.

use raft_core::{Index, NodeId, Role, Term};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

/// It has lists in the place of maps, because serde reads no numeric keys within an untagged enum.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) id: NodeId,
    pub(crate) cluster: String,
    pub(crate) version: String,
    pub(crate) role: Role,
    pub(crate) term: Term,
    pub(crate) last_index: Index,
    pub(crate) commit: Index,
    pub(crate) applied: Index,
    /// What keeps it from voting, following or compacting its log.
    pub(crate) problem: Option<String>,
    pub(crate) voters: Vec<NodeId>,
    pub(crate) learners: Vec<NodeId>,
    /// Where the nodes listen that it has met.
    pub(crate) addresses: Vec<(NodeId, SocketAddr)>,
    /// On a leader, the last entry that each other member has acknowledged.
    pub(crate) acknowledged: Vec<(NodeId, Index)>,
}
