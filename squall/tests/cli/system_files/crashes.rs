//! A crash of any process fails the run, and nothing else is taken for one.

use super::panics::compile;
use super::processes::{TEST, script};
use super::{CLIENT, Lab, SERVER};
use crate::{Called, write_program};

/// Returns a lab with `crash.c`, built as `crash` with these options.
pub(super) fn build(options: &str) -> Lab {
    let lab = Lab::new("");
    compile(
        &lab,
        &format!("cc -g -pthread {options}-o crash crash.c"),
        include_str!("crash.c"),
    );
    lab
}

/// Runs a script as a supervised server, in which `$crash` is that program.
pub(super) fn run(lab: &Lab, scenario: &str, line: &str) -> Called {
    let process = script(&format!("crash=\"{{here}}/crash\"; {line}"));
    lab.describe(&format!("system.durable = true\n{process}supervised = true\n{TEST}"));
    lab.squall(&format!("run {scenario} --seed 0"))
}

#[test]
fn a_fatal_signal_fails_in_any_process_and_names_its_function() {
    let lab = build("");
    for line in [
        "exec \"$crash\" segv",
        "exec \"$crash\" fork segv",
        "exec \"$crash\" handle segv",
        "\"$crash\" handle segv 2>/dev/null; sleep 999",
    ] {
        let parts = ["keeps-running/dies/app/write_nowhere", "invalid address"];
        run(&lab, "calm", line).assert_ends(100, &parts);
    }
    run(&lab, "calm", "exec \"$crash\" fork abort").assert_ends(100, &["the child \"crash\" of app on n0 has aborted"]);
    run(&lab, "calm", "sleep 1; sh -c 'kill -KILL $$'; sleep 999").assert_ends(100, &["dies/app/signal-9"]);
}

#[test]
fn a_signal_that_is_survived_or_sent_on_purpose_is_no_crash() {
    let lab = build("");
    for line in [
        "\"$crash\" recover exit; sleep 999",
        "sleep 9 & sleep 1; kill $!; sleep 999",
        "timeout -s KILL 1 sleep 9; sleep 999",
        "sh -c 'trap \"trap - TERM; kill $$\" TERM; sleep 2' & sleep 1; kill $!; sleep 999",
        "yes | head -1; sleep 999",
    ] {
        let called = run(&lab, "calm", line);
        called.assert_ends(0, &["PASS"]);
        assert!(!called.out.contains("excused"), "{line}");
    }
    let by_parent = run(&lab, "calm", "sleep 9 & sleep 1; kill -ABRT $!; sleep 999");
    by_parent.assert_ends(0, &["excused app aborted a child (1 time)"]);
}

#[test]
fn after_a_disk_error_only_a_deliberate_stop_is_excused_and_counted() {
    let lab = build("");
    let after_error = |step: &str| run(&lab, "disk-errors", &format!("exec \"$crash\" write {step}"));
    for step in ["exit", "abort"] {
        after_error(step).assert_ends(0, &["excused app stopped or panicked after a disk error ("]);
    }
    after_error("segv").assert_ends(100, &["keeps-running/dies/app/write_nowhere"]);
    after_error("free").assert_ends(100, &["keeps-running/dies/app", "double free"]);
    for (message, code) in [
        ("cannot sync: Os { code: 5 }", 0),
        ("index out of bounds: the len is 0", 101),
    ] {
        let panic = format!("echo \"thread 'main' panicked at src/log.rs:3:5:\"; echo '{message}'; exit 101");
        let called = run(&lab, "disk-errors", &format!("\"$crash\" write exit; {panic}"));
        called.assert_ends(code, &[]);
    }
}

#[test]
fn a_long_report_does_not_hide_its_cause() {
    let called = run(&build(""), "calm", "exec \"$crash\" report segv");
    called.assert_ends(
        100,
        &[
            "write_nowhere/fatal-the-index-is-damaged",
            "It said: FATAL: the index is damaged",
        ],
    );
}

#[test]
#[ignore = "needs the sanitizers of GCC"]
fn the_report_of_a_sanitizer_fails_and_is_shown_wherever_it_goes() {
    for (sanitizer, step, parts) in [
        (
            "address",
            "free",
            ["sanitizer/attempting-double-free/crash.c:", "in take_step"],
        ),
        ("address", "segv", ["sanitizer/segv/crash.c:", "in write_nowhere"]),
        ("thread", "race", ["sanitizer/data-race/crash.c:", "Previous write"]),
        (
            "undefined",
            "overflow",
            ["sanitizer/signed-integer-overflow/crash.c:", "2147483647"],
        ),
    ] {
        let lab = build(&format!("-fsanitize={sanitizer} "));
        let to_file = "ASAN_OPTIONS=log_path=found TSAN_OPTIONS=log_path=found UBSAN_OPTIONS=log_path=found";
        for line in [
            format!("exec \"$crash\" {step}"),
            format!("{to_file} \"$crash\" {step}; sleep 999"),
        ] {
            let called = run(&lab, "calm", &line);
            called.assert_ends(101, &parts);
            assert!(!called.out.contains("supervised"), "{called:?}");
        }
    }
}

#[test]
fn a_crash_in_a_test_or_a_client_fails() {
    let lab = build("");
    let test = "[[test]]\nname = 'load'\nphase = 'faults'\ncommand = '''sh -c '\"$0\" segv; true' {here}/crash'''\n";
    lab.describe(&format!("{SERVER}{test}"));
    lab.run_calm().assert_ends(100, &["test/load/crash/write_nowhere"]);
    let client = "''sh -c '\"$0/crash\" segv & exec \"$0/store\" client' {here}''";
    lab.describe(&format!(
        "{}{SERVER}",
        CLIENT.replace("\"{here}/store client\"", &format!("'{client}'"))
    ));
    lab.run_calm()
        .assert_ends(100, &["keeps-running/dies/client/write_nowhere"]);
}

#[test]
fn a_crash_of_a_child_fails_a_native_node() {
    let lab = build("");
    let node = "#!/bin/sh\n\"${0%/*}/crash\" segv &\nexec \"${0%/*}/store\" echo\n";
    write_program(&lab.0.join("node"), node);
    let called = lab.call("run calm --seed 0 --program ./node --native -w echo");
    called.assert_ends(101, &["program/trap", "invalid address in `write_nowhere`"]);
}

#[test]
fn a_report_names_the_file_that_was_torn() {
    let grow = "while :; do seq 1000 >>log; sleep 0.1; done";
    let process = script(&format!(
        "mkdir ran || {{ echo the log is damaged; exit 1; }}; : >log; sync; {grow}"
    ));
    let lab = Lab::new(&format!("system.durable = true\n{process}{TEST}"));
    let called = lab.squall("run crashes --seed 0 --set disk.torn=100% --set disk.lost=0% --set disk.kill=0%");
    called.assert_ends(
        100,
        &["A write was torn, or left only zeros, in these files of n0: log"],
    );
}

#[test]
fn a_handler_that_never_returns_is_a_crash() {
    let called = run(&build(""), "calm", "exec \"$crash\" hang segv");
    called.assert_ends(100, &["keeps-running/dies/app/write_nowhere"]);
}

#[test]
fn a_disk_error_excuses_only_the_process_that_has_met_it() {
    let lab = build("");
    let writer = "[[process]]\nname = 'writer'\nready = ''\ncommand = '{here}/crash write mark exit'\n";
    let other = script("while [ ! -e /dev/shm/failed ]; do sleep 0.05; done; exit 1");
    lab.describe(&format!("system.durable = true\n{writer}{other}{TEST}"));
    lab.squall("run disk-errors --seed 0")
        .assert_ends(100, &["keeps-running/stops/app", "excused writer stopped"]);
}

#[test]
#[ignore = "needs python3"]
fn the_ordinary_probes_of_a_script_are_no_crashes() {
    let lab = Lab::new("");
    for (line, excuse) in [
        (
            "python3 -c 'while True: print(1)' | head -1",
            "broken connection or pipe",
        ),
        (
            "python3 -c 'import nosuchmodule' 2>/dev/null || true",
            "missed a module",
        ),
        (
            "python3 -c 'import socket; socket.create_connection((\"n0\", 9))' || true",
            "failed connection",
        ),
    ] {
        let test =
            format!("[[test]]\nname = 't'\nphase = 'end'\ncommand = './t'\nfiles.t = '''#!/bin/sh\n{line}\n'''\n");
        lab.describe(&format!("{SERVER}{test}"));
        lab.run_calm().assert_ends(0, &[excuse]);
        lab.describe(&format!(
            "{SERVER}{}",
            test.replace(line, &format!("{line}; echo no order; exit 1"))
        ));
        lab.run_calm().assert_ends(100, &["test/t/exit/no-order"]);
    }
    run(&lab, "calm", "sleep 1; python3 -c 'import nosuchmodule'").assert_ends(98, &["missing-tool"]);
}
