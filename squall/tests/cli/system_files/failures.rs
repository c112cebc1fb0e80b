//! A driven client's history is checked, and a failure is shrunk, stored, replayed and dumped.

use super::{CLIENT, Lab, SERVER};
use crate::run_printed;
use std::fs;

const FAILURE: &str = "out/failures/g-set--lost";

/// Returns a lab in which a sweep has found that the store loses what it has not synced.
pub(super) fn lose_a_write(options: &str) -> Lab {
    let lab = Lab::new(&format!("{CLIENT}{}", SERVER.replace("sync", "nosync")));
    let found = lab.squall(&format!("sweep crashes -j1 --set workload.operations=10 {options}"));
    found.assert_ends(100, &["g-set/lost"]);
    lab
}

#[test]
fn a_correct_server_passes_under_faults_and_repeats() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}"));
    let swept = lab.squall("sweep crashes broken-connections --seeds 0..1 --verify-determinism all");
    swept.assert_ends(0, &["PASS 2 runs of 2 scenarios, 2 repeated", "succeeded add"]);
}

#[test]
fn a_lost_write_is_shrunk_and_replayed_only_with_the_file() {
    let lab = lose_a_write("--shrink first");
    let story = lab.read(&format!("{FAILURE}/explained.txt"));
    assert!(story.contains("store: added") && story.contains("loses"), "{story}");

    let replay = format!("replay {FAILURE}");
    lab.squall(&replay)
        .assert_ends(0, &["REPRODUCED", "every event is the same"]);
    for command in ["replay", "explain", "shrink"] {
        lab.call(&format!("{command} {FAILURE}/capsule.json"))
            .assert_ends(3, &["--system FILE"]);
    }

    // The capsule still has the old command. The one that runs is that of the file.
    lab.describe(&format!("{CLIENT}{SERVER}"));
    lab.squall(&replay)
        .assert_ends(97, &["system.toml has changed", "GONE", "sweep --failed --out"]);
}

#[test]
fn a_dump_has_the_files_the_log_and_a_core_of_each_process() {
    let lab = lose_a_write("--shrink off");
    let dump = format!("replay {FAILURE} --break-at 200 --dump dump");
    lab.squall(&dump).assert_ends(100, &["dump/n0/core.store."]);
    let added = lab.read("dump/n0/log").matches("added").count();
    assert!(added > 0);
    assert_eq!(fs::read(lab.0.join("dump/n0/files/log")).unwrap().len(), 8 * added);
    let entries = fs::read_dir(lab.0.join("dump/n0"))
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let cores: Vec<_> = entries
        .filter(|path| path.file_stem().unwrap() == "core.store")
        .collect();
    assert_eq!(cores.len(), 1);
    assert!(fs::read(&cores[0]).unwrap().starts_with(b"\x7fELF"));
    lab.squall(&dump).assert_ends(3, &["it is not empty"]);
}

#[test]
fn a_dump_in_the_middle_of_a_power_cut_waits_for_its_end() {
    let lab = lose_a_write("--shrink off");
    lab.squall(&format!("replay {FAILURE} --trace trace.jsonl"));
    let trace = lab.read("trace.jsonl");
    let lost = trace.lines().find(|line| line.contains("\"kind\":\"lost\"")).unwrap();
    let event = &serde_json::from_str::<serde_json::Value>(lost).unwrap()["seq"];
    let dumped = lab.squall(&format!("replay {FAILURE} --break-at {event} --dump dump"));
    dumped.assert_ends(100, &["wrote the files"]);
}

#[test]
fn a_run_needs_no_scenario() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}[workload]\noperations = 3\n"));
    lab.squall("run --seed 0").assert_ends(0, &["swarm"]);
    lab.squall("run storm --seed 0").assert_ends(2, &["storm"]);
}

#[test]
fn a_retry_without_the_system_file_asks_for_it() {
    let retried = lose_a_write("--shrink off").call("sweep --failed");
    assert!(retried.code != Some(0), "{retried:?}");
    assert!((retried.out + &retried.err).contains("--system FILE.toml"));
}

#[test]
fn a_printed_command_repeats_the_run() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}[workload]\noperations = 3\n"));
    let file = lab.0.join("system.toml");
    let first = crate::squall(&["run", "calm", "--format", "json", "--system", file.to_str().unwrap()]).json();
    let again = run_printed(&format!("{} --format json", first["replay"].as_str().unwrap())).json();
    assert_eq!(again["verdict"], "pass");
    assert_eq!(again["digest"], first["digest"]);
}

#[test]
fn a_client_that_never_succeeds_earns_no_pass() {
    let lab = Lab::new("");
    for (command, said) in [
        ("sh -c 'echo cannot import >&2; exit 1'", "cannot import"),
        ("sleep 1000", "Does it flush its replies"),
    ] {
        lab.describe(&format!("{}{SERVER}", CLIENT.replace("{here}/store client", command)));
        lab.run_calm().assert_ends(98, &["not-exercised/client", said]);
    }
}

#[test]
fn the_listed_defaults_are_those_of_the_system_file() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}"));
    let listed = lab.squall("list settings --format json").json();
    for (key, default) in [
        ("cluster.nodes", "1"),
        ("system.durable", "true"),
        ("system.timer_slack", "drawn"),
    ] {
        let item = listed.as_array().unwrap().iter().find(|item| item["name"] == key);
        let about = item.unwrap()["about"].as_str().unwrap();
        assert!(about.ends_with(&format!("; default {default}")), "{key}: {about}");
    }
}

#[test]
fn scenarios_are_fitted_to_the_nodes_and_the_claims() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}[cluster]\nnodes = 2\n"));
    let short = "--seed 0 --set workload.operations=2 --format json";
    assert_eq!(
        lab.squall(&format!("run partitions {short}")).json()["draw"]["nodes"],
        2
    );

    lab.describe(&format!("{}{SERVER}", CLIENT.replace("durable = true\n", "")));
    let swept = lab.squall("sweep --seeds 0..1 --verify-determinism off --set workload.operations=2");
    swept.assert_ends(
        0,
        &["left out, since `system.durable` does not claim that writes survive their faults: crashes"],
    );
}

#[test]
fn a_story_keeps_the_first_of_many_failed_syncs() {
    let lab = Lab::new(&format!(
        "{CLIENT}{SERVER}[[test]]\nname = 'fails'\nphase = 'end'\ncommand = 'false'\n"
    ));
    let run = lab.squall("run calm --seed 0 --set disk.error=30% --set time.chaos=30s --trace trace.jsonl");
    run.assert_ends(100, &["test/fails"]);
    let trace = lab.read("trace.jsonl");
    let failed: Vec<&str> = trace
        .lines()
        .filter(|line| line.contains(r#""kind":"sync-failed""#))
        .collect();
    assert!(failed.len() > 4, "{failed:?}");
    let first: serde_json::Value = serde_json::from_str(failed[0]).unwrap();
    lab.call("explain trace.jsonl --lines 8")
        .assert_ends(0, &[&format!("#{} store (n0)", first["seq"])]);
}
