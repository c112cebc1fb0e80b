//! Reads an unknown field as the priority of an element, which makes a priority queue of a queue or a stack.

use super::Reading;
use super::edits::Edits;
use super::field::Field;
use super::survey::{INTEGER, Map, Survey};
use checker_core::history::{Atom, History, Op, OperationId, Output};
use checker_core::internal::formats::words;
use checker_core::sort;

/// Lists the priorities that leave no doubt.
pub(super) fn list_named(survey: &Survey<'_>) -> Vec<Reading> {
    survey.list_certain(&|column| column.is_named(words::PRIORITIES), |field| {
        list(field).into_iter().next()
    })
}

pub(super) fn list(field: &Field<'_>) -> Vec<Reading> {
    let (survey, history) = (field.survey, field.history);
    // Under any other name it takes a failure to suggest one. With few values, nearly any order would be excused.
    let is_named = field.column.is_named(words::PRIORITIES);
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
    let is_assumed = survey
        .context
        .assumed
        .iter()
        .any(|(subject, _)| *subject == field.column.name);
    if puts == 0
        || distinct < 2 && !is_assumed && !(is_named && is_heap(survey))
        || !is_named && (field.is_derived_number() || survey.flows().reads.len() < 3)
    {
        return Vec::new();
    }
    let mut readings = Vec::new();
    for (meaning, sign) in list_directions(survey) {
        let priorities = priorities.clone();
        let says = format!("is a priority, by which the elements are then shown{}", describe(sign));
        let mut reading = field.read_as(meaning, &says, field.bearers[0], move |history| {
            let impossible = list_impossible(history);
            make_heap(history, &|key, value| {
                Some(priorities.get(&(key, value))?.saturating_mul(sign))
            });
            // Another element of the same priority must not stand in for these, so each gets a key of its own.
            for (id, element) in impossible {
                let key = history.intern_list(&element).unwrap_or(element[0]);
                history.set_key(id, key);
            }
        });
        reading.is_last = true;
        // Among equal priorities, the check could not tell one element from another.
        reading.is_certain = is_heap(survey) && is_named && field.is_numeric && distinct == puts;
        readings.push(reading);
    }
    readings
}

/// Returns all operations on the elements that were taken too often or before they were put, with key and element.
fn list_impossible(history: &History) -> Vec<(OperationId, [Atom; 2])> {
    // A put counts from its call, and a removal only from its return.
    let mut changes = Vec::new();
    for (id, it) in history.ids().zip(history.operations()) {
        match (it.op, it.returned.zip(it.output)) {
            (Op::Enqueue { key, value } | Op::Push { key, value } | Op::Insert { key, value }, _) => {
                changes.push((it.call, false, id, [key, value]));
            }
            (Op::Dequeue { key } | Op::Pop { key } | Op::PopMin { key }, Some((end, Output::Value(value))))
                if value != Atom::Null =>
            {
                changes.push((end, true, id, [key, value]));
            }
            _ => {}
        }
    }
    sort::by_key(&mut changes, |&(time, is_removal, ..)| (time, u64::from(is_removal)));
    // An element that has run out stays at `None`.
    let mut stocks: Map<[Atom; 2], Option<usize>> = Map::default();
    for &(_, is_removal, _, element) in &changes {
        let stock = stocks.entry(element).or_insert(Some(0));
        *stock = stock.and_then(|count| count.checked_add_signed(if is_removal { -1 } else { 1 }));
    }
    let operations = changes.into_iter().map(|(_, _, id, element)| (id, element));
    operations.filter(|(_, element)| stocks[element].is_none()).collect()
}

/// The elements may be their own priorities, since heaps have a push and a pop too.
pub(super) fn list_heaps(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let evidence = &history.import().evidence;
    let puts = survey.shapes.arguments("push") | survey.shapes.arguments("enqueue");
    let has_priorities = evidence.columns.iter().any(|column| column.is_named(words::PRIORITIES));
    // Only the verb that takes says that this is a heap, or it takes the greatest.
    let is_stated = is_heap(survey)
        && !has_priorities
        && (puts == INTEGER || evidence.pops_greatest && survey.shapes.arguments("insert") == INTEGER);
    if !is_stated && !may_be_heap(survey) {
        return Vec::new();
    }
    let readings = list_directions(survey).into_iter().map(|(meaning, sign)| {
        let reading = Reading::new("heap", meaning, move |history| {
            make_heap(history, &|_, value| match value {
                Atom::Integer(number) => Some(number.saturating_mul(sign)),
                _ => None,
            });
        });
        let says = format!("the elements leave in the order of their values{}", describe(sign));
        reading
            .worded("the elements leave in the model's order", &says)
            .certain_if(is_stated)
    });
    readings.collect()
}

fn may_be_heap(survey: &Survey<'_>) -> bool {
    let puts = survey.shapes.arguments("push") | survey.shapes.arguments("enqueue");
    if puts != INTEGER
        || !survey.has_failed()
        || survey.context.model.is_some()
        || survey.history.import().evidence.is_of_jepsen()
    {
        return false;
    }
    // Nobody tests a heap with values that only rise.
    let mut latest = Map::default();
    survey.history.operations().any(|it| {
        it.op
            .arguments()
            .next()
            .is_some_and(|value| matches!(value, Atom::Integer(_)) && latest.insert(it.client, value) > Some(value))
    })
}

fn is_heap(survey: &Survey<'_>) -> bool {
    survey.shapes.answers("pop-min") != 0
}

/// Returns the orders that the file's verbs leave open, each with the factor that makes its first element the least.
fn list_directions(survey: &Survey<'_>) -> Vec<(&'static str, i64)> {
    let mut directions = vec![("least-first", 1), ("greatest-first", -1)];
    if survey.history.import().evidence.pops_greatest {
        directions.remove(0);
    } else if is_heap(survey) {
        directions.pop();
    }
    directions
}

fn describe(sign: i64) -> &'static str {
    if sign < 0 {
        " (the greatest first, so they are negated)"
    } else {
        " (the least first)"
    }
}

/// Replaces each element by the `priority` of its key and value.
fn make_heap(history: &mut History, priority: &dyn Fn(Atom, Atom) -> Option<i64>) {
    history.edit_with_failed(&|it| {
        let key = it.op.key();
        // An element that nobody put gets a priority that nobody put.
        let rank = |value| Atom::Integer(priority(key, value).unwrap_or(i64::MIN));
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
}
