//! A gap of Squall, a missing tool and a slow answer are no violations, and no excuse for a crash either.

use super::crashes::{build, run};
use super::processes::{TEST, script};
use super::{CLIENT, Lab, SERVER};

#[test]
fn a_gap_is_blamed_only_if_the_same_process_has_not_survived_it() {
    let lab = build("");
    run(&lab, "calm", "exec \"$crash\" gap segv").assert_ends(98, &["unsupported/pidfd_open"]);
    for line in [
        "exec \"$crash\" gap sleep segv",
        "exec \"$crash\" gap sleep gap segv",
        "\"$crash\" gap & exec \"$crash\" segv",
    ] {
        run(&lab, "calm", line).assert_ends(100, &["keeps-running/dies"]);
    }
}

#[test]
fn a_missing_file_of_proc_is_our_gap() {
    let lab = Lab::new(&format!("{}{TEST}", script("sleep 1; cat /proc/slabinfo || exit 1")));
    lab.run_calm().assert_ends(98, &["unsupported/", "for /proc/slabinfo"]);
}

#[test]
fn a_missing_tool_is_no_violation() {
    let lab = Lab::new("");
    for command in [
        "sh -c 'nosuchtool n0'",
        "bash -c 'nosuchtool | grep up'",
        "env nosuchtool",
    ] {
        lab.describe(&format!(
            "{SERVER}[[test]]\nname = 'up'\nphase = 'end'\ncommand = \"{command}\"\n"
        ));
        lab.run_calm()
            .assert_ends(98, &["not-exercised/missing-tool", "nosuchtool"]);
    }
    lab.describe(&format!(
        "{SERVER}[[test]]\nname = 'up'\nphase = 'end'\ncommand = \"sh -c 'echo key: 7: not found; exit 1'\"\n"
    ));
    lab.run_calm().assert_ends(100, &["test/up/exit/key-not-found"]);
}

#[test]
fn answers_after_the_timeout_are_no_violation() {
    let slowly = "sh -c 'while read -r line; do sleep 1.1; echo \"$line\"; done | \"$0\" client' {here}/store";
    let client = CLIENT.replace("\"{here}/store client\"", &format!("'''{slowly}'''"));
    let lab = Lab::new(&format!("{client}{SERVER}"));
    lab.run_calm()
        .assert_ends(98, &["not-exercised/slow-answers", "Raise `workload.timeout`"]);
    lab.squall("run calm --seed 0 --set workload.timeout=3s")
        .assert_ends(0, &["PASS"]);
}
