//! `replay --without` on the systems of this repository. `system_files/what_if.rs` has real servers.

use crate::{Called, folder, squall_in};
use serde_json::Value;
use std::fs;
use std::path::Path;

pub(crate) fn read_events(trace: &Path) -> Vec<Value> {
    let text = fs::read_to_string(trace).unwrap();
    let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines.filter(|line| line["seq"].is_u64()).collect()
}

/// Asserts that `rest` is the run `whole` until the instant of its `fault`, and lacks that fault.
pub(crate) fn assert_lacks(whole: &[Value], rest: &[Value], fault: &Value) {
    let list = |events: &[Value], keep: &dyn Fn(&Value) -> bool| {
        let kept = events
            .iter()
            .filter(|it| keep(it) && it["kind"] != "trigger" && it["kind"] != "skip");
        Vec::from_iter(kept.map(|it| format!("{} {} {}", it["t"], it["kind"], it["node"])))
    };
    let is_earlier = |it: &Value| it["t"].as_u64() < fault["t"].as_u64();
    assert!(
        list(whole, &is_earlier) == list(rest, &is_earlier),
        "it differs before {fault}"
    );
    let is_alike = |it: &Value| ["t", "kind", "node", "id"].iter().all(|key| it[key] == fault[key]);
    assert_eq!(list(rest, &is_alike).len() + 1, list(whole, &is_alike).len(), "{fault}");
}

fn fail(name: &str, run: &str) -> (impl Fn(&str) -> Called, std::path::PathBuf) {
    let folder = folder(name);
    let inside = folder.clone();
    let call = move |line: &str| squall_in(&inside, line);
    call(&format!("run {run} --trace t.jsonl --capsule c.json")).assert_ends(100, &[]);
    (call, folder)
}

#[test]
fn a_failure_is_gone_without_the_fault_that_it_needs_and_no_file_changes() {
    let (call, folder) = fail("without-cause", "leader-isolation --seed 1 --bug L2");
    let read_all = || ["t.jsonl", "c.json"].map(|name| fs::read(folder.join(name)).unwrap());
    let before = read_all();
    call("replay c.json --trace of-capsule.jsonl");
    for (file, trace) in [
        ("t.jsonl", "t.jsonl"),
        ("c.json", "of-capsule.jsonl"),
        ("of-capsule.jsonl", "of-capsule.jsonl"),
    ] {
        let events = read_events(&folder.join(trace));
        let cuts = events.iter().filter(|it| it["kind"] == "cut");
        let cuts = Vec::from_iter(cuts.map(|it| format!("#{}", it["seq"]))).join(",");
        let replay = format!("replay {file} --without {cuts}");
        call(&replay).assert_ends(
            97,
            &["GONE: read-freshness/stale-read does not happen", "the network is cut"],
        );
        let result = call(&format!("{replay} --expect pass --format json"));
        assert_eq!(result.code, Some(0), "{result:?}");
        assert_eq!(result.json()["comparison"]["outcome"], "gone");
        assert!(result.json()["run"]["replay"].as_str().unwrap().contains("--without"));
    }
    assert!(before == read_all());
}

#[test]
fn each_kind_of_fault_is_left_out_and_nothing_before_it() {
    let folder = folder("without-kinds");
    let faults = [
        "kind = 'crash', target = 'n1', for = '50ms'",
        "kind = 'pause', target = 'n2', for = '50ms'",
        "kind = 'partition', for = '50ms'",
        "kind = 'clock-step', target = 'n0', by = '5ms'",
        "kind = 'disk-stall', target = 'n1', for = '20ms'",
        "kind = 'impair', target = 'n2', loss = '50%', for = '80ms'",
        "kind = 'power-loss', for = '10ms'",
    ];
    let timed = (2..)
        .zip(faults)
        .map(|(tenths, keys)| format!("{{ {keys}, at = '{tenths}00ms' }}"));
    let text = format!(
        "schema = 'squall-scenario/1'\nname = 'kinds'\ncluster.nodes = 3\ntime.chaos = '1s'\n\
         network = {{ loss = '2%', duplicate = '2%' }}\nexpect.never = ['whole-cluster-down']\n\
         workload.clients = 1\nfault = [{}]\n",
        Vec::from_iter(timed).join(",\n")
    );
    fs::write(folder.join("kinds.toml"), text).unwrap();
    // The last fault is the failure.
    let run = squall_in(&folder, "run kinds.toml --seed 0 --trace t.jsonl");
    assert_ne!(run.code, Some(0), "{run:?}");
    let whole = read_events(&folder.join("t.jsonl"));
    for kind in [
        "crash",
        "pause",
        "cut",
        "clock",
        "disk",
        "impair-links",
        "drop",
        "duplicate",
    ] {
        let is_it = |it: &&Value| it["kind"] == kind && it["t"] != 0 && (kind != "drop" || it["reason"] == "loss");
        let fault = whole
            .iter()
            .filter(is_it)
            .take(if kind == "crash" { 1 } else { 3 })
            .last()
            .expect(kind);
        // The story tells a copy where it arrives.
        let is_copy = |it: &&Value| kind == "duplicate" && it["copy"] == true && it["cause"] == fault["cause"];
        let step = &whole.iter().find(is_copy).unwrap_or(fault)["seq"];
        let result = squall_in(&folder, &format!("replay t.jsonl --without {step} --trace rest.jsonl"));
        result.assert_ends(0, &["STILL FAILS"]);
        assert_lacks(&whole, &read_events(&folder.join("rest.jsonl")), fault);
    }
}

#[test]
fn a_number_that_names_no_fault_is_refused_with_those_that_do() {
    let (call, _) = fail("without-mistakes", "leader-isolation --seed 1 --bug L2");
    call("replay t.jsonl --without 1").assert_err(2, &["#1 is no fault", "the network is cut"]);
    call("replay t.jsonl --without 99999999").assert_err(2, &["has no event 99999999"]);
    call("replay t.jsonl --without crash").assert_err(2, &["the number that the story has"]);
    call("replay 1 --without 5").assert_err(2, &["--trace"]);
    call("run calm --seed 0 --trace calm.jsonl");
    call("replay calm.jsonl --without 5").assert_err(2, &["this run passes"]);
}
