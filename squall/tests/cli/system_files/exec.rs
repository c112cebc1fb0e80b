//! `replay --exec`: a command inside a replay.

use super::failures::lose_a_write;
use super::images::Root;
use super::{Lab, SERVER};
use crate::{Called, command};
use serde_json::json;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};

const TEST: &str = "[[test]]\nname = 'add'\nphase = 'faults'\nenv.STORE = '{here}/store'\n\
                    command = '''sh -c 'sleep 1; \"$STORE\" add 42; sleep 3' '''\n";

/// Starts `line` in the replay that `options` name.
fn start(lab: &Lab, options: &str, line: &str) -> Child {
    let mut squall = command();
    squall.current_dir(&lab.0).arg("replay").args(options.split(' '));
    squall.args(["--system", "system.toml", "--exec", line]);
    squall.stdin(Stdio::piped()).stdout(Stdio::piped());
    squall.stderr(Stdio::piped()).spawn().unwrap()
}

/// Gives a command the last of its input.
fn finish(squall: Child, input: &str) -> Called {
    write!(squall.stdin.as_ref().unwrap(), "{input}").unwrap();
    squall.wait_with_output().unwrap().into()
}

fn exec(lab: &Lab, options: &str, line: &str) -> Called {
    finish(start(lab, options, line), "")
}

#[test]
fn a_command_asks_the_servers_as_they_are_at_its_moment() {
    let lab = Lab::new(&format!("{SERVER}{TEST}"));
    let ask = "\"$STORE\" has 42";
    let before = exec(&lab, "0 calm --at 500ms", ask);
    assert_eq!((before.code, &*before.out, &*before.err), (Some(1), "n0 has []\n", ""));
    exec(&lab, "0 calm --at 2s", ask).assert_out(0, &["n0 has [42]"]);

    lab.squall("run calm --seed 0 --trace trace.jsonl");
    let trace = lab.read("trace.jsonl");
    let write = trace.lines().find(|line| line.contains("added 42")).unwrap();
    let event = serde_json::from_str::<serde_json::Value>(write).unwrap()["seq"].to_string();
    let size = "wc -c < log; hostname";
    exec(&lab, "0 calm --at 1 --node n0", size).assert_out(0, &["0\nn0\n"]);
    exec(&lab, &format!("0 calm --at {event} --node store"), size).assert_out(0, &["8\nn0\n"]);
}

#[test]
fn a_shell_has_the_input_and_no_time_passes_while_it_waits() {
    let lab = Lab::new(&format!("{SERVER}{TEST}"));
    let tell_tenths = "date +%s.%1N";
    let mut shell = start(&lab, "0 calm --at 510ms --stuck-after 200ms", "sh");
    writeln!(shell.stdin.as_ref().unwrap(), "{tell_tenths}").unwrap();
    let mut first = String::new();
    let mut output = BufReader::new(shell.stdout.as_mut().unwrap());
    output.read_line(&mut first).unwrap();
    // The watchdog counts a tenth of the time for which a run sleeps.
    assert!(Command::new("sleep").arg("4").status().unwrap().success());
    let ended = finish(shell, &format!("{tell_tenths}; echo warned >&2; exit 7\n"));
    ended.assert_err(7, &["warned"]);
    assert_eq!(ended.out, first);

    finish(start(&lab, "0 calm --at 500ms", "wc -l"), "a\nb\n").assert_out(0, &["2\n"]);
    exec(&lab, "0 calm --at 500ms", "kill -SEGV $$").assert_out(139, &[]);
}

#[test]
fn no_further_fault_begins_and_none_ends() {
    let lab = Lab::new(&format!("{SERVER}{TEST}"));
    let faults = "[[fault]]\nkind = 'crash'\nat = '2s'\nfor = '1s'\n";
    lab.write(
        "own.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'own'\n{faults}"),
    );
    exec(&lab, "0 own.toml --at 1500ms --node n0", "sleep 2; echo awake").assert_out(0, &["awake"]);
    exec(&lab, "0 own.toml --at 2500ms", "timeout 3 \"$STORE\" has 42").assert_out(124, &[]);
    exec(&lab, "0 own.toml --at 2500ms --node n0", "true").assert_err(2, &["n0 is down or paused"]);
    exec(&lab, "0 own.toml --at 1s --node n9", "true").assert_err(2, &["no such node", "store"]);
}

#[test]
fn a_command_changes_no_real_file_and_sees_none_that_a_node_does_not() {
    let lab = lose_a_write("--shrink off");
    let story = "out/failures/g-set--lost/explained.txt";
    let stored = lab.read(story);
    let outside = lab.0.with_file_name("outside");
    std::fs::write(&outside, "private").unwrap();
    let here = squall_base::shell::quote(lab.0.to_str().unwrap());
    let line = format!("cd {here}; echo changed > system.toml; echo new > new; rm -f {story}; cat ../outside");
    let before = lab.read("system.toml");
    let called = exec(&lab, "out/failures/g-set--lost", &line);
    called.assert_err(1, &["every event is the same", "outside: No such file"]);
    assert_eq!((lab.read(story), lab.read("system.toml")), (stored, before));
    assert!(!lab.0.join("new").exists());
}

#[test]
fn a_command_joins_the_container_of_its_node() {
    let lab = Lab::new(&format!("[[process]]\nname = 'store'\nimage = 'image'\n{TEST}"));
    Root::new(&lab).save(&lab, "image", &json!({}));
    exec(&lab, "0 calm --at 2s --node n0", "cat /etc/app/conf /proc/1/comm").assert_out(0, &["old\nstore\n"]);
    exec(&lab, "0 calm --at 2s --node n0", "absent").assert_err(2, &["cannot start absent"]);
}

#[test]
fn a_command_runs_on_the_machine_of_a_built_in_client() {
    let client =
        "[system]\nworkload = 'unique-ids'\n[client]\nurl = 'http://web:8080'\nrequests.generate = 'GET /get/0'";
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'web'\ncommand = '{{here}}/unsteady'\n{client}"
    ));
    lab.compile("unsteady", &[]);
    for (option, machine) in [("", "c0\n"), (" --node c0", "c0\n"), (" --node web", "n0\n")] {
        exec(&lab, &format!("0 calm --at 1{option}"), "hostname").assert_out(0, &[machine]);
    }
}
