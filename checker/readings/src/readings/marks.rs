//! Reads an unknown field as a mark on some operations: they failed, timed out, expire, had a condition or are final.
//!
//! The field's values sort the operations into groups. A group is suspect if its value says so, or if it differs from
//! what operations of its kind usually have. The data clear it if its operations evidently worked, or if it only
//! repeats their answers.

use std::cmp::Reverse;

use super::field::{Field, FieldValue};
use super::meanings::{may_be_lifetime, read_as_altered, read_as_failed, read_as_unknown};
use super::survey::Ending;
use super::{Outcome, Reading};
use checker_core::history::{OPERATIONS, Op, OperationId};
use checker_core::internal::formats::{Tone, identify, words};

/// A field with more different words than this holds names, not codes.
pub(super) const CODES_MAX: usize = 8;

/// So many operations can share a value by accident, or all show the same violation.
pub(super) const FEW: usize = 2;

/// The operations that a field may speak against.
#[derive(Default)]
pub(super) struct Suspects {
    /// Those whose outcome may be unknown.
    pub(super) unknown: Vec<OperationId>,
    /// Those that may have had no effect, or found nothing.
    pub(super) failed: Vec<OperationId>,
    /// Those that may have had another effect.
    altered: Vec<OperationId>,
}

/// Operations by a value, in the order of the values. There are few, and a `BTreeMap` is costly to compile.
type Groups<K = FieldValue> = Vec<(K, Vec<OperationId>)>;

fn add_to_group<K: Ord>(groups: &mut Groups<K>, value: K, id: OperationId) {
    match groups.binary_search_by(|(other, _)| other.cmp(&value)) {
        Ok(place) => groups[place].1.push(id),
        Err(place) => groups.insert(place, (value, vec![id])),
    }
}

fn take_group<K: Eq>(groups: &mut Groups<K>, value: &K) -> Option<Vec<OperationId>> {
    let place = groups.iter().position(|(other, _)| other == value)?;
    Some(groups.remove(place).1)
}

pub(super) fn list(field: &Field<'_>) -> Vec<Reading> {
    let mut suspects = Suspects::default();
    let mut inverse = Vec::new();
    add_stated(field, &mut suspects);
    // A coarse clock gives many records one time, which marks none of them.
    if !field.column.is_circumstance && !words::NON_MARKS.contains(&field.column.name) {
        inverse = add_unusual(field, &mut suspects).unwrap_or_default();
    }
    if field.survey.may_be(Outcome::Fails) && may_be_lifetime(field) {
        suspects
            .altered
            .extend(field.bearers.iter().filter(|&&id| field.value(id).number > 0));
    }
    let mut readings = Vec::new();
    readings.extend(read_as_unknown(field, "unknown", suspects.unknown.clone()));
    readings.extend(read_as_failed(field, "failed", suspects.failed));
    readings.extend(inverse);
    readings.extend(read_as_altered(field, "altered", &suspects.altered, suspects.unknown));
    readings
}

/// Reads a code as a failure, whatever the field is called, if only writes that nobody saw have it. Those that were
/// seen must all have one other code.
pub(super) fn find_unseen(field: &Field<'_>) -> Option<Reading> {
    let survey = field.survey;
    if !survey.has_failed()
        || field.counts.len() > CODES_MAX
        || field.column.is_circumstance
        || field.is_derived_number()
    {
        return None;
    }
    let is_seen = &survey.flows().is_seen;
    let mut codes = Groups::new();
    for &id in &field.bearers {
        add_to_group(&mut codes, field.value(id), id);
    }
    let has_one_success = codes
        .iter()
        .filter(|(_, ids)| ids.iter().any(|id| is_seen[id.index()] == Some(true)))
        .count()
        == 1;
    // An identifier differs in each record, but is of one kind in all. A status has other words for a read.
    let stems = field
        .column
        .spellings
        .iter()
        .map(|(_, text)| text.split(' ').next().filter(|_| text.contains(' ')));
    let has_codes = 2 * field.counts.len() <= field.bearers.len() || checker_core::sort::distinct(stems).len() > 1;
    codes.retain(|(value, ids)| {
        value.tone != Tone::Measure
            && ids
                .iter()
                .all(|&id| survey.ending(id) == Ending::Effect && is_seen[id.index()] == Some(false))
    });
    let follows = field.follows_client().max(field.follows_key());
    if !has_one_success || !has_codes || follows.is_some_and(|recurring| recurring > 0) {
        return None;
    }
    let ids = codes.into_iter().flat_map(|(_, ids)| ids).collect();
    Some(read_as_failed(field, "failed", ids)?.against(Outcome::Fails))
}

/// Adds the operations whose value speaks against their record.
pub(super) fn add_stated(field: &Field<'_>, suspects: &mut Suspects) {
    let (survey, history) = (field.survey, field.history);
    // A flag that only operations with an answer of yes or no ever set may be that answer.
    let can_refuse = |id: &OperationId| OPERATIONS[history.row(*id)].answers_done;
    let is_answer = field.bearers.iter().all(|&id| {
        matches!(
            history.operation(id).op,
            Op::Cas { .. } | Op::Acquire { .. } | Op::Contains { .. }
        )
    }) && !field.bearers.iter().any(|&id| survey.ending(id) == Ending::Refused);
    let mut groups: Groups<Tone> = Groups::new();
    for &id in &field.bearers {
        let tone = match field.value(id).tone {
            Tone::False if is_answer && field.counts.len() == 1 && field.bearers.len() <= FEW => Tone::Denial,
            tone => tone,
        };
        if tone >= Tone::Success && survey.ending(id) != Ending::Unknown {
            add_to_group(&mut groups, tone, id);
        }
    }
    let is_lifetime = field.column.is_named_as_lifetime();
    let successes = take_group(&mut groups, &Tone::Success).unwrap_or_default();
    for (tone, mut ids) in groups {
        let found = survey.count(&ids, Ending::Found);
        let empty = survey.count(&ids, Ending::Nothing) + survey.count(&ids, Ending::Blank);
        // A struct has its flag unset on every kind of operation that does not use it.
        let is_used = || {
            !successes.is_empty()
                || field.column.name == "ok"
                    && history
                        .ids()
                        .all(|id| can_refuse(&id) || history.returned(id).is_none() || field.value(id).tone == tone)
                    && history.ids().any(|id| can_refuse(&id))
        };
        if matches!(tone, Tone::NoSuccess | Tone::Void) && successes.iter().all(can_refuse) && is_used() {
            ids.retain(can_refuse);
        } else if found > 0 && ids.len() == history.len() - history.unknown_outcomes()
            || found > FEW.max(empty) && successes.is_empty() && survey.shapes.arguments("txn") == 0
        {
            // The word is about something else, such as the fault that the test injects.
            continue;
        }
        let is_miss = tone == Tone::NoSuccess && is_comma_ok(field, &ids);
        if field.column.name == "ok" && survey.count(&ids, Ending::Effect) > 0 {
            // Where `ok` reports the errors of writes, a refusal may be an error too.
            suspects
                .unknown
                .extend(history.ids().filter(|&id| survey.ending(id) == Ending::Refused));
        }
        for id in ids {
            let op = history.operation(id).op;
            match (tone, survey.ending(id)) {
                (Tone::Terms, _) if matches!(op, Op::Write { .. } | Op::Acquire { .. }) => {
                    suspects.unknown.extend((!is_lifetime).then_some(id));
                    suspects.altered.push(id);
                }
                // What was never tried, or was undone, was not refused for the state that it found.
                (Tone::Void, Ending::Refused) if !may_be_no(field, id) => suspects.unknown.push(id),
                // The value agrees with the answer.
                (Tone::Terms, _)
                | (Tone::Denial, Ending::Nothing)
                | (Tone::Denial | Tone::NoSuccess | Tone::Void, Ending::Refused) => {}
                (Tone::Failure, Ending::Refused) if matches!(op, Op::Txn { .. }) => {}
                (_, Ending::Nothing) if is_miss => {}
                (Tone::Denial, Ending::Blank | Ending::Effect) => suspects.failed.push(id),
                (Tone::NoSuccess, Ending::Blank | Ending::Effect)
                | (Tone::Failure | Tone::Void | Tone::Mixed, Ending::Effect) => {
                    suspects.failed.push(id);
                    suspects.unknown.push(id);
                }
                _ => suspects.unknown.push(id),
            }
        }
    }
}

/// Returns whether a value that denies the effect of `id` may be its answer, as `"swapped": false` and "rejected" may.
fn may_be_no(field: &Field<'_>, id: OperationId) -> bool {
    let number = field.value(id).number;
    number == 0
        || words::REJECTIONS.iter().any(|word| identify(word) == number)
        || field.column.is_named(words::REJECTIONS)
        || matches!(field.history.operation(id).op, Op::Txn { .. })
}

/// Returns whether a flag that is false on `ids` says "found", as the `ok` of Go's `value, ok` does.
fn is_comma_ok(field: &Field<'_>, ids: &[OperationId]) -> bool {
    let survey = field.survey;
    let is_only_on_reads = survey.count(&field.bearers, Ending::Effect) == 0 && field.column.name == "ok";
    survey.may_find_nothing()
        && repeats_answers(field, ids)
        && (is_only_on_reads || ids.iter().any(|&id| survey.is_early(id)))
}

/// Returns whether `ids` are exactly the operations of their kinds that were refused or found nothing.
fn repeats_answers(field: &Field<'_>, ids: &[OperationId]) -> bool {
    let (survey, history) = (field.survey, field.history);
    let rows = ids.iter().fold(0u32, |rows, &id| rows | 1 << history.row(id));
    let mut others = history
        .ids()
        .filter(|id| rows & 1 << history.row(*id) != 0 && ids.binary_search(id).is_err());
    ids.iter().all(|&id| survey.ending(id).is_negative())
        && !others.any(|id| matches!(survey.ending(id), Ending::Nothing | Ending::Refused))
}

/// Groups the completed operations by their value. Identifiers and measurements all count as one value.
fn group(field: &Field<'_>) -> Groups {
    let counted: usize = field.counts.values().sum();
    let has_usual = field
        .counts
        .values()
        .any(|&count| count > FEW && 4 * count >= 3 * counted);
    let has_codes = field.counts.len() <= FEW || field.counts.len() <= CODES_MAX.min(counted - 1);
    // A field that only repeats the client or the key marks nothing.
    let recurring = field.follows_client().max(field.follows_key()).unwrap_or(0);
    let is_everywhere = field.bearers.len() == field.history.len();
    let is_explained = is_everywhere && field.is_beyond_accident(recurring) || field.is_derived_number();
    let mut groups = Groups::new();
    for id in field.history.ids().filter(|&id| field.history.returned(id).is_some()) {
        let value = field.value(id);
        let (tone, number) = match value.tone {
            tone if tone > Tone::Success => continue,
            Tone::Absent | Tone::Success => (value.tone, 0),
            _ if is_explained => (Tone::Measure, 0),
            Tone::True | Tone::False | Tone::Zero => (value.tone, 0),
            Tone::Number if value.number < 0 => (Tone::Number, -1),
            Tone::Number | Tone::Label if has_usual && has_codes => (value.tone, value.number),
            Tone::Word if has_codes && (has_usual || recurring == 0 || !is_everywhere) => (value.tone, value.number),
            _ => (Tone::Measure, 0),
        };
        add_to_group(&mut groups, FieldValue { tone, number }, id);
    }
    groups
}

/// Adds the operations whose value is unusual for their kind. Returns the readings in which the usual one is the mark.
fn add_unusual(field: &Field<'_>, suspects: &mut Suspects) -> Option<Vec<Reading>> {
    let (survey, history) = (field.survey, field.history);
    let mut groups = group(field);
    let mut seen_rows = 0u32;
    let mut varying_rows = 0u32;
    for (_, ids) in &groups {
        let rows = ids.iter().fold(0, |rows, &id| rows | 1 << history.row(id));
        varying_rows |= seen_rows & rows;
        seen_rows |= rows;
    }
    if varying_rows == 0 {
        add_lone(field, suspects);
        return None;
    }
    // A value that writes share with reads that found something is what success looks like.
    let is_sound = |value: &FieldValue, ids: &[OperationId]| {
        let is_shared = survey.count(ids, Ending::Found) > 0 && survey.count(ids, Ending::Effect) > 0;
        value.tone == Tone::Success || is_shared && value.tone != Tone::Absent
    };
    let sound: Vec<FieldValue> = groups
        .iter()
        .filter(|(value, ids)| is_sound(value, ids))
        .map(|(value, _)| *value)
        .collect();
    for (_, ids) in &mut groups {
        ids.retain(|&id| varying_rows & 1 << history.row(id) != 0);
    }
    groups.retain(|(_, ids)| !ids.is_empty());
    let rank = |(value, ids): &&(FieldValue, Vec<OperationId>)| {
        let is_positive = !ids.iter().all(|&id| survey.ending(id).is_negative());
        (
            value.tone == Tone::Success,
            sound.contains(value),
            is_positive,
            ids.len(),
            Reverse(*value),
        )
    };
    let usual = groups.iter().max_by_key(rank)?.0;
    let usual_ids = take_group(&mut groups, &usual)?;
    // A switch of one kind of operation, such as "peek" or "as of".
    let is_switch = varying_rows.is_power_of_two() && groups.len() == 1;
    let is_on_one_kind = field.bearers.iter().all(|&id| varying_rows == 1 << history.row(id));
    let is_graded = field.is_numeric && field.counts.len() > FEW && usual.tone == Tone::Measure;

    for (value, ids) in &groups {
        let is_optional = usual.tone == Tone::Absent || value.tone == Tone::Absent;
        let is_rare = ids.len() <= FEW || 10 * ids.len() <= usual_ids.len();
        let found = survey.count(ids, Ending::Found);
        // A transaction may read before it aborts.
        if found > 0 && (survey.shapes.arguments("txn") == 0 || 3 * found > ids.len()) {
            let is_plain_read = matches!(history.operation(ids[0]).op, Op::Read { .. } | Op::Txn { .. });
            let is_choice = is_on_one_kind
                || matches!(value.tone, Tone::True | Tone::Word)
                || value.tone == Tone::False
                    && (!is_plain_read || ids.iter().all(|&id| survey.ending(id) != Ending::Effect));
            if is_switch && is_choice && (is_rare || is_optional || !is_plain_read) {
                suspects
                    .unknown
                    .extend(if value.tone == Tone::Absent { &usual_ids } else { ids });
            }
            continue;
        }
        let negatives: Vec<_> = ids
            .iter()
            .copied()
            .filter(|&id| survey.ending(id).is_negative())
            .collect();
        if negatives.len() == ids.len() {
            suspects.failed.extend(
                ids.iter()
                    .filter(|&&id| survey.ending(id) == Ending::Blank && sound.len() < 2),
            );
            // The only read that found nothing may be the only one that failed.
            let is_shown = ids.len() > 1
                || is_on_one_kind && usual.tone != Tone::Absent
                || matches!(value.tone, Tone::Absent | Tone::Zero)
                || survey.ending(ids[0]) == Ending::Refused;
            if !(is_shown && repeats_answers(field, ids)) && sound.len() < 2 {
                suspects.unknown.extend(ids);
            }
            continue;
        }
        let seen: Vec<bool> = ids.iter().filter_map(|id| survey.flows().is_seen[id.index()]).collect();
        let seen_count = seen.iter().filter(|is_seen| **is_seen).count();
        // A scale may begin at 0, as positions do.
        if is_graded && value.tone == Tone::Zero && seen_count == ids.len() {
            continue;
        }
        // Where two values are sound, the field varies for reasons of its own.
        if sound.contains(value) && found == 0 || sound.len() > 1 && seen_count > 0 {
            continue;
        }
        if is_rare || seen_count <= FEW || 2 * seen_count <= seen.len() || is_optional {
            suspects.unknown.extend(ids);
            suspects.altered.extend(ids);
        }
        // Many writes that failed would not all be found.
        let is_credible = ids.len() - negatives.len() <= FEW || !seen.is_empty() && seen_count <= 1.max(seen.len() / 8);
        if is_credible && !(is_graded && value.tone == Tone::Zero) && sound.len() < 2
            || !survey.may_be(Outcome::Passes)
            || survey.context.assumes(&field.column.name, "failed")
        {
            suspects.failed.extend(ids);
        }
    }

    // Failures may be the majority.
    let is_answer = suspects.unknown.is_empty() && suspects.failed.is_empty();
    if sound.contains(&usual) || survey.count(&usual_ids, Ending::Found) > 0 || is_answer {
        return None;
    }
    let is_tie = usual_ids.len() <= FEW && groups.iter().all(|(_, ids)| ids.len() == usual_ids.len());
    let mut reading = read_as_failed(field, "mostly-failed", usual_ids.clone())?;
    reading.against = (!is_tie || usual.tone == Tone::Absent).then_some(Outcome::Fails);
    let mut readings = vec![reading];
    // So may timeouts, conditions and lifetimes, but a value that is unset marks none of them.
    if !matches!(usual.tone, Tone::Absent | Tone::False | Tone::Zero) {
        readings.extend(read_as_unknown(field, "mostly-unknown", usual_ids.clone()));
        readings.extend(read_as_altered(field, "mostly-altered", &usual_ids, usual_ids.clone()));
    }
    Some(readings)
}

/// Adds the only operation that has the field. Nothing shows that its value is the usual one.
fn add_lone(field: &Field<'_>, suspects: &mut Suspects) {
    let [id] = field.bearers[..] else { return };
    let (value, ending) = (field.value(id), field.survey.ending(id));
    let is_no = matches!(value.tone, Tone::Zero | Tone::False);
    let is_write = matches!(field.history.operation(id).op, Op::Write { .. } | Op::Enqueue { .. });
    let agrees = is_no && ending != Ending::Effect
        || is_write && value.number == 1 && (value.tone == Tone::Number || !field.is_of_request);
    if value.tone < Tone::Success && !agrees && !(is_write && !is_no && field.is_derived_number()) {
        suspects.unknown.push(id);
        suspects
            .failed
            .extend((value.tone == Tone::Zero && field.column.name != "output").then_some(id));
    }
}
