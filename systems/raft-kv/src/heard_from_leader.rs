//! Identifies the messages through which a node hears from leaders and candidates. The checkers decide how the node may
//! react.

use super::members::node_index;
use checker::properties::Observation;
use raft_core::{Body, Message, Raft};

/// Returns the observation for the core receiving `message` next, at `clock`. A node whose storage has failed hears
/// nothing.
pub(super) fn heard(message: &Message, raft: &Raft, clock: u64) -> Option<Observation<'static>> {
    let term = message.term;
    match message.body {
        _ if raft.has_failed() => None,
        Body::AppendEntries { .. } | Body::InstallSnapshot { .. } if term >= raft.term() => {
            Some(Observation::LeaderHeard { term, clock })
        }
        Body::RequestVote { transfer: false, .. } if term > raft.term() => Some(Observation::VoteAsked { term, clock }),
        Body::PreVoteReply { granted: true } => {
            let from = node_index(message.from);
            Some(Observation::PreVoteReceived { term, from })
        }
        _ => None,
    }
}
