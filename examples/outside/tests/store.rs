//! Property tests of the crate's own code, as an outside user would write them.

use outside::CopyingStore;
use squall::check::Check;

squall::check!(CopyingStore, "tests/calm.toml", cases = 8);

/// A few seeds find the bug. The failure is shrunk, saved, and reproduced from the capsule alone.
#[test]
fn two_writers_are_found_out() {
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("capsules");
    let _ = std::fs::remove_dir_all(&folder);
    let check = Check::new(CopyingStore, env!("CARGO_MANIFEST_DIR"), "tests/three.toml").keeping_in(&folder);
    let failure = squall::check_seeds!(check, 16).unwrap_err();
    assert!(
        failure.contains("linearizable/register") && failure.contains("shrunk:"),
        "{failure}"
    );
    let kept = check.kept().unwrap_err();
    assert!(kept.contains("kept from before"), "{kept}");
    assert!(kept.contains("read"), "the contradicting operations are shown: {kept}");
}
