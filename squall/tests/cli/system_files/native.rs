//! `--program --native` runs any executable as a Maelstrom node.

use super::{Lab, assert_ends};
use crate::write_program;

fn open_lab(node: &str) -> Lab {
    let lab = Lab::new("");
    write_program(&lab.0.join("node"), &format!("#!/bin/sh\n{node}\n"));
    lab
}

#[test]
fn a_node_with_a_thread_passes_and_repeats() {
    let lab = open_lab(r#"exec "${0%/*}/store" echo"#);
    let swept = lab.call("sweep calm --program ./node --native -w echo --seeds 0..2 --verify-determinism all");
    assert_ends(&swept, 0, &["PASS 2 runs of 1 scenario, 2 repeated", "succeeded echo"]);
}

#[test]
fn a_wrong_answer_is_found_and_its_command_keeps_the_flag() {
    let lab = open_lab(r#"sed -u 's/"echo":"/&not /' | "${0%/*}/store" echo"#);
    assert_ends(
        &lab.call("sweep calm --program ./node --native -w echo"),
        100,
        &["echo/", "./node --native"],
    );
}

#[test]
fn without_the_flag_the_refusal_names_it() {
    let lab = open_lab("exit 0");
    assert_ends(&lab.call("run calm --program ./node -w echo"), 3, &["--native"]);
}
