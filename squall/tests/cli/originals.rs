//! A command whose output replaces its input keeps the original.

use super::{file, squall};
use std::fs;

/// Its failure is gone, so no replay can write it again.
const TRACE: &[u8] = include_bytes!("../cases/early-vote/failed.jsonl.zst");

#[test]
fn a_trace_that_is_replayed_onto_itself_is_kept_and_compared() {
    let trace = &file("original-replayed", "trace.jsonl.zst", TRACE);
    let first = squall(&["replay", trace, "--trace", trace]);
    assert!(
        first.code == Some(103) && first.out.contains("equal events"),
        "{first:?}"
    );
    let second = squall(&["replay", trace, "--trace", trace]);
    assert!(second.code == Some(0) && second.err.contains(".2.orig"), "{second:?}");
    assert!(fs::read(format!("{trace}.orig")).unwrap() == TRACE);
}

#[test]
fn an_input_is_kept_however_the_output_spells_its_path() {
    let history = b"{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n";
    let cases: [(&[&str], &[u8]); 4] = [
        (&["replay", "--markdown"], TRACE),
        (&["view", "-o"], TRACE),
        (&["export", "--to", "csv", "-o"], TRACE),
        (&["check", "--html"], history),
    ];
    for (command, contents) in cases {
        let input = file("original-spelled", "input", contents);
        let output = format!("{}./input", input.strip_suffix("input").unwrap());
        let called = squall(&[command, &[&output, &input]].concat());
        assert!(called.err.contains("input.orig"), "{called:?}");
        assert!(fs::read(format!("{input}.orig")).unwrap() == contents);
    }
}

#[test]
fn a_scenario_is_kept_too() {
    let text = raft_kv::find("leader-isolation").unwrap().text;
    let commands: [&[&str]; 3] = [
        &["run", "--seed", "1", "--history"],
        &["sweep", "--seeds", "0..1", "--markdown"],
        &["shrink", "--seed", "1", "--bug", "L2", "--attempts", "1", "-o"],
    ];
    for command in commands {
        let scenario = file("original-scenario", "mine.toml", text);
        let called = squall(&[command, &[&scenario, &scenario]].concat());
        assert!(called.err.contains("mine.toml.orig"), "{called:?}");
        assert_eq!(fs::read_to_string(format!("{scenario}.orig")).unwrap(), text);
    }
}
