//! A process that is not under test: its disk loses nothing, and nobody is blamed if it does not come back.

use super::processes::TEST;
use super::{CLIENT, Lab, SERVER};

const INCONCLUSIVE: i32 = 98;
const LOST: &str = "not-exercised/dependency/db";
/// It fails without a server on `db`.
const CALLING_TEST: &str = "[[test]]\nname = 'call'\nphase = 'end'\ncommand = 'bash -c \": </dev/tcp/db/9\"'\n";

fn process(name: &str, script: &str, keys: &str) -> String {
    let head = format!("[[process]]\nname = '{name}'\ncommand = 'bash {name}.sh'\nready = '^up'");
    format!("{head}\nfiles.'{name}.sh' = '''\n{script}\n'''\n{keys}\n")
}

/// Returns a dependency that starts well once, and runs `again` at each later start.
fn dependency(again: &str, keys: &str) -> String {
    let script = format!("if mkdir ran; then echo up; exec sleep 999; fi\n{again}");
    process("db", &script, &format!("dependency = true\n{keys}"))
}

/// Makes a run in which `n0` has one fault of this kind after a second.
fn run_with(lab: &Lab, kind: &str) -> crate::Called {
    let head = "schema = 'squall-scenario/1'\nname = 'one'\ntime.chaos = '3s'\ndisk.lost = '100%'";
    let identity = if kind == "wipe" { "identity = 'old'" } else { "" };
    let fault = format!("[[fault]]\nkind = '{kind}'\ntarget = 'n0'\nat = '1s'\nfor = '1s'\n{identity}");
    lab.write("one.toml", &format!("{head}\n{fault}\n"));
    lab.squall("run one.toml --seed 0 --trace t.jsonl")
}

#[test]
fn a_dependency_without_syncs_loses_no_write() {
    let server = SERVER.replace("serve sync", "serve nosync");
    let lab = Lab::new(&format!("{CLIENT}{server}"));
    let sweep = "sweep crashes --seeds 0..2 -j1 --verify-determinism off";
    lab.squall_unsaved(sweep).assert_ends(100, &["g-set/lost"]);
    lab.describe(&format!("{CLIENT}{server}dependency = true\n"));
    lab.squall_unsaved(sweep).assert_ends(0, &["PASS"]);
}

#[test]
fn the_files_of_a_neighbour_still_suffer() {
    let script = |name: &str| {
        format!("echo \"{name} finds [$(cat {name}.txt)]\"; echo up; sleep 0.5; echo kept >{name}.txt; exec sleep 999")
    };
    let db = process("db", &script("db"), "dependency = true\nfiles.'db.txt' = 'first'");
    let app = process("app", &script("app"), "");
    let lab = Lab::new(&format!("{db}{app}{TEST}"));
    for kind in ["crash", "wipe"] {
        run_with(&lab, kind).assert_ends(0, &[]);
        let trace = lab.read("t.jsonl");
        assert!(trace.contains("db finds [kept]"), "{kind}");
        assert!(!trace.contains("app finds [kept]"), "{kind}");
    }
}

#[test]
fn a_dependency_that_does_not_come_back_is_named_and_nobody_is_blamed() {
    let lab = Lab::new("");
    for (again, keys, reason) in [
        ("echo bad log; exit 1", "", "bad log"),
        ("kill -SEGV $$", "", "invalid address"),
        ("echo up; sleep 0.1; exit 1", "supervised = true", ""),
        ("echo loading; exec sleep 999", "", "has not got ready"),
    ] {
        for test in [TEST, CALLING_TEST] {
            lab.describe(&format!("time.settle = '20s'\n{}{test}", dependency(again, keys)));
            run_with(&lab, "crash").assert_ends(INCONCLUSIVE, &[LOST, reason]);
        }
    }
}

#[test]
fn only_a_failure_that_the_dependency_may_explain_is_dropped() {
    let lab = Lab::new("");
    let lost = dependency("exit 1", "nodes = ['n0']");
    let back = dependency("echo up; exec sleep 999", "nodes = ['n0']");
    let failing_test = TEST.replace("true", "false");
    let calls = ": </dev/tcp/db/9";
    for (db, app, test, code, signature) in [
        (&lost, format!("{calls}; exit 1"), TEST, INCONCLUSIVE, LOST),
        (
            &lost,
            format!("{calls}; kill -SEGV $$"),
            TEST,
            100,
            "keeps-running/dies/app",
        ),
        (&lost, "exit 1".to_owned(), TEST, 100, "keeps-running/stops/app"),
        (&lost, "sleep 999".to_owned(), &failing_test, 100, "test/any/exit"),
        (&back, format!("{calls}; exit 1"), TEST, 100, "keeps-running/stops/app"),
        (&back, "sleep 999".to_owned(), CALLING_TEST, 100, "test/call/exit"),
    ] {
        let app = process("app", &format!("echo up; sleep 2.5; {app}"), "nodes = ['n1']");
        lab.describe(&format!("cluster.nodes = 2\ntime.settle = '20s'\n{db}{app}{test}"));
        run_with(&lab, "crash").assert_ends(code, &[signature]);
    }
}

#[test]
fn a_dependency_that_never_starts_is_a_failed_boot() {
    let lab = Lab::new("");
    for script in ["exit 1", "kill -SEGV $$"] {
        lab.describe(&format!("{}{TEST}", process("db", script, "dependency = true")));
        lab.run_calm().assert_ends(3, &["system.toml:5:", "remedy:"]);
    }
}

#[test]
fn the_restart_of_a_dependency_excuses_no_loss_whatever_the_claim() {
    // This store forgets everything at each start.
    let server = SERVER.replace(
        "\"{here}/store serve sync\"",
        r#"'sh -c "rm -f log; exec \"$0\" serve sync" {here}/store'"#,
    );
    let lab = Lab::new("");
    for (claim, kind, code_of_own) in [("durable = false", "crash", 0), ("", "stop", INCONCLUSIVE)] {
        let client = CLIENT.replace("durable = true", claim);
        lab.describe(&format!("{client}{server}"));
        run_with(&lab, kind).assert_ends(code_of_own, &[]);
        lab.describe(&format!("{client}{server}dependency = true\n"));
        run_with(&lab, kind).assert_ends(100, &["g-set/lost", "The dependency store was restarted"]);
    }
}
