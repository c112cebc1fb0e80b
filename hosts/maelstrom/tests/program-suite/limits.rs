//! A guest cannot make the host work or hold memory without bound by asking for it in a few words.
//!
//! Each run is isolated, so that a missing limit fails as `process/…` instead of exhausting the machine.

use crate::guest::flag::CREATE;
use crate::guest::{END, FIRST, Guest, MIB, RESULT, VECTOR, errno};
use crate::lab::{Lab, MODULE, Ran, exit};
use serde_json::json;

const FLOOD: &str = "line-protocol/flood";

fn run_isolated(guest: Guest, options: &str) -> Ran {
    let limits = "--isolate --run-memory 1GiB --run-time 10s";
    Lab::with_guest(&guest.echo()).squall(&format!(
        "run short.toml --seed 1 --format json {limits} {MODULE} {options}"
    ))
}

/// Returns a guest that has the file `large` open.
fn open_large(bytes: i64) -> Guest {
    Guest::new()
        .open("large", CREATE, FIRST)
        .call("fd_filestat_set_size", &[FIRST, bytes])
}

/// Adds a MiB of the letter `x` at [`END`].
fn fill(guest: Guest) -> Guest {
    guest.grow(MIB).code(&format!(
        "(memory.fill (i32.const {END}) (i32.const 120) (i32.const {MIB}))"
    ))
}

#[test]
fn work_is_limited_for_each_event_and_not_for_the_run() {
    let busy = Guest::new().repeat(20, |it| it.repeat(50_000, |it| it).sleep(1_000));
    run_isolated(busy, "--set system.work=1").passes();
}

#[test]
fn filling_memory_counts_as_work() {
    let all = format!("(memory.fill (i32.const {END}) (i32.const 1) (i32.const {}))", 16 * MIB);
    let guest = Guest::new().grow(16 * MIB).forever(|it| it.code(&all));
    run_isolated(guest, "--set system.work=100").fails(exit::LIVENESS, "program/endless");
}

#[test]
fn reading_into_a_bad_pointer_counts_as_work() {
    let guest = open_large(16 * MIB).point_at(END, 16 * MIB);
    let guest = guest.forever(|it| it.fail("fd_pread", &[FIRST, VECTOR, 1, 0, RESULT], errno::FAULT));
    run_isolated(guest, "--set system.work=100").fails(exit::LIVENESS, "program/endless");
}

#[test]
fn a_line_that_never_ends_is_a_flood() {
    let guest = fill(Guest::new()).forever(|it| it.write_memory(1, END, MIB).sleep(1_000));
    run_isolated(guest, "")
        .fails(exit::SAFETY, FLOOD)
        .says("without a line feed");
}

#[test]
fn endless_logging_over_many_events_is_a_flood() {
    let guest = fill(Guest::new()).forever(|it| it.write_memory(2, END, MIB).sleep(1_000));
    run_isolated(guest, "").fails(exit::SAFETY, FLOOD);
}

#[test]
fn endless_messages_over_many_events_are_a_flood() {
    let burst = |guest: Guest| guest.print(1, "{\"src\":\"n0\",\"dest\":\"c100\",\"body\":{}}\n".repeat(500));
    run_isolated(Guest::new().forever(|it| burst(it).sleep(1_000)), "")
        .fails(exit::SAFETY, FLOOD)
        .says("one second");
}

#[test]
fn large_replies_of_the_disk_are_a_flood() {
    let guest = open_large(4 * MIB).repeat(1_000, |it| it.send("disk", &json!({ "type": "read", "file": "large" })));
    run_isolated(guest.sleep(-1), "").fails(exit::SAFETY, FLOOD);
}

#[test]
fn large_replies_of_a_store_are_a_flood() {
    let guest = fill(Guest::new())
        .print(
            1,
            r#"{"src":"n0","dest":"lin-kv","body":{"type":"write","key":0,"value":""#,
        )
        .write_memory(1, END, MIB)
        .say("\"}}")
        .repeat(2_000, |it| it.send("lin-kv", &json!({ "type": "read", "key": 0 })));
    run_isolated(guest.sleep(-1), "").fails(exit::SAFETY, FLOOD);
}

#[test]
fn too_many_waiting_requests_to_the_disk_are_a_flood() {
    let guest = Guest::new().repeat(10_001, |it| it.send("disk", &json!({ "type": "sync" })));
    run_isolated(guest, "")
        .fails(exit::SAFETY, FLOOD)
        .says("waiting for `disk`");
}

#[test]
fn holes_in_files_take_no_memory() {
    let grow = |guest: Guest, number: i64| {
        let opened = guest.open(&number.to_string(), CREATE, FIRST + number);
        opened.call("fd_filestat_set_size", &[FIRST + number, MIB << 20])
    };
    run_isolated((0..16).fold(Guest::new(), grow), "").passes();
}
