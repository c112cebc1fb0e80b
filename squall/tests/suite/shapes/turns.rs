//! Faults that take turns, and updates that form chains.

use super::systems::Kind;
use super::{HEAD, register, signatures, sweep};
use squall::prelude::Operation;
use squall::run::{RunOptions, guarded};
use squall::scenario::{Scenario, parse};
use squall::simulator::FaultAction;
use squall_run::run_plan::RunPlan;

fn write(kind: Kind, text: &str) -> Scenario {
    parse("mine", &format!("{HEAD}{text}"), &[], &register(kind).known).unwrap()
}

pub(super) fn find_plan(scenario: &Scenario, seed: u64) -> RunPlan {
    let options = RunOptions {
        run_plan: true,
        ..RunOptions::default()
    };
    RunPlan::clone(&guarded(scenario, seed, options).run_plan.unwrap())
}

/// Returns what happens to the links of five nodes, of which n0 leads after about two seconds, and when in ms.
fn list_changes(faults: &[&str]) -> Vec<(u64, &'static str)> {
    let mut text = "[cluster]\nnodes = 5\n[time]\nchaos = \"9s\"\n[network]\ninfer_leader = true\n".to_owned();
    for keys in faults {
        text += &format!("[[fault]]\n{}\n", keys.replace("; ", "\n"));
    }
    let plan = find_plan(&write(Kind::Elects, &text), 0);
    let changes = plan.faults.iter().map(|fault| {
        let name = match fault.action {
            FaultAction::Isolate { .. } => "isolate",
            FaultAction::Cut { .. } => "cut",
            FaultAction::Mend { .. } => "mend",
            FaultAction::HoldAround { .. } => "clog",
            FaultAction::Release { .. } => "release",
            _ => panic!("{fault:?}"),
        };
        (fault.at.0 / 1_000_000, name)
    });
    changes.collect()
}

#[test]
fn a_timed_fault_is_skipped_during_the_turn_of_another() {
    let changes = list_changes(&[
        "kind = 'partition'; split = 'ring'; at = '1s'; for = '3s'; exclusive = true",
        "kind = 'clog'; every = '2500ms'; for = '1s'; exclusive = true",
        "kind = 'isolate'; at = '2s'; for = '1s'",
    ]);
    // A ring is several cuts, which do not displace each other.
    let mut expected = vec![(1_000, "cut"); 3];
    expected.extend([(2_000, "isolate"), (3_000, "mend")]);
    expected.extend([(4_000, "mend"); 3]);
    expected.extend([(5_000, "clog"), (6_000, "release"), (7_500, "clog"), (8_500, "release")]);
    assert_eq!(changes, expected);
}

#[test]
fn a_fault_may_begin_as_another_ends_whatever_their_order_in_the_file() {
    let first = "kind = 'isolate'; at = '1s'; for = '1s'; exclusive = true";
    let second = "kind = 'clog'; at = '2s'; for = '1s'; exclusive = true";
    for faults in [[first, second], [second, first]] {
        let mut changes = list_changes(&faults);
        changes.sort_unstable();
        assert_eq!(
            changes,
            [(1_000, "isolate"), (2_000, "clog"), (2_000, "mend"), (3_000, "release")]
        );
    }
}

#[test]
fn a_fault_that_never_gets_its_turn_is_reported_with_the_reason() {
    let fault = "[[fault]]\nkind = 'isolate'\nat = '1s'\nfor = '1s'\nexclusive = true\nfires = '50%'\n";
    let report = sweep(
        write(Kind::Gossip, &format!("[time]\nchaos = '3s'\n{fault}{fault}")),
        30,
    );
    assert_eq!(signatures(&report), ["fault-never-fired/fault-1-isolate"]);
    assert!(report.groups[0].failure.message.contains("`exclusive`"));
}

#[test]
fn a_cue_sets_off_one_fault_which_ends_the_one_before() {
    let changes = list_changes(&[
        "kind = 'clog'; target = 'n4'; at = '1s'; for = '7s'; exclusive = true",
        "kind = 'isolate'; target = 'n3'; when = 'leader:new'; limit = 1; after = '1s'; for = '1s'; exclusive = true",
        "kind = 'partition'; when = 'leader:new'; limit = 1; for = '1s'; exclusive = true",
    ]);
    let at = changes[1].0;
    let expected = [(1_000, "clog"), (at, "isolate"), (at, "release"), (at + 1_000, "mend")];
    assert_eq!(changes[..4], expected);
    assert!((3_000..4_000).contains(&at), "{at}");
}

#[test]
fn a_fault_that_waits_for_its_delay_holds_off_timed_ones_and_gives_way_to_a_later_cue() {
    let changes = list_changes(&[
        "kind = 'partition'; when = 'sent:any'; limit = 1; after = '6s'; for = '100ms'; exclusive = true",
        "kind = 'clog'; at = '2100ms'; for = '100ms'; exclusive = true",
        "kind = 'isolate'; target = 'n3'; when = 'leader:new'; limit = 1; for = '1s'; exclusive = true",
    ]);
    let names: Vec<&str> = changes.iter().map(|(_, name)| *name).collect();
    assert_eq!(names, ["isolate", "mend"], "{changes:?}");
}

#[test]
fn a_fault_in_force_ignores_its_cue_on_the_same_node() {
    // n0 goes on sending heartbeats, and its clog would otherwise begin anew at each.
    let changes = list_changes(&[
        "kind = 'clog'; side = 'out'; target = 'observed'; when = 'sent:any'; limit = 2; for = '1s'; exclusive = true",
    ]);
    // The second clog is that of n1, whose timeout is 300 ms longer.
    let clogs: Vec<u64> = changes.iter().filter(|it| it.1 == "clog").map(|it| it.0).collect();
    assert_eq!(clogs[..2], [2_000, 2_300]);
}

#[test]
fn only_faults_of_links_take_turns() {
    let text = format!("{HEAD}[[fault]]\nkind = 'crash'\nat = '1s'\nfor = '1s'\nexclusive = true");
    let error = parse("mine", &text, &[], &register(Kind::Gossip).known).unwrap_err();
    assert!(error.to_string().contains("partition"), "{error}");
}

#[test]
fn chained_updates_build_on_those_of_other_clients() {
    let workload = "[workload]\nclients = 4\nkeys = 1\nmix = { read = 1, write = 8, cas = 1 }\nchained = true";
    let scenario = write(
        Kind::Single,
        &format!("[cluster]\nnodes = 1\n[time]\nchaos = '2s'\n{workload}"),
    );
    let plan = find_plan(&scenario, 0);
    let (mut writes, mut own, mut others) = (0, 0, 0);
    for (client, tasks) in plan.clients.iter().enumerate() {
        for task in &tasks.tasks {
            match &task.operation {
                Operation::Write { .. } => writes += 1,
                Operation::Cas { from, .. } if from.starts_with(&format!("c{client}.")) => own += 1,
                Operation::Cas { .. } => others += 1,
                _ => {}
            }
        }
    }
    assert!((1..=4).contains(&writes) && others > 2 * own, "{writes} {own} {others}");
    assert_eq!(signatures(&sweep(scenario, 5)), [""; 0]);
}
