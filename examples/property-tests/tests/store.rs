//! Property tests of a replicated store. Each seed is a different run of the scenario, and each run is checked against
//! all properties.

squall::check! {
    /// No write is lost and no read is stale, whichever node leads.
    the_store_survives_rolling_isolation(raft_kv::system(), "tests/rolling-isolation.toml", cases = 16)
}

/// An example failure: a seed finds a planted bug in the core, and the failure is shrunk, saved, and reproduced from
/// the capsule alone.
#[test]
fn a_failure_is_shrunk_and_kept_and_tried_first_from_then_on() {
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("capsules");
    let _ = std::fs::remove_dir_all(&folder);
    let check = squall::check::Check::new(
        raft_kv::system(),
        env!("CARGO_MANIFEST_DIR"),
        "tests/rolling-isolation.toml",
    );
    let check = check.with_bug("A1").keeping_in(&folder);
    let failure = squall::check_seeds!(check, 64).unwrap_err();
    assert!(
        failure.contains("linearizable/kv") && failure.contains("squall replay"),
        "{failure}"
    );
    let kept = check.kept().unwrap_err();
    assert!(kept.contains("kept from before"), "{kept}");
    assert_eq!(check.skip_property("linearizable").kept(), Ok(()));
}
