//! One unknown field, with a value for each operation, and the tests of whether the known fields explain it.

use super::survey::{Map, Survey};
use super::{Column, Reading};
use checker_core::history::{History, Op, OperationId, Value};
use checker_core::internal::formats::{Tone, Words, identify, words};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct FieldValue {
    pub(super) tone: Tone,
    pub(super) number: i64,
}

impl FieldValue {
    pub(super) const ABSENT: FieldValue = FieldValue {
        tone: Tone::Absent,
        number: 0,
    };
}

/// The most values of a field that are told apart when they are counted.
const COUNTED_MAX: usize = 1 << 16;

pub(super) struct Field<'s> {
    pub(super) survey: &'s Survey<'s>,
    pub(super) history: &'s History,
    pub(super) column: &'s Column,
    values: Vec<FieldValue>,
    /// The operations that have the field.
    pub(super) bearers: Vec<OperationId>,
    /// How many of them have each value.
    pub(super) counts: Map<FieldValue, usize>,
    /// Whether no completion changes or adds a value.
    pub(super) is_of_request: bool,
    pub(super) is_numeric: bool,
}

/// Returns the values with which `column` refuses an operation that needs no earlier value, in order.
fn list_refusals_of_writes(history: &History, column: &Column) -> Vec<i64> {
    let refusals = column.cells.iter().filter(|cell| {
        cell.tone == Tone::Denial
            && matches!(
                history.operation(cell.id).op,
                Op::Write { .. } | Op::Enqueue { .. } | Op::Push { .. }
            )
    });
    checker_core::sort::distinct(refusals.map(|cell| cell.number))
}

/// Returns the numbers that stand for `words` in the usual letter cases.
fn spell(words: Words) -> Vec<i64> {
    let mut numbers = Vec::new();
    for word in words.iter() {
        let capitalised = word[..1].to_uppercase() + &word[1..];
        numbers.extend([word, &word.to_uppercase(), &capitalised].map(identify));
    }
    numbers
}

/// Returns whether the name or any value of `column` has one of `words`. That costs less than making its [`Field`].
pub(super) fn may_say(column: &Column, words: Words) -> bool {
    let numbers = spell(words);
    column.is_named(words) || column.cells.iter().any(|cell| numbers.contains(&cell.number))
}

impl Survey<'_> {
    /// Lists what `read` makes of the fields that are `wanted`, where that leaves no doubt.
    pub(super) fn list_certain(
        &self,
        wanted: &dyn Fn(&Column) -> bool,
        read: fn(&Field<'_>) -> Option<Reading>,
    ) -> Vec<Reading> {
        let columns = self.history.import().evidence.columns.iter();
        columns
            .filter(|column| !column.cells.is_empty() && wanted(column))
            .filter_map(|column| read(&Field::new(self, column)))
            .filter(|reading| reading.is_certain)
            .collect()
    }
}

impl<'s> Field<'s> {
    pub(super) fn new(survey: &'s Survey<'s>, column: &'s Column) -> Self {
        let (history, cells) = (survey.history, &column.cells);
        let is_status = cells.iter().all(|cell| Tone::of_status(cell.number).is_some())
            && cells
                .iter()
                .any(|cell| matches!(cell.number, 200 | 201 | 204 | 404 | 503 | 504))
            && !column.is_circumstance;
        let is_exit_code = column.is_named(words::EXIT_CODES);
        let mut values = vec![FieldValue::ABSENT; history.len()];
        let mut is_of_request = true;
        let has_amounts = cells.iter().any(|cell| cell.tone == Tone::Number);
        let of_writes = list_refusals_of_writes(history, column);
        for cell in cells {
            let tone = Tone::of_status(cell.number).filter(|_| is_status && cell.tone != Tone::Terms);
            // The command `timeout` ends with 124.
            let tone = tone.or((is_exit_code && cell.number == 124).then_some(Tone::Timeout));
            let tone = match tone.unwrap_or(cell.tone) {
                // In SQL, this is a transaction that was rolled back for a conflict.
                Tone::Number | Tone::Failure if cell.number == 40001 && column.is_named_as_outcome => Tone::Void,
                // A command that takes a lock fails if it does not get it.
                Tone::Number if is_exit_code && matches!(history.operation(cell.id).op, Op::Acquire { .. }) => {
                    Tone::Failure
                }
                // Beside `"timeout": 5`, a 1 is no flag.
                Tone::Timeout if cell.number == 1 && has_amounts => Tone::Number,
                // What writes are told too does not say that a read found nothing.
                Tone::Denial
                    if of_writes.binary_search(&cell.number).is_ok()
                        && matches!(
                            history.operation(cell.id).op,
                            Op::Read { .. } | Op::Dequeue { .. } | Op::Pop { .. }
                        ) =>
                {
                    Tone::Failure
                }
                tone => tone,
            };
            let value = FieldValue {
                tone,
                number: cell.number,
            };
            is_of_request &= !cell.is_late || values[cell.id.index()] == value;
            values[cell.id.index()] = value;
        }
        let bearers: Vec<_> = history
            .ids()
            .filter(|id| values[id.index()] != FieldValue::ABSENT)
            .collect();
        let mut counts = Map::default();
        for id in &bearers {
            if counts.len() < COUNTED_MAX {
                *counts.entry(values[id.index()]).or_default() += 1;
            }
        }
        Field {
            survey,
            history,
            column,
            is_numeric: counts
                .keys()
                .all(|value: &FieldValue| matches!(value.tone, Tone::Zero | Tone::Number)),
            values,
            bearers,
            counts,
            is_of_request,
        }
    }

    pub(super) fn value(&self, id: OperationId) -> FieldValue {
        self.values[id.index()]
    }

    /// Returns whether `value` is one of `words`, or is a flag that is set under such a name.
    pub(super) fn says(&self, value: FieldValue, words: Words) -> bool {
        // SQL has 1 for true.
        let is_bit = value.number == 1 && self.counts.keys().all(|other| matches!(other.number, 0 | 1));
        if value.tone == Tone::True || is_bit {
            return self.column.is_named(words) && !self.column.is_named(words::NEGATIONS);
        }
        spell(words).contains(&value.number)
    }

    /// Returns whether the field is a function of `known`, and if so, how many of its values show that by recurring.
    fn follows(&self, known: &dyn Fn(OperationId) -> u64) -> Option<usize> {
        let mut first = Map::default();
        let mut recurring = Map::default();
        for &id in &self.bearers {
            match first.insert(known(id), self.value(id)) {
                Some(value) if value != self.value(id) => return None,
                Some(value) => drop(recurring.insert(value, ())),
                None => {}
            }
        }
        Some(recurring.len())
    }

    /// Returns whether so many `recurring` values show that the field follows another. In a short file, a flag or a
    /// small number may do so by accident.
    pub(super) fn is_beyond_accident(&self, recurring: usize) -> bool {
        recurring > 1 || recurring == 1 && self.counts.keys().all(|value| value.tone == Tone::Label)
    }

    pub(super) fn follows_client(&self) -> Option<usize> {
        self.follows(&|id| self.history.packed()[id.index()].client.into())
    }

    pub(super) fn follows_key(&self) -> Option<usize> {
        self.follows(&|id| self.history.key_place(id).into())
    }

    /// Returns whether the kind of an operation and of its answer gives the field's value.
    pub(super) fn follows_answer(&self) -> Option<usize> {
        self.follows(&|id| 2 * self.history.row(id) as u64 + u64::from(self.survey.ending(id).is_negative()))
    }

    /// Returns whether the field numbers the operations, or measures their duration or the size of their values.
    pub(super) fn is_derived_number(&self) -> bool {
        self.is_numeric && (self.is_serial() || self.is_duration() || self.is_size())
    }

    fn is_serial(&self) -> bool {
        let mut latest = Map::default();
        let mut rises = 0;
        for &id in &self.bearers {
            let number = self.value(id).number;
            match latest.insert(self.history.packed()[id.index()].client, number) {
                Some(before) if before >= number => return false,
                Some(_) => rises += 1,
                None => {}
            }
        }
        // One rise from 0 may as well be an error code.
        (rises > 1 || self.counts.len() > 2) && self.counts.keys().all(|value| value.number >= 0)
    }

    fn is_duration(&self) -> bool {
        // The times of events are their positions.
        let times = &self.history.import().times;
        let time = |position: u64| {
            times
                .get(times.partition_point(|own| own.0 < position))
                .map_or(position, |own| own.1)
        };
        [1, 1_000, 1_000_000, 1_000_000_000].into_iter().any(|unit: u64| {
            self.bearers.iter().all(|&id| {
                let Some(end) = self.history.returned(id) else {
                    return true;
                };
                let (took, number) = (
                    time(end).saturating_sub(time(self.history.call(id))),
                    self.value(id).number as u64,
                );
                number == took / unit || number == took.saturating_add(unit / 2) / unit
            })
        })
    }

    fn is_size(&self) -> bool {
        self.bearers.iter().all(|&id| {
            let operation = self.history.operation(id);
            let answer = self.history.packed()[id.index()].last_argument_and_answer().1;
            let size = match operation
                .op
                .arguments()
                .last()
                .or(answer)
                .map(|atom| self.history.value(atom))
            {
                None | Some(Value::Null) => 0,
                Some(Value::Text(text)) => text.len(),
                Some(Value::List(items)) => items.len(),
                Some(value) => value.to_string().len(),
            };
            self.value(id).number == size as i64
        })
    }

    /// Returns `option` with each value that `ids` have, if no other operation that has returned has one of them.
    pub(super) fn state_rule(&self, option: &str, ids: &[OperationId]) -> Option<String> {
        let ids = checker_core::sort::distinct(ids.iter().copied());
        let values = checker_core::sort::distinct(ids.iter().map(|&id| self.value(id)));
        let mut others = self.bearers.iter().filter(|&&id| {
            ids.binary_search(&id).is_err() && (option != "--unknown-if" || self.history.returned(id).is_some())
        });
        // A rule tests only the completion of two events, and a known field may have another name in the file.
        let is_out_of_reach = self.column.is_of_known_field()
            || self.history.import().evidence.has_events && !self.column.cells.iter().any(|cell| cell.is_late);
        if is_out_of_reach
            || values.len() > 4
            || values.contains(&FieldValue::ABSENT)
            || others.any(|&id| values.contains(&self.value(id)))
        {
            return None;
        }
        let mut rules = Vec::new();
        for value in values {
            let (_, text) = self
                .column
                .spellings
                .iter()
                .find(|(number, _)| *number == value.number)?;
            let condition = format!("{}={text}", self.column.name);
            let is_plain = condition
                .chars()
                .all(|letter| letter.is_alphanumeric() || "_.=:-".contains(letter));
            rules.push(if is_plain {
                format!("{option} {condition}")
            } else {
                format!("{option} '{condition}'")
            });
        }
        Some(rules.join(" "))
    }

    /// Starts a reading in which the field `says` something, first about the operation `id`.
    pub(super) fn read_as(
        &self,
        meaning: &'static str,
        says: &str,
        id: OperationId,
        edit: impl Fn(&mut History) + 'static,
    ) -> Reading {
        let name = &self.column.name;
        let mut reading = Reading::new(name, meaning, edit)
            .worded(&format!("`{name}` means nothing here"), &format!("`{name}` {says}"))
            .at(self.history, id);
        if !self.column.is_of_known_field() {
            reading.options[0] = format!("--ignore-field {name}");
        }
        reading
    }
}
