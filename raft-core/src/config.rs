//! The settings of a node, and their validation.

use crate::configuration::{Configuration, Members};
use crate::types::NodeId;
use alloc::vec::Vec;
use core::fmt;

/// The settings of one node. All times are in nanoseconds on the node's own clock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// The id of this node.
    pub id: NodeId,
    /// The members of a new cluster, the same on all of its nodes. Leave this empty on a node that joins an existing
    /// cluster; it waits until a leader sends it the log. Ignored once the log or a snapshot contains a configuration.
    pub members: Members,
    /// The shortest election timeout (paper, section 5.2). It must be longer than `heartbeat_interval`.
    pub election_timeout_min: u64,
    /// The longest election timeout. Each one is drawn from `election_timeout_min ..= election_timeout_max`.
    pub election_timeout_max: u64,
    /// The time between two heartbeats; at least 1. A follower that was sent anything in the last three quarters of an
    /// interval gets none, so the longest pause is 1.75 intervals: keep that below `election_timeout_min`. While a
    /// follower does not answer, the pause doubles with each heartbeat, up to half of `election_timeout_min`, rounded
    /// up to a whole interval.
    pub heartbeat_interval: u64,
    /// Whether a node asks for pre-votes before it starts an election (thesis, section 9.6). Keep it on if members
    /// are ever removed: otherwise one that misses its removal can depose every leader, even with `check_quorum`.
    pub pre_vote: bool,
    /// Whether a leader steps down when no quorum has answered it for `election_timeout_max` (thesis, section 6.2), and
    /// a voter ignores candidates if it has heard from a leader within `election_timeout_min` (section 4.2.3).
    ///
    /// A leader then also steps down if it cannot commit and the others may: when no quorum has come closer to storing
    /// its log for twice `election_timeout_max`. It waits five times as long if the others seem as slow as itself.
    pub check_quorum: bool,
    /// The largest difference in rate between any two clocks, in parts per million. If it is set, leaders answer reads
    /// from a lease (thesis, section 6.4.1), for which all nodes need `check_quorum`. Otherwise a quorum confirms every
    /// read. Set it on all nodes: one without it does not wait for a lease to end if it is ordered to campaign, or has
    /// learned of a later term from a reply. All nodes also need the same `election_timeout_min`.
    pub lease_drift_ppm: Option<u32>,
    /// The priority of this node in elections. For each step below [`Config::MAX_PRIORITY`] its election timeout is
    /// longer by `election_timeout_max`. This delay halves with each election in a row that the node has started and
    /// not won.
    pub priority: u8,
    /// The idle time after which the group quiesces: heartbeats and elections stop until something happens. If the
    /// leader fails meanwhile, the others notice at the next request. `None` disables quiescence.
    pub quiesce_after: Option<u64>,
    /// The maximum number of entries in one `AppendEntries`; at least 1.
    pub max_entries_per_append: usize,
    /// The maximum size of the entries in one `AppendEntries`, in bytes. A larger entry is sent alone.
    pub max_bytes_per_append: usize,
    /// The maximum number of unacknowledged, non-empty `AppendEntries` per follower; at least 1.
    pub max_inflight: usize,
    /// The maximum size of the unacknowledged entries per follower, in bytes.
    pub max_inflight_bytes: usize,
    /// The maximum size of a command, in bytes.
    pub max_entry_bytes: usize,
    /// The maximum size of the uncommitted entries that a leader accepts in its term, in bytes. If there are none, it
    /// accepts an entry of any size.
    pub max_uncommitted_bytes: usize,
    /// The maximum number of entries handed to the state machine but not yet applied; at least 1. A leader refuses
    /// proposals while more than this many committed entries are unapplied.
    pub max_unapplied: u64,
    /// How many entries a learner may be behind when it becomes a voter.
    pub max_promotion_lag: u64,
    /// The number of applied entries after which the core asks for a snapshot; at least 1. `None` leaves snapshots to
    /// the driver.
    pub snapshot_threshold: Option<u64>,
    /// How many entries before a snapshot stay in the log, for followers that are a little behind. It should
    /// cover what is written while a snapshot is sent, or the receiver needs the next snapshot too, unless
    /// [`Options::keep_entries_for_followers`](crate::Options::keep_entries_for_followers) is on.
    pub snapshot_tail: u64,
    /// The size of a snapshot chunk in bytes; at least 1.
    pub snapshot_chunk_bytes: usize,
    /// The maximum number of chunks in flight to one follower; at least 1.
    pub max_snapshot_chunks_inflight: usize,
    /// The seed for election timeout jitter. It should be different on every node, so that their timeouts differ.
    pub seed: u64,
}

impl Config {
    /// The highest priority, which is the default.
    pub const MAX_PRIORITY: u8 = 3;

    /// The default settings for a node of a cluster of `voters`: election timeouts of 150 to 300 ms (paper, section
    /// 9.3), a heartbeat interval of 50 ms, pre-vote and check-quorum on, and no leases, automatic snapshots or
    /// quiescence.
    #[must_use]
    pub fn new(id: NodeId, voters: Vec<NodeId>, seed: u64) -> Self {
        Self {
            id,
            members: Members {
                voters,
                learners: Vec::new(),
            },
            election_timeout_min: 150_000_000,
            election_timeout_max: 300_000_000,
            heartbeat_interval: 50_000_000,
            pre_vote: true,
            check_quorum: true,
            lease_drift_ppm: None,
            priority: Self::MAX_PRIORITY,
            quiesce_after: None,
            max_entries_per_append: 64,
            max_bytes_per_append: 64 * 1024,
            max_inflight: 16,
            max_inflight_bytes: 1024 * 1024,
            max_entry_bytes: 16 * 1024 * 1024,
            max_uncommitted_bytes: 64 * 1024 * 1024,
            max_unapplied: 4096,
            max_promotion_lag: 64,
            snapshot_threshold: None,
            snapshot_tail: 64,
            snapshot_chunk_bytes: 64 * 1024,
            max_snapshot_chunks_inflight: 4,
            seed,
        }
    }

    /// Checks that a node can run with these settings.
    ///
    /// # Errors
    /// Returns the first rule that the settings break.
    pub fn validate(&self) -> Result<(), ConfigError> {
        let none = self.members == Members::default();
        let sensible = none || Configuration::default().towards(&self.members).is_some();
        let checks = [
            (
                sensible,
                "members must name 1 to 64 voters and no node twice, or be empty on a node that joins a cluster",
            ),
            (self.heartbeat_interval > 0, "heartbeat_interval must be at least 1 ns"),
            (
                self.election_timeout_min > self.heartbeat_interval,
                "election_timeout_min must be more than heartbeat_interval",
            ),
            (
                self.election_timeout_max >= self.election_timeout_min,
                "election_timeout_max must be at least election_timeout_min",
            ),
            (
                self.lease_drift_ppm.is_none() || self.check_quorum,
                "lease_drift_ppm needs check_quorum",
            ),
            (
                self.lease_drift_ppm.is_none_or(|ppm| ppm < 1_000_000),
                "lease_drift_ppm must be below 1,000,000",
            ),
            (self.priority <= Self::MAX_PRIORITY, "priority must be at most 3"),
            (
                self.max_entries_per_append > 0,
                "max_entries_per_append must be at least 1",
            ),
            (self.max_inflight > 0, "max_inflight must be at least 1"),
            (self.max_unapplied > 0, "max_unapplied must be at least 1"),
            (
                self.snapshot_threshold != Some(0),
                "snapshot_threshold must be at least 1",
            ),
            (self.snapshot_chunk_bytes > 0, "snapshot_chunk_bytes must be at least 1"),
            (
                self.max_snapshot_chunks_inflight > 0,
                "max_snapshot_chunks_inflight must be at least 1",
            ),
        ];
        match checks.iter().find(|(holds, _)| !holds) {
            Some((_, rule)) => Err(ConfigError { rule }),
            None => Ok(()),
        }
    }

    /// Returns the longest pause between heartbeats to an unresponsive follower. It is well below the election timeout,
    /// so that a returning follower hears from the leader before it campaigns.
    pub(crate) fn max_heartbeat_interval(&self) -> u64 {
        self.heartbeat_interval.max(self.election_timeout_min / 2)
    }

    /// How long a lease lasts on the leader's clock. It ends before `election_timeout_min` has passed on the clock of
    /// any voter, which may run faster by the declared drift.
    pub(crate) fn lease_duration(&self) -> Option<u64> {
        let ppm = u128::from(self.lease_drift_ppm?);
        let duration = u128::from(self.election_timeout_min) * 1_000_000 / (1_000_000 + ppm);
        Some(duration as u64)
    }
}

/// The error returned for invalid settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConfigError {
    rule: &'static str,
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invalid Raft configuration: {}", self.rule)
    }
}

impl core::error::Error for ConfigError {}
