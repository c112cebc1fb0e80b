//! Feeds histories to the online checker event by event. It must refuse each at the first event at which an offline
//! check of the prefix does, or not at all.

use crate::support::draws::Draws;
use crate::support::long::{self, Shape};
use crate::support::oracle::{self, Values};
use crate::support::same::Opaque;
use crate::support::small;
use checker::history::{History, Op, Operation, OperationId, Output, OwnedValue};
use checker::internal::linearizability::{InOrder, OutOfOrder};
use checker::internal::models::{Visitor, visit};
use checker::linearizability::{OnlineCheck, OnlineVerdict, Options, Verdict, check};
use checker::models::{KeyValue, Model};

const SLICE: u64 = 1_000;

/// Returns the calls and returns in the order in which they are fed in.
fn events(history: &History) -> Vec<(u64, bool, OperationId)> {
    let mut events: Vec<(u64, bool, OperationId)> = Vec::new();
    for id in history.ids() {
        let operation = history.operation(id);
        events.push((operation.call, false, id));
        events.extend(operation.returned.map(|returned| (returned, true, id)));
    }
    events.sort_unstable();
    events
}

fn op(history: &History, operation: &Operation) -> Op<OwnedValue> {
    let value = |atom| OwnedValue::from(history.value(atom));
    operation.op.map(value)
}

fn output(history: &History, operation: &Operation) -> Output<OwnedValue> {
    let output = operation.output.expect("it returned");
    output.map(|atom| OwnedValue::from(history.value(atom)))
}

/// Finds the event at which the online checker refuses `history`.
struct FeedOnline<'h> {
    history: &'h History,
    /// Decides when an operation of unknown outcome is reported as lost.
    draws: Draws,
}

impl Visitor for FeedOnline<'_> {
    type Output = Option<usize>;

    fn visit<M: Model>(mut self, model: &M) -> Option<usize> {
        let mut online = OnlineCheck::with_configurations(Opaque(model), 1 << 14);
        let mut calls = vec![None; self.history.operations().len()];
        for (time, is_return, id) in events(self.history) {
            let operation = self.history.operation(id);
            if is_return {
                let call = calls[id.index()].expect("it was called");
                online.complete(call, time, output(self.history, &operation).borrowed());
            } else {
                let call = online.invoke(operation.client, time, op(self.history, &operation).borrowed());
                calls[id.index()] = Some(call);
                if operation.returned.is_none() && self.draws.below(2) == 0 {
                    online.lose(call);
                }
            }
        }
        match online.settle(u64::MAX) {
            OnlineVerdict::Possible => None,
            OnlineVerdict::Impossible { event, .. } => Some(event),
            OnlineVerdict::GaveUp => panic!("seven operations need no more than 2^14 configurations"),
        }
    }
}

/// Checks the prefix of `history` up to the time `end` offline, treating in-flight operations as having unknown
/// outcomes.
fn is_impossible<M: Model>(history: &History, model: &M, end: u64) -> bool {
    let mut known = History::new();
    for id in history.ids() {
        let operation = history.operation(id);
        if operation.call <= end {
            let id = known.invoke(operation.client, operation.call, op(history, &operation).borrowed());
            if let Some(returned) = operation.returned.filter(|&returned| returned <= end) {
                known.complete(id, returned, output(history, &operation).borrowed());
            }
        }
    }
    let report = check(&known, model, &Options::default()).expect("the operations fit the model");
    assert!(!matches!(report.verdict, Verdict::Unknown(_)), "{report}");
    !report.is_linearizable()
}

/// Finds the event with which the first impossible prefix ends.
struct CheckPrefixes<'h>(&'h History);

impl Visitor for CheckPrefixes<'_> {
    type Output = Option<usize>;

    fn visit<M: Model>(self, model: &M) -> Option<usize> {
        let events = events(self.0);
        let mut ends: Vec<u64> = self.0.operations().filter_map(|operation| operation.returned).collect();
        ends.sort_unstable();
        ends.dedup();
        // Once a prefix is impossible, all longer ones are.
        let possible = ends.partition_point(|&end| !is_impossible(self.0, model, end));
        let end = ends.get(possible)?;
        Some(events.iter().filter(|(time, ..)| time <= end).count())
    }
}

#[test]
fn told_one_by_one_a_history_becomes_impossible_when_the_whole_check_says_so() {
    for model in oracle::MODELS {
        let mut refused = 0;
        for seed in 0..SLICE {
            let history = small::history(model, (1 << 40) + seed, 7);
            let initial = oracle::initial(model);
            let draws = Draws::new(seed);
            let tell = FeedOnline {
                history: &history,
                draws,
            };
            let told = visit(model, initial.as_ref(), tell).expect("a known model");
            let whole = visit(model, initial.as_ref(), CheckPrefixes(&history)).expect("a known model");
            assert_eq!(told, whole, "model {model}, seed {seed}: {history:?}");
            refused += u64::from(told.is_some());
        }
        assert!(
            refused > SLICE / 20,
            "{model}: the histories are too much alike: {refused}"
        );
    }
}

fn shape(is_broken: bool) -> Shape {
    Shape {
        model: "kv",
        clients: 5,
        keys: 3,
        values: Values::Few(3),
        unknown: 0,
        operations: 3_000,
        is_broken,
    }
}

/// Reports the effects in the generator's order, each as late as possible.
fn follow(long: &long::Long) -> Result<InOrder<KeyValue>, (OutOfOrder, usize)> {
    let mut follower = InOrder::new(KeyValue);
    let mut effects = (1..).zip(&long.order).peekable();
    let mut done = vec![false; long.history.operations().len()];
    for (event, (time, is_return, id)) in (1..).zip(events(&long.history)) {
        let operation = long.history.operation(id);
        if !is_return {
            follower.invoke(operation.client, time, op(&long.history, &operation).borrowed());
            continue;
        }
        while !done[id.index()] {
            let (index, &effect) = effects.next().expect("what returned took effect");
            done[effect.index()] = true;
            follower.take_effect(effect, index).map_err(|error| (error, event))?;
        }
        let answer = output(&long.history, &operation);
        let verdict = follower.complete(id, time, answer.borrowed(), None);
        verdict.map_err(|error| (error, event))?;
    }
    Ok(follower)
}

#[test]
fn an_order_that_explains_the_history_is_followed_to_the_end_with_few_states() {
    for seed in 0..20 {
        let long = long::history(shape(false), seed);
        let follower = follow(&long).unwrap_or_else(|error| panic!("seed {seed}: {error:?}"));
        assert!(follower.states() < 40, "seed {seed}: {} states", follower.states());
    }
}

#[test]
fn an_order_is_left_at_the_event_at_which_the_history_becomes_impossible() {
    for seed in 0..20 {
        let long = long::history(shape(true), seed);
        let (error, event) = follow(&long).expect_err("one answer is stale");
        assert!(matches!(error, OutOfOrder::Refused(_)), "seed {seed}: {error}");
        // Once a prefix is impossible all longer ones are, so two checks show that this one is the first.
        let events = events(&long.history);
        let (end, ..) = events[event - 1];
        assert!(events.get(event).is_none_or(|next| next.0 > end), "seed {seed}");
        assert!(is_impossible(&long.history, &KeyValue, end), "seed {seed}");
        assert!(!is_impossible(&long.history, &KeyValue, end - 1), "seed {seed}");
    }
}

#[test]
fn memory_does_not_grow_with_the_history() {
    let mut online = OnlineCheck::new(KeyValue);
    for round in 0..10_000u64 {
        let write = online.invoke(1, 4 * round, Op::write("x", ["a", "b"][round as usize % 2]));
        let read = online.invoke(2, 4 * round + 1, Op::read("x"));
        online.complete(write, 4 * round + 2, Output::Ok);
        online.complete(read, 4 * round + 3, Output::value(["a", "b"][round as usize % 2]));
        assert!(online.open() <= 2 && online.configurations() <= 4);
    }
    assert_eq!(online.settle(u64::MAX), OnlineVerdict::Possible);
}

#[test]
fn what_returns_and_what_is_called_at_one_time_are_concurrent() {
    let mut online = OnlineCheck::new(KeyValue);
    let write = online.invoke(1, 0, Op::write("x", "a"));
    online.complete(write, 5, Output::Ok);
    let read = online.invoke(2, 5, Op::read("x"));
    online.complete(read, 6, Output::value(""));
    assert_eq!(online.settle(7), OnlineVerdict::Possible);
    let mut follower = InOrder::new(KeyValue);
    let write = follower.invoke(1, 0, Op::write("x", "a"));
    follower.take_effect(write, 1).expect("it is the first");
    follower.complete(write, 5, Output::Ok, None).expect("it was told");
    let read = follower.invoke(2, 5, Op::read("x"));
    assert_eq!(follower.complete(read, 6, Output::value(""), Some(0)), Ok(()));
    let late = follower.invoke(2, 7, Op::read("x"));
    let early = OutOfOrder::Early(late);
    assert_eq!(follower.complete(late, 8, Output::value(""), Some(0)), Err(early));
}
