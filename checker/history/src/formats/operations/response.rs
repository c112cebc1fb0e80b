//! Reads how an operation ended from its `output` and `ok`. What neither explains is kept for the readings.

use super::{Importer, OK, OUTPUT, describe_unexpected};
use crate::formats::edn::Form;
use crate::formats::evidence::Sign;
use crate::formats::options::ReadOptions;
use crate::formats::records::problem::Problem;
use crate::formats::records::record::Record;
use crate::formats::records::role::{Dialect, Role};
use crate::formats::rules::Meaning;
use crate::formats::text::form::{is_zero, spell, word};
use crate::formats::text::grammar::parse_flag;
use crate::formats::text::tone::Tone;
use crate::formats::words;
use crate::import::Note;
use crate::op::{OpInfo, Output};
use crate::operation::OperationId;
use crate::value::Atom;

impl Importer<'_> {
    /// Returns whether a transaction that reads has returned with neither results nor `ok`, as one that aborted does.
    pub(super) fn lacks_results(&self, record: &Record<'_>, accesses: Atom, output: Option<Output<Atom>>) -> bool {
        let history = &self.builder.history;
        let (Atom::List(accesses), Some(Output::Value(Atom::List(results)))) = (accesses, output) else {
            return false;
        };
        self.builder.options.weighs_readings
            && record.given(Role::Ok).is_none()
            && history.list(results).is_empty()
            && history
                .list(accesses)
                .iter()
                .any(|access| matches!(*access, Atom::List(parts) if history.list(parts).len() == 2))
    }

    /// Returns the response of the operation `id`, which has returned.
    #[inline]
    pub(super) fn read_response(
        &mut self,
        record: &Record<'_>,
        info: &OpInfo,
        id: OperationId,
    ) -> Result<Output<Atom>, Problem> {
        if let Some(answer) = self.builder.find_stated_answer(record, info) {
            return Ok(answer);
        }
        let takes_value = matches!(info.arguments, ["value"] | [_, _]);
        let (output, role) = match (
            record.field(Role::Output),
            record.field(Role::Value).filter(|_| !takes_value),
        ) {
            (None, Some(value)) if info.answers_value => (Some(value), Role::Value),

            // Null beside a value is too unclear even if all is said, unless the user has named the answer.
            (output, Some(value))
                if !is_unset(value)
                    && output != Some(value)
                    && !(self.builder.options.is_complete
                        && (output != Some(&Form::Nil)
                            || !info.answers_value
                            || self.builder.options.find_field("output").is_some())) =>
            {
                return Err(describe_unexpected(Role::Value, info));
            }
            (output, _) => (output, Role::Output),
        };
        let done = record.flag(Role::Ok)?;
        let given = output.filter(|output| !matches!(output, Form::Nil));
        self.is_given[OUTPUT] |=
            given.is_some() || role == Role::Output && output.is_some() && info.arguments.is_empty();
        self.is_given[OK] |= info.answers_done && (done.is_some() || given.is_some());
        if let Some(done) = done.filter(|_| !info.answers_done) {
            if !done
                && info.answers_ok
                && self.builder.options.is_complete
                && !self.builder.options.assumes("errors", "stated")
            {
                self.builder.note(Note::new(
                    "not read",
                    "`ok` false on operations that cannot answer no (`--failed-if` or `--unknown-if` reads it)",
                ));
            }
            self.builder.keep("ok", &Form::Boolean(done), id)?;
            let evidence = &mut self.builder.history.import.evidence;
            evidence.has_needless_ok |= done && (given.is_none() || !info.arguments.is_empty());
            evidence.has_ok_on_reads |= done && info.arguments.is_empty();
            evidence.has_ok_without_value |= done && info.name == "read" && given.is_none();
        }
        // A read takes any value for its answer.
        if info.answers_value && !info.answers_ok && !info.answers_done {
            let mut others = record.fields.others.iter();
            if output.is_none()
                && done != Some(false)
                && !others.any(|other| matches!(Tone::of_value(&other.value), (Tone::Denial, _) | (Tone::Number, 404)))
            {
                self.omit(OUTPUT, record, || describe_unanswered(record, Role::Output, info))?;
                self.builder.sign(id, Sign::NoOutput);
            }
            if done == Some(false) && given.is_some_and(is_zero) {
                self.builder.sign(id, Sign::BlankWithoutOk);
            }
            let value = self.builder.intern(given.unwrap_or(&Form::Nil));
            return value.map(Output::Value).map_err(|problem| problem.at(role));
        }
        if let Some(output) = given {
            let said = parse_reply(info, output).filter(|_| done.is_none()).map(Form::Boolean);
            let output = said.as_ref().unwrap_or(output);
            let is_word = matches!(output, Form::Boolean(_))
                || word(output).is_some()
                    && !matches!(
                        Tone::of_value(output).0,
                        Tone::Zero | Tone::Number | Tone::Label | Tone::Word
                    );
            let is_status = Tone::of_value(output).0 == Tone::Success;
            match parse_flag(output).or(is_status.then_some(true)) {
                _ if info.answers_value
                    && is_unset(output)
                    && !matches!(output, Form::Integer(_) | Form::Boolean(_))
                    && info.answers_ok => {}
                _ if info.answers_value && !is_word && done != Some(false) => {
                    let value = self.builder.intern(output);
                    return value.map(Output::Value).map_err(|problem| problem.at(role));
                }
                _ if info.answers_value && !is_word && !is_zero(output) && info.name == "add" => {
                    return Err(Problem::whole("an answer is `output` or `ok`, not both; remove one"));
                }
                // Beside `ok`, a 0 may be a field that was never set, or the value that a compare-and-set found.
                Some(said)
                    if info.answers_done
                        && info.name != "txn"
                        && !(is_status && info.answers_ok)
                        && (done.is_none() || is_word && done == Some(true)) =>
                {
                    if said && info.name == "add" {
                        self.builder.sign(id, Sign::AnswerInOk);
                    }
                    // The answer is no, so this `ok` can only mean that there was no error.
                    self.builder.history.import.evidence.has_needless_ok |= !said && done == Some(true);
                    return Ok(Output::Done(said));
                }
                Some(false) if info.name == "txn" => return Ok(Output::Done(false)),
                _ if Some(output) == record.field(Role::Value)
                    || done == Some(false) && info.answers_done && !is_word => {}
                None if [Role::From, Role::To]
                    .iter()
                    .any(|&role| Some(output) == record.field(role)) => {}
                // A bare `false` denies what the record says.
                Some(false) if is_word => self.builder.keep("output", &Form::Keyword("refused"), id)?,
                _ => self.builder.keep("output", output, id)?,
            }
        }
        Ok(match done {
            // The model refuses this for a transaction that has reads.
            None | Some(true) if info.name == "txn" => Output::Value(self.builder.intern_list(&[])?),
            Some(done) if info.answers_done => {
                if info.answers_ok {
                    self.builder.sign(id, Sign::AnswerInOk);
                }
                Output::Done(done)
            }
            _ if info.answers_ok => Output::Ok,
            _ if info.answers_value && output.is_some() && given.is_none() && record.field(Role::Ok).is_none() => {
                Output::Value(Atom::Null)
            }
            _ if info.answers_value && output.is_some() && !self.builder.options.weighs_readings => {
                Output::Value(Atom::Null)
            }
            // The user has said how a no is written, and this is none.
            _ if self.builder.options.has_rule(Meaning::Refused) => Output::Done(true),
            _ if given.is_some_and(is_answer) => return Err(describe_unanswered(record, Role::Ok, info)),
            _ => {
                self.omit(OK, record, || describe_unanswered(record, Role::Ok, info))?;
                self.builder.sign(id, Sign::NoOutput);
                Output::Done(false)
            }
        })
    }
}

/// Reads a word that is yes or no only for some operations: `EXISTS` denies a compare-and-set and affirms a lookup.
fn parse_reply(info: &OpInfo, output: &Form<'_>) -> Option<bool> {
    match (info.name, &*word(output)?.to_ascii_lowercase()) {
        ("cas", reply) if words::SWAPPED_REPLIES.contains(reply) => Some(true),
        ("cas", reply) if words::UNSWAPPED_REPLIES.contains(reply) => Some(false),
        ("contains", reply) if words::PRESENT_REPLIES.contains(reply) => Some(true),
        ("add", "added") => Some(true),
        ("add", "exists") | ("contains", "absent") => Some(false),
        _ => None,
    }
}

/// Returns whether `form` is what a program or a table has in a field that it does not use.
pub(super) fn is_unset(form: &Form<'_>) -> bool {
    is_zero(form) || Tone::of_value(form).0 == Tone::Absent
}

/// Returns whether `output` is neither unset nor the words of an error.
pub(super) fn is_answer(output: &Form<'_>) -> bool {
    !is_unset(output) && !Tone::of_value(output).0.is_adverse()
}

/// Fails if a record whose outcome is unknown has one all the same.
pub(super) fn refuse_answer(record: &Record<'_>, options: &ReadOptions) -> Result<(), Problem> {
    if record.given(Role::Output).is_some_and(is_answer) || record.given(Role::Ok).and_then(parse_flag) == Some(true) {
        let rule = format!(
            "--unknown-if {}={}",
            options.find_field("return").unwrap_or("return"),
            record.field(Role::Return).and_then(spell).unwrap_or("null".into())
        );
        let what = format!(
            "the outcome is unknown (`return` is null), so there can be no `output` and no `ok`; remove it, give the \
             return, or give `{rule}`"
        );
        return Err(Problem::whole(what).offering(rule));
    }
    Ok(())
}

fn describe_unanswered(record: &Record<'_>, role: Role, info: &OpInfo) -> Problem {
    let problem = record.describe_missing(&[role], Dialect::Operations);
    let (option, meaning) = if role == Role::Ok {
        (
            format!("--assume {}=succeeds", info.name),
            "yes, unless `--refused-if` says no",
        )
    } else {
        ("--assume reads=omitted".to_owned(), "null")
    };
    let remedy =
        format!("; an operation that has returned has an answer, which may be null; `{option}` takes it for {meaning}");
    problem.adding(&remedy).offering(option)
}
