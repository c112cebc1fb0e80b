//! Tests sequential consistency and bounded staleness against a search of all orders.

use crate::support::checks::within_steps;
use crate::support::draws::Draws;
use crate::support::lagging::{self, Flaw, Lagging};
use crate::support::{oracle, small};
use checker::history::{Atom, History, Op, Operation, OperationId, Output, OwnedValue};
use checker::internal::consistency::{SequentialOutcome, decide_sequential, with_stale_reads};
use checker::internal::models::{Visitor, visit};
use checker::linearizability::{Options, Spent, check};
use checker::models::{CasRegister, Model};

const SLICE: u64 = 600;

/// Returns whether some order of `rest`, starting from `states`, agrees with `model` and respects the precedence
/// relation.
fn has_order<M: Model>(
    history: &History,
    model: &M,
    rest: &[OperationId],
    states: &[(Atom, M::State)],
    precedes: &dyn Fn(OperationId, OperationId) -> bool,
) -> bool {
    if rest.iter().all(|&id| history.operation(id).returned.is_none()) {
        return true;
    }
    rest.iter().any(|&next| {
        let operation = history.operation(next);
        let mut after = states.to_vec();
        let key = operation.op.key();
        let place = after.iter().position(|(known, _)| *known == key).unwrap_or_else(|| {
            after.push((key, model.initial()));
            after.len() - 1
        });
        if rest.iter().any(|&other| other != next && precedes(other, next))
            || !model.apply(&mut after[place].1, history, &operation)
        {
            return false;
        }
        let rest: Vec<OperationId> = rest.iter().copied().filter(|&id| id != next).collect();
        has_order(history, model, &rest, &after, precedes)
    })
}

/// An operation's call time, return time, request and response.
type Drawn = (u64, Option<u64>, Op<OwnedValue>, Option<Output<OwnedValue>>);

/// Merges small histories, one per key, into a history of three clients.
fn mixed(model: &str, seed: u64, keys: i64) -> History {
    let mut all: Vec<Drawn> = Vec::new();
    for key in 0..keys {
        let one = small::history(model, seed.wrapping_mul(7) + key as u64, if keys == 1 { 6 } else { 3 });
        for Operation {
            call,
            returned,
            op,
            output,
            ..
        } in one.operations()
        {
            let mut is_key = true;
            let op = op.map(|atom| match std::mem::take(&mut is_key) {
                true => OwnedValue::Integer(key),
                false => OwnedValue::from(one.value(atom)),
            });
            let output = output.map(|output| output.map(|atom| OwnedValue::from(one.value(atom))));
            all.push((call, returned, op, output));
        }
    }
    all.sort_by_key(|(call, ..)| *call);
    let mut history = History::new();
    for (place, (call, returned, op, output)) in (0..).zip(&all) {
        let id = history.invoke(place % 3, *call, op.borrowed());
        if let (Some(returned), Some(output)) = (returned, output) {
            history.complete(id, *returned, output.borrowed());
        }
    }
    history
}

struct InOrderOfClients<'h>(&'h History);

impl Visitor for InOrderOfClients<'_> {
    type Output = bool;

    fn visit<M: Model>(self, model: &M) -> bool {
        let history = self.0;
        let ids: Vec<OperationId> = history.ids().collect();
        // The history is sorted by call. An operation of unknown outcome need not precede any other.
        let precedes = |one: OperationId, other: OperationId| {
            let (one_op, other_op) = (history.operation(one), history.operation(other));
            one < other && one_op.client == other_op.client && one_op.returned.is_some()
        };
        let expected = has_order(history, model, &ids, &[], &precedes);
        let found = decide_sequential(history, model, &Options::default(), u64::MAX, None)
            .expect("the operations fit the model");
        match &found {
            SequentialOutcome::Consistent(order) => {
                let completed = ids.iter().filter(|&&id| history.operation(id).returned.is_some());
                assert!(
                    completed.into_iter().all(|id| order.contains(id)),
                    "something is missing in {order:?}"
                );
                let mut states: Vec<(Atom, M::State)> = Vec::new();
                for (place, &id) in order.iter().enumerate() {
                    assert!(
                        !order[place + 1..].iter().any(|&later| precedes(later, id)),
                        "{id} is too early"
                    );
                    let operation = history.operation(id);
                    let key = operation.op.key();
                    if !states.iter().any(|(known, _)| *known == key) {
                        states.push((key, model.initial()));
                    }
                    let state = states
                        .iter_mut()
                        .find(|(known, _)| *known == key)
                        .expect("put in above");
                    assert!(model.apply(&mut state.1, history, &operation), "{id} is refused");
                }
            }
            SequentialOutcome::Inconsistent(conflict) => {
                assert!(!conflict.operations.is_empty() && !conflict.reason.is_empty());
            }
            _ => panic!("a few operations need few steps"),
        }
        let found = matches!(found, SequentialOutcome::Consistent(_));
        assert_eq!(found, expected, "{}: {history:?}", model.name());
        found
    }
}

#[test]
fn sequential_consistency_is_what_a_search_through_all_orders_finds() {
    for model in oracle::MODELS {
        let mut consistent = 0;
        for seed in 0..SLICE {
            let history = mixed(model, seed, 1 + (seed % 2) as i64);
            let is_consistent = visit(model, oracle::initial(model).as_ref(), InOrderOfClients(&history));
            consistent += u64::from(is_consistent.expect("a known model"));
        }
        assert!(
            (SLICE / 10..SLICE - 10).contains(&consistent),
            "{model}: {consistent} of {SLICE}"
        );
    }
}

struct WithStaleReads<'h>(&'h History, u64);

impl Visitor for WithStaleReads<'_> {
    type Output = bool;

    fn visit<M: Model>(self, model: &M) -> bool {
        let WithStaleReads(history, bound) = self;
        let ids: Vec<OperationId> = history.ids().collect();
        let precedes = |one: OperationId, other: OperationId| {
            let (one, other) = (history.operation(one), history.operation(other));
            let is_read = matches!(other.op, Op::Read { .. } | Op::Contains { .. } | Op::Fetch { .. });
            let lag = if is_read { bound } else { 0 };
            one.returned
                .is_some_and(|returned| returned.saturating_add(lag) < other.call)
        };
        let expected = has_order(history, model, &ids, &[], &precedes);
        let stale = with_stale_reads(history, bound);
        let report = check(&stale, model, &Options::default()).expect("the operations fit the model");
        assert_eq!(
            report.is_linearizable(),
            expected,
            "{}, bound {bound}: {history:?}",
            model.name()
        );
        expected
    }
}

#[test]
fn bounded_staleness_is_what_a_search_through_all_orders_finds() {
    let (mut strict, mut stale) = (0, 0);
    for model in oracle::MODELS {
        for seed in 0..SLICE {
            let history = small::history(model, seed, 6);
            let initial = oracle::initial(model);
            let holds = |bound| visit(model, initial.as_ref(), WithStaleReads(&history, bound)).expect("a known model");
            let (without, with) = (holds(0), holds(8));
            assert!(
                with || !without,
                "{model}, seed {seed}: more is allowed and less is possible"
            );
            strict += u64::from(without);
            stale += u64::from(with);
        }
    }
    assert!(stale > strict + 50, "{strict} and {stale}");
}

/// Many clients write their own number again and again, and one reads a number more often than it was written. Only
/// trying every order shows that.
#[test]
fn a_search_for_sequential_consistency_stops_when_told_to_or_when_memory_is_full() {
    let mut history = History::new();
    for client in 0..12 {
        for turn in 0..4u64 {
            let write = history.invoke(client, 2 * turn, Op::write("k", i64::from(client)));
            history.complete(write, 2 * turn + 1, Output::Ok);
        }
    }
    for turn in 0..10 {
        let read = history.invoke(20, 10 + 2 * turn, Op::read("k"));
        history.complete(read, 11 + 2 * turn, Output::value(turn as i64 % 2));
    }
    let model = checker::models::Register::default();
    let spent = |options: &Options, should_stop: Option<&dyn Fn() -> bool>| {
        let outcome = decide_sequential(&history, &model, options, u64::MAX, should_stop);
        let Ok(SequentialOutcome::Unknown(spent)) = outcome else {
            panic!("{outcome:?}")
        };
        spent
    };
    let options = within_steps(200_000);
    assert_eq!(spent(&options, None), Spent::Steps);
    assert_eq!(spent(&options, Some(&|| true)), Spent::Stopped);
    let few = Options {
        configurations_max: 100,
        ..options
    };
    assert_eq!(spent(&few, None), Spent::Configurations);
    let within = |memory_max| decide_sequential(&history, &model, &Options::default(), memory_max, None);
    assert_eq!(within(1 << 20), Ok(SequentialOutcome::OutOfMemory));
    assert_eq!(within(100), Ok(SequentialOutcome::OutOfMemory));
}

#[test]
fn keys_that_are_consistent_alone_need_not_be_together() {
    // Each client writes its own key and then reads the other's as still unwritten.
    let lines = [
        r#"{"client":1,"op":"write","key":"x","value":1,"call":1,"return":2}"#,
        r#"{"client":1,"op":"read","key":"y","output":null,"call":3,"return":4}"#,
        r#"{"client":2,"op":"write","key":"y","value":1,"call":1,"return":2}"#,
        r#"{"client":2,"op":"read","key":"x","output":null,"call":3,"return":4}"#,
    ];
    let history = History::read(lines.join("\n").as_bytes()).expect("the lines are sound");
    let SequentialOutcome::Inconsistent(conflict) = decide(&history) else {
        panic!("one of the writes comes first");
    };
    assert_eq!((conflict.key, conflict.operations.len()), (None, 4));
}

/// Runs a few operations with distinct values one at a time, lets some responses be stale or wrong, and gives them
/// times that keep only each client's order.
fn draw_distinct(seed: u64) -> History {
    let mut draws = Draws::new(seed);
    let (clients, keys, count) = (2 + draws.below(3), 1 + draws.below(3), 5 + draws.below(7) as i64);
    let (cas, unknown) = (
        [0, 200, 500][draws.below(3) as usize],
        [0, 0, 250][draws.below(3) as usize],
    );
    let mut versions: Vec<Vec<Option<i64>>> = vec![vec![None]; keys as usize];
    let mut clocks: Vec<u64> = (0..clients).map(|_| draws.below(40)).collect();
    let mut all = Vec::new();
    for value in 0..count {
        let (client, key) = (draws.below(clients) as usize, draws.below(keys) as i64);
        let versions = &mut versions[key as usize];
        let held = versions[versions.len() - 1];
        let seen = match draws.below(20) {
            0 => Some(draws.below(count as u64) as i64),
            1..8 => versions[draws.below(versions.len() as u64) as usize],
            _ => held,
        };
        let (op, output) = if draws.per_mille(cas) {
            (
                Op::cas(key, seen, value),
                Output::Done((seen == held) != draws.per_mille(250)),
            )
        } else if draws.per_mille(500) {
            (Op::write(key, value), Output::Ok)
        } else {
            (Op::read(key), Output::value(seen))
        };
        if matches!(output, Output::Ok | Output::Done(true)) {
            versions.push(Some(value));
        }
        clocks[client] += 2 + draws.below(10);
        all.push((
            clocks[client],
            client as u32,
            op,
            (!draws.per_mille(unknown)).then_some(output),
        ));
    }
    all.sort_by_key(|&(call, ..)| call);
    let mut history = History::new();
    for (call, client, op, output) in all {
        let id = history.invoke(client, call, op);
        output
            .into_iter()
            .for_each(|output| history.complete(id, call + 1, output));
    }
    history
}

fn decide(history: &History) -> SequentialOutcome {
    decide_sequential(history, &CasRegister::default(), &Options::default(), 1 << 30, None).expect("the operations fit")
}

fn compare_distinct(seeds: std::ops::Range<u64>) {
    let (mut consistent, mut explained) = (0, 0);
    for seed in seeds.clone() {
        let history = draw_distinct(seed);
        let is_consistent = InOrderOfClients(&history).visit(&CasRegister::default());
        consistent += u64::from(is_consistent);
        match decide(&history) {
            SequentialOutcome::Consistent(_) => assert!(is_consistent, "seed {seed}"),
            SequentialOutcome::Inconsistent(conflict) => {
                assert!(!is_consistent && !conflict.operations.is_empty(), "seed {seed}");
                explained += u64::from(conflict.reason.contains("#1"));
            }
            other => panic!("seed {seed}: {other:?}"),
        }
    }
    let count = seeds.end - seeds.start;
    println!("of {count} histories {consistent} are consistent, and {explained} have a proof that they are not");
    assert!((count / 4..count * 3 / 4).contains(&consistent));
    assert!(explained * 100 >= (count - consistent) * 99);
}

#[test]
fn with_distinct_values_the_verdict_is_that_of_all_orders() {
    compare_distinct(0..1_000);
}

#[test]
#[ignore = "it takes long: `make fuzz-checker`"]
fn with_distinct_values_the_verdict_is_that_of_all_orders_for_many_histories() {
    compare_distinct(1 << 32..(1 << 32) + 100_000);
    accept_skewed(1 << 32..(1 << 32) + 10_000);
}

const LAGGING: Lagging = Lagging {
    operations: 1_000,
    clients: 30,
    keys: 5,
    values: 0,
    lag: 20,
    cas: 0,
    unknown: 50,
    is_concurrent: true,
    is_skewed: false,
    flaw: Flaw::None,
};

#[test]
fn long_histories_of_lagging_replicas_are_decided_both_ways() {
    for (seed, (keys, cas, is_skewed)) in (0..).zip([(1, 0, true), (1, 250, false), (5, 0, false), (50, 250, false)]) {
        let shape = Lagging {
            keys,
            cas,
            is_skewed,
            ..LAGGING
        };
        assert!(
            matches!(decide(&lagging::history(shape, seed)), SequentialOutcome::Consistent(_)),
            "{shape:?}"
        );
        let flaw = if keys == 1 { Flaw::ReadGoesBack } else { Flaw::Fork };
        let history = lagging::history(Lagging { flaw, ..shape }, seed);
        let SequentialOutcome::Inconsistent(conflict) = decide(&history) else {
            panic!("{shape:?} with {flaw:?} is not refused");
        };
        assert!(
            conflict.operations.len() <= 16 && conflict.reason.contains("none can come first"),
            "{conflict}"
        );
    }
}

/// Histories that are too long for brute force, and whose times mislead, make the search build on what it has learned.
fn accept_skewed(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        let (clients, keys, cas) = (4 + seed % 9, 3 + seed % 11, seed % 2 * 300);
        let shape = Lagging {
            operations: 200,
            clients,
            keys,
            cas,
            lag: seed % 7,
            is_skewed: true,
            ..LAGGING
        };
        let outcome = decide(&lagging::history(shape, seed));
        assert!(
            matches!(outcome, SequentialOutcome::Consistent(_)),
            "seed {seed}: {outcome:?}"
        );
    }
}

#[test]
fn what_is_consistent_by_construction_is_accepted_whatever_its_times() {
    accept_skewed(0..150);
}

#[test]
fn lagging_replicas_with_few_values_are_accepted() {
    for (seed, (operations, keys, is_concurrent)) in
        (0..).zip([(80, 1, false), (80, 1, true), (2_000, 1, false), (500, 5, false)])
    {
        let shape = Lagging {
            operations,
            keys,
            is_concurrent,
            values: 10,
            lag: 5,
            cas: 150,
            unknown: 0,
            ..LAGGING
        };
        assert!(
            matches!(decide(&lagging::history(shape, seed)), SequentialOutcome::Consistent(_)),
            "{shape:?}"
        );
    }
}

#[test]
fn a_refusal_lists_a_few_operations_and_says_what_each_waits_for() {
    let mut history = History::new();
    let steps = [
        (1, 1, true),
        (3, 7, true),
        (1, 2, true),
        (2, 2, false),
        (2, 7, false),
        (2, 1, false),
    ];
    for (call, (client, value, is_write)) in (0..).step_by(2).zip(steps) {
        let id = history.invoke(
            client,
            call,
            if is_write { Op::write("x", value) } else { Op::read("x") },
        );
        history.complete(id, call + 1, if is_write { Output::Ok } else { Output::value(value) });
    }
    let SequentialOutcome::Inconsistent(conflict) = decide(&history) else {
        panic!("client 2 sees the writes of client 1 backwards");
    };
    let expected = r#"key "x" alone has no order that its clients could have seen;
the cause is in these operations, listed in the order of each client:
  #1  client 1  write "x" 1  (called at 0)
  #2  client 1  write "x" 2  (called at 4)
  #3  client 2  read "x" -> 2  (called at 6)
  #4  client 2  read "x" -> 1  (called at 10)
(1) #1 cannot take effect before #2, or each of these would have to wait:
  #2 overwrites #1, which #4 has yet to read
  #4 comes after #3 in its client
  #3 reads what #2 writes
each of these has to wait, so none can come first:
  #1 must wait for #2, by (1)
  #2 comes after #1 in its client"#;
    assert_eq!(conflict.reason, expected);
}
