//! What a run may vary: the settings, the planted bugs, and the configuration that follows from them.

use crate::node::ServerConfig;
use openraft::{Config, SnapshotPolicy};
use squall::kit::{self, Options};
use squall::prelude::*;
use squall::scenario::log;

kit::settings! {
    pub(crate) struct Settings {
        pre_vote: flag = log::PRE_VOTE;
        max_entries_per_append: count = log::MAX_ENTRIES_PER_APPEND;
        max_inflight: count = log::MAX_INFLIGHT;
        snapshot_tail: count = log::SNAPSHOT_TAIL;
        snapshot_every: count = kit::SNAPSHOT_EVERY, drawn [0, 1, 5, 50];
        /// how a leader confirms that it may serve a read
        reads: word(&["index", "lease"]);
        /// a leader that restarts leads on without an election, as is the library's default
        restores_leader: flag(false);
        /// a leader that hears from no quorum pauses its heartbeats, so that its followers may elect another
        pauses_without_quorum: flag(true);
        /// entries are replicated as soon as each `append` returns
        broadcasts_early: flag(false), drawn [false, true];
        /// the commit index is written, which is optional
        saves_committed: flag(true), drawn [false, true];
        /// a conflicting log is cut at a snapshot's last entry before the library sees the snapshot
        probes_before_snapshot: flag(true);
        /// a leader restarts if it has no successor four election timeouts after a transfer
        ends_failed_transfers: flag(true);
    }
}

squall::planted_bugs! {
    /// A mistake in embedding this library in particular. The usual ones are the kit's.
    pub enum Mutant {
        FlushedBeforeSync = "flushed-before-sync", "the callback of `append` is called before the sync", breaks "committed-durable";
        VoteNotSynced = "vote-not-synced", "`save_vote` returns without a sync", breaks "one-durable-vote";
        VoteForgotten = "vote-forgotten", "the vote is kept in memory only", breaks "monotonic-term";
        TruncationNotWritten = "truncation-not-written", "truncated entries stay on disk until they are overwritten", breaks "panic";
        SnapshotNotWritten = "snapshot-not-written", "snapshots are kept in memory only, while the log is purged", breaks "index-order";
        SnapshotWithoutMembers = "snapshot-without-members", "a snapshot omits the membership", breaks "state-determinism";
        TimeoutAsSuccess = "timeout-as-success", "an append that gets no response counts as delivered", breaks "committed-durable";
    }
}

pub(crate) fn config(cluster: &Cluster<'_>) -> ServerConfig {
    let (kit, settings) = (Options::of(cluster), Settings::of(cluster));
    // The library counts whole milliseconds, and each of these must be above the one before.
    let heartbeat_interval = kit.heartbeat.0 / 1_000_000;
    let election_timeout_min = (kit.election_min.0 / 1_000_000).max(heartbeat_interval + 1);
    let election_timeout_max = (kit.election_max.0 / 1_000_000).max(election_timeout_min + 1);
    let raft = Config {
        heartbeat_interval,
        election_timeout_min,
        election_timeout_max,
        install_snapshot_timeout: election_timeout_max,
        max_payload_entries: settings.max_entries_per_append,
        snapshot_policy: match settings.snapshot_every {
            0 => SnapshotPolicy::Never,
            entries => SnapshotPolicy::LogsSinceLast(entries),
        },
        max_in_snapshot_log_to_keep: settings.snapshot_tail,
        enable_pre_vote: Some(settings.pre_vote),
        enable_leader_restore: Some(settings.restores_leader),
        quorum_loss_probe_interval: settings.pauses_without_quorum.then_some(2 * election_timeout_max),
        broadcast_submitted_on_append: Some(settings.broadcasts_early),
        ..Config::default()
    };
    ServerConfig {
        raft: raft.validate().expect("the settings have the library's bounds").into(),
        kit,
        settings,
        mutant: Mutant::of(cluster),
    }
}
