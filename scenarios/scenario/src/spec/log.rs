//! The `[cluster]` settings common to leader-based replicated logs. Any such system can adopt them.
//!
//! A system lists the ones it supports in `System::settings`. These are the only settings that the engine knows by
//! name, because they constrain each other both in swarm draws (`swarm/masks.rs`) and in validation
//! (`text/feasible.rs`).
//!
//! For example, a lease needs check-quorum, removing members needs pre-vote or check-quorum, and elections take longer
//! with pre-vote and priorities.

use crate::spec::known::KnownNames;
use crate::spec::scenario::Scenario;
use crate::spec::setting::{Setting, SettingValue};
use crate::spec::settings::{NodeOverrides, Settings, values_on_all_nodes};
use crate::syntax::units::{KIB, MIB, MILLISECOND, MINUTE, WHOLE};

const BOTH: &[SettingValue] = &[SettingValue::Flag(false), SettingValue::Flag(true)];

/// The name under which a system may declare the situation that a node discarded entries that its snapshot covers.
/// The swarm classes `fresh-write` and `tail-rot` aim faults at it.
pub const COMPACTED: &str = "log-compacted";

/// Whether a node holds a pre-vote before incrementing its term (Raft thesis, section 9.6).
pub const PRE_VOTE: Setting = Setting::flag(
    "pre_vote",
    true,
    "a node asks the others whether it could win before it raises its term and campaigns (Raft thesis, section 9.6)",
)
.in_cluster(6)
.drawn(BOTH);

/// Whether a leader steps down when it stops hearing from a quorum (Raft thesis, sections 6.2 and 4.2.3).
pub const CHECK_QUORUM: Setting = Setting::flag(
    "check_quorum",
    true,
    "a leader that hears from no quorum for an election timeout steps down, and voters that hear from a leader ignore candidates \
     (Raft thesis, sections 6.2 and 4.2.3)",
)
.in_cluster(11)
.drawn(BOTH);

/// The bound on clock drift under which a leader serves reads from a lease (Raft thesis, section 6.4.1).
pub const LEASE: Setting = Setting::ratio_or_off(
    "lease",
    (0, WHOLE / 2),
    "a leader serves reads from a lease, given that no two clocks differ in rate by more than this; off: a quorum confirms each \
     read (Raft thesis, section 6.4.1)",
)
.in_cluster(12);

/// Whether n0 is preferred as the leader, n1 next, and so on.
pub const PRIORITIES: Setting = Setting::flag(
    "priorities",
    false,
    "node 0 is preferred as the leader, node 1 next, and so on",
)
.in_cluster(13)
.drawn(BOTH);

/// The idle time after which a group quiesces.
pub const QUIESCE: Setting = Setting::duration_or_off(
    "quiesce",
    (MILLISECOND, 10 * MINUTE),
    "after being idle for this long, a group stops heartbeats and elections until something happens",
)
.in_cluster(14)
.drawn(&[
    SettingValue::Off,
    SettingValue::Off,
    SettingValue::Number(300 * MILLISECOND),
    SettingValue::Number(1_000 * MILLISECOND),
]);

/// Whether every node serves reads, or the leader alone.
pub const FOLLOWER_READS: Setting = Setting::flag(
    "follower_reads",
    false,
    "clients send reads to any node rather than to the leader",
)
.in_cluster(15)
.drawn(BOTH);

/// The maximum number of entries per message.
pub const MAX_ENTRIES_PER_APPEND: Setting = Setting::count(
    "max_entries_per_append",
    64,
    (1, 65_536),
    "maximum entries per message from a leader to a follower",
)
.in_cluster(7)
.drawn(&[
    SettingValue::Number(1),
    SettingValue::Number(1),
    SettingValue::Number(4),
    SettingValue::Number(64),
]);

/// The maximum size of the entries in one message, in bytes. A single entry may exceed it.
pub const MAX_BYTES_PER_APPEND: Setting = Setting::size(
    "max_bytes_per_append",
    64 * KIB,
    (64, 16 * MIB),
    "maximum bytes of entries per message from a leader to a follower; a larger entry is sent alone",
)
.in_cluster(8)
.drawn(&[
    SettingValue::Number(256),
    SettingValue::Number(4 * KIB),
    SettingValue::Number(64 * KIB),
]);

/// The maximum number of unacknowledged appends per follower.
pub const MAX_INFLIGHT: Setting = Setting::count(
    "max_inflight",
    16,
    (1, 4_096),
    "maximum unacknowledged appends per follower",
)
.in_cluster(9)
.drawn(&[
    SettingValue::Number(1),
    SettingValue::Number(1),
    SettingValue::Number(2),
    SettingValue::Number(16),
]);

/// The number of applied entries after which a node takes a snapshot; 0 disables snapshots.
pub const SNAPSHOT_THRESHOLD: Setting = Setting::count(
    "snapshot_threshold",
    0,
    (0, 1_000_000),
    "a node takes a snapshot after this many applied entries; 0 means never",
)
.in_cluster(16)
.drawn(&[
    SettingValue::Number(0),
    SettingValue::Number(1),
    SettingValue::Number(10),
    SettingValue::Number(50),
]);

/// How many entries before a snapshot are kept.
pub const SNAPSHOT_TAIL: Setting = Setting::count(
    "snapshot_tail",
    16,
    (0, 1_000_000),
    "number of entries to keep before a snapshot, for followers that are a little behind",
)
.in_cluster(17)
.drawn(&[
    SettingValue::Number(0),
    SettingValue::Number(2),
    SettingValue::Number(16),
]);

/// The maximum number of snapshot bytes per message.
pub const SNAPSHOT_CHUNK: Setting = Setting::size(
    "snapshot_chunk",
    4 * KIB,
    (16, MIB),
    "maximum snapshot bytes per message",
)
.in_cluster(18)
.drawn(&[
    SettingValue::Number(64),
    SettingValue::Number(256),
    SettingValue::Number(4 * KIB),
]);

/// The encoding of messages between nodes.
pub const CODEC: Setting = Setting::word(
    "codec",
    &["off", "plain", "lz4"],
    "messages between nodes are encoded by the sender and decoded by the receiver; lz4 also compresses them; off: only those \
     corrupted in transit are encoded",
)
.in_cluster(19);

/// Every setting in this module.
pub const ALL: &[Setting] = &[
    PRE_VOTE,
    CHECK_QUORUM,
    LEASE,
    PRIORITIES,
    QUIESCE,
    FOLLOWER_READS,
    MAX_ENTRIES_PER_APPEND,
    MAX_BYTES_PER_APPEND,
    MAX_INFLIGHT,
    SNAPSHOT_THRESHOLD,
    SNAPSHOT_TAIL,
    SNAPSHOT_CHUNK,
    CODEC,
];

/// The settings that are validated against each other or against other parts of a scenario. If they are lists, every
/// combination is checked.
pub(crate) const RELATED: [&str; 4] = [PRE_VOTE.name, CHECK_QUORUM.name, LEASE.name, PRIORITIES.name];

/// A summary of the log settings that other parts of a scenario depend on. Settings that the system lacks take their
/// defaults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogRules {
    /// Whether all nodes have [`PRE_VOTE`] on.
    pub pre_vote: bool,
    /// Whether any node has [`PRE_VOTE`] on.
    pub some_pre_vote: bool,
    /// Whether all nodes have [`CHECK_QUORUM`] on.
    pub check_quorum: bool,
    /// Whether any node may serve reads from a [`LEASE`].
    pub lease: bool,
    /// Whether any node has [`PRIORITIES`] on.
    pub priorities: bool,
}

impl LogRules {
    #[inline]
    pub(crate) fn of(known: &KnownNames, settings: &Settings, apart: &[NodeOverrides]) -> Self {
        let values = |setting| values_on_all_nodes(setting, known, settings, apart);
        let is_on = |value| value == SettingValue::Flag(true);
        Self {
            pre_vote: values(&PRE_VOTE).all(is_on),
            some_pre_vote: values(&PRE_VOTE).any(is_on),
            check_quorum: values(&CHECK_QUORUM).all(is_on),
            lease: values(&LEASE).any(|lease| lease != SettingValue::Off),
            priorities: values(&PRIORITIES).any(is_on),
        }
    }
}

impl Scenario {
    /// Summarizes the log settings that other parts of the scenario depend on.
    #[inline]
    pub fn log_rules(&self) -> LogRules {
        LogRules::of(&self.known, &self.settings, &self.apart)
    }
}
