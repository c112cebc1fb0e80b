//! Readings of which records of a log are read. `ranks` deals with how they are numbered.

use super::edits::Edits;
use super::field::{Field, FieldValue};
use super::numbering::integer_answer;
use super::survey::{EMPTY, Ending, LIST, Map, Survey};
use super::{Outcome, Reading};
use crate::history::{Atom, History, Op, OperationId, Output};

/// The names that mean a record's position, and those that may also be the position of a request in Raft's log.
const POSITIONS: [&str; 4] = ["offset", "position", "pos", "lsn"];
const INDICES: [&str; 5] = ["index", "idx", "seq", "seqno", "slot"];

/// Lists the positions that leave no doubt.
pub(super) fn list_named_positions(survey: &Survey<'_>) -> Vec<Reading> {
    survey.list_certain(
        &|column| survey.shapes.arguments("append") != 0 && (column.is_named(&POSITIONS) || column.is_named(&INDICES)),
        find_positions,
    )
}

/// A field may say where an append has put its record, and where a read begins.
pub(super) fn find_positions(field: &Field<'_>) -> Option<Reading> {
    let (survey, history) = (field.survey, field.history);
    if survey.shapes.arguments("append") == 0 || field.column.is_circumstance || !field.is_numeric {
        return None;
    }
    let mut told = Map::default();
    let mut positions = Vec::new();
    let mut reads = Vec::new();
    for (id, operation) in history.ids().zip(history.operations()) {
        let position = (field.value(id) != FieldValue::ABSENT).then_some(field.value(id).number);
        match operation.op {
            _ if operation.output.is_none() => continue,
            Op::Append { key, value } => {
                told.insert((key, value), integer_answer(&operation).or(position));
            }
            Op::Read { .. } | Op::Fetch { .. } => reads.extend(position.map(|_| id)),
            _ => return None,
        }
        positions.extend(position.filter(|&at| at >= 0).map(|at| (id, at)));
    }
    // For each read that found a record, whether that is the one which was appended there.
    let mut matches = Vec::new();
    for &id in &reads {
        if let Some(&record) = list_found(history, id).first() {
            let at = told.get(&(history.operation(id).op.key(), record)).copied().flatten();
            matches.push(at.filter(|&at| at == field.value(id).number));
        }
    }
    let matched = crate::sort::distinct(matches.iter().copied().flatten()).len();
    let agrees = 2 * matches.iter().flatten().count() >= matches.len();
    // Reads of a whole list or string would all begin with the first record of their key.
    let is_shown = agrees && matched > history.keys().len();
    let is_named = field.column.is_named(&POSITIONS) && !(reads.is_empty() && survey.shapes.appends_to_strings());
    let is_log = survey.context.model.as_deref().is_none_or(|model| model == "event-log");
    let is_certain =
        is_log && (is_named && agrees && field.counts.len() > 1 || is_shown && field.column.is_named(&INDICES));
    let may_be_meant = is_named || is_shown || !reads.is_empty() && field.column.is_named(&INDICES);
    let &(first, _) = positions.first().filter(|_| may_be_meant)?;

    let are_single = survey.shapes.all_answers() & LIST == 0;
    let mut reading = field.read_as("position", "is the position of a record", first, move |history| {
        for &(id, at) in &positions {
            set_position(history, id, at, are_single);
        }
        // As a doubt, this reading is checked alone, so it must allow any numbering.
        if !is_certain {
            super::ranks::rank(history);
        }
    });
    reading.is_last = true;
    reading.against = (!is_named).then_some(Outcome::Fails);
    Some(reading.certain_if(is_certain))
}

/// Returns the records that the read `id` has found.
fn list_found(history: &History, id: OperationId) -> Vec<Atom> {
    match history.operation(id).output {
        Some(Output::Value(Atom::List(list))) => history.list(list).to_vec(),
        Some(Output::Value(record)) if !matches!(record, Atom::Null | EMPTY) => vec![record],
        _ => Vec::new(),
    }
}

fn set_position(history: &mut History, id: OperationId, at: i64, is_single: bool) {
    let mut operation = history.operation(id);
    match operation.op {
        Op::Append { .. } if operation.output == Some(Output::Ok) => {
            operation.output = Some(Output::Value(Atom::Integer(at)));
        }
        Op::Read { key } => {
            operation.op = Op::Fetch {
                key,
                from: Atom::Integer(at),
            };
            operation.output = history.intern_list(&list_found(history, id)).map(Output::Value);
        }
        _ => {}
    }
    history.replace_operation(id, &operation);
    if is_single {
        make_batch(history, id);
    }
}

/// Lets the fetch `id` stop before the end of the log.
fn make_batch(history: &mut History, id: OperationId) {
    if let Op::Fetch {
        key,
        from: offset @ Atom::Integer(_),
    } = history.operation(id).op
        && let Some(from) = history.intern_list(&[offset])
    {
        history.edit(id, |it| it.op = Op::Fetch { key, from });
    }
}

/// A fetch may have stopped at a limit: one that a field states, or else the length of the longest answers.
pub(super) fn list_limits(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    if !survey.has_failed() || survey.shapes.answers("fetch") & LIST == 0 {
        return Vec::new();
    }
    let mut ids: Vec<_> = history.ids().collect();
    ids.retain(|&id| {
        matches!(
            history.operation(id).op,
            Op::Fetch {
                from: Atom::Integer(_),
                ..
            }
        ) && survey.ending(id) == Ending::Found
    });
    let mut columns = history.import().evidence.columns.iter();
    let stated = columns.find(|column| column.is_named(&["limit", "max"]) && !column.is_circumstance);
    let limits = stated.map(|column| Field::new(survey, column));
    let longest = ids.iter().map(|&id| list_found(history, id).len() as i64).max();
    ids.retain(|&id| {
        let limit = limits.as_ref().map(|field| field.value(id).number).or(longest);
        limit == Some(list_found(history, id).len() as i64)
    });
    // Some fetch is always the longest, so it takes several to suggest a limit.
    let Some(&first) = ids.first().filter(|_| limits.is_some() || ids.len() > 2) else {
        return Vec::new();
    };
    let reading = Reading::new("fetches", "limited", move |history| {
        for &id in &ids {
            make_batch(history, id);
        }
    });
    let reading = reading.worded("a fetch reads to the end of the log", "a fetch stops at a limit");
    vec![reading.at(history, first).certain_if(limits.is_some())]
}
