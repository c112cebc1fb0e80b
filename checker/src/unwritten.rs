//! Finds a value that was read although nobody wrote it.
//!
//! A search for an order stops at the first operation that it cannot place, so a lost write would hide such a read. The
//! checks that count anomalies by kind find these values themselves.

use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;

use crate::history::{Atom, History, Op, Operation, OperationId, Output, OwnedValue, Value};

/// An operation that has found a value which nobody wrote.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnwrittenRead {
    /// The operation.
    pub id: OperationId,
    /// Says which operation has found which value.
    pub sentence: String,
}

/// The name of this anomaly, which is the same for transactions.
pub const NAME: &str = "unwritten-read";

/// Returns the first operation that has found a value which is not `initial`, and which no operation on its key writes,
/// not even one that failed. Returns `None` for a model that computes its values, as a counter does.
pub fn find(history: &History, model: &str, initial: Option<&OwnedValue>) -> Option<UnwrittenRead> {
    let is_collection = match model {
        "register" | "cas-register" | "kv" => false,
        "set" | "queue" | "stack" | "priority-queue" | "append-list" => true,
        _ => return None,
    };
    let mut written: HashSet<(Atom, Atom), FxBuildHasher> = HashSet::default();
    // The keys to whose strings something is appended. Their values are not those of single writes.
    let mut composed: HashSet<Atom, FxBuildHasher> = HashSet::default();
    for operation in history.operations().chain(history.import().failed.iter().copied()) {
        match operation.op {
            Op::Append { key, .. } if !is_collection => _ = composed.insert(key),
            op => written.extend(op.written().map(|value| (op.key(), value))),
        }
    }
    for (id, operation) in history.ids().zip(history.operations()) {
        let key = operation.op.key();
        let Some(found) = find_observed(&operation).filter(|_| !composed.contains(&key)) else {
            continue;
        };
        let values = match (operation.op, found) {
            (Op::Read { .. }, Atom::List(list)) if is_collection => history.list(list),
            _ => std::slice::from_ref(&found),
        };
        for &atom in values.iter().filter(|&&atom| !written.contains(&(key, atom))) {
            let value = history.value(atom);
            if !is_initial(value, initial, is_collection) {
                let interval = history.clock().interval(operation.call, operation.returned);
                let described = history.describe(id);
                let client = history.name_client(operation.client);
                let sentence = format!("`{described}` by {client} {interval} found {value}, which nobody wrote");
                return Some(UnwrittenRead { id, sentence });
            }
        }
    }
    None
}

fn find_observed(operation: &Operation) -> Option<Atom> {
    match (operation.op, operation.output?) {
        (Op::Read { .. } | Op::Dequeue { .. } | Op::Pop { .. } | Op::PopMin { .. }, Output::Value(value))
        | (Op::Cas { from: value, .. } | Op::Contains { value, .. }, Output::Done(true)) => Some(value),
        _ => None,
    }
}

fn is_initial(value: Value<'_>, initial: Option<&OwnedValue>, is_collection: bool) -> bool {
    matches!(value, Value::Null | Value::Text(""))
        || match initial {
            Some(OwnedValue::List(items)) if is_collection => items.iter().any(|item| item.as_value() == value),
            Some(initial) => initial.as_value() == value,
            None => false,
        }
}
