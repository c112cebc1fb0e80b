//! The types of `kind = "impair"`, which temporarily degrades links.
//!
//! This module describes which links are degraded and how. The simulator applies the effect to messages.

use crate::spec::named::{Groups, NamedLinks};
use crate::spec::range::DurationRange;
use crate::spec::target::{Side, Target};

/// Which links are impaired.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Impaired {
    /// `target`: the links between one node and the others.
    Around {
        /// The affected node; default `any`.
        target: Target,
        /// `side`: outgoing messages, incoming messages or both; default `both`.
        side: Side,
        /// `clients`: whether the node's links to clients are impaired too; default false.
        clients: bool,
    },
    /// `between = "n0 n1 | n2"`: the links between groups, in both directions.
    Between(Groups),
    /// `links = ["n0-n1", "n2>n1"]`: an explicit list of links.
    Links(NamedLinks),
}

/// How links are degraded. At least one field differs from its default.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Impairment {
    /// `loss`: the share of messages (ppm) lost on top of the network's own loss; default 0. Client connections lose
    /// none.
    pub loss_ppm: u32,
    /// `latency`: extra latency per message; up to 10 min; default 0.
    pub latency: DurationRange,
    /// `bandwidth`: bytes per second in each direction of a link, 64 B to 1,024 MiB; default `None` ("off"), meaning
    /// unlimited. `network.queue` and `network.queue_bytes` bound the backlog.
    pub bandwidth: Option<u64>,
}
