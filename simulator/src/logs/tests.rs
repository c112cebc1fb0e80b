//! A logger belongs to a whole process, so tests that install one or read its level run in a process of their own.

use super::*;
use crate::trace::TraceEvent;
use crate::{Context, DiskImage, Duration, Never, NodeId, Process, Time, World, WorldConfig};
use ::log::{LevelFilter, Log, Metadata, Record};
use std::cell::Cell;
use std::fmt;
use std::sync::Mutex;

thread_local! {
    static FORMATTED: Cell<u32> = const { Cell::new(0) };
}

/// A node that logs through both crates when its timer fires, at 1 ms.
struct Talker {
    records: u32,
}

impl fmt::Display for Talker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        FORMATTED.set(FORMATTED.get() + 1);
        f.write_str("awake")
    }
}

impl Process for Talker {
    type Config = u32;
    type Message = Never;
    type Request = Never;
    type Response = Never;

    fn boot(records: &u32, _: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(Some(ctx.now() + Duration::from_millis(1)));
        Self { records: *records }
    }

    fn on_message(&mut self, _: NodeId, _: Never, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        (0..self.records).for_each(|_| ::log::warn!(target: "talker", "{self}"));
        ctx.trace("crash", || ());
        let _span = ::tracing::info_span!("tick", node = ctx.id().0).entered();
        ::tracing::trace!(target: "talker", view = 3, "{self}");
    }
}

fn create_world(records: u32, is_traced: bool) -> World<Talker> {
    let mut config = WorldConfig::new(1);
    config.trace = is_traced;
    World::new(config, vec![records; 2], Vec::new())
}

fn list_records(events: &[TraceEvent]) -> Vec<String> {
    let describe = |event: &TraceEvent| {
        let at = format!("{} {} at {}", event.kind, event.seq, event.t);
        let records = event.log_records().into_iter();
        records.map(move |record| format!("{at}: {record}"))
    };
    events.iter().flat_map(describe).collect()
}

fn run_traced(records: u32) -> Vec<String> {
    let mut world = create_world(records, true);
    world.run_until(Time::MAX);
    list_records(&world.take_trace())
}

const RECORDS: [&str; 4] = [
    "timer 3 at 1000000: WARN talker: awake",
    "timer 3 at 1000000: TRACE talker: tick{node=0}: awake view=3",
    "timer 5 at 1000000: WARN talker: awake",
    "timer 5 at 1000000: TRACE talker: tick{node=1}: awake view=3",
];

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "worlds on two threads must not hear each other"
)]
fn records_go_to_their_event_and_untraced_worlds_format_none() {
    let mut traced = create_world(1, true);
    let run_untraced = || {
        let mut world = create_world(1, false);
        world.run_until(Time::MAX);
        (world.digest(), world.last_event(), FORMATTED.get())
    };
    let elsewhere = std::thread::scope(|scope| scope.spawn(run_untraced).join().unwrap());
    traced.step();
    FORMATTED.set(0);
    let between_steps = run_untraced();
    traced.run_until(Time::MAX);
    assert_eq!(list_records(&traced.take_trace()), RECORDS);
    assert_eq!(
        [elsewhere, between_steps],
        [(traced.digest(), traced.last_event(), 0); 2]
    );
}

#[test]
fn state_rides_on_the_event_that_was_handled_and_not_on_its_effects() {
    let mut world = create_world(0, true);
    let node = NodeId(0);
    world.show_state(node, |talker| [talker.records]);
    world.step();
    world.show_state(node, |talker| [talker.records + 1]);
    world.show_state(node, |_| -> u8 { panic!("the node has handled nothing since") });
    let describe = |event: &TraceEvent| {
        let update = event.state_update().unwrap_or_default();
        let changes: String = update.changes.iter().map(ToString::to_string).collect();
        format!("{} {} {changes}", event.kind, update.is_fresh)
    };
    let events: Vec<String> = world.take_trace().iter().map(describe).collect();
    assert_eq!(
        events,
        [
            "boot true ",
            "boot false ",
            "timer false state: [0] → [1]",
            "own:crash false "
        ]
    );
}

#[test]
fn an_event_keeps_a_bounded_number_of_records() {
    let records = run_traced(300);
    assert_eq!(records.len(), 2 * 201);
    assert!(records[200].ends_with("101 records after the first 200 are left out"));
}

struct Collector(Mutex<Vec<String>>);

static COLLECTOR: Collector = Collector(Mutex::new(Vec::new()));

impl Log for Collector {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        self.0.lock().unwrap().push(record.args().to_string());
    }

    fn flush(&self) {}
}

#[test]
fn a_process_may_have_a_logger_of_its_own() {
    for name in ["alone_with_a_logger_behind_ours", "alone_with_a_logger_instead_of_ours"] {
        let mut command = std::process::Command::new(std::env::current_exe().unwrap());
        let name = format!("logs::tests::{name}");
        let output = command.args(["--ignored", "--exact", &name]).output().unwrap();
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(said.contains("ok. 1 passed"), "{said}");
    }
}

#[test]
#[ignore = "run by `a_process_may_have_a_logger_of_its_own`"]
fn alone_with_a_logger_behind_ours() {
    assert_eq!(run_traced(1), RECORDS);
    assert_eq!(::log::max_level(), LevelFilter::Off);
    assert_eq!(tracing_core::LevelFilter::current(), tracing_core::LevelFilter::OFF);
    assert_eq!(forward_to(&COLLECTOR, LevelFilter::Warn), Ok(()));
    assert_eq!(run_traced(1), RECORDS);
    assert_eq!(*COLLECTOR.0.lock().unwrap(), ["awake"; 2]);
    assert_eq!(::log::max_level(), LevelFilter::Warn);
    assert_eq!(forward_to(&COLLECTOR, LevelFilter::Warn), Err(LoggerTaken));
}

#[test]
#[ignore = "run by `a_process_may_have_a_logger_of_its_own`"]
fn alone_with_a_logger_instead_of_ours() {
    ::log::set_logger(&COLLECTOR).unwrap();
    ::log::set_max_level(LevelFilter::Warn);
    let records = run_traced(1);
    assert!(records[0].starts_with("boot 1 at 0: WARN squall: ") && records[0].contains("forward_to"));
    assert_eq!(records[1..], [RECORDS[1], RECORDS[3]]);
    assert_eq!(*COLLECTOR.0.lock().unwrap(), ["awake"; 2]);
    assert_eq!(::log::max_level(), LevelFilter::Warn);
}
