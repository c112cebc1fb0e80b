//! Reads an unknown field as a part of the key, such as a table or a tenant.
//!
//! Nearly any field that varies would make a good history fail if it split the keys. What tells a part of the key from
//! noise is where values travel: they stay within a part, save for the violation, and cross noise as chance has it.
//!
//! A field such as `zone` or `role` may be a part of the key, whatever its name. It is taken for a replica or a client
//! if its values are hosts, such as `n1` and `10.0.0.7`, or if each client of a longer history keeps one value.
//!
//! A history never passes only because Squall has split its keys by a field's values: replicas that lose each other's
//! writes look just like separate tables.

use super::field::{Field, FieldValue};
use super::survey::{Ending, INTEGER, Map, Survey};
use super::{Column, Outcome, Reading};
use checker_core::history::{Atom, OperationId};
use checker_core::internal::formats::{Tone, is_host, words};

/// A history of at most so many operations is too short to show what chance would do.
const SHORT: usize = 8;

/// The reads of values that some operation wrote.
#[derive(Default)]
struct Travel {
    /// Those with the same value of the field as a writer, and the others.
    within: usize,
    across: usize,
    /// Those within, on a key that another part writes too.
    contested: usize,
    /// How many would be across if the field were noise.
    expected: usize,
    first_across: Option<OperationId>,
}

/// Returns whether `column` says which partition of a log is meant.
pub(super) fn is_partition(survey: &Survey<'_>, column: &Column) -> bool {
    let mut columns = survey.history.import().evidence.columns.iter();
    column.has_word("partition")
        && !column.is_circumstance
        && !column.is_named(words::PARTITION_DETAILS)
        && survey.shapes.arguments("append") != 0
        && (survey.shapes.answers("append") & INTEGER != 0 || columns.any(|other| other.has_word("offset")))
}

pub(super) fn find(field: &Field<'_>) -> Option<Reading> {
    let (history, column) = (field.history, field.column);
    let is_partition = is_partition(field.survey, column) && field.is_numeric && field.bearers.len() == history.len();
    let is_assumed = is_partition || field.survey.context.assumes(&column.name, "key");
    if !is_assumed && !may_split(field) {
        return None;
    }
    let travel = measure_travel(field);
    // It seems to name replicas. But if clients move among them and no value ever does, they may be shards.
    let is_apart =
        travel.across == 0 && travel.contested > SHORT / 2 && travel.expected > 2 && field.follows_client().is_none();
    if names_machines(field) && !is_assumed && !(is_apart && is_interleaved(field)) {
        return None;
    }
    let is_evident = column.is_named_as_key && 4 * travel.across < travel.expected.max(1) && travel.within > 0;
    let may_hide = is_assumed || is_evident || may_hide_violation(field, &travel);
    let lacks_keys = history.keys() == [Atom::Null] && field.survey.shapes.arguments("txn") == 0;
    // Clients that differ in a field and never see a value are rather a system that loses writes.
    let is_of_client = !lacks_keys && field.is_beyond_accident(field.follows_client().unwrap_or(0));
    let may_excuse = travel.across == 0
        && (travel.within > 1 || !field.is_derived_number())
        && (!is_of_client || travel.contested > 1 || travel.expected == 0 && history.len() > SHORT);
    if !may_hide && !may_excuse || !is_assumed && !column.is_named_as_key && is_version(field) {
        return None;
    }

    let mut numbers = Map::default();
    let mut parts = Vec::with_capacity(history.len());
    for id in history.ids() {
        let next = numbers.len() as u32;
        parts.push((id, *numbers.entry(field.value(id)).or_insert(next)));
    }
    let second = parts.iter().find(|(_, part)| *part == 1).map(|(id, _)| *id);
    let id = travel.first_across.or(second)?;
    let mut reading = field.read_as("key", "is a part of the key", id, move |history| {
        for &(id, part) in &parts {
            let key = history.operation(id).op.key();
            let key = history.intern_list(&[key, Atom::Integer(part.into())]).unwrap_or(key);
            history.set_key(id, key);
        }
        // Ranks among the numbers of all parts have gaps in each.
        if history.import().evidence.is_ranked {
            super::ranks::rank(history);
        }
    });
    reading.against = (!may_hide).then_some(Outcome::Fails);

    // A name that only suggests a part is enough if no value leaves its part, and the parts then pass.
    let is_named = column.is_named(words::KEY_PARTS) || lacks_keys && (column.has_word("key") || column.name == "name");
    let is_long = history.len() > 2 * SHORT;
    // In a short file, parts may follow one another by chance. A `partition` that is on or off is a fault.
    let may_be_phase = !is_interleaved(field) && (is_long || column.has_word("partition"));
    let is_suggested = column.is_named_as_key && is_long || is_named && !is_of_client && !may_be_phase;
    let may_be_confirmed = is_suggested && field.survey.is_checked() && field.survey.has_failed() && travel.across == 0;
    reading = reading.certain_if(is_partition || is_evident || may_be_confirmed);
    // Replicas that lose each other's writes look exactly like separate tables that work.
    reading.may_excuse = !is_partition;
    if lacks_keys && !column.name.contains('.') {
        reading.options[1] = format!("--field key={}", column.name);
    }
    Some(reading)
}

/// Returns whether the field says who has asked or answered. Its name cannot show that: a `zone` or a `member` may be a
/// replica, or have data of its own.
fn names_machines(field: &Field<'_>) -> bool {
    let column = field.column;
    column.is_circumstance
        && (!column.is_named_as_circumstance()
            || column.spellings.iter().all(|(_, text)| is_host(text))
            || field.is_beyond_accident(field.follows_client().unwrap_or(0)) && field.history.len() > SHORT)
}

/// Returns whether the field sorts the requests of some key into groups, and no known field explains how.
fn may_split(field: &Field<'_>) -> bool {
    let (history, column) = (field.history, field.column);
    if !field.is_of_request
        || column.is_named_as_outcome
        || super::promises::is_named_as_token(field)
        || names_machines(field) && (!field.survey.has_failed() || history.import().evidence.is_of_jepsen())
    {
        return false;
    }
    // A default table may go without saying, but then any kind of operation may name another.
    let is_everywhere = field.bearers.len() == history.len();
    let first_row = history.row(field.bearers[0]);
    let is_on_several_kinds = field.bearers.iter().any(|&id| history.row(id) != first_row);
    if is_everywhere && field.follows_key().is_some() {
        return false;
    }
    if column.is_named_as_key
        || column.is_named(words::KEY_PARTS)
            && is_everywhere
            && history.len() <= 2 * SHORT
            && field.survey.has_failed()
            && field.counts.len() < history.len()
    {
        return true;
    }
    let counted: usize = field.counts.values().sum();
    let recurs = 4 * field.counts.len() <= 3 * counted;
    let is_name = |value: &FieldValue| value.tone != Tone::Measure && value.tone < Tone::Success;
    // In a short file without keys, the reads may all be of one object by chance, and the writes of another.
    let may_be_chance = history.len() <= 2 * SHORT
        && history.keys() == [Atom::Null]
        && field.survey.has_failed()
        && field.counts.keys().all(|value| value.tone == Tone::Word);
    (is_everywhere || is_on_several_kinds)
        && recurs
        && field.counts.keys().all(is_name)
        && !(is_everywhere
            && !may_be_chance
            && field.counts.keys().all(|value| value.tone != Tone::Label)
            && field.follows_answer().is_some_and(|recurring| recurring > 0))
        && (field.counts.len() == 2 || !field.is_derived_number())
}

/// Returns whether each write of a key has a value of its own, as a revision has. That would excuse any stale read.
fn is_version(field: &Field<'_>) -> bool {
    let mut seen = Map::default();
    let mut counts = vec![0; field.history.keys().len()];
    for &(id, _) in &field.survey.flows().writes {
        let key = field.history.key_place(id);
        if field.survey.ending(id) == Ending::Effect {
            match seen.insert((key, field.value(id)), id) {
                Some(other) if other != id => return false,
                Some(_) => {}
                None => counts[key as usize] += 1,
            }
        }
    }
    // A few writes may as well go to a table each.
    counts
        .into_iter()
        .any(|count| count > if field.is_numeric { 2 } else { 4 })
}

fn measure_travel(field: &Field<'_>) -> Travel {
    let flows = field.survey.flows();
    let mut written = Map::default();
    let mut writes: Map<FieldValue, usize> = Map::default();
    let mut keys = vec![Atom::Null; flows.numbers.len()];
    for (&(key, _), &number) in &flows.numbers {
        keys[number] = key;
    }
    // The part that alone writes each key.
    let mut owners = Map::default();
    for &(id, number) in &flows.writes {
        owners
            .entry(keys[number])
            .or_insert(Some(field.value(id)))
            .take_if(|owner| *owner != field.value(id));
        written.insert((number, field.value(id)), ());
        *writes.entry(field.value(id)).or_default() += 1;
    }
    let mut travel = Travel::default();
    for &(id, number) in &flows.reads {
        if written.contains_key(&(number, field.value(id))) {
            travel.within += 1;
            travel.contested += usize::from(owners[&keys[number]].is_none());
        } else {
            travel.across += 1;
            travel.first_across.get_or_insert(id);
        }
        travel.expected += flows.writes.len() - writes.get(&field.value(id)).unwrap_or(&0);
    }
    // A value that is written again and again is soon in every part, and its reads show nothing.
    if 2 * written.len() > 3 * flows.numbers.len() {
        travel.expected = 0;
    }
    travel.expected = travel.expected.div_ceil(flows.writes.len().max(1));
    travel
}

/// Returns whether the field is so like a part of the key that a pass must hold with it too.
fn may_hide_violation(field: &Field<'_>, travel: &Travel) -> bool {
    let history = field.history;
    let is_flag = field
        .counts
        .keys()
        .all(|value| matches!(value.tone, Tone::True | Tone::False));
    let has_lone_number = field.is_numeric && field.counts.values().any(|&count| count == 1);
    if is_flag || field.is_derived_number() || has_lone_number || field.bearers.len() < history.len() {
        return false;
    }
    if history.len() <= SHORT {
        return travel.across <= 2 && field.follows_client().is_none_or(|recurring| recurring < 2);
    }
    // Chance seldom keeps all values but one or two within their parts.
    let is_rare = 4 * travel.across.max(1) <= travel.expected
        || travel.across <= 2
            && travel.contested >= 3 * travel.across.max(1)
            && travel.expected > travel.across
            && field.follows_client().is_none();
    is_rare && is_interleaved(field)
}

/// Values also stay within the phases of a test, but those follow one another.
fn is_interleaved(field: &Field<'_>) -> bool {
    let changes = field
        .bearers
        .windows(2)
        .filter(|pair| field.value(pair[0]) != field.value(pair[1]));
    changes.count() >= 2 * field.counts.len()
}
