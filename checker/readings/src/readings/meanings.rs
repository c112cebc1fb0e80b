//! What a mark may mean for the operations that `marks` suspects, as readings.

use super::edits::Edits;
use super::field::{Field, FieldValue};

use super::survey::{Ending, Map, visit_reads};

use super::{Outcome, Reading};
use checker_core::history::{Atom, History, Op, OperationId, Output};
use checker_core::internal::formats::{Tone, words};

/// Returns whether the field is an amount that only writes or locks are given, and that nothing else explains.
pub(super) fn may_be_lifetime(field: &Field<'_>) -> bool {
    let mut given = field.bearers.iter().filter(|&&id| field.value(id).number > 0);
    let is_amount = |value: &FieldValue| match value.tone {
        Tone::Terms => value.number < 1 << 48 || field.column.is_named_as_lifetime(),
        tone => matches!(tone, Tone::Zero | Tone::Number | Tone::Measure | Tone::Success),
    };
    let is_round = field.counts.keys().all(|value| value.number % 5 == 0);
    // A 1 is more often the number of rows that a write changed.
    let is_count = field.column.is_of_known_field() || field.column.is_named(words::CHANGE_COUNTS);
    // A time that was measured is not round, and one for which a client waits does not outlast the call.
    let is_time = field.column.is_named(words::SHORT_UNITS) && (is_round || field.counts.len() == 1)
        || field.column.is_named_as_lifetime()
        || field.column.has_word("lease");
    if field.column.is_named(words::WAITS) {
        return false;
    }
    // A lock file has few other operations, so a number on all of them shows nothing.
    let is_everywhere = field.bearers.len() == field.history.len() && field.counts.keys().all(|value| value.number > 0);
    if is_everywhere && !field.column.is_named_as_lifetime() && !field.column.has_word("lease") {
        return false;
    }
    if is_everywhere {
        return field.counts.len() == 1 || field.column.is_named_as_lifetime();
    }
    field.is_of_request
        && (is_time || !field.column.is_circumstance)
        && given.all(|&id| {
            field.value(id).tone != Tone::Success
                && matches!(
                    field.history.operation(id).op,
                    Op::Write { .. }
                        | Op::Cas { .. }
                        | Op::Acquire { .. }
                        | Op::Enqueue { .. }
                        | Op::Add { .. }
                        | Op::Push { .. }
                )
        })
        && field.counts.keys().all(is_amount)
        && field
            .counts
            .keys()
            .any(|value| value.number > i64::from(is_count || field.counts.len() > 1))
        && (is_round || field.counts.len() == 1 || !field.is_derived_number())
}

pub(super) fn read_as_unknown(field: &Field<'_>, meaning: &'static str, ids: Vec<OperationId>) -> Option<Reading> {
    let first = *ids.iter().min()?;
    let says = "says that this operation, and any like it, did not end as recorded";
    let rule = field.state_rule("--unknown-if", &ids);
    let mut reading = field.read_as(meaning, says, first, move |history| history.set_outputs(&ids, None));
    if let Some(rule) = rule {
        reading.options[1] = rule;
    }

    Some(reading.against(Outcome::Fails))
}

pub(super) fn read_as_failed(field: &Field<'_>, meaning: &'static str, ids: Vec<OperationId>) -> Option<Reading> {
    let first = *ids.iter().min()?;
    // An error is no answer, and what marks writes too is an error. Anything else may be the answer no.
    let marks_writes = ids
        .iter()
        .any(|&id| matches!(field.history.operation(id).op, Op::Write { .. }));
    let is_error = marks_writes || field.survey.shapes.is_counter() || field.value(first).tone == Tone::Failure;
    let has_effects = field.survey.count(&ids, Ending::Effect) > 0;
    let says = "says that this operation, and any like it, had no effect or found nothing";
    let rule = field.state_rule("--failed-if", &ids).filter(|_| is_error);
    let mut reading = field.read_as(meaning, says, first, move |history| fail(history, &ids, is_error));
    if let Some(rule) = rule {
        reading.options[1] = rule;
    }
    reading.is_last = has_effects || is_error;
    Some(reading)
}

pub(super) fn fail(history: &mut History, ids: &[OperationId], is_error: bool) {
    let mut keep = vec![true; history.len()];
    for &id in ids {
        let mut operation = history.operation(id);
        let info = operation.op.info();
        let has_value = matches!(operation.output, Some(Output::Value(_)));
        if !is_error && has_value && info.arguments.is_empty() {
            history.set_outputs(&[id], Some(Output::Value(Atom::Null)));
        } else if !is_error && info.answers_done && info.name != "add" {
            history.set_outputs(&[id], Some(Output::Done(false)));
        } else {
            keep[id.index()] = false;
            operation.output = None;
            history.import_mut().failed.push(operation);
        }
    }
    history.retain_operations(&keep);
}

/// After a write that expires or deletes, reads may find nothing. After one that merges, they may find anything new.
pub(super) fn read_as_altered(
    field: &Field<'_>,
    meaning: &'static str,
    ids: &[OperationId],
    mut unknown: Vec<OperationId>,
) -> Option<Reading> {
    let (survey, history) = (field.survey, field.history);
    let first = *ids.iter().min().filter(|_| survey.may_be(Outcome::Fails))?;
    let has_only_writes = survey.shapes.arguments("append") == 0
        && matches!(survey.context.model.as_deref(), None | Some("kv" | "cas-register"));
    let tone = field.value(first).tone;
    let may_merge = if survey.shapes.is_counter() {
        ends_out_of_reach(history, ids)
    } else {
        !unknown.is_empty() && matches!(tone, Tone::Terms | Tone::Word | Tone::True)
    };
    // One word means one thing, and a condition has its own reading. Several may be options such as `NX` and `EX`.
    if tone == Tone::Number || unknown.iter().all(|&id| field.value(id) == field.value(first)) && tone != Tone::Terms {
        unknown.clear();
    }
    let before = unknown.len();
    let mut since: Map<Atom, u64> = Map::default();
    let mut ranked = None;
    // A write of unknown outcome may have the mark too.
    let marks = checker_core::sort::distinct(ids.iter().map(|&id| field.value(id)));
    let pending = field
        .bearers
        .iter()
        .filter(|&&id| history.returned(id).is_none() && marks.binary_search(&field.value(id)).is_ok());
    let mut expiries = Vec::new();
    for &id in ids.iter().chain(pending) {
        let operation = history.operation(id);
        let call = since.entry(operation.op.key()).or_insert(u64::MAX);
        *call = operation.call.min(*call);
        let expiry = match (operation.op, operation.output) {
            (_, Some(Output::Done(false))) => continue,
            (Op::Acquire { key }, Some(Output::Done(true))) => Op::Release { key, value: Atom::Null },
            (Op::Acquire { key }, Some(Output::Value(value @ Atom::Integer(_)))) => Op::Release { key, value },
            // Only this value expires, and not one that has replaced it.
            (Op::Write { key, value: from } | Op::Cas { key, to: from, .. }, _) if has_only_writes => Op::Cas {
                key,
                from,
                to: Atom::Null,
            },
            (Op::Write { key, .. } | Op::Cas { key, .. }, _) => Op::Write { key, value: Atom::Null },
            (Op::Add { key, value }, _) if survey.shapes.is_set() && !survey.context.is_eventual => {
                Op::Remove { key, value }
            }
            // A priority or a delay lets others overtake an element. One that expired is never seen.
            (Op::Enqueue { .. } | Op::Push { .. }, _) => {
                let may_expire =
                    field.column.is_named_as_lifetime() && survey.flows().is_seen[id.index()] != Some(true);
                ranked = (!field.column.is_named_as_lifetime()).then(|| history.row(id));
                unknown.extend(may_expire.then_some(id));
                continue;
            }
            _ => continue,
        };
        expiries.push((operation.call, expiry));
    }
    // An element may also overtake those without the mark, so any of them may take effect late.
    let elements: Vec<_> = history.ids().filter(|&id| Some(history.row(id)) == ranked).collect();
    if elements.iter().any(|&id| field.value(id) != field.value(elements[0])) {
        unknown.extend(elements);
    }
    for (id, operation) in history.ids().zip(history.operations()) {
        if since
            .get(&operation.op.key())
            .is_some_and(|&call| Some(call) <= operation.returned)
        {
            // The holder of a lease that has expired may get any answer.
            let mut is_affected = survey.ending(id) == Ending::Blank && !survey.shapes.is_counter()
                || matches!(operation.op, Op::Release { .. });
            visit_reads(history, &operation, &mut |key, value| {
                let is_new = matches!(value, Atom::Integer(_) | Atom::Text(_))
                    && !survey.flows().numbers.contains_key(&(key, value));
                is_affected |= may_merge && is_new;
            });
            unknown.extend(is_affected.then_some(id));
        }
    }
    if unknown.len() == before && expiries.is_empty() {
        return None;
    }
    let says = "changes what this operation does, as a time to live would";
    let reading = field.read_as(meaning, says, first, move |history| {
        history.set_outputs(&unknown, None);
        history.add_pending(&expiries);
    });
    Some(reading.against(Outcome::Fails))
}

/// Returns whether the last read of some counter is no sum of its additions, whichever of `marked` took effect. An
/// addition that did something else shifts all later totals, which one stale read does not.
fn ends_out_of_reach(history: &History, marked: &[OperationId]) -> bool {
    let marked = checker_core::sort::distinct(marked.iter().copied());
    let mut reads: Vec<Option<(OperationId, i128)>> = vec![None; history.keys().len()];
    for (id, operation) in history.ids().zip(history.operations()) {
        let last = &mut reads[history.key_place(id) as usize];
        if let (Op::Read { .. }, Some(Output::Value(Atom::Integer(total)))) = (operation.op, operation.output)
            && last.is_none_or(|(other, _)| history.call(other) <= operation.call)
        {
            *last = Some((id, total.into()));
        }
    }
    let mut bounds = vec![[0i128; 2]; reads.len()];
    for (id, operation) in history.ids().zip(history.operations()) {
        let key = history.key_place(id) as usize;
        if let (
            Op::Add {
                value: Atom::Integer(amount),
                ..
            },
            Some((read, _)),
        ) = (operation.op, reads[key])
            && Some(operation.call) <= history.returned(read)
        {
            let is_certain =
                operation.returned.is_some_and(|end| end < history.call(read)) && marked.binary_search(&id).is_err();
            bounds[key][0] += i128::from(if is_certain { amount } else { amount.min(0) });
            bounds[key][1] += i128::from(if is_certain { amount } else { amount.max(0) });
        }
    }
    reads
        .iter()
        .zip(bounds)
        .any(|(read, [least, most])| read.is_some_and(|(_, total)| total < least || total > most))
}
