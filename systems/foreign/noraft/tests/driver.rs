//! Tests that the service is correct and deterministic, and that each planted driver bug is found.

use noraft_kv::register;

#[test]
fn one_seed_is_one_run() {
    checks::assert_repeats(&checks::scenario(register().info(), "members", &[]), 6..7);
}

#[test]
fn every_mistake_of_the_driver_is_found() {
    let names = ["calm", "bad-network", "halves", "crashes", "partitions"];
    let scenarios = names.map(|name| checks::scenario(register().info(), name, &[]));
    checks::assert_bugs_are_found(register().info(), &scenarios, 0..20, &[]);
}

#[test]
fn the_capsules_fail_as_recorded() {
    checks::assert_capsules_fail(env!("CARGO_BIN_EXE_noraft-kv"), "noraft", 1..=4);
}

#[test]
fn merging_safely_mends_the_first_capsule() {
    let binary = env!("CARGO_BIN_EXE_noraft-kv");
    let unsafely = r"merges_messages = true\nmerges_safely = false";
    checks::assert_mended(binary, "noraft-1", unsafely, "merges_safely = true");
}
