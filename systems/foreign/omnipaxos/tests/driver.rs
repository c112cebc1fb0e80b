//! Tests that the service is correct and deterministic with all features, and that the capsules of the library's
//! defects still fail.

use omnipaxos_kv::info;
use squall::run::{RunOptions, run};
use squall::scenario::parse;
use std::process::Command;

/// The hash maps in the library's cache must not affect the run.
#[test]
fn one_seed_is_one_run() {
    let set = [("system.unicache", "3"), ("system.batch_size", "1")].map(|(key, value)| (key.into(), value.into()));
    for name in ["compaction", "members"] {
        let scenario = parse(name, info().scenario(name).unwrap().text, &set, &info().known).unwrap();
        for seed in 0..3 {
            let [one, other] = [(); 2].map(|()| run(&scenario, seed, RunOptions::default()));
            assert_eq!(one.digest, other.digest, "{name} {seed}");
            assert!(one.failure.is_none(), "{name} {seed}: {:?}", one.failure);
        }
    }
}

#[test]
fn the_capsules_fail_as_recorded() {
    for defect in [1, 2, 3, 4, 5, 9, 10] {
        let capsule = format!("../capsules/omnipaxos-{defect}.capsule.json");
        let mut replay = Command::new(env!("CARGO_BIN_EXE_omnipaxos-kv"));
        let output = replay.args(["replay", &capsule, "--expect", "fail"]).output().unwrap();
        assert!(output.status.success(), "{capsule}: {output:?}");
    }
}
