//! Judges the unknown fields for a caller that does not weigh readings, as that of [`History::read`].
//!
//! Such a caller checks only the literal history. So a field that says in words that an operation failed, or that
//! behaves as the missing key, refuses the file. One that singles out or groups operations becomes a [`Doubt`].

use super::evidence::{Cell, Column};
use super::text::tone::Tone;
use super::words;
use crate::History;
use crate::import::Doubt;
use crate::op::{OPERATIONS, Op, Output};
use crate::operation::OperationId;
use crate::value::Atom;

/// Gives `history` its doubts, or returns the line and the words for a field that is likely to mean something.
pub(super) fn keep(history: &mut History, has_key_field: bool) -> Result<(), (u64, String)> {
    let mut doubts = Vec::new();
    for column in &history.import.evidence.columns {
        let name = &column.name;
        let Some(first) = column.cells.first() else { continue };
        let line = |id| history.line(id).unwrap_or(1);
        if let Some(cell) = column.cells.iter().find(|cell| contradicts(history, column, cell)) {
            let mut what = format!(
                "it may be that `{name}` says that this operation did not end as recorded, which would change the \
                 verdict; record that in the known fields"
            );
            if !column.is_of_known_field() {
                what += &format!(", or give `--ignore-field {name}`");
            }
            return Err((line(cell.id), what));
        }
        if column.is_circumstance {
            continue;
        }
        let parts = list_parts(history, column);
        let lacks_keys = history.keys() == [Atom::Null] && !matches!(history.operation(first.id).op, Op::Txn { .. });
        let is_like_key = !has_key_field && parts.len() == history.len() && !column.is_named(words::SETTINGS);
        if lacks_keys && (is_like_key || column.is_named_as_key && !parts.is_empty()) {
            let what = format!(
                "it may be that `{name}` is a part of the key, which would change the verdict; give \
                 `--field key={name}`, or give `--ignore-field {name}`"
            );
            return Err((line(first.id), what));
        }
        let operations = list_unusual(history, column);
        if !operations.is_empty() || !parts.is_empty() {
            doubts.push(Doubt {
                field: name.clone(),
                line: line(*operations.first().unwrap_or(&first.id)),
                operations,
                parts,
            });
        }
    }
    history.import.doubts = doubts;
    Ok(())
}

/// Returns whether `cell` speaks against the recorded answer of its operation.
fn contradicts(history: &History, column: &Column, cell: &Cell) -> bool {
    let operation = history.operation(cell.id);
    let Some(output) = operation.output else { return false };
    let status = Tone::of_status(cell.number).filter(|_| column.is_named_as_outcome && cell.number > 0);
    match (status.unwrap_or(cell.tone), output) {
        (Tone::Denial | Tone::NoSuccess | Tone::Void, Output::Done(false))
        | (Tone::Denial, Output::Value(Atom::Null)) => false,
        (Tone::Failure, Output::Done(false)) => !matches!(operation.op, Op::Txn { .. }),
        (Tone::Terms, _) => matches!(operation.op, Op::Write { .. }) && column.is_named(words::CONDITIONS),
        // A struct has its `ok` unset on every kind of operation that does not use it.
        (Tone::NoSuccess, _) if column.name == "ok" => {
            history.import.evidence.has_needless_ok
                || history.import.evidence.has_ok_on_reads
                || column.cells.len() == history.len()
        }
        (tone, _) => tone.is_adverse() && (column.is_named_as_outcome || column.is_named(words::POSSIBLE_OUTCOMES)),
    }
}

/// Numbers the values of a field that behaves as a key: it belongs to the request, and has several values that recur.
fn list_parts(history: &History, column: &Column) -> Vec<(OperationId, u32)> {
    let mut by_operation = vec![None; history.len()];
    let mut values = Vec::new();
    for cell in &column.cells {
        if !cell.is_late {
            by_operation[cell.id.index()] = Some(cell.number);
            values.push(cell.number);
        } else if by_operation[cell.id.index()] != Some(cell.number) {
            return Vec::new();
        }
    }
    let count = values.len();
    values.sort_unstable();
    values.dedup();
    let mut parts = Vec::new();
    if values.len() > 1 && (column.is_named_as_key || values.len() < count && !counts_operations(history, column)) {
        for cell in column.cells.iter().filter(|cell| !cell.is_late) {
            parts.push((cell.id, values.partition_point(|&other| other < cell.number) as u32));
        }
    }
    parts
}

/// Returns whether the field is a number that rises with each request of a client.
fn counts_operations(history: &History, column: &Column) -> bool {
    let mut latest = hashbrown::HashMap::with_hasher(rustc_hash::FxBuildHasher);
    column.cells.iter().filter(|cell| !cell.is_late).all(|cell| {
        let number = cell.number as u64;
        matches!(cell.tone, Tone::Zero | Tone::Number)
            && latest.insert(history.operation(cell.id).client, number) < Some(number)
    })
}

/// Returns the completed operations whose value is not the one that most of their kind have.
fn list_unusual(history: &History, column: &Column) -> Vec<OperationId> {
    let mut values = vec![None; history.len()];
    for cell in &column.cells {
        values[cell.id.index()] = Some(cell.number);
    }
    let mut ids: Vec<OperationId> = history.ids().collect();
    ids.retain(|&id| history.returned(id).is_some());
    // The majority vote of Boyer and Moore, for each kind.
    let mut usual = [None; OPERATIONS.len()];
    let mut leads = [0i64; OPERATIONS.len()];
    for &id in &ids {
        let row = history.row(id);
        if leads[row] == 0 {
            usual[row] = values[id.index()];
        }
        leads[row] += if usual[row] == values[id.index()] { 1 } else { -1 };
    }
    let is_usual = |id: OperationId| usual[history.row(id)] == values[id.index()];
    leads.fill(0);
    for &id in &ids {
        leads[history.row(id)] += if is_usual(id) { 1 } else { -1 };
    }
    ids.retain(|&id| !is_usual(id) && leads[history.row(id)] >= 0);
    ids
}
