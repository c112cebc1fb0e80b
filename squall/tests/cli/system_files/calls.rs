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

#[test]
fn the_relay_without_a_mistake_passes() {
    let called = open_lab("none").squall_unsaved("sweep calls --seeds 0..2");
    called.assert_ends(0, &["PASS", "sigkill"]);
}
