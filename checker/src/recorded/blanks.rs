//! Finds a history whose recorder has left out every value. Its pass would show little or nothing.

use crate::history::{Atom, History, Op, Operation, Output, Value};
use checker_core::internal::{Access, accesses};

/// Returns whether values are stored, and all values that are stored or read are null, or all are the empty string.
pub fn has_only_blanks(history: &History) -> bool {
    let mut operations = history.operations().chain(history.import().failed.iter().copied());
    let Some(first) = operations
        .clone()
        .find_map(|operation| list_stored(history, &operation).pop())
    else {
        return false;
    };
    let blank = history.value(first);
    matches!(blank, Value::Null | Value::Text(""))
        && operations.all(|operation| {
            let is_answer_blank = match operation.output {
                Some(Output::Value(answer)) => has_only(history.value(answer), blank),
                // A yes or no can be wrong without any value.
                Some(Output::Done(_)) => false,
                Some(Output::Ok) | None => true,
            };
            is_answer_blank && list_stored(history, &operation).iter().all(|value| *value == first)
        })
}

/// Returns whether some key is overwritten, but only writes change anything, and all have the same value.
pub fn has_one_written_value(history: &History) -> bool {
    let mut written = None;
    let mut writes = 0;
    for operation in history.operations() {
        match operation.op {
            Op::Read { .. } => {}
            Op::Write { value, .. } if *written.get_or_insert(value) == value => writes += 1,
            _ => return false,
        }
    }
    writes > history.keys().len()
}

fn list_stored(history: &History, operation: &Operation) -> Vec<Atom> {
    let Op::Txn { value, .. } = operation.op else {
        return operation.op.arguments().last().into_iter().collect();
    };
    let stored = accesses(history, value)
        .into_iter()
        .flatten()
        .filter_map(|access| match access {
            Access::Read(_) => None,
            Access::Write(_, value) | Access::Append(_, value) => Some(value),
        });
    stored.collect()
}

fn has_only(value: Value<'_>, blank: Value<'_>) -> bool {
    match value {
        Value::List(items) => items.iter().all(|item| item == blank),
        _ => value == blank,
    }
}
