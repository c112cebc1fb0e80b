//! The page cache, the directory and aimed damage, from their keys to the bugs that they expose.

use super::assumptions::{list_warned_keys, write};
use crate::{load_builtin, parse_text, read_again};
use squall::run::{RunOptions, RunReport, run};
use squall::scenario::{FOR_ANY_SYSTEM, parse};
use squall::situations::Situation;

fn count(report: &RunReport, situation: &str) -> u64 {
    report.situations.count(Situation::from_name(situation).unwrap())
}

#[test]
fn every_system_survives_kills_failed_syncs_and_power_cuts() {
    squall_generators::alarms::register_systems();
    let (name, text) = FOR_ANY_SYSTEM
        .iter()
        .find(|(name, _)| *name == "kills-and-power-cuts")
        .unwrap();
    let generic = |system| parse(name, text, &[], &squall_run::run::registry::find(system).unwrap().known).unwrap();
    for scenario in [
        generic("paxos"),
        generic("abd-register"),
        load_builtin("page-cache", &[]),
    ] {
        assert_eq!(list_warned_keys(&scenario), [""; 0]);
        let reports = [0, 1].map(|seed| run(&scenario, seed, RunOptions::default()));
        for report in &reports {
            assert_eq!((&report.failure, count(report, "cached-data-lost")), (&None, 0));
        }
        for situation in ["restarted-from-cache", "phantom-write"] {
            assert!(reports.iter().any(|report| count(report, situation) > 0), "{situation}");
        }
    }
}

/// Each bug is found with the keys, again from its capsule, and not in the same seeds without them.
#[cfg(feature = "bugs")]
#[test]
fn each_part_of_the_model_exposes_a_bug_that_is_hidden_without_it() {
    let no_cache = [("disk.kill", "0%"), ("disk.phantom", "0%")];
    for (id, name, off) in [
        ("D12", "page-cache", &no_cache[..]),
        ("D13", "page-cache", &[("disk.directory_sync", "false")]),
        ("D14", "page-cache", &[("disk.phantom", "0%")]),
        ("D15", "aimed-damage", &[("fault.0.region", "50%..60%")]),
    ] {
        let bug = squall_run::run::registry::of(&load_builtin(name, &[])).bug(id).unwrap();
        let options = RunOptions {
            bug: Some(bug),
            ..RunOptions::default()
        };
        let scenario = load_builtin(name, &[]);
        let found = (0..10).find_map(|seed| Some((seed, run(&scenario, seed, options).failure?)));
        let (seed, failure) = found.unwrap_or_else(|| panic!("{id} is not found"));
        assert!(!failure.message.contains("unrelated"), "{id}: {}", failure.message);
        let capsule = squall_engine::internal::capsule::Capsule::of_seed(name, &scenario, seed, Some(bug)).unwrap();
        assert_eq!(capsule.signature(), Some(failure.signature.as_str()));
        let plain = load_builtin(name, off);
        assert!(
            (0..=seed).all(|seed| run(&plain, seed, options).failure.is_none()),
            "{id}"
        );
    }
}

#[test]
fn the_keys_are_read_back_the_same() {
    let sections = r#"
        disk = { kill = ["0%", "30%"], phantom = "5%", directory_sync = [false, true] }
        fault = [
            { kind = "disk-rot", at = "1s", file = [0, 7], region = ["any", "90%..100%"] },
            { kind = "disk-lie", at = "1s", for = "1s", region = "512B..4KiB" },
        ]"#;
    let scenario = write("raft-kv", sections, &[]);
    assert_eq!(read_again(&scenario), scenario);
}

#[test]
fn a_region_that_cannot_be_is_refused_with_a_remedy() {
    for (region, why) in [
        ("4KiB..1KiB", "is empty"),
        ("10%", "is empty"),
        ("50%..150%", "between 0 and 100%"),
        ("1KiB..50%", "write a range of bytes"),
        ("head", "write a range of bytes"),
    ] {
        let set = [("fault.0.region", region)];
        let text = raft_kv::find("aimed-damage").unwrap().text;
        let error = parse_text("mine", text, &set).unwrap_err().to_string();
        assert!(error.contains(why) && error.contains("fault.0.region"), "{error}");
    }
}

#[test]
fn only_a_system_that_syncs_its_directory_gets_that_from_a_swarm_and_without_a_warning() {
    for (system, is_ready) in [("raft-kv", true), ("paxos", false)] {
        let warned = list_warned_keys(&write(system, "disk.directory_sync = true", &[]));
        assert_eq!(warned.contains(&"disk.directory_sync".to_owned()), !is_ready);
        let swarm = write(system, "swarm = { share = \"30%\" }", &[]);
        let draw = |seed| squall::swarm::resolve(&swarm, seed).unwrap().disk.model;
        let models: Vec<_> = (0..20).map(draw).collect();
        assert!(models.iter().any(|model| !model.kill.is_zero()));
        assert!(models.iter().any(|model| !model.phantom.is_zero()));
        assert_eq!(models.iter().any(|model| model.directory_sync), is_ready);
    }
}
