//! The scenario `calls` finds what lies between two calls, with no fault scripted.

use super::Lab;
use super::processes::TEST;
use crate::{Called, assert_contains};

fn open_lab(mistake: &str) -> Lab {
    let lab = Lab::new(&format!(
        "cluster.nodes = 2
[[process]]
name = 'gateway'
nodes = ['n0']
dependency = true
command = '{{here}}/calls gateway none'
[[process]]
name = 'relay'
nodes = ['n1']
command = '{{here}}/calls relay {mistake}'
[[test]]
name = 'load'
phase = 'faults'
command = '{{here}}/calls load none'
"
    ));
    lab.compile("calls", &[]);
    lab
}

fn find_digest(called: &Called) -> &str {
    let line = called.out.lines().find(|line| line.starts_with("digest"));
    line.unwrap().split_whitespace().nth(1).unwrap()
}

#[test]
fn a_kill_between_a_truncation_and_its_write_is_found_and_replays_by_its_name() {
    let lab = open_lab("truncates");
    let called = lab.squall("run calls --seed 0 --capsule run.json --trace trace.jsonl");
    called.assert_ends(100, &["FAIL", "relay"]);
    assert_contains(&lab.read("trace.jsonl"), &["count, and before it writes to it"]);
    assert_contains(&lab.read("run.json"), &["relay: "]);
    assert_eq!(find_digest(&lab.squall("replay run.json")), find_digest(&called));
}

#[test]
fn an_error_of_http_from_a_dependency_is_found_in_a_run_without_restarts() {
    let called = open_lab("drops").squall("run calls --seed 1");
    called.assert_ends(100, &["a confirmed number is lost"]);
    assert!(!called.out.contains("sigkill"), "{}", called.out);
}

#[test]
fn a_hold_between_an_error_and_the_exit_for_it_keeps_the_excuse() {
    let script = "echo up; sleep 1; echo a >/first; status=$?; echo b >/second; [ $status = 0 ] || exit 1; sleep 999";
    let process = format!("[[process]]\nname = 'app'\nready = 'up'\ncommand = \"sh -c '{script}'\"\n");
    let lab = Lab::new(&format!("{process}{TEST}"));
    let fault = |keys: &str| format!("[[fault]]\nkind = 'call'\nmatch = 'write'\n{keys}\n");
    let error = fault("path = 'first'\ndo = 'ENOSPC'");
    let delay = fault("path = 'second'\ndo = 'delay'\nfor = '3s'");
    let head = "schema = 'squall-scenario/1'\nname = 'faults'\ntime.chaos = '8s'\n";
    lab.write("faults.toml", &format!("{head}{error}{delay}"));
    let called = lab.squall("run faults.toml --seed 0");
    called.assert_ends(0, &["PASS", "call 2", "after a disk error"]);
}

/// Runs a shell script as a server, which gets SIGTERM after a second, with these keys of faults `call`.
fn run_script(script: &str, strikes: &[&str]) -> Called {
    let process = "[[process]]\nname = 'app'\nready = 'up'\ncommand = 'sh {here}/app.sh'\n";
    let lab = Lab::new(&format!("{process}{TEST}"));
    lab.write("app.sh", script);
    let mut scenario = "schema = 'squall-scenario/1'\nname = 'faults'\ntime.chaos = '30s'\n".to_owned();
    scenario += "[[fault]]\nkind = 'stop'\nat = '1s'\nfor = '100ms'\n";
    for keys in strikes {
        scenario += &format!("[[fault]]\nkind = 'call'\n{keys}\n");
    }
    lab.write("faults.toml", &scenario);
    lab.squall("run faults.toml --seed 0")
}

#[test]
fn the_delays_of_a_shutdown_do_not_use_up_its_grace_period() {
    let script = "trap 'echo a >/one; echo b >/two; exit 0' TERM; echo up; while :; do sleep 0.5; done";
    let delay = |path: &str| format!("match = 'write {path}'\ndo = 'delay'\nfor = '6s'");
    let called = run_script(script, &[&delay("one"), &delay("two")]);
    called.assert_ends(0, &["PASS", "call 2"]);
    assert!(!called.out.contains("did not end after SIGTERM"), "{}", called.out);
}

#[test]
fn a_short_write_in_a_start_does_not_excuse_a_much_later_exit() {
    let script = "[ -e /db ] || { : >/db; echo up; sleep 999; }
        [ -e /log ] || { echo started >/log; sleep 5; exit 1; }; sleep 999";
    let called = run_script(script, &["match = 'write log'\ndo = 'short-write'"]);
    called.assert_ends(100, &["has exited with code 1"]);
}

#[test]
fn a_replay_names_the_strike_whose_call_is_gone() {
    let lab = open_lab("truncates");
    lab.squall("run calls --seed 0 --capsule run.json")
        .assert_ends(100, &[]);
    lab.write("run.json", &lab.read("run.json").replace(" count", " total"));
    assert_contains(&lab.squall("replay run.json").out, &["total`) never struck"]);
}

#[test]
fn the_relay_without_a_mistake_passes() {
    let called = open_lab("none").squall_unsaved("sweep calls --seeds 0..2");
    called.assert_ends(0, &["PASS", "sigkill"]);
}
