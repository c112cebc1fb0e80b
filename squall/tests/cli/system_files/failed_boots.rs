//! The boot before a run: its trace, its progress, and what becomes of one that fails.

use super::{CLIENT, Lab, SERVER};
use crate::{assert_contains, command};
use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

const TEST: &str = "[[test]]\nname = 'nothing'\nphase = 'end'\ncommand = 'true'\n";

/// Returns a file whose server runs a script, and is ready when that prints `up`.
fn with_script(top: &str, script: &str) -> String {
    let process = "[[process]]\nname = 'server'\ncommand = 'sh start.sh'\nready = '^up'";
    format!("time.chaos = '1s'\n{top}\n{process}\nfiles.'start.sh' = '''\n{script}\n'''\n{TEST}")
}

fn trace_calls(lab: &Lab) -> (crate::Called, String) {
    let mut squall = command();
    squall.env("SQUALL_CALLS", "all");
    let called = lab.call_with(squall, "run calm --seed 0 --trace t.jsonl --system system.toml");
    (called, lab.read("t.jsonl"))
}

#[test]
fn a_trace_has_the_calls_of_the_boot_even_if_that_fails() {
    let lab = Lab::new(&with_script(
        "",
        ": >/in-boot; echo up; sleep 0.5; : >/in-run; exec sleep 999",
    ));
    let (called, trace) = trace_calls(&lab);
    called.assert_ends(0, &[]);
    let find = |word: &str| trace.lines().position(|line| line.contains(word)).expect(word);
    assert!(find("execve") < find("/in-boot") && find("/in-boot") < find("squall:booted"));
    assert!(find("squall:booted") < find("/in-run"));

    lab.describe(&with_script("", ": >/in-boot; exit 1"));
    let (called, trace) = trace_calls(&lab);
    called.assert_ends(3, &["squall explain t.jsonl"]);
    assert!(trace.contains("execve") && trace.contains("/in-boot") && !trace.contains("squall:booted"));
}

#[test]
fn an_event_has_one_number_with_and_without_a_trace() {
    let lab = Lab::new(&with_script("", "echo one; sleep 1; echo up; sleep 0.5; exit 1"));
    let run = |more: &str| -> Value {
        serde_json::from_str(&lab.squall(&format!("run calm --seed 0 --format json{more}")).out).unwrap()
    };
    let (plain, traced) = (run(""), run(" --trace t.jsonl"));
    assert_eq!(plain["failure"], traced["failure"]);
    assert_eq!(plain["digest"], traced["digest"]);
    let start = format!("{{\"seq\":{},", plain["failure"]["event"]);
    let trace = lab.read("t.jsonl");
    let event = trace.lines().find(|line| line.starts_with(&start)).unwrap();
    assert!(
        event.contains("\"kind\":\"timer\"") && !event.contains("squall:boot"),
        "{event}"
    );
    // The boot has succeeded, so the story is of the run alone.
    let story = lab.call("explain t.jsonl");
    story.assert_ends(0, &["has exited with code 1"]);
    assert!(!story.out.contains("is ready"), "{}", story.out);
}

#[test]
fn a_run_boots_once() {
    let lab = Lab::new(&with_script("", "echo up; exec sleep 999"));
    let called = lab.call_printing("run calm --seed 0 --system system.toml");
    called.assert_ends(0, &[]);
    assert_eq!(called.err.matches("server: up").count(), 1, "{}", called.err);
}

#[test]
fn the_advice_does_not_depend_on_what_a_server_prints() {
    let lab = Lab::new("");
    for word in ["within", "below"] {
        let panic = format!("thread 'main' panicked at src/main.rs:7:5:\nit must lie {word} the root");
        lab.describe(&with_script("", &format!("echo \"{panic}\" >&2; exit 101")));
        // `Called` would take the server's panic for one of Squall.
        let arguments = "run calm --seed 0 --system system.toml".split(' ');
        let output = command().current_dir(&lab.0).args(arguments).output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(3), "{error}");
        assert_contains(&error, &["src/main.rs:7", "read what it has printed"]);
        assert!(!error.contains("`ready`"), "{error}");
    }
}

#[test]
fn one_cause_gives_one_verdict_for_every_seed_and_scenario() {
    let script = "[ {mode} = good ] || exit 1; echo up; exec sleep 999";
    let lab = Lab::new("");
    for modes in ["good,good,bad", "bad,good,good"] {
        lab.describe(&with_script(&format!("system.choices = 'mode={modes}'"), script));
        for scenario in ["calm", "first-boot"] {
            let code = |seed: u64| lab.squall(&format!("run {scenario} --seed {seed}")).code.unwrap();
            let mut codes: Vec<i32> = (0..6).map(code).collect();
            codes.sort_unstable();
            codes.dedup();
            assert_eq!(codes, [0, 3], "{modes} in {scenario}");
        }
        let swept = lab.squall_unsaved("sweep calm --seeds 0..6");
        swept.assert_ends(3, &["error: system.toml:7:", "check its options", "replay: "]);
    }
}

#[test]
fn a_sweep_ends_at_once_if_its_first_boot_fails() {
    let lab = Lab::new(&with_script("", "exit 1"));
    let swept = lab.squall_unsaved("sweep --max-fail 0 --jobs 1");
    swept.assert_ends(3, &["did not boot, after 1 run"]);
}

#[test]
fn a_failed_boot_has_a_story_with_its_own_times() {
    let other = "[[process]]\nname = 'cache'\ncommand = \"sh -c 'echo warm; exec sleep 999'\"\nready = 'warm'\n";
    let script = "echo reading the config; sleep 2; echo no such user; exit 4";
    let lab = Lab::new(&format!("{}{other}", with_script("", script)));
    lab.squall("run calm --seed 0 --trace t.jsonl").assert_ends(3, &[]);
    let story = lab.call("explain t.jsonl");
    let parts = [
        "cache is ready",
        "server: reading the config",
        "server: no such user",
        "exited with code 4",
    ];
    story.assert_ends(0, &parts);
    assert!(story.out.contains("The nodes at 2.0"), "{}", story.out);
}

#[test]
fn a_crash_of_a_server_that_is_ready_is_a_bug_while_another_still_boots() {
    let slow = "[[process]]\nname = 'slow'\ncommand = \"sh -c 'sleep 9; echo warm; exec sleep 999'\"\nready = 'warm'\n";
    let panic = "thread 'worker' panicked at src/pool.rs:3:1:\nno job\nnote: run with RUST_BACKTRACE=1";
    let script = format!("echo up; sleep 1; echo \"{panic}\" >&2; exec sleep 999");
    let lab = Lab::new(&format!("{}{slow}", with_script("", &script)));
    lab.run_calm().assert_ends(101, &["src/pool.rs:3"]);
}

#[test]
fn a_long_boot_names_the_process_that_it_waits_for() {
    // Each round starts a real process, and no machine starts 600,000 before the first line of progress.
    let lab = Lab::new(&with_script("time.settle = '10m'", "while sleep 0.001; do :; done"));
    let mut squall = command();
    squall.current_dir(&lab.0).stdout(Stdio::null()).stderr(Stdio::piped());
    let arguments = "run calm --seed 0 --progress plain --system system.toml".split(' ');
    let mut child = squall.args(arguments).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let progress = lines.find(|line| line.as_ref().unwrap().contains("boot"));
    child.kill().unwrap();
    child.wait().unwrap();
    let progress = progress.unwrap().unwrap();
    assert!(progress.contains("waiting for server on n0"), "{progress}");
}

#[test]
fn each_reason_has_its_own_remedy() {
    let lab = Lab::new("");
    for (script, remedy) in [
        ("sleep 999 & exit 0", "stay in the foreground"),
        ("echo no such option; exit 1", "check its options"),
        ("echo Up; exec sleep 999", "set `ready` to a pattern"),
        ("exec sleep 999", "flush"),
    ] {
        lab.describe(&with_script("", script));
        lab.run_calm().assert_ends(3, &[remedy]);
    }
}

#[test]
fn nothing_makes_a_pass_of_a_server_that_never_comes_up() {
    let lab = Lab::new("");
    for (script, options) in [
        ("exec sleep 999", ""),
        ("exit 1", " --skip-property keeps-running"),
        ("exit 1", " --set expect.known=[\"keeps-running\"]"),
        ("exit 1", " --set expect.verdict=inconclusive"),
    ] {
        lab.describe(&with_script("time.settle = '8s'", script));
        for scenario in ["calm", "first-boot"] {
            let called = lab.squall(&format!("run {scenario} --seed 0{options}"));
            called.assert_ends(3, &["did not get ready"]);
        }
    }
}

#[test]
fn whether_a_server_has_come_up_depends_on_neither_the_seed_nor_its_neighbours() {
    let slow = "[[process]]\nname = 'slow'\ncommand = \"sh -c 'sleep 9; echo warm; exec sleep 999'\"\nready = 'warm'\n";
    let lab = Lab::new("");
    for (lifetime, code) in [("0.02", 3), ("0.04", 100)] {
        for neighbour in ["", slow] {
            lab.describe(&(with_script("", &format!("echo up; sleep {lifetime}; exit 1")) + neighbour));
            // A pause strikes in the first millisecond of that seed of `first-boot`.
            for run in ["calm --seed 0", "calm --seed 1", "calm --seed 2", "first-boot --seed 2"] {
                lab.squall(&format!("run {run}"))
                    .assert_ends(code, &["exited with code 1"]);
            }
        }
    }
}

#[test]
fn a_boot_that_fails_only_with_wrong_clocks_has_found_a_bug() {
    // Without an offset, the date is the same in every run.
    let script = "[ $(date +%H%M) = 0000 ] || exit 1; echo up; exec sleep 999";
    let lab = Lab::new(&with_script("system.date = '2027-01-01'", script));
    lab.run_calm().assert_ends(0, &[]);
    let skewed = lab.squall("run calm --seed 0 --set clock.offset=1h");
    skewed.assert_ends(100, &["keeps-running/stops/server"]);
}

/// Returns a command of the shell that reports a false assertion.
fn assert_false(message: &str) -> String {
    let fields = r#""hit":true,"must_hit":true,"assert_type":"always","display_type":"Always","condition":false"#;
    let line = format!(r#"{{"antithesis_assert":{{{fields},"message":"{message}","id":"{message}"}}}}"#);
    format!("echo '{line}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT")
}

#[test]
fn a_property_that_is_left_out_does_not_end_a_boot() {
    let script = format!("{}; sleep 1; echo up; exec sleep 999", assert_false("holds"));
    let lab = Lab::new(&with_script("", &script).replace("'true'", "'false'"));
    let called = lab.squall("run calm --seed 0 --skip-property assertion");
    called.assert_ends(100, &["test/nothing/exit"]);
}

#[test]
fn a_signature_has_no_secret() {
    let script = format!("{}; echo up; exec sleep 999", assert_false("is hunter2hunter2"));
    let lab = Lab::new(&with_script("", &script).replace("ready =", "env.TOKEN = 'hunter2hunter2'\nready ="));
    let called = lab.squall("run calm --seed 0 --trace t.jsonl");
    called.assert_ends(100, &["assertion/is <"]);
    assert!(!(called.out + &lab.read("t.jsonl")).contains("hunter2"));
}

#[test]
fn a_mended_system_file_leaves_nothing_open() {
    let lab = Lab::new(&with_script("", "exit 1"));
    lab.squall("sweep calm --seeds 0..1").assert_ends(3, &["explained.txt"]);
    lab.describe(&with_script("", "echo up; exec sleep 999"));
    let retried = lab.squall("sweep --failed");
    assert!(!(retried.out + &retried.err).contains("boot/exits"));
}

#[test]
fn a_slow_server_has_the_time_to_start_after_faults_in_its_first_boot() {
    let slow = SERVER.replace(
        "{here}/store serve sync",
        "sh -c 'sleep 90; exec \\\"$0\\\" serve sync' {here}/store",
    );
    let lab = Lab::new(&format!("time.chaos = '2s'\ntime.settle = '120s'\n{CLIENT}{slow}"));
    let called = lab.squall("run first-boot --seed 0");
    assert!([Some(0), Some(98)].contains(&called.code), "{called:?}");
}

/// A server that comes up and exits. When it is started again, it runs `again`.
fn with_restart(again: &str, neighbour: &str) -> String {
    let script = format!("[ -e mark ] && {{ {again}; }}; touch mark; echo up; sleep 0.1; exit 0");
    let neighbour = format!("[[process]]\nname = 'other'\ncommand = \"sh -c '{neighbour}'\"\nready = 'warm'\n");
    with_script("", &script).replace("ready =", "supervised = true\nready =") + &neighbour
}

#[test]
fn a_restart_in_the_boot_changes_no_verdict() {
    let lab = Lab::new(&with_restart("sleep 9; echo up; exec sleep 999", "sleep 1.5; exit 2"));
    lab.run_calm().assert_ends(3, &["other on n0 did not get ready"]);
    lab.describe(&with_restart("kill -ABRT $$", "sleep 3; echo warm; exec sleep 999"));
    lab.run_calm().assert_ends(100, &["keeps-running/dies/server"]);
    lab.squall("run calm --seed 0 --skip-property keeps-running")
        .assert_ends(0, &[]);
}

#[test]
fn a_server_that_a_fault_has_kept_from_ever_getting_ready_is_no_pass() {
    let script = "[ -e lock ] && exec sleep 999; touch lock; sync; sleep 0.9; echo up; exec sleep 999";
    let lab = Lab::new(&with_script("system.durable = true", script));
    let crash = "[[fault]]\nkind = 'crash'\nat = '500ms'\ntarget = 'n0'\nfor = '100ms'\n";
    let head = "schema = 'squall-scenario/1'\nname = 'early'\nsystem.first_boot_faults = true\n";
    lab.write("early.toml", &format!("{head}{crash}"));
    lab.squall("run early.toml --seed 0")
        .assert_ends(98, &["not-exercised/not-ready"]);
}

#[test]
fn a_hidden_folder_is_a_lead_for_a_hang_only_if_the_process_names_it() {
    let lab = Lab::new("");
    let hidden = concat!(env!("CARGO_MANIFEST_DIR"), "/src");
    let hang = "[[test]]\nname = 'hang'\nphase = 'end'\ncommand = 'sleep 999'\n";
    for (rest, code, is_named) in [
        ("exit 1", 3, true),
        ("exec sleep 999", 3, false),
        ("echo no $dir; exec sleep 999", 3, true),
        ("echo up; exec sleep 999", 102, false),
        ("echo no $dir; echo up; exec sleep 999", 102, true),
    ] {
        let script = format!("dir='{hidden}'; [ -d \"$dir\" ]; {rest}");
        lab.describe(&(with_script("time.settle = '20s'", &script) + hang));
        let called = lab.run_calm();
        called.assert_ends(code, &[]);
        let said = called.out + &called.err;
        assert_eq!(said.contains("hid real folders"), is_named, "{rest}: {said}");
    }
}

#[test]
fn the_story_of_a_failure_names_the_command_that_debugs_it() {
    let lab = Lab::new("");
    for (end, code) in [("exit 1", 100), ("exec sleep 999", 0)] {
        lab.describe(&with_script("", &format!("echo up; sleep 0.5; {end}")));
        lab.squall("run calm --seed 0 --trace t.jsonl").assert_ends(code, &[]);
        for told in [lab.call("explain t.jsonl"), lab.squall("explain t.jsonl")] {
            let has_command = told.out.contains("    squall debug t.jsonl --system system.toml\n");
            assert_eq!(has_command, code != 0, "{}", told.out);
        }
    }
}
