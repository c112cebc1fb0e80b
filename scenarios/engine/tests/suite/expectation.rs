//! How `[expect]` judges a run and the coverage of a sweep.

use crate::{load_body, load_builtin};
use squall_engine::internal::expectation::*;
use squall_engine::internal::tally::Tally;
use squall_engine::scenario::Scenario;
use squall_engine::situations::Situation;
use squall_engine::verdict::{Failure, FailureKind};

fn scenario(overrides: &[(&str, &str)]) -> Scenario {
    load_builtin("calm", overrides)
}

fn failure(kind: FailureKind) -> Option<Failure> {
    Some(Failure::new(kind, "p", "q", String::new()))
}

#[test]
fn a_run_that_ends_as_expected_passes_and_one_that_passes_then_does_not() {
    let expects = scenario(&[("expect.verdict", "safety-violation")]);
    assert_eq!(judged(&expects, failure(FailureKind::Safety)), None);
    assert_eq!(
        judged(&expects, None).unwrap().signature,
        "expectation/no-safety-violation"
    );
    assert_eq!(
        judged(&expects, failure(FailureKind::Panic)),
        failure(FailureKind::Panic)
    );
    assert_eq!(
        judged(&scenario(&[]), failure(FailureKind::Safety)),
        failure(FailureKind::Safety)
    );
    assert_eq!(judged(&scenario(&[]), None), None);
}

fn tally(runs: u64) -> Tally {
    Tally {
        runs,
        ..Tally::default()
    }
}

/// A tally that also says in how many of its runs each fault had an effect.
fn with_effects(runs: u64, runs_with_effect: Vec<u64>) -> Tally {
    Tally {
        runs_with_effect,
        ..tally(runs)
    }
}

fn signatures(found: &Coverage) -> Vec<&str> {
    found
        .findings
        .iter()
        .map(|finding| finding.signature.as_str())
        .collect()
}

fn thin(found: &Coverage) -> Vec<(&str, u64)> {
    found
        .thin
        .iter()
        .map(|thin| (thin.what.as_str(), thin.enough))
        .collect()
}

const REACH: &str = "[{ name = \"two-leaders\", rate = \"1/2\" }, \"election-lost\"]";

#[test]
fn a_situation_that_stays_away_is_a_finding_after_so_many_runs_as_its_rate_asks_for() {
    let expects = scenario(&[("expect.reach", REACH)]);
    let few = coverage(&expects, &tally(19));
    assert_eq!(
        (signatures(&few), thin(&few)),
        (vec![], vec![("two-leaders", 20), ("election-lost", 90)])
    );
    let some = coverage(&expects, &tally(20));
    assert_eq!(
        (signatures(&some), thin(&some)),
        (vec!["situation-never-reached/two-leaders"], vec![("election-lost", 90)])
    );
    let mut reached = tally(90);
    reached.situations.reached(Situation::TwoLeaders, 1);
    assert_eq!(
        signatures(&coverage(&expects, &reached)),
        ["situation-never-reached/election-lost"]
    );
    reached.situations.reached(Situation::ElectionLost, 1);
    assert_eq!(signatures(&coverage(&expects, &reached)), [""; 0]);
}

#[test]
fn what_is_switched_on_is_due_without_being_named() {
    let lossy = scenario(&[("network.loss", "2%")]);
    let found = coverage(&lossy, &tally(20));
    assert_eq!(signatures(&found), ["fault-never-fired/loss"], "{found:?}");
    assert_eq!(coverage(&scenario(&[]), &tally(1_000)).findings, []);
}

#[test]
fn each_fault_is_due_for_itself() {
    let text = "[[fault]]\nkind = \"crash\"\nevery = \"1s\"\nfor = \"1s\"\n\
                    [[fault]]\nkind = \"crash\"\nwhen = \"leader-elected\"\nfor = \"1s\"\nfires = \"1/2\"\n";
    let two = load_body("two", text);
    let one_strikes = with_effects(20, vec![20, 0]);
    assert_eq!(
        signatures(&coverage(&two, &one_strikes)),
        ["fault-never-fired/fault-1-crash"]
    );
    let both = with_effects(20, vec![20, 1]);
    assert_eq!(signatures(&coverage(&two, &both)), [""; 0]);
}

#[test]
fn a_link_that_hardly_loses_anything_may_lose_nothing() {
    let impaired = |loss: &str| {
        let text = format!("[[fault]]\nkind = \"impair\"\nevery = \"1s\"\nfor = \"1s\"\nloss = \"{loss}\"\n");
        let silent = with_effects(50, vec![0]);
        let found = coverage(&load_body("one", &text), &silent);
        signatures(&found).into_iter().map(str::to_owned).collect::<Vec<_>>()
    };
    assert_eq!(impaired("50%"), ["fault-never-fired/fault-0-impair"]);
    assert_eq!(impaired("0.1%"), [""; 0]);
}

#[test]
fn what_can_have_no_effect_is_a_finding_after_a_single_run() {
    let expects = scenario(&[("expect.fired", "[\"pause\"]"), ("disk.torn", "10%")]);
    let found = coverage(&expects, &tally(1));
    assert_eq!(
        (signatures(&found), thin(&found)),
        (vec!["fault-never-fired/torn-write", "fault-never-fired/pause"], vec![])
    );
    assert_eq!(coverage(&expects, &tally(0)).findings, [], "nothing was run");
}
