//! The built-in scenarios that stand for a `maelstrom test`: one with its defaults, and one for each exercise of
//! Fly.io's Gossip Glomers, with the options and targets that the exercise states.

use super::{LEAST_LATENCY, NEMESIS_INTERVAL_MS, OPERATIONS_MAX, format_latency, format_partitions};
use squall_base::names::intern;

/// The name of the scenario that has Maelstrom's defaults.
pub(super) const PLAIN: &str = "maelstrom";

struct Test {
    name: &'static str,
    about: &'static str,
    workload: &'static str,
    nodes: u32,
    clients_per_node: u32,
    seconds: u64,
    /// Requests a second.
    rate: u32,
    latency_ms: u64,
    has_partitions: bool,
    isolation: &'static str,
    /// Further lines of `[system]`.
    demands: &'static [&'static str],
}

const TOTALLY_AVAILABLE: &str = "availability = '100%'";

const DEFAULT: Test = Test {
    name: PLAIN,
    about: "What `maelstrom test` does by default. Its options, such as --node-count and --nemesis, change that.",
    workload: "",
    nodes: 5,
    clients_per_node: 1,
    seconds: 60,
    rate: 5,
    latency_ms: 0,
    has_partitions: false,
    isolation: "strict-serializable",
    demands: &[],
};
const BROADCAST: Test = Test {
    workload: "broadcast",
    seconds: 20,
    rate: 10,
    ..DEFAULT
};
const WIDE_BROADCAST: Test = Test {
    nodes: 25,
    rate: 100,
    latency_ms: 100,
    ..BROADCAST
};
const LOGS: Test = Test {
    workload: "kafka",
    nodes: 2,
    clients_per_node: 2,
    seconds: 20,
    rate: 1000,
    ..DEFAULT
};
const TRANSACTIONS: Test = Test {
    workload: "txn-rw-register",
    has_partitions: true,
    isolation: "read-uncommitted",
    demands: &[TOTALLY_AVAILABLE],
    ..LOGS
};

const TESTS: [Test; 15] = [
    DEFAULT,
    Test {
        name: "glomers-1",
        about: "Gossip Glomers 1: echo.",
        workload: "echo",
        nodes: 1,
        seconds: 10,
        ..DEFAULT
    },
    Test {
        name: "glomers-2",
        about: "Gossip Glomers 2: unique IDs, totally available under partitions.",
        workload: "unique-ids",
        nodes: 3,
        seconds: 30,
        rate: 1000,
        has_partitions: true,
        demands: &[TOTALLY_AVAILABLE],
        ..DEFAULT
    },
    Test {
        name: "glomers-3a",
        about: "Gossip Glomers 3a: broadcast on one node.",
        nodes: 1,
        ..BROADCAST
    },
    Test {
        name: "glomers-3b",
        about: "Gossip Glomers 3b: broadcast among five nodes.",
        ..BROADCAST
    },
    Test {
        name: "glomers-3c",
        about: "Gossip Glomers 3c: broadcast under partitions.",
        has_partitions: true,
        ..BROADCAST
    },
    Test {
        name: "glomers-3d",
        about: "Gossip Glomers 3d: broadcast among 25 nodes, with low latency.",
        demands: &[
            "messages_per_op = 30",
            "stable_median = '400ms'",
            "stable_max = '600ms'",
        ],
        ..WIDE_BROADCAST
    },
    Test {
        name: "glomers-3e",
        about: "Gossip Glomers 3e: broadcast among 25 nodes, with few messages.",
        demands: &["messages_per_op = 20", "stable_median = '1s'", "stable_max = '2s'"],
        ..WIDE_BROADCAST
    },
    Test {
        name: "glomers-4",
        about: "Gossip Glomers 4: a grow-only counter under partitions.",
        workload: "g-counter",
        nodes: 3,
        seconds: 20,
        rate: 100,
        has_partitions: true,
        ..DEFAULT
    },
    Test {
        name: "glomers-5a",
        about: "Gossip Glomers 5a: logs on one node.",
        nodes: 1,
        ..LOGS
    },
    Test {
        name: "glomers-5b",
        about: "Gossip Glomers 5b: logs on two nodes.",
        ..LOGS
    },
    Test {
        name: "glomers-5c",
        about: "Gossip Glomers 5c: the same test as 5b; aim for fewer messages.",
        ..LOGS
    },
    Test {
        name: "glomers-6a",
        about: "Gossip Glomers 6a: transactions on one node.",
        nodes: 1,
        has_partitions: false,
        ..TRANSACTIONS
    },
    Test {
        name: "glomers-6b",
        about: "Gossip Glomers 6b: read uncommitted, totally available under partitions.",
        ..TRANSACTIONS
    },
    Test {
        name: "glomers-6c",
        about: "Gossip Glomers 6c: read committed, totally available under partitions.",
        isolation: "read-committed",
        ..TRANSACTIONS
    },
];

/// Returns the name and the text of each scenario.
pub(crate) fn list_scenarios() -> impl Iterator<Item = (&'static str, &'static str)> {
    TESTS.iter().map(|test| (test.name, intern(&test.to_toml())))
}

pub(super) fn is_test(name: &str) -> bool {
    TESTS.iter().any(|test| test.name == name)
}

/// Returns the workload of the exercise of this name.
pub(crate) fn find_workload(name: &str) -> Option<&'static str> {
    let test = TESTS.iter().find(|test| test.name == name)?;
    Some(test.workload).filter(|workload| !workload.is_empty())
}

impl Test {
    /// Returns the text of the test's scenario.
    fn to_toml(&self) -> String {
        let Self {
            name,
            about,
            workload,
            nodes,
            seconds,
            rate,
            isolation,
            ..
        } = self;
        let faults = if self.has_partitions {
            format!("fault = {}\n", format_partitions(NEMESIS_INTERVAL_MS, 1000 * seconds))
        } else {
            String::new()
        };
        let demands = self.demands.join("\n");
        let latency = format_latency(self.latency_ms);
        let clients = nodes * self.clients_per_node;
        format!(
            r#"schema = "squall-scenario/1"
name = "{name}"
about = "{about}"
{faults}
[system]
name = "program"
workload = "{workload}"
isolation = "{isolation}"
rate = {rate}
strict = true
{demands}

[cluster]
nodes = {nodes}
# A program has its own timeouts. This one only scales the deadlines of recovery.
election = "1s..3s"

[time]
chaos = "{seconds}s"
settle = "60s"
max_events = 10000000

[network]
latency = "{latency}"
client_latency = "{LEAST_LATENCY}"

[workload]
clients = {clients}
keys = 10
operations = {OPERATIONS_MAX}
timeout = "5s"

[expect]
# A partition touches only a program whose nodes talk to each other.
fired = []
"#
        )
    }
}
