//! Tests that a scripted event happens once and at its time, or that the run says why it did not.

use super::assumptions::{list_warned_keys, load, write};
use crate::{read_again, with_trace};
use squall::run::RunReport;
use squall::scenario::Scenario;
use squall_engine::internal::capsule::Capsule;
use squall_engine::internal::expectation::{Goal, due};
use squall_run::run::RunRequest;
use std::sync::Arc;

fn run_traced(scenario: &Scenario, seed: u64) -> (RunReport, Vec<String>) {
    let (report, deviations) = RunRequest::new(scenario, seed, with_trace()).execute_with_deviations();
    assert_eq!(report.failure, None);
    (report, deviations.iter().map(ToString::to_string).collect())
}

fn list_leaders(report: &RunReport) -> Vec<u16> {
    let elected = report
        .trace
        .iter()
        .filter(|event| event.fields.get("role").is_some_and(|role| role == "leader"));
    elected.filter_map(|event| event.node).collect()
}

fn script(sections: &str) -> Scenario {
    write(
        "raft-kv",
        &format!("[time]\nchaos = \"3s\"\n[workload]\nclients = 1\n{sections}"),
        &[],
    )
}

#[test]
fn a_transfer_to_the_leader_is_done_and_does_not_fire_later() {
    let (report, said) = run_traced(&load("transfer-to-leader", &[]), 1);
    assert_eq!(list_leaders(&report), [1, 2]);
    assert_eq!(
        said,
        ["`operator.0` (transfer to n1 at 1s) had nothing to do: its target already led"]
    );
}

#[test]
fn a_capsule_without_that_decision_goes_on_retrying() {
    let mut capsule = Capsule::of_seed("mine", &load("transfer-to-leader", &[]), 1, None).unwrap();
    let options = with_trace();
    assert_eq!(list_leaders(&capsule.run(options)), [1, 2]);
    Arc::make_mut(&mut capsule.run_plan.decisions)
        .retain(|subject, _, _| subject.topic != simulator::Topic::RetryPolicy);
    assert_eq!(list_leaders(&capsule.run(options)), [1, 2, 1]);
}

#[test]
fn a_command_that_comes_late_or_never_is_reported() {
    let spare = "[cluster]\nspares = 1\n[[operator]]\nat = \"1s\"\ntransfer = \"n3\"\n";
    let (_, said) = run_traced(&script(spare), 1);
    assert!(
        said.len() == 1 && said[0].contains("was not confirmed by 3s") && said[0].contains("refused"),
        "{said:?}"
    );
    let (_, said) = run_traced(&script(&format!("{spare}[[operator]]\nat = \"2s\"\nadd = \"n3\"\n")), 1);
    assert!(
        said.len() == 1 && said[0].contains("was confirmed only at 2."),
        "{said:?}"
    );
    let register = write(
        "abd-register",
        "[time]\nchaos = \"1s\"\n[[operator]]\nat = \"0ms\"\nremove = \"n0\"",
        &[],
    );
    assert!(run_traced(&register, 1).1[0].ends_with("the system has no such command"));
}

#[test]
fn a_crash_beyond_max_down_is_warned_of_and_reported() {
    let scenario = load("two-of-three", &[]);
    assert_eq!(list_warned_keys(&scenario), ["fault.1.at"]);
    let (_, said) = run_traced(&scenario, 1);
    assert!(
        said.len() == 1 && said[0].starts_with("`fault.1` (crash at 1.2s) was skipped: `max_down`"),
        "{said:?}"
    );
    let allowed = load("two-of-three", &[("fault.1.max_down", "2")]);
    let (report, said) = run_traced(&allowed, 1);
    assert_eq!((list_warned_keys(&allowed), said), (vec![], vec![]));
    assert_eq!(report.exposure.count(simulator::FaultClass::Crash), 2);
}

#[test]
fn a_pause_of_a_paused_node_is_warned_of_and_reported() {
    let pause = |at| format!("[[fault]]\nkind = \"pause\"\ntarget = \"n0\"\nat = \"{at}\"\nfor = \"1s\"\n");
    let scenario = script(&(pause("500ms") + &pause("1s")));
    assert_eq!(list_warned_keys(&scenario), ["fault.1.at"]);
    assert_eq!(
        run_traced(&scenario, 1).1,
        ["`fault.1` (pause at 1s) was skipped: its node was already paused, or down"]
    );
    let apart = script(&(pause("500ms") + &pause("1600ms")));
    assert_eq!((list_warned_keys(&apart), run_traced(&apart, 1).1), (vec![], vec![]));
}

#[test]
fn the_end_of_a_drift_leaves_the_one_that_it_overlaps() {
    let drift = "[[fault]]\nkind = \"clock-drift\"\ntarget = \"n0\"\ndrift = \"10%\"\n";
    for end in ["for = \"100ms\"", "until = \"leader-elected\""] {
        let scenario = script(&format!(
            "{drift}at = \"1ms\"\nfor = \"2s\"\n{drift}at = \"2ms\"\n{end}\n"
        ));
        let (report, _) = run_traced(&scenario, 1);
        let changes = report.trace.iter().filter(|event| event.kind == "clock");
        let rates: Vec<(u64, String)> = changes
            .map(|event| (event.t, event.fields["ppm"].to_string()))
            .collect();
        assert_eq!(rates.len(), 4, "{rates:?}");
        assert_eq!(
            (&rates[2].1, &rates[3]),
            (&rates[0].1, &(2_001_000_000, "0".to_owned()))
        );
        assert_eq!(squall_generators::alarms::compare_capsule(&scenario, 1), None);
    }
}

#[test]
fn what_an_overridden_fault_phase_leaves_out_never_fires_and_is_no_goal() {
    let crash = |at| format!("[[fault]]\nkind = \"crash\"\nat = \"{at}\"\nfor = \"10ms\"\n");
    let sections = format!(
        "[[operator]]\nat = \"2s\"\ncampaign = \"n0\"\n{}{}",
        crash("1s"),
        crash("500ms")
    );
    let scenario = write("raft-kv", &sections, &[("time.chaos", "1s")]);
    assert_eq!(list_warned_keys(&scenario), ["fault.0.at", "operator.0.at"]);
    assert_eq!(
        run_traced(&scenario, 1).0.exposure.count(simulator::FaultClass::Crash),
        1
    );
    assert_eq!(
        due(&scenario).iter().map(|goal| goal.what).collect::<Vec<_>>(),
        [Goal::Fault(1)]
    );
    // Journals, traces and capsules hold the scenario as text, without the overrides.
    assert_eq!(read_again(&scenario), scenario);
}

#[test]
fn a_fault_that_is_left_undone_is_reported() {
    let clog = |at, lasts| format!("[[fault]]\nkind = \"clog\"\ntarget = \"n1\"\nat = \"{at}\"\nfor = \"{lasts}\"\n");
    for (sections, said) in [
        (
            "[[fault]]\nkind = \"rolling-restart\"\nat = \"2900ms\"\nfor = \"300ms\"".to_owned(),
            "`fault.0` (rolling-restart at 2.9s) had reached 1 of the 3 nodes",
        ),
        (
            "[[fault]]\nkind = \"crash-at-disk\"\nat = \"2900ms\"\nfor = \"1s\"\nwithin = 100000".to_owned(),
            "`fault.0` (crash-at-disk at 2.9s) never fired",
        ),
        (
            clog("500ms", "1s") + &clog("600ms", "100ms"),
            "`fault.1` (clog at 600ms) met no message",
        ),
    ] {
        let (_, deviations) = run_traced(&script(&sections), 1);
        assert!(
            matches!(&deviations[..], [only] if only.starts_with(said)),
            "{deviations:?}"
        );
    }
}
