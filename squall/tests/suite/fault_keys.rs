//! Tests the keys that aim a fault at the data of a node or keep its draws, and the swarms that rely on them.

use super::assumptions::{list_warned_keys, load, write};
use crate::{parse_text, read_again};
use simulator::FaultClass;
use squall::run::{RunOptions, RunReport, guarded};
use squall::scenario::{Scenario, When};
use squall::swarm;
use std::collections::BTreeSet;

fn run(scenario: &Scenario, seed: u64) -> RunReport {
    guarded(scenario, seed, RunOptions::default())
}

#[test]
fn a_disk_lies_on_the_node_that_the_file_names() {
    let scenario = load("lie-on-n2", &[]);
    assert_eq!(list_warned_keys(&scenario), [""; 0]);
    let report = run(&scenario, 1);
    assert_eq!(report.failure, None);
    assert!(report.exposure.count(FaultClass::LyingSync) > 0);
}

#[test]
fn every_fault_that_destroys_data_hits_the_named_node_within_the_budget() {
    for kind in [
        "\"disk-lie\"\nfor = \"1s\"",
        "\"disk-rot\"",
        "\"disk-misdirect\"",
        "\"wipe\"\nfor = \"1s\"\nidentity = \"old\"",
    ] {
        let sections = format!("[cluster]\nnodes = 5\n[[fault]]\nkind = {kind}\nevery = \"1s\"\ntarget = \"n3\"");
        let scenario = write("raft-kv", &sections, &[]);
        assert_eq!(read_again(&scenario), scenario);
        for seed in 0..10 {
            let parameters = squall_run::setup::Parameters::new(&scenario, seed);
            assert!(parameters.damageable.contains(3) && parameters.damageable.iter().count() == 2);
            let plan = squall_run::nemesis::plan(&scenario, &parameters, seed);
            let hit: BTreeSet<_> = plan
                .iter()
                .map(|planned| format!("{:?}", planned.action.target()))
                .collect();
            assert_eq!(hit, BTreeSet::from(["Some(Node(NodeId(3)))".to_owned()]), "{kind}");
        }
    }
}

#[test]
fn naming_more_than_a_minority_gets_a_warning_and_a_moving_target_is_refused() {
    let rot = |target| format!("[[fault]]\nkind = \"disk-rot\"\nat = \"2s\"\ntarget = \"{target}\"\n");
    let two = rot("n0") + &rot("n1");
    assert_eq!(
        list_warned_keys(&write("raft-kv", &two, &[])),
        ["fault.0.kind", "fault.1.kind"]
    );
    assert_eq!(
        list_warned_keys(&write("raft-kv", &two, &[("cluster.nodes", "5")])),
        [""; 0]
    );
    let text = format!("schema = \"squall-scenario/1\"\nname = \"mine\"\n{}", rot("leader"));
    let error = parse_text("mine", &text, &[]).unwrap_err().to_string();
    assert!(error.contains("mine:6:") && error.contains("a name such as"), "{error}");
}

#[test]
fn a_fault_keeps_its_draws_by_its_stream() {
    let crash = "[[fault]]\nkind = \"crash\"\nevery = \"200ms..1s\"\nfor = \"10ms..1s\"\n";
    let idle = "[[fault]]\nkind = \"pause\"\nwhen = \"snapshot-installed\"\nfor = \"1s\"\n";
    let digest = |faults: String| run(&write("raft-kv", &faults, &[("time.chaos", "2s")]), 1).digest;
    let both = digest(format!("{idle}{crash}"));
    assert_eq!(digest(format!("{crash}stream = 1\n")), both);
    assert_ne!(digest(crash.to_owned()), both);
}

#[test]
fn a_swarm_waits_only_for_situations_of_its_system_and_what_it_drew_can_be_read() {
    let scenario = write("abd-register", "[swarm]", &[]);
    for seed in 0..40 {
        let drawn = swarm::resolve(&scenario, seed).unwrap();
        for fault in &drawn.faults {
            if let When::Reached(trigger) = fault.when {
                let is_cue = squall_scenario::scenario::Cue::from_name(trigger.situation).is_some();
                assert!(
                    is_cue || drawn.known.situations.contains(&trigger.situation),
                    "{trigger:?}"
                );
            }
        }
        assert_eq!(read_again(&drawn).to_toml(), drawn.to_toml());
    }
}

#[test]
fn a_swarm_destroys_data_that_the_system_needs_only_on_request() {
    let destroys_data = |scenario: &Scenario| {
        let is_destructive = |kind: &str| ["wipe", "disk-rot", "disk-lie", "disk-misdirect"].contains(&kind);
        (0..20).any(|seed| {
            let drawn = swarm::resolve(scenario, seed).unwrap();
            drawn.faults.iter().any(|fault| is_destructive(fault.kind.name()))
        })
    };
    assert!(!destroys_data(&write("abd-register", "[swarm]", &[])));
    let beyond = write("abd-register", "[swarm]\nbeyond_assumptions = true", &[]);
    assert!(destroys_data(&beyond));
    assert_eq!(list_warned_keys(&beyond), ["swarm.beyond_assumptions"]);
}
