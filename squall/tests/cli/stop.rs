//! Runs that never end or take too long: they are named, and no command waits for them. `drills` has all combinations.

use super::running::{Running, listening_command};
use super::{assert_contains, file, folder, read_json, squall, squall_unsaved, start};
use rustix::process::Signal;
use serde_json::Value;
use squall_base::clock::Stopwatch;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::time::Duration;

/// A scenario of which one run takes minutes.
pub const LONG_RUN: &str = r#"schema = "squall-scenario/1"
name = "long-run"
about = "One run takes longer than CI waits."

[time]
chaos = "1h"

[workload]
clients = 32
operations = 100000
think = "0ms..1ms"
"#;

/// With this bug, a node loops for ever in every seed of `leader-isolation` that is used here, and in none of `calm`.
const LOOP: [&str; 4] = ["--bug", "sabotage-loop", "--stuck-after", "200ms"];
const SEED: &str = "0x0000000000000001";
const REPLAY: &str = "squall run leader-isolation --seed 0x0000000000000001 --bug sabotage-loop --stuck-after 200ms";

#[test]
fn a_stuck_run_fails_at_the_last_event_of_its_trace() {
    let trace = folder("stop-trace").join("trace.jsonl");
    let trace = trace.to_str().unwrap();
    let run = ["run", "leader-isolation", "--seed", "1", "--format", "json"];
    let stuck = squall(&[&run[..], &LOOP, &["--trace", trace]].concat());
    let json = stuck.json();
    let failure = &json["failure"];
    assert_eq!((stuck.code, &json["replay"]), (Some(102), &REPLAY.into()), "{stuck:?}");
    assert_eq!(failure["signature"], "process/timeout");
    let text = fs::read_to_string(trace).unwrap();
    let events = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let is_handled = |event: &Value| {
        ["deliver", "timer", "sync", "request"]
            .iter()
            .any(|kind| event["kind"] == *kind)
    };
    let last = events.rev().find(is_handled).unwrap();
    assert_eq!(last["seq"], failure["event"], "{last}");
    assert_eq!(last["node"], failure["node"], "{last}");

    let isolated = squall(&[&run[..], &LOOP, &["--isolate"]].concat());
    assert_eq!(&isolated.json()["failure"], failure);
    let replayed = squall(&["replay", trace, "--stuck-after", "200ms", "--format", "json"]);
    assert_eq!((replayed.code, &replayed.json()["failure"]), (Some(102), failure));
}

#[test]
fn a_scenario_that_expects_a_liveness_violation_does_not_pass_by_being_stuck() {
    let run = [
        "run",
        "leader-isolation",
        "--seed",
        "1",
        "--set",
        "expect.verdict=liveness-violation",
    ];
    for more in [&[][..], &["--isolate"]] {
        let stuck = squall(&[&run[..], &LOOP, more].concat());
        assert_eq!(stuck.code, Some(102), "{stuck:?}");
    }
}

#[test]
fn a_sweep_goes_on_after_stuck_runs_with_or_without_isolation() {
    let sweep = [
        "sweep",
        "leader-isolation",
        "calm",
        "--seeds",
        "1..4",
        "--max-fail",
        "0",
        "-j",
        "1",
    ];
    let swept = |more: &[&str]| {
        let called = squall(&[&sweep[..], &LOOP, &["--format", "json"], more].concat());
        assert_eq!(called.code, Some(102), "{called:?}");
        called.json()
    };
    let (plain, isolated) = (swept(&[]), swept(&["--isolate"]));
    assert_eq!(
        (&plain["total"]["runs"], &plain["total"]["failed"]),
        (&6.into(), &3.into())
    );
    let group = &plain["failures"][0];
    assert_eq!((&group["seed"], &group["replay"]), (&SEED.into(), &REPLAY.into()));
    assert!(
        group["failure"]["event"].is_u64() && group["failure"]["node"].is_u64(),
        "{group}"
    );
    assert_eq!(isolated["total"], plain["total"]);
    assert_eq!(isolated["failures"][0]["failure"], group["failure"]);
}

#[test]
fn the_other_searches_name_a_stuck_run_too() {
    let commands: [(&[&str], i32); 3] = [
        (&["explore", "leader-isolation", "--seed", "1", "-j", "1", "--bug"], 102),
        (&["shrink", "leader-isolation", "--seed", "1", "--bug"], 102),
        (
            &[
                "bugs",
                "run",
                "--scenario",
                "leader-isolation",
                "--ranges",
                "1",
                "--no-blind",
            ],
            100,
        ),
    ];
    for (args, code) in commands {
        let called = squall(&[args, &LOOP[1..]].concat());
        assert_eq!(called.code, Some(code), "{called:?}");
        for part in [
            "process/timeout  n",
            "  event ",
            "replay: squall run leader-isolation --seed 0x",
        ] {
            assert!(called.out.contains(part), "{part:?} is missing: {called:?}");
        }
    }
}

#[test]
fn a_command_without_a_watch_of_its_own_still_ends_at_a_stuck_run() {
    let capsule = folder("stop-capsule").join("a.capsule.json");
    let path = capsule.to_str().unwrap();
    // The two bugs strike at the same event.
    squall(&[
        "run",
        "leader-isolation",
        "--seed",
        "1",
        "--bug",
        "sabotage-panic",
        "--capsule",
        path,
    ]);
    let text = fs::read_to_string(&capsule).unwrap();
    fs::write(&capsule, text.replace("sabotage-panic", "sabotage-loop")).unwrap();
    for verb in ["explain", "replay", "shrink"] {
        let called = squall(&[verb, path, "--stuck-after", "200ms"]);
        assert_eq!(called.code, Some(102), "{called:?}");
        assert!((called.out + &called.err).contains("process/timeout  n"), "{verb}");
    }
}

#[test]
fn a_campaign_that_is_stopped_in_its_first_run_was_interrupted() {
    let scenario = file("stop-campaign", "long-run.toml", LONG_RUN);
    let folder = Path::new(&scenario).with_file_name("campaign");
    let args = [
        "campaign",
        "run",
        folder.to_str().unwrap(),
        &scenario,
        "--runs",
        "5",
        "--commit",
        "abc",
    ];
    let night = Running::start(&args).wait_for_work(100).stop(Signal::TERM);
    night.assert_out(143, &["INTERRUPTED after 0 runs"]);
    assert!(folder.join("results.json").exists(), "{night:?}");
}

#[test]
fn a_signal_names_the_long_run_and_a_resumed_sweep_makes_it_again() {
    let scenario = file("stop-signal", "long-run.toml", LONG_RUN);
    let out = Path::new(&scenario).with_file_name("out");
    let (folder, junit) = (out.to_str().unwrap(), out.with_file_name("junit.xml"));
    let first = [
        &scenario,
        "--seeds",
        "77..99",
        "--out",
        folder,
        "--junit",
        junit.to_str().unwrap(),
    ];
    for (args, signal, code) in [
        (&first[..], Signal::TERM, 143),
        (&["--resume", folder], Signal::QUIT, 131),
        (&["--resume", folder], Signal::USR1, 128 + Signal::USR1.as_raw()),
    ] {
        let sweep = Running::start(&[&["sweep", "-j", "1"], args].concat())
            .wait_for_work(100)
            .stop(signal);
        sweep.assert_err(code, &["under way: seed 0x000000000000004d of long-run"]);
        let results = read_json(out.join("results.json"));
        assert_eq!(results["unfinished"][0]["seed"], "0x000000000000004d", "{results}");
        assert_eq!(
            (&results["verdict"], &results["total"]["runs"]),
            (&"interrupted".into(), &0.into())
        );
    }
    assert!(
        fs::read_to_string(junit)
            .unwrap()
            .contains("seed 0x000000000000004d, unfinished")
    );
}

#[test]
fn an_interrupted_run_writes_its_report_and_the_trace_so_far() {
    let scenario = file("stop-run", "long-run.toml", LONG_RUN);
    let (junit, trace) = (format!("{scenario}.xml"), format!("{scenario}.jsonl"));
    let args = ["run", &scenario, "--seed", "1", "--junit", &junit, "--trace", &trace];
    let run = Running::start(&args).wait_for_work(100).stop(Signal::INT);
    run.assert_out(130, &["SIGINT stopped the run"]);
    assert!(fs::read_to_string(junit).unwrap().contains(SEED));
    let events = fs::read_to_string(trace).unwrap();
    assert!(events.lines().all(|line| serde_json::from_str::<Value>(line).is_ok()));
    assert_eq!(fs::read_dir(Path::new(&scenario).parent().unwrap()).unwrap().count(), 3);
}

#[test]
fn a_time_limit_ends_a_sweep_that_may_be_stuck_and_that_is_no_pass() {
    let sweep = [
        "sweep",
        "calm",
        "leader-isolation",
        "--seeds",
        "1..2",
        "--bug",
        "sabotage-loop",
    ];
    let sweep = squall(
        &[
            &sweep[..],
            &["--time", "1ms", "-j", "2", "--stuck-after", "1h", "--format", "json"],
        ]
        .concat(),
    );
    let json = sweep.json();
    assert_eq!(
        (sweep.code, &json["verdict"]),
        (Some(98), &"incomplete".into()),
        "{sweep:?}"
    );
    let run = json["unfinished"].as_array().unwrap().last().unwrap();
    assert_eq!(run["replay"], REPLAY.replace("200ms", "3600000ms"));
}

#[test]
fn a_night_that_cuts_off_a_stuck_run_names_it_and_is_no_pass() {
    let nights = folder("stop-night");
    let options = "leader-isolation --bug sabotage-loop --first-seed 1 --cpu-time 100ms -j 1 --stuck-after 1h";
    let args = ["campaign", "run", nights.to_str().unwrap()];
    let night = squall(&Vec::from_iter(args.into_iter().chain(options.split(' '))));
    night.assert_out(98, &[&format!("unfinished {SEED}")]);
}

#[test]
fn a_time_limit_waits_for_the_verdict_on_a_stalled_cluster() {
    // With equal timeouts and latencies no election ever ends, and the deadline is seconds of CPU time away.
    let text = r#"schema = "squall-scenario/1"
name = "long-stall"
cluster.nodes = 13
network.latency = "1ms"
disk.sync = "1ms"
time = { chaos = "1s", settle = "10m" }
recovery = { elect = 2000, converge = 2000, serve = 2000, durable = 2000 }
"#;
    let scenario = file("stop-stalled", "long-stall.toml", text);
    let options = "--bug E18 --seeds 1..2 --time 1ms -j 1 --verify-determinism off --format json";
    let args: Vec<_> = ["sweep", &scenario].into_iter().chain(options.split(' ')).collect();
    let sweep = squall_unsaved(&args);
    assert_eq!(
        sweep.json()["failures"][0]["signature"],
        "recovers/elect-no-leader",
        "{sweep:?}"
    );
}

#[test]
fn a_failure_behind_an_unfinished_run_is_counted_and_merged() {
    let scenario = file("stop-behind", "long-run.toml", LONG_RUN);
    let out = format!("{scenario}.out");
    let sweep = [
        "sweep",
        &scenario,
        "leader-isolation",
        "--seeds",
        "1..2",
        "--bug",
        "sabotage-panic",
    ];
    let mut command = listening_command();
    command.args(sweep).args(["-j", "2", "--out", &out]);
    command.env("SQUALL_ARTIFACTS", "off");
    // It is a deadline that makes the sweep stop waiting for the earlier run, and write the failure down.
    let mut running = Running::spawn(command.env_remove("SQUALL_DEADLINES"));
    running.wait_for_file(&Path::new(&out).join("journal.jsonl"), "\"early\"");
    let sweep = running.stop(Signal::TERM);
    assert_contains(&sweep.out, &["INTERRUPTED after 1 run, 1 failed; unfinished: "]);
    assert_eq!(
        squall_unsaved(&["merge", &out, "--out", &format!("{out}-all")]).code,
        Some(101)
    );
}

#[test]
fn being_suspended_is_not_being_stuck() {
    let scenario = file("stop-suspended", "long-run.toml", LONG_RUN);
    let mut running = Running::start(&["run", &scenario, "--seed", "1", "--stuck-after", "500ms"]);
    running.wait_for_work(100).signal(Signal::STOP);
    let watch = Stopwatch::start();
    running.wait_until(|_| watch.elapsed() > Duration::from_secs(1));
    running.signal(Signal::CONT).wait_for_cpu(200);
    assert_eq!(running.stop(Signal::TERM).code, Some(143));
}

#[test]
fn a_signal_while_a_sweep_shrinks_is_told_and_the_verdict_stands() {
    let out = folder("stop-shrinking");
    let sweep = [
        "sweep",
        "leader-isolation",
        "--bug",
        "L2",
        "--seeds",
        "1..2",
        "--shrink",
        "first",
    ];
    let mut running = Running::start(&[&sweep[..], &["--out", out.to_str().unwrap()]].concat());
    running.wait_until(|_| out.join("failures").exists());
    let sweep = running.stop(Signal::INT);
    sweep.assert_out(100, &["INTERRUPTED while the failures were saved"]);
    assert_eq!(read_json(out.join("results.json"))["interrupted_saving"], true);
}

/// Starts this test binary again for the calling test alone, which finds `scenario` in [`property_test`]. A stuck
/// thread would otherwise slow down all other tests.
fn start_property_test(scenario: &str, stuck_after: &str) -> Running {
    let mut test = start(std::env::current_exe().unwrap());
    test.args(["--exact", std::thread::current().name().unwrap()]);
    Running::spawn(test.env("CHECKED", scenario).env("SQUALL_STUCK_AFTER", stuck_after))
}

/// In such a process, runs seed 1 as `check!` does, and panics with its failure.
fn property_test() {
    let Some(scenario) = std::env::var_os("CHECKED") else {
        return;
    };
    let check = squall::check::Check::new(raft_kv::system(), "/", scenario.to_str().unwrap()).with_bug("sabotage-loop");
    panic!("{:?}\n{}", check.seed(1), check.keep(1));
}

#[test]
fn a_stuck_run_fails_a_property_test() {
    property_test();
    let text = raft_kv::find("leader-isolation").unwrap().text;
    let test = start_property_test(&file("stop-check", "mine.toml", text), "200ms").finish();
    for part in ["process/timeout  n", "mine.toml --seed 0x0000000000000001", "1 failed"] {
        assert!(test.out.contains(part), "{part:?} is missing: {test:?}");
    }
}

#[test]
fn a_property_test_names_a_long_run_before_it_is_killed() {
    property_test();
    let mut test = start_property_test(&file("stop-check-long", "long-run.toml", LONG_RUN), "10s");
    let mut line = String::new();
    BufReader::new(test.child().stderr.take().unwrap())
        .read_line(&mut line)
        .unwrap();
    assert!(
        line.contains(SEED) && line.contains("long-run.toml is still running"),
        "{line}"
    );
}

#[test]
fn a_long_run_that_keeps_another_scenario_from_running_is_no_pass() {
    let long = file("stop-starved", "long-run.toml", LONG_RUN);
    let limits = [
        "--seeds",
        "0..1",
        "--time",
        "1ms",
        "-j",
        "2",
        "--verify-determinism",
        "off",
    ];
    // Each thread makes one run however short the time, so the first scenario passes and the long run is cut off.
    let sweep = squall(&[&["sweep", "steady", &long, "calm"], &limits[..]].concat());
    sweep.assert_out(98, &["INCONCLUSIVE"]);
}
