//! Gives a driver's record the shape of ours, where other names alone do not.

mod moves;

use std::cell::{Cell, RefCell};

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::shape::Reshape;
use super::statements::Statements;
use crate::verbs;
use checker_core::history::HistoryError;
use checker_core::history::edn::Form;
use checker_core::internal::formats::{
    Adapter, Function, Moment, Naming, Record, Role, Tone, is_outcome, is_same_name, is_zero, parse_flag, word, words,
};

fn verb(record: &Record<'_>) -> String {
    verbs::strip(record.given(Role::Op).and_then(word).unwrap_or_default())
}

fn event_type(record: &Record<'_>) -> Option<&'static str> {
    verbs::find_type(word(record.given(Role::Type)?)?)
}

fn has_error(record: &Record<'_>) -> bool {
    let mut outcomes = record.fields.others.iter().filter(|other| is_outcome(&other.name));
    outcomes.any(|other| {
        matches!(
            Tone::of_value(&other.value).0,
            Tone::Failure | Tone::Timeout | Tone::Mixed
        )
    })
}

/// Returns whether `record` has no value, and does not say "not found" either.
fn shows_nothing(record: &Record<'_>) -> bool {
    let mut tones = record.fields.others.iter().map(|other| Tone::of_value(&other.value));
    record.given(Role::Value).is_none() && !tones.any(|it| matches!(it, (Tone::Denial, _) | (Tone::Number, 404)))
}

fn amount(record: &Record<'_>) -> i64 {
    match record.given(Role::Value) {
        Some(Form::Integer(amount)) => *amount,
        _ => 1,
    }
}

/// Applies a [`Reshape`] to the records of a file, in their order.
pub(crate) struct Reshaper {
    shape: Reshape,
    /// The name and the amount of each client's operation in flight, which its completion need not repeat.
    calls: RefCell<HashMap<i64, (String, i64), FxBuildHasher>>,
    statements: RefCell<Statements>,
    /// The client of the next operation, in a file that names none.
    next_client: Cell<i64>,
}

impl Reshaper {
    pub(crate) fn new(shape: Reshape) -> Self {
        Reshaper {
            shape,
            calls: RefCell::default(),
            statements: RefCell::default(),
            next_client: Cell::new(0),
        }
    }

    fn add_client(&self, record: &mut Record<'_>) {
        if self.shape.has_no_clients {
            let client = self.next_client.replace(self.next_client.get() + 1);
            *record.slot(Role::Client) = Some(Form::Integer(client));
        }
    }
}

impl Adapter for Reshaper {
    fn unfold<'t>(&self, name: &str, value: &Form<'t>) -> Option<Vec<(String, Form<'t>)>> {
        self.shape.folded.iter().find(|own| is_same_name(own, name))?;
        super::folded::split(name, value)
    }

    fn find_type(&self, word: &str) -> Option<&'static str> {
        verbs::find_type(word)
    }

    fn apply(&self, record: &mut Record<'_>, naming: &Naming<'_>) -> Result<bool, HistoryError> {
        let roles = [Role::Client, Role::Key, Role::Value, Role::Output];
        if self.shape.skips_remarks
            && roles.iter().all(|&role| record.given(role).is_none())
            && super::remarks::is_remark(record)
            && !verbs::is_verb(&verb(record))
            && event_type(record).is_none()
        {
            return Ok(false);
        }
        let Some(client) = event_type(record)
            .and(record.given(Role::Client))
            .map(|it| Tone::of_value(it).1)
        else {
            self.shape.reshape(record, naming, None)?;
            if let Some(id) = &self.shape.transaction_id {
                match self.statements.borrow_mut().add(record.clone(), id, naming)? {
                    Some(whole) => *record = whole,
                    None => return Ok(false),
                }
            }
            self.add_client(record);
            return Ok(true);
        };
        let mut calls = self.calls.borrow_mut();
        if event_type(record) == Some("invoke") {
            self.shape.reshape(record, naming, None)?;
            let name = record
                .given(Role::Op)
                .and_then(word)
                .filter(|name| naming.function(name).is_ok());
            calls.extend(name.map(|name| (client, (name.to_owned(), amount(record)))));
            return Ok(true);
        }
        // As in `call pop` and `return 7`, the answer may stand where the invocation had the operation.
        if self
            .shape
            .answer
            .as_ref()
            .is_some_and(|name| naming.role(name) == Some(Role::Op))
        {
            *record.slot(Role::Output) = record.slot(Role::Op).take();
        }
        let (name, asked) = calls.remove(&client).unzip();
        if record.given(Role::Op).is_none() {
            *record.slot(Role::Op) = name.map(|name| Form::Text(name.into()));
        }
        self.shape.reshape(record, naming, asked)?;
        Ok(true)
    }

    fn finish(&self) -> Option<Record<'static>> {
        let mut last = self.statements.borrow_mut().finish()?;
        self.add_client(&mut last);
        Some(last)
    }
}

impl Reshape {
    /// `asked` is the amount in the invocation that `record` completes.
    fn reshape(&self, record: &mut Record<'_>, naming: &Naming<'_>, asked: Option<i64>) -> Result<(), HistoryError> {
        if let Some(accesses) = &self.accesses {
            if let Some(answer) = record.take_other(self.answer.as_deref()) {
                *record.slot(Role::Output) = Some(answer);
            }
            accesses.apply(record)?;
        }
        for role in [Role::Value, Role::Output] {
            if self.has_null_dashes && record.given(role).and_then(word) == Some("-") {
                *record.slot(role) = Some(Form::Nil);
            }
        }
        let function = record
            .given(Role::Op)
            .and_then(word)
            .and_then(|name| naming.function(name).ok());
        let info = function.map(Function::info);
        if self.has_plain_names {
            self.take_plain_names(record, naming, info);
        }
        self.add_implied(record);
        self.add_duration(record)?;
        self.move_sources(record, naming, function);
        if let Some(info) = info {
            self.move_arguments(record, info)?;
        }
        let mut answer = record
            .take_other(self.answer.as_deref())
            .filter(|answer| *answer != Form::Nil)
            .or_else(|| record.slot(Role::Output).take());
        if let Some(result) = answer
            .as_ref()
            .filter(|_| self.unwraps_results)
            .and_then(super::results::split)
        {
            answer = Some(super::results::apply(result, record));
        }
        if asked.is_some()
            && let Some(info) = info.filter(|info| info.answers_done)
        {
            answer = self.take_flag(record, info).map(Form::Boolean).or(answer);
        }
        // Where requests are objects, an empty one is a response without a value.
        if !self.folded.is_empty() && answer == Some(Form::Map(Vec::new())) {
            answer = Some(Form::Nil);
        }
        let has_source = |role| self.sources.iter().any(|it| it.is_for(function) && it.role == role);
        let name = info.map_or("", |info| info.name);
        if name == "add" && asked.is_some() && has_source(Role::Value) {
            answer = answer.or(record.slot(Role::Value).take());
        }
        if self.fetches_first
            && words::FETCHING.contains(&verb(record))
            && let Some(Form::Integer(total)) = &mut answer
        {
            *total = total.saturating_add(asked.unwrap_or(amount(record)));
        }
        if let Some(said) = &mut answer
            && asked.is_some()
            && matches!(name, "cas" | "acquire")
        {
            // Any other 0 or 1 may be a token, or the value that was found.
            let flag = parse_flag(said).filter(|_| self.is_if_absent(record) || has_source(Role::Output));
            if let Some(flag) = flag.or((Tone::of_value(said).0 == Tone::Denial).then_some(false)) {
                *said = Form::Boolean(flag);
            }
        }
        if asked.is_some()
            && event_type(record) == Some("ok")
            && (self.answer.is_some() || record.field(Role::Value) == Some(&Form::Nil))
            && answer.is_none()
            && verb(record) == "compareexchange"
        {
            return Err(record
                .place
                .refuse("this null may be the value that was found, or no answer; record true or false"));
        }
        // Where totals have a field of their own, an amount that a completion repeats is none.
        if name == "add" && (self.answer.is_some() || has_source(Role::Output)) {
            record
                .slot(Role::Value)
                .take_if(|value| Some(&*value) == asked.map(Form::Integer).as_ref());
        }
        let is_read = info.is_none_or(|info| info.arguments.is_empty() && !info.answers_done);
        let is_question = name == "contains" || name == "read" && self.has_own_events && shows_nothing(record);
        match record.given(Role::Type).and_then(word).map(verbs::find_type) {
            None if self.answers_in_value && is_read && answer == Some(Form::Nil) => {}
            None if self.omits_answers
                && is_read
                && answer.is_none()
                && record.given(Role::Value).is_none_or(is_zero) =>
            {
                *record.slot(Role::Output) = Some(Form::Nil);
            }
            None => *record.slot(Role::Output) = answer,
            Some(None) => {}
            Some(Some(_)) if info.is_some_and(|info| record.stated.answer(info).is_some()) => {}
            // A question that got an error for its answer shows nothing.
            Some(Some(kind @ ("ok" | verbs::ERROR)))
                if answer.is_none() && (name == "contains" && kind != "ok" || is_question && has_error(record)) =>
            {
                *record.slot(Role::Type) = Some(Form::Keyword("info"));
            }
            // A transaction that was rolled back had no effect.
            Some(Some(verbs::ERROR))
                if name == "txn"
                    && record
                        .given(Role::Type)
                        .is_some_and(|kind| Tone::of_value(kind).0 == Tone::Void) =>
            {
                *record.slot(Role::Type) = Some(Form::Keyword("fail"));
            }
            Some(Some(verbs::ERROR)) => {
                *record.slot(Role::Type) = Some(Form::Keyword("ok"));
                record.push("failed".into(), Form::Boolean(true));
            }
            Some(Some(kind)) => {
                *record.slot(Role::Type) = Some(Form::Keyword(kind));
                if let Some(answer) = answer.filter(|answer| kind == "ok" && *answer != Form::Nil) {
                    record.put(Role::Value, answer);
                }
            }
        }
        self.apply_found(record, is_read);
        let has_returned = !record.stated.lacks_answer()
            && record
                .given(Role::Return)
                .zip(record.given(Role::Call))
                .is_some_and(|(end, call)| !Moment::is_never(end, call));
        if has_returned {
            super::previous::apply(record, &self.answer_previous, naming);
            if let Some(reply) = self.reply {
                reply.apply(record, name)?;
            }
        }
        if has_returned
            && record.given(Role::Ok).is_none()
            && self.unanswered.contains(&name)
            && verb(record) != "compareexchange"
        {
            *record.slot(Role::Ok) = Some(Form::Boolean(true));
        }
        Ok(())
    }

    fn apply_found(&self, record: &mut Record<'_>, is_read: bool) {
        let found = record
            .fields
            .others
            .iter()
            .find(|other| self.found.as_ref().is_some_and(|name| is_same_name(name, &other.name)));
        let role = if record.field(Role::Output).is_some()
            || record.field(Role::Value).is_none() && record.field(Role::Type).is_none()
        {
            Role::Output
        } else {
            Role::Value
        };
        // A flag that is true beside no value stays, for the readings.
        match found.filter(|_| is_read).and_then(|other| parse_flag(&other.value)) {
            Some(false) => {
                *record.slot(role) = Some(Form::Nil);
                record.take_other(self.found.as_deref());
            }
            Some(true) if record.given(role).is_some() => drop(record.take_other(self.found.as_deref())),
            _ => {}
        }
    }

    fn is_if_absent(&self, record: &Record<'_>) -> bool {
        self.sets_if_absent && words::IF_ABSENT.contains(&verb(record))
    }
}
