//! The command of an image as process 1, and the keys `init`, `hostname` and `user`. `contained.c` has the checks.

use super::images::{Root, lab_with_image, test};
use super::{Lab, SERVER};
use crate::Called;
use serde_json::json;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Output};

const CASES: [&str; 3] = ["ids", "signals", "orphans"];

/// Returns a lab whose image has `contained`, and the root of that image.
pub(super) fn open_lab(text: &str) -> (Lab, Root) {
    let lab = Lab::new(text);
    lab.compile("contained", &[]);
    let root = Root::new(&lab);
    root.add_program(&lab.0.join("contained"), "/bin/contained");
    root.save(&lab, "image", &json!({}));
    (lab, root)
}

/// Returns a test whose command is a case of `contained`.
pub(super) fn run_case(case: &str, keys: &str) -> String {
    format!("[[test]]\nname = '{case}'\nphase = 'end'\nimage = 'image'\ncommand = 'contained {case}'\n{keys}\n")
}

/// Returns a process that runs a script in the image, and is ready once that prints "up".
pub(super) fn run_script(name: &str, script: &str, keys: &str) -> String {
    format!("[[process]]\nname = '{name}'\nimage = 'image'\nready = '^up'\ncommand = '''sh -c '{script}' '''\n{keys}\n")
}

/// Runs a scenario with these faults, and prints the lines of all processes.
pub(super) fn run_faults(lab: &Lab, faults: &str) -> Called {
    let head = "schema = 'squall-scenario/1'\nname = 'faults'\ntime.chaos = '20s'";
    lab.write("faults.toml", &format!("{head}\nfault = [{faults}]\n"));
    lab.call_printing("run faults.toml --seed 0 --system system.toml")
}

/// Returns what a process has printed.
pub(super) fn list_lines<'a>(called: &'a Called, name: &str) -> Vec<&'a str> {
    let lines = called.err.lines();
    lines
        .filter_map(|line| Some(line.split_once(&format!(" {name}: "))?.1))
        .collect()
}

#[test]
fn each_container_has_its_own_process_ids_and_the_rules_of_process_one() {
    // A container on the same machine must stay unseen.
    let neighbour = "[client]\nimage = 'image'\ncommand = 'store client'\n[system]\nworkload = 'g-set'\n";
    let tests = CASES.map(|case| run_case(case, "")).concat();
    let (lab, _) = open_lab(&format!("{SERVER}{tests}{neighbour}"));
    lab.run_calm()
        .assert_ends(0, &["ids 1 of 1", "signals 1 of 1", "orphans 1 of 1"]);
}

#[test]
#[ignore = "needs a machine that allows user namespaces"]
fn a_real_namespace_has_the_same_rules() {
    let lab = Lab::new("");
    lab.compile("contained", &[]);
    let run = |case: &str| -> Output {
        let mut unshare = Command::new("unshare");
        // Like a container's runtime, `setsid` starts a session.
        unshare.args(["--map-root-user", "--pid", "--fork", "--mount-proc", "setsid"]);
        unshare
            .arg(lab.0.join("contained"))
            .arg(case)
            .current_dir(&lab.0)
            .output()
            .unwrap()
    };
    for case in CASES {
        let output = run(case);
        assert!(
            output.status.success() && output.stdout.ends_with(b"done\n"),
            "{case}: {output:?}"
        );
    }
    // `abort` cannot end process 1, and so goes on to an invalid instruction.
    for case in ["abort", "fault"] {
        assert_eq!(run(case).status.signal(), Some(11), "{case}");
    }
}

#[test]
fn a_crash_of_process_one_is_named_by_its_cause() {
    let (lab, _) = open_lab("");
    for (case, cause) in [("abort", "dies/app/signal-6"), ("fault", "dies/app/main")] {
        let script = format!("echo up; sleep 2; exec contained {case}");
        lab.describe(&format!("{}{}", run_script("app", &script, ""), test("last", ":", "")));
        lab.run_calm().assert_ends(100, &[cause]);
    }
}

#[test]
fn a_script_without_exec_ignores_its_stop_signal_unless_it_has_an_init() {
    let script = "echo up as $$ under $PPID; sh /serve; echo over";
    let serve = "files.'/serve' = 'trap \"echo saved; exit\" TERM; sleep 999 & wait'";
    let stop = "{ kind = 'stop', target = 'app', at = '2s', for = '1s' }";
    let lab = lab_with_image("");
    for (keys, line, is_killed) in [("", "up as 1 under 0", true), ("init = true", "up as 2 under 1", false)] {
        let app = run_script("app", script, &format!("{serve}\n{keys}"));
        lab.describe(&format!("{app}{}", test("last", ":", "")));
        let called = run_faults(&lab, stop);
        called.assert_ends(0, &[]);
        // In neither case does anybody tell the server below the script.
        assert_eq!(list_lines(&called, "app"), [line, line]);
        assert_eq!(called.out.contains("was killed"), is_killed, "{}", called.out);
    }
}

#[test]
fn an_init_passes_signals_on_and_reaps_orphans() {
    let script = r#"trap "got=1" USR1; kill -USR1 1; [ $got = 1 ]; kill -KILL 1; echo logged >/proc/1/fd/1
        orphan=$(sh -c "sleep 1 >/dev/null & echo \$!"); kill -0 $orphan; sleep 2; kill -0 $orphan && exit 1; :"#;
    let lab = lab_with_image(&format!("{SERVER}{}", test("check", script, "init = true")));
    lab.run_calm().assert_ends(0, &["check 1 of 1"]);
}

#[test]
fn a_command_has_the_host_name_and_the_user_of_its_keys() {
    let named = r#"[ "$HOSTNAME $(cat /etc/hostname) $(cat /proc/sys/kernel/hostname)" = "web-1 web-1 web-1" ]
        [ $(uname -n) = web-1 ]; case $(cat /etc/hosts) in *"198.19.0.1 web-1") ;; *) exit 1; esac"#;
    let host_name = "hostname = 'web-{number}'";
    let mut tests = test("named", named, host_name) + &test("plain", named, host_name).replace("image = 'image'", "");
    for (name, user, wanted) in [
        ("name", "'store'", "999 998 7 /data"),
        ("both", "'store:keys'", "999 7 /data"),
        ("number", "1234", "1234 0 /"),
        ("numbers", "'999:5'", "999 5 /data"),
    ] {
        let script = format!(r#"[ "$(id -u) $(id -G) $HOME" = "{wanted}" ]"#);
        tests += &test(name, &script, &format!("user = {user}"));
    }
    let lab = Lab::new(&format!("{SERVER}{tests}"));
    let root = Root::new(&lab);
    root.add_program("/bin/uname".as_ref(), "/bin/uname");
    root.save(&lab, "image", &json!({}));
    lab.run_calm()
        .assert_ends(0, &["named 1 of 1", "plain 1 of 1", "numbers 1 of 1"]);

    for (keys, what) in [
        ("image = 'image'\nuser = 'nobody'", "has no user \"nobody\""),
        ("image = 'image'\nuser = 'store:nobody'", "has no group \"nobody\""),
        ("image = 'image'\nuser = -1", "has no user \"-1\""),
        ("image = 'image'\nhostname = 'web-{address}'", "cannot be a host name"),
        ("image = 'image'\nhostname = ''", "cannot be a host name"),
        ("command = 'true'\nuser = 'root'", "only a command with an `image`"),
        ("command = 'true'\ninit = true", "only a command with an `image`"),
    ] {
        lab.describe(&format!("[[process]]\nname = 'store'\n{keys}\n"));
        lab.run_calm().assert_ends(3, &["system.toml:", what]);
    }
}

#[test]
fn a_health_check_joins_the_container_of_its_process() {
    let check = r#"[ $$ != 1 ]; [ "$PPID $(id -u) $(cat /etc/hostname /run/own)" = "0 999 web
1" ]; kill -USR1 1"#;
    let keys = format!("user = 'store'\nhostname = 'web'\nvolumes.'/run' = 'tmpfs'\nhealth = '''sh -ec '{check}' '''");
    let script = r#"trap "echo checked" USR1; echo $$ >/run/own; echo up; sleep 999 & while :; do wait; done"#;
    let lab = lab_with_image(&(run_script("app", script, &keys) + &test("last", ":", "")));
    let called = lab.call_printing("run calm --seed 0 --system system.toml");
    called.assert_ends(0, &[]);
    assert_eq!(list_lines(&called, "app")[..2], ["up", "checked"]);
}
