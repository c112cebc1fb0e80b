//! The order of a boot, and what a failed boot says about it.

use super::Lab;
use super::processes::TEST;

/// Returns a process that runs `script`, and is ready when that prints `up`.
fn process(name: &str, script: &str, keys: &str) -> String {
    format!("[[process]]\nname = '{name}'\ncommand = '''sh -c '{script}' '''\nready = '^up'\n{keys}\n")
}

fn setup(name: &str, script: &str, keys: &str) -> String {
    format!("[[test]]\nname = '{name}'\nphase = 'setup'\ncommand = '''sh -c '{script}' '''\n{keys}\n")
}

/// It is ready after a second on `n0`, and after two on `n1`.
const SLOW: &str = "sleep {number}; echo up; exec sleep 999";
const QUICK: &str = "echo up; exec sleep 999";

/// Returns a file in which `db`, `migrate`, `app` and `seed` come one after the other, against the order of the text.
fn chain(top: &str, db: &str, migrate: &str, app: &str) -> String {
    [
        format!("cluster.nodes = 2\n{top}\n"),
        process(
            "app",
            &format!("echo step-3; {app}"),
            "after = ['migrate']\nnodes = ['n0']",
        ),
        process("db", db, ""),
        setup("seed", "echo step-4", ""),
        setup("migrate", &format!("echo step-2; {migrate}"), "after = ['db']"),
        TEST.to_owned(),
    ]
    .concat()
}

#[test]
fn each_waits_for_what_it_names_on_all_nodes_also_under_faults() {
    let db = "sleep {number}; echo step-1-{node}; echo up; exec sleep 999";
    let lab = Lab::new(&chain("", db, "sleep 1; echo step-2-ends", QUICK));
    for run in ["calm --seed 0", "first-boot --seed 0", "first-boot --seed 1"] {
        lab.squall(&format!("run {run} --trace t.jsonl"))
            .assert_ends(0, &["test seed 1 of 1"]);
        let trace = lab.read("t.jsonl");
        let words = ["step-1-n1", "step-2", "step-2-ends", "step-3", "step-4"];
        let places = words.map(|word| trace.find(&format!("\"{word}\"")).expect(word));
        assert!(places.is_sorted(), "{run}: {places:?}");
    }
}

#[test]
fn each_step_has_all_of_the_patience() {
    let lab = Lab::new(&chain(
        "time.settle = '3s'",
        SLOW,
        "sleep 2",
        &format!("sleep 2; {QUICK}"),
    ));
    lab.run_calm().assert_ends(0, &["test seed 1 of 1"]);
}

#[test]
fn after_a_fault_there_is_no_order() {
    let db = process("db", "mkdir ran && echo up; exec sleep 999", "");
    let app = process("app", &format!("mkdir app-ran || exit 7; {QUICK}"), "after = ['db']");
    let lab = Lab::new(&format!("{db}{app}{TEST}"));
    let fault = "[[fault]]\nkind = 'crash'\ntarget = 'n0'\nat = '1s'\nfor = '1s'\n";
    lab.write(
        "crash.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'crash'\n{fault}"),
    );
    lab.squall("run crash.toml --seed 0")
        .assert_ends(100, &["app on n0 has exited with code 7"]);
}

#[test]
fn a_failed_boot_names_the_cause_and_not_what_waits_for_it() {
    let lab = Lab::new("");
    for (db, migrate, app, code, words) in [
        ("sleep {number}; exit 1", "true", QUICK, 3, "db on n0 did not get ready"),
        ("exec sleep 999", "true", QUICK, 3, "db on n0 did not get ready"),
        (SLOW, "exit 1", QUICK, 100, "test/migrate/exit"),
        (SLOW, "sleep 999", QUICK, 102, "test/migrate/hang"),
        (SLOW, "true", "exec sleep 999", 3, "app on n0 did not get ready"),
        (
            SLOW,
            "true",
            "echo up; sleep 0.01; exit 1",
            3,
            "app on n0 did not get ready",
        ),
    ] {
        lab.describe(&chain("time.settle = '8s'", db, migrate, app));
        lab.run_calm().assert_ends(code, &[words]);
    }
}

#[test]
fn a_known_failure_of_a_test_holds_nothing_up() {
    let lab = Lab::new(&chain("expect.known = ['test/migrate']", SLOW, "exit 1", QUICK));
    lab.run_calm().assert_ends(0, &["test seed 1 of 1"]);
}

#[test]
fn a_failed_boot_without_an_order_suggests_one() {
    let db = process("db", SLOW, "");
    let lab = Lab::new(&format!("{db}{}{TEST}", process("app", "exit 1", "")));
    lab.run_calm()
        .assert_ends(3, &["app on n0 did not get ready", "after = [\"db\"]"]);
    let app = process("app", "exit 1", "supervised = true\nafter = ['db']");
    lab.describe(&format!(
        "time.settle = '8s'\n{db}{app}{}{TEST}",
        setup("migrate", "true", "")
    ));
    let called = lab.run_calm();
    called.assert_ends(3, &["app on n0 did not get ready", "after = [\"migrate\"]"]);
    assert!(!called.err.contains("does not wait for"), "{}", called.err);
}

#[test]
fn a_process_that_exits_with_0_gets_no_advice_on_its_order() {
    let lab = Lab::new("");
    for (code, has_advice) in [(1, true), (0, false)] {
        let job = process("migrate", &format!("exit {code}"), "");
        lab.describe(&format!("{}{job}{TEST}", process("db", SLOW, "")));
        let called = lab.run_calm();
        called.assert_ends(3, &["migrate on n0 did not get ready"]);
        assert_eq!((called.out + &called.err).contains("does not wait for db"), has_advice);
    }
}
