//! Disk settings, which apply to all disks of a world for the whole run.

use crate::latency::Latency;
use crate::random::Ratio;
use crate::time::Duration;
use serde::{Deserialize, Serialize};

/// How disks behave. All nodes have the same sort of disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskConfig {
    /// How long a sync takes. Its tail counts as a slow sync. Syncs of one file complete in the order of their calls.
    pub sync: Latency,
    /// The probability that a crash loses a volatile write, along with all later ones. At [`Ratio::ONE`] every crash
    /// loses all unsynced data.
    pub lost: Ratio,
    /// The probability that a crash tears a volatile write, leaving a non-empty proper prefix. A one-byte write cannot
    /// tear and is lost instead. `lost + torn` must not exceed one.
    pub torn: Ratio,
    /// The probability that the disk is reordering writes at a crash. Each volatile write then has an independent fate,
    /// so a later write may survive although an earlier one is lost.
    #[serde(default)]
    pub reorder: Ratio,
    /// The probability that a sync fails with [`crate::DiskError::Io`].
    #[serde(default)]
    pub error: Ratio,
    /// Bytes can decay only after they have been durable for this long, and after a write that the process made knowing
    /// this is durable too. A process that periodically records how much of its file is durable can then distinguish
    /// decay from a torn write, which would be impossible without the delay.
    #[serde(default = "settle_age")]
    pub settle_age: Duration,
    /// The maximum file size in bytes, excluding the discarded prefix, and the maximum number of volatile bytes. A
    /// process that exceeds either halts the world.
    pub max_bytes: u64,
}

const fn settle_age() -> Duration {
    Duration::from_millis(1_000)
}

impl Default for DiskConfig {
    /// Syncs are instant and never fail, crashes lose all unsynced data, and disks hold 256 MiB.
    fn default() -> Self {
        Self {
            sync: Latency::default(),
            lost: Ratio::ONE,
            torn: Ratio::ZERO,
            reorder: Ratio::ZERO,
            error: Ratio::ZERO,
            settle_age: settle_age(),
            max_bytes: 256 << 20,
        }
    }
}
