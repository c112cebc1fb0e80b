//! How well a node or a link works at one moment. This is no stable interface.
//!
//! These are facts about the world. What counts as good enough is left to the harness.

use crate::time::Duration;

/// The state of a node's process, disk and clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeCondition {
    /// Whether its process is up and not paused.
    pub is_running: bool,
    /// Whether its disk is stalled, full, failing or lying.
    pub has_disk_fault: bool,
    /// The time until the last of its syncs in flight is due.
    pub sync_backlog: Duration,
    /// Whether its disk was wiped, or has lost or changed durable data.
    pub has_lost_data: bool,
    /// Whether its clock is frozen, or still behind a reading that it had before.
    pub has_clock_fault: bool,
}

/// The state of one direction of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LinkCondition {
    /// Whether no message gets through: the link is cut, clogged, or loses everything.
    pub is_blocked: bool,
    /// Whether a fault holds back some of its messages, or limits its bandwidth.
    pub is_restricted: bool,
    /// Whether a fault holds back some of its messages.
    pub is_held: bool,
    /// The bytes per second that it carries, if a fault or the network's settings limit that.
    pub bandwidth: Option<u64>,
    /// An upper bound on the share of messages that are lost, damaged or overtaken, in parts per million.
    pub loss_ppm: u64,
    /// The most that a slow link and impairments add to the usual latency.
    pub extra_latency: Duration,
    /// How much longer than the usual latency the messages in flight hold up the next one.
    pub backlog: Duration,
}
