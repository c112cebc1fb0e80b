//! A brute-force reference checker: tries every order of a few operations against the sequential specification.
//!
//! This is the textbook definition of linearizability, with no optimization that would need a proof. It takes factorial
//! time, so it is only for tests and for the few operations of a core.

use crate::history::{History, OperationId};
use crate::models::Model;

/// The maximum number of operations per key that [`is_linearizable`] accepts.
pub const OPERATIONS_MAX: usize = 12;

/// Returns whether, for each key, all completed operations and some subset of the others have an order that respects
/// real time and that `model` accepts.
///
/// # Panics
///
/// When a key has more than [`OPERATIONS_MAX`] operations.
pub fn is_linearizable<M: Model>(history: &History, model: &M) -> bool {
    let mut keys: Vec<_> = history.operations().map(|operation| operation.op.key()).collect();
    keys.sort_unstable();
    keys.dedup();
    keys.into_iter().all(|key| {
        let rest: Vec<OperationId> = history
            .ids()
            .filter(|&id| history.operation(id).op.key() == key)
            .collect();
        assert!(
            rest.len() <= OPERATIONS_MAX,
            "{} operations have too many orders to try them all",
            rest.len()
        );
        has_order(history, model, &rest, &model.initial())
    })
}

/// Returns whether the operations in `rest` can be linearized starting from `state`.
fn has_order<M: Model>(history: &History, model: &M, rest: &[OperationId], state: &M::State) -> bool {
    let returned = |id: OperationId| history.operation(id).returned;
    if rest.iter().all(|&id| returned(id).is_none()) {
        return true;
    }
    rest.iter().any(|&next| {
        let operation = history.operation(next);
        let precedes = |&other: &OperationId| returned(other).is_some_and(|returned| returned < operation.call);
        let mut after = state.clone();
        if rest.iter().any(precedes) || !model.apply(&mut after, history, &operation) {
            return false;
        }
        let rest: Vec<OperationId> = rest.iter().copied().filter(|&id| id != next).collect();
        has_order(history, model, &rest, &after)
    })
}
