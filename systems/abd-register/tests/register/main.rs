//! The register survives storms, each of its planted bugs is found, and a failure shrinks to a tiny case.

mod told;

use abd_register::{AbdRegister, info};
use squall::check::Check;
use squall::run::{RunOptions, run};
use squall::scenario;
use squall::situations::Situation;
use squall_engine::internal::capsule::Capsule;
use squall_engine::internal::shrink::{Options, shrink};
use squall_run::run::registry;
use squall_test_support::systems;
use std::sync::atomic::AtomicBool;

squall::check! {
    /// A read always returns the last write, and no replica reverts to an older value.
    the_register_survives_storms(AbdRegister, "tests/storm.toml", cases = 24)
}

fn storm() -> scenario::Scenario {
    systems::parse(info(), "storm.toml", include_str!("../storm.toml"), &[])
}

#[test]
fn every_scenario_for_any_system_is_one_for_the_register() {
    systems::assert_passes_every_scenario(info());
}

#[test]
fn each_mutant_is_found_and_the_code_without_it_passes_the_same_seed() {
    let mut storm = storm();
    // One check at the end gives the same verdict for less. The other tests check online.
    storm.expect.online = false;
    // The rarest bug first shows at seed 254, and the others within a few seeds from anywhere.
    for (bug, failure) in systems::find_mutants(info(), &storm, |_| 250) {
        let expected = ["linearizable/register", "tags-grow/older"];
        assert!(expected.contains(&failure.signature.as_str()), "{}: {failure}", bug.id);
    }
}

#[test]
fn its_own_words_are_counted_drawn_and_shrunk() {
    let storm = storm();
    let repaired = Situation::from_name("read-repaired").expect("the system declares it");
    let reports: Vec<_> = (0..8).map(|seed| run(&storm, seed, RunOptions::default())).collect();
    assert!(reports.iter().any(|report| report.situations.count(repaired) > 0));
    let of_leaders =
        |report: &squall::run::RunReport| report.situations.iter().any(|(of, _)| of.name().contains("leader"));
    assert!(!reports.iter().any(of_leaders), "a register has no leaders");
    let bug = registry::of(&storm).bug("half-quorum").unwrap();
    let fails = |seed: &u64| {
        let options = RunOptions {
            bug: Some(bug),
            ..RunOptions::default()
        };
        run(&storm, *seed, options).failure.is_some()
    };
    let seed = (0..60).find(fails).expect("half of the replicas are no majority");
    let capsule = Capsule::of_seed("storm.toml", &storm, seed, Some(bug)).unwrap();
    let options = Options {
        jobs: 1,
        time: None,
        attempts: 400,
    };
    let small = shrink(&capsule, &options, &AtomicBool::new(false), &mut ())
        .unwrap()
        .capsule;
    assert_eq!(small.signature(), capsule.signature());
    assert!(
        small.outcome.events < capsule.outcome.events / 4,
        "{}",
        small.outcome.events
    );
    let again = Capsule::parse("the capsule", &small.to_json()).unwrap();
    assert_eq!(again.scenario.known.system, "abd-register");
    assert_eq!(
        again.run(RunOptions::default()).digest.to_string(),
        small.outcome.digest
    );
}

#[test]
fn a_setting_is_read_with_its_bounds_and_its_place() {
    let refused = |text: &str| {
        let text = format!("schema = \"squall-scenario/1\"\nname = \"mine\"\n{text}\n");
        scenario::parse("mine.toml", &text, &[], &info().known)
            .unwrap_err()
            .to_string()
    };
    let slow = refused("[system]\nfast_reeds = true");
    assert!(
        slow.contains("mine.toml:4:1") && slow.contains("did you mean `fast_reads`?"),
        "{slow}"
    );
    assert!(refused("[system]\nfast_reads = 3").contains("mine.toml:4:14"));
    assert!(refused("[system]\nname = \"raft\"").contains("this program has no system \"raft\""));
    assert!(refused("[workload]\nmodel = \"bank\"").contains("expected one of register"));
    let storm = storm();
    assert_eq!(
        scenario::parse("again", &storm.to_toml(), &[], &info().known).unwrap(),
        storm
    );
}

#[test]
#[should_panic(expected = "did you mean")]
fn a_property_test_skips_only_a_property_that_exists() {
    let check = Check::new(AbdRegister, env!("CARGO_MANIFEST_DIR"), "tests/storm.toml");
    let _ = check.skip_property("tags-grow").skip_property("tag-grow");
}

#[test]
fn it_runs_on_the_largest_cluster() {
    systems::assert_passes_on_the_largest_cluster(info());
}

#[test]
fn the_environment_overrides_the_number_of_seeds() {
    let mut test = std::process::Command::new(std::env::current_exe().unwrap());
    test.args(["--exact", "the_register_survives_storms", "--nocapture"]);
    let output = test.env("PROPTEST_CASES", "0").output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && said.contains("inconclusive: no seed"),
        "{said}"
    );
}

#[test]
fn the_register_holds_no_elections_so_no_network_is_too_slow_for_them() {
    let slow = [("network.latency".to_owned(), "20ms..400ms".to_owned())];
    let scenario = systems::parse(info(), "storm.toml", include_str!("../storm.toml"), &slow);
    for seed in 0..10 {
        assert_eq!(run(&scenario, seed, RunOptions::default()).failure, None);
    }
}
