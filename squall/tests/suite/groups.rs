//! A fault whose `target` names several nodes hits them together, and ends for them together.

use crate::{load_text, parse_text, traced};
use simulator::FaultClass;
use squall::run::{RunOptions, RunReport, run};
use squall::scenario::{Scenario, ScenarioError, find_warnings};
use squall_engine::internal::capsule::Capsule;

fn read(nodes: u16, faults: &str) -> Result<Scenario, ScenarioError> {
    let text = format!(
        "schema = 'squall-scenario/1'\nname = 'rack'\n[cluster]\nnodes = {nodes}\n[time]\nchaos = '3s'\n\
         [workload]\nclients = 1\n[disk]\nkill = '50%'\n[[fault]]\n{faults}"
    );
    parse_text("rack", &text, &[])
}

fn trace(nodes: u16, faults: &str) -> RunReport {
    let report = traced(&read(nodes, faults).unwrap(), 1);
    assert_eq!(report.failure, None);
    report
}

/// Returns the time and the node of each event of a kind before the faults end.
fn list(report: &RunReport, kind: &str) -> Vec<(u64, u16)> {
    let events = report.trace.iter().take_while(|event| event.kind != "heal");
    let of_kind = events.filter(|event| event.kind == kind);
    of_kind.map(|event| (event.t, event.node.unwrap())).collect()
}

#[test]
fn a_group_goes_down_and_comes_back_together() {
    let schedules = [
        "every = '700ms..900ms'\nfor = '100ms..500ms'",
        "when = 'leader-elected'\nlimit = 1\nafter = '1ms..90ms'\nfor = '100ms..500ms'",
        "at = '1s'\nuntil = 'between-append-and-sync'\nlinger = '1ms..300ms'",
    ];
    for (kind, end) in [("crash", "restart"), ("pause", "resume")] {
        for schedule in schedules {
            let report = trace(7, &format!("kind = '{kind}'\ntarget = 'n3, n0 n1'\n{schedule}"));
            for events in [list(&report, kind), list(&report, end)] {
                assert!(!events.is_empty(), "{kind}, {schedule}");
                for together in events.chunks(3) {
                    let at = together[0].0;
                    assert_eq!(together, [(at, 0), (at, 1), (at, 3)], "{kind}, {schedule}");
                }
            }
        }
    }
}

#[test]
fn a_group_may_be_a_majority_but_is_skipped_whole_if_others_are_down() {
    let group = "kind = 'crash'\ntarget = 'n0 n1'\nat = '1s'\nfor = '200ms'";
    assert_eq!(trace(3, group).exposure.count(FaultClass::Crash), 2);
    let beside_another = format!("{group}\n[[fault]]\nkind = 'crash'\ntarget = 'n4'\nat = '900ms'\nfor = '500ms'");
    assert_eq!(list(&trace(5, &beside_another), "crash"), [(900_000_000, 4)]);
    let warnings = find_warnings(&read(5, &beside_another).unwrap());
    assert!(warnings[0].to_string().contains("max_down = 3"), "{warnings:?}");
}

#[test]
fn a_group_that_loses_its_data_counts_towards_the_budget() {
    let wipe = "kind = 'wipe'\nidentity = 'old'\ntarget = 'n1 n2'\nat = '1s'\nfor = '200ms'";
    let report = trace(5, wipe);
    assert_eq!(report.exposure.count(FaultClass::Wipe), 2);
    assert_eq!(Vec::from_iter(report.draw.damageable.iter().map(|node| node.0)), [1, 2]);
    let warnings = find_warnings(&read(3, wipe).unwrap());
    assert!(warnings[0].to_string().contains("only a minority"), "{warnings:?}");
}

#[test]
fn a_group_survives_being_written_down_and_replayed() {
    let scenario = read(5, "kind = 'crash'\ntarget = 'n0 n1'\nevery = '1s'\nfor = '300ms'").unwrap();
    let written = scenario.to_toml();
    assert!(written.contains("target = \"n0 n1\""), "{written}");
    assert_eq!(load_text("rack", &written, &[]), scenario);
    let capsule = Capsule::of_seed("rack", &scenario, 1, None).unwrap();
    let original = run(&scenario, 1, RunOptions::default());
    assert_eq!(capsule.run(RunOptions::default()).exposure, original.exposure);
}

#[test]
fn a_bad_group_is_refused_with_the_reason() {
    for (keys, reason) in [
        ("kind = 'crash'\ntarget = 'n0 n5'", "there may be only 5 nodes"),
        ("kind = 'crash'\ntarget = 'n0 n0'", "names n0 twice"),
        (
            "kind = 'pause'\ntarget = 'n0 leader'",
            "\"leader\" is not the name of a node",
        ),
        ("kind = 'pause'\ntarget = 'n0 n1 | n2'", "names several groups"),
        ("kind = 'crash'\ntarget = 'n0 n1'\nmax_down = 1", "takes 2 nodes down"),
        ("kind = 'isolate'\ntarget = 'n0 n1'", "split = \"n0 n1\""),
    ] {
        let error = read(5, &format!("{keys}\nat = '1s'\nfor = '1s'"))
            .unwrap_err()
            .to_string();
        assert!(error.contains(reason), "{error}");
    }
}
