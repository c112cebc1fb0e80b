//! No command replaces a file of another failure that the user has not named.

use super::{CallExt, Called, command, folder, read_json};
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

const FAILURE: &str = "out/failures/one-durable-vote--vote-not-durable";

fn prepare(folder: &Path, line: &str) -> Command {
    let mut command = command();
    command
        .current_dir(folder)
        .env("SQUALL_OUT", "out")
        .args(line.split(' '));
    command
}

#[track_caller]
fn run(folder: &Path, line: &str, code: i32) -> Called {
    let called = prepare(folder, line).call();
    assert_eq!(called.code, Some(code), "{line}: {called:?}");
    called
}

#[test]
fn the_default_outputs_of_shrink_and_view_get_a_number() {
    let folder = &folder("replacing-shrink");
    run(folder, "shrink gusts --seed 0 --bug E1 --attempts 1", 0);
    let second = run(folder, "shrink gusts --seed 0 --bug E4 --attempts 1", 0);
    assert!(second.out.contains("replay shrunk-2.capsule.json"), "{second:?}");
    // The input may be shrunk in place.
    run(folder, "shrink shrunk.capsule.json --attempts 1", 0);
    assert_eq!(read_json(folder.join("shrunk.capsule.json"))["bug"], "E1");
    assert_eq!(read_json(folder.join("shrunk-2.capsule.json"))["bug"], "E4");
    assert_eq!(fs::read_dir(folder).unwrap().count(), 2);

    run(folder, "run gusts --seed 0 --bug E4 --trace shrunk.jsonl", 100);
    for (input, page) in [
        ("shrunk.capsule.json", "shrunk.html"),
        ("shrunk.jsonl", "shrunk-2.html"),
        ("shrunk.capsule.json", "shrunk.html"),
    ] {
        assert_eq!(
            run(folder, &format!("view {input} --format json"), 0).json()["page"],
            page
        );
    }
}

#[test]
fn a_sweep_keeps_the_results_and_the_trace_of_another_failure() {
    let folder = &folder("replacing-sweep");
    let failure = folder.join(FAILURE);
    let first = "sweep gusts --seeds 0..1 --bug E1";
    run(folder, first, 100);
    assert!(!run(folder, first, 100).err.contains("results.json"));
    assert!(!failure.join("trace.previous.jsonl.zst").exists());
    let trace = fs::read(failure.join("trace.jsonl.zst")).unwrap();
    let results = fs::read(folder.join("out/results.json")).unwrap();
    fs::write(failure.join("capsule.json"), "of a system that this program lacks").unwrap();

    let second = run(folder, "sweep gusts --seeds 1..9 --bug E1", 100);
    assert!(second.err.contains("kept as out/results.previous.json"), "{second:?}");
    assert!(fs::read(folder.join("out/results.previous.json")).unwrap() == results);
    assert!(fs::read(failure.join("trace.previous.jsonl.zst")).unwrap() == trace);
    let summary = fs::read_to_string(failure.join("summary.previous.md")).unwrap();
    assert!(
        summary.contains("/trace.previous.jsonl.zst") && !summary.contains("/trace.jsonl.zst"),
        "{summary}"
    );
    assert!(failure.join("capsule-other.json").exists() && folder.join("out/report.previous.html").exists());

    let passing = "sweep calm --set time.chaos=1s --seeds";
    assert!(
        run(folder, &format!("{passing} 0..1"), 0)
            .err
            .contains("results.previous.2.json")
    );
    assert!(
        run(folder, &format!("{passing} 1..2"), 0)
            .err
            .contains("results.json is replaced")
    );
}

#[test]
fn sweeps_at_the_same_time_keep_each_others_results() {
    let folder = &folder("replacing-together");
    let children = ["E1", "E4"].map(|bug| {
        let mut sweep = prepare(folder, &format!("sweep gusts --seeds 0..1 --bug {bug}"));
        sweep.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
    });
    for mut child in children {
        assert_eq!(child.wait().unwrap().code(), Some(100));
    }
    let bugs = ["out/results.json", "out/results.previous.json"]
        .map(|name| read_json(folder.join(name))["failures"][0]["run"]["bug"].clone());
    assert!(bugs == ["E1", "E4"] || bugs == ["E4", "E1"], "{bugs:?}");
}
