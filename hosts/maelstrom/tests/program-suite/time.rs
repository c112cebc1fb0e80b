//! Clocks, randomness, waiting and the standard streams of a module all come from the simulator.

use crate::guest::{BUFFER, Guest, RESULT, VECTOR, errno};
use crate::lab::{Lab, MODULE, assert_steps, exit};
use std::collections::BTreeSet;

const WALL: i64 = 0;
const MONOTONIC: i64 = 1;
const MILLISECOND: i64 = 1_000_000;

fn read_numbers(lab: &Lab) -> Vec<i64> {
    lab.read_log().iter().map(|line| line.parse().unwrap()).collect()
}

#[test]
fn clocks_stand_still_in_an_event_but_for_a_nanosecond_a_reading() {
    let lab = Lab::with_guest(
        &Guest::new()
            .log_clock(MONOTONIC)
            .log_clock(MONOTONIC)
            .log_clock(WALL)
            .echo(),
    );
    lab.run("").passes();
    let numbers = read_numbers(&lab);
    assert_eq!(numbers[1] - numbers[0], 1);
    assert_eq!(
        numbers[2] / (1_000 * MILLISECOND),
        1_798_761_600,
        "the wall clock begins with 2027"
    );
}

#[test]
fn a_sleep_takes_simulated_time_and_input_does_not_end_it() {
    let guest = Guest::new()
        .log_clock(MONOTONIC)
        .sleep(200 * MILLISECOND)
        .log_clock(MONOTONIC);
    let lab = Lab::with_guest(&guest.echo());
    lab.run("").passes();
    let numbers = read_numbers(&lab);
    // The sleep reads the clock too, which adds its nanosecond.
    assert_eq!(numbers[1] - numbers[0], 200 * MILLISECOND + 1);
    assert_eq!(lab.read_logged_events()[1].1["t"], 200 * MILLISECOND + 1);
}

#[test]
fn the_longest_sleep_never_ends() {
    let ran = Lab::with_guest(&Guest::new().sleep(-1).trap()).run("");
    ran.exits(exit::LIVENESS).says("has not answered `init`");
}

#[test]
fn only_the_wall_clock_steps_back() {
    let read = |guest: Guest| guest.log_clock(WALL).log_clock(MONOTONIC);
    let guest = read(read(Guest::new().sleep(50 * MILLISECOND)).repeat(8, Guest::serve));
    let lab = Lab::with_guest(&guest.echo()).with_fault(r#"kind = "clock-step", at = "100ms", by = "-80ms""#);
    lab.run("--set time.chaos=1s").passes();
    let (numbers, events) = (read_numbers(&lab), lab.read_logged_events());
    let passed = events[2].1["t"].as_i64().unwrap() - events[0].1["t"].as_i64().unwrap();
    assert_eq!(numbers[2] - numbers[0], passed - 80 * MILLISECOND);
    assert!(numbers[3] - numbers[1] > numbers[2] - numbers[0], "{numbers:?}");
}

#[test]
fn a_guest_that_spins_by_yielding_lets_time_pass() {
    let lab = Lab::with_guest(
        &Guest::new()
            .repeat(1_000, |it| it.call("sched_yield", &[]))
            .log("done")
            .echo(),
    );
    lab.run("").passes();
    assert!(lab.read_logged_events()[0].1["t"].as_i64() >= Some(MILLISECOND));
}

#[test]
fn randomness_follows_the_seed_and_differs_between_nodes_and_boots() {
    let lab = Lab::with_guest(&Guest::new().call("random_get", &[RESULT, 8]).log_result().echo());
    let lab = lab.with_fault(r#"kind = "power-loss", at = "100ms", for = "10ms""#);
    let draw = |seed: u64| {
        let options = format!("--seed {seed} --set cluster.nodes=3 --format json --trace trace.jsonl");
        let ran = lab.squall(&format!("run short.toml {options} {MODULE}"));
        (lab.read_log(), ran.passes().json()["digest"].clone())
    };
    let (first, again, other) = (draw(1), draw(1), draw(2));
    assert_eq!(first, again);
    assert_eq!(BTreeSet::from_iter([first.0, other.0].concat()).len(), 2 * 3 * 2);
}

#[test]
fn a_read_of_standard_input_waits_for_the_next_line() {
    let lab = Lab::with_guest(&Guest::new().serve().log("before").serve().log("after").echo());
    lab.run("").passes();
    let events = lab.read_logged_events();
    assert_eq!(events[0].1["t"], 0);
    assert_eq!(events[1].1["kind"], "request");
}

#[test]
fn asking_what_standard_input_is_leaves_it_blocking() {
    assert_steps(
        Guest::new()
            .call("fd_fdstat_get", &[0, RESULT])
            .expect_number(RESULT, 0),
    );
}

#[test]
fn a_read_that_must_not_block_fails_until_a_poll_finds_input() {
    let subscription = BUFFER + 512;
    let guest = Guest::new()
        .serve()
        .call("fd_fdstat_set_flags", &[0, 4])
        .point_at(BUFFER, 1)
        .fail("fd_read", &[0, VECTOR, 1, RESULT], errno::AGAIN)
        .store(subscription, 77)
        .store(subscription + 8, 1)
        .call("poll_oneoff", &[subscription, BUFFER, 1, RESULT])
        .expect_number(RESULT, 1)
        .expect_number(BUFFER, 77)
        .serve()
        .call("fd_fdstat_set_flags", &[0, 0]);
    assert_steps(guest);
}

#[test]
fn standard_error_is_in_the_trace_and_the_story_by_whole_lines() {
    let guest = Guest::new()
        .print(2, "half a ")
        .serve()
        .serve()
        .log("line")
        .log("another");
    let lab = Lab::with_guest(&guest.serve().trap());
    lab.run("").exits(exit::PANIC);
    assert_eq!(lab.read_log(), ["half a line", "another"]);
    lab.squall("explain trace.jsonl").exits(0).says("log: half a line");
}
