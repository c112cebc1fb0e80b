//! Replays `corpus/regressions`: runs that once failed through a bug of ours. Each capsule's `about` says which.

use squall::capsule::{Capsule, compare};
use squall::run::RunOptions;
use std::fs;

#[test]
fn every_run_that_once_failed_passes() {
    raft_kv::info();
    let files = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../corpus/regressions")).unwrap();
    let paths: Vec<_> = files.map(|file| file.unwrap().path()).collect();
    assert!(!paths.is_empty());
    for path in paths {
        let name = path.display().to_string();
        let capsule = Capsule::parse(&name, &fs::read_to_string(&path).unwrap()).unwrap();
        let (_, report) = compare(&capsule, RunOptions::default());
        assert_eq!(report.failure, None, "{name}: {}", capsule.scenario.about);
    }
}
