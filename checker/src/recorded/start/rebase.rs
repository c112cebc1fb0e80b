//! Rewrites the operations of a key, so that they have the same orders from an empty start as they had from another.
//!
//! A register's initial value swaps names with null. Totals and versions are counted from their start, a list is read
//! without its initial items, and an initial element of a set is present when it was absent. IDs and times stay.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::candidates::{EMPTY, Unknown};
use super::touches::{Object, Survey, VERSION};
use crate::history::{Atom, History, Op, Operation, OperationId, Output};
use crate::models::ModelMismatch;

/// A history that is copied once an operation changes.
pub(super) struct Rebased<'h> {
    survey: Survey<'h>,
    pub(super) history: Cow<'h, History>,
}

/// The start of one key.
struct Base {
    value: Atom,
    version: Atom,
    elements: BTreeSet<Atom>,
}

impl<'h> Rebased<'h> {
    pub(super) fn new(survey: Survey<'h>) -> Self {
        Rebased {
            survey,
            history: Cow::Borrowed(survey.history),
        }
    }

    /// Returns the memory that the copy leaves for a check.
    pub(super) fn memory_left(&self) -> u64 {
        match &self.history {
            Cow::Borrowed(_) => self.survey.memory_max,
            Cow::Owned(copy) => self.survey.memory_max.saturating_sub(copy.bytes()),
        }
    }

    /// Describes `mismatch` by the operation as it was recorded.
    pub(super) fn restore(&self, mismatch: &ModelMismatch) -> ModelMismatch {
        ModelMismatch::new(self.survey.history, mismatch.id, mismatch.model, mismatch.what)
    }

    /// Rebases the recorded operations `ids` on the choices of `unknowns`, and forgets the responses after `end`.
    /// Returns `None` if the memory or the range of an integer does not suffice.
    pub(super) fn rebase(&mut self, ids: &[OperationId], unknowns: &[Unknown], end: u64) -> Option<()> {
        let original = self.survey.history;
        let mut base = None;
        for unknown in unknowns.iter().filter(|unknown| unknown.chosen() != EMPTY) {
            let value = self.copy()?.intern_value(unknown.chosen().value(original).as_value())?;
            let base = base.get_or_insert(Base {
                value: Atom::Null,
                version: Atom::Null,
                elements: BTreeSet::new(),
            });
            match self.survey.object {
                Object::Set => drop(base.elements.insert(unknown.cell)),
                Object::Versioned if unknown.cell == VERSION => base.version = value,
                _ => base.value = value,
            }
        }
        if base.is_none() && end == u64::MAX && matches!(self.history, Cow::Borrowed(_)) {
            return Some(());
        }
        for &id in ids {
            let mut operation = original.operation(id);
            if operation.returned > Some(end) {
                operation.returned = None;
                operation.output = None;
            }
            if let Some(base) = &base {
                self.rebase_request(base, &mut operation);
                if let Some(Output::Value(answer)) = &mut operation.output {
                    *answer = self.rebase_answer(base, *answer)?;
                }
            }
            if operation != self.history.operation(id) {
                self.copy()?.replace_operation(id, &operation);
            }
        }
        Some(())
    }

    fn copy(&mut self) -> Option<&mut History> {
        (self.history.bytes() <= self.survey.memory_max).then(|| self.history.to_mut())
    }

    fn swap(&self, base: &Base, value: Atom) -> Atom {
        match self.survey.object.canonical(self.survey.history, value) {
            Atom::Null => base.value,
            value if value == base.value => Atom::Null,
            value => value,
        }
    }

    fn rebase_request(&self, base: &Base, operation: &mut Operation) {
        operation.op = match operation.op {
            Op::Write { key, value } => Op::Write {
                key,
                value: self.swap(base, value),
            },
            Op::Cas { key, from, to } => Op::Cas {
                key,
                from: self.swap(base, from),
                to: self.swap(base, to),
            },
            Op::Add { key, value } if base.elements.contains(&value) => Op::Remove { key, value },
            Op::Remove { key, value } if base.elements.contains(&value) => Op::Add { key, value },
            op => op,
        };
        if let (Op::Contains { value, .. }, Some(Output::Done(is_present))) = (operation.op, &mut operation.output) {
            *is_present ^= base.elements.contains(&value);
        }
    }

    fn rebase_answer(&mut self, base: &Base, answer: Atom) -> Option<Atom> {
        let read = self.survey.history.items(answer);
        match (self.survey.object, answer) {
            (Object::Register | Object::String, _) => Some(self.swap(base, answer)),
            (Object::Counter, _) => subtract(answer, base.value),
            (Object::Versioned, _) if read.len() == 2 => {
                let pair = [subtract(read[0], base.version)?, self.swap(base, read[1])];
                self.copy()?.intern_list(&pair)
            }
            (Object::List, Atom::Null | Atom::List(_)) => match read.strip_prefix(self.history.items(base.value)) {
                Some(rest) => self.copy()?.intern_list(rest),
                None => self.make_impossible_list(),
            },
            (Object::Set, Atom::Null | Atom::List(_)) => {
                let mut missing = base.elements.clone();
                let mut rest = Vec::with_capacity(read.len());
                for element in read {
                    if !base.elements.contains(element) {
                        rest.push(*element);
                    } else if !missing.remove(element) {
                        // A read that lists an element twice is wrong from any start, and has to stay so.
                        return Some(answer);
                    }
                }
                rest.extend(missing);
                self.copy()?.intern_list(&rest)
            }
            // It does not fit the model, which the check reports.
            _ => Some(answer),
        }
    }

    /// Returns a list of an item that nobody appends.
    fn make_impossible_list(&mut self) -> Option<Atom> {
        let mut text = String::from("?");
        while self.survey.history.atom((&text).into()).is_some() {
            text.push('?');
        }
        let item = self.copy()?.intern_value((&text).into())?;
        self.copy()?.intern_list(&[item])
    }
}

fn subtract(total: Atom, start: Atom) -> Option<Atom> {
    match (total, start) {
        (Atom::Integer(total), Atom::Integer(start)) => total.checked_sub(start).map(Atom::Integer),
        _ => Some(total),
    }
}
