//! A failure of real servers loses its time, its faults and its noise in few attempts.

use super::{CLIENT, Lab, SERVER};
use serde_json::Value;
use simulator::Decisions;
use simulator::internal::delays::find_hold_interval;

/// A long run with a busy server, holds, and faults of several sorts. Only a crash is needed to lose a write.
const EVERYTHING: &str = "
schema = 'squall-scenario/1'
name = 'everything'
time.chaos = '12s'
disk = { sync = '10ms..40ms', lost = '100%' }
system = { holds = true, partial_io = '50%' }
workload = { clients = 4, think = '100ms..400ms' }
fault = [
    { kind = 'pause', target = 'any', every = '1s..2s', for = '100ms..300ms' },
    { kind = 'stop', signal = 'KILL', every = '2s..3s', for = '50ms..100ms' },
    { kind = 'crash', target = 'any', at = '7s', for = '200ms' },
    { kind = 'crash', target = 'any', at = '9s', for = '200ms' },
]
";

/// Returns a lab whose `found.json` has a lost write. `users` is the client or the tests of the system file.
fn find_loss(users: &str, scenario: &str, signature: &str) -> Lab {
    let lab = Lab::new(&format!("{users}{}", SERVER.replace("sync", "nosync")));
    lab.write("everything.toml", scenario);
    let found = lab.squall("run everything.toml --seed 0 --capsule found.json");
    found.assert_ends(100, &[signature]);
    lab
}

fn read_json(lab: &Lab, name: &str) -> Value {
    serde_json::from_str(&lab.read(name)).unwrap()
}

fn shrink(lab: &Lab, options: &str) -> Value {
    let shrunk = lab.squall(&format!("shrink found.json -j1 -o small.json --format json {options}"));
    shrunk.assert_ends(0, &[]);
    lab.squall("replay small.json")
        .assert_ends(0, &["every event is the same"]);
    let marks = &read_json(lab, "small.json")["outcome"]["marks"];
    assert!(marks["digests"].as_str().is_some_and(|digests| !digests.is_empty()));
    serde_json::from_str(&shrunk.out).unwrap()
}

/// Returns whether the fault phase of `small.json` is shorter than a second.
fn is_short(lab: &Lab) -> bool {
    let capsule = read_json(lab, "small.json");
    let scenario = capsule["scenario"].as_str().unwrap();
    let chaos = scenario.lines().find_map(|line| line.strip_prefix("chaos = ")).unwrap();
    // A time is written in the largest unit that fits, or else in a smaller one.
    let units = [("ms", 1e3), ("us", 1e6), ("ns", 1e9)];
    units.iter().any(|(unit, per_second)| {
        let number = chaos.trim_matches('"').strip_suffix(unit);
        number.is_some_and(|number| number.parse::<f64>().unwrap() < *per_second)
    })
}

#[test]
fn a_lost_write_keeps_one_crash_and_one_operation() {
    let lab = find_loss(CLIENT, EVERYTHING, "g-set/lost");
    let result = shrink(&lab, "--attempts 25");
    // Most of these are holds.
    assert!(result["before"]["faults"].as_u64() > Some(100), "{result}");
    assert_eq!([&result["after"]["faults"], &result["after"]["operations"]], [1, 1]);
    assert!(is_short(&lab));
    let capsule = read_json(&lab, "small.json");
    let scenario = capsule["scenario"].as_str().unwrap();
    assert!(scenario.contains("partial_io = \"0%\"") && !scenario.contains("holds = true"));
}

#[test]
fn a_failure_that_names_no_operation_loses_its_faults_and_its_time() {
    let tests = "system.durable = true\n\
                 [[test]]\nname = 'add'\nphase = 'faults'\ncommand = '\"{here}/store\" add 7'\n\
                 [[test]]\nname = 'has'\nphase = 'end'\ncommand = '\"{here}/store\" has 7'\n";
    // Each start of the store syncs its log, so the crash must come before the first stop.
    let lab = find_loss(tests, &EVERYTHING.replace("'7s'", "'800ms'"), "test/has");
    let result = shrink(&lab, "--attempts 25");
    assert_eq!(result["after"]["faults"], 1);
    assert!(is_short(&lab));
}

#[test]
fn a_search_that_is_cut_off_has_a_whole_capsule_and_never_more_faults() {
    let lab = find_loss(CLIENT, EVERYTHING, "g-set/lost");
    let faults =
        [1, 2, 4, 8].map(|attempts| shrink(&lab, &format!("--attempts {attempts}"))["after"]["faults"].as_u64());
    assert!(faults.is_sorted_by(|earlier, later| earlier >= later), "{faults:?}");
    assert_eq!(shrink(&lab, "--time 1ms")["attempts"], 0);
    let unchanged = lab.squall("shrink found.json -o small.json --time 1ms");
    assert!(unchanged.out.starts_with("not shrunk  g-set/lost"), "{unchanged:?}");
}

#[test]
fn the_decision_of_a_hold_tells_its_earliest_time() {
    let lab = find_loss(CLIENT, EVERYTHING, "g-set/lost");
    let capsule = read_json(&lab, "found.json");
    let decisions: Decisions = serde_json::from_value(capsule["course"]["decisions"].clone()).unwrap();
    let times = decisions
        .iter()
        .filter_map(|(subject, place, _)| Some(u64::from(place.number) * find_hold_interval(subject)?));
    let last = times.max();
    assert!(
        last.is_some_and(|time| (10_000_000_000..=12_100_000_000).contains(&time)),
        "{last:?}"
    );
}

#[test]
fn a_capsule_keeps_an_override_that_only_repeats_a_default() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}"));
    lab.squall("run pauses --seed 1 --set system.holds=false --set time.chaos=1s --capsule found.json");
    let capsule = read_json(&lab, "found.json");
    let set: Vec<(String, String)> = serde_json::from_value(capsule["source"]["set"].clone()).unwrap();
    assert!(
        set.contains(&("system.holds".to_owned(), "false".to_owned())),
        "{set:?}"
    );
}

#[test]
fn a_test_keeps_its_deadline_when_the_faults_get_shorter() {
    let test = "[time]\nsettle = '10s'\n[[test]]\nname = 'work'\nphase = 'faults'\n\
                command = \"sh -c 'sleep 1; \\\"{here}/store\\\" add 7; sleep 3; \\\"{here}/store\\\" has 7 && sleep 11'\"\n";
    let scenario = "schema = 'squall-scenario/1'\nname = 'crash'\ntime.chaos = '12s'\ndisk.lost = '100%'\n\
                    fault = [{ kind = 'crash', target = 'any', at = '2s', for = '200ms' }]";
    let lab = find_loss(&format!("system.durable = true\n{test}"), scenario, "test/work/exit");
    shrink(&lab, "--attempts 10");
    lab.describe(&format!("system.durable = true\n{test}{SERVER}"));
    lab.squall("replay small.json --expect pass").assert_ends(0, &[]);
}

/// Returns a lab with an open finding. `{mode}` tells its store whether to sync.
fn find_with_choice() -> (Lab, String) {
    let claims = CLIENT.replace("[client]", "choices = 'mode=nosync'\n[client]");
    let text = format!("{claims}{}", SERVER.replace("sync", "{mode}"));
    let lab = Lab::new(&text);
    lab.write(
        "everything.toml",
        EVERYTHING.replace("holds = true", "holds = false").as_str(),
    );
    let swept = lab.squall("sweep everything.toml --seeds 0..1 -j1 --shrink off");
    swept.assert_ends(100, &["g-set/lost"]);
    (lab, text)
}

#[test]
fn a_retry_takes_the_settings_that_the_system_file_has_now() {
    let (lab, text) = find_with_choice();
    lab.describe(&text.replace("mode=nosync", "mode=sync"));
    let retried = lab.squall("sweep --failed -j1");
    retried.assert_ends(0, &["the system file has changed `system.choices`"]);
}

#[test]
fn a_stored_run_gets_the_first_value_of_a_choice_that_it_lacks() {
    let (lab, text) = find_with_choice();
    lab.squall("run everything.toml --seed 0 --capsule found.json");
    lab.describe(&text.replace("mode", "how").replace("how=nosync", "how=sync,nosync"));
    let replayed = lab.squall("replay found.json --expect pass");
    replayed.assert_ends(0, &["system.toml has changed; that may be why the run differs"]);
    lab.describe(&text.replace("mode", "how"));
    lab.squall("sweep --failed -j1").assert_ends(100, &["still fails"]);
}
