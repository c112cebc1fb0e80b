//! Reads the errors that a file states outright: the field is named as an outcome, its value is a word or a status for
//! an error, and nothing else in the record says that the operation worked.
//!
//! Such an operation did not simply succeed, so the literal reading is closed. What stays open is whether it may have
//! had an effect. Anything less plain is left to `marks`.
//!
//! A timeout leaves the outcome unknown. An error such as "connection refused" or status 429 rules out an effect. Any
//! other error is read both ways, and so is one with words of both kinds, such as "lock wait timeout; rolled back". The
//! types `:info`, and `:fail` in Jepsen's own syntax, take precedence over the error.

use super::edits::Edits;
use super::field::Field;
use super::marks::{Suspects, add_stated};
use super::meanings::fail;
use super::survey::{Ending, LIST, NULL, Survey, TEXT};
use super::{Outcome, Reading, Sign};
use checker_core::history::{Atom, Op, Output};
use checker_core::internal::formats::{Tone, identify, words};

/// Returns whether an outcome may say that a condition did not hold. An `output` of false is kept as "refused".
pub(super) fn is_no(tone: Tone, number: i64) -> bool {
    matches!((tone, number), (Tone::NoSuccess | Tone::Denial, _) | (Tone::Void, 0))
        || Tone::of_status(number) == Some(Tone::Denial)
        || number == identify("refused")
}

pub(super) fn list_stated(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let evidence = &history.import().evidence;
    let columns = evidence.columns.iter().filter(|column| {
        column.is_named_as_outcome && !column.is_circumstance
            || column.is_named(words::EXIT_CODES)
                && (column.cells.iter().any(|cell| cell.number == 124) || survey.shapes.arguments("release") != 0)
    });
    let is_adverse = columns
        .clone()
        .flat_map(|column| &column.cells)
        .any(|cell| cell.tone.is_adverse() || cell.tone == Tone::Number);
    // The type of one of Jepsen's events says that it worked.
    if !is_adverse || evidence.has_typed_outcomes || survey.context.assumes("errors", super::LITERAL) {
        return Vec::new();
    }
    let fields: Vec<Field<'_>> = columns
        .filter(|column| !column.cells.is_empty())
        .map(|column| Field::new(survey, column))
        .collect();
    let mut tones = vec![Tone::Absent; history.len()];
    let mut names = Vec::new();
    for field in &fields {
        let mut suspects = Suspects::default();
        add_stated(field, &mut suspects);
        let mut ids = [suspects.unknown, suspects.failed].concat();
        ids.retain(|&id| field.value(id).tone.is_adverse());
        // A flag that is only ever false on reads may say "not found".
        let may_be_miss = ids.is_empty()
            || survey.may_find_nothing()
                && ids
                    .iter()
                    .all(|&id| field.value(id).tone == Tone::NoSuccess && survey.ending(id).is_negative());
        // A dry run succeeds, and yet has no effect.
        let is_dry = field.column.is_named(words::DRY_RUNS);
        let is_contradicted = !is_dry
            && ids.iter().any(|&id| {
                survey.ending(id) == Ending::Found && field.value(id).tone != Tone::Void
                    || fields
                        .iter()
                        .any(|other| other.value(id).tone == Tone::Success && other.value(id).number != 0)
            });
        // What every write has may be a setting, as `"timeout": 1` is.
        let effects = survey.count(&ids, Ending::Effect);
        let is_setting = field.counts.len() == 1
            && field
                .counts
                .keys()
                .all(|value| value.number == 1 && value.tone == Tone::Timeout)
            && survey.shapes.answers("add") | survey.shapes.answers("append") == 0
            && effects == history.ids().filter(|&id| survey.ending(id) == Ending::Effect).count();
        if !may_be_miss && !is_setting && !is_contradicted {
            names.push(format!("`{}`", field.column.name));
            // As in Jepsen, a driver with a word for unknown outcomes means by "fail" that nothing happened.
            let has_unknowns = field.counts.keys().any(|value| value.tone == Tone::Timeout);
            for id in ids {
                let is_void = has_unknowns
                    && words::PLAIN_FAILURES
                        .iter()
                        .any(|word| identify(word) == field.value(id).number)
                    && history.operation(id).op.info().answers_ok;
                let tone = if is_void { Tone::Void } else { field.value(id).tone };
                tones[id.index()] = tone.max(tones[id.index()]);
            }
        }
    }
    // Another field may say that the error was a timeout, unless operations without an error have that word too.
    for column in &evidence.columns {
        let timeouts = column
            .cells
            .iter()
            .filter(|cell| cell.tone >= Tone::Timeout && history.returned(cell.id).is_some());
        if timeouts.clone().all(|cell| {
            fields.iter().any(|field| field.value(cell.id).tone.is_adverse())
                && (tones[cell.id.index()].is_adverse() || survey.ending(cell.id).is_negative())
        }) {
            for cell in timeouts {
                // A flag that was never set does not contradict a timeout, but a word such as "aborted" does.
                let values = fields.iter().map(|field| field.value(cell.id));
                let words = values.filter(|value| value.number != 0).map(|value| value.tone);
                tones[cell.id.index()] = words.fold(cell.tone, Tone::and);
            }
        }
    }
    // "Not found" beside a bare flag of failure is an answer.
    for id in history
        .ids()
        .filter(|&id| matches!(survey.ending(id), Ending::Nothing | Ending::Refused))
    {
        if tones[id.index()] < Tone::Denial && fields.iter().any(|field| field.value(id).tone == Tone::Denial) {
            tones[id.index()] = Tone::Absent;
        }
    }
    // The no of a write with a condition shows something, so that write stays for `promises`.
    for column in evidence.columns.iter().filter(|column| !column.is_named_as_lifetime()) {
        for cell in column.cells.iter().filter(|cell| cell.tone == Tone::Terms) {
            let mut values = fields.iter().map(|field| field.value(cell.id));
            let is_void = matches!(tones[cell.id.index()], Tone::Void | Tone::Denial);
            if is_void && history.operation(cell.id).op.name() == "write" && values.any(|v| is_no(v.tone, v.number)) {
                tones[cell.id.index()] = Tone::NoSuccess;
            }
        }
    }
    if names.is_empty() {
        return Vec::new();
    }
    let says = format!(
        "errors are read from {}; the outcome is unknown unless the error rules out an effect",
        names.join(", ")
    );
    let mut reading = Reading::new("errors", "stated", move |history| {
        let mut void = Vec::new();
        for (id, tone) in history.ids().zip(&tones).filter(|(_, tone)| tone.is_adverse()) {
            let operation = history.operation(id);
            let info = operation.op.info();
            let output = match (tone, operation.op) {
                (Tone::Denial, _) if info.arguments.is_empty() && !info.answers_done => Some(Output::Value(Atom::Null)),
                (Tone::Denial, Op::Cas { .. } | Op::Transfer { .. } | Op::Acquire { .. } | Op::Release { .. }) => {
                    Some(Output::Done(false))
                }
                // It may have found nothing, or have been refused, which `marks` weighs.
                (Tone::Denial, Op::Delete { .. } | Op::Remove { .. }) => operation.output,
                _ => None,
            };
            history.set_outputs(&[id], output);
            match tone {
                _ if output.is_some() => {}
                Tone::Void | Tone::Denial => void.push(id),
                Tone::Timeout => {}
                _ => history
                    .import_mut()
                    .evidence
                    .signs
                    .push((id, Sign::Error(operation.returned))),
            }
        }
        fail(history, &void, true);
    });
    // The user's rules may have left these out on purpose.
    reading.may_excuse = evidence.has_stated_outcomes;
    vec![reading.worded("errors mean nothing", &says).certain_if(true)]
}

/// An error that is no timeout may rule out an effect, and on an operation that answers yes or no it may be the no.
pub(super) fn list_effects(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let errors = history
        .import()
        .evidence
        .signs
        .iter()
        .filter_map(|&(id, sign)| match sign {
            Sign::Error(returned) => Some((id, returned)),
            _ => None,
        });
    let mut errors: Vec<_> = errors.collect();
    // A driver may record no return for an operation that was rejected. A flag that was never set does not say that.
    for column in history
        .import()
        .evidence
        .columns
        .iter()
        .filter(|column| column.is_named_as_outcome)
    {
        let void = column
            .cells
            .iter()
            .filter(|cell| matches!(cell.tone, Tone::Void | Tone::Mixed) && history.returned(cell.id).is_none());
        errors.extend(void.filter(|cell| cell.number != 0).map(|cell| (cell.id, None)));
    }
    let Some(&(first, _)) = errors.first() else {
        return Vec::new();
    };
    let ids: Vec<_> = errors.iter().map(|(id, _)| *id).collect();
    let are_answers = ids.iter().all(|&id| {
        matches!(
            history.operation(id).op,
            Op::Cas { .. } | Op::Acquire { .. } | Op::Contains { .. }
        )
    });
    let mut columns = history
        .import()
        .evidence
        .columns
        .iter()
        .filter(|column| column.is_named_as_outcome && are_answers);
    let rule = columns.find_map(|column| Field::new(survey, column).state_rule("--refused-if", &ids));
    let literal = "an operation with an error may have had an effect";
    let mut readings = vec![
        Reading::new("effects", "none", move |history| fail(history, &ids, true))
            .worded(literal, "an operation with an error had no effect"),
    ];
    if are_answers {
        let mut reading = Reading::new("effects", "refused", move |history| {
            for &(id, returned) in &errors {
                history.edit(id, |it| {
                    (it.returned, it.output) = (returned, Some(Output::Done(false)));
                });
            }
        });
        if let Some(rule) = rule {
            reading.options[1] = rule;
        }
        readings.push(reading.worded(literal, "an error is the answer no"));
    }
    readings
        .into_iter()
        .map(|reading| reading.at(history, first).against(Outcome::Passes))
        .collect()
}

/// A read may have the words of an error in place of a value that somebody wrote.
pub(super) fn list_messages(survey: &Survey<'_>) -> Vec<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    if shapes.all_answers() & TEXT == 0 || history.import().evidence.is_of_jepsen() {
        return Vec::new();
    }
    let mut is_data = vec![false; history.texts()];
    let failed = history
        .import()
        .failed
        .iter()
        .map(|operation| operation.op.arguments().last());
    for argument in history
        .packed()
        .iter()
        .map(|record| record.last_argument_and_answer().0)
        .chain(failed)
    {
        if let Some(Atom::Text(text)) = argument {
            is_data[text.index()] = true;
        }
    }
    let mut answers = Vec::new();
    // What is appended may add up to any words.
    let is_certain =
        (shapes.arguments("append") == 0 || shapes.answers("read") & LIST != 0) && survey.context.initial.is_none();
    for id in history.ids().filter(|_| is_certain || survey.has_failed()) {
        if let (_, Some(Atom::Text(text))) = history.packed()[id.index()].last_argument_and_answer()
            && !is_data[text.index()]
        {
            // A random identifier may spell any word.
            if shapes.answers("generate") & !NULL == TEXT && !history.text(text).contains(' ') {
                continue;
            }
            let tone = Tone::of_text(history.text(text));
            is_data[text.index()] = !tone.is_adverse();
            answers.extend(
                tone.is_adverse()
                    .then_some((id, (tone == Tone::Denial).then_some(Output::Value(Atom::Null)))),
            );
        }
    }
    let Some(&(first, _)) = answers.first() else {
        return Vec::new();
    };
    let reading = Reading::new("messages", "errors", move |history| {
        for &(id, output) in &answers {
            history.set_outputs(&[id], output);
        }
    });
    let says = format!(
        "an answer that nobody wrote, as in `{}`, is the message of an error",
        history.describe(first)
    );
    vec![
        reading
            .worded("this answer is a value", &says)
            .at(history, first)
            .certain_if(is_certain),
    ]
}
