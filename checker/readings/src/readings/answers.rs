//! Readings of what an operation was answered, where its record has an acknowledgement, an echo or nothing.

use super::edits::Edits;
use super::survey::{Ending, INTEGER, NULL, Survey};
use super::{Outcome, Reading, Sign};
use checker_core::history::{Atom, History, Op, Operation, OperationId, Output};

/// Jepsen's completions repeat their request. If some of a kind do not, then all of that kind hold answers.
pub(super) fn list_echoes(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let evidence = &history.import().evidence;
    let mut answers = Vec::new();
    let mut answering_rows = 0u32;
    for &(id, sign) in &evidence.signs {
        if let Sign::Echo(output) = sign {
            let request = history.packed()[id.index()].last_argument_and_answer().0;
            let is_echo = match (output, request) {
                // A decrement is an addition of the negative.
                (Output::Value(Atom::Integer(told)), Some(Atom::Integer(asked))) => {
                    told == asked || asked < 0 && told == asked.wrapping_neg()
                }
                _ => output == Output::Done(true),
            };
            answering_rows |= u32::from(!is_echo) << history.row(id);
            answers.push((id, output));
        }
    }
    let has_no_amounts = !evidence.list_signed(Sign::NoAmount).is_empty();
    answers.retain(|&(id, output)| match answering_rows {
        0 => has_no_amounts || output == Output::Done(true),
        rows => rows & 1 << history.row(id) != 0,
    });
    let Some(&(first, _)) = answers.first() else {
        return Vec::new();
    };
    let reading = Reading::new("completions", "answers", move |history| {
        for &(id, output) in &answers {
            history.set_outputs(&[id], Some(output));
        }
    });
    let reading = reading.worded(
        "the value of a completion only acknowledges its request",
        "the value of a completion is its answer, such as a total",
    );
    vec![
        reading
            .at(history, first)
            .against(Outcome::Passes)
            .certain_if(answering_rows != 0),
    ]
}

/// Where one kind of completion holds answers, another that is always true may do so too.
pub(super) fn list_affirmations(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let evidence = &history.import().evidence;
    let mut ids = evidence.list_signed(Sign::Echo(Output::Done(true)));
    ids.retain(|&id| history.operation(id).output == Some(Output::Ok));
    let has_answers = !evidence.list_signed(Sign::Echo(Output::Done(false))).is_empty();
    let Some(&first) = ids.first().filter(|_| has_answers) else {
        return Vec::new();
    };
    let reading = Reading::new("true", "answer", move |history| {
        history.set_outputs(&ids, Some(Output::Done(true)));
    });
    let reading = reading.worded("true only acknowledges this request", "it says that something changed");
    vec![reading.at(history, first).against(Outcome::Passes)]
}

/// `ok` answers "was it there?" or "was it new?", unless the file has it everywhere for "no error".
pub(super) fn list_oks(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let evidence = &history.import().evidence;
    let mut ids = evidence.list_signed(Sign::AnswerInOk);
    ids.retain(|&id| history.returned(id).is_some());
    let is_counter = survey.shapes.is_counter();
    let is_everywhere = evidence.has_needless_ok || evidence.has_ok_on_reads;
    let Some(&first) = ids.first().filter(|_| is_everywhere || is_counter) else {
        return Vec::new();
    };
    let (done, refused): (Vec<_>, Vec<_>) = ids
        .iter()
        .partition(|&&id| history.operation(id).output == Some(Output::Done(true)));
    let has_errors = survey.context.assumes("errors", super::LITERAL);
    // Once the errors are taken out, no update is left whose answer was no.
    let follows_errors = has_errors
        && evidence.has_ok_on_reads
        && survey
            .find(&|it| it.op.info().answers_ok && it.output == Some(Output::Done(false)))
            .is_none();
    // Of many deletes, some would have found nothing.
    let is_constant = evidence.has_needless_ok && refused.is_empty() && done.len() > 4 && !survey.shapes.is_set();
    let is_certain = is_counter
        || is_constant
        || follows_errors
        || evidence.has_ok_without_value && (refused.is_empty() || has_errors);
    let reading = Reading::new("acknowledgements", "plain", move |history| {
        history.set_outputs(&done, Some(Output::Ok));
        for &id in &refused {
            let sign = Sign::Error(history.returned(id));
            history.import_mut().evidence.signs.push((id, sign));
        }
        history.set_outputs(&refused, None);
    });
    let reading = reading.worded(
        "`ok` says whether the operation changed anything",
        "`ok` only says that there was no error",
    );
    vec![
        reading
            .at(history, first)
            .against(Outcome::Fails)
            .certain_if(is_certain),
    ]
}

/// Go's `omitempty` writes an `ok` only if it is true, so an update without one may have been answered no.
pub(super) fn list_omitted_flags(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let signed = history.import().evidence.list_signed(Sign::AnswerInOk);
    let mut rows = 0u32;
    for id in signed {
        match history.operation(id).output {
            Some(Output::Done(true)) => rows |= 1 << history.row(id),
            Some(_) => return Vec::new(),
            None => {}
        }
    }
    let is_silent =
        |&id: &OperationId| rows & 1 << history.row(id) != 0 && history.operation(id).output == Some(Output::Ok);
    let ids: Vec<_> = history.ids().filter(is_silent).collect();
    let Some(&first) = ids.first() else { return Vec::new() };
    let reading = Reading::new("flags", "omitted", move |history| {
        history.set_outputs(&ids, Some(Output::Done(false)));
    });
    vec![
        reading
            .worded("this answer was not recorded", "an `ok` that is left out is false")
            .at(history, first)
            .against(Outcome::Passes),
    ]
}

/// Go's `value, ok` has a zero value where it found none.
pub(super) fn list_misses(survey: &Survey<'_>) -> Vec<Reading> {
    let evidence = &survey.history.import().evidence;
    let mut ids = evidence.list_signed(Sign::BlankWithoutOk);
    if survey.shapes.answers("acquire") & INTEGER != 0 {
        // A lock with tokens answers null where it is held.
        ids.extend(survey.history.ids().filter(|&id| {
            matches!(
                survey.history.operation(id),
                Operation {
                    op: Op::Acquire { .. },
                    output: Some(Output::Done(false)),
                    ..
                }
            )
        }));
        ids.extend(list_blank_tokens(survey));
    } else if !evidence.has_needless_ok && !evidence.has_ok_on_reads {
        // Only compare-and-sets use `ok`.
        ids.clear();
    }
    if ids.is_empty() {
        return Vec::new();
    }
    let reading = Reading::new("misses", "absent", move |history| {
        history.set_outputs(&ids, Some(Output::Value(Atom::Null)));
    });
    vec![
        reading
            .worded("zero is a value", "an operation that was refused got no value")
            .certain_if(true),
    ]
}

/// Returns the acquires that were answered 0 or -1, if no client ever presents such a token.
fn list_blank_tokens(survey: &Survey<'_>) -> Vec<OperationId> {
    let history = survey.history;
    let is_used = survey
        .find(&|it| it.op.arguments().any(|token| token == Atom::Integer(0)) && it.output != Some(Output::Done(false)))
        .is_some();
    let has_grants = history.ids().any(|id| survey.ending(id) == Ending::Found);
    history
        .ids()
        .filter(|&id| {
            has_grants && !is_used && survey.shapes.answers("acquire") & NULL == 0 && survey.ending(id) == Ending::Blank
        })
        .collect()
}

/// Replies that have one meaning once the type of the object is known, as those of Redis.
pub(super) fn list_replies(survey: &Survey<'_>) -> Vec<Reading> {
    let shapes = survey.shapes;
    let is_counter = shapes.is_counter() || survey.context.model.as_deref() == Some("counter");
    let (says, edit): (&str, fn(&mut History)) = if is_counter && shapes.answers("read") & NULL != 0 {
        ("a counter that is absent is 0", |history| {
            history.replace_value(Atom::Null, 0.into());
        })
    } else if (shapes.is_set() || survey.context.model.as_deref() == Some("set") || answers_with_flags(survey))
        && shapes.answers("add") & INTEGER != 0
    {
        ("an add answers 1 if its element is new, and 0 if not", |history| {
            history.edit_all(&|it| {
                if let (Op::Add { .. }, Some(Output::Value(Atom::Integer(count @ (0 | 1))))) = (it.op, it.output) {
                    it.output = Some(Output::Done(count == 1));
                }
            });
        })
    } else if shapes.appends_to_strings() && shapes.answers("append") != 0 {
        ("what an append to a string answers is not checked", |history| {
            history.edit_all(&|it| {
                if matches!(it.op, Op::Append { .. }) {
                    it.output = Some(Output::Ok);
                }
            });
        })
    } else {
        return Vec::new();
    };
    vec![
        Reading::new("replies", "usual", edit)
            .worded("replies are values", says)
            .certain_if(true),
    ]
}

/// Returns whether a file of nothing but additions answers them with 0 and 1, which cannot be totals of their amounts.
fn answers_with_flags(survey: &Survey<'_>) -> bool {
    let is_flagged = |it: Operation| {
        matches!(
            (it.op, it.output),
            (
                Op::Add {
                    value: Atom::Integer(0..),
                    ..
                },
                None | Some(Output::Value(Atom::Integer(0 | 1)))
            )
        )
    };
    survey.context.model.is_none()
        && survey.history.operations().all(is_flagged)
        && survey
            .find(&|it| {
                matches!(
                    it.op,
                    Op::Add {
                        value: Atom::Integer(2..),
                        ..
                    }
                ) && it.output == Some(Output::Value(Atom::Integer(1)))
            })
            .is_some()
}

/// Absent information is not a value, but a driver may write it so.
pub(super) fn list_missing(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let mut ids = history.import().evidence.list_signed(Sign::NoOutput);
    ids.retain(|&id| history.returned(id).is_some());
    // What has aborted has no answer to record.
    if !ids.is_empty() {
        let void = survey.list_void();
        ids.retain(|id| void.binary_search(id).is_err());
    }
    // A driver that leaves out the answer where there could be no value, and never writes null, omits what is empty.
    let nulls = history
        .ids()
        .filter(|&id| !ids.is_empty() && survey.ending(id) == Ending::Nothing)
        .count();
    if !ids.is_empty() && survey.count(&ids, Ending::Nothing) == nulls {
        let writes: Vec<_> = history
            .ids()
            .filter(|&id| survey.ending(id) == Ending::Effect)
            .collect();
        let late = survey.list_misses(&writes);
        if ids
            .iter()
            .any(|&id| survey.is_early(id) || nulls > 1 && !writes.is_empty() && late.binary_search(&id).is_err())
        {
            ids.clear();
        }
    }
    let Some(&first) = ids.first() else { return Vec::new() };
    let reading = Reading::new("omitted", "unknown", move |history| history.set_outputs(&ids, None));
    let reading = reading.worded("an answer that is left out is null or no", "it was not recorded");
    vec![reading.at(history, first).against(Outcome::Fails)]
}

/// A timeout is not a refusal, but a driver may give its event the type `fail`.
pub(super) fn list_timeouts(survey: &Survey<'_>) -> Vec<Reading> {
    let import = survey.history.import();
    let failed = import.evidence.timeouts.iter().map(|&(index, _)| import.failed[index]);
    let calls: Vec<_> = failed.map(|operation| (operation.call, operation.op)).collect();
    let mut reading = Reading::new("timeouts", "unknown", move |history| {
        history.add_pending(&calls);
        let import = history.import_mut();
        for (index, _) in std::mem::take(&mut import.evidence.timeouts).into_iter().rev() {
            import.failed.swap_remove(index);
        }
    });
    reading.line = import.evidence.timeouts.first().map(|&(_, line)| line);
    let reading = reading.worded("what failed with a timeout had no effect", "it may have had one");
    Vec::from_iter(reading.line.is_some().then(|| reading.against(Outcome::Fails)))
}

/// In Jepsen's events, a read of nil may match any value, as in Knossos, or have found none. The importer has chosen.
pub(super) fn list_nil_reads(survey: &Survey<'_>) -> Vec<Reading> {
    const DROPPED: &str = "the reads of null match any value, as in Knossos";
    const KEPT: &str = "the reads of null found no value";
    let (history, context) = (survey.history, survey.context);
    // A register with versions checks such reads by their version, and a set that reads as nil is empty.
    if context.has_stated_nil_reads || context.is_eventual || context.model.as_deref() == Some("versioned-register") {
        return Vec::new();
    }
    let evidence = &history.import().evidence;
    let ids = evidence.list_signed(Sign::NilRead);
    // A meaning that leaves no read to check gives no verdict.
    let reads = (history.operations()).filter(|it| it.op.name() == "read" && it.output.is_some());
    let mut reading = if history.import().nil_reads > 0 {
        let is_counter = survey.shapes.is_counter();
        let kept = Reading::new("nil-reads", "kept", move |history| {
            history.keep_nil_reads();
            if is_counter {
                history.replace_value(Atom::Null, 0.into());
            }
        });
        kept.worded(DROPPED, KEPT)
            .chosen_by("--drop-nil-reads", "--keep-nil-reads")
            .against(Outcome::Passes)
    } else if evidence.has_typed_outcomes && !ids.is_empty() && reads.count() > ids.len() {
        Reading::new("nil-reads", "dropped", move |history| history.set_outputs(&ids, None))
            .worded(KEPT, DROPPED)
            .chosen_by("--keep-nil-reads", "--drop-nil-reads")
            .against(Outcome::Fails)
    } else {
        return Vec::new();
    };
    reading.line = evidence.nil_read_line;
    vec![reading]
}

/// A flag under an unknown name may say no where it is true.
pub(super) fn list_flags(survey: &Survey<'_>) -> Vec<Reading> {
    if !survey.history.import().evidence.has_guessed_flags {
        return Vec::new();
    }
    let reading = Reading::new("flags", "inverted", |history| {
        history.edit_all(&|it| {
            if let Some(Output::Done(done)) = &mut it.output
                && !matches!(it.op, Op::Remove { .. } | Op::Delete { .. })
            {
                *done = !*done;
                // The flag may also mark what was only tried, which shows nothing about the state.
                it.output.take_if(|output| *output == Output::Done(false));
            }
        });
    });
    vec![
        reading
            .worded("the flag that is read as `ok` is true for yes", "it is true for no")
            .against(Outcome::Fails),
    ]
}
