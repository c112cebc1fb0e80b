//! Tests the fast methods against the general search, through the public API, on histories that are too long for brute
//! force.

use crate::support::checks::{checked, within_steps};
use crate::support::long::{self, Shape};
use crate::support::oracle::{self, Values};
use crate::support::same::Opaque;
use checker::history::History;
use checker::internal::linearizability::check_history;
use checker::internal::models::{Visitor, visit};
use checker::linearizability::{Method, Options, Report, Verdict, check};
use checker::models::Model;

/// Histories of each model and shape in the test suite.
const SLICE: u64 = 6;

const MODELS: [(&str, &[Method]); 11] = [
    ("register", &[Method::Zones, Method::Settling]),
    ("cas-register", &[Method::Zones, Method::Settling]),
    ("kv", &[Method::Zones, Method::Settling]),
    ("set", &[Method::Elements]),
    ("append-list", &[Method::Positions]),
    ("queue", &[Method::Queue]),
    ("stack", &[Method::Stack]),
    ("priority-queue", &[Method::Priorities]),
    ("counter", &[Method::Ledger]),
    ("bank", &[Method::Ledger]),
    ("bank-overdraft", &[Method::Ledger]),
];

struct Both<'h>(&'h History);

impl Visitor for Both<'_> {
    type Output = (Report, Report);

    fn visit<M: Model>(self, model: &M) -> Self::Output {
        // If the search takes too long, skip the comparison.
        let options = Options {
            steps_max: 50_000,
            configurations_max: 20_000,
            core_steps_max: 5_000,
            ..Options::default()
        };
        let fits = "the operations fit the model";
        (
            check(self.0, model, &options).expect(fits),
            check(self.0, &Opaque(model), &options).expect(fits),
        )
    }
}

/// Checks the methods against each other. Returns how many histories of distinct values an intended method decided, and
/// the total.
fn hold(model: &'static str, methods: &[Method], seeds: std::ops::Range<u64>) -> (u64, u64) {
    let (mut fast, mut all) = (0, 0);
    let (mut compared, mut open) = (0, 0);
    for seed in seeds {
        for (values, unknown) in [
            (Values::Distinct, 0),
            (Values::Distinct, 100),
            (Values::Few(3), 0),
            (Values::Few(3), 100),
        ] {
            for is_broken in [false, true] {
                // With few distinct elements, one more or fewer is rarely detectable.
                if is_broken && values != Values::Distinct && !model.ends_with("register") {
                    continue;
                }
                let shape = Shape {
                    model,
                    clients: 3 + (seed % 3) as u32,
                    keys: 1,
                    values,
                    unknown,
                    operations: 32,
                    is_broken,
                };
                let history = long::history(shape, seed).history;
                let initial = oracle::initial(model);
                let (report, searched) = visit(model, initial.as_ref(), Both(&history)).expect("a known model");
                let is_unknown = |report: &Report| matches!(report.verdict, Verdict::Unknown(_));
                let is_open = is_unknown(&report) || is_unknown(&searched);
                assert!(
                    is_open || report.is_linearizable() == searched.is_linearizable(),
                    "{shape:?}, seed {seed}:\n{report}\n{searched}"
                );
                *(if is_open { &mut open } else { &mut compared }) += 1;
                if values == Values::Distinct {
                    all += 1;
                    fast += u64::from(report.methods.iter().any(|(method, _)| methods.contains(method)));
                }
            }
        }
    }
    println!("{model}: {compared} compared, {open} left open");
    assert!(
        compared > 3 * open,
        "{model}: {open} histories were left open, and only {compared} compared"
    );
    (fast, all)
}

#[test]
fn every_fast_method_says_what_the_search_says_and_decides_most_of_its_own() {
    for (model, methods) in MODELS {
        let (fast, all) = hold(model, methods, 0..SLICE);
        println!("{model}: {fast} of {all}");
        // String appends are left to the search, as are sets that are read as a whole or refused.
        let share = match model {
            "kv" | "set" => 0,
            // The search may be needed if an account is empty.
            "bank" => all / 4,
            // Likewise if many additions are lost.
            "counter" => all / 2,
            _ => all * 3 / 4,
        };
        assert!(
            fast >= share,
            "{model}: only {fast} of {all} were decided by a fast method"
        );
    }
}

#[test]
fn queues_with_many_empty_answers_are_decided_by_their_own_method() {
    for (seed, clients, is_broken) in [
        (1, 20, false),
        (2, 5, false),
        (3, 100, false),
        (4, 20, true),
        (5, 5, true),
    ] {
        let shape = Shape {
            model: "queue",
            clients,
            keys: 1,
            values: Values::Distinct,
            unknown: 0,
            operations: 5_000,
            is_broken,
        };
        let history = long::history(shape, seed).history;
        let report = checked(&history, "queue");
        assert_eq!(report.is_linearizable(), !is_broken, "{shape:?}: {report}");
        assert_eq!(report.methods, [(Method::Queue, 1)], "{shape:?}");
    }
}

/// Run by `make fuzz-checker`.
#[test]
#[ignore = "it takes minutes: `make fuzz-checker`"]
fn thousands_of_longer_histories_are_decided_alike() {
    for (model, methods) in MODELS {
        println!("{model}: {:?}", hold(model, methods, 1 << 32..(1 << 32) + 2_000));
    }
}

/// Jepsen's default workload: five values, and operations that are lost.
#[test]
fn a_register_of_few_values_with_lost_operations_takes_few_steps_for_each() {
    let shape = Shape {
        model: "cas-register",
        clients: 5,
        keys: 1,
        values: Values::Few(5),
        unknown: 20,
        operations: 20_000,
        is_broken: false,
    };
    let options = within_steps(100_000);
    for seed in 0..3 {
        let report = check_history(&long::history(shape, seed).history, shape.model, &options);
        assert!(report.unwrap().is_linearizable(), "seed {seed}");
    }
}
