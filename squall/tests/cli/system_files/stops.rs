//! The fault `stop`, upgrades, and the scenarios `kills` and `deploys`.

use super::processes::TEST;
use super::{CLIENT, Lab, SERVER};
use crate::{Called, assert_contains, command};

/// Returns a process that runs `script`, and is ready when it says `up`.
fn process(name: &str, script: &str) -> String {
    format!(
        "[[process]]\nname = '{name}'\nready = 'up'\ncommand = './{name}'\nfiles.{name} = '''#!/bin/sh\n{script}\n'''\n"
    )
}

/// Returns a process that runs `handler` at `SIGTERM`.
fn with_handler(handler: &str) -> String {
    process(
        "app",
        &format!("trap '{handler}' TERM; echo up; while :; do sleep 999 & wait; done"),
    )
}

fn stop(keys: &str) -> String {
    format!("[[fault]]\nkind = 'stop'\nat = '1s'\nfor = '2s'\n{keys}\n")
}

/// Runs a scenario with these faults, and prints the lines of all processes.
fn run(lab: &Lab, faults: &str) -> Called {
    let head = "schema = 'squall-scenario/1'\nname = 'faults'\ntime.chaos = '30s'\n";
    lab.write("faults.toml", &format!("{head}{faults}"));
    lab.call_printing("run faults.toml --seed 0 --system system.toml --trace trace.jsonl")
}

/// Returns what was printed after the boot, as in `n0 3 app: up`, with the time in whole seconds.
pub(super) fn list_lines(called: &Called) -> Vec<String> {
    let read = |line: &str| {
        let (node, rest) = line.split_once(" t=")?;
        let (time, text) = rest.split_once(' ')?;
        let seconds = time.strip_suffix('s')?.parse::<f64>().unwrap_or(0.0);
        Some(format!("{node} {} {text}", seconds.floor()))
    };
    called.err.lines().filter_map(read).collect()
}

#[test]
fn a_process_shuts_down_and_is_started_again_after_the_outage() {
    let other = process("other", "echo up; sleep 2.5; echo lives; sleep 999");
    let lab = Lab::new(&format!(
        "{}{other}{TEST}",
        with_handler("sleep 3; echo drained; exit 7")
    ));
    let called = run(&lab, &stop("target = 'app'"));
    called.assert_ends(0, &["PASS", "sigterm 1"]);
    assert_eq!(
        list_lines(&called),
        ["n0 2 other: lives", "n0 4 app: drained", "n0 6 app: up"]
    );
    // A node stands for all its processes.
    let called = run(&lab, &stop("target = 'n0'\nsignal = 'KILL'"));
    called.assert_ends(0, &["PASS", "sigkill 2"]);
    let mut lines = list_lines(&called);
    lines.sort();
    assert_eq!(lines, ["n0 3 app: up", "n0 3 other: up", "n0 5 other: lives"]);
}

#[test]
fn what_is_left_after_the_grace_period_is_killed() {
    let lab = Lab::new(&format!("{}{TEST}", with_handler("echo never")));
    let called = run(&lab, &stop(""));
    called.assert_ends(0, &["PASS", "app did not end after its stop signal, and was killed"]);
    assert_eq!(list_lines(&called), ["n0 1 app: never", "n0 13 app: up"]);
}

#[test]
fn the_end_of_the_faults_waits_for_a_shutdown() {
    let test = "[[test]]\nname = 'last'\nphase = 'end'\ncommand = 'echo begins'\n";
    let lab = Lab::new(&format!("{}{test}", with_handler("sleep 8; exit")));
    let called = run(&lab, "[[fault]]\nkind = 'stop'\nat = '29s'\nfor = '1h'\n");
    assert_eq!(list_lines(&called), ["n0 37 app: up", "c0 37 last: begins"]);
}

#[test]
fn a_server_under_a_wrapper_gets_the_signal_too() {
    let wrapper = process("app", "./inner; echo unreached");
    let inner = "files.inner = '''#!/bin/sh\ntrap 'sleep 1; echo drained; exit' TERM; echo up; sleep 999 & wait'''\n";
    let lab = Lab::new(&format!("{wrapper}{inner}{TEST}"));
    assert_eq!(list_lines(&run(&lab, &stop(""))), ["n0 2 app: drained", "n0 4 app: up"]);
}

#[test]
fn the_reader_of_a_pipeline_outlives_the_shutdown_of_its_writer() {
    let inner = "files.inner = '''#!/bin/sh\ntrap 'sleep 1; echo drained; exit' TERM; echo up; sleep 999 & wait'''\n";
    let lab = Lab::new("");
    for pipeline in [
        "./inner 2>&1 | cat",
        "sleep 999 | ./inner",
        "mkfifo p 2>/dev/null; cat <p & ./inner >p",
    ] {
        lab.describe(&format!("{}{inner}{TEST}", process("app", pipeline)));
        let lines = list_lines(&run(&lab, &stop("")));
        assert_eq!(lines, ["n0 2 app: drained", "n0 4 app: up"], "{pipeline}");
    }
}

#[test]
fn a_crash_some_seconds_after_the_last_start_is_seen() {
    let app = process("app", "echo up; mkdir ran && exec sleep 999; sleep 4; kill -SEGV $$");
    let lab = Lab::new(&format!("{app}{TEST}"));
    lab.squall("run kills --seed 1")
        .assert_ends(100, &["keeps-running/dies/app"]);
}

#[test]
fn a_step_of_the_clock_shortens_neither_the_grace_period_nor_the_outage() {
    let lab = Lab::new(&format!("{}{TEST}", with_handler("sleep 3; echo drained; exit")));
    let step = |at: &str| format!("[[fault]]\nkind = 'clock-step'\nat = '{at}'\nby = '30s'\n");
    let called = run(&lab, &format!("{}{}{}", stop(""), step("2s"), step("5s")));
    // The lines have the node's own time.
    assert_eq!(list_lines(&called), ["n0 34 app: drained", "n0 66 app: up"]);
}

#[test]
fn a_short_time_to_settle_cuts_the_last_grace_period_short() {
    let lab = Lab::new(&format!("time.settle = '8s'\n{}{TEST}", with_handler("echo never")));
    let called = run(&lab, "[[fault]]\nkind = 'stop'\nat = '29500ms'\nfor = '1s'\n");
    called.assert_ends(0, &["PASS"]);
    assert_eq!(list_lines(&called), ["n0 29 app: never", "n0 32 app: up"]);
}

#[test]
fn python_may_leave_a_task_by_an_exit_but_not_by_a_mistake() {
    let describe = |exception: &str| {
        let lines = [
            "Task exception was never retrieved",
            "Traceback (most recent call last):",
            "  File \\\"a.py\\\", line 3, in f",
            exception,
        ];
        let traceback = format!("printf \"{}\\n\" >&2", lines.join("\\n"));
        format!("{}{TEST}", with_handler(&format!("{traceback}; exit")))
    };
    let lab = Lab::new(&describe("SystemExit: 0"));
    run(&lab, &stop("")).assert_ends(0, &["PASS"]);
    lab.describe(&describe("KeyError: 0"));
    run(&lab, &stop("")).assert_ends(101, &["panic/a.py:3"]);
}

#[test]
#[ignore = "needs python3"]
fn after_the_death_of_a_child_only_an_exception_about_it_is_excused_late() {
    let app = "[[process]]\nname = 'app'\nready = 'up'\ncommand = '/usr/bin/python3 -uS {here}/app.py'\n";
    let lab = Lab::new(&format!("{app}{TEST}"));
    let run_with = |then: &str| {
        let start =
            "import os, time\nclass BrokenProcessPool(Exception): pass\nprint('up')\nos.system('exec sleep 999')";
        lab.write("app.py", &format!("{start}\n{then}\n"));
        run(&lab, &stop("target = 'child of app'"))
    };
    run_with("raise OSError('at once')").assert_ends(0, &["PASS"]);
    run_with("time.sleep(3); raise BrokenProcessPool('gone')").assert_ends(0, &["PASS"]);
    run_with("time.sleep(3); raise OSError('other')").assert_ends(101, &["panic/app.py:5"]);
    run_with("all = {1: 1}\nfor it in all: all[2] = 2").assert_ends(101, &["panic/app.py:6"]);
}

#[test]
fn the_child_of_a_dependency_is_killed_only_by_name() {
    let lab = Lab::new(&format!("{}dependency = true\n{TEST}", with_handler("")));
    run(&lab, &stop("target = 'child of app'")).assert_ends(0, &["child-killed 1"]);
    let repeated = "[[fault]]\nkind = 'stop'\ntarget = 'child of any'\nevery = '5s'\nfor = '1s'\n";
    run(&lab, repeated).assert_ends(0, &["faults none", "was skipped 5 times"]);
}

#[test]
fn a_sweep_goes_on_after_a_dependency_is_lost() {
    let db = process(
        "db",
        "trap 'touch broken; exit' TERM; test -e broken && exit 1; echo up; sleep 999 & wait",
    );
    let app = process(
        "app",
        "test -e lock && exit 1; touch lock; trap 'rm lock; exit' TERM; echo up; sleep 999 & wait",
    );
    let lab = Lab::new(&format!("{db}dependency = true\n{app}{TEST}"));
    let parts = ["not-exercised/dependency/db", "keeps-running/stops/app"];
    lab.squall_unsaved("sweep deploys kills --seeds 0..2 -j1")
        .assert_ends(100, &parts);
}

#[test]
fn a_rollout_waits_for_a_version_that_never_gets_ready_and_says_so() {
    let app = process("app", "echo up; exec sleep 999");
    let test = "[[test]]\nname = 'last'\nphase = 'end'\ncommand = 'false'\n";
    let lab = Lab::new(&format!("cluster.nodes = 2\n{app}upgrade = 'sleep 999'\n{test}"));
    let called = run(&lab, "[[fault]]\nkind = 'upgrade'\nat = '20s'\nfor = '1s'\n");
    let cause = "app on n0 has not got ready since it was started with the command of its `upgrade`";
    called.assert_ends(100, &[cause, "upgrade 1", "app did not get ready in time"]);
}

#[test]
fn a_new_scenario_fits_its_system_file() {
    let lab = Lab::new(&format!("{}{TEST}", with_handler("exit")));
    lab.squall("new scenario mine")
        .assert_ends(0, &["run mine.toml --system system.toml"]);
    lab.squall("run mine.toml --seed 0")
        .assert_ends(0, &["PASS", "sigterm"]);
    lab.call("run kills --seed 0").assert_ends(2, &["give `--system FILE`"]);
}

#[test]
fn a_crash_in_the_shutdown_fails_the_run() {
    let lab = Lab::new(&format!("{}{TEST}", with_handler("kill -SEGV $$")));
    run(&lab, &stop("")).assert_ends(100, &["keeps-running/dies/app"]);
    lab.describe(&format!("{}{TEST}", with_handler("kill -ABRT $$")));
    run(&lab, &stop("")).assert_ends(100, &["keeps-running/dies/app"]);
    // That is how a handler passes the signal on.
    lab.describe(&format!("{}{TEST}", with_handler("trap - TERM; kill $$")));
    run(&lab, &stop("")).assert_ends(0, &["PASS"]);
}

#[test]
fn a_server_may_stop_or_go_on_without_a_killed_child_but_not_crash() {
    let child = stop("target = 'child of app'");
    let describe = |then: &str| {
        format!(
            "{}{TEST}",
            process("app", &format!("echo up; sleep 999; echo got $?; {then}"))
        )
    };
    let lab = Lab::new(&describe("exec sleep 999"));
    let called = run(&lab, &child);
    called.assert_ends(0, &["PASS", "child-killed 1"]);
    assert_eq!(list_lines(&called).last().unwrap(), "n0 1 app: got 137");

    lab.describe(&describe("sleep 5; exit 1"));
    let called = run(&lab, &child);
    called.assert_ends(0, &["PASS", "app stopped or panicked after a fault killed its child"]);
    assert_eq!(list_lines(&called).last().unwrap(), "n0 8 app: up");

    lab.describe(&describe("kill -SEGV $$"));
    run(&lab, &child).assert_ends(100, &["keeps-running/dies/app"]);
    lab.describe(&describe("sleep 5; kill -ABRT $$"));
    run(&lab, &child).assert_ends(100, &["keeps-running/dies/app"]);
}

#[test]
fn a_situation_begins_a_stop_and_another_ends_it() {
    let app = process(
        "app",
        "echo up; mkdir ran || exec sleep 999; sleep 2; echo busy; sleep 999",
    );
    let other = process("other", "echo up; sleep 5; echo missed; sleep 999");
    let lab = Lab::new(&format!(
        "cluster.nodes = 2\n{app}nodes = ['n1']\nsituations.busy = 'busy'\n\
         {other}nodes = ['n0']\nsituations.missed = 'missed'\n{TEST}"
    ));
    let called = run(
        &lab,
        "[[fault]]\nkind = 'stop'\ntarget = 'app on observed'\nwhen = 'busy'\nuntil = 'missed'\n",
    );
    assert_eq!(
        list_lines(&called)[..3],
        ["n1 1 app: busy", "n0 4 other: missed", "n1 4 app: up"]
    );
}

#[test]
fn a_rolling_restart_is_gentle_and_waits_for_each_shutdown() {
    let lab = Lab::new(&format!(
        "cluster.nodes = 2\n{}{TEST}",
        with_handler("echo asked; sleep 4; exit")
    ));
    let called = run(
        &lab,
        "[[fault]]\nkind = 'rolling-restart'\nat = '1s'\nfor = '1s'\ngap = '100ms'\n",
    );
    assert_eq!(
        list_lines(&called),
        ["n0 1 app: asked", "n0 6 app: up", "n1 6 app: asked", "n1 11 app: up"]
    );
}

#[test]
fn no_thread_runs_in_a_pause_that_leaves_the_kernel_running() {
    let lab = Lab::new(&format!(
        "{}{TEST}",
        process("app", "echo up; sleep 2.5; echo woke; sleep 999")
    ));
    let called = run(&lab, "[[fault]]\nkind = 'pause'\nat = '1s'\nfor = '3s'\n");
    assert!(lab.read("trace.jsonl").contains("\"only_threads\":true"));
    assert_eq!(list_lines(&called), ["n0 4 app: woke"]);
}

const UPGRADE: &str = "[[fault]]\nkind = 'upgrade'\nevery = '10s'\nfor = '1s'\ngap = '1s'\n";

#[test]
fn an_upgrade_runs_the_second_command_on_the_same_data_and_the_next_rolls_back() {
    let app = process(
        "app",
        "echo up ${1:-old} after $(cat last 2>/dev/null); echo ${1:-old} >last; sync; sleep 999",
    );
    let db = process("db", "echo up; sleep 999");
    let lab = Lab::new(&format!("cluster.nodes = 2\n{app}upgrade = './app new'\n{db}{TEST}"));
    let crash = "[[fault]]\nkind = 'crash'\ntarget = 'n0'\nat = '15s'\nfor = '1s'\n";
    let called = run(&lab, &format!("{UPGRADE}{crash}"));
    called.assert_ends(0, &["PASS", "upgrade 4"]);
    let mut lines = list_lines(&called);
    // Only the crash has restarted the process that has no second command.
    assert_eq!(lines.extract_if(.., |line| line.contains("db:")).count(), 1);
    let expected = [
        "n0 11 app: up new after old",
        "n1 13 app: up new after old",
        "n0 16 app: up new after new",
        "n0 21 app: up old after new",
        "n1 23 app: up old after new",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn without_a_second_command_no_upgrade_is_claimed() {
    let lab = Lab::new(&format!("{}{TEST}", with_handler("exit")));
    let called = run(&lab, UPGRADE);
    called.assert_ends(0, &["does nothing", "has the key `upgrade`", "faults none"]);
}

#[test]
fn deploys_find_a_version_that_cannot_be_rolled_back() {
    let app = process(
        "app",
        "[ -e v2 -a -z \"$1\" ] && echo unknown format && exit 1; touch ${1:-v1}; echo up; sleep 999",
    );
    let lab = Lab::new(&format!("{app}upgrade = './app v2'\n{TEST}"));
    lab.squall("run deploys --seed 0")
        .assert_ends(100, &["keeps-running/stops/app/unknown-format"]);
}

#[test]
fn a_default_sweep_finds_a_bad_handler_at_once_and_explains_it() {
    let handler = "test -e half-done && exit 1; trap 'touch half-done; exit' TERM; echo up; sleep 999 & wait";
    let lab = Lab::new(&format!("{}{TEST}", process("app", handler)));
    let found = ["calls", "keeps-running/stops/app", "1 of 7 runs failed"];
    let mut shrinking = command();
    shrinking.env_remove("SQUALL_SHRINK");
    lab.call_with(shrinking, "sweep -j1 --system system.toml")
        .assert_ends(100, &found);

    let folder = "out/failures/keeps-running--stops--app--no-output";
    let capsule: serde_json::Value = serde_json::from_str(&lab.read(&format!("{folder}/capsule.json"))).unwrap();
    let [fault] = &capsule["course"]["faults"].as_array().unwrap()[..] else {
        panic!("{capsule}")
    };
    assert_eq!(fault["action"]["kind"], "stop");
    assert_eq!(fault["action"]["signal"], "TERM");
    lab.squall(&format!("replay {folder}/capsule.json --expect pass"))
        .assert_ends(100, &["keeps-running/stops/app"]);
    let story = lab.read(&format!("{folder}/explained.txt"));
    assert_contains(&story, &["its process app gets SIGTERM", "restarts its process app"]);
    // The page has the same bands of faults.
    lab.squall(&format!("export {folder} --to perfetto"))
        .assert_ends(0, &["n0 app stopped"]);
}

#[test]
fn the_first_seeds_have_short_long_and_very_long_outages_of_each_process() {
    let idle = "echo up; exec sleep 999";
    let lab = Lab::new(&format!(
        "{}{}dependency = true\n{TEST}",
        process("app", idle),
        process("db", idle)
    ));
    let list_starts = |scenario: &str, seed: u64| {
        list_lines(&lab.call_printing(&format!("run {scenario} --seed {seed} --system system.toml")))
    };
    assert!(list_starts("kills", 0).len() >= 4);
    assert_eq!(list_starts("deploys", 0), ["n0 75 db: up"]);
    assert_eq!(list_starts("kills", 1), ["n0 15 app: up"]);
    assert_eq!(list_starts("kills", 2), ["n0 15 db: up"]);
    assert_eq!(list_starts("kills", 3), ["n0 75 app: up"]);
}

#[test]
fn the_sweep_of_an_application_begins_with_several_seeds_of_kills_and_deploys() {
    // Only the second seed of `deploys` stops the application.
    let app = process("app", "trap 'kill -SEGV $$' TERM; echo up; sleep 999 & wait");
    let db = process("db", "echo up; exec sleep 999");
    let lab = Lab::new(&format!("{db}dependency = true\n{app}{TEST}"));
    lab.squall_unsaved("sweep -j1")
        .assert_ends(100, &["1 of 7 runs failed"]);
}

#[test]
fn a_failure_at_every_restart_takes_under_a_fifth_of_a_sweep_with_any_number_of_jobs() {
    let app = process("app", "test -e started && exit 1; : >started; echo up; exec sleep 999");
    let lab = Lab::new(&format!("{app}{TEST}[time]\nchaos = '2s'\n"));
    let count = |jobs: u32| -> Vec<[u64; 2]> {
        let line = format!("sweep --max-fail 0 -j{jobs} --verify-determinism off --format json");
        let swept = lab.squall_unsaved(&line).json();
        let scenarios = swept["scenarios"].as_array().unwrap().iter();
        let counts = scenarios.map(|scenario| ["runs", "failed"].map(|key| scenario[key].as_u64().unwrap()));
        counts.collect()
    };
    let counts = count(1);
    let [runs, failed] = [0, 1].map(|column| counts.iter().map(|row| row[column]).sum::<u64>());
    assert!(failed > 1 && 5 * failed <= runs, "{counts:?}");
    assert_eq!(count(3), counts);
}

#[test]
fn a_server_that_promises_to_keep_nothing_may_forget_in_a_deploy() {
    let forgetful = process("app", "rm -f log; echo up; exec \"{here}/store\" serve sync");
    let lab = Lab::new(&format!("{forgetful}{CLIENT}"));
    lab.squall("run deploys --seed 1").assert_ends(100, &["g-set/lost"]);
    lab.describe(&format!("{forgetful}{}", CLIENT.replace("true", "false")));
    lab.squall("run deploys --seed 1").assert_ends(0, &["PASS", "sigterm"]);
}

#[test]
fn a_crash_that_keeps_the_page_cache_kills_only_the_processes() {
    let lab = Lab::new(&format!(
        "{}{TEST}",
        process("app", "set -C; true >/dev/shm/lock || exit 1; echo up; sleep 999")
    ));
    let crash = "[[fault]]\nkind = 'crash'\nat = '1s'\nfor = '1s'\n";
    run(&lab, crash).assert_ends(0, &["PASS"]);
    run(&lab, &format!("disk.kill = '100%'\n{crash}")).assert_ends(100, &["File exists"]);
}

#[test]
fn only_a_crash_of_the_machine_empties_the_folders_of_shared_memory() {
    let app = process(
        "app",
        "mkdir /dev/shm/a /dev/shm/a/b || exit 1; touch /dev/shm/a/b/c; sync; echo up; sleep 999",
    );
    let lab = Lab::new(&format!("{app}{TEST}"));
    run(&lab, "[[fault]]\nkind = 'crash'\nevery = '5s'\nfor = '1s'\n").assert_ends(0, &["PASS"]);
    run(&lab, &stop("")).assert_ends(100, &["File exists"]);
}

#[test]
fn a_wrong_stop_is_refused_with_its_place() {
    let lab = Lab::new(&format!(
        "cluster.nodes = 2\n{SERVER}nodes = ['n0']\n{}{TEST}",
        with_handler("")
    ));
    let refused = |keys: &str, parts: &[&str]| run(&lab, &stop(keys)).assert_ends(3, parts);
    refused("target = 'stor'", &["faults.toml:8", "did you mean `store`"]);
    refused("target = 'child of stor'", &["faults.toml:8", "did you mean `store`"]);
    refused("target = 'store on n1'", &["faults.toml:8", "where store does not run"]);
    refused("signal = 'NAP'", &["faults.toml:8", "TERM", "KILL"]);
    lab.call("run faults.toml --seed 0")
        .assert_ends(3, &["faults.toml:5", "needs the processes of a system file"]);
}

#[test]
fn a_lingering_port_fails_only_a_server_that_claims_to_survive_restarts() {
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'app'\ncommand = '\"{{here}}/rebinds\"'\n{TEST}"
    ));
    lab.compile("rebinds", &[]);
    lab.squall("run kills --seed 0").assert_ends(0, &["sigkill"]);
    let durable = lab.squall("run kills --seed 0 --set system.durable=true");
    durable.assert_ends(100, &["keeps-running/stops/app", "exited with code 1"]);
}

#[test]
fn an_upgrade_of_one_process_leaves_its_neighbour_alone_even_after_a_crash() {
    let [api, web] = ["api", "web"].map(|name| {
        let process = process(name, "echo up ${1:-old}; sleep 999");
        format!("{process}upgrade = './{name} new'\n")
    });
    let lab = Lab::new(&format!("{api}{web}{TEST}"));
    let mut faults = "[[fault]]\nkind = 'crash'\ntarget = 'n0'\nat = '5s'\nfor = '1s'\n".to_owned();
    for (at, target) in [
        (2, "target = 'api'"),
        (10, "target = 'web'"),
        (15, "target = 'api'"),
        (20, ""),
    ] {
        faults += &format!("[[fault]]\nkind = 'upgrade'\nat = '{at}s'\nfor = '1s'\ngap = '1s'\n{target}\n");
    }
    let called = run(&lab, &faults);
    called.assert_ends(0, &["PASS"]);
    let mut lines = list_lines(&called);
    lines.sort_by_key(|line| (line.len(), line.clone()));
    let expected = [
        "n0 3 api: up new",
        "n0 6 api: up new",
        "n0 6 web: up old",
        "n0 11 web: up new",
        "n0 16 api: up old",
        "n0 21 api: up new",
        "n0 21 web: up new",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn a_hold_takes_the_name_of_a_process_and_passes_the_others_by() {
    let describe = |name: &str, wait: &str, node: &str| {
        let script = format!("echo up; sleep {wait}; echo begins; echo ends; sleep 999");
        format!(
            "{}situations.work = 'begins'\nnodes = ['{node}']\n",
            process(name, &script)
        )
    };
    let others = describe("far", "1.5", "n1") + &describe("near", "2.5", "n0") + &process("idle", "echo up; sleep 999");
    let lab = Lab::new(&format!(
        "cluster.nodes = 2\n{others}{}{TEST}",
        describe("api", "3.5", "n0")
    ));
    let hold = "[[fault]]\nkind = 'hold-thread'\nwhen = 'work'\nlimit = 2\nfor = '5s'\ntarget =";
    let called = run(&lab, &format!("{hold} 'api'"));
    called.assert_ends(0, &["PASS", "hold-thread 1"]);
    let mut lines = list_lines(&called);
    lines.retain(|line| line.ends_with("ends"));
    assert_eq!(lines, ["n1 1 far: ends", "n0 2 near: ends", "n0 8 api: ends"]);
    lab.squall("replay trace.jsonl").assert_ends(0, &[]);
    run(&lab, &format!("{hold} 'idle'")).assert_ends(3, &["faults.toml:", "has no situation `work`"]);
}
