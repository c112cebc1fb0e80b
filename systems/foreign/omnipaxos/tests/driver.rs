//! Tests that the service is correct and deterministic with all features, and that the capsules of the library's
//! defects still fail.

/// The hash maps in the library's cache must not affect the run.
#[test]
fn one_seed_is_one_run() {
    for name in ["compaction", "members"] {
        let set = [("system.unicache", "3"), ("system.batch_size", "1")];
        checks::assert_repeats(&checks::scenario(omnipaxos_kv::register().info(), name, &set), 0..3);
    }
}

/// The capsule of defect 11 would pass if the workaround for defect 2 went by their common symptom.
#[test]
fn the_capsules_fail_as_recorded() {
    checks::assert_capsules_fail(
        env!("CARGO_BIN_EXE_omnipaxos-kv"),
        "omnipaxos",
        [1, 2, 3, 4, 5, 9, 10, 11],
    );
}
