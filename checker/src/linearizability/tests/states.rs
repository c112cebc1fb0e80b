//! Tests the state sweep against the search, on transaction histories with few values that are too long for brute
//! force.

use proptest::prelude::*;

use crate::history::{History, Op, OperationId, Output, OwnedValue};
use crate::internal::models::Transactions;
use crate::linearizability::{Witness, items};
use crate::models::Model;
use checker_core::budget::Budget;
use checker_core::linearizability::search::automaton::Automaton;
use checker_core::linearizability::search::state_sweep::sweep;
use checker_core::linearizability::search::timeline::Timeline;
use checker_core::linearizability::search::{Outcome, run};

/// One of two registers, and the value written or `None` for a read.
type Access = (u8, Option<u8>);

/// A client's turn: the preceding pause, the duration, the linearization point, the accesses, and the outcome.
type Turn = (u64, u64, u64, Vec<Access>, u8);

fn turns() -> impl Strategy<Value = Vec<Turn>> {
    let access = (0..2u8, prop::option::of(0..3u8));
    prop::collection::vec(
        (0..4u64, 0..8u64, 0..9u64, prop::collection::vec(access, 1..4), 0..16u8),
        1..28,
    )
}

fn list(items: Vec<OwnedValue>) -> OwnedValue {
    OwnedValue::List(items)
}

/// One response in sixteen is wrong, and as many are lost.
fn history_of(turns: &[Turn], clients: usize) -> History {
    let mut free_at = vec![0; clients];
    let mut drawn = Vec::new();
    for (index, (pause, lasts, point, accesses, fate)) in turns.iter().enumerate() {
        let client = index % clients;
        let call = free_at[client] + pause;
        free_at[client] = call + lasts + 1;
        drawn.push((
            call * 8 + lasts * point.min(&8),
            index,
            call,
            call + lasts,
            accesses,
            *fate,
        ));
    }
    drawn.sort_unstable();
    let mut held = [OwnedValue::Null, OwnedValue::Null];
    let mut rows = Vec::new();
    for (_, index, call, returned, accesses, fate) in drawn {
        let (mut asked, mut read) = (Vec::new(), Vec::new());
        for &(register, written) in accesses {
            let name = OwnedValue::Integer(register.into());
            if let Some(value) = written {
                let value = OwnedValue::Integer(value.into());
                held[usize::from(register)] = value.clone();
                asked.push(list(vec![OwnedValue::Text("w".into()), name, value]));
            } else {
                asked.push(list(vec![OwnedValue::Text("r".into()), name]));
                read.push(if fate == 0 {
                    OwnedValue::Integer(1)
                } else {
                    held[usize::from(register)].clone()
                });
            }
        }
        rows.push((
            call,
            index % clients,
            list(asked),
            (fate != 1).then_some((returned, list(read))),
        ));
    }
    rows.sort();
    let mut history = History::new();
    for (call, client, asked, answer) in &rows {
        let op = Op::Txn {
            key: OwnedValue::Null.as_value(),
            value: asked.as_value(),
        };
        let id = history.invoke(*client as u32, *call, op);
        if let Some((returned, read)) = answer {
            history.complete(id, *returned, Output::Value(read.as_value()));
        }
    }
    history
}

/// Checks the sweep against the search, and returns whether the sweep decided.
fn hold(history: &History) -> Result<bool, TestCaseError> {
    let model = Transactions::default();
    let ids: Vec<OperationId> = history.ids().collect();
    let compiled = model.compile(history, &ids, &|_| true).expect("fits");
    let (specification, steps) = (&compiled.specification, &compiled.steps);
    let items = items(history, &ids, &compiled);
    let (mut automaton, taken) = Automaton::new(specification, steps, &items, None);
    let mut budget = Budget::of_steps(10_000_000);
    let Some(swept) = sweep(&mut automaton, &taken, &items, &mut budget, 1) else {
        return Ok(false);
    };
    let mut budget = Budget::of_steps(10_000_000);
    let searched = run::<_, u64>(specification, steps, &items, Timeline::new(&items), &mut budget, 0);
    let order_of = |order: &[u32]| {
        order
            .iter()
            .map(|&item| ids[items[item as usize].step as usize])
            .collect()
    };
    match (swept, searched) {
        (_, Outcome::Exhausted { .. }) => {}
        (Outcome::Order(order), searched) => {
            prop_assert!(
                matches!(searched, Outcome::Order(_)),
                "an order is found where there is none"
            );
            let mut witness = Witness::default();
            witness.push_order(order_of(&order));
            prop_assert_eq!(witness.verify(history, &model), Ok(()));
        }
        (
            Outcome::Impossible {
                due, returns, tails, ..
            },
            Outcome::Impossible {
                due: other,
                returns: others,
                ..
            },
        ) => {
            prop_assert_eq!((due, returns), (other, others));
            prop_assert_eq!(tails.len(), 1);
        }
        (swept, searched) => prop_assert!(false, "{:?} {:?}", swept, searched),
    }
    Ok(true)
}

#[test]
fn transactions_of_few_values_are_swept_as_they_are_searched() {
    let mut runner = proptest::test_runner::TestRunner::new(ProptestConfig {
        cases: 600,
        failure_persistence: None,
        ..ProptestConfig::default()
    });
    let (all, told) = (std::cell::Cell::new(0), std::cell::Cell::new(0));
    let swept = runner.run(&turns(), |turns| {
        for clients in [3, 8] {
            all.set(all.get() + 1);
            told.set(told.get() + u32::from(hold(&history_of(&turns, clients))?));
        }
        Ok(())
    });
    swept.unwrap_or_else(|error| panic!("{error}"));
    assert!(told.get() > all.get() / 4, "{} of {}", told.get(), all.get());
}
