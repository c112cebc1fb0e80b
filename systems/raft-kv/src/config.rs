//! A server's boot settings, and how upgrades change them.

use super::bugs::Mutation;
use raft_core::{Config, Options};
use squall_scenario::scenario::{Flip, Flips};

/// The encoding of messages between nodes: `cluster.codec`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Codec {
    /// Messages travel as values, and are only encoded in order to be corrupted.
    Off,
    /// Every message is encoded and decoded.
    Plain,
    /// Like `Plain`, with LZ4 compression.
    Lz4,
}

impl Codec {
    pub(super) fn named(word: &str) -> Self {
        match word {
            "plain" => Self::Plain,
            "lz4" => Self::Lz4,
            _ => Self::Off,
        }
    }
}

/// How a node drives its core: `system.driver`. The two ways together use all of the core's interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Driving {
    /// Outputs are fetched all at once, and a snapshot is ready in the event that asks for it.
    Inline,
    /// Outputs are fetched one by one, and a snapshot takes as long as applying a batch.
    Background,
}

/// The settings that a node boots with.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The settings of the core; its seed is drawn at each boot.
    pub raft: Config,
    /// The encoding of messages between nodes.
    pub codec: Codec,
    /// How the core is driven.
    pub driving: Driving,
    /// The settings that are flipped in odd-numbered versions, if any.
    pub flips: Option<Flips>,
    /// Whether reads are served on every node, or on the leader only.
    pub follower_reads: bool,
    /// Whether every restart assumes that the disk may have lost synced data.
    pub distrust: bool,
    /// The number of entries after which an unused session expires, if it does.
    pub session_lifetime: Option<u64>,
    /// Whether the node reports observations to the checkers.
    pub observe: bool,
    /// Whether each input of the core is checked against its contract.
    pub contract: bool,
    /// The optional behaviour of the core.
    pub(super) options: Options,
    /// Whether the node takes every liberty that the core's contract leaves.
    pub(super) liberties: bool,
    /// The planted bug that is switched on.
    pub(super) bug: Option<Mutation>,
}

impl NodeConfig {
    /// Returns the settings for `version`: as configured, with `flips` applied in odd-numbered versions.
    pub(super) fn in_version(&self, version: u32) -> (Config, Codec) {
        let (mut raft, mut codec) = (self.raft.clone(), self.codec);
        let has = |flip| version % 2 == 1 && self.flips.is_some_and(|flips| flips.has(flip));
        if has(Flip::PreVote) {
            raft.pre_vote = !raft.pre_vote;
        }
        if has(Flip::CheckQuorum) {
            raft.check_quorum = !raft.check_quorum;
        }
        if has(Flip::Batches) {
            let (entries, bytes) = if raft.max_entries_per_append > 1 {
                (1, 256)
            } else {
                (64, 64 << 10)
            };
            (raft.max_entries_per_append, raft.max_bytes_per_append) = (entries, bytes);
        }
        if has(Flip::Window) {
            raft.max_inflight = if raft.max_inflight > 1 { 1 } else { 16 };
        }
        if has(Flip::Compression) {
            codec = if codec == Codec::Lz4 { Codec::Plain } else { Codec::Lz4 };
        }
        (raft, codec)
    }
}
