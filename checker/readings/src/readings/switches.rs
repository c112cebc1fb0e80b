//! Reads a value of an unknown field as a switch, which turns one kind of operation into a related one.

use checker_core::internal::formats::{Tone, words};

use super::Reading;
use super::edits::Edits;
use super::field::{Field, FieldValue};
use super::marks::FEW;
use super::survey::{Ending, Map, visit_reads};
use super::variants::{STAYS, make_peeks};
use checker_core::history::{Atom, History, Op, OperationId};
use checker_core::sort;

/// The names of the readings for each value of a field, in the order in which they first occur.
const MEANINGS: [&str; 3] = ["switch", "second-switch", "third-switch"];

/// The operations that share one value of a field.
struct Switch<'f> {
    field: &'f Field<'f>,
    meaning: &'static str,
    tone: Tone,
    ids: Vec<OperationId>,
    /// Whether other operations of their kind have found a value without it.
    is_choice: bool,
}

pub(super) fn list(field: &Field<'_>) -> Vec<Reading> {
    let (survey, history) = (field.survey, field.history);
    let mut readings = Vec::new();
    // `GET` beside `POST` only repeats the operation.
    let is_everywhere = field.bearers.len() == history.len() && !field.column.is_named(words::CAPACITIES);
    if field.counts.len() > MEANINGS.len()
        || is_everywhere && !field.counts.keys().any(|it| it.tone == Tone::False) && field.follows_answer().is_some()
    {
        return readings;
    }
    let mut rest = field.bearers.clone();
    rest.retain(|&id| !matches!(history.operation(id).op, Op::Release { .. }));
    for meaning in MEANINGS {
        let Some(&first) = rest.first() else { break };
        let value = field.value(first);
        let ids: Vec<_> = rest.extract_if(.., |id| field.value(*id) == value).collect();
        if value.tone >= Tone::Success || ids.iter().any(|&id| history.row(id) != history.row(first)) {
            continue;
        }
        // A field that varies among other operations too has reasons of its own.
        let mut others = history
            .ids()
            .filter(|&id| {
                history.row(id) != history.row(first) && !matches!(history.operation(id).op, Op::Release { .. })
            })
            .map(|id| field.value(id))
            .filter(|it| it.tone != Tone::Absent);
        let other = others.next();
        if others.any(|it| Some(it) != other) {
            continue;
        }
        let is_choice = history.ids().any(|id| {
            history.row(id) == history.row(first) && field.value(id) != value && survey.ending(id) == Ending::Found
        });
        let switch = Switch {
            field,
            meaning,
            tone: value.tone,
            ids,
            is_choice,
        };
        if let Some(reading) = switch.read_as_named(value) {
            return vec![reading];
        }
        readings.extend(match history.operation(first).op {
            Op::Dequeue { .. } | Op::Pop { .. } | Op::PopMin { .. } => {
                switch.read_as_peek().or_else(|| switch.read_as_loose())
            }
            _ if !survey.has_failed() => None,
            Op::Read { .. } => switch.read_as_loose(),
            Op::Add { .. } => switch.read_as_inverse(),
            Op::Write { .. } => switch.read_as_first(),
            Op::Acquire { .. } => switch.read_as_refused().or_else(|| switch.read_as_shared()),
            _ => None,
        });
    }
    readings
}

impl Switch<'_> {
    fn read_as(&self, says: &str, edit: impl Fn(&mut History, &[OperationId]) + 'static) -> Reading {
        let ids = self.ids.clone();
        let mut reading = self
            .field
            .read_as(self.meaning, says, ids[0], move |history| edit(history, &ids));
        reading.is_last = true;
        reading
    }

    /// Returns the meaning that the switch states in words, if the history fails without it.
    fn read_as_named(&self, value: FieldValue) -> Option<Reading> {
        let field = self.field;
        if !field.survey.has_failed() || field.counts.len() > 2 {
            return None;
        }
        let mut reading = match field.history.operation(self.ids[0]).op {
            // An amount that has its sign is not turned round again.
            Op::Add {
                value: Atom::Integer(1..),
                ..
            } if field.says(value, words::INVERSES) => self.read_as_inverse()?.certain_if(true),
            // This leaves operations unchecked, so it can confirm a failure, but a pass needs the user's word.
            Op::Acquire { .. } if field.says(value, words::SHARED_MODES) => self.read_as_shared()?,
            _ => return None,
        };
        reading.is_named = true;
        Some(reading)
    }

    /// Returns whether the field is only an option of this kind of operation: others lack it, or have one value.
    fn is_option(&self) -> bool {
        let history = self.field.history;
        let others = history.ids().filter(|&id| history.row(id) != history.row(self.ids[0]));
        let values = sort::distinct(others.map(|id| self.field.value(id)));
        let is_unset = values
            .iter()
            .all(|value| matches!(value.tone, Tone::Absent | Tone::False));
        self.is_choice
            && matches!(self.tone, Tone::True | Tone::False | Tone::Word)
            && (is_unset || values.len() == 1 && history.len() > 4 * FEW)
    }

    fn read_as_peek(&self) -> Option<Reading> {
        let survey = self.field.survey;
        let (peeks, takes): (Vec<_>, Vec<_>) = survey
            .flows()
            .reads
            .iter()
            .copied()
            .partition(|(id, _)| self.ids.binary_search(id).is_ok());
        let taken = sort::distinct(takes.iter().map(|(_, number)| *number));
        let seen = sort::distinct(peeks.iter().map(|(_, number)| *number));
        // What a peek saw is taken later, or stays at the head, and some element shows that by being found twice.
        let left = seen
            .iter()
            .filter(|number| taken.binary_search(number).is_err())
            .count();
        let is_shown = left <= survey.history.keys().len() && left < peeks.len();
        // A few peeks may all have removed their element by mistake.
        let is_rare =
            (1..=FEW).contains(&peeks.len()) && self.tone != Tone::False && self.is_option() && !survey.has_failed();
        let mut reading = self.read_as(STAYS, make_peeks);
        reading.explains_field = is_shown;
        (is_shown || is_rare).then_some(reading)
    }

    /// A read may be allowed to be stale, or may delete what it finds.
    fn read_as_loose(&self) -> Option<Reading> {
        let survey = self.field.survey;
        if !survey.has_failed() || survey.count(&self.ids, Ending::Found) == 0 || !self.is_option() {
            return None;
        }
        let may_delete = survey.shapes.arguments("write") != 0 && survey.context.model.as_deref() != Some("register");
        let mut reading = self.read_as(
            "says that this is no plain read, but for example a stale one",
            move |history, ids| {
                let mut deletes = Vec::new();
                for &id in ids.iter().filter(|_| may_delete) {
                    visit_reads(history, &history.operation(id), &mut |key, from| {
                        deletes.push((
                            history.call(id),
                            Op::Cas {
                                key,
                                from,
                                to: Atom::Null,
                            },
                        ));
                    });
                }
                history.set_outputs(ids, None);
                history.add_pending(&deletes);
            },
        );
        // These are all that a flag can make of a register's read.
        reading.explains_field = self.tone == Tone::True && survey.shapes.arguments("write") != 0;
        Some(reading)
    }

    fn read_as_inverse(&self) -> Option<Reading> {
        let is_counter = self.field.survey.shapes.is_counter();
        // A set to which nothing is added would excuse any loss.
        let history = self.field.history;
        if !is_counter
            && history
                .ids()
                .filter(|&id| history.row(id) == history.row(self.ids[0]))
                .count()
                == self.ids.len()
        {
            return None;
        }
        Some(
            self.read_as("makes this add, and any like it, take away", move |history, ids| {
                for &id in ids {
                    history.edit(id, |it| {
                        it.op = match it.op {
                            Op::Add {
                                key,
                                value: Atom::Integer(amount),
                            } if is_counter => Op::Add {
                                key,
                                value: Atom::Integer(amount.saturating_neg()),
                            },
                            Op::Add { key, value } => Op::Remove { key, value },
                            op => op,
                        }
                    });
                }
            }),
        )
    }

    fn read_as_first(&self) -> Option<Reading> {
        let survey = self.field.survey;
        // One stale read fits this meaning too, so it takes several.
        if self.field.counts.len() > 1 || self.tone == Tone::Number || survey.flows().reads.len() < 2 {
            return None;
        }
        // Each write that returned leaves some value, which the edit below cannot say.
        if survey.find(&|it| matches!(it.op, Op::Delete { .. })).is_none() && !survey.list_misses(&self.ids).is_empty()
        {
            return None;
        }
        Some(self.read_as(
            "lets a write take effect only if the key has no value",
            History::write_if_absent,
        ))
    }

    /// In a file that records no refusal, a value that no release ever follows may be one.
    fn read_as_refused(&self) -> Option<Reading> {
        let history = self.field.history;
        let mut is_marked = Map::default();
        for (id, operation) in history.ids().zip(history.operations()) {
            let follows_mark = is_marked.insert(
                (operation.client, operation.op.key()),
                self.ids.binary_search(&id).is_ok(),
            );
            if follows_mark == Some(true) && matches!(operation.op, Op::Release { .. })
                || self.field.survey.ending(id) == Ending::Refused
            {
                return None;
            }
        }
        (self.field.counts.len() > 1 && !matches!(self.tone, Tone::Number | Tone::Label | Tone::Measure))
            .then(|| self.read_as("says that the lock was not granted", History::leave_out))
    }

    /// Holders that share a lock count as one, from the first grant to the last release.
    fn read_as_shared(&self) -> Option<Reading> {
        let (field, history) = (self.field, self.field.history);
        let is_mode = matches!(self.tone, Tone::True | Tone::False | Tone::Word);
        let is_capacity = field.counts.len() == 1 && (2..5).contains(&field.value(self.ids[0]).number);
        if !is_mode && !is_capacity || field.counts.len() == 1 && self.tone == Tone::False {
            return None;
        }
        let is_marked = |id| self.ids.binary_search(&id).is_ok();
        let mut ids: Vec<_> = history
            .ids()
            .filter(|&id| field.survey.ending(id) == Ending::Effect)
            .collect();
        sort::by_key(&mut ids, |&id| {
            history
                .returned(id)
                .filter(|_| is_marked(id))
                .unwrap_or(history.call(id))
        });
        let mut sharers: Map<Atom, Vec<u32>> = Map::default();
        let mut inner = Vec::new();
        for id in ids {
            let operation = history.operation(id);
            let clients = sharers.entry(operation.op.key()).or_default();
            if is_marked(id) {
                inner.extend((!clients.is_empty()).then_some(id));
                clients.push(operation.client);
            } else if let Some(place) = clients.iter().position(|&client| client == operation.client) {
                clients.swap_remove(place);
                inner.extend((!clients.is_empty()).then_some(id));
            }
        }
        (!inner.is_empty()).then(|| {
            self.read_as("lets several clients hold the lock", move |history, _| {
                history.leave_out(&inner);
            })
        })
    }
}
