//! What a scenario may set, and the library's configuration that follows from it.

use crate::mutants::Mutant;
use crate::node::ServerConfig;
use openraft::{Config, ReadPolicy, SnapshotPolicy};
use squall::prelude::SettingValue::{Flag, Number};
use squall::prelude::*;
use squall::scenario::log;

pub(crate) const SETTINGS: [Setting; 12] = [
    log::PRE_VOTE,
    log::MAX_ENTRIES_PER_APPEND,
    log::MAX_INFLIGHT,
    log::SNAPSHOT_TAIL,
    Setting::count(
        "snapshot_every",
        50,
        (0, 1_000_000),
        "entries between snapshots; 0: never",
    )
    .drawn(&[Number(0), Number(1), Number(5), Number(50)]),
    Setting::word(
        "reads",
        &["index", "lease"],
        "how a leader confirms that it may serve a read",
    ),
    Setting::flag(
        "restores_leader",
        false,
        "a leader that restarts leads on without an election, as is the library's default",
    ),
    Setting::flag(
        "pauses_without_quorum",
        true,
        "a leader that hears from no quorum pauses its heartbeats, so that its followers may elect another",
    ),
    Setting::flag(
        "broadcasts_early",
        false,
        "entries are replicated as soon as each `append` returns",
    )
    .drawn(&[Flag(false), Flag(true)]),
    Setting::flag(
        "saves_committed",
        true,
        "the commit index is written, which is optional",
    )
    .drawn(&[Flag(false), Flag(true)]),
    Setting::flag(
        "probes_before_snapshot",
        true,
        "a conflicting log is cut at a snapshot's last entry before the library sees the snapshot",
    ),
    Setting::flag(
        "ends_failed_transfers",
        true,
        "a leader restarts if it has no successor four election timeouts after a transfer",
    ),
];

pub(crate) fn config(cluster: &Cluster<'_>, node: NodeId) -> ServerConfig {
    let times = &cluster.scenario.cluster;
    // The library counts whole milliseconds, and each of these must be above the one before.
    let heartbeat_interval = times.heartbeat_ns / 1_000_000;
    let election_timeout_min = (times.election.min_ns / 1_000_000).max(heartbeat_interval + 1);
    let election_timeout_max = (times.election.max_ns / 1_000_000).max(election_timeout_min + 1);
    let raft = Config {
        heartbeat_interval,
        election_timeout_min,
        election_timeout_max,
        install_snapshot_timeout: election_timeout_max,
        max_payload_entries: cluster.number("max_entries_per_append"),
        snapshot_policy: match cluster.number("snapshot_every") {
            0 => SnapshotPolicy::Never,
            entries => SnapshotPolicy::LogsSinceLast(entries),
        },
        max_in_snapshot_log_to_keep: cluster.number("snapshot_tail"),
        enable_pre_vote: Some(cluster.flag("pre_vote")),
        enable_leader_restore: Some(cluster.flag("restores_leader")),
        quorum_loss_probe_interval: cluster
            .flag("pauses_without_quorum")
            .then_some(2 * election_timeout_max),
        broadcast_submitted_on_append: Some(cluster.flag("broadcasts_early")),
        ..Config::default()
    };
    ServerConfig {
        raft: raft.validate().expect("the settings have the library's bounds").into(),
        founds: (node.0 == 0).then(|| (0..cluster.founders()).collect()),
        reads: match cluster.word("reads") {
            "lease" => ReadPolicy::LeaseRead,
            _ => ReadPolicy::ReadIndex,
        },
        max_inflight: cluster.number("max_inflight") as usize,
        saves_committed: cluster.flag("saves_committed"),
        probes_before_snapshot: cluster.flag("probes_before_snapshot"),
        ends_failed_transfers: cluster.flag("ends_failed_transfers"),
        mutant: Mutant::of(cluster),
    }
}
