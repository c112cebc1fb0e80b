//! Checks the verdicts on tiny random histories of every model against brute force.
//!
//! The suite checks a slice; `make fuzz-checker` checks 200,000 histories of each model.

use crate::support::checks::starting_at;
use crate::support::text::written;
use crate::support::{oracle, small};
use checker::history::History;
use checker::internal::brute;
use checker::internal::linearizability::check_history;
use checker::internal::models::{MODELS, Visitor, visit};
use checker::linearizability::{Report, Verdict};
use checker::models::Model;

/// Histories of each model in the test suite.
const SLICE: u64 = 1_500;

/// The maximum number of operations in a history.
const OPERATIONS_MAX: u64 = 7;

/// How often each verdict was given.
#[derive(Debug, Default)]
struct Tally {
    linearizable: u64,
    refused: u64,
}

struct Hold<'h> {
    history: &'h History,
    seed: u64,
}

impl Visitor for Hold<'_> {
    type Output = Report;

    fn visit<M: Model>(self, model: &M) -> Report {
        let Hold { history, seed } = self;
        let place = || format!("model {}, seed {seed}:\n{}", model.name(), written(history));
        let options = starting_at(oracle::initial(model.name()));
        let report =
            check_history(history, model.name(), &options).unwrap_or_else(|mismatch| panic!("{mismatch}; {}", place()));
        let expected = brute::is_linearizable(history, model);
        match &report.verdict {
            Verdict::Linearizable(witness) => {
                assert!(expected, "there is no order, and one was found; {}", place());
                assert_eq!(witness.verify(history, model), Ok(()), "{}", place());
            }
            Verdict::NotLinearizable(_) => assert!(!expected, "there is an order; {}{report}", place()),
            Verdict::Unknown(why) => panic!("{why}; {}", place()),
        }
        report
    }
}

fn hold(model: &str, seeds: std::ops::Range<u64>) -> Tally {
    let mut seen = Tally::default();
    for seed in seeds {
        let history = small::history(model, seed, OPERATIONS_MAX);
        let report = visit(
            model,
            oracle::initial(model).as_ref(),
            Hold {
                history: &history,
                seed,
            },
        )
        .expect("a known model");
        if report.is_linearizable() {
            seen.linearizable += 1;
        } else {
            seen.refused += 1;
        }
    }
    seen
}

#[test]
fn every_model_is_drawn() {
    let mut drawn = oracle::MODELS.to_vec();
    drawn.sort_unstable();
    assert_eq!(drawn, MODELS.iter().map(|model| model.name).collect::<Vec<_>>());
}

#[test]
fn a_slice_of_small_histories_is_judged_as_brute_force_does() {
    for model in oracle::MODELS {
        let seen = hold(model, 0..SLICE);
        println!("{model}: {seen:?}");
        assert!(
            seen.linearizable > SLICE / 5 && seen.refused > SLICE / 12,
            "{model}: the histories are too much alike: {seen:?}"
        );
    }
}

/// Run by `make fuzz-checker`. The sample above is part of every test run.
#[test]
#[ignore = "it takes minutes: `make fuzz-checker`"]
fn two_hundred_thousand_small_histories_of_each_model() {
    for model in oracle::MODELS {
        println!("{model}: {:?}", hold(model, 1 << 32..(1 << 32) + 200_000));
    }
}
