//! Replays `corpus/regressions`: runs that once failed through a bug of ours. Each capsule's `about` says which.
//! A capsule whose verdict is `fail` shows a limit of Raft that the harness allows for, and must go on showing it.

use squall::run::RunOptions;
use squall_engine::internal::capsule::{Capsule, Expectation, Outcome, compare};
use std::fs;

#[test]
fn every_run_that_once_failed_ends_as_expected() {
    raft_kv::info();
    let files = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../corpus/regressions")).unwrap();
    let paths: Vec<_> = files.map(|file| file.unwrap().path()).collect();
    assert!(!paths.is_empty());
    for path in paths {
        let name = path.display().to_string();
        let capsule = Capsule::parse(&name, &fs::read_to_string(&path).unwrap()).unwrap();
        let (comparison, report) = compare(&capsule, RunOptions::default());
        let about = &capsule.scenario.about;
        match capsule.outcome.verdict {
            Expectation::Pass => assert_eq!(report.failure, None, "{name}: {about}"),
            Expectation::Fail => assert_eq!(comparison.outcome, Outcome::Reproduced, "{name}: {about}"),
        }
    }
}
