//! Triggered faults fire when their situation is reached, up to their limit, and appear in the trace like planned ones.

use crate::{load_text, traced};
use raft_kv::find;
use simulator::{FaultAction, FaultClass};
use squall::run::{RunOptions, RunReport};
use squall::scenario::Scenario;
use squall::situations::Situation;
use squall_engine::internal::capsule::Capsule;

/// `calm` with one fault and these settings.
fn with(fault: &str, settings: &[(&str, &str)]) -> Scenario {
    let text = format!("{}\n[[fault]]\n{fault}\n", find("calm").unwrap().text);
    load_text("calm", &text, &[settings, &[("time.chaos", "3s")]].concat())
}

/// A run of `calm` with one fault.
fn under(fault: &str, seed: u64) -> RunReport {
    passes(&with(fault, &[]), seed)
}

fn passes(scenario: &Scenario, seed: u64) -> RunReport {
    let report = traced(scenario, seed);
    assert_eq!(report.failure, None);
    report
}

const CRASH: &str =
    "kind = \"crash\"\nwhen = \"leader-has-uncommitted-tail\"\ntarget = \"observed\"\nfor = \"300ms\"\n";

/// True times of the trace's events of this kind.
fn times(report: &RunReport, kind: &str) -> Vec<u64> {
    let of_kind = report.trace.iter().filter(|event| event.kind == kind);
    of_kind.map(|event| event.t).collect()
}

#[test]
fn a_leader_crashes_when_it_has_an_uncommitted_tail_and_as_often_as_the_limit_says() {
    for limit in [1, 3] {
        let report = under(&format!("{CRASH}limit = {limit}"), 7);
        assert_eq!(report.exposure.count(FaultClass::Crash), limit);
        assert_eq!(report.situations.count(Situation::LeaderCrashedWithTail), limit);
        assert_eq!(times(&report, "trigger"), times(&report, "crash"), "at once");
    }
}

#[test]
fn a_trigger_can_wait_and_can_leave_out() {
    let first = |keys: &str| times(&under(&format!("{CRASH}limit = 1\n{keys}"), 7), "crash")[0];
    assert_eq!(first("after = \"100ms\""), first("") + 100_000_000);
    let never = under(&format!("{CRASH}probability = \"1ppm\""), 7);
    assert_eq!(never.exposure.count(FaultClass::Crash), 0);
    assert!(never.situations.count(Situation::TailUncommitted) > 10);
    let without = under("kind = \"crash\"\nat = \"2999ms\"\nfor = \"1s\"", 7);
    assert!(without.situations.count(Situation::TailUncommitted) > 10);
}

#[test]
fn a_cut_that_a_situation_brought_about_is_mended() {
    let report = under(
        "kind = \"partition\"\nwhen = \"vote-granted\"\nfor = \"200ms\"\nlimit = 2",
        3,
    );
    let (cut, mended) = (times(&report, "cut"), times(&report, "mend"));
    assert!(!cut.is_empty());
    let later: Vec<u64> = cut.iter().map(|at| at + 200_000_000).collect();
    assert_eq!(mended, later);
}

#[test]
fn a_triggered_run_is_a_function_of_its_seed() {
    let digest = |seed| under(&format!("{CRASH}probability = \"20%\"\nafter = \"0ms..50ms\""), seed).digest;
    assert_eq!(digest(5), digest(5));
    assert_ne!(digest(5), digest(6));
}

/// Three nodes, so that two can elect a new leader when the third is gone.
const THREE: &[(&str, &str)] = &[("cluster.nodes", "3")];

/// Elections after this time, in the trace of `report`.
fn elected_after(report: &RunReport, time: u64) -> Vec<u64> {
    let leads = |field: Option<&serde_json::Value>| field.is_some_and(|role| role == "leader");
    let elected = report
        .trace
        .iter()
        .filter(|event| event.kind == "role" && leads(event.fields.get("role")));
    elected.map(|event| event.t).filter(|at| *at > time).collect()
}

#[test]
fn a_fault_lasts_until_a_situation_is_reached() {
    const SECOND: u64 = 1_000_000_000;
    for (fault, begins, ends) in [
        ("kind = \"isolate\"", "cut", "mend"),
        ("kind = \"crash\"", "crash", "restart"),
        ("kind = \"pause\"", "pause", "resume"),
        ("kind = \"impair\"\nloss = \"100%\"", "impair-links", "restore"),
    ] {
        let fault = format!("{fault}\ntarget = \"leader\"\nat = \"1s\"\nuntil = \"leader-elected\"");
        let report = passes(&with(&fault, THREE), 7);
        let elected = elected_after(&report, SECOND)[0];
        assert_eq!(times(&report, begins), [SECOND], "{fault}");
        assert_eq!(times(&report, ends), [elected], "{fault}");
        assert_eq!(report.exposure.skipped(), 0, "{fault}");
    }
}

#[test]
fn a_fault_whose_time_is_over_or_whose_situation_never_comes_ends_all_the_same() {
    let isolate = "kind = \"isolate\"\ntarget = \"leader\"\nat = \"1s\"\nuntil = \"leader-elected\"\nfor = \"1ms\"";
    let under = |fault: &str| passes(&with(fault, THREE), 7);
    assert_eq!(times(&under(isolate), "mend"), [1_001_000_000]);
    let stall = "kind = \"disk-stall\"\ntarget = \"leader\"\nat = \"1s\"\nuntil = \"snapshot-installed\"";
    let report = under(stall);
    assert_eq!(times(&report, "disk-mended"), [0; 0], "the end of all faults ended it");
    assert!(report.exposure.count(FaultClass::DiskStall) > 0);
    let stall = stall.replace("snapshot-installed", "committed-before-own-sync");
    assert_eq!(times(&under(&stall), "disk-mended").len(), 1);
}

#[test]
fn a_capsule_says_when_a_fault_ended_that_lasted_until_a_situation() {
    for (fault, until, ends) in [
        ("isolate", "leader-elected", "mend"),
        ("crash", "leader-elected", "restart"),
        ("disk-stall", "committed-before-own-sync", "disk-mended"),
        ("clock-freeze", "between-append-and-sync", "clock"),
    ] {
        let fault = format!("kind = \"{fault}\"\ntarget = \"leader\"\nat = \"1s\"\nuntil = \"{until}\"");
        let scenario = with(&fault, THREE);
        let report = passes(&scenario, 7);
        let ended = *times(&report, ends).last().expect("it ended before the others did");
        let capsule = Capsule::of_seed("calm", &scenario, 7, None).unwrap_or_else(|error| panic!("{error}"));
        let faults = &capsule.run_plan.faults;
        assert_eq!(faults.len(), 2, "{faults:?}");
        assert_eq!((faults[0].at.0, faults[1].at.0), (1_000_000_000, ended), "{faults:?}");
        assert!(faults[1].action.describe().is_end && faults[1].action != FaultAction::Heal);
        let again = capsule.run(RunOptions::default());
        assert_eq!(again.digest.to_string(), capsule.outcome.digest);
        assert_eq!(again.end, report.end, "{fault}");
    }
}
