//! Reads an unknown field as the priority of an element, which makes a priority queue of a queue or a stack.

use super::Reading;
use super::edits::Edits;
use super::field::Field;
use super::survey::{Map, Survey};
use crate::history::{Atom, Op, Output};
use crate::sort;

const NAMES: [&str; 6] = ["priority", "prio", "pri", "urgent", "rank", "score"];

/// Lists the priorities that leave no doubt.
pub(super) fn list_named(survey: &Survey<'_>) -> Vec<Reading> {
    survey.list_certain(&|column| column.is_named(&NAMES), |field| {
        list(field).into_iter().next()
    })
}

pub(super) fn list(field: &Field<'_>) -> Vec<Reading> {
    let (survey, history) = (field.survey, field.history);
    // Under any other name it takes a failure to suggest one. With few values, nearly any order would be excused.
    let is_named = field.column.is_named(&NAMES);
    let may_excuse = survey.has_failed() && field.is_numeric && field.counts.len() > 2 && !field.column.is_circumstance;
    if !is_named && !may_excuse {
        return Vec::new();
    }
    let mut priorities = Map::default();
    let mut puts = 0;
    for (id, operation) in history.ids().zip(history.operations()) {
        if let Op::Enqueue { key, value } | Op::Push { key, value } | Op::Insert { key, value } = operation.op {
            priorities.insert((key, value), field.value(id).number);
            puts += 1;
        }
    }
    let distinct = sort::distinct(priorities.iter().map(|(&(key, _), &priority)| (key, priority))).len();
    if distinct < 2 || !is_named && (field.is_derived_number() || survey.flows().reads.len() < 3) {
        return Vec::new();
    }
    let mut readings = vec![read_as_priority(field, "least-first", priorities.clone())];
    if survey.shapes.answers("pop-min") == 0 {
        for priority in priorities.values_mut() {
            *priority = priority.saturating_neg();
        }
        readings.push(read_as_priority(field, "greatest-first", priorities));
    } else {
        // Among equal priorities, the check could not tell one element from another.
        readings[0].is_certain = is_named && field.is_numeric && distinct == puts;
    }
    readings
}

fn read_as_priority(field: &Field<'_>, meaning: &'static str, priorities: Map<(Atom, Atom), i64>) -> Reading {
    let says = "is a priority, by which the elements are then shown";
    let reading = field.read_as(meaning, says, field.bearers[0], move |history| {
        history.import_mut().failed.clear();
        history.edit_all(&|it| {
            let key = it.op.key();
            // An element that nobody put gets a priority that nobody put.
            let rank = |value| Atom::Integer(priorities.get(&(key, value)).copied().unwrap_or(i64::MIN));
            if let Some(Output::Value(value)) = &mut it.output
                && *value != Atom::Null
            {
                *value = rank(*value);
            }
            it.op = match it.op {
                Op::Enqueue { value, .. } | Op::Push { value, .. } | Op::Insert { value, .. } => Op::Insert {
                    key,
                    value: rank(value),
                },
                Op::Dequeue { .. } | Op::Pop { .. } => Op::PopMin { key },
                op => op,
            };
        });
    });
    Reading {
        is_last: true,
        ..reading
    }
}
