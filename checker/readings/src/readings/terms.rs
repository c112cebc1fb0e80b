//! Exact meanings of an unknown field. Each says what the operations did, so a history seldom fits one by accident, and
//! even a field that is constant on one kind of operation may be tried.

use checker_core::internal::formats::{Tone, identify, words};

use super::edits::Edits;
use super::field::{Field, FieldValue};
use super::marks::CODES_MAX;
use super::survey::{Ending, Map, Survey};
use super::values::spell_numbers;
use super::{Outcome, Reading};
use checker_core::history::{Atom, Op, OperationId, Output};
use checker_core::sort;

pub(super) fn list(field: &Field<'_>) -> Vec<Reading> {
    let mut readings = Vec::from_iter(read_as_final(field));
    readings.extend(read_as_skew(field));
    if field.column.is_circumstance {
        return readings;
    }
    readings.extend(read_as_previous(field));
    readings.extend(read_as_found(field));
    readings.extend(read_as_answer(field));
    readings.extend(read_as_total(field));

    readings.extend(read_as_request(field));
    readings.extend(super::switches::list(field));
    if field.survey.has_failed() {
        readings.extend(read_as_default(field));
        readings.extend(read_as_stamp(field));
    }
    readings
}

/// An identifier that only equal requests share may mark them as attempts at one operation.
fn read_as_request(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    if field.counts.values().all(|&count| count == 1) {
        return None;
    }
    let mut first: Map<FieldValue, OperationId> = Map::default();
    let mut ids = Vec::new();
    for &id in &field.bearers {
        let other = *first.entry(field.value(id)).or_insert(id);
        if history.operation(other).op != history.operation(id).op || field.value(id).tone == Tone::Measure {
            return None;
        }
        if other != id && !history.operation(id).op.info().arguments.is_empty() {
            ids.extend([other, id]);
        }
    }
    // Retries are the exception. A failure that they would explain counts as evidence for more of them.
    let has_failed = field.survey.has_failed();
    let attempts_max = if has_failed && !field.is_numeric { 4 } else { 2 };
    let &id = ids
        .get(1)
        .filter(|_| attempts_max * first.len() > field.bearers.len() && !field.is_derived_number())?;
    // Any of the attempts may have had the effect, which excuses a failure. A pass must not need more than one.
    if !has_failed && (field.is_numeric || matches!(history.operation(id).op, Op::Cas { .. } | Op::Release { .. })) {
        return None;
    }
    let repeats: Vec<_> = ids.iter().copied().skip(1).step_by(2).collect();
    let mut reading = field.read_as(
        "request",
        "shows that this is another attempt at an earlier operation",
        id,
        move |history| {
            history.set_outputs(&ids, None);
            history.leave_out(&repeats);
        },
    );
    reading.is_last = true;
    Some(reading)
}

/// A field of reads may be what they answer if they find nothing, or the most elements that they list.
fn read_as_default(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    let mut answers = Vec::new();
    let mut is_echo = field.counts.len() > 1;
    for &id in &field.bearers {
        let operation = history.operation(id);
        let Op::Read { key } = operation.op else { return None };
        let Some(Output::Value(value)) = operation.output else {
            continue;
        };
        let (number, meant) = match value {
            Atom::Integer(number) => (number, Some(Output::Value(Atom::Null))),
            Atom::Text(text) => (identify(history.text(text)), Some(Output::Value(Atom::Null))),
            Atom::List(list) => (history.list(list).len() as i64, None),
            _ => continue,
        };
        let is_equal = number == field.value(id).number && !matches!(field.value(id).tone, Tone::True | Tone::False);
        is_echo &= is_equal;
        if is_equal && !field.survey.flows().numbers.contains_key(&(key, value)) {
            answers.push((id, meant));
        }
    }
    let &(first, _) = answers.first().filter(|_| !is_echo)?;
    Some(field.read_as(
        "default",
        "is the default or the limit of this read",
        first,
        move |history| {
            for &(id, output) in &answers {
                history.set_outputs(&[id], output);
            }
        },
    ))
}

/// A number that mostly rises with the writes of a key may be a timestamp or a version, of which the greatest wins.
fn read_as_stamp(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    if !field.is_numeric || !field.is_of_request || field.counts.len() < 2 {
        return None;
    }
    let mut ids = field.bearers.clone();
    sort::by_key(&mut ids, |&id| history.call(id));
    let mut greatest = Map::default();
    let mut late = Vec::new();
    for &id in &ids {
        let Op::Write { key, .. } = history.operation(id).op else {
            return None;
        };
        let number = field.value(id).number;
        if greatest.get(&key).is_some_and(|&before| before >= number) {
            late.push(id);
        } else {
            greatest.insert(key, number);
        }
    }
    let &first = late.first().filter(|_| 3 * late.len() <= 2 * ids.len())?;
    Some(field.read_as(
        "version",
        "allows a write to be ignored unless it is the greatest so far",
        first,
        move |history| history.set_outputs(&late, None),
    ))
}

/// Only its name tells the error of a client's clock from any other number that the client has.
fn read_as_skew(field: &Field<'_>) -> Option<Reading> {
    if !field.column.is_named(words::CLOCK_SKEWS) || field.counts.len() < 2 || field.survey.context.ignores_real_time {
        return None;
    }
    // Where no client has two operations, an `offset` is rather that of a log.
    field
        .follows_client()
        .filter(|&recurring| recurring > 0 || !field.column.has_word("offset"))?;
    let mut reading = field.read_as("skew", "says that the clients' clocks differ", field.bearers[0], |_| {});
    reading.variation.lacks_real_time = true;
    "--consistency sequential".clone_into(&mut reading.options[1]);
    Some(reading.against(Outcome::Fails))
}

/// A number on additions may be the total. Then most are an amount away from another, or from 0.
fn read_as_total(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    if !field.is_numeric || field.survey.shapes.is_set() || field.counts.len() == 1 && field.bearers.len() > 2 {
        return None;
    }
    let mut totals = Vec::new();
    let mut linked = [0; 2];
    for &id in field.bearers.iter().filter(|&&id| history.returned(id).is_some()) {
        let Op::Add {
            value: Atom::Integer(amount),
            ..
        } = history.operation(id).op
        else {
            return None;
        };
        let total = field.value(id).number;
        let ends = [total.saturating_sub(amount), total.saturating_add(amount)];
        for (count, number) in linked.iter_mut().zip(ends) {
            *count += usize::from(field.counts.contains_key(&FieldValue {
                tone: Tone::Number,
                number,
            }));
        }
        linked[0] += usize::from(ends[0] == 0);
        linked[1] += 2 * usize::from(total == 0);
        totals.push((id, [total, ends[1]]));
    }
    // It may be the total before the addition.
    let side = usize::from(linked[1] > linked[0]);
    let &(first, _) = totals
        .first()
        .filter(|_| 3 * linked[side] >= 2 * totals.len() && 2 * field.counts.len() >= totals.len())?;
    let reading = field.read_as(
        "total",
        "is the total that an addition answers",
        first,
        move |history| {
            for &(id, total) in &totals {
                history.set_outputs(&[id], Some(Output::Value(Atom::Integer(total[side]))));
            }
        },
    );
    Some(reading.against(Outcome::Passes).explaining_field())
}

/// Returns each value that was written, by its key and the number that it would have in a field.
fn index_written(field: &Field<'_>) -> Map<(Atom, i64), Atom> {
    let history = field.history;
    let mut written = Map::default();
    for &(key, value) in field.survey.flows().numbers.keys() {
        match value {
            Atom::Integer(number) => drop(written.insert((key, number), value)),
            Atom::Text(text) => drop(written.insert((key, identify(history.text(text))), value)),
            _ => {}
        }
    }
    written
}

/// A field that holds written values may be what a compare-and-set found when it was refused, or what a delete removed.
fn read_as_found(field: &Field<'_>) -> Option<Reading> {
    let (survey, history) = (field.survey, field.history);
    let mut ids = field.bearers.clone();
    // A 0 or a 1 is rather a flag or a count.
    ids.retain(|&id| {
        field.value(id).number > 1 || field.value(id).tone == Tone::Number && survey.ending(id) == Ending::Refused
    });
    ids.retain(|&id| {
        matches!(
            (history.operation(id).op, survey.ending(id)),
            (Op::Cas { .. }, Ending::Refused) | (Op::Delete { .. }, Ending::Effect)
        )
    });
    let &first = ids.first()?;
    if field
        .bearers
        .iter()
        .any(|&id| matches!(history.operation(id).op, Op::Read { .. }))
    {
        return None;
    }
    let written = index_written(field);
    let mut changes = Vec::new();
    for id in ids {
        let op = history.operation(id).op;
        let key = op.key();
        let &found = written.get(&(key, field.value(id).number))?;
        changes.push(match op {
            Op::Delete { .. } => (
                id,
                Op::Cas {
                    key,
                    from: found,
                    to: Atom::Null,
                },
                Output::Done(true),
            ),
            _ => (id, Op::Read { key }, Output::Value(found)),
        });
    }
    let reading = field.read_as(
        "found",
        "is the value that this operation found",
        first,
        move |history| {
            for &(id, op, output) in &changes {
                history.edit(id, |it| (it.op, it.output) = (op, Some(output)));
            }
        },
    );
    Some(reading.against(Outcome::Passes).explaining_field())
}

/// A field of writes that holds the values of other writes may be what they expected, or what they replaced.
fn read_as_previous(field: &Field<'_>) -> Vec<Reading> {
    let history = field.history;
    if !field
        .bearers
        .iter()
        .all(|&id| matches!(history.operation(id).op, Op::Write { .. } | Op::Delete { .. }))
    {
        return Vec::new();
    }
    // What is 1 on many writes counts rows.
    if field.counts.keys().all(|value| matches!(value.number, 0 | 1)) && field.column.is_named(words::ROW_COUNTS) {
        return Vec::new();
    }
    let written = index_written(field);
    let mut swaps = Vec::new();
    for &id in field.bearers.iter().filter(|&&id| field.value(id).number != 0) {
        let Op::Write { key, value: to } = history.operation(id).op else {
            continue;
        };
        let value = field.value(id);
        match written.get(&(key, value.number)) {
            Some(&from) if from != to && !matches!(value.tone, Tone::True | Tone::Success) => {
                swaps.push((id, Op::Cas { key, from, to }));
            }
            // A write that was turned down may have expected anything.
            _ if history.returned(id).is_none() => {}
            _ => return Vec::new(),
        }
    }
    let Some(&(first, _)) = swaps.first() else {
        return Vec::new();
    };
    // A write's answer is no condition. Where it has none, the key had no value.
    let is_answer =
        field.column.name == "output" && field.counts.len() > 3 && 3 * swaps.len() >= field.survey.flows().writes.len();
    let is_named = field.column.is_named(words::PREVIOUS_VALUES) && !field.survey.has_failed();
    if is_answer || is_named || field.survey.context.assumes(&field.column.name, "previous") {
        for id in history
            .ids()
            .filter(|&id| field.value(id) == FieldValue::ABSENT && history.returned(id).is_some())
        {
            if let Op::Write { key, value: to } = history.operation(id).op {
                swaps.push((
                    id,
                    Op::Cas {
                        key,
                        from: Atom::Null,
                        to,
                    },
                ));
            }
        }
    }
    let meanings = [
        (
            "condition",
            "makes this write conditional, with an unknown outcome",
            None,
            Outcome::Fails,
        ),
        (
            "previous",
            "is the value that this write replaced",
            Some(Output::Done(true)),
            Outcome::Passes,
        ),
    ];
    let readings = meanings.map(|(meaning, says, output, outcome)| {
        let swaps = swaps.clone();
        let reading = field.read_as(meaning, says, first, move |history| {
            for &(id, op) in &swaps {
                history.edit(id, |write| (write.op, write.output) = (op, output));
            }
        });
        if is_answer && output.is_some() {
            return Reading {
                is_named: true,
                ..reading.certain_if(true)
            };
        }
        reading.against(outcome).explaining_field()
    });
    readings.into()
}

/// A flag that only deletes, or only the changes of a set, have may be their answer, even if it is constant.
fn read_as_answer(field: &Field<'_>) -> Option<Reading> {
    let (survey, history) = (field.survey, field.history);
    let mut answers = Vec::new();
    // The flag of an add may say "new" or "was there". The first add shows which.
    let mut new = None;
    for &id in field.bearers.iter().filter(|&&id| history.returned(id).is_some()) {
        let operation = history.operation(id);
        let flag = field.value(id);
        if operation.output != Some(Output::Ok) || flag.tone > Tone::Number || !matches!(flag.number, 0 | 1) {
            return None;
        }
        let has_changed = match operation.op {
            Op::Delete { .. } | Op::Remove { .. } => flag.number == 1,
            Op::Add { .. } if survey.shapes.is_set() => flag == *new.get_or_insert(flag),
            _ => return None,
        };
        answers.push((id, Output::Done(has_changed)));
    }
    // A flag that never says yes is rather an option that was not used.
    let &(first, _) = answers.iter().find(|(_, output)| *output == Output::Done(true))?;
    if field.bearers.len() == history.len() {
        return None;
    }
    // Only the model of strings checks the answer of a delete.
    let needs_strings = !survey.shapes.is_set() && survey.context.model.is_none() && survey.context.initial.is_none();
    let reading = field.read_as(
        "answer",
        "says whether this operation changed anything",
        first,
        move |history| {
            for &(id, output) in &answers {
                history.set_outputs(&[id], Some(output));
            }
            if needs_strings {
                spell_numbers(history);
            }
        },
    );
    Some(reading.against(Outcome::Passes).explaining_field())
}

/// Lists the marks of final reads that leave no doubt.
pub(super) fn list_named_finals(survey: &Survey<'_>) -> Vec<Reading> {
    survey.list_certain(&|_| survey.context.is_eventual, read_as_final)
}

/// A value that only reads after the last write have may mark them as final.
fn read_as_final(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    if !field.survey.context.is_eventual || !history.import().final_reads.is_empty() {
        return None;
    }
    let is_read = |id: &OperationId| matches!(history.operation(*id).op, Op::Read { .. });
    let last_write = history.ids().filter(|id| !is_read(id)).map(|id| history.call(id)).max();
    let last = field
        .bearers
        .iter()
        .copied()
        .filter(is_read)
        .max_by_key(|&id| history.call(id))?;
    let mark = field.value(last);
    if field.column.is_circumstance && mark.tone != Tone::Word {
        return None;
    }
    let ids: Vec<_> = history.ids().filter(|&id| field.value(id) == mark).collect();
    let is_flag = mark.number == 1 || mark.number == identify("final");
    let is_code = field.counts.len() <= CODES_MAX && (mark.tone == Tone::Word || ids.len() > 1);
    let names_reads = field.follows_answer().is_some() && field.bearers.len() == history.len();
    if !ids.iter().all(|&id| Some(history.call(id)) > last_write) || !is_flag && (!is_code || names_reads) {
        return None;
    }
    let mut reading = field.read_as("final", "marks the final reads", ids[0], move |history| {
        history.import_mut().final_reads.clone_from(&ids);
    });
    if mark.tone == Tone::True && !field.column.name.contains('.') {
        reading.options[1] = format!("--field final={}", field.column.name);
    }
    Some(reading.certain_if(field.says(mark, words::FINAL_MARKS)))
}
