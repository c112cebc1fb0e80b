//! Reads an unknown field as a promise that the model does not check, so that a pass may be too kind.

use checker_core::internal::formats::{Tone, identify, words};

use super::edits::Edits;
use super::errors::is_no;
use super::field::Field;
use super::survey::{Ending, Map, NULL, Survey};
use super::{Column, Outcome, Reading, Sign};
use checker_core::history::{Atom, Clock, Op, OperationId, Output};
use checker_core::sort;

/// A history without a unit of time that is no longer than this may count in the unit of its lifetimes.
const TICKS_MAX: u64 = 100_000;

pub(super) fn list(field: &Field<'_>) -> Vec<Reading> {
    let mut readings = Vec::from_iter(read_as_deadline(field));
    if !field.column.is_circumstance {
        readings.extend(read_as_token(field));
        readings.extend(read_as_guarded(field));
        readings.extend(read_as_if_absent(field));
    }
    readings
}

/// Lists the conditions that leave no doubt.
pub(super) fn list_named_conditions(survey: &Survey<'_>) -> Vec<Reading> {
    survey.list_certain(&says_if_absent, read_as_if_absent)
}

/// Returns whether the name or the value of a field says that a write applies only to a key without a value.
fn says_if_absent(column: &Column) -> bool {
    let numbers: Vec<i64> = words::IF_ABSENT_OPTIONS.iter().map(identify).collect();
    column.has_word("nx")
        || column.has_word("unless") && column.is_named(words::EXISTENCE)
        || column.has_word("if") && (column.has_word("absent") || column.has_word("not") && column.has_word("exists"))
        || column.cells.iter().any(|cell| numbers.contains(&cell.number))
}

/// A write that says `nx` or `append` leaves its bare value only where there was none.
fn read_as_guarded(field: &Field<'_>) -> Option<Reading> {
    let mut ids = field.bearers.clone();
    ids.retain(|&id| field.value(id).tone == Tone::Terms && matches!(field.history.operation(id).op, Op::Write { .. }));
    let &first = ids.first().filter(|_| !field.column.is_named_as_lifetime())?;
    // A plain register has no compare-and-set.
    let is_register = field.survey.context.model.as_deref() == Some("register");
    let reading = field.read_as(
        "guarded",
        "says that this write, and any like it, must not replace a value",
        first,
        move |history| {
            if is_register {
                history.leave_out(&ids);
            } else {
                history.write_if_absent(&ids);
            }
        },
    );
    Some(reading.against(Outcome::Passes))
}

/// The answer of a write with a condition says whether the key had a value, so a no is more than an error.
fn read_as_if_absent(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    let is_write = |id| matches!(history.operation(id).op, Op::Write { .. });
    // Beside a value that names the condition, another word such as "always" is none.
    let has_terms = field.counts.keys().any(|value| value.tone == Tone::Terms);
    let is_marked = |id| {
        field.value(id).tone == Tone::Terms || !has_terms && matches!(field.value(id).tone, Tone::True | Tone::Word)
    };
    let ids: Vec<_> = history.ids().filter(|&id| is_marked(id)).collect();
    let &first = ids.first().filter(|_| !field.column.is_named_as_lifetime())?;
    if !ids
        .iter()
        .all(|&id| is_write(id) && field.value(id) == field.value(first))
    {
        return None;
    }
    let has_plain_writes = history.ids().any(|id| is_write(id) && !is_marked(id));
    let mut is_shown = field.value(first).tone == Tone::Terms;
    let mut refused = Map::default();
    for column in &history.import().evidence.columns {
        let is_own = column.cells.iter().all(|cell| is_marked(cell.id));
        for cell in column.cells.iter().filter(|_| is_own || column.is_named_as_outcome) {
            if is_no(cell.tone, cell.number) || is_own && matches!(cell.tone, Tone::False | Tone::Zero) {
                // Under any other name, it is a condition if only the writes that have it get an answer.
                is_shown |= is_own && has_plain_writes && column.cells.iter().any(|cell| cell.number == 1);
                refused.insert(cell.id, history.returned(cell.id));
            }
        }
    }
    let unacknowledged = list_unacknowledged(field.survey, &ids);
    refused.extend(unacknowledged.iter().flatten().map(|&id| (id, history.returned(id))));
    for &(id, sign) in &history.import().evidence.signs {
        if let (Sign::Error(returned), Some(end)) = (sign, refused.get_mut(&id)) {
            *end = returned;
        }
    }
    // Without a no, the file may not record answers. Beside an error, a no need not be the condition's.
    let mut cells = history
        .import()
        .evidence
        .columns
        .iter()
        .flat_map(|column| &column.cells);
    let is_redis = unacknowledged.is_some() && field.column.has_word("nx");
    let is_certain = says_if_absent(field.column)
        && field.counts.keys().all(|value| value.tone != Tone::Word || !has_terms)
        && (refused.values().any(Option::is_some) || is_redis)
        && !cells.any(|cell| cell.tone == Tone::Failure && !is_no(cell.tone, cell.number) && is_marked(cell.id));
    let says = "makes this write, and any like it, succeed exactly if the key has no value";
    let reading = field.read_as("if-absent", says, first, move |history| {
        for &id in &ids {
            let returned = refused.get(&id).copied().unwrap_or(history.returned(id));
            let output = Some(Output::Done(!refused.contains_key(&id)));
            history.write_if_absent(&[id]);
            history.edit(id, |it| (it.returned, it.output) = (returned, output));
        }
    });
    is_shown.then(|| reading.against(Outcome::Passes).certain_if(is_certain))
}

/// Redis answers a write with OK, and one whose condition did not hold with null. Returns those of `conditional` that
/// got null, if all other writes got their OK.
fn list_unacknowledged(survey: &Survey<'_>, conditional: &[OperationId]) -> Option<Vec<OperationId>> {
    let history = survey.history;
    let column = history
        .import()
        .evidence
        .columns
        .iter()
        .find(|column| column.name == "output")?;
    let outputs = Field::new(survey, column);
    let writes = history
        .ids()
        .filter(|&id| matches!(history.operation(id).op, Op::Write { .. }) && history.returned(id).is_some());
    let (silent, answered): (Vec<_>, Vec<_>) = writes.partition(|&id| outputs.value(id).tone == Tone::Absent);
    let is_shown = answered
        .iter()
        .any(|&id| matches!(outputs.value(id).tone, Tone::Success | Tone::True))
        && silent.iter().all(|id| conditional.binary_search(id).is_ok());
    is_shown.then_some(silent)
}

/// A value must not be read after its lifetime.
fn read_as_deadline(field: &Field<'_>) -> Option<Reading> {
    let history = field.history;
    // The times of events are their positions.
    if !field.column.is_named_as_lifetime()
        || !history.import().times.is_empty()
        || history.import().evidence.is_untimed
    {
        return None;
    }
    let milliseconds = if field.column.is_named(words::LIFETIMES_IN_MILLISECONDS) {
        1
    } else {
        1_000
    };
    let unit: u64 = match history.clock() {
        Clock::Nanoseconds => 1_000_000 * milliseconds,
        Clock::Microseconds => 1_000 * milliseconds,
        Clock::Milliseconds => milliseconds,
        Clock::Counter if history.latest() - history.earliest() <= TICKS_MAX => 1,
        Clock::Counter => return None,
    };
    let flows = field.survey.flows();
    let mut deadlines = vec![0; flows.numbers.len()];
    for &(id, number) in &flows.writes {
        let value = field.value(id);
        // A 1 may be a flag.
        let end = history
            .returned(id)
            .filter(|_| value.tone == Tone::Terms && value.number > 1);
        let deadline = end.map_or(u64::MAX, |end| {
            end.saturating_add(unit.saturating_mul(value.number as u64))
        });
        deadlines[number] = deadline.max(deadlines[number]);
    }
    let &(late, _) = flows
        .reads
        .iter()
        .find(|&&(id, number)| history.call(id) > deadlines[number])?;
    let reading = field.read_as(
        "deadline",
        "says that the value which is found here had expired",
        late,
        move |history| {
            let expired = history.intern_value("(an expired value)".into());
            history.set_outputs(&[late], expired.map(Output::Value));
        },
    );
    Some(reading.against(Outcome::Passes))
}

pub(super) fn is_named_as_token(field: &Field<'_>) -> bool {
    field.survey.shapes.arguments("release") != 0 && field.column.is_named(words::TOKENS)
}

/// A number that mostly rises with each grant of a lock, and that its release repeats, may be a fencing token.
fn read_as_token(field: &Field<'_>) -> Option<Reading> {
    let (survey, history) = (field.survey, field.history);
    if !field.is_numeric || survey.shapes.arguments("release") != NULL {
        return None;
    }
    let mut ids: Vec<_> = history.ids().collect();
    sort::by_key(&mut ids, |&id| history.returned(id).unwrap_or(history.call(id)));
    let mut held = Map::default();
    let mut latest = Map::default();
    let mut tokens = Vec::new();
    let mut stale = Vec::new();
    let mut rises = 0;
    for id in ids {
        let operation = history.operation(id);
        let key = operation.op.key();
        let mut token = field.value(id).number;
        match (operation.op, survey.ending(id)) {
            (Op::Acquire { .. }, Ending::Effect) if field.value(id).tone == Tone::Absent => return None,
            (Op::Acquire { .. }, Ending::Effect) => {
                held.insert((operation.client, key), token);
                match latest.insert(key, token) {
                    Some(before) if before >= token => stale.push(id),
                    before => rises += usize::from(before.is_some()),
                }
            }
            (Op::Release { .. }, ending) => match held.remove(&(operation.client, key)) {
                // A release need not repeat the token of its client.
                Some(own) if token == 0 => token = own,
                Some(own) if own != token && ending == Ending::Effect => return None,
                _ => {}
            },
            _ => {}
        }
        tokens.push((id, Atom::Integer(token)));
    }
    let mostly_rises = rises >= 3 * stale.len() && field.follows_client().is_none();
    // A plain `token` may be a random number that only names the holder.
    let is_certain = field.column.is_named(words::FENCES) || is_named_as_token(field) && mostly_rises && rises > 4;
    let &first = stale
        .first()
        .filter(|_| is_certain || mostly_rises || is_named_as_token(field) && stale.len() <= 2.max(rises / 2))?;
    let says = "is a fencing token, which must rise; tokens are shown as 1, 2, 3";
    let reading = field.read_as("token", says, first, move |history| {
        for failed in &mut history.import_mut().failed {
            if let Op::Release { value, .. } = &mut failed.op {
                *value = Atom::Integer(0);
            }
        }
        for &(id, token) in &tokens {
            history.edit(id, |it| match (&mut it.op, it.output) {
                (Op::Release { value, .. }, _) => *value = token,
                (_, Some(Output::Done(true))) => it.output = Some(Output::Value(token)),
                (_, Some(_)) => it.output = Some(Output::Value(Atom::Null)),
                (_, None) => {}
            });
        }
        super::ranks::rank(history);
    });
    Some(reading.against(Outcome::Passes).certain_if(is_certain))
}
