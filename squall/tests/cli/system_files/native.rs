//! `--program --native` runs any executable as a Maelstrom node.

use super::Lab;
use crate::{CallExt, command, unsaved_command, write_program};

fn open_lab(node: &str) -> Lab {
    let lab = Lab::new("");
    write_program(&lab.0.join("node"), &format!("#!/bin/sh\n{node}\n"));
    lab
}

#[test]
fn a_node_with_a_thread_passes_and_repeats() {
    let lab = open_lab(r#"exec "${0%/*}/store" echo"#);
    let swept = lab.call("sweep calm --program ./node --native -w echo --seeds 0..2 --verify-determinism all");
    swept.assert_ends(0, &["PASS 2 runs of 1 scenario, 2 repeated", "succeeded echo"]);
}

#[test]
fn a_wrong_answer_is_found_and_its_command_keeps_the_flag() {
    let lab = open_lab(r#"sed -u 's/"echo":"/&not /' | "${0%/*}/store" echo"#);
    lab.call("sweep calm --program ./node --native -w echo")
        .assert_ends(100, &["echo/", "./node --native"]);
}

#[test]
fn without_the_flag_the_refusal_names_it() {
    let lab = open_lab("exit 0");
    lab.call("run calm --program ./node -w echo")
        .assert_ends(3, &["--native"]);
}

#[test]
fn a_script_in_a_nested_command_is_readable() {
    let lab = open_lab(r#"exec "${0%/*}/store" echo"#);
    let path = shell_quote(lab.0.to_str().unwrap());
    for nested in [format!("/bin/sh {path}/node"), format!("cd {path};./node")] {
        let mut squall = command();
        squall.args(["run", "calm", "--seed=0", "--native", "-w", "echo", "--program"]);
        let program = format!("/bin/sh -c {}", shell_quote(&nested));
        squall.arg(program).call().assert_ends(0, &[]);
    }
}

fn shell_quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

#[test]
fn a_crash_long_after_a_restart_is_found_among_the_first_seeds() {
    let lab = open_lab(
        r#"if [ -e seen ]; then { sleep 60; kill -ABRT $$; } & fi
        : >seen; exec "${0%/*}/store" echo"#,
    );
    let line = "sweep crashes --program ./node --native -w echo --seeds 0..2 --set system.durable=kill";
    lab.call_with(unsaved_command(), line).assert_ends(101, &["program/"]);
}

#[test]
fn a_node_that_syncs_is_no_pass_until_it_is_restarted_or_claims_nothing() {
    let line = "sweep --program ./node --native -w echo --seeds 0..1 --set time.chaos=200ms";
    let lab = open_lab(r#"echo 1 >data; sync data; exec "${0%/*}/store" echo"#);
    let choices = ["not-exercised/restart", "durable=true", "durable=kill", "durable=false"];
    lab.call(line).assert_ends(98, &choices);
    lab.call(&format!("{line} --set system.durable=false"))
        .assert_ends(0, &[]);

    let logging = open_lab(r#"echo started >log; exec "${0%/*}/store" echo"#).call(line);
    logging.assert_ends(0, &[]);
    assert!(!logging.err.contains("warning"), "{logging:?}");
}

#[test]
fn a_retry_of_a_native_node_knows_its_scenario_to_be_unchanged() {
    let lab = open_lab(r#"sed -u 's/"echo":"/&not /' | "${0%/*}/store" echo"#);
    for which in ["calm --seeds 0..1", "--failed"] {
        let line = format!("sweep {which} --program ./node --native -w echo");
        let swept = lab.call_with(unsaved_command(), &line);
        swept.assert_ends(100, &["echo/"]);
        assert!(!format!("{swept:?}").contains("has changed"), "{swept:?}");
    }
}
