//! A pass says what it rests on.

use super::processes::{TEST, script};
use super::{CLIENT, Lab, SERVER};

fn test_of_faults(command: &str) -> String {
    format!("[[test]]\nname = 'load'\nphase = 'faults'\ncommand = '{command}'\n")
}

#[test]
fn a_sweep_in_which_no_test_reaches_a_server_is_inconclusive() {
    let lab = Lab::new(&format!("{SERVER}{TEST}"));
    lab.squall("sweep calm --seeds 0..2")
        .assert_ends(98, &["not-exercised/servers", "the test any never had"]);
    lab.run_calm()
        .assert_ends(0, &["warning no client or test reached a server"]);
    let audit = "[[test]]\nname = 'fill'\nphase = 'end'\ncommand = '{here}/store add 7'\n";
    lab.describe(&format!("{SERVER}{audit}{}", test_of_faults("sleep 1")));
    lab.squall("sweep calm --seeds 0..2")
        .assert_ends(0, &["the test load has not reached a server in 2 runs"]);
}

#[test]
fn a_sweep_in_which_no_test_meets_a_fault_is_inconclusive() {
    let test = test_of_faults("{here}/store add 7");
    let lab = Lab::new(&format!("{SERVER}{test}"));
    let sweep = "sweep crashes --seeds 0..2";
    lab.squall(sweep)
        .assert_ends(98, &["not-exercised/faults", "the test load had ended before"]);
    lab.squall("sweep calm --seeds 0..2").assert_ends(0, &["PASS"]);
    lab.describe(&format!("{SERVER}{test}repeat = true\n"));
    let repeated = lab.squall(sweep);
    repeated.assert_ends(0, &["PASS"]);
    assert!(!repeated.out.contains("warning"), "{repeated:?}");
}

#[test]
fn a_loop_of_restarts_fails_only_if_it_goes_on_after_the_faults() {
    let lab = Lab::new("");
    for life in [0, 1, 6] {
        let process = script(&format!("sleep 0.1; sleep {life}; echo cannot work; exit 1"));
        lab.describe(&format!("{process}supervised = true\n{TEST}"));
        lab.run_calm()
            .assert_ends(102, &["keeps-running/restarts/app/cannot-work", "restarts app"]);
    }
    let looping = script("sleep 0.1; echo cannot work");
    lab.describe(&format!("time.settle = '10s'\n{looping}supervised = true\n{TEST}"));
    lab.run_calm()
        .assert_ends(102, &["keeps-running/restarts/app/cannot-work"]);
    lab.describe(&format!("{}supervised = true\n{TEST}", script("sleep 3")));
    lab.run_calm().assert_ends(0, &["restarts app"]);
    let recycled = script("sleep 11; exit 1");
    lab.describe(&format!(
        "{recycled}supervised = true\n{}",
        TEST.replace("true", "sleep 50")
    ));
    lab.run_calm().assert_ends(0, &["restarts app"]);
    // It waits for something that takes a few seconds longer than the faults.
    let process = script("echo >>starts; [ $(wc -l <starts) -gt 9 ] || exit 1; sleep 999");
    lab.describe(&format!("{process}supervised = true\n{TEST}"));
    let run = lab.squall("run calm --seed 0 --format json").json();
    assert_eq!(run["verdict"], "pass");
    assert_eq!(run["restarts"], serde_json::json!([{ "name": "app", "count": 9 }]));
}

#[test]
fn a_pattern_that_matches_no_line_is_warned_of() {
    let patterns = "leader = 'leeds'\nfollower = 'added'\nsituations = { full = 'is full', any = 'added' }\n";
    let lab = Lab::new(&format!("{CLIENT}{SERVER}{patterns}[workload]\noperations = 5\n"));
    let swept = lab.squall("sweep calm --seeds 0..2 --format json").json();
    let warnings = swept["warnings"].as_array().unwrap();
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    assert!(
        warnings[0]
            .as_str()
            .unwrap()
            .starts_with("the pattern `leader` of store has matched no line in 2 runs")
    );
    assert!(warnings[1].as_str().unwrap().contains("situation `full`"));
}

#[test]
fn a_calm_run_whose_operations_mostly_fail_is_warned_of() {
    let late = script("sleep 9; exec \"{here}/store\" serve sync");
    let lab = Lab::new(&format!("{CLIENT}{late}[time]\nchaos = '10s'\n"));
    lab.run_calm()
        .assert_ends(0, &["the operation `add` mostly failed without any fault"]);
    lab.describe(&format!("{CLIENT}{SERVER}"));
    assert!(!lab.run_calm().out.contains("warning"));
}

#[test]
fn a_run_waits_for_the_last_restart() {
    let start = "mkdir ran && sync && exec \"{here}/store\" serve sync; \"{here}/store\" serve sync & sleep 9; exit 1";
    let first = "[ -e ran ] || echo up";
    let process = script(&format!("{first}; {start}")).replace("ready = ''", "ready = 'up'");
    let lab = Lab::new(&format!("{CLIENT}{process}[workload]\noperations = 3\n"));
    let crash = "[time]\nchaos = '2s'\n[[fault]]\nkind = 'crash'\nat = '1s'\nfor = '100ms'\n";
    lab.write(
        "once.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'once'\n{crash}"),
    );
    let run = "run once.toml --seed 0 --set system.converge=1s";
    lab.squall(run).assert_ends(100, &["keeps-running/stops/app"]);
    lab.write(
        "system.toml",
        &lab.read("system.toml").replace("sleep 9;", "sleep 999;"),
    );
    lab.squall(run)
        .assert_ends(0, &["excused app was not ready again at the end"]);
}

#[test]
fn a_client_that_outwaits_the_workload_is_warned_of_with_both_timeouts() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}"));
    lab.write(
        "pause.toml",
        r#"schema = "squall-scenario/1"
name = "pause"
time.chaos = "4s"
workload = { clients = 1, operations = 100, think = "20ms" }
fault = [{ kind = "pause", target = "n0", at = "500ms", for = "3s" }]
"#,
    );
    // The client gives up after 400 ms.
    let hasty = lab.squall("sweep pause.toml --seeds 0..2 --set workload.timeout=100ms");
    let warning = "its own timeout is longer than 200ms, which is twice `workload.timeout` (100ms)";
    hasty.assert_ends(0, &[warning]);
    assert_eq!(hasty.err.matches("again and again").count(), 1, "{hasty:?}");
    let patient = lab.squall("sweep pause.toml --seeds 0..2 --set workload.timeout=500ms");
    patient.assert_ends(0, &["PASS"]);
    assert!(!patient.err.contains("again and again"), "{patient:?}");
}
