//! Tests what the harness does with a system's assumptions, and that it raises no alarm within them.

use crate::{read_again, to_overrides};
use simulator::{Halt, NodeId, Time};
use squall::run::{RunOptions, guarded};
use squall::scenario::{FaultKind, Scenario, Warning, find_warnings, parse};
use squall::swarm;
use squall::verdict::{Failure, FailureKind};
use squall_engine::internal::capsule::Capsule;
use squall_generators::alarms::{Counts, Generator, compare_capsule, list_generators};
use squall_run::run::registry;
use squall_scenario::scenario::keys;
use std::collections::BTreeSet;

/// Reads a file of `cases/scenarios`.
pub fn load(name: &str, set: &[(&str, &str)]) -> Scenario {
    let path = format!("{}/tests/cases/scenarios/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    read("raft-kv", &std::fs::read_to_string(path).unwrap(), set)
}

/// Reads a scenario from its sections.
pub fn write(system: &str, sections: &str, set: &[(&str, &str)]) -> Scenario {
    read(
        system,
        &format!("schema = \"squall-scenario/1\"\nname = \"mine\"\n{sections}"),
        set,
    )
}

fn read(system: &str, text: &str, set: &[(&str, &str)]) -> Scenario {
    squall_generators::alarms::register_systems();
    let set = to_overrides(set);
    parse("mine", text, &set, &registry::find(system).unwrap().known).unwrap_or_else(|error| panic!("{error}"))
}

fn find_failure(scenario: &Scenario, seed: u64) -> Option<Failure> {
    guarded(scenario, seed, RunOptions::default()).failure
}

pub fn list_warned_keys(scenario: &Scenario) -> Vec<String> {
    find_warnings(scenario)
        .into_iter()
        .map(|warning| warning.path)
        .collect()
}

fn say(warnings: &[Warning]) -> String {
    warnings.iter().map(Warning::to_string).collect()
}

#[test]
fn a_lying_disk_is_warned_of_and_named_by_the_failure_and_by_its_capsule() {
    for name in ["lying-disk", "lying-disk-any-crash"] {
        assert!(
            say(&find_warnings(&load(name, &[]))).contains("`disk.distrust`"),
            "{name}"
        );
        assert_eq!(find_warnings(&load(name, &[("disk.distrust", "true")])), []);
    }
    let scenario = load("lying-disk", &[]);
    let capsule = Capsule::of_seed("mine", &scenario, 0, None).unwrap();
    for message in [
        find_failure(&scenario, 0).unwrap().message,
        capsule.outcome.message.unwrap(),
    ] {
        assert!(
            message.contains("broke an assumption") && message.contains("`disk.distrust`"),
            "{message}"
        );
    }
    assert_eq!(find_failure(&load("lying-disk", &[("disk.distrust", "true")]), 0), None);
}

#[test]
fn a_lease_bounds_the_clocks() {
    let frozen = load("lease-frozen-clock", &[]);
    for text in [say(&find_warnings(&frozen)), find_failure(&frozen, 9).unwrap().message] {
        assert!(
            text.contains("`cluster.lease`") && text.contains("`clock-freeze`"),
            "{text}"
        );
    }
    let warned = |lease: &str, rest: &str| {
        list_warned_keys(&write("raft-kv", &format!("[cluster]\nlease = {lease}\n{rest}"), &[]))
    };
    // Two clocks at 1.1 and 0.9 times the true rate differ by 22.2%.
    assert_eq!(warned("\"22%\"", "[clock]\ndrift = \"10%\""), ["clock.drift"]);
    assert_eq!(warned("\"23%\"", "[clock]\ndrift = \"10%\""), [""; 0]);
    assert_eq!(
        warned("[\"off\", \"23%\"]", "[clock]\ndrift = [\"1%\", \"10%\"]"),
        [""; 0]
    );
    assert_eq!(
        warned("[\"off\", \"5%\"]", "[clock]\ndrift = [\"1%\", \"10%\"]"),
        ["clock.drift"]
    );
    let drift = "[[fault]]\nkind = \"clock-drift\"\nevery = \"1s\"\nfor = \"3s\"\ndrift = \"10%\"\n";
    assert_eq!(warned("\"12%\"", drift), ["fault.0.drift"]);
    assert_eq!(warned("\"12%\"", &format!("{drift}target = \"n1\"")), [""; 0]);
}

#[test]
fn a_failure_within_the_assumptions_names_none() {
    let scenario = load("lying-disk", &[("disk.distrust", "true")]);
    let bug = registry::of(&scenario).bug("D1").ok();
    let report = guarded(
        &scenario,
        0,
        RunOptions {
            bug,
            ..RunOptions::default()
        },
    );
    assert!(!report.failure.unwrap().message.contains("assum"));
}

#[test]
fn no_built_in_scenario_gets_a_warning() {
    for info in squall_generators::alarms::register_systems() {
        for builtin in &info.scenarios {
            assert_eq!(
                find_warnings(&read(info.name, builtin.text, &[])),
                [],
                "{}",
                builtin.name
            );
        }
    }
}

#[test]
fn a_swarm_draws_only_what_the_system_survives() {
    let list_kinds = |scenario: &Scenario| -> BTreeSet<&str> {
        let drawn = (0..40).map(|seed| swarm::resolve(scenario, seed).unwrap().into_owned());
        drawn
            .flat_map(|drawn| drawn.faults)
            .map(|fault| fault.kind.name())
            .collect()
    };
    let destructive = BTreeSet::from(["disk-lie", "disk-rot", "disk-misdirect", "wipe"]);
    assert!(list_kinds(&write("raft-kv", "[swarm]", &[])).is_superset(&destructive));
    let register = list_kinds(&write(
        "abd-register",
        "[swarm]",
        &[("cluster.nodes", "3"), ("operator.min_voters", "3")],
    ));
    assert!(register.contains("crash") && register.contains("clock-step"));
    assert!(register.is_disjoint(&destructive));
    let leased = write(
        "raft-kv",
        "[swarm]\nclasses = [\"clock-step\", \"crash\"]",
        &[("cluster.lease", "1%"), ("cluster.check_quorum", "true")],
    );
    assert_eq!(list_kinds(&leased), BTreeSet::from(["crash"]));
    let listed = write("abd-register", "[swarm]\nclasses = [\"crash\", \"disk-rot\"]", &[]);
    assert_eq!(list_warned_keys(&listed), ["swarm.classes"]);
}

#[test]
fn a_drawn_delay_yields_to_an_override_of_its_counterpart() {
    let text = "[swarm]\n[network]\nlatency = \"1us..2us\"\n[disk]\nsync = \"1us..2us\"";
    for set in [
        ("network.latency", "5ms..6ms"),
        ("network.tail_max", "2us"),
        ("disk.sync", "5ms..6ms"),
        ("disk.slow_max", "2us"),
    ] {
        let scenario = write("raft-kv", text, &[set]);
        for seed in 0..40 {
            let drawn = swarm::resolve(&scenario, seed).unwrap_or_else(|error| panic!("{error}"));
            let overridden = match set.0 {
                "network.latency" => drawn.network.latency.max_ns,
                "network.tail_max" => drawn.network.tail_max_ns,
                "disk.sync" => drawn.disk.sync.max_ns,
                _ => drawn.disk.slow_max_ns,
            };
            assert_eq!(overridden, if set.1 == "2us" { 2_000 } else { 6_000_000 });
        }
    }
}

#[test]
fn a_default_that_fits_only_the_first_value_of_a_list_is_derived_again() {
    for sections in [
        "[network]\nlatency = [\"8us\", \"8ms\"]",
        "[disk]\nsync = [\"100us\", \"5ms\"]\n[swarm]",
        "[workload]\nmodel = [\"kv\", \"stack\", \"register\"]",
        "[time]\nallow_late = true\n[[fault]]\nkind = \"disk-misdirect\"\nat = [\"1s\", \"1m\"]",
        "[cluster]\nelection = [\"150ms..300ms\", \"10s..20s\"]",
    ] {
        let scenario = write("raft-kv", sections, &[]);
        // A journal, a worker and a fleet read this text.
        assert_eq!(read("raft-kv", &scenario.to_toml(), &[]), scenario);
        for seed in 0..12 {
            swarm::resolve(&scenario, seed).unwrap_or_else(|error| panic!("{error}"));
        }
    }
}

#[test]
fn a_swarm_keeps_the_nodes_that_a_scripted_command_names() {
    let scenario = write(
        "raft-kv",
        "[cluster]\nnodes = 6\n[[operator]]\nat = \"1s\"\ncampaign = \"n4\"\n[swarm]",
        &[],
    );
    for seed in 0..30 {
        let cluster = &swarm::resolve(&scenario, seed).unwrap().cluster;
        assert!(cluster.nodes.smallest() + cluster.spares.smallest() > 4, "seed {seed}");
    }
}

#[test]
fn an_outage_from_distrust_alone_names_the_assumption() {
    let sections = "[cluster]\nnodes = 1\n[time]\nchaos = \"2s\"\n[disk]\ndistrust = true\n\
        [[fault]]\nkind = \"crash\"\nat = \"1s\"\nfor = \"2s\"\n\
        [[fault]]\nkind = \"disk-misdirect\"\nat = \"1500ms\"\ntarget = \"n0\"";
    let message = find_failure(&write("raft-kv", sections, &[]), 0).unwrap().message;
    assert!(message.contains("only a minority loses data"), "{message}");
}

#[test]
fn a_capsule_says_that_its_targets_were_too_many() {
    let sections = "[cluster]\nnodes = 2\n[time]\nchaos = \"2s\"\n\
        [[fault]]\nkind = \"wipe\"\nidentity = \"old\"\ntarget = \"n1\"\nat = \"1s\"\nfor = \"100ms\"";
    let capsule = Capsule::of_seed("mine", &write("raft-kv", sections, &[]), 0, None).unwrap();
    let message = capsule.run(RunOptions::default()).failure.unwrap().message;
    assert!(message.contains("only a minority loses data"), "{message}");
}

#[test]
fn a_warning_names_the_section_of_the_node_that_has_the_value() {
    let node = "[[node]]\nnodes = [\"n1\"]\n";
    let small = write("raft-kv", &format!("{node}max_entry_bytes = \"8B\""), &[]);
    assert_eq!(list_warned_keys(&small), ["node.0.max_entry_bytes"]);
    let drifting = write(
        "raft-kv",
        &format!("[clock]\ndrift = \"5%\"\n{node}lease = \"1%\""),
        &[],
    );
    assert!(say(&find_warnings(&drifting)).contains("`node.0.lease`"));
}

#[test]
fn what_a_swarm_drew_can_be_read_although_it_is_slower_than_the_bounds_of_its_file() {
    let scenario = write(
        "raft-kv",
        "[cluster]\npre_vote = false\n[recovery]\ndurable = 4\n[swarm]",
        &[],
    );
    let drawn = (0..20).map(|seed| read("raft-kv", &swarm::resolve(&scenario, seed).unwrap().to_toml(), &[]));
    assert!(drawn.map(|drawn| drawn.recovery.durable).max() > Some(4));
}

#[test]
fn an_ordered_campaign_needs_leases_on_all_nodes_or_none() {
    let some = "[[node]]\nnodes = [\"n0\", \"n2\"]\nlease = \"1%\"\n";
    let ordered = format!("{some}[[operator]]\nat = \"1s\"\ncampaign = \"n1\"");
    assert_eq!(list_warned_keys(&write("raft-kv", &ordered, &[])), ["cluster.lease"]);
    assert_eq!(
        list_warned_keys(&write("raft-kv", &ordered, &[("cluster.lease", "1%")])),
        [""; 0]
    );
    assert_eq!(list_warned_keys(&write("raft-kv", some, &[])), [""; 0]);
}

#[test]
fn a_swarm_draws_no_lease_beside_the_clock_steps_of_its_file() {
    let scenario = write(
        "raft-kv",
        "[swarm]\n[[fault]]\nkind = \"clock-step\"\nevery = \"1s\"\nby = \"1s\"",
        &[],
    );
    for seed in 0..40 {
        let drawn = swarm::resolve(&scenario, seed).unwrap();
        assert!(!drawn.log_rules().lease && matches!(drawn.faults[0].kind, FaultKind::ClockStep { .. }));
    }
}

#[test]
fn spares_do_not_count_towards_the_majority_that_must_remain() {
    let sections = "[cluster]\nspares = 4\n[time]\nchaos = \"100ms\"\n[recovery]\nlasting = \"down\"";
    let scenario = write("abd-register", sections, &[]);
    let reports: Vec<_> = (0..20)
        .map(|seed| guarded(&scenario, seed, RunOptions::default()))
        .collect();
    assert!(reports.iter().all(|report| report.failure.is_none()));
    assert!(
        reports
            .iter()
            .any(|report| report.exposure.count(simulator::FaultClass::Crash) == 3)
    );
}

#[test]
fn a_system_with_its_own_timeout_needs_a_network_that_is_fast_enough_for_it() {
    let sections = "[cluster]\nelection = \"5s..10s\"\n[network]\nlatency = \"300ms\"";
    assert_eq!(list_warned_keys(&write("paxos", sections, &[])), ["network.latency"]);
    assert_eq!(list_warned_keys(&write("raft-kv", sections, &[])), [""; 0]);
}

#[test]
fn a_write_that_is_not_idempotent_must_not_arrive_twice() {
    let sections = "[network]\nclients = \"datagrams\"\nduplicate = \"5%\"";
    assert_eq!(
        list_warned_keys(&write("abd-register", sections, &[])),
        ["network.duplicate"]
    );
    assert_eq!(list_warned_keys(&write("paxos", sections, &[])), [""; 0]);
}

#[test]
fn a_client_waits_longer_for_a_write_that_it_cannot_retry() {
    let sections =
        "[time]\nchaos = \"100ms\"\n[network]\nclient_latency = \"30ms\"\n[workload]\nclients = 1\ntimeout = \"100ms\"";
    assert_eq!(find_failure(&write("abd-register", sections, &[]), 0), None);
}

#[test]
fn a_swarm_draws_no_lease_beside_a_node_without_check_quorum() {
    let scenario = write(
        "raft-kv",
        "[swarm]\n[[node]]\nnodes = [\"n0\"]\ncheck_quorum = false",
        &[],
    );
    assert!((0..20).all(|seed| !swarm::resolve(&scenario, seed).unwrap().log_rules().lease));
}

#[test]
fn a_lone_operator_section_may_have_lists() {
    let scenario = write("raft-kv", "[[operator]]\nevery = [\"1s\", \"2s\"]", &[]);
    assert_eq!(read_again(&scenario), scenario);
    assert_eq!(swarm::resolve(&scenario, 0).err(), None);
}

#[test]
fn recovery_looks_again_at_its_deadline() {
    assert_eq!(find_failure(&load("quiet-follower-reads", &[]), 0x12), None);
}

#[test]
fn recovery_waits_for_a_clock_that_was_set_back() {
    for (name, seed) in [
        ("clock-back-converge", 1),
        ("wandering-clock", 2),
        ("capsule-differs", 10),
    ] {
        assert_eq!(find_failure(&load(name, &[]), seed), None, "{name}");
    }
    let endless = load("wandering-clock", &[("fault.0.by", "-1h..1h")]);
    assert_eq!(list_warned_keys(&endless), ["fault.0.by"]);
}

#[test]
fn a_capsule_ends_as_its_seed_does() {
    assert_eq!(compare_capsule(&load("capsule-differs", &[]), 10), None);
}

#[test]
fn a_limit_of_the_simulator_is_inconclusive_and_its_advice_names_keys_that_exist() {
    let scenario = load("big-values", &[]);
    assert_eq!(list_warned_keys(&scenario), ["workload.value_bytes"]);
    let paths: Vec<String> = keys(&scenario.known).into_iter().map(|key| key.path).collect();
    let (node, at) = (NodeId(0), Time(1));
    for halt in [
        Halt::DiskFull {
            node,
            at,
            end: 9,
            max_bytes: 8,
        },
        Halt::QueueFull { at, queued: 9 },
    ] {
        let failure = Failure::halted(&halt);
        let named: Vec<&str> = failure.message.split('`').skip(1).step_by(2).collect();
        assert_eq!(failure.kind, FailureKind::Inconclusive);
        assert!(
            !named.is_empty() && named.iter().all(|key| paths.iter().any(|path| path == key)),
            "{named:?}"
        );
    }
}

#[test]
fn the_generated_files_cover_every_key_of_the_schema() {
    let generators = list_generators();
    let mut missing: BTreeSet<&str> = generators.iter().flat_map(Generator::list_keys).collect();
    // It lets a user fail a correct system for being slow, so files that look for false alarms must not have it.
    assert!(missing.remove("recovery.firm"));
    // These files are for state machines, which have no processes to stop or roll, no threads to hold and no calls.
    for kind in [
        "fault.stop.",
        "fault.hold-thread.",
        "fault.call.",
        "fault.rolling-restart.target",
        "fault.upgrade.target",
    ] {
        missing.retain(|key| !key.starts_with(kind));
    }
    for (number, generator) in (0..20_000).zip(generators.iter().cycle()) {
        let file = generator.generate(number);
        missing.retain(|key| !file.keys.contains(*key));
        if missing.is_empty() {
            return;
        }
    }
    panic!("no valid file sets {missing:?}");
}

#[test]
fn generated_files_raise_no_alarm_that_was_not_announced() {
    let (generators, mut counts) = (list_generators(), Counts::default());
    for (number, generator) in (0..60).zip(generators.iter().cycle()) {
        counts.add_file(&generator.generate(number), 2);
    }
    assert_eq!(counts.findings, [""; 0]);
    assert!(
        counts.passed > 90 && counts.with_faults > 90 && counts.compared > 3,
        "{counts}"
    );
}
