//! Tests that share a folder of capsules keep out of each other's way.

use crate::load_builtin;
use squall_engine::check::Check;
use squall_engine::internal::capsule::Capsule;
use squall_engine::scenario::Scenario;
use std::fs;
use std::path::{Path, PathBuf};

/// Seed 0 of `calm` fails with this bug.
const BUG: &str = "E4";

fn calm() -> Scenario {
    load_builtin("calm", &[])
}

fn empty_folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    folder
}

#[test]
fn two_tests_with_the_same_failure_each_keep_their_own() {
    let folder = empty_folder("same-failure");
    let checks = ["one", "two"].map(|name| Check::of_scenario(name, calm()).with_bug(BUG).keeping_in(&folder));
    for check in &checks {
        let summary = check.keep(0);
        assert!(summary.starts_with("shrunk"), "{summary}");
    }
    for check in &checks {
        assert!(check.kept().unwrap_err().contains("kept from before"));
    }
}

#[test]
fn a_test_replays_only_its_own_capsules() {
    let folder = empty_folder("other-owners");
    let file = folder.join("found.capsule.json");
    let bug = raft_kv::bug(BUG).ok();
    let text = Capsule::of_seed("one", &calm(), 0, bug).unwrap().to_json();
    let without_bug = Check::of_scenario("one", calm()).keeping_in(&folder);
    let owner = without_bug.clone().with_bug(BUG);
    let of_other_scenario = Check::of_scenario("two", calm()).with_bug(BUG).keeping_in(&folder);

    fs::write(&file, text.replace("raft-kv", "another-system")).unwrap();
    assert_eq!(of_other_scenario.kept(), Ok(()));
    assert_eq!(owner.kept(), Ok(()));

    fs::write(&file, &text).unwrap();
    assert!(owner.kept().unwrap_err().contains("kept from before"));
    assert_eq!(without_bug.kept(), Ok(()));

    for damaged in [&text[..text.len() / 2], &text.replace("[cluster]", "[clutter]")] {
        fs::write(&file, damaged).unwrap();
        assert!(owner.kept().unwrap_err().contains("found.capsule.json"));
    }
}
