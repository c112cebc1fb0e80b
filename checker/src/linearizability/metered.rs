//! A check within a limit of memory: its entry point, its result, and the size of a key's own tables.
//!
//! The methods account for what grows as they search, with [`crate::memory`].

use super::{Guide, Options, Report, Spent, Verdict, check_any};
use crate::history::{Atom, History, Op, OperationId, Output};
use crate::models::{Kind, Model, ModelMismatch};
use checker_core::linearizability::search::erased::AnyModel;
use checker_core::memory::Memory;

/// The size of the tables with an entry per operation, per step of a transaction, and per item of a response. These are
/// rounded up from the peaks of the benchmark.
const OPERATION_BYTES: u64 = 128;
const ACCESS_BYTES: u64 = 96;
const ITEM_BYTES: u64 = 8;

/// The result of [`check_within`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Metered {
    /// The result of the check.
    pub report: Report,
    /// Whether more memory might give a better answer: the verdict is unknown for lack of it, or it ran out while a
    /// refusal was explained whose core may not be minimal or whose return may not be the first.
    pub is_out_of_memory: bool,
}

impl Metered {
    pub(crate) fn new(report: Report, has_run_out: bool) -> Self {
        let is_cut_short = match &report.verdict {
            Verdict::Linearizable(_) => false,
            Verdict::NotLinearizable(refusal) => !refusal.is_core_minimal || !refusal.is_first,
            Verdict::Unknown(unfinished) => unfinished.spent == Spent::Configurations,
        };
        Metered {
            report,
            is_out_of_memory: is_cut_short && has_run_out,
        }
    }
}

/// Like [`check_guided`](super::check_guided), using at most about `memory_max` bytes besides the history.
///
/// The memory is counted, not measured, so the verdict is the same on every run. The count includes the heap behind
/// states ([`Sequential::heap_bytes`](crate::models::Sequential::heap_bytes)) and tables while they double. A verdict
/// that is unknown for lack of memory says [`Spent::Configurations`].
///
/// # Errors
///
/// Fails if an operation does not fit the model.
pub fn check_within<M: Model>(
    history: &History,
    model: &M,
    options: &Options,
    guide: Guide<'_>,
    memory_max: u64,
) -> Result<Metered, ModelMismatch> {
    let memory = Memory::new(memory_max);
    let report = check_any(history, model, options, guide, Some(&memory))?;
    Ok(Metered::new(report, memory.has_run_out()))
}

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
