//! Functions as situations, and the fault `hold-thread`. The server is `failpoints.c`.

use super::processes::TEST;
use super::stops::list_lines;
use super::{CLIENT, Lab, SERVER};
use crate::{Called, command};
use std::path::Path;
use std::process::Command;

const CREDIT: &str = "situations.half-done = { function = 'credit' }";
const HOLD: &str = "[[fault]]\nkind = 'hold-thread'\nwhen = 'half-done'\nlimit = 1\nfor = '2s'\n";

/// Returns a lab whose process has these further `keys`, from line 7 of the system file on.
fn create_lab(keys: &str) -> Lab {
    let lab = Lab::new("");
    describe(&lab, "", keys);
    compile(&lab, "bank", &["-pthread"]);
    lab
}

fn describe(lab: &Lab, arguments: &str, keys: &str) {
    let process = format!("[[process]]\nname = 'bank'\nready = 'up'\ncommand = '{{here}}/bank {arguments}'\n");
    lab.describe(&format!("{process}{keys}\n{TEST}"));
}

fn compile(lab: &Lab, name: &str, options: &[&str]) {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/system_files/failpoints.c");
    let mut compiler = Command::new("cc");
    compiler.args(options).arg("-o").arg(lab.0.join(name)).arg(source);
    assert!(compiler.arg("-ldl").status().unwrap().success());
}

/// Runs a scenario with these further keys and sections, and prints the lines of all processes.
fn run(lab: &Lab, rest: &str) -> Called {
    let head = "schema = 'squall-scenario/1'\nname = 'faults'\ntime.chaos = '5s'\n";
    lab.write("faults.toml", &format!("{head}{rest}"));
    lab.call_printing("run faults.toml --seed 0 --system system.toml --trace trace.jsonl")
}

fn count_entries(lab: &Lab) -> usize {
    lab.read("trace.jsonl").matches("\"function-entered\"").count()
}

#[test]
fn a_thread_is_held_at_the_entry_of_a_function_while_another_runs() {
    let lab = create_lab(CREDIT);
    let called = run(&lab, "");
    called.assert_ends(0, &["PASS"]);
    assert_eq!(list_lines(&called), [""; 0]);

    let called = run(&lab, HOLD);
    called.assert_ends(0, &["PASS", "hold-thread 1"]);
    assert_eq!(list_lines(&called), ["n0 1 bank: unbalanced", "n0 3 bank: balanced"]);
}

#[test]
fn a_thread_is_held_after_its_line() {
    let lab = create_lab("env.VERBOSE = 1\nsituations.half-done = 'debited'");
    let lines = list_lines(&run(&lab, HOLD));
    assert_eq!(
        lines[..3],
        ["n0 1 bank: debited", "n0 1 bank: unbalanced", "n0 3 bank: balanced"]
    );
}

#[test]
fn a_hold_ends_with_the_faults() {
    let lab = create_lab(CREDIT);
    let called = run(&lab, &HOLD.replace("2s", "1h"));
    assert_eq!(list_lines(&called), ["n0 1 bank: unbalanced", "n0 5 bank: balanced"]);
}

#[test]
fn any_fault_can_wait_for_a_function_also_after_a_restart() {
    let lab = create_lab(CREDIT);
    for kind in ["crash", "stop"] {
        let called = run(
            &lab,
            &format!("[[fault]]\nkind = '{kind}'\nwhen = 'half-done'\nlimit = 2\nfor = '500ms'\n"),
        );
        assert_eq!(list_lines(&called), ["n0 1 bank: up", "n0 3 bank: up"], "{kind}");
    }
}

#[test]
fn a_function_can_be_ruled_out_from_some_time_on() {
    let lab = create_lab(CREDIT);
    let called = run(&lab, "expect.never = ['half-done']\nexpect.never_from = '2500ms'\n");
    called.assert_ends(100, &["half-done/bank/entered", "bank on n0 entered credit", "t=3"]);
}

#[test]
fn a_hot_function_is_watched_only_while_a_fault_can_fire_and_a_replay_does_the_same() {
    let lab = create_lab("situations.half-done = { function = 'add_interest' }");
    run(&lab, "").assert_ends(0, &["PASS"]);
    assert_eq!(count_entries(&lab), 300);

    let often = HOLD.replace("limit = 1", "limit = 500").replace("2s", "1ms");
    run(&lab, &often).assert_ends(0, &["PASS", "hold-thread 500"]);
    assert_eq!(count_entries(&lab), 500);
    lab.squall("run faults.toml --seed 0 --capsule capsule.json")
        .assert_ends(0, &[]);
    lab.squall("replay capsule.json --trace trace.jsonl")
        .assert_ends(0, &[]);
    assert_eq!(count_entries(&lab), 500);
}

#[test]
fn a_function_may_be_in_a_library_that_is_loaded_late() {
    let lab = create_lab("");
    compile(&lab, "plugin.so", &["-shared", "-fPIC", "-DPLUGIN"]);
    describe(
        &lab,
        "{here}/plugin.so",
        "situations.half-done = { function = 'plugin_work' }",
    );
    let called = run(&lab, HOLD);
    called.assert_ends(0, &["PASS", "hold-thread 1"]);
    assert!(!format!("{}{}", called.out, called.err).contains("has a function"));
}

#[test]
fn an_unknown_function_is_named_and_a_fault_that_waits_for_it_is_no_pass() {
    let lab = create_lab(&CREDIT.replace("credit", "credti"));
    let named = [
        "system.toml:7:",
        "no program or library that bank has loaded has a function `credti`",
        "Near names: `credit`",
        "inlined",
    ];
    run(&lab, "").assert_ends(0, &named);
    let called = run(&lab, HOLD);
    called.assert_ends(98, &named);
    called.assert_ends(98, &["not-exercised/unknown-function", "waits in vain for `half-done`"]);

    compile(&lab, "bank", &["-pthread", "-s"]);
    describe(&lab, "", CREDIT);
    run(&lab, HOLD).assert_ends(98, &["The names are stripped from bank"]);
}

#[test]
fn a_sweep_names_a_function_that_is_never_called() {
    let situations = "situations = { synced.function = 'fsync', looked-up.function = 'getpwnam' }";
    let lab = Lab::new(&format!("{SERVER}{situations}\n{CLIENT}"));
    let called = lab.squall("sweep calm --seeds 0..2 --set time.chaos=2s");
    let warning = "the function `getpwnam` of the situation `looked-up` has not been called in 2 runs";
    called.assert_ends(0, &[warning]);
    assert!(!called.out.contains("`fsync`"), "{}", called.out);
}

#[test]
fn a_wrong_hold_is_refused_with_a_remedy() {
    let lab = create_lab(CREDIT);
    let own = "write `when` with a situation of the system file: half-done";
    for (fault, advice) in [
        (HOLD.replace("when = 'half-done'\nlimit = 1", "at = '1s'"), own),
        (HOLD.replace("half-done", "node:restarted"), own),
        (format!("{HOLD}target = 'n0'"), "leave `target` out"),
        (
            format!("{HOLD}until = 'half-done'"),
            "cannot end a fault of kind \"hold-thread\"",
        ),
        (HOLD.replace("for = '2s'", ""), "how long it lasts"),
    ] {
        run(&lab, &fault).assert_ends(3, &["faults.toml:", advice]);
    }
    run(&lab, &format!("{HOLD}target = 'observed'")).assert_ends(0, &["PASS"]);
    lab.call("run faults.toml --seed 0")
        .assert_ends(3, &["needs the processes of a system file", "kind = \"pause\""]);
    describe(&lab, "", "situations = {}");
    let timed = HOLD.replace("when = 'half-done'\nlimit = 1", "every = '1s'");
    run(&lab, &timed).assert_ends(3, &["add situations.NAME = { function ="]);
}

#[test]
fn the_scenario_situations_finds_the_race_and_shrinks_it_to_one_hold() {
    let lab = create_lab(&format!("{CREDIT}\nenv.STRICT = 1"));
    let mut shrinking = command();
    shrinking.env_remove("SQUALL_SHRINK");
    let called = lab.call_with(shrinking, "sweep situations --seeds 0..10 -j1 --system system.toml");
    called.assert_ends(100, &["keeps-running/stops/bank/unbalanced"]);

    let folder = "out/failures/keeps-running--stops--bank--unbalanced";
    let capsule: serde_json::Value = serde_json::from_str(&lab.read(&format!("{folder}/capsule.json"))).unwrap();
    let [fault] = &capsule["course"]["faults"].as_array().unwrap()[..] else {
        panic!("{capsule}")
    };
    assert_eq!(fault["action"]["kind"], "hold-thread");
    let replayed = lab.squall(&format!("replay {folder}/capsule.json --expect pass"));
    replayed.assert_ends(100, &["keeps-running/stops/bank/unbalanced"]);
    let story = lab.read(&format!("{folder}/explained.txt"));
    assert!(story.contains("held") && story.contains("credit"), "{story}");
}

#[test]
fn a_fast_path_from_the_boot_hides_no_entry_and_is_no_generated_code() {
    let lab = Lab::new("");
    describe(&lab, "", "situations.asks = { function = 'getpid' }");
    let program = r#"
        #include <unistd.h>
        int main(void) {
            for (int i = 0; i < 100; i++) getpid();
            write(1, "up\n", 3);
            for (int i = 0; i < 5; i++) usleep(100000), getpid();
            pause();
        }"#;
    lab.write("bank.c", program);
    let mut compiler = Command::new("cc");
    compiler.current_dir(&lab.0).args(["-o", "bank", "bank.c"]);
    assert!(compiler.status().unwrap().success());
    let called = run(&lab, "system.holds = true");
    called.assert_ends(0, &["PASS"]);
    assert_eq!(count_entries(&lab), 5);
    assert!(!format!("{called:?}").contains("JIT"), "{called:?}");
}
