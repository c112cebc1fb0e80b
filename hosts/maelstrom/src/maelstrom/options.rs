//! The options of `maelstrom test`, as shorthands for `--set`.
//!
//! A *test* here is a built-in scenario that stands for such a command: `maelstrom`, which has that tool's defaults, or
//! an exercise of Gossip Glomers. The options apply to other scenarios too.

use super::{
    LEAST_LATENCY, NEMESIS_INTERVAL_MS, OPERATIONS_MAX, TOPOLOGIES, exercises, format_latency, format_partitions,
};
use crate::text;
use squall_base::plain;
use squall_hosting::workload::settings::RATE_MAX;
use squall_hosting::workload::{describe_unknown, levels};
use squall_run::binding;
use squall_run::shorthands::{Overrides, Shorthand, Shorthands, find_given};
use squall_scenario::scenario::{DurationRange, MAX_NODES, Scenario};
use std::ops::RangeInclusive;

/// An option that says what happens in a test. Whoever gives one means Maelstrom's defaults for the others.
const fn of_test(name: &'static str, value_name: &'static str, about: &'static str) -> Shorthand {
    let mut option = of_any(name, value_name, about);
    option.selects_scenario = true;
    option
}

/// An option that suits the default scenarios too.
const fn of_any(name: &'static str, value_name: &'static str, about: &'static str) -> Shorthand {
    let mut option = Shorthand::new(name, Some(value_name));
    option.about = Some(about);
    option
}

const OPTIONS: &[Shorthand] = &[
    of_test(
        "node-count",
        "N",
        "Number of nodes; this option or any of the next seven makes `maelstrom` the default scenario",
    ),
    of_test("concurrency", "N", "Number of clients, or 2n for two per node"),
    of_test("time-limit", "SECONDS", "Simulated time in which clients work"),
    of_test("rate", "N", "Requests per second, of all clients together"),
    of_test(
        "latency",
        "MILLIS",
        "Mean delay of a message between nodes, or to a service",
    ),
    of_test(
        "latency-dist",
        "KIND",
        "Distribution of that delay: constant or uniform",
    ),
    of_test("nemesis", "FAULT", "Faults in place of the scenario's own: partition"),
    of_test(
        "nemesis-interval",
        "SECONDS",
        "Mean length of a partition, and of the pause between partitions",
    ),
    of_any(
        "topology",
        "NAME",
        "Neighbours for broadcast: grid, line, total, tree, tree2, tree3 or tree4",
    ),
    of_any(
        "availability",
        "SHARE",
        "Requests that must succeed: total, or a share such as 0.99",
    ),
    of_any(
        "consistency-models",
        "NAMES",
        "Levels that transactions must have, such as read-committed",
    ),
    of_any("key-count", "N", "Number of keys in use at a time"),
    // The rest are accepted only to tell the user what to do instead.
    Shorthand::new("test-count", Some("N")),
    Shorthand::new("nodes", Some("NAMES")),
    Shorthand::new("max-txn-length", Some("N")),
    Shorthand::new("max-writes-per-key", Some("N")),
    Shorthand::new("log-stderr", None),
    Shorthand::new("log-net-send", None),
    Shorthand::new("log-net-recv", None),
];

pub(crate) static SHORTHANDS: Shorthands = {
    let mut shorthands = Shorthands::new("program", exercises::PLAIN, expand);
    shorthands.heading = "Maelstrom's options, for --program";
    shorthands.options = OPTIONS;
    shorthands.aliases = &[("workload", "w"), ("program", "bin")];
    shorthands.is_test = exercises::is_test;
    shorthands
};

const MILLION: u64 = 1_000_000;
const NANOS_PER_MILLI: u64 = 1_000_000;

/// The overrides for one scenario, as they are collected.
struct Expansion<'a> {
    scenario: &'a Scenario,
    overrides: Overrides,
}

/// Turns the options that the user gave into overrides for `scenario`.
fn expand(scenario: &Scenario) -> Result<Overrides, String> {
    check_unsupported()?;
    let mut expansion = Expansion {
        scenario,
        overrides: Vec::new(),
    };
    expansion.add_cluster()?;
    expansion.add_load()?;
    expansion.add_latency()?;
    expansion.add_nemesis()?;
    expansion.add_checks()?;
    Ok(expansion.overrides)
}

/// Rejects the options that have no equivalent here, and warns of those that are harmless.
fn check_unsupported() -> Result<(), String> {
    for (name, remedy) in [
        ("test-count", "use `sweep` with --seeds 0..N"),
        (
            "nodes",
            "nodes are always n0, n1 and so on; give their number with --node-count",
        ),
        ("max-txn-length", "omit it; a transaction always has 1 to 4 steps"),
        (
            "max-writes-per-key",
            "omit it; a key is always replaced after 16 writes",
        ),
    ] {
        if find_given(name).is_some() {
            return Err(complain(name, remedy));
        }
    }
    for name in ["log-stderr", "log-net-send", "log-net-recv"] {
        if find_given(name).is_some() {
            binding::warn_once(&format!(
                "--{name} has no effect: `run --trace FILE` records all logs and messages, and `view FILE` shows them"
            ));
        }
    }
    Ok(())
}

impl Expansion<'_> {
    fn set(&mut self, path: &str, value: impl std::fmt::Display) {
        self.overrides.push((path.to_owned(), value.to_string()));
    }

    fn count_nodes(&self) -> Result<u64, String> {
        let given = read_count("node-count", 1..=MAX_NODES.into())?;
        Ok(given.unwrap_or(self.scenario.cluster.nodes.largest().into()))
    }

    /// Expands `--node-count`, `--concurrency` and `--topology`.
    fn add_cluster(&mut self) -> Result<(), String> {
        let nodes = self.count_nodes()?;
        let has_node_count = find_given("node-count").is_some();
        if has_node_count {
            self.set("cluster.nodes", nodes);
        }
        if let Some(text) = find_given("concurrency") {
            // `2n` means two clients for each node.
            let (digits, factor) = text.strip_suffix('n').map_or((text, 1), |digits| (digits, nodes));
            let count = digits.parse::<u16>().ok().filter(|count| *count > 0);
            let count = count.ok_or_else(|| complain("concurrency", "write a number of clients, such as 10 or 2n"))?;
            self.set("workload.clients", u64::from(count) * factor);
        } else if has_node_count && exercises::is_test(&self.scenario.name) {
            // A test keeps its number of clients for each node.
            let per_node = self.scenario.workload.clients.largest() / self.scenario.cluster.nodes.largest();
            self.set("workload.clients", u64::from(per_node.max(1)) * nodes);
        }
        if let Some(name) = find_given("topology") {
            if !TOPOLOGIES.contains(&name) {
                return Err(describe_unknown("--topology", name, TOPOLOGIES));
            }
            self.set("system.topology", name);
        }
        Ok(())
    }

    /// Expands `--time-limit`, `--rate` and `--key-count`.
    fn add_load(&mut self) -> Result<(), String> {
        if let Some(millis) = read_seconds("time-limit")? {
            self.set("time.chaos", format!("{millis}ms"));
        }
        if find_given("rate")
            .and_then(parse_millionths)
            .is_some_and(|rate| rate < MILLION)
        {
            let remedy = "the least rate is 1. To watch nodes that serve no client yet, give --rate 1 with \
                          --skip-property recovers --trace FILE";
            return Err(complain("rate", remedy));
        }
        if let Some(rate) = read_count("rate", 1..=RATE_MAX.into())? {
            self.set("system.rate", rate);
            // Lift the cap on operations, so that the rate and the time alone decide how many there are.
            if self.scenario.workload.operations.largest() < OPERATIONS_MAX {
                self.set("workload.operations", OPERATIONS_MAX);
            }
        }
        if let Some(keys) = read_count("key-count", 1..=1024)? {
            self.set("workload.keys", keys);
        }
        Ok(())
    }

    /// Expands `--latency` and `--latency-dist`, and raises the timeouts that would be too short for them.
    fn add_latency(&mut self) -> Result<(), String> {
        let is_uniform = match find_given("latency-dist") {
            None | Some("constant") => false,
            Some("uniform") => true,
            Some(_) => {
                let remedy = "write constant or uniform; for a long tail of delays, add --set network.tail=5%";
                return Err(complain("latency-dist", remedy));
            }
        };
        let mean_ms = match read_count("latency", 0..=5_000)? {
            Some(given) => given,
            // With only a distribution given, the scenario's own latency becomes the mean.
            None if is_uniform => self.scenario.network.latency.max_ns / NANOS_PER_MILLI,
            None => return Ok(()),
        };
        if is_uniform && mean_ms > 0 {
            self.set("network.latency", format!("{LEAST_LATENCY}..{}ms", 2 * mean_ms));
        } else {
            self.set("network.latency", format_latency(mean_ms));
        }
        // A correct node may need several round trips for one request, so clients wait for ten.
        let round_trip_ms = 2 * mean_ms;
        let timeout_ms = 10 * round_trip_ms;
        if timeout_ms * NANOS_PER_MILLI > self.scenario.workload.timeout_ns {
            self.set("workload.timeout", format!("{timeout_ms}ms"));
        }
        // A program never sees the election timeout. But the deadlines for recovering from the faults are multiples of
        // it, and must grow with the latency, as must `time.settle`, the time for all of the recovery.
        if 10 * mean_ms * NANOS_PER_MILLI > self.scenario.cluster.election.min_ns {
            self.set(
                "cluster.election",
                raise_election(self.scenario.cluster.election, mean_ms),
            );
            self.set("time.settle", "600s");
            // That is our estimate and not the user's deadline, so it may still be extended.
            self.set("recovery.firm", "[]");
        }
        Ok(())
    }

    /// Expands `--nemesis` and `--nemesis-interval` into faults that replace the scenario's own.
    fn add_nemesis(&mut self) -> Result<(), String> {
        let interval = read_seconds("nemesis-interval")?;
        let limit = read_seconds("time-limit")?;
        // A test is a built-in scenario that stands for one of Maelstrom's. Its only faults are partitions.
        let is_test = exercises::is_test(&self.scenario.name);
        let has_partitions = is_test && !self.scenario.faults.is_empty();
        let replaces_faults = match find_given("nemesis") {
            Some("partition") => true,
            Some(_) => {
                let remedy = "write partition; for other faults, name the scenario crashes, pauses, clocks or storm";
                return Err(complain("nemesis", remedy));
            }
            // A test's partitions must be rewritten for another interval, another time limit or a single node.
            None => has_partitions && (interval.is_some() || limit.is_some() || self.count_nodes()? == 1),
        };
        if !replaces_faults {
            return match interval {
                Some(_) => Err(complain("nemesis-interval", "add --nemesis partition")),
                None => Ok(()),
            };
        }
        if self.count_nodes()? == 1 {
            binding::warn_once("one node cannot be partitioned, so the runs have no faults");
            self.set("fault", "[]");
            return Ok(());
        }
        let limit = limit.unwrap_or(self.scenario.time.chaos_ns / NANOS_PER_MILLI);
        self.set(
            "fault",
            format_partitions(interval.unwrap_or(NEMESIS_INTERVAL_MS), limit),
        );
        if !is_test {
            // The scenario may demand that its own faults take effect, and those are gone. A test demands none.
            self.set("expect.fired", "[]");
        } else if ["glomers-3d", "glomers-3e"].contains(&&*self.scenario.name) {
            binding::warn_once("the exercise's targets are for a network without faults, so they are not checked");
            self.set("system.messages_per_op", 0);
            self.set("system.stable_median", "off");
            self.set("system.stable_max", "off");
        }
        Ok(())
    }

    /// Expands `--availability` and `--consistency-models`.
    fn add_checks(&mut self) -> Result<(), String> {
        if let Some(text) = find_given("availability") {
            let ppm = match text.strip_suffix('%') {
                _ if text == "total" => Some(MILLION),
                Some(percent) => parse_millionths(percent).map(|millionths| millionths / 100),
                None => parse_millionths(text),
            };
            let ppm = ppm.filter(|ppm| *ppm <= MILLION);
            let ppm = ppm.ok_or_else(|| complain("availability", "write total, or a share from 0 to 1"))?;
            self.set("system.availability", text::format_share(ppm));
        }
        if let Some(names) = find_given("consistency-models") {
            levels::parse_list(names)?;
            self.set("system.isolation", names);
        }
        Ok(())
    }
}

/// Formats an election timeout that suits a latency of `mean_ms`. Neither end is lower than in the scenario's `own`.
fn raise_election(own: DurationRange, mean_ms: u64) -> String {
    let min_ms = own.min_ns.div_ceil(NANOS_PER_MILLI).max(4 * mean_ms);
    let max_ms = own.max_ns.div_ceil(NANOS_PER_MILLI).max((30 * mean_ms).min(60_000));
    format!("{min_ms}ms..{max_ms}ms")
}

/// Returns the error for an option, with the value that the user gave.
fn complain(name: &str, remedy: &str) -> String {
    let value: String = plain::line(find_given(name).unwrap_or_default())
        .chars()
        .take(64)
        .collect();
    format!("--{name} {value}: {remedy}")
}

/// Parses a decimal number of up to six places. No float is involved, so it means the same everywhere.
fn parse_millionths(text: &str) -> Option<u64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    if fraction.len() > 6 || !text.contains(|digit: char| digit.is_ascii_digit()) {
        return None;
    }
    format!("{whole}{fraction:0<6}").parse().ok()
}

/// Reads an option as a whole number within `bounds`. It may be written as `5.0`.
fn read_count(name: &str, bounds: RangeInclusive<u64>) -> Result<Option<u64>, String> {
    let Some(text) = find_given(name) else { return Ok(None) };
    match parse_millionths(text) {
        Some(number) if number % MILLION == 0 && bounds.contains(&(number / MILLION)) => Ok(Some(number / MILLION)),
        _ => {
            let remedy = format!("write a whole number from {} to {}", bounds.start(), bounds.end());
            Err(complain(name, &remedy))
        }
    }
}

/// Reads an option that is given in seconds, and returns milliseconds.
fn read_seconds(name: &str) -> Result<Option<u64>, String> {
    let Some(text) = find_given(name) else { return Ok(None) };
    match parse_millionths(text).map(|micros| micros / 1000) {
        Some(millis @ 100..=600_000) => Ok(Some(millis)),
        _ => Err(complain(name, "write a number of seconds from 0.1 to 600")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_latency_never_lowers_the_election_timeout() {
        let own = DurationRange {
            min_ns: 500 * NANOS_PER_MILLI,
            max_ns: 3000 * NANOS_PER_MILLI,
        };
        assert_eq!(raise_election(own, 51), "500ms..3000ms");
        assert_eq!(raise_election(own, 101), "500ms..3030ms");
        assert_eq!(raise_election(own, 5000), "20000ms..60000ms");
    }
}
