//! Maelstrom's own words: `options` reads those of `maelstrom test`, `exercises` has the tests of Gossip Glomers as
//! scenarios, and `schema` says which messages it rejects. The workloads themselves are in `squall-hosting`.
//!
//! This module has what options and exercises share: how a latency and a nemesis are written in a scenario.
//!
//! Beside the differences in `docs/reference/programs.md`, these are unlike Maelstrom:
//!
//! - The `id` of a line counts messages as they arrive, and not as they are sent.
//! - With `system.strict`, an unknown `src`, or an extra field beside `body` or in `topology_ok`, fails the run. An
//!   extra field in a reply, or a missing list, counts against availability, and fails if all replies of a type have
//!   it.
//! - Clients of `kafka` do not crash, and poll the keys one by one at the end.
//! - In `maelstrom` and `glomers-*`, a client's timeout is 5 s, or 20 times `--latency`. For `lin-kv`, Maelstrom has 1
//!   s or ten times the latency.
//! - An unknown request to a service gets the error 10. In Maelstrom it gets no reply.
//! - `lww-kv` has five replicas and honours `create_if_not_exists`. Maelstrom's has two, and ignores it.
//!
//! - A message takes at least 0.25 ms. The rate is met, so a node that gossips on a timer sends fewer messages per
//!   operation.
//! - Partitions split the nodes in two, and may overlap. Maelstrom has four shapes, one at a time.
//! - Availability counts any result within `workload.timeout`, and leaves out a request that a fault kept from its
//!   node, or whose node crashed. Maelstrom counts the errors 20 and 22 of `lin-kv` as failures.
//! - A node that answers nothing after the faults fails, except in `lin-kv`, `kafka` and transactions, where another
//!   node may answer.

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
