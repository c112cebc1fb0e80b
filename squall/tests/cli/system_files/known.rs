//! Signatures tell one failure from the next, and `expect.known` accepts one without hiding another.

use super::processes::{TEST, script};
use super::{CLIENT, Lab, SERVER};

const PANICS: &str = "sleep 1; echo \"thread 'a' panicked at src/app.rs:3:5:\"; echo no key; sleep 999";

fn test(name: &str, line: &str) -> String {
    format!(
        "[[test]]\nname = '{name}'\nphase = 'end'\ncommand = './{name}'\nfiles.{name} = '''#!/bin/sh\n{line}\n'''\n"
    )
}

fn know(signature: &str) -> String {
    format!("expect.known = ['{signature}']\n")
}

#[test]
fn failures_of_one_test_differ_by_their_words() {
    let lab = Lab::new("");
    for (line, code, signature) in [
        (
            "echo order 17 is missing; exit 1",
            100,
            "test/audit/exit/order-is-missing ",
        ),
        (
            "echo order 4 is missing; exit 2",
            100,
            "test/audit/exit/order-is-missing ",
        ),
        (
            "echo FAILED a.py::sum; echo 1 failed in 2s; exit 1",
            100,
            "test/audit/exit/failed-a-py-sum ",
        ),
        (
            "echo FAIL: no sum; echo cleaning up; exit 1",
            100,
            "test/audit/exit/fail-no-sum-cleaning-up ",
        ),
        ("sleep 999", 102, "test/audit/hang "),
    ] {
        lab.describe(&format!("{SERVER}{}", test("audit", line)));
        lab.run_calm().assert_ends(code, &[signature]);
    }
}

#[test]
fn a_line_that_is_ruled_out_is_shown_with_those_after_it() {
    let process =
        script("sleep 1; echo Error: cart 7 is null; echo at total:88; sleep 1; echo Error: no stock; sleep 999");
    let text = format!("expect.never = ['error']\n{process}situations.error = '^Error'\n{TEST}");
    let lab = Lab::new(&text);
    let first = "must-not-happen/error/app/error-cart-is-null";
    lab.run_calm()
        .assert_ends(100, &[first, "printed: Error: cart 7 is null", "at total:88"]);
    lab.describe(&format!("{}{text}", know(first)));
    lab.run_calm()
        .assert_ends(100, &["must-not-happen/error/app/error-no-stock", first]);
}

#[test]
fn a_known_failure_is_counted_and_the_next_one_fails() {
    let lab = Lab::new("");
    for (line, known) in [
        (PANICS, "panic/src/app.rs:3"),
        ("sleep 2; echo gave up; exit 1", "keeps-running/stops/app"),
        ("sleep 2; sh -c 'kill -SEGV $$'; exit 1", "keeps-running/dies/app"),
    ] {
        let text = format!("{}{}", know(known), script(line));
        lab.describe(&format!("{text}{TEST}"));
        lab.run_calm()
            .assert_ends(0, &["1 known failure", &format!("known {known}/"), "test any 1 of 1"]);
        lab.describe(&format!("{text}{}", test("new", "exit 1")));
        lab.run_calm().assert_ends(100, &["test/new/exit"]);
    }
    lab.describe(&format!("{}{}{TEST}", know("panic/src/app.rs:3/other"), script(PANICS)));
    lab.run_calm().assert_ends(101, &["panic/src/app.rs:3/app"]);
}

#[test]
fn later_tests_run_after_a_known_exit_or_hang() {
    let lab = Lab::new("");
    for line in ["exit 1", "sleep 999"] {
        let text = format!("{}{SERVER}{}", know("test/old"), test("old", line));
        lab.describe(&format!("{text}{}", test("new", "\"{here}/store\" add 7")));
        lab.squall("sweep calm --seeds 0..20")
            .assert_ends(0, &["in 20 runs", "test new 20 of 20"]);
        lab.describe(&format!("{text}{}", test("new", "exit 1")));
        lab.run_calm().assert_ends(100, &["test/new/exit"]);
    }
}

#[test]
fn a_server_that_a_known_failure_keeps_down_fails_nothing_else() {
    let start = "mkdir ran || { echo the log is damaged; exit 1; }; sync; exec \"{here}/store\" serve sync";
    let process = script(start).replace("ready = ''\n", "");
    let lab = Lab::new(&format!(
        "{}{CLIENT}{process}",
        know("keeps-running/stops/app/the-log-is-damaged")
    ));
    let swept = lab.squall("sweep crashes --seeds 0..2");
    swept.assert_ends(0, &["the recovery failed while a known failure kept a server down"]);
}

#[test]
fn a_server_in_a_known_crash_loop_is_down_even_while_it_seems_ready() {
    let serves_once = "mkdir ran && timeout 1 \"{here}/store\" serve sync";
    let fails = "sleep 4; echo the log is damaged; exit 1";
    let waits = test("waits", "sleep 2; until \"{here}/store\" has 7; do sleep 1; done").replace("'end'", "'faults'");
    let known = know("keeps-running/stops/app/the-log-is-damaged");
    let lab = Lab::new(&format!("{known}{}{waits}", script(&format!("{serves_once}; {fails}"))));
    lab.run_calm()
        .assert_ends(0, &["failed while a known failure kept a server down"]);

    // A server that has left its loop excuses nothing.
    let recovers = "test -e twice && exec \"{here}/store\" serve sync; test -e ran && touch twice";
    let process = script(&format!("{recovers}; {serves_once}; {fails}"));
    lab.describe(&format!("{known}{process}{waits}"));
    lab.run_calm().assert_ends(102, &["test/waits/hang"]);
}

#[test]
fn a_structured_log_line_is_named_after_its_message() {
    let lab = Lab::new("");
    for line in [
        r#"time=2027-01-05T10:00:00Z level=ERROR source=storage/open.go:12 msg="no index" dir=data"#,
        r#"{"time":"2027-01-05T10:00:00Z","level":"error","caller":"storage/open.go:12","msg":"no index"}"#,
        r#"{"timestamp": "2027-01-05T10:00:00Z", "level": "error", "message": "no index"}"#,
    ] {
        let process = script(&format!("sleep 1; cat <<END\n{line}\nEND\nexit 1"));
        lab.describe(&format!("{process}{TEST}"));
        lab.run_calm().assert_ends(100, &["keeps-running/stops/app/no-index"]);
    }
}

#[test]
fn an_entry_that_no_run_meets_is_warned_of_and_a_mistake_is_refused() {
    let text = format!("{CLIENT}{SERVER}[workload]\noperations = 3\n");
    let lab = Lab::new(&format!("{}{text}", know("g-set/lost")));
    lab.squall("sweep calm --seeds 0..1")
        .assert_ends(0, &["no run has met `g-set/lost` of `expect.known`"]);
    let lost = lab.read("system.toml").replace("serve sync", "serve nosync");
    lab.write("system.toml", &lost);
    let swept = lab.squall("sweep crashes --seeds 0..4 --format json").json();
    assert_eq!(swept["exit_code"], 0);
    assert_eq!(swept["known_failures"][0]["signature"], "g-set/lost");
    lab.describe(&format!("{}{text}", know("")));
    lab.run_calm().assert_ends(3, &["system.toml:3", "is no signature"]);
}

#[test]
fn a_capsule_with_the_signature_of_a_release_still_matches() {
    let lab = Lab::new(&format!("{}{TEST}", script("sleep 1; echo gave up; exit 1")));
    lab.squall("sweep calm --shrink first").assert_ends(100, &[]);
    let capsule = lab.read("out/failures/keeps-running--stops--app--gave-up/capsule.json");
    lab.write("old.json", &capsule.replace("stops/app/gave-up", "stops"));
    lab.squall("replay old.json").assert_ends(0, &["REPRODUCED"]);
    lab.squall("shrink old.json --attempts 3").assert_ends(0, &[]);
}

#[test]
fn a_known_crash_does_not_excuse_what_only_follows_it_in_time() {
    let lab = Lab::new("");
    let known = know("panic/src/app.rs:3");
    let then_exits = PANICS.replace("sleep 999", "sleep 0.5; echo the cache is full; exit 1");
    lab.describe(&format!("{known}{}{TEST}", script(&then_exits)));
    lab.run_calm()
        .assert_ends(100, &["keeps-running/stops/app/the-cache-is-full"]);

    let side = script("sleep 0.1; echo gave up; exit 1");
    let audit = test("audit", "\"{here}/store\" has 7");
    lab.describe(&format!("{}{SERVER}{side}{audit}", know("keeps-running/stops/app")));
    lab.run_calm().assert_ends(100, &["test/audit/exit"]);
}

#[test]
fn a_test_that_only_ever_meets_a_known_outage_earns_no_pass() {
    let start = "mkdir ran || exit 1; timeout 1 \"{here}/store\" serve sync; exit 1";
    let process = script(start).replace("ready = ''\n", "");
    let tests = "[[test]]\nname = 'fill'\nphase = 'faults'\ncommand = '{here}/store add 7'\n".to_owned()
        + &test("audit", "\"{here}/store\" has 7");
    let lab = Lab::new(&format!("{}{process}{tests}", know("keeps-running/stops/app")));
    lab.squall("sweep calm --seeds 0..2")
        .assert_ends(98, &["not-exercised/test", "the test audit has only failed"]);
}

#[test]
fn a_finding_that_has_become_known_stays_open_and_ci_names_it() {
    let text = format!("{}{TEST}", script(PANICS));
    let lab = Lab::new(&text);
    lab.squall("sweep calm --shrink off").assert_ends(101, &[]);
    lab.describe(&format!("{}{text}", know("panic/src/app.rs/app")));
    let retried = lab.squall("sweep --failed --junit report.xml --markdown report.md");
    retried.assert_ends(0, &["tried: the original seed note:", "so it stays open"]);
    let summary = lab.read("report.md");
    assert!(summary.contains("; known: panic/src/app.rs:3/app/no-key"), "{summary}");
    assert!(lab.read("report.xml").contains("known: panic/src/app.rs:3/app/no-key"));
}

/// A store that never starts a second time.
fn refusing_store(mode: &str) -> String {
    let start = format!("mkdir ran || exit 1; sync; exec \"{{here}}/store\" serve {mode}");
    script(&start).replace("ready = ''\n", "")
}

#[test]
fn a_finding_that_a_known_outage_hides_stays_open() {
    let text = format!("time.settle = '8s'\n{CLIENT}");
    let lab = Lab::new(&format!("{text}{}", SERVER.replace("serve sync", "serve nosync")));
    lab.squall("sweep crashes --shrink first")
        .assert_ends(100, &["g-set/lost"]);
    lab.describe(&format!(
        "{}{text}{}",
        know("keeps-running/stops/app"),
        refusing_store("nosync")
    ));
    let parts = ["near the capsule", "may have hidden it in most runs, so it stays open"];
    lab.squall("sweep --failed").assert_ends(0, &parts);
}

#[test]
fn a_capsule_whose_failure_a_known_outage_hides_is_neither_fixed_nor_pruned() {
    let text = format!("{}time.settle = '8s'\n{CLIENT}", know("keeps-running/stops/app"));
    let lab = Lab::new(&format!("{text}{}", SERVER.replace("serve sync", "serve nosync")));
    lab.squall("sweep crashes --shrink first --out found")
        .assert_ends(100, &["g-set/lost"]);
    let add = "corpus add found/failures/g-set--lost/capsule.json";
    lab.squall(add).assert_ends(0, &["added"]);
    lab.describe(&format!("{text}{}", refusing_store("nosync")));
    lab.squall(&format!("{add} --expect-pass"))
        .assert_ends(3, &["may have hidden"]);
    lab.squall("corpus prune").assert_ends(0, &[]);
    lab.squall("corpus verify")
        .assert_ends(98, &["not-exercised/known-outage"]);
}

#[test]
fn a_test_that_is_excused_in_some_runs_is_warned_of() {
    let fill = "[[test]]\nname = 'fill'\nphase = 'setup'\ncommand = '{here}/store add 7'\n";
    let tests = format!("{fill}{}", test("audit", "\"{here}/store\" has 7"));
    let known = know("keeps-running/stops/app");
    let lab = Lab::new(&format!(
        "{known}system.durable = true\n{}{tests}",
        refusing_store("sync")
    ));
    let warning = "the test audit failed while a known failure kept a server down, in 1 of 2 runs";
    lab.squall("sweep calm crashes --seeds 0..1").assert_ends(0, &[warning]);
}

#[test]
fn a_supervised_process_may_keep_exiting_while_a_known_failure_keeps_its_server_down() {
    let polls = "[[process]]\nname = 'user'\nsupervised = true\nready = ''\nafter = ['app']\n\
                 command = \"sh -c 'while timeout 1 $0 add 7; do sleep 1; done; exit 1' {here}/store\"\n";
    let known = know("keeps-running/stops/app");
    let lab = Lab::new(&format!("{known}{CLIENT}{}{polls}", refusing_store("sync")));
    let excuse = "user failed while a known failure kept a server down";
    lab.squall("run crashes --seed 0").assert_ends(0, &[excuse]);
}

#[test]
fn an_exit_of_the_jvm_is_named_after_the_exception_that_it_has_logged() {
    let stack = "for frame in $(seq 40); do echo '  at org.example.store.Snapshots.load(Snapshots.java:7)'; done";
    let logs = format!("sleep 1; echo java.io.IOException: no snapshot; {stack}; echo ERROR Exiting JVM; exit 1");
    let lab = Lab::new(&format!("{}{TEST}", script(&logs)));
    lab.run_calm().assert_ends(
        100,
        &["stops/app/java-io-ioexception-no-snapshot", "IOException: no snapshot"],
    );
}
