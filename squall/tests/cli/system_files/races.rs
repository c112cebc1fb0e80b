//! Holds at instructions and slow sites: what they find, and that their runs repeat.

use super::Lab;
use crate::{Called, assert_contains};
use serde_json::Value;

const LOST_UPDATE: &str = "assertion-total-rounds-failed";

fn describe(mode: &str, system: &str) -> String {
    format!(
        "system = {{ {system} }}\ntime.chaos = '2s'\n\
         [[process]]\nname = 'adder'\ncommand = '\"{{here}}/races\" {mode}'\nready = 'ready'\n\
         [[test]]\nname = 'wait'\nphase = 'faults'\ncommand = 'sleep 4'\n"
    )
}

fn lab(mode: &str, system: &str, flags: &[&str]) -> Lab {
    let lab = Lab::new(&describe(mode, system));
    lab.compile("races", flags);
    lab
}

fn find_digest(called: &Called) -> &str {
    let line = called.out.lines().find(|line| line.starts_with("digest"));
    line.unwrap_or_else(|| panic!("{called:?}"))
}

#[test]
fn a_race_without_a_call_is_found_in_a_stripped_program_and_only_by_holds() {
    let lab = lab("unlocked", "", &["-O2", "-s"]);
    lab.squall_unsaved("sweep races --seeds 0..4")
        .assert_ends(101, &[LOST_UPDATE]);
    lab.squall("run calm --seed 0 --set system.task_delays=100%")
        .assert_ends(0, &[]);
}

#[test]
fn holds_only_slow_a_correct_server() {
    let lab = lab("locked", "", &["-O2", "-s"]);
    for seed in 0..6 {
        lab.squall(&format!("run races --seed {seed}"))
            .assert_ends(0, &["thread-held"]);
    }
}

/// A reader would add the fields that an event lacks, so this looks at the lines themselves.
#[test]
fn events_name_their_threads_places_and_processes_in_fields() {
    let lab = lab("locked", "holds = true", &["-O2"]);
    let stop = "[[fault]]\nkind = 'stop'\nsignal = 'KILL'\nat = '1s'\nfor = '100ms'\n";
    lab.write(
        "kill.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'kill'\n{stop}"),
    );
    lab.squall("run kill.toml --seed 0 --trace trace.jsonl");
    let trace = lab.read("trace.jsonl");
    let events: Vec<Value> = trace.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let find = |kind: &str| events.iter().find(|event| event["kind"] == kind).expect(kind);
    let names = ["process-ends", "process-restarts", "test-ends"].map(|kind| &find(kind)["name"]);
    assert_eq!(names, ["adder", "adder", "wait"]);
    let held = find("thread-held");
    let [place, function] = ["place", "function"].map(|field| held[field].as_str().unwrap());
    assert!(place.starts_with(function) && held["thread"].is_string(), "{held}");
    assert!(find("thread-overtakes")["thread"].is_string());
}

#[test]
fn any_call_is_a_place_to_switch() {
    let lab = lab("call", "", &["-O2"]);
    lab.squall_unsaved("sweep calm --seeds 0..4")
        .assert_ends(101, &[LOST_UPDATE]);
}

#[test]
fn a_slow_site_is_slow_every_time() {
    let lab = lab("call", "task_delays = '0%'", &["-O2"]);
    let longest = (0..8).map(|seed| {
        lab.squall(&format!("run races --seed {seed} --trace trace.jsonl"));
        lab.read("trace.jsonl")
            .matches("after each `getppid` in add_around_call")
            .count()
    });
    assert!(longest.max() > Some(10));
}

#[test]
fn a_shrunk_capsule_replays_and_its_story_names_the_race() {
    let lab = lab("unlocked", "task_delays = '0%'", &["-O2", "-g"]);
    lab.squall("shrink races --seed 0 --attempts 120 -j1 -o small.json")
        .assert_ends(0, &[]);
    lab.squall("replay small.json")
        .assert_ends(0, &["every event is the same", LOST_UPDATE]);
    let story = lab.squall("explain small.json");
    story.assert_ends(
        0,
        &["is held for", "at add_unlocked", "(races.c:", "overtakes its thread"],
    );
    let (leads, steps) = story.out.split_once("How it happened").unwrap();
    assert!(
        leads.contains("add_unlocked") && steps.matches("is held for").count() <= 2,
        "{story:?}"
    );

    // The offsets of the capsule mean nothing in another build, and must not be used there.
    lab.compile("races", &["-O2", "-g", "-DSTEP=2"]);
    let replay = lab.squall("replay small.json --trace trace.jsonl");
    assert!(!lab.read("trace.jsonl").contains("thread-held"), "{replay:?}");
}

#[test]
fn a_run_with_holds_is_the_same_from_a_copy_and_from_nothing() {
    let lab = lab("locked", "boot = 0", &["-O2"]);
    // All but the first run of a sweep start from a copy, and a repeated one starts from nothing.
    let sweep = lab.squall_unsaved("sweep races --seeds 0..4 -j1 --verify-determinism all");
    assert!(!sweep.out.contains("FAIL") && sweep.out.contains("4 runs"), "{sweep:?}");
    let plain = lab.squall("run races --seed 3");
    let traced = lab.squall("run races --seed 3 --trace trace.jsonl");
    assert_eq!(find_digest(&plain), find_digest(&traced));
}

#[test]
fn a_program_that_checks_its_code_is_told_how_to_turn_holds_off() {
    let lab = lab("checks-itself", "", &["-O2"]);
    lab.squall("run races --seed 0")
        .assert_ends(100, &["set `system.holds = false`"]);
    lab.squall("run races --seed 0 --capsule found.json");
    lab.describe(&describe("checks-itself", "holds = false"));
    lab.squall("run races --seed 0").assert_ends(0, &["had no thread held"]);
    lab.squall("replay found.json").assert_ends(97, &[]);
    let sweep = lab.squall_unsaved("sweep --seeds 0..1");
    assert_contains(&sweep.err, &["scenarios left out, since `system.holds` is off: races"]);
}

#[test]
fn the_report_names_code_that_holds_cannot_reach() {
    let lab = lab("generates", "", &["-O2"]);
    lab.squall("run races --seed 0")
        .assert_ends(0, &["races had code without holds"]);
    lab.describe(&describe("locked", ""));
    assert!(!lab.squall("run races --seed 0").out.contains("without holds"));
}

#[test]
fn the_trace_of_a_mixed_run_replays_as_the_same_run() {
    let lab = lab("locked", "", &["-O2"]);
    for seed in 1..7 {
        let run = lab.squall(&format!(
            "run swarm --seed {seed} --set system.holds=false --trace trace.jsonl"
        ));
        assert_eq!(find_digest(&run), find_digest(&lab.squall("replay trace.jsonl")));
    }
}
