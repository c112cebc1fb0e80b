//! Tests what a check does when it cannot search to the end: it refutes by counting, and it keeps to a limit of memory.

use crate::support::checks::{starting_at, within_steps};
use checker::history::{History, Op, Output, OwnedValue, Value};
use checker::internal::linearizability::{Guide, check_history, check_history_guided};
use checker::internal::models::{Visitor, visit};
use checker::linearizability::{Options, Report, Spent, Verdict};
use checker::models::Model;

use crate::support::laws::Laws;
use crate::support::{oracle, small};

/// Checks a history with no steps at all, and holds a refusal against brute force. Returns whether it has a core, which
/// without steps comes from counting.
struct Count<'h>(&'h History, u64);

impl Visitor for Count<'_> {
    type Output = bool;

    fn visit<M: Model>(self, model: &M) -> bool {
        let Count(history, seed) = self;
        let options = Options {
            steps_max: 0,
            core_steps_max: 0,
            initial: oracle::initial(model.name()),
            ..Options::default()
        };
        let report = check_history(history, model.name(), &options).expect("the operations fit the model");
        let Some(refusal) = report.refusal() else { return false };
        assert!(
            !checker::internal::brute::is_linearizable(history, model),
            "seed {seed}: {report}"
        );
        let laws = Laws {
            model,
            history,
            refusal,
            steps_max: 200_000,
        };
        let broken = laws.hold().broken;
        assert!(broken.is_empty(), "seed {seed}: {broken:?}\n{report}");
        !refusal.core.is_empty()
    }
}

fn hold_counting(seeds: u64) {
    for model in oracle::MODELS {
        let is_counted = |&seed: &u64| {
            let history = small::history(model, seed, 7);
            visit(model, oracle::initial(model).as_ref(), Count(&history, seed)).expect("a known model")
        };
        let counted = (0..seeds).filter(is_counted).count() as u64;
        println!("{model}: {counted} of {seeds}");
        assert!(
            counted > seeds / 100,
            "{model}: only {counted} were refuted by counting"
        );
    }
}

#[test]
fn what_counting_refutes_is_impossible_and_its_culprits_are_a_core() {
    hold_counting(300);
}

#[test]
#[ignore = "it takes a minute: `make fuzz-checker`"]
fn counting_agrees_with_brute_force_on_many_histories() {
    hold_counting(8_000);
}

/// A history in which `count` operations overlap, each value twice, followed by `then` one at a time.
fn crowd(count: i64, op: fn(OwnedValue) -> Op<OwnedValue>, then: &[(Op<OwnedValue>, OwnedValue)]) -> History {
    let mut history = History::new();
    for client in 0..count {
        let id = history.invoke(client as u32, 0, op(OwnedValue::Integer(client / 2)).borrowed());
        history.complete(id, 1, Output::Ok);
    }
    for (time, (op, answer)) in (1..).zip(then) {
        let id = history.invoke(0, 2 * time, op.borrowed());
        history.complete(id, 2 * time + 1, Output::Value(answer.as_value()));
    }
    history
}

const KEY: OwnedValue = OwnedValue::Null;

fn queue(dequeued: &[i64]) -> History {
    let dequeue = |&value: &i64| (Op::Dequeue { key: KEY }, OwnedValue::Integer(value));
    let then: Vec<_> = dequeued.iter().map(dequeue).collect();
    crowd(300, |value| Op::Enqueue { key: KEY, value }, &then)
}

fn limit(memory_max: u64) -> Guide<'static> {
    Guide {
        memory_max: Some(memory_max),
        ..Guide::default()
    }
}

fn within(history: &History, model: &str, memory_max: u64) -> Report {
    let options = within_steps(100_000_000);
    check_history_guided(history, model, &options, limit(memory_max)).expect("the operations fit the model")
}

#[test]
fn a_crowded_queue_is_refuted_by_counting() {
    let nobody = within(&queue(&[999]), "queue", 1 << 25);
    let refusal = nobody.refusal().expect("nobody enqueued 999");
    assert!(
        refusal.sentence.contains("took 999, which nobody had put in"),
        "{refusal}"
    );
    assert!(
        refusal.is_first && refusal.is_core_minimal && refusal.core.len() == 1,
        "{refusal}"
    );
    assert!(!nobody.is_out_of_memory);
    let thrice = within(&queue(&[149, 149, 149]), "queue", 1 << 22);
    let refusal = thrice.refusal().expect("149 was enqueued twice");
    assert!(refusal.sentence.contains("had been put in only 2 times"), "{refusal}");
    assert_eq!(refusal.core.len(), 3, "{refusal}");
}

#[test]
fn an_element_that_a_crowded_set_lost_is_refuted_by_counting() {
    let most = OwnedValue::List((1..150).map(OwnedValue::Integer).collect());
    let history = crowd(
        300,
        |value| Op::Add { key: KEY, value },
        &[(Op::Read { key: KEY }, most)],
    );
    let report = within(&history, "set", 1 << 20);
    let refusal = report.refusal().expect("0 was added");
    assert!(
        refusal.sentence.contains(": 0 is lost") && refusal.core.len() == 2,
        "{refusal}"
    );
}

#[test]
fn a_string_that_appends_cannot_form_is_refuted_by_counting() {
    let read = |text: &str| {
        let append = |value: OwnedValue| Op::Append {
            key: KEY,
            value: OwnedValue::Text(format!("x{value};")),
        };
        let history = crowd(300, append, &[(Op::Read { key: KEY }, Value::Text(text).into())]);
        let options = within_steps(1000);
        check_history(&history, "kv", &options).expect("the operations fit the model")
    };
    assert!(
        read("x7;x999;x8;")
            .refusal()
            .is_some_and(|refusal| refusal.core.len() == 1)
    );
    assert!(matches!(read("x7;x99;x8;").verdict, Verdict::Unknown(_)));
}

#[test]
fn a_search_ends_when_the_memory_does_and_says_so() {
    let history = queue(&[149]);
    let starved = within(&history, "queue", 1 << 22);
    let Verdict::Unknown(unfinished) = &starved.verdict else {
        panic!("{starved}")
    };
    assert!(starved.is_out_of_memory && unfinished.spent == Spent::Configurations);
    assert!(starved.steps < 1_000_000, "{}", starved.steps);
    assert_eq!(starved, within(&history, "queue", 1 << 22));
    // Not even the tables for the operations fit.
    let tiny = within(&queue(&[0]), "queue", 1000);
    assert!(tiny.is_out_of_memory && tiny.steps == 0);
    let enough = within(&queue(&[0]), "queue", 1 << 24);
    assert!(enough.is_linearizable() && !enough.is_out_of_memory);
}

#[test]
fn a_limit_that_is_not_reached_changes_nothing() {
    for model in oracle::MODELS {
        let options = starting_at(oracle::initial(model));
        for seed in 0..40 {
            let history = small::history(model, seed, 7);
            let metered = check_history_guided(&history, model, &options, limit(1 << 24));
            assert_eq!(metered, check_history(&history, model, &options));
        }
    }
}
