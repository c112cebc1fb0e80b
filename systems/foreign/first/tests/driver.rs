//! Tests that the adapter passes, and that the guide's table of mistakes is right.

use std::process::Command;

/// Returns the exit code and the report of a sweep.
fn sweep(arguments: &str) -> (Option<i32>, String) {
    let mut sweep = Command::new(env!("CARGO_BIN_EXE_first-adapter"));
    sweep.args(["sweep", "-j1", "--shrink", "off", "--out", env!("CARGO_TARGET_TMPDIR")]);
    let output = sweep.args(arguments.split(' ')).output().unwrap();
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn only_the_mistakes_fail() {
    let (code, report) = sweep("storm --seeds 0..2 --verify-determinism all");
    assert_eq!(code, Some(0), "{report}");
    let guide = include_str!("../../../../docs/guide/somebody-elses-crate.md");
    let table = guide.split("| mistake |").nth(1).unwrap().lines().skip(2);
    let rows: Vec<_> = table.take_while(|row| !row.is_empty()).collect();
    assert_eq!(rows.len(), 8);
    for row in rows {
        let cells: Vec<_> = row.split('|').map(|cell| cell.trim_matches([' ', '`'])).collect();
        let (code, report) = sweep(&format!("{} --bug {} --seeds 0..{}", cells[2], cells[1], cells[4]));
        // A violation exits with 100, and a panic with 101.
        assert!(
            matches!(code, Some(100 | 101)) && report.contains(cells[3]),
            "{row}: {report}"
        );
    }
}
