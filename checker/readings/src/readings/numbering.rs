//! Readings of where things start. The models begin with null and count from 0. A file need not, unless the user has
//! said so.

use super::edits::Edits;
use super::field::Field;
use super::survey::{INTEGER, Map, Survey};
use super::{Outcome, Reading, Sign};
use checker_core::history::{Atom, Op, Operation, Output, OwnedValue};
use checker_core::sort;

pub(super) fn integer_answer(operation: &Operation) -> Option<i64> {
    match operation.output {
        Some(Output::Value(Atom::Integer(number))) => Some(number),
        _ => None,
    }
}

fn amount(operation: &Operation) -> i64 {
    match operation.op {
        Op::Add {
            value: Atom::Integer(amount),
            ..
        } => amount,
        _ => 0,
    }
}

pub(super) fn set_answer(operation: &mut Operation, number: i64) {
    operation.output = Some(Output::Value(Atom::Integer(number)));
}

/// Registers may start at 0, or with what is read before anything is written.
pub(super) fn list_initial_values(survey: &Survey<'_>) -> Vec<Reading> {
    const ZERO: Atom = Atom::Integer(0);
    let (history, shapes) = (survey.history, survey.shapes);
    let mut readings = Vec::new();
    let has_other_objects = ["add", "append", "transfer", "enqueue", "push", "insert"]
        .iter()
        .any(|name| shapes.arguments(name) != 0);
    if !survey.may_be(Outcome::Fails)
        || survey.context.initial.is_some()
        || survey.context.has_stated_start
        || has_other_objects
    {
        return readings;
    }
    // A failed write of 0 does not settle it: tests that start at 0 write 0 as often as any other value.
    if let Some(id) = survey.find_reader(ZERO) {
        let mut reading =
            Reading::new("initial", "zero", |_| {}).worded("the initial value is null", "the initial value is 0");
        reading.variation.initial = Some(OwnedValue::Integer(0));
        // Nothing else explains a 0 that nobody wrote, in a file of some length in which nothing is ever null.
        reading.is_certain = history.len() > 5
            && !survey.is_written(ZERO)
            && survey.find_reader(Atom::Null).is_none()
            && history.import().nil_reads == 0
            && !history.import().evidence.is_of_jepsen();
        readings.push(reading.chosen_by("--initial null", "--initial 0").at(history, id));
    }
    // `--initial unknown` does this exactly, so this reading is only for those who ask.
    if !survey.context.assumes("initial", "first-read") {
        return readings;
    }
    let mut starts = Map::default();
    let mut first = None;
    for id in history.ids().filter(|&id| survey.is_early(id)) {
        if let Operation {
            op: Op::Read { key },
            output: Some(Output::Value(value)),
            ..
        } = history.operation(id)
            && !matches!(value, Atom::Null | Atom::List(_) | super::survey::EMPTY)
            && (first.is_some() || !survey.is_written(value))
        {
            starts.entry(key).or_insert(value);
            first.get_or_insert(id);
        }
    }
    if let Some(first) = first.filter(|_| !history.import().evidence.is_of_jepsen()) {
        let reading = Reading::new("initial", "first-read", move |history| {
            history.edit_all(&|it| {
                let key = it.op.key();
                let replace = |atom| {
                    if starts.get(&key) == Some(&atom) {
                        Atom::Null
                    } else {
                        atom
                    }
                };
                let mut places = 0..;
                it.op = it
                    .op
                    .map(|atom| if places.next() == Some(0) { atom } else { replace(atom) });
                it.output = it.output.map(|output| output.map(replace));
            });
        });
        let says = "each key starts with what is read before its first write, which is shown as null";
        readings.push(reading.worded("the initial value is null", says).at(history, first));
    }
    readings
}

/// A counter starts where `--initial` says.
pub(super) fn list_stated_totals(survey: &Survey<'_>) -> Vec<Reading> {
    if survey.context.initial.is_some() {
        list_totals(survey)
    } else {
        Vec::new()
    }
}

/// A counter may start anywhere, and an addition may answer with the total before it.
pub(super) fn list_totals(survey: &Survey<'_>) -> Vec<Reading> {
    let (history, context) = (survey.history, survey.context);
    let mut readings = Vec::new();
    if !survey.shapes.is_counter() || context.is_eventual || !survey.may_be(Outcome::Fails) {
        return readings;
    }
    let mut read_first = Map::default();
    let mut least: Map<Atom, i64> = Map::default();
    let mut first = None;
    for (id, operation) in history.ids().zip(history.operations()) {
        let Some(total) = integer_answer(&operation) else {
            continue;
        };
        let (key, before) = (operation.op.key(), total.saturating_sub(amount(&operation)));
        first.get_or_insert(id);
        if let Some(OwnedValue::Integer(start)) = context.initial {
            read_first.insert(key, start);
        } else if survey.is_early(id) {
            read_first.entry(key).or_insert(total);
        } else if amount(&operation) != 0 {
            // A counter that goes down is furthest from its end at the greatest total.
            let nearest = least.entry(key).or_insert(before);
            *nearest = if amount(&operation) > 0 {
                before.min(*nearest)
            } else {
                before.max(*nearest)
            };
        }
    }
    let Some(first) = first else { return readings };
    least.extend(&read_first);
    // A first total that is off by little is rather an addition that was applied twice.
    let is_certain = read_first.values().any(|&start| start != 0);
    let is_open = context.initial.is_some() || !context.has_stated_start;
    if is_open && (least.values().any(|&start| start > 1) || is_certain) {
        let reading = Reading::new("totals", "relative", move |history| {
            history.edit_all(&|it| {
                if let Some((total, start)) = integer_answer(it).zip(least.get(&it.op.key())) {
                    set_answer(it, total.saturating_sub(*start));
                }
            });
        });
        let says = "a counter starts where `--initial` or its first answer says, and totals are shown from there";
        readings.push(
            reading
                .worded("counters start at 0", says)
                .at(history, first)
                .certain_if(is_certain && (context.initial.is_some() || !history.import().evidence.is_of_jepsen())),
        );
    }
    if survey.shapes.answers("add") & INTEGER != 0 {
        let reading = Reading::new("additions", "fetch-first", |history| {
            history.edit_all(&|it| {
                if let Some(total) = integer_answer(it) {
                    set_answer(it, total.saturating_add(amount(it)));
                }
            });
        });
        let mut reading = reading.worded(
            "an addition answers with the new total",
            "it answers with the total before it",
        );
        reading.is_last = true;
        readings.push(reading.at(history, first));
    }
    readings
}

/// Where no addition has an answer and their values count up, those may be the totals after adding 1.
pub(super) fn list_counts(survey: &Survey<'_>) -> Vec<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    // Reads that find the sum of the values show that they are amounts.
    let is_shown = shapes.is_counter() && !survey.has_failed();
    if shapes.arguments("add") != INTEGER
        || shapes.answers("add") != 0
        || shapes.is_set()
        || is_shown
        || history.import().evidence.has_typed_outcomes
    {
        return Vec::new();
    }
    // An answer of no is a set's.
    if survey.find(&|it| it.output == Some(Output::Done(false))).is_some() {
        return Vec::new();
    }
    let mut ids: Vec<_> = history.ids().collect();
    ids.retain(|&id| amount(&history.operation(id)) != 0);
    let values = sort::distinct(
        ids.iter()
            .map(|&id| (history.key_place(id), amount(&history.operation(id)))),
    );
    let steps = values
        .windows(2)
        .filter(|pair| pair[0].0 == pair[1].0 && pair[0].1 + 1 == pair[1].1)
        .count();
    if steps == 0 || 3 * steps < ids.len() {
        return Vec::new();
    }
    let first = ids[0];
    let reading = Reading::new("amounts", "totals", move |history| {
        for &id in &ids {
            history.edit(id, |it| {
                set_answer(it, amount(it));
                it.op = Op::Add {
                    key: it.op.key(),
                    value: Atom::Integer(1),
                };
            });
        }
    });
    vec![
        reading
            .worded(
                "the value of an addition is its amount",
                "it is the total after adding 1",
            )
            .at(history, first),
    ]
}

/// A driver may write the amount of a decrement with its sign.
pub(super) fn list_decrements(survey: &Survey<'_>) -> Vec<Reading> {
    let ids = survey.history.import().evidence.list_signed(Sign::NegativeDecrement);
    let Some(&first) = ids.first() else { return Vec::new() };
    let reading = Reading::new("decrements", "signed", move |history| {
        for &id in &ids {
            history.edit(id, |it| {
                it.op = Op::Add {
                    key: it.op.key(),
                    value: Atom::Integer(-amount(it)),
                }
            });
        }
    });
    vec![
        reading
            .worded("a decrement by a negative amount adds", "it takes away")
            .at(survey.history, first),
    ]
}

/// A number that all additions have, and nothing else has, may be their amount.
pub(super) fn find_amounts(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    let additions = history
        .ids()
        .filter(|&id| matches!(history.operation(id).op, Op::Add { .. }));
    let is_open = field.survey.has_failed() && field.survey.shapes.is_counter() && !field.column.is_circumstance;
    if !is_open || !field.is_numeric || !field.is_of_request || !additions.eq(field.bearers.iter().copied()) {
        return None;
    }
    let amounts: Vec<_> = field.bearers.iter().map(|&id| (id, field.value(id).number)).collect();
    Some(field.read_as(
        "amount",
        "is the amount of an addition",
        amounts.first()?.0,
        move |history| {
            for &(id, number) in &amounts {
                history.edit(id, |it| {
                    let value = Atom::Integer(if amount(it) < 0 && number > 0 { -number } else { number });
                    it.op = Op::Add {
                        key: it.op.key(),
                        value,
                    };
                });
            }
        },
    ))
}
