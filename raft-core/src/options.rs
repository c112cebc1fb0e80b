//! Behaviour that a node is correct without, but quicker or thriftier with.

use crate::raft::Raft;

/// Optional behaviour of one node, for [`Raft::with_options`]. Nodes of one cluster need not agree on it.
///
/// The default is [`Options::recommended`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Options {
    /// A leader tells its followers of a commit at once. Otherwise they learn of it with the next entries or heartbeat.
    /// On a lightly loaded cluster this costs one more message and reply for each write and follower.
    pub announce_commits: bool,
    /// A leader sends chunks of a snapshot again only if the transfer has stopped and the follower still answers.
    /// Otherwise it sends a full window of chunks for each reply that another has overtaken, and to a dead follower at
    /// every third heartbeat.
    pub resend_chunks_sparingly: bool,
    /// A follower whose log holds a snapshot's last entry applies its own entries. Otherwise it receives the whole
    /// snapshot and restores it.
    pub skip_matching_snapshots: bool,
    /// A leader whose log removes it from the voters refuses proposals, and tells a voter to take over once that is
    /// committed. Otherwise the cluster has no leader for an election timeout.
    pub hand_over_on_removal: bool,
    /// A leader measures each follower's link, and sends no more at a time than it carries, within the limits of
    /// [`Config`](crate::Config). It sends entries or chunks again only when a reply shows that they were lost.
    /// Otherwise it does so after three heartbeat intervals, and on a narrow link the copies crowd out all else.
    pub pace_replication: bool,
    /// A leader does not compact the entries that a lagging follower needs next, or after the snapshot that it is
    /// receiving. It keeps at most the size of its snapshot plus 64 KiB for that, until its next snapshot. Otherwise
    /// a follower needs one snapshot after another if more than `snapshot_tail` is written while it receives one.
    pub keep_entries_for_followers: bool,
}

impl Options {
    /// Returns the options that suit most clusters: all of them.
    #[must_use]
    pub const fn recommended() -> Self {
        Self {
            announce_commits: true,
            resend_chunks_sparingly: true,
            skip_matching_snapshots: true,
            hand_over_on_removal: true,
            pace_replication: true,
            keep_entries_for_followers: true,
        }
    }

    /// Returns every option turned off. A follower behind a narrow link may then never catch up under load.
    #[must_use]
    pub const fn none() -> Self {
        Self {
            announce_commits: false,
            resend_chunks_sparingly: false,
            skip_matching_snapshots: false,
            hand_over_on_removal: false,
            pace_replication: false,
            keep_entries_for_followers: false,
        }
    }
}

impl Default for Options {
    fn default() -> Self {
        Self::recommended()
    }
}

impl Raft {
    /// Sets the optional behaviour of a node that was just restored.
    #[must_use]
    pub fn with_options(mut self, options: Options) -> Self {
        self.server.options = options;
        self
    }

    /// The optional behaviour of this node.
    #[must_use]
    pub fn options(&self) -> Options {
        self.server.options
    }
}
