//! A mistake in the file gets its line and a remedy, before any run.

use super::processes::script;
use super::{CLIENT, Lab, SERVER, assert_ends};
use std::os::unix::fs::PermissionsExt;

#[test]
fn a_mistake_in_the_text_has_its_place_and_a_remedy() {
    let lab = Lab::new("");
    let with_command = |command: &str| SERVER.replace("{here}/store serve sync", command);
    // The server has the lines 3 to 5.
    let after_server = |rest: &str| format!("{SERVER}{rest}\n");
    for (text, line, remedy) in [
        (after_server("redy = 'x'"), 6, "ready"),
        (after_server("ready = '('"), 6, "within single quotes"),
        (after_server("ready = 7"), 6, "ready = \""),
        (after_server("nodes = ['n1']"), 6, "raise `cluster.nodes`"),
        (after_server("files.a.conf = 'x'"), 6, "in quotes"),
        (after_server("files.'/proc/x' = 'x'"), 6, "outside /dev"),
        (after_server("ready = 'x"), 6, ""),
        (after_server(SERVER), 7, "other names"),
        (after_server("[[fault]]\nkind = 'crash'"), 6, "scenario file"),
        (after_server("[network]\nlos = '1%'"), 7, "loss"),
        (
            after_server("[[test]]\nname = 'a'\ncommand = 'true'\nphase = 'later'"),
            9,
            "\"end\"",
        ),
        (with_command("no-such-program"), 5, "install"),
        (with_command("true {nod}"), 5, "did you mean {node}?"),
        (with_command("true 'open"), 5, "quot"),
        (format!("{}{SERVER}", CLIENT.replace("g-set", "g-sets")), 4, "g-set"),
        (
            format!("{}{SERVER}", CLIENT.replace("workload", "worklaod")),
            4,
            "did you mean `workload`?",
        ),
    ] {
        lab.describe(&text);
        let refused = lab.run_calm();
        assert_ends(&refused, 3, &[&format!("error: system.toml:{line}:"), remedy]);
        assert_eq!(refused.out, "", "{text}");
    }
}

#[test]
fn a_server_that_never_gets_ready_is_a_mistake_with_its_last_lines() {
    let lab = Lab::new(&format!("{SERVER}ready = 'never'\n"));
    assert_ends(&lab.squall("sweep"), 3, &["system.toml:6:", "it last printed: serves"]);
    lab.describe("[[process]]\nname = 'a'\ncommand = \"sh -c 'echo no port given; exit 2'\"\n");
    assert_ends(
        &lab.run_calm(),
        3,
        &["system.toml:5:", "code 2", "it last printed: no port given"],
    );
}

#[test]
fn a_server_that_cannot_start_without_a_missing_call_is_not_blamed() {
    let lab = Lab::new(&format!("{CLIENT}{}", SERVER.replace("serve sync", "ring")));
    assert_ends(&lab.run_calm(), 3, &["io_uring_setup", "a gap of Squall"]);
}

#[test]
fn a_system_file_and_a_scenario_are_told_apart() {
    let lab = Lab::new(SERVER);
    assert_ends(&lab.call("run system.toml"), 3, &["--system"]);
    lab.write("system.toml", "schema = \"squall-scenario/1\"\nname = \"x\"\n");
    assert_ends(&lab.run_calm(), 3, &["this is a scenario"]);
}

#[test]
fn a_file_that_is_named_without_its_extension_is_suggested() {
    let lab = Lab::new(SERVER);
    assert_ends(&lab.call("run calm --system system"), 2, &["the file system.toml?"]);
}

#[test]
fn the_line_ends_of_windows_do_not_reach_a_script() {
    let lab = Lab::new(&format!(
        "{}[[test]]\nname = 'any'\nphase = 'end'\ncommand = 'true'\n",
        script("sleep 999")
    ));
    lab.write("system.toml", &lab.read("system.toml").replace('\n', "\r\n"));
    assert_ends(&lab.run_calm(), 0, &["PASS"]);
}

/// Returns a lab whose client has its replies edited by `sed`.
fn edit_replies(edit: &str) -> Lab {
    let client = CLIENT.replace("{here}/store client", "./client");
    let script = format!("#!/bin/sh\n\"{{here}}/store\" client | sed -uE '{edit}'\n");
    Lab::new(&format!("{client}files.client = '''{script}'''\n{SERVER}"))
}

#[test]
fn a_malformed_reply_is_never_blamed_on_the_server() {
    for (edit, remedy) in [
        ("s/value/val/", "its `value`"),
        (r#"s/\[([0-9]+)/["\1"/"#, "not as strings"),
        ("/read_ok/s/in_reply_to/id/", "`in_reply_to`"),
        ("p", "each request once"),
        (r#"s/.*"body":(.*)\}/\1/"#, "must wrap"),
        (r#"s/"add_ok"/"error","code":"11"/"#, "a number as its `code`"),
    ] {
        assert_ends(
            &edit_replies(edit).run_calm(),
            98,
            &[remedy, "says nothing about the servers"],
        );
    }
    let logs = edit_replies(r#"s/^/{"type":"error","body":"a log"}\n/"#);
    assert_ends(
        &logs.squall("run calm --seed 0 --set workload.operations=3"),
        0,
        &["PASS"],
    );
}

#[test]
fn a_client_that_exits_is_named_and_never_stalls_the_server() {
    let lab = edit_replies("");
    // It ends in place of each `read_ok`.
    let text = lab
        .read("system.toml")
        .replace("#!/bin/sh\n", "#!/bin/sh\ntrap 'exit 1' TERM; exec 3<&0; <&3 ")
        .replace(
            "sed -uE ''",
            "{ sed -u /read_ok/Q; echo a traceback >&2; kill $$; } & wait",
        );
    lab.write("system.toml", &text);
    let run = lab.squall("run calm --seed 0 --set workload.operations=5");
    assert_ends(
        &run,
        98,
        &["warning: the [client] has exited", "keeps exiting", "a traceback"],
    );
}

const FLAWED_SCRIPTS: [(&str, &str); 8] = [
    ("  #!/bin/bash\n", "remove the spaces"),
    ("\n#!/bin/bash\n", "empty lines"),
    ("\u{feff}#!/bin/bash\n", "byte order mark"),
    ("import time\n", "begin it with a line such as #!/bin/sh"),
    ("#!/bin/sh\r\n", "not with CRLF"),
    ("#!\n", "names no interpreter"),
    ("#!/bin/no-such-shell\n", "the interpreter \"/bin/no-such-shell\""),
    ("#!/usr/bin/env no-such-shell\n", "the interpreter \"no-such-shell\""),
];

#[test]
fn a_script_in_files_that_cannot_start_is_a_mistake() {
    for (text, remedy) in FLAWED_SCRIPTS {
        let files = format!("files.other = ''\nfiles.'start.sh' = {}", serde_json::json!(text));
        let lab = Lab::new(&format!("[[process]]\nname = 'a'\ncommand = './start.sh'\n{files}\n"));
        assert_ends(&lab.run_calm(), 3, &["system.toml:7:", remedy]);
    }
}

#[test]
fn a_real_script_that_cannot_start_is_a_mistake() {
    let any = "[[test]]\nname = 'any'\nphase = 'end'\ncommand = 'true'\n";
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'a'\ncommand = '{{here}}/start.py'\nready = ''\n{any}"
    ));
    lab.write("start.py", "#!/bin/sh\n");
    assert_ends(&lab.run_calm(), 3, &["system.toml:5:", "chmod +x"]);
    std::fs::set_permissions(lab.0.join("start.py"), PermissionsExt::from_mode(0o755)).unwrap();
    for (text, remedy) in FLAWED_SCRIPTS {
        lab.write("start.py", text);
        assert_ends(&lab.run_calm(), 3, &["system.toml:5:", remedy]);
    }
    // Without a `#!` at its start, a real script goes to `sh`, as it would in a shell.
    lab.write("start.py", "\n#!/bin/sh\nexec sleep 999\n");
    assert_ends(&lab.run_calm(), 0, &["PASS"]);
}
