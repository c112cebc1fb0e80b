//! Tests of what needs the whole package `squall`: the command line, and the stories of `check!`.

use std::path::Path;
use std::process::Command;

/// This crate's profile leaves the engine unoptimised.
#[test]
fn an_unoptimised_sweep_says_so_once_but_not_in_json() {
    let count_notes = |more: &[&str]| {
        let mut sweep = Command::new(env!("CARGO_BIN_EXE_outside"));
        sweep.args([
            "sweep",
            concat!(env!("CARGO_MANIFEST_DIR"), "/tests/calm.toml"),
            "--seeds",
            "0..2",
        ]);
        sweep.args(more).env_clear();
        let output = sweep.current_dir(env!("CARGO_TARGET_TMPDIR")).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stderr).matches("[profile.dev]").count()
    };
    assert_eq!(count_notes(&[]), 1);
    assert_eq!(count_notes(&["--format", "json"]), 0);
    assert_eq!(count_notes(&["--quiet"]), 0);
}

#[test]
fn a_failed_check_tells_its_story_and_so_does_its_capsule() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("told");
    let _ = std::fs::remove_dir_all(&folder);
    let check = squall::check::Check::new(outside::CopyingStore, env!("CARGO_MANIFEST_DIR"), "tests/three.toml");
    let check = check.keeping_in(&folder);
    let found = squall::check_seeds!(check, 16).unwrap_err();
    assert!(
        found.contains("How it happened") && !found.contains("warning"),
        "{found}"
    );
    assert!(folder.join("stories/linearizable_register/view.html").is_file());
    let kept = squall::check_seeds!(check, 16).unwrap_err();
    assert!(
        kept.contains("kept from before") && kept.contains("How it happened"),
        "{kept}"
    );
}
