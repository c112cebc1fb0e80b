use super::choice::{Reason, Share, next, reasons};
use super::*;
use crate::sweep::{Group, SweepReport};
use simulator::FaultClass;
use squall_run::verdict::FailureKind;

fn night(build: &str) -> Entry {
    Entry::Night(Night {
        host: None,
        began: "2026-01-01T00:00:00Z".to_owned(),
        commit: None,
        build: build.to_owned(),
        bug: None,
    })
}

fn fail(property: &str) -> Failure {
    Failure::new(FailureKind::Safety, property, "here", "it is so".to_owned())
}

/// Builds a batch starting at seed `first`. `failed` holds the number of failing runs per signature.
fn batch(scenario: &str, first: u64, runs: u64, failed: &[(&str, u64)]) -> Batch {
    let tally = Tally {
        runs,
        failed: failed.iter().map(|(_, runs)| runs).sum(),
        events: 100 * runs,
        ..Tally::default()
    };
    let group = |(signature, count): &(&str, u64)| {
        let mut group = Group::new(fail(signature), 0, first);
        group.count = *count;
        group
    };
    Batch {
        scenario: scenario.to_owned(),
        set: Vec::new(),
        first,
        runs,
        took: Took::default(),
        came: Record::of(&SweepReport {
            scenarios: vec![tally],
            groups: failed.iter().map(group).collect(),
            is_time_whole: true,
            ..SweepReport::default()
        }),
    }
}

fn ledger(entries: impl IntoIterator<Item = Entry>) -> Ledger {
    let mut ledger = Ledger::default();
    for entry in entries {
        // Round-trip through JSON, as a file would.
        let line = serde_json::to_string(&entry).unwrap();
        ledger.add(serde_json::from_str(&line).unwrap()).unwrap();
    }
    ledger
}

fn ran(batch: Batch) -> Entry {
    Entry::Batch(Box::new(batch))
}

#[test]
fn no_seed_is_run_twice_and_each_failure_is_found_once() {
    let retried = |now| {
        Entry::Retried(Retried {
            signature: "a/here".to_owned(),
            now,
        })
    };
    let mut entries = vec![
        night("1"),
        ran(batch("storm", 0, 10, &[("a", 2)])),
        ran(batch("calm", 0, 5, &[])),
        ran(batch("storm", 10, 7, &[("a", 1), ("b", 1)])),
        night("2"),
        retried(FailureStatus::Passes),
    ];
    let second = ledger(entries.clone());
    assert_eq!(
        (
            second.next_seed("storm"),
            second.next_seed("calm"),
            second.next_seed("gusts")
        ),
        (Some(17), Some(5), None)
    );
    assert_eq!(second.nights[0].runs(), 22);
    let a = second.find("a/here").unwrap();
    assert_eq!(
        (a.runs, a.found, a.last, a.seen, (&*a.run.scenario, a.run.seed)),
        (3, 0, 0, FailureStatus::Passes, ("storm", 0))
    );
    assert_eq!(second.find("b/here").unwrap().seen, FailureStatus::Fails);
    // A fixed failure that comes back gets a new run.
    let run = RunSpec {
        scenario: "gusts".to_owned(),
        seed: 3,
        ..a.run.clone()
    };
    let failure = fail("a");
    entries.push(Entry::Found(Box::new(Found { run, failure })));
    entries.push(ran(batch("gusts", 3, 1, &[("a", 1)])));
    let third = ledger(entries);
    let a = third.find("a/here").unwrap();
    assert_eq!(
        (a.found, a.last, a.seen, (&*a.run.scenario, a.run.seed)),
        (0, 1, FailureStatus::Fails, ("gusts", 3))
    );
    assert_eq!(third.known.len(), 2);
    // Only runs of the same build predict future runs.
    assert_eq!(
        third.seen(),
        risk::Frequencies {
            runs: 1,
            counts: vec![1]
        }
    );
}

#[test]
fn an_entry_that_fits_nowhere_is_refused() {
    let mut ledger = Ledger::default();
    assert_eq!(ledger.add(ran(batch("storm", 0, 1, &[]))), Err(LedgerError::NoNight));
    ledger.add(night("1")).unwrap();
    let unknown = Bisected {
        signature: "a/here".to_owned(),
        commit: "c".to_owned(),
    };
    assert_eq!(
        ledger.add(Entry::Bisected(unknown)),
        Err(LedgerError::Unknown("a/here".to_owned()))
    );
}

#[test]
fn counters_of_another_version_are_passed_over() {
    let mut line = serde_json::to_value(ran(batch("storm", 0, 3, &[]))).unwrap();
    line["came"]["tallies"][0][1]["runs_with_situation"]["of-tomorrow"] = 3.into();
    let mut ledger = ledger([night("1")]);
    ledger.add(serde_json::from_value(line).unwrap()).unwrap();
    assert_eq!(ledger.nights[0].runs(), 3);
}

#[test]
fn scenarios_get_events_by_their_weights() {
    let mut shares = [1, 3, 2].map(|weight| Share {
        weight,
        events: 0,
        before: 0,
    });
    for _ in 0..600 {
        let next = next(&shares).unwrap();
        shares[next].events += 10;
    }
    assert_eq!(shares.map(|share| share.events), [1_000, 3_000, 2_000]);
    assert_eq!(next(&[]), None);
    // When no scenario has run yet, the one with the fewest runs in earlier nights goes first.
    let before = [7, 3, 5].map(|before| Share {
        weight: 1,
        events: 0,
        before,
    });
    assert_eq!(next(&before), Some(1));
}

#[test]
fn what_is_new_failed_or_reaches_the_rare_weighs_more() {
    raft_kv::known();
    let with = |mut of: Batch, class: FaultClass, runs: u64| {
        let mut value = serde_json::to_value(&of.came).unwrap();
        value["tallies"][0][1]["runs_with_fault"][class.name()] = runs.into();
        of.came = serde_json::from_value(value).unwrap();
        ran(of)
    };
    let mut entries = vec![
        night("1"),
        with(batch("storm", 0, 1_000, &[]), FaultClass::ALL[0], 900),
        with(batch("wiped", 0, 1_000, &[]), FaultClass::ALL[1], 3),
        ran(batch("calm", 0, 1_000, &[("a", 1)])),
    ];
    let one = ledger(entries.clone());
    assert_eq!(reasons(&one, "storm"), []);
    assert_eq!(reasons(&one, "wiped"), [Reason::ReachesRare]);
    assert_eq!(reasons(&one, "calm"), [Reason::FailedLately]);
    assert_eq!(reasons(&one, "gusts"), [Reason::New]);
    // After three clean nights the failure is no longer recent.
    entries.extend((0..3).flat_map(|n| [night("1"), ran(batch("calm", 1_000 + n, 1, &[]))]));
    assert_eq!(reasons(&ledger(entries), "calm"), []);
}
