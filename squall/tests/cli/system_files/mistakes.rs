//! A mistake in the file gets its line and a remedy, before any run. `squall-servers` tests most messages itself.

use super::{CLIENT, Lab, SERVER};
use std::os::unix::fs::PermissionsExt;

#[test]
fn a_mistake_in_the_text_has_its_place_and_a_remedy() {
    let lab = Lab::new("");
    // The server has the lines 3 to 5. Each of these is found at another stage.
    for (text, line, remedy) in [
        (format!("{SERVER}redy = 'x'\n"), 6, "ready"),
        (format!("{SERVER}[network]\nlos = '1%'\n"), 7, "loss"),
        (format!("{}{SERVER}", CLIENT.replace("g-set", "g-sets")), 4, "g-set"),
    ] {
        lab.describe(&text);
        let refused = lab.run_calm();
        refused.assert_ends(3, &[&format!("error: system.toml:{line}:"), remedy]);
        assert_eq!(refused.out, "", "{text}");
    }
}

#[test]
fn a_server_that_never_gets_ready_is_a_mistake_with_its_last_lines() {
    let lab = Lab::new(&format!("{SERVER}ready = 'never'\n"));
    lab.squall("sweep")
        .assert_ends(3, &["system.toml:6:", "it last printed: serves"]);
    lab.describe("[[process]]\nname = 'a'\ncommand = \"sh -c 'echo no port given; exit 2'\"\n");
    lab.run_calm()
        .assert_ends(3, &["system.toml:5:", "code 2", "it last printed: no port given"]);
}

#[test]
fn a_server_that_cannot_start_without_a_missing_call_is_not_blamed() {
    let lab = Lab::new(&format!("{CLIENT}{}", SERVER.replace("serve sync", "ring")));
    lab.run_calm().assert_ends(3, &["io_uring_setup", "a gap of Squall"]);
}

#[test]
fn a_system_file_and_a_scenario_are_told_apart() {
    let lab = Lab::new(SERVER);
    lab.call("run system.toml").assert_ends(3, &["--system"]);
    lab.write("system.toml", "schema = \"squall-scenario/1\"\nname = \"x\"\n");
    lab.run_calm().assert_ends(3, &["this is a scenario"]);
}

#[test]
fn a_file_that_is_named_without_its_extension_is_suggested() {
    let lab = Lab::new(SERVER);
    lab.call("run calm --system system")
        .assert_ends(2, &["the file system.toml?"]);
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
        edit_replies(edit)
            .run_calm()
            .assert_ends(98, &[remedy, "says nothing about the servers"]);
    }
    let logs = edit_replies(r#"s/^/{"type":"error","body":"a log"}\n/"#);
    logs.squall("run calm --seed 0 --set workload.operations=3")
        .assert_ends(0, &["PASS"]);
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
    run.assert_ends(
        98,
        &["warning: the [client] has exited", "keeps exiting", "a traceback"],
    );
}

#[test]
fn a_real_script_without_a_first_line_goes_to_sh_as_in_a_shell() {
    let any = "[[test]]\nname = 'any'\nphase = 'end'\ncommand = 'true'\n";
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'a'\ncommand = '{{here}}/start.py'\nready = ''\n{any}"
    ));
    lab.write("start.py", "\n#!/bin/sh\nexec sleep 999\n");
    std::fs::set_permissions(lab.0.join("start.py"), PermissionsExt::from_mode(0o755)).unwrap();
    lab.run_calm().assert_ends(0, &["PASS"]);
}

#[test]
fn a_new_system_file_points_to_a_schema_that_exists() {
    let lab = Lab::new("");
    lab.call("new server mine").assert_ends(0, &[]);
    let text = lab.read("mine/system.toml");
    let schema = text.lines().next().unwrap().strip_prefix("#:schema ").unwrap();
    let printed = lab.call("schema system");
    assert_eq!(lab.read(&format!("mine/{schema}")), printed.out);
    assert_eq!(printed.json()["title"], "squall-system/1");
}
