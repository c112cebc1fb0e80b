//! Moves arguments, answers and times from where a driver has them to their roles.

use checker_core::history::edn::Form;
use checker_core::history::{HistoryError, OpInfo};
use checker_core::internal::formats::{Function, Moment, Naming, Record, Role, Tone, is_zero, parse_flag, word, words};

use super::{event_type, verb};
use crate::mapping::folded;
use crate::mapping::shape::{Duration, Reshape};

impl Reshape {
    pub(super) fn move_arguments(&self, record: &mut Record<'_>, info: &OpInfo) -> Result<(), HistoryError> {
        if self.lists_arguments
            && !matches!(info.name, "txn" | "transfer")
            && let Some(Form::Sequence(mut items)) = record.field(Role::Value).cloned()
        {
            // A name alone may be the key of an increment or a release, whose argument is optional.
            let is_optional =
                (info.name == "release" || verb(record).starts_with("inc") || verb(record).starts_with("dec"))
                    && items.first().and_then(word).is_some();
            if record.field(Role::Key).is_none() && (items.len() > info.arguments.len() || is_optional) {
                *record.slot(Role::Key) = Some(items.remove(0));
            }
            if items.len() > info.arguments.len() && items.first() == record.field(Role::Key) {
                items.remove(0);
            }
            if info.name == "write" {
                folded::take_option(record, &mut items);
            }
            if items.len() > info.arguments.len() {
                return Err(record.place.refuse(format!(
                    "this `{}` has more arguments than it takes; give each a field of its own",
                    info.name
                )));
            }
            *record.slot(Role::Value) = if items.len() > 1 {
                Some(Form::Sequence(items))
            } else {
                items.pop()
            };
        }
        if info.name == "transfer"
            && event_type(record).is_some()
            && let Some(amount @ Form::Integer(_)) = record.given(Role::Value).cloned()
            && let [Some(from), Some(to)] = [0, 1].map(|end| record.take_other(self.ends[end].as_deref()))
        {
            *record.slot(Role::Value) = Some(Form::Sequence(vec![from, to, amount]));
        }
        if info.arguments.len() < 2 {
            return Ok(());
        }
        if self.joins_ends
            && let Some(ends) = record.given(Role::Value).and_then(folded::split_ends)
        {
            *record.slot(Role::Value) = Some(Form::Sequence(ends.into()));
        }
        if self.expects_value {
            *record.slot(Role::From) = record.slot(Role::Value).take();
        } else if self.omits_from {
            record.slot(Role::From).get_or_insert(Form::Nil);
        }
        if self.is_if_absent(record) && record.field(Role::Type).is_none() {
            *record.slot(Role::From) = Some(Form::Nil);
            *record.slot(Role::To) = record.slot(Role::Value).take();
        } else if self.swaps_in_value && record.field(Role::To).is_none() {
            *record.slot(Role::To) = record.slot(Role::Value).take();
        }
        if event_type(record).is_some()
            && let Some(from) = record.slot(Role::From).take()
            && let Some(to) = record.slot(Role::To).take().or_else(|| record.slot(Role::Value).take())
        {
            *record.slot(Role::Value) = Some(Form::Sequence(vec![from, to]));
        }
        // An event may leave out that it expects no value.
        let may_omit = event_type(record).is_some() && (self.ends[0].is_some() || self.is_if_absent(record));
        if let Some(from) = record
            .take_other(self.ends[0].as_deref())
            .or(may_omit.then_some(Form::Nil))
        {
            let to = record
                .take_other(self.ends[1].as_deref())
                .or_else(|| record.field(Role::Value).cloned());
            if let Some(to) =
                to.filter(|to| *to != Form::Nil && !matches!(record.field(Role::Value), Some(Form::Boolean(_))))
            {
                *record.slot(Role::Value) = Some(Form::Sequence(vec![from, to]));
            }
        }
        Ok(())
    }

    pub(super) fn move_sources(&self, record: &mut Record<'_>, naming: &Naming<'_>, function: Option<Function>) {
        for source in self.sources.iter().filter(|source| source.is_for(function)) {
            // One column may hold the argument in an invocation, and the answer in its completion.
            if source.role == Role::Output && event_type(record) == Some("invoke") {
                continue;
            }
            let value = match naming.role(&source.name) {
                Some(role) => record.slot(role).take(),
                None => record.take_other(Some(&source.name)),
            };
            let Some(value) = value else { continue };
            match (source.role, event_type(record)) {
                // A struct has the amount of an addition as 0 on an increment.
                (Role::Value, _) if Some(source.function) != function && is_zero(&value) => {}
                (Role::Value, None | Some("invoke")) => {
                    if let Some(total) = record
                        .slot(Role::Value)
                        .take()
                        .filter(|total| *total != Form::Nil && (!is_zero(total) || self.fetches_first))
                    {
                        record.slot(Role::Output).get_or_insert(total);
                    }
                    record.put(Role::Value, value);
                }
                // A completion only repeats the argument.
                (Role::Value, _) => {}
                (Role::From | Role::To | Role::Key | Role::Ok, _) => record.put(source.role, value),
                (_, None) => {
                    record.put(Role::Output, value);
                }
                _ => *record.slot(Role::Output) = Some(value),
            }
        }
    }

    pub(super) fn add_duration(&self, record: &mut Record<'_>) -> Result<(), HistoryError> {
        let Some(Duration {
            name,
            time_unit,
            unit,
            is_before,
            ..
        }) = &self.duration
        else {
            return Ok(());
        };
        let place = record.place;
        let in_seconds = |form: &Form<'_>, unit| {
            let time = Moment::parse(form).map(|time| time.in_seconds(unit));
            time.ok_or_else(|| place.refuse(format!("the call or `{name}` is not a time; write it as a number")))
        };
        let time = in_seconds(
            record
                .field(if *is_before { Role::Return } else { Role::Call })
                .unwrap_or(&Form::Nil),
            *time_unit,
        )?;
        let written = time.write_after(Moment::whole(0));
        let (call, end) = match record.take_other(Some(name)) {
            None | Some(Form::Nil | Form::Integer(-1)) if *is_before => {
                return Err(place.refuse(format!("without `{name}`, the time of this call is unknown; record it")));
            }
            None | Some(Form::Nil | Form::Integer(-1)) => (written, Form::Nil),
            Some(length) if *is_before => (in_seconds(&length, *unit)?.write_before(time), written),
            Some(length) => (written, in_seconds(&length, *unit)?.write_after(time)),
        };
        *record.slot(Role::Call) = Some(call);
        *record.slot(Role::Return) = Some(end);
        Ok(())
    }

    pub(super) fn take_plain_names(&self, record: &mut Record<'_>, naming: &Naming<'_>, info: Option<&OpInfo>) {
        let has_ends = info.is_some_and(|info| info.arguments.len() == 2) && self.ends == [None, None];
        let has_flag = info.is_some_and(|info| info.answers_done && !info.answers_ok);
        for (name, role, is_taken) in [
            ("from", Role::From, has_ends),
            ("to", Role::To, has_ends),
            ("output", Role::Output, self.answer.is_none()),
            ("ok", Role::Ok, has_flag),
        ] {
            if is_taken
                && naming.is_untouched(name)
                && let Some(value) = record.take_other(Some(name))
            {
                record.put(role, value);
            }
        }
    }

    /// Returns the yes or no of a completion.
    pub(super) fn take_flag(&self, record: &mut Record<'_>, info: &OpInfo) -> Option<bool> {
        let flag = record.take_other(self.flag.as_deref()).or(record.slot(Role::Ok).take());
        match flag {
            // As in an operation, a flag that is left out is false.
            None | Some(Form::Nil) => {
                (self.flag.is_some() && matches!(info.name, "cas" | "contains" | "transition")).then_some(false)
            }
            Some(flag) => Some(parse_flag(&flag).unwrap_or_else(|| Tone::of_value(&flag).0 == Tone::Success)),
        }
    }

    /// Adds the fields that follow from a record's verb or key, or from its place in the file.
    pub(super) fn add_implied(&self, record: &mut Record<'_>) {
        if self.marks_peeks
            && matches!(event_type(record), None | Some("invoke"))
            && words::PEEKS.contains(&verb(record))
        {
            record.push("peek".into(), Form::Boolean(true));
        }
        if self.marks_finals && words::FINAL_READS.contains(&verb(record)) {
            *record.slot(Role::Final) = Some(Form::Boolean(true));
        }
        if self.has_elements_as_keys {
            *record.slot(Role::Value) = record.field(Role::Key).cloned();
        }
        if self.has_no_times {
            let time = record.place.byte as i64;
            *record.slot(Role::Call) = Some(Form::Integer(time));
            *record.slot(Role::Return) = Some(Form::Integer(time + 1));
        }
    }
}
