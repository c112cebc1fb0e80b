//! A history passes from an unknown start exactly if brute force finds a start and an order.

use crate::support::checks::{starting_at, within_steps};
use checker::history::{Atom, History, Op, Operation, OperationId, Output, OwnedValue, Value};
use checker::internal::consistency::SequentialOutcome;
use checker::internal::linearizability::{self, Guide};
use checker::internal::models;
use checker::internal::recorded::start::{self, Guarantee, Solved};
use checker::linearizability::{Options, Refusal, Report, Spent, Verdict, Witness};
use checker::models::Model;
use checker::transactions::{self, IsolationVerdict, Level};

use crate::support::draws::Draws;
use crate::support::text::written;

const SEEDS: u64 = 200;

/// A request, and the responses that it may get.
type Call = (Op<OwnedValue>, Vec<Output<OwnedValue>>);

/// Parses JSON values that spaces separate.
fn values(texts: &str) -> Vec<OwnedValue> {
    texts.split(' ').map(|text| text.parse().unwrap()).collect()
}

fn pairs(firsts: &[OwnedValue], seconds: &[OwnedValue]) -> Vec<OwnedValue> {
    let all = firsts
        .iter()
        .flat_map(|first| seconds.iter().map(|second| vec![first.clone(), second.clone()]));
    all.map(OwnedValue::List).collect()
}

/// Returns the arguments of a model's requests, and the answers of its reads.
fn vocabulary(model: &str) -> (Vec<OwnedValue>, Vec<OwnedValue>) {
    let (arguments, answers) = match model {
        "kv" => (
            r#""" "a" "b" "ab""#,
            r#"null "a" "b" "aa" "ab" "ba" "bb" "aab" "aba" "abb" "bab""#,
        ),
        "counter" => ("1 2 -1", "-1 0 1 2 3 4 5"),
        "set" => ("1 2", "[] [1] [2] [3] [1,2] [3,1] [2,3] [1,2,3] [1,1]"),
        "append-list" => ("1 2", "[] [1] [2] [3] [1,1] [1,2] [2,1] [3,1] [3,2] [3,1,2] [1,2,1]"),
        "orders" => (r#"null "placed" "paid""#, r#"null "placed" "paid" "shipped""#),
        "versioned-register" => return (values("null 1 2"), pairs(&values("0 1 2 3"), &values("null 1 2"))),
        _ => ("null 1 2", "null 1 2 3"),
    };
    (values(arguments), values(answers))
}

fn draw_call(draws: &mut Draws, model: &str, key: OwnedValue) -> Call {
    let (arguments, answers) = vocabulary(model);
    let value = draws.pick(&arguments);
    let to = draws.pick(&arguments);
    let answers = answers.into_iter().map(Output::Value).collect();
    let done = vec![Output::Done(true), Output::Done(false)];
    match (model, draws.below(8)) {
        ("transactions", _) => draw_transaction(draws),
        (_, 0..3) => (Op::Read { key }, answers),
        ("counter", 3) => (Op::Add { key, value }, answers),
        ("counter", _) | ("set", 3 | 4) => (Op::Add { key, value }, vec![Output::Ok]),
        ("set", 5) => (Op::Add { key, value }, done),
        ("set", 6) => (Op::Remove { key, value }, done),
        ("set", _) => (Op::Contains { key, value }, done),
        ("append-list", _) | ("kv", 3 | 4) => (Op::Append { key, value }, vec![Output::Ok]),
        ("kv", 5) => (Op::Delete { key }, done),
        ("orders", _) => (Op::Transition { key, from: value, to }, done),
        ("register", _) | (_, 3 | 6) => (Op::Write { key, value }, vec![Output::Ok]),
        _ => (Op::Cas { key, from: value, to }, done),
    }
}

/// What the registers 0 and 1, and the list 2, are read as.
const HELD: [&str; 3] = ["null 1 2 3", "null 1 2", "[] [1] [3] [1,2] [3,1] [3,2]"];

fn draw_transaction(draws: &mut Draws) -> Call {
    let mut steps = Vec::new();
    let mut answers = vec![Vec::new()];
    for _ in 0..=draws.below(2) {
        let register = draws.below(3) as usize;
        if draws.per_mille(550) {
            steps.extend(values(&format!(r#"["r",{register}]"#)));
            let held = values(HELD[register]);
            answers = answers
                .iter()
                .flat_map(|read| held.chunks(1).map(move |last| [read, last].concat()))
                .collect();
        } else {
            let name = if register == 2 { "append" } else { "w" };
            steps.extend(values(&format!(r#"["{name}",{register},{}]"#, 1 + draws.below(2))));
        }
    }
    let mut outputs: Vec<_> = answers
        .into_iter()
        .map(|read| Output::Value(OwnedValue::List(read)))
        .collect();
    if draws.per_mille(100) {
        outputs = vec![Output::Done(false)];
    }
    (
        Op::Txn {
            key: OwnedValue::Null,
            value: OwnedValue::List(steps),
        },
        outputs,
    )
}

fn list_databases() -> Vec<Vec<(OwnedValue, OwnedValue)>> {
    let mut all = vec![Vec::new()];
    for (register, held) in (0..).zip(HELD) {
        let entries: Vec<_> = values(held)
            .into_iter()
            .map(|value| (OwnedValue::Integer(register), value))
            .collect();
        all = all
            .iter()
            .flat_map(|some| entries.chunks(1).map(move |last| [some, last].concat()))
            .collect();
    }
    all
}

/// Draws a history whose responses mostly fit the order of its calls, from one of `starts`.
fn draw_history<M: Model>(draws: &mut Draws, model: &M, starts: &[M::State], base: &History, keys: u64) -> History {
    let mut history = base.clone();
    let mut states: Vec<M::State> = (0..keys).map(|_| draws.pick(starts)).collect();
    let mut free_at = [0; 3];
    let mut clients = [0, 1, 2];
    for step in 0..2 + draws.below(6) {
        let key = draws.below(keys);
        let (op, outputs) = draw_call(draws, model.name(), OwnedValue::Integer(key as i64));
        let slot = draws.below(3) as usize;
        let call = free_at[slot].max(2 * step);
        let id = history.invoke(clients[slot], call, op.borrowed());
        let mut output = draws.pick(&outputs);
        for right in &outputs {
            let operation = Operation {
                output: history.intern_output(right.borrowed()),
                ..history.operation(id)
            };
            let mut state = states[key as usize].clone();
            if model.apply(&mut state, &history, &operation) && draws.per_mille(700) {
                states[key as usize] = state;
                output = right.clone();
                break;
            }
        }
        if draws.per_mille(130) {
            clients[slot] += 3;
        } else {
            free_at[slot] = call + 1 + draws.below(6);
            history.complete(id, free_at[slot] - 1, output.borrowed());
        }
    }
    history
}

type Precedes = fn(&Operation, &Operation) -> bool;
const REAL_TIME: Precedes = |one, other| one.returned.is_some_and(|returned| returned < other.call);
const PROGRAM: Precedes = |one, other| one.client == other.client && REAL_TIME(one, other);

/// Tries every order of `rest`, from all `states` of each key. An operation without an output need not happen.
fn has_order<M: Model>(
    history: &History,
    model: &M,
    rest: &[Operation],
    states: &[Vec<M::State>],
    precedes: Precedes,
) -> bool {
    if rest.iter().all(|operation| operation.output.is_none()) {
        return true;
    }
    (0..rest.len()).any(|index| {
        let mut rest = rest.to_vec();
        let next = rest.remove(index);
        if rest
            .iter()
            .any(|other| other.output.is_some() && precedes(other, &next))
        {
            return false;
        }
        rest.retain(|other| !precedes(other, &next));
        let mut states = states.to_vec();
        let of_key = &mut states[usize::from(next.op.key() == Atom::Integer(1))];
        of_key.retain_mut(|state| model.apply(state, history, &next));
        of_key.dedup();
        !of_key.is_empty() && has_order(history, model, &rest, &states, precedes)
    })
}

/// Returns the operations as they were known when the stuck one returned, with those outside the core set free.
fn free_others(history: &History, refusal: &Refusal) -> Vec<Operation> {
    let mut operations = Vec::new();
    for (id, mut operation) in history.ids().zip(history.operations()) {
        if (operation.returned, id) > (refusal.stuck.returned, refusal.stuck.id) {
            operation.returned = None;
            operation.output = None;
        }
        if refusal.core.iter().all(|line| line.id != id) {
            operation.output = None;
            if let Op::Cas { key, to, .. } = operation.op {
                operation.op = Op::Write { key, value: to };
            }
        }
        operations.extend((Some(operation.call) <= refusal.stuck.returned).then_some(operation));
    }
    operations
}

fn solve(history: &History, model: &str) -> Solved<Report> {
    start::check_history_guided(history, model, &Options::default(), Guide::default()).unwrap()
}

/// `starts` holds every state that the drawn histories can tell apart, with atoms from `base`.
fn compare<M: Model>(model: &M, starts: &[M::State], base: &History) {
    let name = model.name();
    let states = [starts.to_vec(), starts.to_vec()];
    let mut refused = 0;
    let mut rescued = 0;
    for seed in 0..SEEDS {
        let keys = if name != "transactions" && seed % 3 == 0 { 2 } else { 1 };
        let history = draw_history(&mut Draws::new(seed), model, starts, base, keys);
        let all: Vec<Operation> = history.operations().collect();
        let Solved { answer, start, .. } = solve(&history, name);
        let case = format!("seed {seed}\n{}\n{answer}", written(&history));
        assert_eq!(
            answer.is_linearizable(),
            has_order(&history, model, &all, &states, REAL_TIME),
            "{case}"
        );
        match &answer.verdict {
            Verdict::Linearizable(witness) => {
                assert_eq!(start::verify_history(&history, name, witness).answer, Ok(()), "{case}");
                assert_eq!(
                    start.is_empty(),
                    checker::internal::brute::is_linearizable(&history, model),
                    "{case}"
                );
                rescued += u64::from(!start.is_empty());
            }
            Verdict::NotLinearizable(refusal) => {
                assert!(
                    !has_order(&history, model, &free_others(&history, refusal), &states, REAL_TIME),
                    "{case}"
                );
                assert!(
                    !case.contains("initial") && !refusal.sentence.contains("nobody had written"),
                    "{case}"
                );
                assert!(
                    refusal
                        .core
                        .iter()
                        .all(|line| line.described == history.describe(line.id)),
                    "{case}"
                );
                refused += 1;
            }
            Verdict::Unknown(_) => panic!("{case}"),
        }
        if keys == 1 {
            compare_witness(&history, model, starts);
        }
        if start::is_supported(name, Guarantee::Sequential) {
            let solved = start::decide_sequential_history(&history, name, &Options::default(), u64::MAX, None);
            match (
                solved.unwrap().answer,
                has_order(&history, model, &all, &states, PROGRAM),
            ) {
                (SequentialOutcome::Consistent(_), true) => {}
                (SequentialOutcome::Inconsistent(conflict), false) => {
                    let mut described = conflict.operations.iter().map(|&id| history.describe(id));
                    assert!(
                        described.all(|text| conflict.reason.contains(&text)),
                        "{case}\n{conflict}"
                    );
                }
                other => panic!("{case}\n{other:?}"),
            }
        }
        if name == "transactions" {
            let level = Level::ALL[seed as usize % Level::ALL.len()];
            compare_isolation(&history, level, has_order(&history, model, &all, &states, |_, _| false));
        }
    }
    assert!(
        refused.min(rescued) > SEEDS / 20,
        "{refused} refused, {rescued} passed only from another start"
    );
}

fn compare_witness<M: Model>(history: &History, model: &M, starts: &[M::State]) {
    let mut order: Vec<OperationId> = history.ids().collect();
    order.sort_by_key(|&id| history.operation(id).call);
    let mut states = starts.to_vec();
    states.retain_mut(|state| {
        order
            .iter()
            .all(|&id| model.apply(state, history, &history.operation(id)))
    });
    let verified = start::verify_history(history, model.name(), &Witness::from_orders([order]));
    assert_eq!(verified.answer.is_err(), states.is_empty(), "{}", written(history));
}

/// Runs the ordinary check, which `isolation.rs` compares with all orders, from every start.
fn compare_isolation(history: &History, level: Level, is_serializable: bool) {
    let mut verdicts = list_databases().into_iter().map(|initial| {
        transactions::check_isolation(history, &initial, level, 100_000, u64::MAX, None)
            .unwrap()
            .verdict
    });
    let verdict = start::check_isolation(history, level, 10_000_000, u64::MAX, None)
        .unwrap()
        .answer
        .verdict;
    let is_right = match verdict {
        IsolationVerdict::Consistent => verdicts.any(|other| other == verdict),
        IsolationVerdict::Inconsistent(_) => {
            (!is_serializable || level.uses_real_time() || level.uses_session_order())
                && verdicts.all(|other| other != IsolationVerdict::Consistent)
        }
        IsolationVerdict::Unknown(_) => verdicts.any(|other| matches!(other, IsolationVerdict::Unknown(_))),
    };
    assert!(is_right, "{level}: {verdict:?}\n{}", written(history));
}

fn list_collections<C: FromIterator<Atom>>(model: &str) -> Vec<C> {
    let history = History::new();
    let lists = vocabulary(model).1.into_iter().map(|list| {
        let OwnedValue::List(items) = list else {
            panic!("{model} is read as a list")
        };
        items.iter().filter_map(|item| history.atom(item.as_value())).collect()
    });
    lists.collect()
}

#[test]
fn registers_agree_with_brute_force() {
    let base = History::new();
    compare(&models::Register::default(), &values("null 1 2 3"), &base);
    compare(&models::CasRegister::default(), &values("null 1 2 3"), &base);
    compare(&models::Orders::default(), &vocabulary("orders").1, &base);
    let held = [Atom::Null, Atom::Integer(1), Atom::Integer(2), Atom::Integer(3)];
    let starts: Vec<_> = (0..4).flat_map(|version| held.map(|value| (version, value))).collect();
    compare(&models::VersionedRegister, &starts, &base);
}

#[test]
fn strings_agree_with_brute_force() {
    let starts = ["", "a", "b", "aa", "ab", "ba", "bb", "aab", "aba", "abb", "bab", "c"];
    compare(&models::KeyValue, &starts.map(String::from), &History::new());
}

#[test]
fn counters_and_collections_agree_with_brute_force() {
    let base = History::new();
    compare(&models::Counter, &(-15..=12).collect::<Vec<_>>(), &base);
    compare(&models::Set, &list_collections("set"), &base);
    compare(&models::AppendList, &list_collections("append-list"), &base);
}

#[test]
fn transactions_agree_with_brute_force() {
    let model = models::Transactions::default();
    let mut base = History::new();
    let mut starts = Vec::new();
    for database in list_databases() {
        let mut state = model.initial();
        for (register, value) in database {
            let steps = values(&format!(r#"[["w",{register},{value}]]"#).replace(' ', ""));
            let op = base.intern_op(Op::txn(Value::Null, steps[0].as_value())).unwrap();
            model.apply(
                &mut state,
                &base,
                &Operation {
                    client: 0,
                    call: 0,
                    returned: None,
                    op,
                    output: None,
                },
            );
        }
        starts.push(state);
    }
    compare(&model, &starts, &base);
}

fn push(history: &mut History, op: Op<Value<'_>>, output: Output<Value<'_>>) -> OperationId {
    let call = 2 * history.len() as u64;
    let id = history.invoke(0, call, op);
    history.complete(id, call + 1, output);
    id
}

#[test]
fn a_stale_read_gets_the_refusal_of_the_right_start() {
    let mut history = History::new();
    push(&mut history, Op::read("x"), Output::value(0));
    push(&mut history, Op::write("x", 3), Output::Ok);
    push(&mut history, Op::write("x", 4), Output::Ok);
    let stale = push(&mut history, Op::read("x"), Output::value(3));
    let options = starting_at(Some(OwnedValue::Integer(0)));
    let report = solve(&history, "register").answer;
    assert_eq!(report.refusal().unwrap().stuck.id, stale);
    assert_eq!(
        report,
        linearizability::check_history(&history, "register", &options).unwrap()
    );
}

#[test]
fn a_long_key_gets_its_second_candidate_unless_a_limit_is_reached() {
    let mut history = History::new();
    history.invoke(1, 0, Op::add("x", 5));
    let first = push(&mut history, Op::read("x"), Output::value(70));
    for total in 76..1200 {
        push(&mut history, Op::add("x", 1), Output::value(total));
    }
    let found = &solve(&history, "counter").start[0];
    assert_eq!((&found.value, found.shown_by), (&OwnedValue::Integer(70), first));

    // Now 70 fails, and 65 has to be tried too.
    push(&mut history, Op::read("x"), Output::value(70));
    assert!(solve(&history, "counter").answer.refusal().is_some());
    for (steps_max, memory_max, spent) in [
        (50, u64::MAX, Spent::Steps),
        (1 << 30, 1000, Spent::Configurations),
        (1 << 30, u64::MAX, Spent::Stopped),
    ] {
        let options = within_steps(steps_max);
        let guide = Guide {
            should_stop: Some(&|| spent == Spent::Stopped),
            memory_max: Some(memory_max),
            order: None,
        };
        let solved = start::check_history_guided(&history, "counter", &options, guide).unwrap();
        assert!(
            matches!(solved.answer.verdict, Verdict::Unknown(why) if why.spent == spent),
            "{spent}"
        );
    }
}
