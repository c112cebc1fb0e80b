//! The settings that replicated logs with a leader have in common: keys of `[cluster]`, offered to every system that is
//! one.
//!
//! A system says in [`System::settings`](crate::system::System::settings) which of them it has. What a swarm draws of
//! them depends on each other (`swarm/masks.rs`), and so does what the reader refuses (`feasible.rs`,
//! `read_cluster.rs`): that is why the engine knows these by name, and no other setting.

use super::read::{KIB, MIB, MILLISECOND, MINUTE, WHOLE};
use super::setting::{Setting, SettingValue, Settings};
use super::{Apart, Known, Scenario, apart};

const BOTH: &[SettingValue] = &[SettingValue::Flag(false), SettingValue::Flag(true)];

/// Whether a node asks before it raises its term (Raft thesis, section 9.6).
pub const PRE_VOTE: Setting = Setting::flag(
    "pre_vote",
    true,
    "a node asks the others whether it could win before it raises its term and stands for election (Raft thesis, section 9.6)",
)
.in_cluster(6)
.drawn(BOTH);

/// Whether a leader that hears of no quorum steps down (Raft thesis, sections 6.2 and 4.2.3).
pub const CHECK_QUORUM: Setting = Setting::flag(
    "check_quorum",
    true,
    "a leader that hears of no quorum for an election timeout steps down, and voters that hear of a leader ignore candidates \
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

/// Whether node 0 is preferred as the leader, node 1 next, and so on.
pub const PRIORITIES: Setting = Setting::flag(
    "priorities",
    false,
    "node 0 is preferred as the leader, node 1 next, and so on",
)
.in_cluster(13)
.drawn(BOTH);

/// After how long without anything to do a group goes quiet.
pub const QUIESCE: Setting = Setting::duration_or_off(
    "quiesce",
    (MILLISECOND, 10 * MINUTE),
    "after so long without anything to do a group goes quiet, without heartbeats and elections, until something happens",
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

/// Most entries of one message.
pub const MAX_ENTRIES_PER_APPEND: Setting = Setting::count(
    "max_entries_per_append",
    64,
    (1, 65_536),
    "most entries of one message from a leader to a follower",
)
.in_cluster(7)
.drawn(&[
    SettingValue::Number(1),
    SettingValue::Number(1),
    SettingValue::Number(4),
    SettingValue::Number(64),
]);

/// Most bytes of entries in one message; a single entry may be larger.
pub const MAX_BYTES_PER_APPEND: Setting = Setting::size(
    "max_bytes_per_append",
    64 * KIB,
    (64, 16 * MIB),
    "most bytes of entries in one message from a leader to a follower; an entry that is larger goes alone",
)
.in_cluster(8)
.drawn(&[
    SettingValue::Number(256),
    SettingValue::Number(4 * KIB),
    SettingValue::Number(64 * KIB),
]);

/// Most messages with entries to one follower that wait for an answer.
pub const MAX_INFLIGHT: Setting = Setting::count(
    "max_inflight",
    16,
    (1, 4_096),
    "most messages with entries to one follower that wait for an answer",
)
.in_cluster(9)
.drawn(&[
    SettingValue::Number(1),
    SettingValue::Number(1),
    SettingValue::Number(2),
    SettingValue::Number(16),
]);

/// After how many applied entries a node takes a snapshot; 0 is never.
pub const SNAPSHOT_THRESHOLD: Setting = Setting::count(
    "snapshot_threshold",
    0,
    (0, 1_000_000),
    "a node takes a snapshot after so many applied entries; 0 is never",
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
    "so many entries before a snapshot are kept, for followers that are a little behind",
)
.in_cluster(17)
.drawn(&[
    SettingValue::Number(0),
    SettingValue::Number(2),
    SettingValue::Number(16),
]);

/// Most bytes of a snapshot in one message.
pub const SNAPSHOT_CHUNK: Setting = Setting::size(
    "snapshot_chunk",
    4 * KIB,
    (16, MIB),
    "most bytes of a snapshot in one message",
)
.in_cluster(18)
.drawn(&[
    SettingValue::Number(64),
    SettingValue::Number(256),
    SettingValue::Number(4 * KIB),
]);

/// What messages between nodes are encoded with.
pub const CODEC: Setting = Setting::word(
    "codec",
    &["off", "plain", "lz4"],
    "messages between nodes are encoded by their sender and decoded by who gets them, with lz4 compressed as well; off: only those \
     that are damaged on their way are",
)
.in_cluster(19);

/// All of them.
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

/// Those that the reader holds against each other, or against other parts of a scenario: of lists of them every
/// combination is read.
pub(super) const RELATED: [&str; 4] = [PRE_VOTE.name, CHECK_QUORUM.name, LEASE.name, PRIORITIES.name];

/// What a scenario sets of these, as far as other parts of it depend on that. What the system does not have is as it is
/// by default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogRules {
    /// Whether all nodes have [`PRE_VOTE`] on.
    pub pre_vote: bool,
    /// Whether any node has.
    pub some_pre_vote: bool,
    /// Whether all nodes have [`CHECK_QUORUM`] on.
    pub check_quorum: bool,
    /// Whether any node may serve reads from a [`LEASE`].
    pub lease: bool,
    /// Whether any node has a priority of its own: [`PRIORITIES`].
    pub priorities: bool,
}

impl LogRules {
    pub(super) fn of(known: &Known, settings: &Settings, apart: &[Apart]) -> Self {
        let values = |setting| apart::everywhere(setting, (known, settings, apart));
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
    /// What other parts of a scenario depend on, of the settings of a replicated log.
    pub fn log_rules(&self) -> LogRules {
        LogRules::of(&self.known, &self.settings, &self.apart)
    }
}
