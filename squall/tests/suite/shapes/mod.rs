//! A pass is earned, and a failure is the system's fault: sweeps of small systems that are not like Raft.

mod restarts;
mod systems;
mod turnover;
mod turns;

use crate::to_overrides;
use squall::check::Check;
use squall::run::{RunOptions, guarded};
use squall::scenario::{Scenario, find_warnings, parse};
use squall::system::Info;
use squall_engine::internal::account;
use squall_engine::internal::tally::Tally;
use squall_search::sweep::{Seeds, Sweep, SweepReport};
use std::sync::atomic::AtomicBool;
use systems::Kind;

const CORRECT: [Kind; 5] = [Kind::Cache, Kind::Single, Kind::Quorum, Kind::Gossip, Kind::SlowGossip];
const HEAD: &str = "schema = \"squall-scenario/1\"\nname = \"mine\"\n";

fn register(kind: Kind) -> &'static Info {
    // The first system is the default of all tests in this program.
    raft_kv::known();
    squall::register(kind)
}

fn load(kind: Kind, name: &str, set: &[(&str, &str)]) -> Scenario {
    let info = register(kind);
    let set = to_overrides(set);
    parse(name, info.scenario(name).unwrap().text, &set, &info.known).unwrap()
}

fn plan(scenarios: &[Scenario], count: u64) -> Sweep<'_> {
    Sweep {
        scenarios,
        seeds: Seeds::Range { first: 0, count },
        bug: None,
        jobs: 1,
        time: None,
        max_fail: 1,
        verify_every: 0,
        isolation: None,
    }
}

fn carry_out(plan: &Sweep<'_>) -> SweepReport {
    squall_search::sweep::sweep(plan, &AtomicBool::new(false), &mut ())
}

fn sweep(scenario: Scenario, seeds: u64) -> SweepReport {
    carry_out(&plan(&[scenario], seeds))
}

fn signatures(report: &SweepReport) -> Vec<&str> {
    report.groups.iter().map(|group| &*group.failure.signature).collect()
}

fn pass_default_runs(runs: u64) {
    for kind in CORRECT {
        let all = register(kind).scenarios.iter();
        let all: Vec<Scenario> = all.map(|builtin| load(kind, builtin.name, &[])).collect();
        for scenario in &all {
            assert_eq!(find_warnings(scenario), [], "{kind:?} {}", scenario.name);
        }
        assert_eq!(
            carry_out(&plan(&all, runs.div_ceil(all.len() as u64))).groups,
            [],
            "{kind:?}"
        );
        assert_eq!(sweep(load(kind, "swarm", &[]), runs / 2).groups, [], "{kind:?}");
    }
}

#[test]
fn correct_systems_of_unusual_shape_pass_their_default_scenarios() {
    pass_default_runs(10);
}

#[test]
fn each_claimed_kind_of_fault_meets_each_other_in_the_swarm() {
    for (kind, has_restarts) in [(Kind::Gossip, true), (Kind::Recovers, true), (Kind::Quorum, false)] {
        let claimed = crate::claims::assert_claimed_faults_meet(register(kind), &[]);
        assert_eq!(claimed.contains("restarts"), has_restarts, "{kind:?}");
    }
}

#[test]
fn only_a_system_that_claims_progress_is_held_to_it() {
    assert!(register(Kind::Cache).scenario("healed-majority").is_err());
    let scenario = load(Kind::Quorum, "healed-majority", &[]);
    assert!(squall_run::run::runs_by_default(&scenario));
    let report = sweep(scenario, 5);
    assert_eq!(report.groups, []);
    let count = account::ProgressCount::of(&report.scenarios[0].activity).unwrap();
    assert_eq!((count.demanded, count.tested), (5, 5));
}

#[test]
#[ignore = "takes minutes; `make shapes` runs it"]
fn correct_systems_of_unusual_shape_pass_a_thousand_runs() {
    pass_default_runs(1_000);
}

#[test]
fn faults_that_hit_nothing_are_named_and_only_demanded_by_who_asks_for_them() {
    let short = ("time.chaos", "3s");
    let report = sweep(load(Kind::Gossip, "crashes", &[short]), 100);
    assert_eq!(report.groups, []);
    let unapplied = account::list_unapplied_faults(&report.scenarios[0]);
    assert!(unapplied.contains(&"lost writes") && !unapplied.contains(&"restarts"));

    let asked = load(Kind::Gossip, "crashes", &[short, ("expect.fired", "[\"lost-write\"]")]);
    assert_eq!(signatures(&sweep(asked, 100)), ["fault-never-fired/lost-write"]);
}

#[test]
fn requests_count_as_duplicated_only_if_one_was() {
    for (links, is_applied) in [("connections", false), ("datagrams", true)] {
        let report = sweep(load(Kind::Quorum, "bad-network", &[("network.clients", links)]), 1);
        let unapplied = account::list_unapplied_faults(&report.scenarios[0]);
        assert!(!unapplied.contains(&"duplicated messages"));
        assert_eq!(unapplied.contains(&"duplicated requests"), !is_applied);
    }
}

#[test]
fn a_scenario_beyond_the_shape_gets_warnings() {
    let text = format!("{HEAD}[cluster]\nnodes = 4\n[[fault]]\nkind = \"crash\"\nat = \"1s\"\nfor = \"1s\"");
    let warnings = find_warnings(&parse("mine", &text, &[], &register(Kind::Quorum).known).unwrap());
    let paths: Vec<&str> = warnings.iter().map(|warning| &*warning.path).collect();
    assert_eq!(paths, ["fault.0.kind", "cluster.nodes"]);
}

#[test]
fn a_failure_for_want_of_a_declaration_says_what_to_declare() {
    let alone = load(
        Kind::Undeclared,
        "calm",
        &[("cluster.nodes", "1"), ("workload.clients", "1")],
    );
    let report = sweep(alone.clone(), 1);
    let failure = &report.groups[0].failure;
    assert!(failure.message.contains("with 1 node and no fault"), "{failure:?}");
    let size = account::describe_size(&failure.signature, &alone, &report.scenarios).unwrap();
    assert!(size.contains("only with 1 node") && size.contains("`shape`"), "{size}");

    let report = sweep(load(Kind::Undeclared, "power-loss", &[]), 3);
    assert!(report.groups[0].failure.message.contains("volatile()"));
}

#[test]
fn a_failure_at_one_size_says_so_and_one_at_any_size_does_not() {
    for (kind, expected) in [(Kind::WrongAtFour, true), (Kind::DropsEmptyValues, false)] {
        let set = [
            ("time.chaos", "1s"),
            ("workload.edge_values", "50%"),
            ("workload.mix", "{ read = 1, write = 1 }"),
        ];
        let calm = [load(kind, "calm", &set)];
        let report = carry_out(&Sweep {
            max_fail: 0,
            ..plan(&calm, 30)
        });
        let size = account::describe_size(signatures(&report)[0], &calm[0], &report.scenarios);
        assert_eq!(size.is_some(), expected, "{size:?}");
        assert!(size.is_none_or(|size| size.contains("only with 4 nodes")));
    }
}

#[test]
fn an_operation_that_never_succeeds_is_no_pass_unless_chance_explains_it() {
    assert_eq!(
        signatures(&sweep(load(Kind::RefusesCas, "calm", &[]), 3)),
        ["not-exercised/cas"]
    );

    // The clients are still in their first pause when this ends.
    let brief = load(
        Kind::Cache,
        "calm",
        &[("time.chaos", "100ms"), ("workload.think", "200ms")],
    );
    assert_eq!(sweep(brief.clone(), 5).groups, []);
    assert_eq!(
        signatures(&sweep(brief, 50)),
        ["not-exercised/append", "not-exercised/cas"]
    );
}

#[test]
fn a_compare_and_set_that_only_ever_finds_another_value_has_not_succeeded() {
    let report = sweep(
        load(Kind::RefusesToSwap, "calm", &[("workload.edge_values", "20%")]),
        100,
    );
    assert_eq!(signatures(&report), ["not-exercised/cas"]);
}

#[test]
fn a_scenario_that_never_ran_is_no_pass() {
    let both = [load(Kind::Cache, "calm", &[]), load(Kind::Cache, "pauses", &[])];
    let report = carry_out(&Sweep {
        time: Some(std::time::Duration::ZERO),
        ..plan(&both, 1)
    });
    assert_eq!(signatures(&report), ["not-exercised/scenarios"]);

    let tallies = [
        Tally {
            runs: 1,
            ..Tally::default()
        },
        Tally::default(),
    ];
    let omission = account::find_unrun_scenarios(&both, &tallies).unwrap();
    assert!(
        omission
            .failure
            .message
            .starts_with("1 of 2 scenarios never ran: pauses.")
    );
}

#[test]
fn a_property_test_keeps_the_same_account() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mine.toml"), HEAD).unwrap();
    for (kind, expected) in [
        (Kind::Cache, "Ok(\"1 run"),
        (Kind::RefusesCas, "Err(\"inconclusive: not-exercised/cas"),
    ] {
        register(kind);
        let check = Check::new(kind, folder.path().to_str().unwrap(), "mine.toml");
        assert!(check.conclude().is_err(), "nothing has run");
        check.seed(0).unwrap();
        let concluded = format!("{:?}", check.conclude());
        assert!(concluded.starts_with(expected), "{concluded}");
    }
}

#[test]
fn a_property_test_names_what_it_tried_too_seldom() {
    let folder = tempfile::tempdir().unwrap();
    let brief = "[time]\nchaos = \"100ms\"\n[workload]\nthink = \"200ms\"\n";
    std::fs::write(folder.path().join("mine.toml"), format!("{HEAD}{brief}")).unwrap();
    register(Kind::Cache);
    let check = Check::new(Kind::Cache, folder.path().to_str().unwrap(), "mine.toml");
    check.seed(0).unwrap();
    let line = check.conclude().unwrap();
    assert!(
        line.contains("unchecked: cas") && !line.contains("unchecked: read"),
        "{line}"
    );
}

#[test]
fn the_swarm_has_late_requests_and_empty_values_and_their_capsules_replay() {
    for (kind, key) in [
        (Kind::RepeatsOldRequests, "workload.late_requests"),
        (Kind::DropsEmptyValues, "workload.edge_values"),
    ] {
        let swarm = load(kind, "swarm", &[]);
        let report = sweep(swarm.clone(), 100);
        assert_eq!(signatures(&report), ["linearizable/kv"], "{kind:?}");
        let seed = report.groups[0].seed.unwrap();
        let capsule = squall_engine::internal::capsule::Capsule::of_seed("swarm", &swarm, seed, None).unwrap();
        assert_eq!(capsule.signature(), Some("linearizable/kv"));
        assert_eq!(
            guarded(&load(kind, "swarm", &[(key, "0%")]), seed, RunOptions::default()).failure,
            None
        );
    }
}
