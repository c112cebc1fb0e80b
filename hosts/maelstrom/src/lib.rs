//! The system `program`: nodes in any language that speak Maelstrom's protocol, on the simulator's network, clocks and
//! disks. `docs/guide/programs.md` is its manual.
//!
//! | module | owns |
//! |---|---|
//! | `settings`, `source` | what the user asks for, and the module or command that it names |
//! | `guest` | one running copy of the program: on the simulated Linux, as a WASI module, or as a child process |
//! | `node` | the simulator's process around a guest: its messages, services, files and reports |
//! | `maelstrom` | that tool's options and schemas, and the exercises of Gossip Glomers |
//! | `text` | the phrases that error messages share |
//!
//! `echo` gets only `calm`, `unique-ids` no `slow-links`, and `kafka` neither `partitions` nor `swarm`. That `swarm`
//! deposes leaders and delays requests, and with `system.durable = true` has crashes and disk faults too.
//!
//! About one seed in eight of `crashes` sets `system.soak` to 65 s, so that a late crash shows.
//!
//! Some seeds write values that are zero, empty or repeated. Transactions and logs get only a single zero in each run.
//!
//! Squall first tries a Python or JavaScript node inside the wrapper, and drops the wrapper if the node answers `boot`
//! with `done`.
//!
//! To tell whether a program has changed, Squall hashes the files on its command line, but not what they import.
//!
//! A node whose first five replies of one type lack that field fails as `line-protocol/no-in-reply-to`.

#![warn(unreachable_pub)]

mod guest;
mod maelstrom;
mod node;
mod settings;
mod source;
mod text;

use node::{Node, NodeConfig, PROGRAM};
use settings::Settings;
use simulator::{ClientContext, ClientOf};
use squall_hosting::settings::SOAK;
use squall_hosting::workload::figures::{CLIENT_REQUEST, PEER_MESSAGE, SERVICE_REQUEST};
use squall_hosting::workload::{self, Durability, Workload};
use squall_run::logbook;
use squall_run::prelude::*;
use squall_run::run::activity::Activity;
use squall_run::system::caller::Caller;
use squall_run::system::hooks::{HostHooks, Origin};
use squall_run::system::own_workload::{FinishedRun, OwnWorkload};
use squall_run::system::runnable::{Description, Inspector, Runnable};
use squall_run::verdict::{Failure, LINE_PROTOCOL};
use squall_scenario::scenario::Scenario;
use std::sync::Arc;

const NONDETERMINISM_CAUSES: &str = "\
the usual causes:
  in Python, an address: `id()`, a default `repr`, or the order of a set of objects
  a native library with a clock or randomness of its own
  a real file that changes
  with --native, `rdrand` in a program that does not ask `cpuid` first
  in lock-step, the real clock, real randomness, or state that outlives `boot`";

macro_rules! scenarios {
    ($($name:literal),+) => { [$(($name, include_str!(concat!("../scenarios/", $name, ".toml")))),+] };
}

const SCENARIOS: [(&str, &str); 10] = scenarios![
    "calm",
    "slow-links",
    "partitions",
    "swarm",
    "bad-network",
    "pauses",
    "clocks",
    "crashes",
    "failing-disks",
    "storm"
];

/// Registers the system, for `squall::main`.
pub fn register() -> squall_engine::Registered {
    let about = "your program, in any language, under a workload of Maelstrom (--program)";
    let description = Description {
        scenarios: SCENARIOS
            .into_iter()
            .chain(maelstrom::exercises::list_scenarios())
            .collect(),
        shares: &[("partitions", 2), ("swarm", 30), ("crashes", 8)],
        settings: &settings::ALL,
        shorthands: Some(&maelstrom::options::SHORTHANDS),
        log_properties: logbook::PROPERTIES.to_vec(),
        sometimes: &[PEER_MESSAGE, SERVICE_REQUEST, CLIENT_REQUEST],
        ..Description::of_host("program", about)
    };
    squall_engine::Registered::of_runnable(Program { description }, None)
}

/// Sends each attempt as one line, which one line answers.
struct LineCaller;

impl Caller<Node> for LineCaller {
    const IS_LIBRARY: bool = false;

    fn call<C: ClientOf<Node>>(
        &mut self,
        node: NodeId,
        operation: Operation,
        attempt: Attempt,
        stall: Duration,
        ctx: &mut ClientContext<'_, C>,
    ) -> bool {
        let Some(body) = workload::to_body(&operation) else {
            return false;
        };
        ctx.send_stalled(node, node::Line::of_request(body, attempt.sequence), stall);
        true
    }

    fn receive<C: ClientOf<Node>>(
        &mut self,
        _: NodeId,
        line: node::Line,
        _: &mut ClientContext<'_, C>,
    ) -> Option<Answer> {
        Some(workload::to_answer(line.body()))
    }
}

struct Program {
    description: Description,
}

impl Runnable for Program {
    type Process = Node;
    type Caller = LineCaller;

    fn description(&self) -> &Description {
        &self.description
    }

    /// Says which faults a program is expected to survive.
    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        let settings = Settings::read(cluster.scenario).ok();
        let usual = Assumptions::usual(cluster.scenario)
            .claim_recovery(Durability::of(cluster.scenario) == Durability::PowerCut)
            .survive_directory_sync()
            .require(
                cluster.scenario.network.client_connections,
                "network.clients",
                "no request of a client arrives twice",
                "set it to \"connections\"",
            );
        if settings.is_some_and(|settings| settings.workload.service.asks_every_node()) {
            // Each node must answer a request at the end of the run, so none may be lost for good.
            usual.lose_at_most(0, (0..cluster.nodes()).map(NodeId))
        } else {
            usual
        }
    }

    fn workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
        let settings = Settings::read(scenario).ok()?;
        Some(Arc::new(Workload::new(settings.workload, scenario).for_program()))
    }

    fn configure(&self, cluster: &Cluster<'_>) -> Vec<NodeConfig> {
        vec![NodeConfig::new(cluster); cluster.nodes().into()]
    }

    fn connect(&'static self, _: &[NodeConfig], _: ClientId) -> LineCaller {
        LineCaller
    }

    fn inspector(&self) -> &impl Inspector<Node> {
        self
    }

    fn host_hooks(&self) -> &impl HostHooks<Node> {
        self
    }
}

impl Inspector<Node> for Program {
    fn properties(&self) -> Vec<OwnProperty<Node>> {
        vec![
            OwnProperty::with(PROGRAM, "the program keeps running, and reports no failure", |_| {
                node::Unbroken(PROGRAM)
            }),
            OwnProperty::with(
                LINE_PROTOCOL,
                "the program writes only what its protocol allows",
                |_| node::Unbroken(LINE_PROTOCOL),
            ),
        ]
    }

    fn observe<T: Reporter>(&self, node: &mut Node, tell: &mut T) -> Result<(), T::Stop> {
        node.tell(tell)
    }

    fn status(&self, node: &Node) -> Option<NodeStatus> {
        node.reports.status
    }

    fn inspect(&self, node: &Node) -> impl serde::Serialize {
        &node.reports.state
    }

    fn progress(&self, node: &Node) -> NodeProgress {
        node.reports.progress()
    }

    fn obstacle(&self, survivors: &Survivors<'_, Node>) -> Option<Obstacle> {
        node::find_obstacle(survivors)
    }

    fn catch_up(&self, _: &Survivors<'_, Node>, cluster: &Cluster<'_>) -> Duration {
        Settings::read(cluster.scenario).map_or(Duration::ZERO, |settings| settings.workload.wait())
    }
}

impl HostHooks<Node> for Program {
    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
        let is_built_in = origin == Origin::Scenario && scenario.name == "crashes" && scenario.expect.is_generic;
        if is_built_in && Durability::of(scenario) == Durability::Kill {
            scenario.retain_faults(|_, fault| Durability::needed_for(&fault.kind) <= Some(Durability::Kill));
            workload::keep_page_cache(scenario);
        }
        settings::bind(scenario, origin)
    }

    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        Settings::read(scenario).is_ok_and(|settings| settings.must_survive(scenario))
    }

    /// A store may stay read-only after a failed sync.
    fn needs_restart(&self, node: &Node) -> bool {
        node.has_failed_sync
    }

    fn soak(&self, scenario: &Scenario) -> Duration {
        Duration(workload::settings::read_number(scenario, &SOAK))
    }

    fn grade(&self, node: &Node, run: &FinishedRun<'_>) -> Option<Failure> {
        node.grade(run)
    }

    fn count_activity(&self, config: &NodeConfig, _: &simulator::Exposure, counts: &mut Activity) {
        config.count_activity(counts);
    }

    fn explain_failure(&self, id: NodeId, node: &Node, failure: &mut Failure) -> bool {
        node.explain_errors(failure);
        node.explain_sockets(id, failure)
    }

    fn nondeterminism_causes(&self) -> Option<&'static str> {
        Some(NONDETERMINISM_CAUSES)
    }
}
