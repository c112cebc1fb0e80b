//! The part of `[network]` that controls per-link variation, capacity and corruption.

/// Link characteristics. They apply only during `time.chaos`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Links {
    /// `shape`: how the usual latency of a link is distributed within `latency`; default `uniform`.
    pub shape: Shape,
    /// `slow_links`: the share of links (ppm) that are slow, drawn once for each direction of each link; default 0.
    pub slow_ppm: u32,
    /// `slow_factor`: the latency multiplier of a slow link, 2 to 1,000; default 10.
    pub slow_factor: u32,
    /// `huge`: the share of messages (ppm) that suffer a very long delay and are overtaken; default 0.
    pub huge_ppm: u32,
    /// `huge_max`: the longest such delay, up to 10 min; the shortest is the largest usual latency; default 1 min.
    pub huge_max_ns: u64,
    /// `bandwidth`: bytes per second per link, 64 B to 1,024 MiB; default `None` ("off"), meaning unlimited.
    pub bandwidth: Option<u64>,
    /// `queue`: the maximum number of messages queued on a bandwidth-limited link, 1 to 1,000,000; default 1,000.
    pub queue: u32,
    /// `queue_bytes`: the maximum number of bytes queued on a bandwidth-limited link, 64 B to 1,024 MiB; default 1 MiB.
    pub queue_bytes: u64,
    /// `corrupt`: the share of messages (ppm) whose frame has bits flipped or is truncated in transit; default 0.
    pub corrupt_ppm: u32,
}

/// How the usual latency of a link is distributed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    /// `uniform`: every latency in the range is equally likely.
    Uniform,
    /// `long-tailed`: most latencies are near the minimum, and one in eight is in the upper half.
    LongTailed,
    /// `bimodal`: seven in eight latencies are near the minimum, and the rest are near the maximum.
    Bimodal,
    /// `mixed`: each link has one of the three, drawn once.
    Mixed,
}
