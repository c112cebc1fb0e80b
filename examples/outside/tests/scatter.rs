//! Tests what Squall tells a user about a system's assumptions and its determinism. They need only `squall-engine`.

#![expect(
    clippy::disallowed_types,
    reason = "the system under test must send in the order of a `HashSet`"
)]

use outside::{Request, Response};
use serde::Serialize;
use squall::check::Check;
use squall::prelude::*;
use squall::scenario::{Scenario, find_warnings, parse};
use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

#[derive(Clone, Serialize)]
struct Ping;

impl Payload for Ping {}

/// Pings every node for each request, and stores nothing.
struct Node {
    is_hashed: bool,
}

impl Process for Node {
    type Config = bool;
    type Message = Ping;
    type Request = Request;
    type Response = Response;

    fn boot(is_hashed: &bool, _: &DiskImage<'_>, _: &mut Context<'_, Self>) -> Self {
        Self { is_hashed: *is_hashed }
    }

    fn on_message(&mut self, _: NodeId, _: Ping, _: &mut Context<'_, Self>) {}

    fn on_request(&mut self, client: ClientId, Request(number, _, write): Request, ctx: &mut Context<'_, Self>) {
        let nodes: Vec<NodeId> = match self.is_hashed {
            true => ctx.nodes().collect::<HashSet<_>>().into_iter().collect(),
            false => ctx.nodes().collect(),
        };
        nodes.into_iter().for_each(|node| ctx.send(node, Ping));
        ctx.respond(client, Response(number, write.is_none().then(Value::default)));
    }
}

const HASHED: Setting = Setting::flag("hashed", false, "whether a node sends in the order of a hash set");
const LEASED: Setting = Setting::flag("leased", false, "whether the system depends on its clocks");

struct Scatter;

impl System for Scatter {
    type Process = Node;

    fn name(&self) -> &'static str {
        "scatter"
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Register]
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> bool {
        cluster.flag(HASHED.name)
    }

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Request> {
        outside::CopyingStore.request(operation, attempt)
    }

    fn answer(&self, response: Response) -> Answer {
        outside::CopyingStore.answer(response)
    }

    fn settings(&self) -> &'static [Setting] {
        &[HASHED, LEASED]
    }

    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        let usual = Assumptions::usual(cluster.scenario);
        match cluster.flag(LEASED.name) {
            true => usual.need_clocks_within(1_000, "system.leased"),
            false => usual,
        }
    }
}

const HEAD: &str = "schema = \"squall-scenario/1\"\nname = \"mine\"\n[cluster]\nnodes = 3\n[time]\nchaos = \"2s\"\n";

fn read_scenario(sections: &str, leased: bool) -> Scenario {
    // As an override, because a swarm draws the settings that a file gives.
    let set = [("system.leased".to_owned(), leased.to_string())];
    let known = squall::register(Scatter).known;
    parse("mine", &format!("{HEAD}{sections}"), &set, &known).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns a check of a scenario, and the folder of its capsules.
fn prepare_check(test: &str, sections: &str) -> (Check, PathBuf) {
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);
    let _ = std::fs::remove_dir_all(&root);
    std::fs::create_dir_all(&root).unwrap();
    std::fs::write(root.join("mine.toml"), format!("{HEAD}{sections}")).unwrap();
    (
        Check::new(Scatter, root.to_str().unwrap(), "mine.toml"),
        root.join("capsules"),
    )
}

#[test]
fn a_scenario_beyond_the_assumptions_gets_a_warning() {
    let step = "[[fault]]\nkind = \"clock-step\"\nat = \"1s\"\nby = \"100ms\"\n";
    assert_eq!(find_warnings(&read_scenario(step, false)), []);
    let warnings = find_warnings(&read_scenario(step, true));
    let said: String = warnings.iter().map(ToString::to_string).collect();
    assert!(
        said.contains("scatter assumes that no clock jumps while `system.leased` is on"),
        "{said}"
    );
}

#[test]
fn a_swarm_draws_within_the_assumptions() {
    let list_kinds = |leased: bool| -> BTreeSet<&str> {
        let swarm = "[swarm]\nclasses = [\"clock-step\", \"crash\"]\n";
        let scenario = read_scenario(swarm, leased);
        let drawn = (0..40).map(|seed| squall::swarm::resolve(&scenario, seed).unwrap().into_owned());
        let faults = drawn.flat_map(|drawn| drawn.faults);
        faults.map(|fault| fault.kind.name()).collect()
    };
    assert_eq!(list_kinds(false), BTreeSet::from(["clock-step", "crash"]));
    assert_eq!(list_kinds(true), BTreeSet::from(["crash"]));
}

#[test]
fn sends_in_the_order_of_a_hash_set_fail_a_check_that_would_pass() {
    let lenient = "[expect]\nproperties = [\"recovers\"]\n";
    assert_eq!(squall::check_seeds!(prepare_check("ordered", lenient).0, 2), Ok(()));
    let (check, capsules) = prepare_check("hashed", &format!("[system]\nhashed = true\n{lenient}"));
    let failure = squall::check_seeds!(check, 1).unwrap_err();
    for part in [
        "non-determinism/digest",
        "equal events:",
        "\"kind\":\"send\"",
        "HashSet",
        "not kept",
    ] {
        assert!(failure.contains(part), "{part}: {failure}");
    }
    assert!(!capsules.exists());
}

#[test]
fn a_failure_that_does_not_repeat_gets_no_capsule() {
    let (check, capsules) = prepare_check("unsteady", "[system]\nhashed = true\n");
    let summary = check.keep(0);
    assert!(
        summary.starts_with("not kept") && summary.contains("equal events:"),
        "{summary}"
    );
    assert!(!capsules.exists());
}
