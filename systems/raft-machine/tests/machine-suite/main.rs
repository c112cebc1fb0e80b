//! A correct machine passes, and each usual mistake is reported in words that lead to it.

// `claims` knows the engine by the name of its package.
extern crate squall as squall_engine;

mod encoding;
mod pool;
mod terms;

use pool::{Command, Pool, Query, system};
use raft_machine::{Request, Simulation};
use squall::Registered;
use squall::run::{RunOptions, RunReport, run};
use squall::scenario::Scenario;
use squall::verdict::{Failure, FailureKind};
use squall_test_support::claims;

fn read_scenario(system: Registered, name: &str) -> Scenario {
    let info = system.info();
    let text = info.scenario(name).unwrap().text;
    squall::scenario::parse(name, text, &[], &info.known).unwrap()
}

fn run_in(system: Registered, scenario: &str, seed: u64) -> RunReport {
    run(&read_scenario(system, scenario), seed, RunOptions::default())
}

/// Returns the failure of a system's first run, which needs no fault.
fn fail(system: Registered, signature: &str) -> Failure {
    let failure = run_in(system, "calm", 0).failure.expect("the run fails");
    assert!(failure.signature.starts_with(signature), "{failure:?}");
    failure
}

#[track_caller]
fn assert_says(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no `{part}` in: {text}");
    }
}

fn correct() -> Registered {
    system("correct", |_| Request::Query(Query::Count))
}

#[test]
fn a_machine_with_hash_maps_that_refuses_commands_passes_each_scenario() {
    for scenario in correct().info().scenarios.iter().map(|builtin| builtin.name) {
        assert_eq!(run_in(correct(), scenario, 1).failure, None, "{scenario}");
    }
}

#[test]
fn each_claimed_kind_of_fault_meets_each_other_in_the_swarm() {
    assert!(claims::assert_claimed_faults_meet(correct().info(), &[]).contains("restarts"));
}

#[test]
fn hash_maps_in_snapshots_commands_and_replies_change_no_digest() {
    for scenario in ["snapshots", "members"] {
        let [first, second] = [(); 2].map(|()| run_in(correct(), scenario, 2));
        assert_eq!(first.digest, second.digest, "{scenario}");
    }
}

#[test]
fn an_omitted_field_is_named_with_the_command_that_sets_it() {
    let system = system("omitted", |id| Request::Command(Command::RenewUnsaved(id)));
    let failure = fail(system, "snapshot-complete/differs");
    let field = "].renewals` is 1 in the live state and 0 after decoding";
    assert_says(&failure.message, &["RenewUnsaved(", "`leases[", field]);
}

#[test]
fn the_wall_clock_parts_replicas_at_the_command_that_reads_it() {
    let system = system("clock", |id| Request::Command(Command::StampWithClock(id)));
    let failure = fail(system, "replicas-agree/state");
    assert_says(
        &failure.message,
        &["StampWithClock(", "`leases[…].since`", "wall clock"],
    );
    // Otherwise it would be reported as non-determinism, and not be shrunk.
    assert_eq!(fail(system, "replicas-agree/state"), failure);
}

#[test]
fn hash_order_parts_replicas_in_a_command_or_a_query() {
    let command = system("order", |_| Request::Command(Command::EvictAny));
    let message = fail(command, "replicas-agree/state").message;
    assert_says(&message, &["EvictAny", "`leases[…]`", "HashMap"]);
    let query = system("query-order", |_| Request::Query(Query::AnyLease));
    assert_says(&fail(query, "replicas-agree/query").message, &["AnyLease", "HashMap"]);
}

#[test]
fn the_entry_is_named_even_if_the_state_is_too_large_to_compare_after_each() {
    let simulation = Simulation::<Pool>::new("large", |_, past| {
        Request::Command(match past.unique() {
            id @ 0..6 => Command::Take(id),
            100 => Command::StampWithClock(0),
            _ => Command::Pad,
        })
    });
    let failure = fail(simulation.into(), "replicas-agree/state");
    assert_says(&failure.message, &["StampWithClock(0)"]);
}

#[test]
fn a_panic_is_the_users_and_names_its_command_or_query() {
    let command = fail(system("panic", |_| Request::Command(Command::Explode)), "panic/");
    assert_eq!(command.kind, FailureKind::Panic);
    assert_says(&command.message, &["pool.rs", "boom"]);
    assert_says(&command.details, &["applying entry", "Explode"]);
    let query = fail(system("query-panic", |_| Request::Query(Query::Implode)), "panic/");
    assert_says(&query.details, &["the query Implode"]);
}

#[test]
fn a_broken_rule_breaks_its_invariant() {
    let system = system("rule", |id| Request::Command(Command::TakeUnchecked(id)));
    assert_says(
        &fail(system, "within-limit/broken").message,
        &["TakeUnchecked(", "The last commands"],
    );
}

#[test]
fn an_invariant_must_hold_of_the_new_machine() {
    let simulation = Simulation::new("stillborn", pool::draw).invariant("never", |_| false);
    assert_says(
        &fail(simulation.into(), "never/").message,
        &["before the first command"],
    );
}

#[test]
fn a_trace_has_wide_numbers_without_their_encoding() {
    let simulation = Simulation::<Pool>::new("wide", |_, _| Request::Query(Query::Echo(u128::MAX)));
    let scenario = read_scenario(simulation.into(), "calm");
    let options = RunOptions {
        trace: true,
        ..RunOptions::default()
    };
    let trace = run(&scenario, 0, options).trace;
    let lines: String = trace.iter().filter_map(|event| event.fields.line()).collect();
    let request = format!(r#""operation":{{"op":"Echo","value":"{}"}},"sequence""#, u128::MAX);
    let response = format!(r#""reply":{{"own-reply":{{"Echo":"{}"}}}},"sequence""#, u128::MAX);
    assert!(lines.contains(&request), "no {request}");
    assert!(lines.contains(&response), "no {response}");
    assert!(!lines.contains("$number"));
}

#[cfg(feature = "proptest")]
#[test]
fn requests_can_come_from_a_strategy() {
    use proptest::strategy::Strategy;
    let simulation = Simulation::<Pool>::with_strategy("strategy", |_| {
        (0..10_u64).prop_map(|id| Request::Command(Command::Take(id)))
    });
    let simulation = simulation.invariant("stays-empty", |pool| *pool == Pool::default());
    assert_says(&fail(simulation.into(), "stays-empty/").message, &["Take("]);
}
