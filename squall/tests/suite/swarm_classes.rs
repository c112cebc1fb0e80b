//! The classes that a swarm draws for each system.

use super::assumptions::write;
use crate::read_again;
use squall::run::{RunOptions, run};
use squall::scenario::{FOR_ANY_SYSTEM, Scenario, When, parse};
use squall::swarm;
use squall_engine::internal::capsule::Capsule;
use squall_generators::alarms::register_systems;
use squall_scenario::scenario::Cue;
use squall_scenario::swarm::{CLASSES, ingredients};

/// Returns the two generic swarms for each of our systems.
fn list_swarms() -> Vec<Scenario> {
    let swarms = FOR_ANY_SYSTEM.iter().filter(|(_, text)| text.contains("[swarm]"));
    let read =
        |(name, text): &(&str, &str)| register_systems().map(|system| parse(name, text, &[], &system.known).unwrap());
    swarms.flat_map(read).collect()
}

fn draw(scenario: &Scenario, seed: u64) -> Scenario {
    swarm::resolve(scenario, seed).unwrap().into_owned()
}

#[test]
fn what_a_seed_draws_can_be_written_and_read_again() {
    let mut swarms = list_swarms();
    assert_eq!(swarms.len(), 6);
    swarms.push(write("raft-kv", "[swarm]\nshare = \"100%\"", &[]));
    for scenario in swarms {
        assert_eq!(read_again(&scenario), scenario);
        for seed in 0..15 {
            let drawn = draw(&scenario, seed);
            let again = parse("again", &drawn.to_toml(), &[], &drawn.known);
            assert_eq!(again, Ok(drawn), "seed {seed}");
        }
    }
}

#[test]
fn a_system_that_is_not_raft_gets_cues_and_nothing_that_only_raft_has() {
    for scenario in list_swarms().iter().filter(|swarm| swarm.known.system != "raft-kv") {
        let mut cues = 0;
        for drawn in (0..60).map(|seed| draw(scenario, seed)) {
            assert_eq!((drawn.operator, drawn.cluster.spares.largest()), (None, 0));
            for fault in &drawn.faults {
                let kind = fault.kind.name();
                assert!(!["upgrade", "wipe", "disk-rot", "disk-lie"].contains(&kind), "{kind}");
                let When::Reached(trigger) = fault.when else { continue };
                let is_cue = Cue::from_name(trigger.situation).is_some();
                assert!(is_cue || drawn.known.situations.contains(&trigger.situation));
                cues += u32::from(is_cue);
            }
        }
        assert!(cues > 30, "{cues}");
    }
}

#[test]
fn a_bare_swarm_of_raft_draws_every_class_whatever_edition_it_names() {
    let bare = write("raft-kv", "[swarm]", &[]);
    let all = ingredients::all(&bare, bare.swarm.as_ref().unwrap());
    // Among the ingredients, the codec is a setting.
    for class in CLASSES.iter().filter(|class| class.name != "codec") {
        assert!(all.iter().any(|one| one.name == class.name), "{}", class.name);
    }
    assert_eq!(write("raft-kv", "[swarm]\nedition = 1", &[]), bare);
}

#[test]
fn a_listed_class_is_drawn_although_the_system_names_none_of_its_situations() {
    let listed = write("abd-register", "[swarm]\nclasses = [\"transfer\"]", &[]);
    let all = ingredients::all(&listed, listed.swarm.as_ref().unwrap());
    assert!(all.iter().any(|one| one.name == "transfer"));
}

#[test]
fn the_names_in_stored_results_still_give_a_scenario() {
    for (retired, successor) in [("swarm-2", "swarm"), ("pairwise-2", "pairwise")] {
        assert_eq!(raft_kv::info().scenario(retired).unwrap().name, successor);
    }
}

#[test]
fn each_class_of_cues_and_files_passes_and_its_capsule_is_the_same_run() {
    for (seed, class) in (0..).zip(CLASSES.iter().skip_while(|class| class.name != "past-restart")) {
        let sections = format!(
            "[time]\nchaos = \"1500ms\"\n[swarm]\nshare = \"100%\"\nclasses = [\"{}\"]",
            class.name
        );
        let scenario = write("raft-kv", &sections, &[("cluster.nodes", "3")]);
        let report = run(&scenario, seed, RunOptions::default());
        assert_eq!(report.failure, None, "{}", class.name);
        let capsule = Capsule::of_seed("mine", &scenario, seed, None).unwrap();
        assert_eq!(capsule.outcome.end, report.end.0, "{}", class.name);
    }
}
