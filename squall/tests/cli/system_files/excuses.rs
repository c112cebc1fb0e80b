//! Only what the kernel has seen, or the class of an exception, excuses a crash. No word in a message does.

use super::processes::{TEST, script};
use super::{Lab, SERVER};
use crate::Called;

/// Runs a line of the shell as a test.
fn run_test(lab: &Lab, before: &str, line: &str) -> Called {
    let test = format!("[[test]]\nname = 't'\nphase = 'end'\ncommand = './t'\nfiles.t = '''#!/bin/sh\n{line}\n'''\n");
    lab.describe(&format!("{before}{test}"));
    lab.run_calm()
}

/// Runs a script as the child of a test that passes whatever becomes of it, as one does that waits for a server.
fn run_child(lab: &Lab, interpreter: &str, source: &str) -> Called {
    lab.write("child", source);
    run_test(lab, SERVER, &format!("{interpreter} \"{{here}}/child\" || true"))
}

#[test]
fn only_a_failed_search_makes_a_tool_missing() {
    let lab = Lab::new("");
    for line in [
        "echo 't: line 3: jq: command not found' >&2; exit 127",
        "echo 'app: error while loading shared libraries: libz.so.1'; exit 1",
        "echo 'python3: No module named ledger'; exit 1",
        "command -v ledger; echo 't: 1: ledger: not found' >&2; exit 1",
        "nosuchtool; echo no order; exit 1",
    ] {
        run_test(&lab, SERVER, line).assert_ends(100, &["test/t/exit/"]);
    }
    for line in [
        "nosuchtool || exit 1",
        "answer=$(nosuchtool); test -n \"$answer\"",
        "bash -c 'nosuchtool || exit 1'",
        "timeout 1 nosuchtool",
    ] {
        run_test(&lab, SERVER, line).assert_ends(98, &["missing-tool", "nosuchtool"]);
    }
}

#[test]
fn the_words_of_a_panic_make_no_tool_missing() {
    let panic = "echo \"thread 'main' panicked at src/a.rs:3:5:\"; echo 'Cannot run program \"x\"'; exit 101";
    let lab = Lab::new(&format!("{}{TEST}", script(&format!("sleep 1; {panic}"))));
    lab.run_calm().assert_ends(101, &["panic/src/a.rs:3"]);
}

#[test]
#[ignore = "needs python3"]
fn python_is_excused_by_its_classes() {
    const REFUSED: &str = "import socket\ntry:\n    socket.create_connection(('n0', 9))\nexcept OSError as error:\n";
    let lab = Lab::new("");
    for source in [
        "assert False, 'the connector has timed out'",
        "raise RuntimeError('ConnectionRefusedError: server error')",
        "raise TimeoutError('the lock has timed out')",
        "class BrokenPipeErrorOfOurs(Exception): pass\nraise BrokenPipeErrorOfOurs()",
        "raise ValueError('cache: No module named ledger')",
        &format!("{REFUSED}    pass\nraise ValueError('cannot connect the ledger')"),
        &format!("{REFUSED}    assert False"),
        &format!("def load(): int('x')\n{REFUSED}    load()"),
    ] {
        run_child(&lab, "python3 -S", source).assert_ends(100, &["test/t/crash/"]);
    }
    for (source, excuse) in [
        (
            format!("{REFUSED}    raise RuntimeError('down')").as_str(),
            "failed connection",
        ),
        ("import subprocess\nsubprocess.run(['nosuchtool'])", "missed a module"),
    ] {
        run_child(&lab, "python3 -S", source).assert_ends(0, &[excuse]);
    }
    run_test(&lab, SERVER, "python3 -S -m nosuchmodule").assert_ends(98, &["missing-tool"]);
}

#[test]
#[ignore = "needs node"]
fn node_is_excused_by_the_code_of_an_error() {
    let lab = Lab::new("");
    let source = "throw new Error(\"ECONNREFUSED EPIPE: Cannot find module 'x'\")";
    run_child(&lab, "node", source).assert_ends(100, &["test/t/crash/"]);
    for (source, excuse) in [
        ("require('net').connect(9, 'n0')", "failed connection"),
        ("require('nosuchmodule')", "missed a module"),
    ] {
        run_child(&lab, "node", source).assert_ends(0, &[excuse]);
    }
}

#[test]
fn a_known_panic_of_a_thread_does_not_explain_a_later_exit() {
    let lab = Lab::new("");
    for (pause, code) in [("", 0), ("sleep 0.5;", 100)] {
        let line = format!("sleep 1; printf \"thread 'a' panicked at src/a.rs:3:5:\\nno key\\n\\n\"; {pause} exit 1");
        lab.describe(&format!("expect.known = ['panic/src/a.rs']\n{}{TEST}", script(&line)));
        lab.run_calm().assert_ends(code, &["known panic/src/a.rs"]);
    }
}

#[test]
fn the_known_outage_of_a_server_that_nobody_calls_excuses_no_test() {
    let lab = Lab::new("");
    let listens = "#include <netinet/in.h>\n#include <unistd.h>\nint main(void) {\n\
        int fd = socket(AF_INET, SOCK_STREAM, 0);\n\
        struct sockaddr_in address = {AF_INET, htons(9100)};\n\
        bind(fd, (struct sockaddr *)&address, sizeof address); listen(fd, 1); usleep(100000); return 1; }\n";
    super::panics::compile(&lab, "cc -o metrics metrics.c", listens);
    let metrics = "[[process]]\nname = 'metrics'\ncommand = '{here}/metrics'\n";
    let before = format!("expect.known = ['keeps-running/stops/metrics']\n{SERVER}{metrics}");
    run_test(&lab, &before, "\"{here}/store\" has 7").assert_ends(100, &["test/t/exit"]);
}
