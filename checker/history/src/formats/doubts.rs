//! Judges the unknown fields for a caller that does not weigh readings, as that of [`History::read`].
//!
//! Such a caller checks only the literal history. So a field that says in words that an operation failed, or that
//! behaves as the missing key, refuses the file. Any other is only named in a note.

use super::evidence::{Cell, Column};
use super::text::tone::Tone;
use super::words;
use crate::History;
use crate::op::{Op, Output};
use crate::value::Atom;

/// Fails with the line and the words for a field that is likely to mean something.
pub(super) fn judge(history: &History, has_key_field: bool) -> Result<(), (u64, String)> {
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
        let keyed = count_keyed(history, column);
        let lacks_keys = history.keys() == [Atom::Null] && !matches!(history.operation(first.id).op, Op::Txn { .. });
        let is_like_key = !has_key_field && keyed == history.len() && !column.is_named(words::SETTINGS);
        if lacks_keys && (is_like_key || column.is_named_as_key && keyed > 0) {
            let what = format!(
                "it may be that `{name}` is a part of the key, which would change the verdict; give \
                 `--field key={name}`, or give `--ignore-field {name}`"
            );
            return Err((line(first.id), what));
        }
    }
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

/// Counts the requests that have a field which behaves as a key: it has several values that recur, and no response
/// changes it. Returns 0 for any other field.
fn count_keyed(history: &History, column: &Column) -> usize {
    let mut by_operation = vec![None; history.len()];
    let mut values = Vec::new();
    for cell in &column.cells {
        if !cell.is_late {
            by_operation[cell.id.index()] = Some(cell.number);
            values.push(cell.number);
        } else if by_operation[cell.id.index()] != Some(cell.number) {
            return 0;
        }
    }
    let count = values.len();
    values.sort_unstable();
    values.dedup();
    let is_key = column.is_named_as_key || values.len() < count && !counts_operations(history, column);
    if values.len() > 1 && is_key { count } else { 0 }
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
