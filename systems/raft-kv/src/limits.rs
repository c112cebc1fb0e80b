//! The core's backpressure limits between a leader, its followers and its state machine, as `[system]` settings, and
//! the situations that show they were reached. A limit that no run reaches is untested.

use squall_run::situations::Sometimes;
use squall_scenario::scenario::{Setting, SettingValue, log};

const KIB: u64 = 1024;
const MIB: u64 = 1024 * KIB;

/// The maximum size of the entries in flight to one follower, in bytes.
pub(super) const MAX_INFLIGHT_BYTES: Setting = Setting::size(
    "max_inflight_bytes",
    MIB,
    (1, 64 * MIB),
    "maximum bytes of entries in flight to one follower; a single entry may be larger",
)
.drawn(&[
    SettingValue::Number(MIB),
    SettingValue::Number(MIB),
    SettingValue::Number(128),
]);

/// The maximum size of a leader's uncommitted entries, in bytes.
pub(super) const MAX_UNCOMMITTED_BYTES: Setting = Setting::size(
    "max_uncommitted_bytes",
    64 * MIB,
    (1, 1024 * MIB),
    "a leader refuses updates while this many bytes of its entries are uncommitted",
)
.drawn(&[
    SettingValue::Number(64 * MIB),
    SettingValue::Number(64 * MIB),
    SettingValue::Number(256),
]);

/// The maximum number of entries queued at the state machine.
pub(super) const MAX_UNAPPLIED: Setting = Setting::count(
    "max_unapplied",
    4_096,
    (1, 1_000_000),
    "a state machine is given this many entries at once, and a leader refuses updates while more wait to be applied",
)
.drawn(&[
    SettingValue::Number(4_096),
    SettingValue::Number(4_096),
    SettingValue::Number(1),
    SettingValue::Number(8),
]);

/// The maximum number of entries that a learner may lag when it is promoted.
pub(super) const MAX_PROMOTION_LAG: Setting = Setting::count(
    "max_promotion_lag",
    64,
    (0, 1_000_000),
    "a learner becomes a voter only when it is at most this many entries behind",
)
.drawn(&[
    SettingValue::Number(64),
    SettingValue::Number(64),
    SettingValue::Number(0),
]);

/// The maximum number of snapshot chunks in flight to one follower.
pub(super) const SNAPSHOT_CHUNKS_INFLIGHT: Setting = Setting::count(
    "snapshot_chunks_inflight",
    4,
    (1, 1_024),
    "maximum number of snapshot chunks in flight to one follower",
)
.drawn(&[
    SettingValue::Number(4),
    SettingValue::Number(4),
    SettingValue::Number(1),
]);

/// The maximum size of a command, in bytes.
pub(super) const MAX_ENTRY_BYTES: Setting = Setting::size(
    "max_entry_bytes",
    16 * MIB,
    (1, 16 * MIB),
    "the largest command that a leader accepts; if the clients' writes are larger, the run fails to recover",
);

/// The number of entries for which an unused session is kept, or 0 to keep it forever.
pub(super) const SESSION_LIFETIME: Setting = Setting::count(
    "session_lifetime",
    0,
    (0, 1_000_000),
    "a client's session expires when unused for more than this many entries, the same on all nodes; 0 for never",
)
.cluster_wide()
.drawn(&[
    SettingValue::Number(0),
    SettingValue::Number(0),
    SettingValue::Number(8),
]);

/// How a node drives its core.
pub(super) const DRIVER: Setting = Setting::word(
    "driver",
    &["inline", "background"],
    "how a node drives raft-core: with `inline`, snapshots take no time; with `background`, they take as long as \
     `cluster.apply` while the node keeps working, and the core's outputs are polled one at a time",
);

/// Whether the core has its optional behaviour.
pub(super) const CORE_OPTIONS: Setting = Setting::flag(
    "core_options",
    true,
    "four of raft-core's options are on: commits are announced at once, chunks are sent again sparingly, a \
     snapshot that matches the log is skipped, and a leader that removes itself hands over",
)
.formerly(SettingValue::Flag(false));

/// Whether the core has its options for narrow links.
pub(super) const FLOW_CONTROL: Setting = Setting::flag(
    "flow_control",
    true,
    "raft-core's options for narrow links are on: a leader paces what it sends, sends again only what was lost, and \
     keeps the entries that a lagging follower needs",
)
.formerly(SettingValue::Flag(false));

/// Whether a node drives its core in every way that the core's contract allows.
pub(super) const LIBERTIES: Setting = Setting::flag(
    "liberties",
    false,
    "a node takes the liberties of raft-core's contract: it encodes equal states differently, snapshots at odd times, \
     reports writes in batches, stores them in parts, and restarts with the same seed",
);

const LIMITS: [Setting; 11] = [
    MAX_INFLIGHT_BYTES,
    MAX_UNCOMMITTED_BYTES,
    MAX_UNAPPLIED,
    MAX_PROMOTION_LAG,
    SNAPSHOT_CHUNKS_INFLIGHT,
    MAX_ENTRY_BYTES,
    SESSION_LIFETIME,
    DRIVER,
    CORE_OPTIONS,
    LIBERTIES,
    FLOW_CONTROL,
];

/// The settings common to all replicated logs, followed by these limits.
pub(super) static SETTINGS: [Setting; log::ALL.len() + LIMITS.len()] = {
    let mut all = [LIMITS[0]; log::ALL.len() + LIMITS.len()];
    let mut place = 0;
    while place < all.len() {
        all[place] = if place < log::ALL.len() {
            log::ALL[place]
        } else {
            LIMITS[place - log::ALL.len()]
        };
        place += 1;
    }
    all
};

/// An update was refused because of backpressure.
pub(super) const UPDATE_OVER_LIMIT: Sometimes = Sometimes {
    name: "update-over-limit",
    about: "a leader refused an update because too much was uncommitted, or not applied yet",
};

/// A lagging learner was not promoted.
pub(super) const PROMOTION_REFUSED: Sometimes = Sometimes {
    name: "promotion-refused",
    about: "a learner did not become a voter because it was too far behind",
};

// The contract detects the following, and counts each once per node incarnation.
pub(super) const COMMAND_TOO_LARGE: Sometimes = Sometimes {
    name: "command-too-large",
    about: "a leader refused a command for its size",
};
pub(super) const TOO_MANY_UNAPPLIED: Sometimes = Sometimes {
    name: "too-many-unapplied",
    about: "a leader refused an update because its state machine lags",
};
pub(super) const MEMBERS_REFUSED: Sometimes = Sometimes {
    name: "members-refused",
    about: "a leader refused a membership that has no voter or names a node twice",
};
pub(super) const TARGET_REFUSED: Sometimes = Sometimes {
    name: "target-refused",
    about: "a leader refused a transfer to itself or to a node without a vote",
};
pub(super) const SESSION_EXPIRED: Sometimes = Sometimes {
    name: "session-expired",
    about: "a client came back after its session had expired",
};
pub(super) const RETRY_AFTER_EXPIRY: Sometimes = Sometimes {
    name: "retry-after-expiry",
    about: "a repeated command was refused because its session had expired",
};
