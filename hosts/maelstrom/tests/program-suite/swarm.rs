//! The swarm's faults follow from whether a program claims to be durable.

use crate::claims::assert_claimed_faults_meet;
use crate::lab::{Lab, Ran, exit};
use squall_engine::scenario::{Scenario, parse};
use squall_engine::swarm::resolve;

/// Drawing needs no program that runs: the swarm then assumes a pace.
const ANY_PROGRAM: [(&str, &str); 2] = [("system.program", "absent.wasm"), ("system.workload", "lin-kv")];
const HINT: &str = "a node stores data";

fn load_swarm(set: &[(&str, &str)]) -> Scenario {
    let info = squall_program::register().info();
    let set = ANY_PROGRAM.iter().chain(set);
    let set: Vec<_> = set.map(|(key, value)| (key.to_string(), value.to_string())).collect();
    parse("swarm", info.scenario("swarm").unwrap().text, &set, &info.known).unwrap()
}

fn sweep_ids(options: &str) -> Ran {
    let lab = Lab::new();
    lab.write("ids.py", include_str!("ids.py"));
    lab.squall(&format!(
        "sweep {options} --program 'python3 ids.py' -w unique-ids --shrink off --format human"
    ))
}

#[test]
fn each_claimed_kind_of_fault_meets_each_other_in_the_swarm() {
    for durable in ["true", "false"] {
        let set = [&ANY_PROGRAM[..], &[("system.durable", durable)]].concat();
        let claimed = assert_claimed_faults_meet(squall_program::register().info(), &set);
        assert!(claimed.contains("partitions"));
        assert_eq!(claimed.contains("restarts"), durable == "true");
        assert_eq!(claimed.contains("failed syncs"), durable == "true");
    }
}

#[test]
fn without_the_claim_no_seed_restarts_a_node() {
    let swarm = load_swarm(&[]);
    for seed in 0..64 {
        for fault in &resolve(&swarm, seed).unwrap().faults {
            let kind = fault.kind.name();
            assert!(!["crash", "power-loss", "crash-at-disk"].contains(&kind), "{kind}");
        }
    }
}

#[test]
fn restarts_that_a_file_lists_are_drawn_only_with_the_claim() {
    let listed = load_swarm(&[
        ("swarm.classes", r#"["crash", "crash-loop"]"#),
        ("swarm.turnover", "0%"),
        ("swarm.share", "100%"),
    ]);
    for (durable, has_faults) in [("true", true), ("false", false)] {
        let set = [("system.durable".to_owned(), durable.to_owned())];
        let swarm = parse("swarm", &listed.to_toml(), &set, &listed.known).unwrap();
        assert_eq!(!resolve(&swarm, 0).unwrap().faults.is_empty(), has_faults);
    }
}

#[test]
fn classes_on_the_command_line_are_drawn_without_the_claim() {
    let swarm = load_swarm(&[("swarm.classes", r#"["crash"]"#)]);
    assert!((0..16).any(|seed| !resolve(&swarm, seed).unwrap().faults.is_empty()));
}

#[test]
fn the_swarm_finds_a_missing_sync_in_a_durable_program() {
    let ran = sweep_ids("swarm --seeds 0..8 --set system.durable=true");
    ran.exits(exit::SAFETY).says("unique-ids/duplicate");
    assert!(!ran.text.contains(HINT), "{}", ran.text);
}

#[test]
fn a_node_that_uses_the_disk_without_the_claim_is_no_pass() {
    let ran = sweep_ids("calm --seeds 0..2 --set time.chaos=1s");
    ran.exits(exit::INCONCLUSIVE).says("not-exercised/restart").says(HINT);
}
