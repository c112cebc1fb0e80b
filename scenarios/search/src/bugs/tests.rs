use super::*;
use raft_kv::find;
use squall_base::deadlines::NEVER;
use squall_run::run::RunOptions;
use squall_scenario::scenario::parse;
use std::sync::atomic::AtomicBool;

fn scenario(name: &str) -> Scenario {
    parse(name, find(name).unwrap().text, &[], &raft_kv::known()).unwrap()
}

fn measured(bugs: &[&'static PlantedBug], runs: u64, ranges: u64) -> Vec<BugReport> {
    measured_in("leader-isolation", bugs, runs, ranges)
}

/// Plans one trial of each bug, which only its number of runs limits.
fn plan<'a>(bugs: &'a [&'static PlantedBug], scenarios: &'a [Scenario], runs: u64) -> Plan<'a> {
    Plan {
        bugs,
        scenarios,
        budget: NEVER,
        blind_budget: NEVER,
        strategy: None,
        ablation: None,
        runs,
        ranges: 1,
        first_range: 0,
        blind: false,
        jobs: 1,
    }
}

fn measured_in(name: &str, bugs: &[&'static PlantedBug], runs: u64, ranges: u64) -> Vec<BugReport> {
    let scenarios = [scenario(name)];
    let plan = Plan {
        ranges,
        blind: true,
        ..plan(bugs, &scenarios, runs)
    };
    measure(&plan, &AtomicBool::new(false), |_| {})
}

fn trial(first_seed: u64, cpu_us: u64, found: Option<&str>) -> Trial {
    Trial {
        first_seed,
        runs: 1,
        events: 1,
        cpu_us,
        found: found.map(|property| Finding {
            scenario: "s".to_owned(),
            seed: first_seed,
            steered: false,
            kind: FailureKind::Safety,
            property: property.to_owned(),
            signature: property.to_owned(),
        }),
    }
}

#[test]
fn a_bug_is_found_with_and_without_the_white_box_and_a_control_is_not() {
    let bugs = ["L2", "D7"].map(|name| raft_kv::bug(name).unwrap());
    let [local_read, control] = &measured(&bugs, 3, 2)[..] else {
        panic!("a report for each bug");
    };
    assert_eq!(local_read.times_found(), 2, "{local_read:?}");
    assert_eq!(local_read.typical().unwrap().property, "read-freshness");
    assert!(local_read.is_visible() || local_read.times_found_blind() == 0);
    assert_eq!(
        (control.times_found(), control.times_found_blind()),
        (0, 0),
        "{control:?}"
    );
    assert!(matches!(control.runs(50), Some(Quantile::MoreThan(3))));
}

#[test]
fn quantiles_put_censored_trials_last_and_never_drop_them() {
    let mut report = BugReport::new(&raft_kv::info().bugs[0]);
    for (range, found) in [Some("a"), None, Some("b"), Some("b"), None].into_iter().enumerate() {
        // A censored trial may have used less time than another trial needed to find the bug.
        let cpu = if found.is_some() { 100 * range as u64 } else { 5 };
        report.add(false, trial(range as u64, cpu, found));
    }
    assert_eq!(report.times_found(), 3);
    assert_eq!(report.cpu_us(50), Some(Quantile::Exactly(300)));
    assert_eq!(report.cpu_us(90), Some(Quantile::MoreThan(5)));
    assert_eq!(report.typical().unwrap().property, "b");
    assert_eq!(report.blind_cpu_us(50), None);
}

#[test]
fn an_interrupted_measurement_gives_what_is_there() {
    let bugs = [&raft_kv::info().bugs[0]];
    let scenarios = [scenario("calm")];
    let plan = plan(&bugs, &scenarios, 1);
    let reports = measure(&plan, &AtomicBool::new(true), |_| {});
    assert!(reports[0].trials.len() <= 1);
}

#[test]
fn a_blind_trial_sees_an_outage_but_not_a_failure_to_recover_that_clients_miss() {
    let [outage, hidden] = ["R2", "L13"].map(|id| raft_kv::bug(id).unwrap());
    assert!(measured(&[outage], 5, 1)[0].is_only_an_outage());
    // The contract may see this bug first, so show separately that a run of the blind trial fails to recover.
    let blind = make_blind(&scenario("follower-reads"));
    let options = RunOptions {
        bug: Some(hidden),
        ..RunOptions::default()
    };
    let mut failures = (0..3).filter_map(|seed| squall_run::run::run(&blind, seed, options).failure);
    assert!(failures.any(|failure| failure.property == RECOVERS));
    let report = &measured_in("follower-reads", &[hidden], 3, 1)[0];
    assert_eq!(report.times_found(), 1, "{report:?}");
    assert_eq!(report.times_found_blind(), 0, "{report:?}");
}

/// Returns a rung's bug behind another gate.
fn regated(rung: &PlantedBug, after: &'static [&'static str]) -> &'static PlantedBug {
    Box::leak(Box::new(PlantedBug { after, ..*rung }))
}

#[test]
fn gated_bugs_that_share_their_runs_are_found_by_the_same_run_as_alone() {
    let rung = &raft_kv::info().ladder[0];
    let open = regated(rung, &["leader-elected", "two-leaders", "entries-truncated"]);
    let shut = regated(rung, &["leader-elected", "members-refused"]);
    let told = |report: &BugReport| (report.trials[0].runs, report.trials[0].found.clone());
    let shared = measured_in("pairwise", &[open, shut], 300, 1);
    assert!(matches!(told(&shared[0]), (2.., Some(_))), "{shared:?}");
    assert_eq!(told(&shared[0]), told(&measured_in("pairwise", &[open], 300, 1)[0]));
    assert_eq!(told(&shared[1]), (300, None));
}

#[test]
fn a_bug_of_the_ladder_changes_nothing_before_its_gate_opens() {
    let digest = |bug| {
        squall_run::run::run(
            &scenario("gusts"),
            1,
            RunOptions {
                bug,
                ..RunOptions::default()
            },
        )
        .digest
    };
    let plain = digest(None);
    for rung in raft_kv::info().ladder {
        assert_eq!(digest(Some(rung)), plain, "{}", rung.id);
    }
}

#[test]
fn a_run_that_fails_without_the_bug_too_is_told_and_does_not_find_it() {
    let text = "schema = \"squall-scenario/1\"\nname = \"wiped\"\n[cluster]\nnodes = 1\n[time]\nchaos = \"1s\"\n\
        [[fault]]\nkind = \"wipe\"\nidentity = \"old\"\ntarget = \"n0\"\nat = \"500ms\"\nfor = \"100ms\"";
    let wiped = parse("wiped", text, &[], &raft_kv::known()).unwrap();
    let bugs = [squall_run::run::registry::of(&wiped).bug("L2").unwrap()];
    let plan = plan(&bugs, std::slice::from_ref(&wiped), 3);
    let mut told = Vec::new();
    let tell = |finding: &Finding| told.push(finding.seed);
    let reports = resume(&plan, &[], &AtomicBool::new(false), |_, _, _| {}, tell);
    assert_eq!((reports[0].times_found(), reports[0].trials[0].runs), (0, 3));
    assert_eq!(told, [0]);
}
