//! A second try at transactions that have defeated the search.
//!
//! Each transaction of unknown outcome can double the search. Most of them never happened, which shows in that nobody
//! read what they wrote. An order of the others is an order of the whole history. If there is none, nothing follows.

use crate::history::{History, Op, OperationId, Output, Value};
use crate::linearizability::{Guide, Options, Verdict, check_history_guided};
use crate::sort;

/// Returns an order of `history` in which no transaction of unknown outcome takes effect unless it may have been seen.
pub fn find_order(history: &History, options: &Options, mut guide: Guide<'_>) -> Option<Vec<OperationId>> {
    let results = history.operations().flat_map(|operation| match operation.output {
        Some(Output::Value(results)) => history.items(results),
        _ => &[],
    });
    let seen = sort::distinct(results.copied());
    let mut keep = Vec::new();
    for operation in history.operations() {
        let Op::Txn { value, .. } = operation.op else {
            return None;
        };
        let may_be_seen = history.items(value).iter().any(|&access| match *history.items(access) {
            [kind, _, written, ..] => history.value(kind) != Value::Text("w") || seen.binary_search(&written).is_ok(),
            _ => false,
        });
        keep.push(operation.returned.is_some() || may_be_seen);
    }
    if !keep.contains(&false) {
        return None;
    }
    if let Some(memory_max) = &mut guide.memory_max {
        *memory_max = memory_max.checked_sub(history.bytes())?;
    }
    let mut reduced = history.clone();
    reduced.retain_operations(&keep);
    let options = Options {
        core_steps_max: 0,
        ..options.clone()
    };
    let report = check_history_guided(&reduced, "transactions", &options, guide).ok()?;
    let Verdict::Linearizable(witness) = report.verdict else {
        return None;
    };
    let kept: Vec<OperationId> = history.ids().filter(|id| keep[id.index()]).collect();
    Some(witness.orders().flatten().map(|id| kept[id.index()]).collect())
}
