//! The same files give the same run wherever they lie, and a replay that differs names what has changed.

use super::{CLIENT, Lab, SERVER};
use crate::{CallExt, Called, assert_contains, command};
use serde_json::Value;
use std::process::Command;

const COMPATIBILITY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../systems/servers/compatibility");

/// A test whose exit code depends on real files, and on the paths that it sees.
const AUDIT: &str = r#"#!/bin/sh
cd "$1" || exit 1
sum=$({
    echo "$0" "$PATH" "$PWD"; readlink -f ../project/data/limit /proc/self/cwd; stat -c '%Y %a %i' . data/limit
    cat data/limit conf.d/* local.conf
} 2>/dev/null | cksum)
exit $((${sum%% *} % 251))
"#;

/// What a replay must say after a change.
enum Then {
    Same,
    /// The run differs, and these words are its only explanation.
    Names(&'static str),
}

/// Ordinary changes, as shell commands in a fresh copy of the folders `project` and `prefix`. That copy lies deeper
/// than the recorded one, and its files have other times.
const CHANGES: [(&str, Then); 10] = [
    ("true", Then::Same),
    (
        "chmod -R g+w .; touch project/notes; echo '# new' >>project/unused",
        Then::Same,
    ),
    (
        "mkdir project/__pycache__; echo old >project/__pycache__/client.cpython-311.pyc",
        Then::Same,
    ),
    ("mv prefix project/env; ln -s project/env prefix", Then::Same),
    (
        "echo 11 >project/data/limit",
        Then::Names("/project/data/limit, which the recorded run read, has changed"),
    ),
    (
        "rm project/data/limit",
        Then::Names("/project/data/limit, which the recorded run read, is gone"),
    ),
    ("echo 1 >project/local.conf", Then::Names("/project/local.conf is new")),
    ("echo 2 >project/conf.d/b", Then::Names("/project/conf.d/b is new")),
    (
        "chmod 600 project/data/limit",
        Then::Names("/project/data/limit has other permissions"),
    ),
    (
        "printf '#!/bin/sh\\nexit 255' >prefix/bin/audit",
        Then::Names("the PATH leads to another program `audit`"),
    ),
];

impl Lab {
    fn shell(&self, script: &str) {
        let mut shell = Command::new("sh");
        shell
            .args(["-ec", &format!("umask 022; {script}")])
            .current_dir(&self.0);
        shell
            .env("COMPATIBILITY", COMPATIBILITY)
            .env("TESTS", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cli"));
        let called = shell.call();
        assert_eq!(called.code, Some(0), "{script}: {called:?}");
    }

    /// Calls Squall with the project in the folder `site`, and with the installation beside that on the `PATH`.
    fn squall_at(&self, site: &str, line: &str) -> Called {
        let mut squall = command();
        squall.env("PATH", format!("{}/{site}/prefix/bin:/usr/bin:/bin", self.0.display()));
        self.call_with(squall, &format!("{line} --system {site}/project/system.toml"))
    }
}

/// Records a run of the servers that `install` puts into `project` and `prefix`, and replays it after each change.
fn check_changes(system: &str, install: &str) {
    let test = "[[test]]\nname = 'audit'\nphase = 'end'\ncommand = 'audit {here}'\n";
    let lab = Lab::new(&format!("time.chaos = '500ms'\n{system}{test}"));
    lab.write("audit", AUDIT);
    lab.shell(&format!(
        "mkdir -p first/project/data first/project/conf.d first/prefix/bin first/prefix/lib; cd first
        install ../audit prefix/bin; cp ../system.toml project
        echo 10 >project/data/limit; echo 1 >project/conf.d/a; touch project/unused
        {install}
        touch -d 2021-01-01 project/data/limit"
    ));
    let recorded = lab.squall_at("first", "run calm --seed 0 --capsule capsule.json");
    recorded.assert_ends(100, &["the test audit has exited"]);
    lab.shell("mv first original");
    for (number, (change, then)) in CHANGES.iter().enumerate() {
        let site = format!("elsewhere/{number}/{}", "x".repeat(1 + 9 * number));
        lab.shell(&format!(
            "mkdir -p {site}; cp -R original/* {site}; cd {site}; {change}"
        ));
        let replayed = lab.squall_at(&site, "replay capsule.json --expect same");
        let causes = replayed.out.matches("that may be why the run differs").count();
        match then {
            Then::Same => {
                replayed.assert_ends(0, &["every event is the same"]);
                assert!(!replayed.out.contains("the real file"), "{change}: {replayed:?}");
            }
            Then::Names(words) => {
                replayed.assert_ends(103, &[words, &site]);
                assert_eq!(causes, 1, "{change}: {replayed:?}");
            }
        }
        lab.shell("rm -r elsewhere");
    }
}

/// The same for a server that the client of the compatibility tests can call.
fn check_changes_of(server: &str, protocol: &str, install: &str) {
    let system = format!(
        "system = {{ workload = 'lin-kv', cas = false }}\n[[process]]\nname = 'server'\ncommand = '{server}'\n\
         [client]\ncommand = '/usr/bin/python3 -m client {protocol}'\ndirectory = '{{here}}'\n"
    );
    check_changes(&system, &format!("cp \"$COMPATIBILITY/client.py\" project; {install}"));
}

#[test]
fn each_change_keeps_the_run_of_a_server_in_c_or_is_named() {
    let system = format!("{CLIENT}{}", SERVER.replace("{here}/", ""));
    check_changes(&system, "cp ../store project; cp ../store prefix/bin");
}

#[test]
#[ignore = "needs python3"]
fn each_change_keeps_the_run_of_a_server_in_python_or_is_named() {
    let install = "cp \"$COMPATIBILITY/programs/server.py\" project
        ln -s /usr/bin/python3 prefix/bin; echo 'home = /usr/bin' >prefix/pyvenv.cfg";
    check_changes_of("python3 {here}/server.py values.db 7000", "lines", install);
}

#[test]
#[ignore = "needs python3 and node"]
fn slowly_each_change_keeps_the_run_of_a_server_in_node_or_is_named() {
    let install = "cp \"$COMPATIBILITY/programs/server.js\" project; cp /usr/bin/node prefix/bin";
    check_changes_of("node {here}/server.js", "http", install);
}

#[test]
#[ignore = "needs python3 and golang-go"]
fn slowly_each_change_keeps_the_run_of_a_server_in_go_or_is_named() {
    let install = "go build -o prefix/bin/server \"$TESTS/system_files/registers.go\"";
    check_changes_of("server", "lines", install);
}

#[test]
#[ignore = "needs python3 and default-jdk-headless"]
fn slowly_each_change_keeps_the_run_of_a_server_in_java_or_is_named() {
    let install = "javac -d project \"$TESTS/system_files/Registers.java\"; ln -s /usr/bin/java prefix/bin";
    check_changes_of("java -cp {here} Registers", "lines", install);
}

fn test(phase: &str, script: &str) -> String {
    format!("[[test]]\nname = 'check'\nphase = '{phase}'\ncommand = '''sh -ec '{script}' '''\n")
}

#[test]
fn how_a_test_has_ended_is_in_the_digest() {
    let lab = Lab::new("");
    for phase in ["setup", "faults", "end"] {
        lab.describe(&format!("{SERVER}{}", test(phase, ". {here}/ending")));
        let digest = |ending: &str| {
            lab.write("ending", ending);
            lab.squall("run calm --seed 0 --format json").json()["digest"].to_string()
        };
        assert_ne!(digest("exit 1"), digest("exit 2"), "{phase}");
        assert_ne!(digest("exit 0"), digest("exit 1"), "{phase}");
    }
}

#[test]
fn a_program_sees_fixed_paths_and_the_user_real_ones() {
    // The user is shown real paths, so the script must look at its own.
    let script = r#"cd {here}; [ "$(pwd -P)" = /squall/here/_/_/_/_/_/_ ]
        echo new >"$(cat real)/made"; grep new made
        ./cat /proc/self/maps >maps; grep -qF {here}/cat maps; [ "$(grep -cF "$(cat real)" maps)" = 0 ]
        echo all is well in {here}; exit 1"#;
    let lab = Lab::new(&format!("{SERVER}{}", test("end", script)));
    let real = lab.0.canonicalize().unwrap();
    lab.write("real", real.to_str().unwrap());
    lab.shell("cp /bin/cat .");
    lab.run_calm()
        .assert_ends(100, &[&format!("all is well in {}", real.display())]);
}

#[test]
fn a_program_beside_the_folder_of_the_file_has_the_same_run_in_every_checkout() {
    let script = "cd {here}/..; sum=$(build/cat /proc/self/maps tests/../build/data | grep -o \"/.*\" | cksum)
        exit $((${sum%% *} % 100 + 1))";
    let server = SERVER.replace("{here}", "{here}/../build");
    let lab = Lab::new(&format!("{server}{}directory = '{{here}}/..'\n", test("end", script)));
    let runs = ["a", "b/c/d/e/f/g/h/i"].map(|top| {
        lab.shell(&format!(
            "mkdir -p {top}/build {top}/tests; cp store /bin/cat {top}/build
            echo 1 >{top}/build/data; cp system.toml {top}/tests"
        ));
        lab.call(&format!(
            "run calm --seed 0 --system {top}/tests/system.toml --format json"
        ))
        .json()
    });
    assert_eq!(
        runs[0]["failure"]["signature"], "test/check/exit/no-output",
        "{}",
        runs[0]
    );
    assert_eq!(runs[0]["digest"], runs[1]["digest"]);
}

#[test]
fn a_command_that_works_above_the_folder_of_the_file_sees_its_real_name() {
    // Python finds the package `tests` in this way. The script also writes to `{here}`, which must add no name.
    let script = r#"echo 1 >{here}/made; [ "$(basename {here})" = tests ]; [ "$(ls {here}/..)" = tests ]
        cd {here}; sum=$(pwd -P | cksum); exit $((${sum%% *} % 100 + 2))"#;
    let lab = Lab::new("");
    for key in ["directory = '{here}/..'", "env.PYTHONPATH = '{here}/src:{here}/../'"] {
        lab.describe(&format!("{SERVER}{}{key}\n", test("end", script)));
        let digests = ["a", "b/other"].map(|top| {
            lab.shell(&format!("mkdir -p {top}/tests; cp store system.toml {top}/tests"));
            let run = lab.call(&format!("run calm --seed 0 --system {top}/tests/system.toml"));
            run.assert_ends(100, &["has exited with code"]);
            assert!(!run.out.contains("with code 1\n"), "{key}: {run:?}");
            run.out
                .lines()
                .find(|line| line.starts_with("digest"))
                .unwrap()
                .to_owned()
        });
        assert_eq!(digests[0], digests[1], "{key}");
    }
}

#[test]
fn a_new_file_is_found_by_a_path_that_leaves_its_folder_and_comes_back() {
    let script = "cd {here}; echo 1 >made; cat ../tests/made; echo 2 >{here}/../tests/other; cat other";
    let lab = Lab::new(&format!("{SERVER}{}", test("end", script)));
    lab.shell("mkdir tests; mv store system.toml tests");
    lab.call("run calm --seed 0 --system tests/system.toml")
        .assert_ends(0, &["PASS"]);
}

#[test]
fn a_finding_of_be3b190_replays_and_is_retried_in_another_folder() {
    let lab = Lab::new("");
    lab.shell("cp -R \"$TESTS/../released/be3b190\" out; cp out/system.toml .");
    let replayed = lab.squall("replay out/findings/g-set--lost-8fae41fb070e.capsule.json");
    assert_contains(&replayed.out, &["an earlier release made the capsule"]);
    assert!(!replayed.out.contains("is gone"), "{replayed:?}");
    let retry = || lab.squall("sweep --failed --shrink off --jobs 1");
    retry().assert_ends(100, &["g-set/lost"]);
    lab.write("system.toml", &lab.read("system.toml").replace("nosync", "sync"));
    retry().assert_ends(0, &["PASS"]);
}

#[test]
fn a_signature_has_no_folder_of_the_machine() {
    let lab = Lab::new(&format!(
        "{SERVER}{}",
        test("end", "echo cannot open {here}/orders; exit 1")
    ));
    lab.run_calm()
        .assert_ends(100, &["test/check/exit/cannot-open-orders ", "s a lab/orders"]);
}

#[test]
fn the_capsule_records_the_processor_and_a_replay_names_another() {
    let lab = Lab::new(&format!("{SERVER}{}", test("end", "{here}/identity; exit 1")));
    lab.compile("identity", &[]);
    let recorded = lab.squall("run calm --seed 0 --capsule capsule.json");
    let mut capsule: Value = serde_json::from_str(&lab.read("capsule.json")).unwrap();
    // Not every machine can show the fixed one. The capsule must say the truth on each.
    let is_fixed = capsule["real_view"]["processor"] == "the fixed x86-64-v3";
    assert_eq!(
        recorded.out.contains("Simulated x86-64-v3, AVX-512 0"),
        is_fixed,
        "{recorded:?}"
    );

    capsule["real_view"]["processor"] = "the real Z80".into();
    capsule["outcome"]["digest"] = "1".repeat(32).into();
    lab.write("capsule.json", &capsule.to_string());
    let replayed = lab.squall("replay capsule.json --expect same");
    replayed.assert_ends(103, &["the processor differs", "saw the real Z80"]);
}

#[test]
fn a_capsule_with_only_real_paths_takes_no_moved_file_for_gone() {
    let lab = Lab::new(&format!("{SERVER}{}", test("end", ". {here}/ending")));
    lab.shell("mkdir a; mv store system.toml a; echo 'exit 1' >a/ending");
    lab.call("run calm --seed 0 --system a/system.toml --capsule capsule.json");
    let mut capsule: Value = serde_json::from_str(&lab.read("capsule.json")).unwrap();
    capsule.as_object_mut().unwrap().remove("real_view").unwrap();
    lab.write("capsule.json", &capsule.to_string());
    lab.shell("mv a b; echo 'exit 2' >b/ending");
    let replayed = lab
        .call("replay capsule.json --system b/system.toml --format json")
        .json();
    let path = lab.0.canonicalize().unwrap().join("b/ending");
    assert_eq!(
        replayed["changed_files"],
        serde_json::json!([{ "path": path, "change": "changed" }])
    );
}

#[test]
fn confined_commands_read_nothing_outside_their_folders_and_the_refusal_is_named() {
    let script = "cat {here}/own {here}/linked/shared /etc/passwd >/dev/null
        for key in \"$(cat {here}/own)\" {here}/../home/key {here}/inner/link {here}/inner/folder/key; do
            cat \"$key\" || true
        done
        ls {here}/inner/folder/ || readlink {here}/inner/folder/note || true; exit 1";
    let text = format!("{SERVER}{}", test("end", script));
    let lab = Lab::new(&format!("confine_reads = false\n{text}"));
    lab.shell(
        "mkdir -p project/inner home library; mv store project; echo hunter2 >home/key; touch home/diary library/shared
        ln -s diary home/note
        echo \"$PWD/home/key\" >project/own; ln -s \"$PWD/library\" project/linked
        ln -s ../../home/key project/inner/link; ln -s ../../home project/inner/folder; cp system.toml project",
    );
    let run = || lab.call("run calm --seed 0 --system project/system.toml");
    assert!(run().out.matches("hunter2").count() >= 4, "{:?}", run());

    lab.describe(&text);
    lab.shell("cp system.toml project");
    let confined = run();
    confined.assert_ends(100, &["a node was kept from the real", "s a lab/home/key."]);
    assert!(
        !confined.out.contains("hunter2") && !confined.out.contains("diary"),
        "{confined:?}"
    );
}
