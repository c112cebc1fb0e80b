//! The settings that a scenario may set, and the configuration of a core that follows from them.

use raft_core::{Config, NodeId, Options};
use squall::scenario::SettingValue::{Flag, Number};
use squall::system::Cluster;
use squall_scenario::scenario::{Setting, log};

/// `system.flow_control`. It is on by default, as in `raft-server`.
const FLOW_CONTROL: Setting = Setting::flag(
    "flow_control",
    true,
    "raft-core's options for narrow links are on: a leader paces what it sends, sends again only what was lost, and \
     keeps the entries that a lagging follower needs",
)
.formerly(Flag(false));

/// Those of any replicated log but `codec`, since messages travel as values, and one of the core's own.
pub(crate) const SETTINGS: [Setting; 13] = [
    log::PRE_VOTE,
    log::CHECK_QUORUM,
    log::LEASE,
    log::PRIORITIES,
    log::QUIESCE,
    log::FOLLOWER_READS,
    log::MAX_ENTRIES_PER_APPEND,
    log::MAX_BYTES_PER_APPEND,
    log::MAX_INFLIGHT,
    // The user's state may be large, so a swarm takes no snapshot at every entry and sends none in tiny chunks.
    log::SNAPSHOT_THRESHOLD.drawn(&[Number(0), Number(10), Number(20), Number(50)]),
    log::SNAPSHOT_TAIL,
    log::SNAPSHOT_CHUNK.drawn(&[Number(256), Number(4096)]),
    FLOW_CONTROL,
];

/// Returns the options of a node's core.
pub(crate) fn choose_options(cluster: &Cluster<'_>) -> Options {
    let mut options = Options::default();
    options.pace_replication = cluster.flag(FLOW_CONTROL.name);
    options.keep_entries_for_followers = cluster.flag(FLOW_CONTROL.name);
    options
}

/// Returns the configuration of a node's core, but for its seed. A spare knows no voters.
pub(crate) fn configure(cluster: &Cluster<'_>, node: u16) -> Config {
    let founders = if node < cluster.founders() {
        cluster.founders()
    } else {
        0
    };
    let voters = (0..founders).map(|id| NodeId(id.into())).collect();
    let size = |setting: &Setting| usize::try_from(cluster.number(setting.name)).expect("the setting has a bound");
    let times = &cluster.scenario.cluster;
    let mut config = Config::new(NodeId(node.into()), voters, 0);
    config.election_timeout_min = times.election.min_ns;
    config.election_timeout_max = times.election.max_ns;
    config.heartbeat_interval = times.heartbeat_ns;
    config.pre_vote = cluster.flag(log::PRE_VOTE.name);
    config.check_quorum = cluster.flag(log::CHECK_QUORUM.name);
    config.lease_drift_ppm = cluster.number_or_off(log::LEASE.name).map(|ppm| ppm as u32);
    if cluster.flag(log::PRIORITIES.name) {
        config.priority = Config::MAX_PRIORITY.saturating_sub(u8::try_from(node).unwrap_or(u8::MAX));
    }
    config.quiesce_after = cluster.number_or_off(log::QUIESCE.name);
    config.max_entries_per_append = size(&log::MAX_ENTRIES_PER_APPEND);
    config.max_bytes_per_append = size(&log::MAX_BYTES_PER_APPEND);
    config.max_inflight = size(&log::MAX_INFLIGHT);
    config.snapshot_threshold = Some(cluster.number(log::SNAPSHOT_THRESHOLD.name)).filter(|entries| *entries > 0);
    config.snapshot_tail = cluster.number(log::SNAPSHOT_TAIL.name);
    config.snapshot_chunk_bytes = size(&log::SNAPSHOT_CHUNK);
    config
}
