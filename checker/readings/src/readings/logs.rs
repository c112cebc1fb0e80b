//! Readings of which records of a log are read. `ranks` deals with how they are numbered.

use super::edits::Edits;
use super::field::{Field, FieldValue};
use super::numbering::integer_answer;
use super::survey::{EMPTY, Ending, LIST, Map, Survey};
use super::{Column, Outcome, Reading};
use checker_core::history::{Atom, History, Op, OperationId, Output};
use checker_core::internal::formats::words;

/// Lists the positions that leave no doubt.
pub(super) fn list_named_positions(survey: &Survey<'_>) -> Vec<Reading> {
    let is_named =
        |column: &Column| column.is_named(words::POSITIONS) || column.is_named(words::INDICES) || column.name == "from";
    survey.list_certain(&|column| has_records(survey) && is_named(column), find_positions)
}

fn has_records(survey: &Survey<'_>) -> bool {
    survey.shapes.arguments("append") | survey.shapes.arguments("enqueue") != 0
}

/// What the values of a field would say if they were positions.
#[derive(Default)]
struct Positions {
    /// The completed operations that have one.
    given: Vec<(OperationId, i64)>,
    /// How many of those are reads, and how many of these found a record.
    reads: usize,
    found: usize,
    /// How many found a record that somebody appended.
    known: usize,
    /// The positions at which a read found the record that was appended there.
    matched: Vec<i64>,
    /// The positions, within the log, at which a read found a record whose append does not say where it went.
    untold: Vec<i64>,
}

impl Positions {
    /// Returns `None` if some operation is not one of a log.
    fn of(field: &Field<'_>) -> Option<Self> {
        let history = field.history;
        let mut positions = Positions::default();
        let mut told = Map::default();
        let mut reads = Vec::new();
        for (id, operation) in history.ids().zip(history.operations()) {
            let value = field.value(id);
            let is_given = value != FieldValue::ABSENT && value.number >= 0 && operation.output.is_some();
            let position = is_given.then_some(value.number);
            match operation.op {
                Op::Append { key, value } | Op::Enqueue { key, value } => {
                    told.insert((key, value), integer_answer(&operation).or(position));
                }
                Op::Read { key } | Op::Fetch { key, .. } | Op::Dequeue { key } => {
                    reads.extend(position.map(|at| (id, key, at)));
                }
                _ => return None,
            }
            positions.given.extend(position.map(|at| (id, at)));
        }
        positions.reads = reads.len();
        for (id, key, at) in reads {
            let Some(&record) = list_found(history, id).first() else {
                continue;
            };
            positions.found += 1;
            if let Some(&own) = told.get(&(key, record)) {
                positions.known += 1;
                positions.matched.extend(own.filter(|&own| own == at));
                if own.is_none() && at <= history.len() as i64 {
                    positions.untold.push(at);
                }
            }
        }
        Some(positions)
    }
}

/// A field may say where an append has put its record, and where a read begins.
pub(super) fn find_positions(field: &Field<'_>) -> Option<Reading> {
    let (survey, column) = (field.survey, field.column);
    if !has_records(survey) || column.is_circumstance || !field.is_numeric {
        return None;
    }
    let Positions {
        given,
        reads,
        found,
        known,
        matched,
        untold,
    } = Positions::of(field)?;
    let is_queue = survey.shapes.arguments("enqueue") != 0;
    // Reads of a whole list or string would all begin with the first record of their key.
    let are_telling = |positions: Vec<i64>| {
        2 * positions.len() >= found
            && checker_core::sort::distinct(positions.into_iter()).len() > field.history.keys().len()
    };
    let is_shown = are_telling(matched);
    let is_suggested = are_telling(untold) || reads > 0 && column.is_named(words::INDICES);
    let is_named = if reads == 0 {
        // What a struct never sets is 0 everywhere, and an append to a string has no position to check.
        column.is_named(words::POSITIONS)
            && (field.counts.len() > 1 || given.len() < 4)
            && !survey.shapes.appends_to_strings()
    } else {
        column.is_named(words::POSITIONS) || column.name == "from" && reads == given.len()
    };
    let may_be_meant = is_named || !is_queue && (is_shown || is_suggested);
    let &(first, _) = given.first().filter(|_| may_be_meant)?;
    // Consumers may share the records between them, as those of a queue do.
    let is_log = survey
        .context
        .model
        .as_deref()
        .map_or(survey.shapes.answers("dequeue") == 0, |model| model == "event-log");
    // If a read that finds nothing has no position, the field may be a part of the answer.
    let is_asked = reads == 0
        || field
            .history
            .ids()
            .all(|id| survey.ending(id) != Ending::Nothing || field.value(id) != FieldValue::ABSENT)
        || survey.shapes.all_answers() & LIST != 0;
    let is_certain =
        is_log && is_asked && (is_named && 3 * known >= 2 * found || is_shown && column.is_named(words::INDICES));
    // As a doubt, this reading is checked alone, so it must allow any numbering.
    // Where only reads have positions, they count the appends, and whoever assumes them means that.
    let is_settled = |subject: &str| subject == "offsets" || subject == column.name && reads == given.len();
    let is_doubt = !is_certain && !survey.context.assumed.iter().any(|(subject, _)| is_settled(subject));
    let says = if is_doubt {
        "is the position of a record, in any numbering, and a read may stop early"
    } else {
        "is the position of a record"
    };

    let are_single = survey.shapes.all_answers() & LIST == 0;
    let mut reading = field.read_as("position", says, first, move |history| {
        history.edit_with_failed(&|it| match it.op {
            Op::Enqueue { key, value } => it.op = Op::Append { key, value },
            Op::Dequeue { key } => it.op = Op::Read { key },
            _ => {}
        });
        for &(id, at) in &given {
            set_position(history, id, at, are_single || is_doubt);
        }
        if is_queue || are_single && reads > 0 {
            // A read without a position is not one of the whole log.
            history.edit_all(&|it| it.output = it.output.filter(|_| !matches!(it.op, Op::Read { .. })));
        }
        if is_doubt {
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

fn set_position(history: &mut History, id: OperationId, at: i64, is_batch: bool) {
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
    if is_batch {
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
    let any = ids.first().copied();
    let mut columns = history.import().evidence.columns.iter();
    let stated = columns.find(|column| column.is_named(words::LIMITS) && !column.is_circumstance);
    let limits = stated.map(|column| Field::new(survey, column));
    let longest = ids.iter().map(|&id| list_found(history, id).len() as i64).max();
    ids.retain(|&id| {
        let limit = limits.as_ref().map(|field| field.value(id).number).or(longest);
        limit == Some(list_found(history, id).len() as i64)
    });
    // Some fetch is always the longest, so it takes several to suggest a limit.
    let Some(first) = ids
        .first()
        .copied()
        .or(any)
        .filter(|_| limits.is_some() || ids.len() > 2)
    else {
        return Vec::new();
    };
    let edit = move |history: &mut History| {
        for &id in &ids {
            make_batch(history, id);
        }
    };
    vec![match limits {
        Some(field) => field
            .read_as("limit", "is the most records that a fetch returns", first, edit)
            .certain_if(true),
        None => Reading::new("fetches", "limited", edit)
            .worded("a fetch reads to the end of the log", "a fetch stops at a limit")
            .at(history, first),
    }]
}
