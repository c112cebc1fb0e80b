//! The values of the keys that are newer than the released structs.
//!
//! Users can write `Scenario`, `Fault` and the sections as literals, so none of them can get another field. The value
//! of a new key goes here instead: in [`Extensions`].

use crate::spec::source::SourceSlot;
use simulator::DiskModel;

/// What the released structs have no field for. It is kept in the scenario's `Settings`, whose fields are private.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Extensions {
    /// `disk.kill`, `disk.phantom`, `disk.directory_sync`, and the keys for the files of programs.
    pub disk_model: DiskModel,
    pub strictness: Strictness,
    /// `swarm.beyond_assumptions`.
    pub is_swarm_unbounded: bool,
    /// `swarm.edition`.
    pub swarm_edition: u32,
    /// `swarm.turnover`, in parts per million.
    pub turnover_ppm: u32,
    /// While a swarm draws a seed: the time that the system was seen to need for a new leader, in nanoseconds.
    pub failover_ns: Option<u64>,
    /// `expect.generic`.
    pub is_generic: bool,
    /// `time.heal_majority`, in nanoseconds.
    pub majority_healed_ns: Option<u64>,
    /// `recovery.firm`.
    pub firm_deadlines: Vec<String>,
    /// `expect.known`.
    pub known_failures: Vec<String>,
    /// In a capsule, the scenario that this one was drawn from, and the real files that its run read.
    pub source: SourceSlot,
}

/// What a scenario asks beyond the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Strictness {
    /// `workload.refusals`: a client gives up an operation whose only attempt is refused, and it must have no effect.
    pub is_refusal_final: bool,
    /// `disk.wipe_notice`: a node is told of a wipe only until its first successful sync.
    pub is_wipe_said_once: bool,
    /// `expect.bounded`: after recovery, logs and disks must shrink to what the system's settings promise.
    pub is_growth_bounded: bool,
    /// `expect.steady`: until the first fault, the system must be as steady as it promises.
    pub is_steady: bool,
    /// `workload.late_requests`: the share of requests that stall, in parts per million.
    pub late_requests_ppm: u32,
    /// `workload.edge_values`: the share of values that are zero, empty or repeated, in parts per million.
    pub edge_values_ppm: u32,
    /// `workload.chained`: updates are compare-and-sets from the latest value that any client has seen.
    pub is_chained: bool,
    /// `workload.aimed`: the time within which requests follow a change of leader, or 0 if they do not.
    pub aimed_ns: u64,
    /// `workload.retry_pause`: how long a client may wait before it tries again, if longer than usual.
    pub retry_pause_ns: u64,
    /// `network.infer_leader`: while no node has reported that it leads, faults find the leader by its messages.
    pub infers_leader: bool,
    /// `expect.progress`: how long writes may fail while a healthy, connected majority exists.
    pub progress: ProgressDemand,
    /// `expect.catch_up`: how long a follower may lag after its link could have brought it up to date.
    pub catch_up: ProgressDemand,
}

/// The value of `expect.progress` or `expect.catch_up`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProgressDemand {
    /// `off`: nothing is demanded.
    #[default]
    Off,
    /// `auto`: the bound follows from the scenario's timeouts.
    Auto,
    /// A bound in nanoseconds.
    Within(u64),
}

impl Strictness {
    /// Returns whether requests are aimed at leaders.
    #[inline]
    pub fn is_aimed(&self) -> bool {
        self.aimed_ns > 0
    }
}
