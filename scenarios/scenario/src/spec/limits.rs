//! The version of the format, and the limits on the size of a scenario.
//!
//! These lists do not count towards the 4,096 combinations: `cluster.nodes` and `spares`; `workload.clients`, `keys`,
//! `operations`, `value_bytes` and `sticky`; and a system's own settings, except `pre_vote`, `check_quorum`, `lease`
//! and `priorities`.
//!
//! A swarm normally draws 1 to 7 nodes, but keeps your `cluster.nodes` if that allows more. With more than 10 nodes, a
//! `sticky` client follows redirects in every fourth operation, and stories and pages show only the nodes that matter
//! most.

/// The format that this version reads and writes.
pub const SCHEMA: &str = "squall-scenario/1";

/// The maximum size of a scenario file, in bytes.
pub const MAX_TEXT: usize = 256 * 1024;

/// The maximum number of `[[fault]]` sections in a scenario.
pub const MAX_FAULTS: usize = 64;

/// The maximum number of scripted operator commands.
pub const MAX_ORDERS: usize = 64;

/// The maximum number of nodes in a cluster, including spares.
pub const MAX_NODES: u32 = 64;

/// The largest `cluster.nodes` that a swarm or a built-in scenario chooses on its own. The runs of seeds depend on it.
pub(crate) const SMALL_FOUNDERS_MAX: u32 = 7;

/// Like [`SMALL_FOUNDERS_MAX`], including spares.
pub(crate) const SMALL_NODES_MAX: u32 = 10;

/// Narrows a count of nodes, clients or keys.
pub fn small(count: u32) -> u16 {
    u16::try_from(count).expect("the scenario format bounds every count")
}
