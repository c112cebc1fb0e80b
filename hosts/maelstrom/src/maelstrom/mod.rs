//! Maelstrom's own words: `options` reads those of `maelstrom test`, `exercises` has the tests of Gossip Glomers as
//! scenarios, and `schema` says which messages it rejects. The workloads themselves are in `squall-hosting`.
//!
//! This module has what options and exercises share: how a latency and a nemesis are written in a scenario.

pub(crate) mod exercises;
pub(crate) mod options;
pub(crate) mod schema;

/// What a message takes where Maelstrom adds no latency. Its pipes and threads take some time, and without any, a
/// node that retries at once would stop the simulated clock.
const LEAST_LATENCY: &str = "250us";

/// The default of `--nemesis-interval`.
const NEMESIS_INTERVAL_MS: u64 = 10_000;

/// The largest `workload.operations`, with which the rate alone decides how many there are.
const OPERATIONS_MAX: u32 = 100_000;

/// The values of `--topology`.
pub(crate) const TOPOLOGIES: &[&str] = &["grid", "line", "total", "tree", "tree2", "tree3", "tree4"];

fn format_latency(millis: u64) -> String {
    match millis {
        0 => LEAST_LATENCY.to_owned(),
        _ => format!("{millis}ms"),
    }
}

/// Returns the list of faults for `--nemesis partition`, in TOML.
///
/// Maelstrom cuts and heals in turn, on average once an interval. So the network is split for half of the time, and for
/// up to two intervals at a stretch. The first cut here has a fixed time, so that even a short run has one.
/// `limit_ms` is the length of the test.
fn format_partitions(interval_ms: u64, limit_ms: u64) -> String {
    let shortest = (interval_ms.min(limit_ms) / 10).max(1);
    // `fires="off"` drops the demand that a cut has an effect, since a program's nodes need not talk to each other.
    let partition = format!(
        "kind=\"partition\",fires=\"off\",for=\"{shortest}ms..{}ms\"",
        2 * interval_ms
    );
    let first = format!("{{{partition},at=\"{shortest}ms\"}}");
    // Further cuts come every one to three intervals, so a test this short has none.
    if limit_ms <= interval_ms {
        return format!("[{first}]");
    }
    format!(
        "[{first},{{{partition},every=\"{interval_ms}ms..{}ms\"}}]",
        3 * interval_ms
    )
}
