//! `system.current_reads`, on histories that are written out. In them, times and event numbers are the same.

use serde_json::{Value, json};
use simulator::internal::supervisor::{Restart, Shutdown};
use simulator::{NodeId, Stream, Time};
use squall_engine::prelude::SettingValue::{Flag, Word};
use squall_engine::scenario::{self, KnownNames};
use squall_hosting::workload::settings::{CURRENT_READS, FOR_CLIENTS, WORKLOAD};
use squall_hosting::workload::{DURABLE, Settings, Workload};
use squall_run::operation::{Operation, Reply};
use squall_run::system::own_workload::{Loss, OperationRecord, OwnWorkload};
use squall_run::verdict::{Failure, FailureKind};

fn open(workload: &'static str, has_current_reads: bool) -> Workload {
    let known = KnownNames {
        settings: &FOR_CLIENTS,
        has_files: true,
        ..KnownNames::new("servers")
    };
    let text = "schema = \"squall-scenario/1\"\nname = \"calm\"\ncluster.nodes = 1\n";
    let mut scenario = scenario::parse("calm", text, &[], &known).unwrap();
    scenario.set(&WORKLOAD, Word(workload));
    scenario.set(&DURABLE, Flag(false));
    scenario.set(&CURRENT_READS, Flag(has_current_reads));
    Workload::new(Settings::read(&scenario).unwrap(), &scenario)
}

/// Each operation has a client of its own, whose number is its start.
fn record(start: u64, end: Option<u64>, request: &Value, response: &Value) -> OperationRecord {
    let value = response.to_string().into();
    OperationRecord {
        process: start as u32,
        call: Time(start),
        event: start,
        operation: Operation::Append {
            key: 0,
            value: request.to_string().into(),
        },
        returned: end.map(|end| (Time(end), Reply::Value { value })),
        end,
        command: (start as u32, 1),
        applied: None,
    }
}

/// Without an end, its outcome is unknown.
fn add(start: u64, end: impl Into<Option<u64>>, number: i64) -> OperationRecord {
    let request = json!({ "type": "add", "element": number, "delta": number });
    record(start, end.into(), &request, &json!({ "type": "add_ok" }))
}

fn read(start: u64, end: u64, value: impl Into<Value>) -> OperationRecord {
    let response = json!({ "type": "read_ok", "value": value.into() });
    record(start, Some(end), &json!({ "type": "read" }), &response)
}

fn empty() -> Value {
    json!([])
}

fn judge(workload: &Workload, records: &[OperationRecord]) -> Option<Failure> {
    let kept: Vec<&OperationRecord> = records.iter().filter(|it| !it.is_refused()).collect();
    workload.judge(&kept, &workload.record(&kept))
}

fn find_violation(workload: &'static str, records: &[OperationRecord]) -> Option<Failure> {
    judge(&open(workload, true), records).filter(|failure| failure.kind == FailureKind::Safety)
}

#[track_caller]
fn assert_stale(workload: &'static str, records: &[OperationRecord], said: &str, cited: &[u64]) {
    let failure = find_violation(workload, records).expect("a read is stale");
    assert_eq!(failure.signature, format!("{workload}/stale-read"));
    assert!(failure.message.contains(said), "{}", failure.message);
    let mut operations = failure.operations;
    operations.sort_unstable();
    assert_eq!(operations, cited);
}

#[test]
fn a_read_of_a_set_has_what_was_confirmed_before_it_but_only_with_the_key() {
    let records = [add(1, 2, 7), read(3, 4, empty()), read(5, 6, [7])];
    assert_stale("g-set", &records, "lacks 7, although c1's add of 7", &[1, 3]);
    assert_eq!(judge(&open("g-set", false), &records), None);
    assert_eq!(find_violation("g-set", &[add(1, 3, 7), read(2, 4, empty())]), None);
}

#[test]
fn an_add_of_unknown_outcome_binds_only_the_reads_after_one_that_has_shown_it() {
    let mut records = vec![
        add(1, None, 7),
        read(2, 3, empty()),
        read(4, 6, [7]),
        read(5, 7, empty()),
    ];
    assert_eq!(find_violation("g-set", &records), None);
    records.push(read(8, 9, empty()));
    assert_stale("g-set", &records, "c4's read had ended", &[1, 4, 8]);
}

#[test]
fn no_read_has_a_refused_add_or_one_that_begins_later() {
    let mut refused = add(1, 2, 7);
    refused.returned = Some((Time(2), Reply::Refused));
    assert_eq!(find_violation("g-set", &[refused.clone(), read(3, 4, empty())]), None);
    for (workload, records, rule) in [
        ("g-set", [refused.clone(), read(3, 4, [7])], "unexpected"),
        ("g-set", [read(1, 2, [7]), add(3, 4, 7)], "unexpected"),
        ("g-counter", [refused, read(3, 4, 7)], "impossible-read"),
        ("g-counter", [read(1, 2, 7), add(3, 4, 7)], "impossible-read"),
    ] {
        assert_eq!(find_violation(workload, &records).unwrap().rule(), rule);
    }
}

#[test]
fn a_total_is_bounded_by_the_confirmed_adds_and_by_the_reads_before_it() {
    assert_stale("g-counter", &[add(1, 2, 5), read(3, 4, 0)], "at least 5", &[1, 3]);
    assert_stale("pn-counter", &[add(1, 2, -5), read(3, 4, 0)], "at most -5", &[1, 3]);
    let on_top = [add(1, None, 5), read(2, 3, 5), add(4, 5, 3), read(6, 7, 5)];
    assert_stale("g-counter", &on_top, "at least 8", &[2, 4, 6]);
    let falls = [add(1, None, 5), read(2, 3, 5), read(4, 6, 0), add(5, None, -5)];
    assert_stale("pn-counter", &falls[..3], "c2's read had returned 5", &[2, 4]);
    assert_eq!(find_violation("pn-counter", &falls), None);
}

/// Returns the history of a correct counter. Each operation takes effect at a drawn time, or never if it is unanswered.
fn draw_correct_counter(stream: &mut Stream) -> Vec<OperationRecord> {
    let mut effects = Vec::new();
    for number in 0..20 {
        // No two starts, effects or ends have the same remainder by 100.
        let start = 301 * number;
        let at = start + 100 * stream.below(8) + 30;
        effects.push((at, start, at + 100 * stream.below(8) + 30));
    }
    effects.sort_unstable();
    let mut total = 0;
    let mut records = Vec::new();
    for (_, start, end) in effects {
        let delta = stream.below(19) as i64 - 9;
        let (record, change) = match stream.below(8) {
            0 => (add(start, None, delta), 0),
            1 => (add(start, None, delta), delta),
            2..4 => (add(start, end, delta), delta),
            _ => (read(start, end, total), 0),
        };
        total += change;
        records.push(record);
    }
    records.sort_by_key(|record| record.event);
    records
}

#[test]
fn a_correct_counter_is_never_stale() {
    for seed in 0..200 {
        let records = draw_correct_counter(&mut Stream::new(seed, "counter", 0));
        assert_eq!(find_violation("pn-counter", &records), None, "seed {seed}");
    }
}

#[test]
fn a_restart_that_may_lose_writes_excuses_only_the_writes_before_it() {
    let restarts = [10, 20].map(|at| Restart {
        at: Time(at),
        node: NodeId(0),
        shutdown: Shutdown::Kill,
        is_of_child: false,
    });
    for (name, full, nothing) in [("g-set", json!([7]), empty()), ("g-counter", json!(7), json!(0))] {
        let workload = open(name, true);
        let excuse = |records: &[OperationRecord]| {
            let failure = judge(&workload, records).expect("a read lacks an add");
            workload.excuse(&failure, records, &restarts, &|records| judge(&workload, records))
        };
        let mut records = vec![add(1, 2, 7), read(3, 4, full), read(11, 12, nothing.clone())];
        assert!(matches!(excuse(&records), Some(Loss::Allowed)), "{name}");
        records.extend([add(13, 14, 8), read(15, 16, nothing.clone()), read(21, 22, nothing)]);
        let Some(Loss::Unexplained(failure)) = excuse(&records) else {
            panic!("{name} has lost an add between two restarts");
        };
        assert_eq!(failure.rule(), "stale-read");
        assert_eq!(failure.operations, [15, 13]);
    }
}
