//! The exit codes of test programs are the verdict.

use super::{Lab, SERVER};

fn test(name: &str, phase: &str, command: &str) -> String {
    format!("[[test]]\nname = '{name}'\nphase = '{phase}'\ncommand = \"{command}\"\n")
}

#[test]
fn a_run_ends_half_a_second_after_its_last_test_even_if_that_ends_at_an_answer() {
    let test = "[[test]]\nname = 'last'\nphase = 'end'\ncommand = '{here}/store add 1'\n";
    let lab = Lab::new(&format!("time.chaos = '2s'\n{SERVER}supervised = true\n{test}"));
    lab.run_calm().assert_ends(0, &["3.7 s simulated"]);
}

#[test]
fn an_audit_finds_what_a_test_under_faults_has_lost() {
    let tests = test("audit", "end", "{here}/store has 77")
        + &test("fill", "faults", "sh -c '\\\"$0\\\" add 77; sleep 20' {here}/store");
    let lab = Lab::new(&format!("{SERVER}{tests}"));
    let sweep = "sweep crashes -j1 --seeds 0..5";
    lab.squall(sweep)
        .assert_ends(0, &["test audit 5 of 5", "test fill 5 of 5"]);
    lab.describe(&format!("{}{tests}", SERVER.replace("sync", "nosync")));
    lab.squall(sweep).assert_ends(100, &["test/audit", "n0 has []"]);
}

#[test]
fn phases_follow_each_other_and_share_their_files() {
    let lab = Lab::new(&format!(
        "{SERVER}{}{}copies = 2\n{}",
        test("last", "end", "sh -c 'echo saw $(cat /tmp/notes); exit 1'"),
        test(
            "both",
            "faults",
            "sh -c 'sleep {number}; echo copy{number} >>/tmp/notes'"
        ),
        test("first", "setup", "sh -c 'sleep 5; echo setup >>/tmp/notes'"),
    ));
    lab.run_calm()
        .assert_ends(100, &["test/last", "saw setup copy1 copy2", "passed test both 2 of 2"]);
}

#[test]
fn a_test_that_never_ends_fails() {
    let lab = Lab::new(&format!("{SERVER}{}", test("audit", "end", "sleep 1000")));
    lab.run_calm().assert_ends(102, &["the test audit has not ended"]);
}

#[test]
fn a_setup_alone_earns_no_pass() {
    let lab = Lab::new(&format!("{SERVER}{}", test("fill", "setup", "true")));
    lab.run_calm().assert_ends(98, &["nothing was checked"]);
}
