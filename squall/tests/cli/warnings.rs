//! Tests that a scenario's warnings come before the first run, in every command and format.

use super::{file, squall};

fn find_case(name: &str) -> String {
    format!("{}/tests/cases/scenarios/{name}.toml", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn every_command_warns_of_a_broken_assumption_also_when_quiet() {
    let (case, capsule) = (find_case("lease-frozen-clock"), file("warnings", "capsule.json", ""));
    let commands: [&[&str]; 4] = [
        &["run", "--seed", "9"],
        &["sweep", "--seeds", "0..1"],
        &["explore", "--runs", "1"],
        &["shrink", "--seed", "9", "--attempts", "1", "--output", &capsule],
    ];
    for command in commands {
        let called = squall(&[command, &[&case, "--quiet", "--format", "json"]].concat());
        assert!(
            called.err.starts_with("warning: ") && called.err.contains("`cluster.lease`"),
            "{called:?}"
        );
        assert!(
            called.json()["warnings"][0]
                .as_str()
                .unwrap()
                .contains("`cluster.lease`"),
            "{called:?}"
        );
    }
}

#[test]
fn a_run_says_which_scripted_fault_was_skipped() {
    let run = ["run", &find_case("two-of-three"), "--seed", "1"];
    let called = squall(&run);
    called.assert_out(0, &["scripted    `fault.1` (crash at 1.2s) was skipped: `max_down`"]);
    let json = squall(&[&run[..], &["--format", "json"]].concat()).json();
    assert_eq!(json["deviations"][0]["path"], "fault.1");
}

#[test]
fn a_sweep_with_a_shorter_fault_phase_warns_and_goes_on() {
    let called = squall(&["sweep", "calm", "storm", "--seeds", "0..1", "--set", "time.chaos=1s"]);
    called.assert_err(0, &["`fault.9.every` starts at 9s and never fires"]);
}

#[test]
fn a_promise_that_steady_cannot_check_is_named() {
    let warn = |scenario, set| {
        squall(&[
            "run",
            scenario,
            "--seed",
            "1",
            "--set",
            "time.chaos=700ms",
            "--set",
            set,
        ])
        .err
    };
    for (scenario, set, why) in [
        (
            "steady",
            "network.latency=20ms",
            "below two heartbeats and four round trips",
        ),
        ("steady", "workload.think=10ms", "no client pauses for so long"),
        ("steady", "cluster.apply=1ms", "promises nothing about its service"),
        (
            "steady-operator",
            "operator.timeout=100ms",
            "raise `operator.timeout` to 600ms",
        ),
    ] {
        let err = warn(scenario, set);
        assert!(err.starts_with("warning: ") && err.contains(why), "{set}: {err}");
    }
    for scenario in ["steady", "steady-operator"] {
        assert!(!warn(scenario, "workload.clients=1").contains("warning"));
    }
}
