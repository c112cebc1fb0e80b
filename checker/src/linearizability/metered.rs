//! The size of a key's own tables, for a check within a limit of memory.
//!
//! The methods account for what grows as they search, with [`checker_core::memory`].

use crate::history::{Atom, History, Op, OperationId, Output};
use crate::models::Kind;
use checker_core::linearizability::search::erased::AnyModel;

/// The size of the tables with an entry per operation, per step of a transaction, and per item of a response. These are
/// rounded up from the peaks of the benchmark.
const OPERATION_BYTES: u64 = 128;
const ACCESS_BYTES: u64 = 96;
const ITEM_BYTES: u64 = 8;

/// Estimates the memory that any method needs for the operations `ids` before it searches.
pub(super) fn partition_bytes(history: &History, model: &dyn AnyModel, ids: &[OperationId]) -> u64 {
    let length = |atom: Atom| match atom {
        Atom::List(list) => history.list(list).len() as u64,
        _ => 0,
    };
    let mut bytes = OPERATION_BYTES * ids.len() as u64;
    // The methods for these types copy the lists in operations; the others borrow them from the history.
    if matches!(model.kind(history), Kind::Set | Kind::Ledger | Kind::Transactions) {
        for &id in ids {
            let operation = history.operation(id);
            if let Op::Txn { value, .. } = operation.op {
                bytes += ACCESS_BYTES * length(value);
            }
            if let Some(Output::Value(value)) = operation.output {
                bytes += ITEM_BYTES * length(value);
            }
        }
    }
    bytes
}
