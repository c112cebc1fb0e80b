//! Runs the adapter's own command line. `cargo run -- sweep --seeds 0..20` tries more, and explains what it finds.

/// Returns the exit code and the report of a sweep.
pub fn sweep(arguments: &str) -> (Option<i32>, String) {
    let mut sweep = std::process::Command::new(env!("CARGO_BIN_EXE_first-adapter"));
    let out = format!("{}/{}", env!("CARGO_TARGET_TMPDIR"), arguments.replace(' ', ""));
    sweep.args(["sweep", "-j1", "--shrink", "off", "--out", &out]);
    let output = sweep.args(arguments.split(' ')).output().unwrap();
    let report = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code(), report)
}

#[test]
fn storms_pass_and_a_planted_mistake_is_found() {
    let (code, report) = sweep("storm --seeds 0..2 --verify-determinism all");
    assert_eq!(code, Some(0), "{report}");
    let (code, report) = sweep("crashes --seeds 0..5 --bug sent-before-sync");
    assert_eq!(code, Some(100), "{report}");
}
