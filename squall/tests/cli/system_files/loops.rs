//! Loops without system calls: those that wait give way at the same round in every run, and endless ones are found.

use super::Lab;
use crate::Called;

/// None of these loops ends by itself, so the limit decides only how long the test takes.
const RUN: &str = "run calm --seed 0 --system system.toml --stuck-after";

fn lab(mode: &str) -> Lab {
    let lab = Lab::new(&format!(
        "time.chaos = '8s'\nexpect.reach = ['done']\n\
         [[process]]\nname = 'app'\ncommand = '\"{{here}}/loops\" {mode}'\nready = 'ready'\nsituations.done = 'done'\n\
         [[test]]\nname = 'wait'\nphase = 'faults'\ncommand = 'sleep 7'\n"
    ));
    lab.compile("loops", &["-O2"]);
    lab
}

fn run(lab: &Lab, rest: &str) -> Called {
    lab.call_printing(&format!("{RUN} {rest}"))
}

/// With another limit, the timer catches the thread in another round, as it does on a slower machine.
#[track_caller]
fn assert_gives_way_at_one_round(mode: &str) {
    let lab = lab(mode);
    let [first, second] = ["1s", "1300ms"].map(|limit| {
        let called = run(&lab, limit);
        called.assert_ends(0, &["The run starts again"]);
        let lines = called.out.lines().chain(called.err.lines());
        let facts = lines.filter(|line| line.starts_with("digest") || line.contains("done after"));
        facts.map(str::to_owned).collect::<Vec<_>>()
    });
    assert_eq!(first.len(), 2, "{first:?}");
    assert_eq!(first, second);
}

#[test]
fn a_thread_that_polls_under_a_mutex_gives_way() {
    assert_gives_way_at_one_round("mutex");
}

#[test]
fn a_thread_that_polls_under_a_spin_lock_lets_others_take_it() {
    assert_gives_way_at_one_round("spin-lock");
}

#[test]
fn a_thread_gives_way_in_the_outer_of_two_loops() {
    assert_gives_way_at_one_round("backoff");
}

#[test]
fn a_thread_that_copies_memory_in_each_round_gives_way() {
    run(&lab("copy"), "1s").assert_ends(0, &["done after"]);
}

#[test]
fn a_thread_that_polls_to_the_end_is_named_and_fails_the_run_if_it_has_a_request() {
    let lab = lab("idle");
    run(&lab, "1s").assert_ends(0, &["on its thread 1 was still in a loop at the end"]);
    lab.write("system.toml", &lab.read("system.toml").replace("idle", "request"));
    run(&lab, "1s").assert_ends(102, &["process/timeout", "has read from a socket"]);
}

#[test]
fn an_endless_loop_that_reads_the_clock_is_no_calibration() {
    run(&lab("clock"), "1s").assert_ends(102, &["process/timeout"]);
}

#[test]
fn a_calibration_against_cpu_time_ends() {
    run(&lab("cpu-time"), "1s").assert_ends(0, &["done after"]);
}

#[test]
fn a_lone_thread_gives_way_to_its_timer() {
    run(&lab("alarm"), "1s").assert_ends(0, &["done after"]);
}

#[test]
fn a_short_calibration_ends_without_a_restart() {
    let called = run(&lab("microsecond"), "10s");
    called.assert_ends(0, &["done after"]);
    assert!(!called.err.contains("starts again"), "{called:?}");
}

#[test]
fn a_long_calibration_ends() {
    assert_gives_way_at_one_round("millisecond");
}

#[test]
fn the_trace_of_a_restarted_run_has_each_event_once() {
    let lab = lab("mutex");
    run(&lab, "1s --trace trace.jsonl").assert_ends(0, &[]);
    let trace = lab.read("trace.jsonl");
    let mut lines: Vec<&str> = trace.lines().collect();
    let count = lines.len();
    lines.sort_unstable();
    lines.dedup();
    assert_eq!(lines.len(), count);
    assert_eq!(trace.matches("done after").count(), 1);
    lab.call("explain trace.jsonl").assert_ends(0, &[]);
}

#[test]
fn a_loop_without_an_exit_is_a_bug_of_the_server() {
    run(&lab("endless"), "1s").assert_ends(102, &["process/timeout", "in count_for_ever"]);
}

#[test]
fn a_loop_that_nothing_else_can_end_is_one_too() {
    run(&lab("alone"), "1s").assert_ends(102, &["process/timeout", "on its main thread"]);
}

#[test]
fn a_search_through_a_ring_is_no_wait() {
    run(&lab("ring"), "1s").assert_ends(102, &["process/timeout", "in search_ring"]);
}

#[test]
fn a_loop_that_cannot_give_way_is_a_gap_and_names_its_thread() {
    let parts = [
        "INCONCLUSIVE",
        "unsupported/loop",
        "in generated code on its thread 1",
        "gap of Squall",
    ];
    run(&lab("new-code"), "1s").assert_ends(98, &parts);
}
