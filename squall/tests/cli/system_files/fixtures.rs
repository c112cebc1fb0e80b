//! A process that no fault stops, pauses or crashes.

use super::Lab;
use super::processes::TEST;

const MOCK: &str = "[[process]]\nname = 'mock'\nfixture = true\nready = 'mock starts'\n\
                    command = 'bash -c \"echo mock starts; exec sleep 999\"'\n";
const APP: &str = "[[process]]\nname = 'app'\nready = 'app starts'\n\
                   command = 'bash -c \"echo app starts; exec sleep 999\"'\n";

fn open_apart() -> Lab {
    Lab::new(&format!(
        "cluster.nodes = 2\n{MOCK}nodes = ['n0']\n{APP}nodes = ['n1']\n{TEST}"
    ))
}

fn run(lab: &Lab, fault: &str) -> crate::Called {
    let head = "schema = 'squall-scenario/1'\nname = 'own'\ntime.chaos = '3s'";
    let schedule = "every = '400ms', for = '100ms', fires = 'off'";
    lab.write("own.toml", &format!("{head}\nfault = [{{ {schedule}, {fault} }}]\n"));
    lab.squall("run own.toml --seed 0 --trace t.jsonl")
}

#[track_caller]
fn assert_only_app_restarts(lab: &Lab, kind: &str) {
    run(lab, &format!("kind = '{kind}'")).assert_ends(0, &[]);
    let trace = lab.read("t.jsonl");
    let count = |line: &str| trace.matches(&format!("\"{line}\"")).count();
    assert_eq!(count("mock starts"), 1, "{kind}");
    assert!(count("app starts") > 2, "{kind}");
}

#[test]
fn faults_that_draw_their_target_pass_a_fixture_by() {
    let lab = open_apart();
    for kind in ["stop", "crash", "power-loss", "crash-loop", "rolling-restart"] {
        assert_only_app_restarts(&lab, kind);
    }
}

#[test]
fn a_crash_kills_only_the_neighbours_of_a_fixture_and_a_pause_spares_them() {
    let lab = Lab::new(&format!("{MOCK}{APP}{TEST}"));
    for kind in ["stop", "crash", "power-loss"] {
        assert_only_app_restarts(&lab, kind);
    }
    run(&lab, "kind = 'pause'").assert_ends(0, &["faults none"]);
    // This scenario names `n0`.
    lab.squall("run pauses --seed 0").assert_ends(0, &[]);
}

#[test]
fn a_scripted_fault_that_names_a_fixture_is_refused_unless_it_is_of_links() {
    let lab = open_apart();
    for fault in [
        "kind = 'stop', target = 'mock'",
        "kind = 'crash', target = 'n0'",
        "kind = 'pause', target = 'n0 n1'",
        "kind = 'call', to = 'mock', do = 'kill-callee'",
    ] {
        run(&lab, fault).assert_ends(
            3,
            &["system.toml:6:", "would hit the fixture mock", "aim it at another"],
        );
    }
    run(&lab, "kind = 'isolate', target = 'n0'").assert_ends(0, &["PASS"]);
}

#[test]
fn a_fixture_has_no_upgrade_and_is_always_a_dependency() {
    for (key, said) in [
        ("upgrade = 'sleep 9'", "cannot be upgraded"),
        ("dependency = false", "always a dependency"),
    ] {
        let lab = Lab::new(&format!("{MOCK}{key}\n{TEST}"));
        lab.run_calm().assert_ends(3, &["system.toml:8:", said]);
    }
}
