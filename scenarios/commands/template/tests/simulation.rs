//! Each seed is another run of the scenario. A failure is shrunk, explained, and kept in `capsules`.

use squall::check::Check;

squall::check! {
    /// Clients see one copy of the data, the properties hold, and the store recovers.
    the_store_survives_faults(my_store::system(), "tests/faults.toml", cases = 32)
}

#[test]
fn the_scenario_finds_the_mutant() {
    let check = Check::new(my_store::system(), env!("CARGO_MANIFEST_DIR"), "tests/faults.toml");
    let check = check.with_bug("send-before-sync");
    let failure = (0..100).find_map(|seed| check.seed(seed).err());
    let failure = failure.expect("one of these seeds fails");
    assert!(failure.contains("decided-agrees"), "{failure}");
}
