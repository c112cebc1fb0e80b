//! Checks every part of every refusal against brute force, for all models and history sizes.
//!
//! The suite checks a sample; `make fuzz-checker` checks 10,000 small and 10,000 large refusals per model against the
//! laws in `support/laws.rs`.

use std::collections::BTreeMap;

use crate::support::checks::{starting_at, within_steps};
use crate::support::claims::KINDS;
use crate::support::draws::Draws;
use crate::support::laws::{LawReport, Laws};
use crate::support::long::{self, Shape};
use crate::support::oracle::{self, Values};
use crate::support::small;
use crate::support::text::written;
use checker::history::History;
use checker::internal::linearizability::check_history;
use checker::internal::models::{Visitor, visit};
use checker::linearizability::{Options, Verdict};
use checker::models::Model;

/// Refusals of each model in the test suite.
const SLICE: u64 = 60;

/// Counts of the results for a batch of histories.
#[derive(Clone, Debug, Default)]
struct Tally {
    refused: u64,
    linearizable: u64,
    unknown: u64,
    /// The numbers of fully verified refusals, of cores claimed to be minimal, and of returns claimed to be the first
    /// impossible one.
    whole: u64,
    minimal: u64,
    first: u64,
    /// Refusals that have no core and rely on a method's proof.
    bare: u64,
    core: usize,
    /// How many sentences there were of each kind.
    kinds: BTreeMap<&'static str, u64>,
}

struct CheckLaws<'h> {
    history: &'h History,
    options: Options,
    steps_max: u64,
    place: String,
}

impl Visitor for CheckLaws<'_> {
    type Output = (Tally, LawReport);

    fn visit<M: Model>(self, model: &M) -> Self::Output {
        let options = Options {
            initial: oracle::initial(model.name()),
            ..self.options.clone()
        };
        let report = check_history(self.history, model.name(), &options).expect("the operations fit the model");
        let mut seen = Tally::default();
        match &report.verdict {
            Verdict::Linearizable(_) => seen.linearizable = 1,
            Verdict::Unknown(_) => seen.unknown = 1,
            Verdict::NotLinearizable(refusal) => {
                let laws = Laws {
                    model,
                    history: self.history,
                    refusal,
                    steps_max: self.steps_max,
                };
                let held = laws.hold();
                assert!(
                    held.broken.is_empty(),
                    "{}: {:?}\n{report}\n{}",
                    self.place,
                    held.broken,
                    written(self.history)
                );
                seen = Tally {
                    refused: 1,
                    whole: u64::from(held.open == 0),
                    minimal: u64::from(refusal.is_core_minimal),
                    first: u64::from(refusal.is_first),
                    bare: u64::from(refusal.said_by.is_some()),
                    core: refusal.core.len(),
                    kinds: held.kind.map(|kind| (kind, 1)).into_iter().collect(),
                    ..seen
                };
                return (seen, held);
            }
        }
        (seen, LawReport::default())
    }
}

impl Tally {
    fn add(&mut self, other: &Tally) {
        self.refused += other.refused;
        self.linearizable += other.linearizable;
        self.unknown += other.unknown;
        self.whole += other.whole;
        self.minimal += other.minimal;
        self.first += other.first;
        self.bare += other.bare;
        self.core += other.core;
        for (kind, count) in &other.kinds {
            *self.kinds.entry(kind).or_default() += count;
        }
    }
}

fn hold(model: &str, history: &History, steps_max: u64, place: String, seen: &mut Tally) {
    hold_with(model, history, (Options::default(), steps_max), place, seen);
}

fn hold_with(model: &str, history: &History, (options, steps_max): (Options, u64), place: String, seen: &mut Tally) {
    let hold = CheckLaws {
        history,
        options,
        steps_max,
        place,
    };
    let (one, _) = visit(model, oracle::initial(model).as_ref(), hold).expect("a known model");
    seen.add(&one);
}

/// Checks tiny single-object histories until `refusals` of them are refused.
fn small_refusals(model: &str, refusals: u64, first: u64) -> Tally {
    let mut seen = Tally::default();
    for seed in first.. {
        if seen.refused == refusals {
            break;
        }
        let operations_max = 5 + seed % 6;
        let history = small::history(model, seed, operations_max);
        hold(
            model,
            &history,
            200_000,
            format!("{model}, small, seed {seed}"),
            &mut seen,
        );
    }
    seen
}

/// Checks large histories of any shape, each with one or more stale responses.
fn large_refusals(model: &'static str, refusals: u64, first: u64, operations_max: u64) -> Tally {
    let mut seen = Tally::default();
    for seed in first..first + 10 * refusals {
        if seen.refused >= refusals {
            break;
        }
        let mut draws = Draws::new(seed ^ 0x1a35);
        let values = match draws.below(6) {
            0 => Values::Distinct,
            1 => Values::Few(2),
            2 => Values::Few(3 + draws.below(5)),
            3 => Values::Few(100),
            4 => Values::Few(1_000),
            _ => Values::Few(2 + draws.below(999)),
        };
        let size = draws.below(u64::from(operations_max.ilog2()) + 1);
        let shape = Shape {
            model,
            clients: [5, 6, 8, 12, 20, 40, 70, 100][draws.below(8) as usize],
            keys: 1,
            values,
            unknown: [0, 0, 20, 100][draws.below(4) as usize],
            operations: (8 + draws.below(2 << size)).min(operations_max) as usize,
            is_broken: true,
        };
        let history = long::broken(shape, seed, [1, 5, 30][draws.below(3) as usize]);
        // A small budget makes hard histories give up sooner.
        let options = Options {
            steps_max: 200_000,
            core_steps_max: 200_000,
            ..Options::default()
        };
        hold_with(
            model,
            &history,
            (options, 20_000),
            format!("{shape:?}, seed {seed}"),
            &mut seen,
        );
    }
    seen
}

#[test]
fn refusals_of_small_histories_obey_the_laws() {
    for model in oracle::MODELS {
        let seen = small_refusals(model, SLICE, 0);
        println!("{model}: {seen:?}");
        assert!(seen.minimal >= SLICE * 9 / 10, "{model}: {seen:?}");
    }
}

#[test]
fn refusals_of_larger_histories_obey_the_laws() {
    for model in oracle::MODELS {
        let seen = large_refusals(model, SLICE / 6, 0, 200);
        println!("{model}: {seen:?}");
        assert!(seen.refused >= SLICE / 12, "{model}: {seen:?}");
    }
}

/// If the first impossible return is not found within the budget, a core may be complete before the return that the
/// search reached.
#[test]
fn what_is_stuck_is_in_the_core_wherever_the_search_ended() {
    for (model, seed) in [("queue", 4_294_974_103), ("mutex", 4_294_973_897)] {
        assert_eq!(large_refusals(model, 1, seed, 2_000).refused, 1, "{model}");
    }
}

/// A sweep lets operations of unknown outcome happen any number of times, so it can get stuck later than every order.
#[test]
fn the_first_impossible_return_may_lie_before_the_one_at_which_a_sweep_got_stuck() {
    let mut seen = Tally::default();
    for (model, seed) in [
        ("bank", 4_294_979_605),
        ("lock", 4_295_017_004),
        ("queue", 4_295_003_801),
        ("semaphore", 4_294_984_702),
        ("stack", 4_295_039_604),
    ] {
        seen.add(&large_refusals(model, 1, seed, 2_000));
    }
    // For one of them the small budget ends before the first return is found, and the refusal says so.
    assert_eq!((seen.refused, seen.first), (5, 4));
}

/// Pops that are in flight can leave a prefix undecided although the whole history is refuted.
#[test]
fn a_refutation_stands_when_its_first_impossible_return_cannot_be_found() {
    let shape = Shape {
        model: "stack",
        clients: 20,
        keys: 1,
        values: Values::Distinct,
        unknown: 0,
        operations: 10_000,
        is_broken: true,
    };
    let options = within_steps(50_000);
    let report = check_history(&long::history(shape, 3).history, "stack", &options).unwrap();
    let Verdict::NotLinearizable(refusal) = &report.verdict else {
        panic!("{report}")
    };
    assert!(!refusal.is_first && !refusal.core.is_empty(), "{report}");
}

/// With almost no budget, nothing can be searched. A history that a fast method proves impossible is still refused,
/// without a core.
#[test]
fn what_a_method_proves_is_refused_without_a_core_that_nobody_could_show() {
    for model in ["register", "cas-register", "queue", "stack", "priority-queue"] {
        let mut seen = Tally::default();
        for seed in 0..8 * SLICE {
            let history = small::history(model, seed, 5 + seed % 6);
            let options = Options {
                steps_max: 1,
                core_steps_max: 1,
                ..Options::default()
            };
            let place = format!("{model}, small, seed {seed}");
            hold_with(model, &history, (options, 200_000), place, &mut seen);
        }
        println!("{model}: {seen:?}");
        assert!(seen.bare > 0, "{model}: {seen:?}");
    }
}

/// Every kind of sentence is produced by some history, and is therefore verified.
#[test]
fn every_sentence_is_held() {
    let mut seen = Tally::default();
    let models = [
        ("cas-register", 2_000),
        ("kv", 1_000),
        ("queue", 1_000),
        ("stack", 400),
        ("priority-queue", 400),
        ("append-list", 400),
        ("bank", 1_200),
        ("set", 2_000),
        ("transactions", 400),
        ("mutex", 100),
        ("lock", 200),
        ("unique-ids", 100),
    ];
    for (model, refusals) in models {
        seen.add(&small_refusals(model, refusals, 1 << 40));
    }
    // The sentence about a method's proof needs a small budget, and those about failures dropped on import need a file.
    let is_elsewhere = |kind: &str| {
        let elsewhere = [
            "as the method",
            "only by failed writes",
            "which is not a balance",
            "does not show account",
        ];
        elsewhere.iter().any(|part| kind.contains(part))
    };
    for (kind, _) in KINDS.iter().filter(|(kind, _)| !is_elsewhere(kind)) {
        assert!(seen.kinds.contains_key(kind), "{kind}: {:#?}", seen.kinds);
    }
}

/// A failed operation is dropped on import, and is mentioned only if no other operation wrote the value.
#[test]
fn what_is_said_of_operations_that_were_dropped_is_held() {
    let event = |process: u32, kind: &str, f: &str, value: &str| {
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    let call = |process: u32, kind: &str, f: &str, value: &str| {
        let asked = if f == "read" { "nil" } else { value };
        event(process, "invoke", f, asked) + &event(process, kind, f, value)
    };
    let text = call(1, "fail", "add", "1")
        + &call(1, "fail", "add", "2")
        + &call(2, "ok", "add", "1")
        + &call(2, "ok", "read", "[1 2]");
    let history = History::read(text.as_bytes()).expect("valid");
    let one_kind = |model: &'static str, history: &History| {
        let mut seen = Tally::default();
        hold(model, history, 1_000, format!("{model}, with what failed"), &mut seen);
        let kinds: Vec<&str> = seen.kinds.into_keys().collect();
        assert_eq!(kinds.len(), 1, "{kinds:?}");
        kinds[0]
    };
    assert!(one_kind("set", &history).contains("aborted read"));
    let text = call(1, "ok", "write", "7")
        + &call(1, "ok", "write", "8")
        + &call(2, "fail", "write", "7")
        + &call(3, "ok", "read", "7");
    let history = History::read(text.as_bytes()).expect("valid");
    assert!(one_kind("register", &history).contains("only by failed writes"));
    // A failed addition of 3 to a counter does not write the value 3.
    let text = call(1, "ok", "add", "2") + &call(1, "fail", "add", "3") + &call(2, "ok", "read", "3");
    let history = History::read(text.as_bytes()).expect("valid");
    assert!(!one_kind("counter", &history).contains("aborted read"));
}

/// The core of a long ledger history is found by counting instead of searching.
#[test]
fn a_long_history_of_a_bank_has_a_core_where_money_is_missing() {
    let refused = |last: &[(&str, &str)]| {
        let mut text = String::new();
        let there = (r#""op":"transfer","value":["a","b",1]"#, r#""ok":true"#);
        let back = (r#""op":"transfer","value":["b","a",1]"#, r#""ok":true"#);
        let moves = (0..60).map(|place| if place % 2 == 0 { there } else { back });
        for (place, (asked, answer)) in moves.chain(last.iter().copied()).enumerate() {
            let (call, end) = (2 * place, 2 * place + 1);
            text += &format!("{{\"client\":1,{asked},\"key\":null,{answer},\"call\":{call},\"return\":{end}}}\n");
        }
        let history = History::read(text.as_bytes()).expect("valid");
        let mut seen = Tally::default();
        hold("bank", &history, 100_000, format!("{last:?}"), &mut seen);
        (seen.refused, seen.bare, seen.core)
    };
    let read = (r#""op":"read""#, r#""output":[["a",2],["b",2],["c",2]]"#);
    let transfer = |amount: &'static str| (amount, r#""ok":true"#);
    assert_eq!(
        refused(&[transfer(r#""op":"transfer","value":["a","b",7]"#)]),
        (1, 0, 1)
    );
    assert_eq!(
        refused(&[read, transfer(r#""op":"transfer","value":["a","b",3]"#)]),
        (1, 0, 2)
    );
    let kept = (r#""op":"transfer","value":["a","b",2]"#, r#""ok":false"#);
    assert_eq!(refused(&[read, kept]), (1, 0, 2));
}

/// Reads that no state of a bank can produce.
#[test]
fn what_is_said_of_a_read_that_shows_no_balances_is_held() {
    for (read, expected) in [
        (
            r#"[["a",2],["b",null],["c",2]]"#,
            "it shows null for account \"b\", which is not a balance",
        ),
        (
            r#"[["a",2],["b",2],["d",2]]"#,
            "it shows account \"d\", and there is none",
        ),
        (r#"[["a",2],["b",2],["b",2]]"#, "it shows account \"b\" more than once"),
        (r#"[["a",2],["c",4]]"#, "it does not show account \"b\""),
    ] {
        let line = format!(r#"{{"client":1,"op":"read","key":null,"output":{read},"call":1,"return":2}}"#);
        let history = History::read(line.as_bytes()).expect("valid");
        let mut seen = Tally::default();
        hold("bank", &history, 1_000, expected.to_owned(), &mut seen);
        let options = starting_at(oracle::initial("bank"));
        let report = check_history(&history, "bank", &options).expect("a bank");
        let refusal = report.refusal().expect("no bank shows that");
        assert!(refusal.sentence.contains(expected), "{}", refusal.sentence);
    }
}

/// Returns all models, or those in the comma-separated `LAWS_MODELS`.
#[expect(clippy::disallowed_methods, reason = "what is checked, and not how")]
fn chosen() -> Vec<&'static str> {
    let named = std::env::var("LAWS_MODELS").unwrap_or_default();
    let is_chosen = |model: &&str| named.is_empty() || named.split(',').any(|name| name == *model);
    oracle::MODELS.iter().copied().filter(is_chosen).collect()
}

/// Run by `make fuzz-checker`.
#[test]
#[ignore = "it takes long: `make fuzz-checker`"]
fn ten_thousand_small_refusals_of_each_model_obey_the_laws() {
    for model in chosen() {
        println!("{model}, small: {:?}", small_refusals(model, 10_000, 1 << 32));
    }
}

/// Run by `make fuzz-checker`; takes hours.
#[test]
#[ignore = "it takes long: `make fuzz-checker`"]
fn ten_thousand_large_refusals_of_each_model_obey_the_laws() {
    let mut seen = vec![Tally::default(); chosen().len()];
    // Work in batches so that an interrupted run has covered every model.
    for part in 0..1_000 {
        for (model, seen) in chosen().into_iter().zip(&mut seen) {
            let first = (1 << 32) + part * 100;
            seen.add(&large_refusals(model, 10, first, 2_000));
            println!("{model}, large, after part {part}: {seen:?}");
        }
    }
}
