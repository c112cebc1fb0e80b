//! `replay --exec`: a command inside a replay.

use super::failures::lose_a_write;
use super::images::Root;
use super::{Lab, SERVER};
use crate::{Called, command};
use serde_json::json;
use std::io::Write;
use std::process::Stdio;
use std::time::Duration;

const TEST: &str = "[[test]]\nname = 'add'\nphase = 'faults'\nenv.STORE = '{here}/store'\n\
                    command = '''sh -c 'sleep 1; \"$STORE\" add 42; sleep 3' '''\n";

/// Runs `line` in the replay that `options` name. Each piece of `input` comes after a real `pause`.
fn exec_typing(lab: &Lab, options: &str, line: &str, input: &[&str], pause: Duration) -> Called {
    let mut squall = command();
    squall.current_dir(&lab.0).arg("replay").args(options.split(' '));
    squall.args(["--system", "system.toml", "--exec", line]);
    squall
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let squall = squall.spawn().unwrap();
    for piece in input {
        std::thread::park_timeout(pause);
        squall.stdin.as_ref().unwrap().write_all(piece.as_bytes()).unwrap();
    }
    squall.wait_with_output().unwrap().into()
}

fn exec(lab: &Lab, options: &str, line: &str) -> Called {
    exec_typing(lab, options, line, &[], Duration::ZERO)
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
    let input = [
        "date +%s.%N | cut -c-12\n",
        "date +%s.%N | cut -c-12; echo warned >&2; exit 7\n",
    ];
    let pause = Duration::from_millis(1_500);
    let shell = exec_typing(&lab, "0 calm --at 500ms --stuck-after 1s", "sh", &input, pause);
    shell.assert_err(7, &["warned"]);
    let times: Vec<&str> = shell.out.lines().collect();
    assert!(matches!(times[..], [first, second] if first == second), "{shell:?}");
    let counted = exec_typing(&lab, "0 calm --at 500ms", "wc -l", &["a\n", "b\n"], Duration::ZERO);
    counted.assert_out(0, &["2\n"]);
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
