//! One attempt to get a verdict with given arguments: reads, decides, and weighs the other readings.

use crate::check::answer::Answer;
use crate::check::args::{AUTO, CheckArgs, Initial};
use crate::check::doubts;
use crate::check::inputs::Inputs;
use crate::check::question::{self, Question, Subject};
use crate::check::reading::{self, Source};
use crate::check::start::{self, Part, Started};
use crate::error::CliError;
use checker::history::{History, HistoryError, Note, Output};
use checker::internal::recorded::blanks::has_one_written_value;
use checker_readings::mapping::Remedy;
use checker_readings::names::Unused;
use checker_readings::readings::{self, Weighed};
use squall_base::file_error::FileError;
use squall_report::check::Conclusion;
use squall_search::error::LoadError;
use std::path::Path;

/// What all attempts of one command share.
pub(super) struct Session<'a> {
    pub(super) inputs: Inputs<'a>,
    pub(super) should_stop: &'a dyn Fn() -> bool,
    pub(super) is_verbose: bool,
}

/// A verdict, with all that its report needs.
pub(super) struct Decided<'a> {
    pub(super) question: &'a Question<'a>,
    pub(super) source: &'a Source,
    pub(super) history: &'a History,
    pub(super) started: Started,
    pub(super) conclusion: Conclusion,
    pub(super) notes: Vec<Note>,
}

/// Why an attempt has no verdict.
pub(super) struct Refused {
    pub(super) error: CliError,
    pub(super) remedies: Vec<Remedy>,
    /// The arguments, with what had been guessed until then.
    pub(super) stated: CheckArgs,
    pub(super) was_read: bool,
}

impl Refused {
    /// Returns whether the file was understood, and only a choice among its meanings is open.
    pub(super) fn is_doubt(&self) -> bool {
        matches!(self.remedies.first(), Some(Remedy::Meaning(_)))
    }

    /// Returns the reader's error, if it is one.
    pub(super) fn cause(&self) -> Option<&HistoryError> {
        let CliError::Load(LoadError::History { error, .. }) = &self.error else {
            return None;
        };
        match &**error {
            HistoryError::Advised { error, .. } => Some(error),
            error => Some(error),
        }
    }
}

impl Session<'_> {
    /// Returns what `finish` makes of the verdict for the arguments `given`.
    pub(super) fn attempt<T>(
        &self,
        given: &CheckArgs,
        finish: impl FnOnce(Decided<'_>) -> T,
    ) -> Result<T, Box<Refused>> {
        let mut args = given.clone();
        let mut source = reading::read(&mut args, &self.inputs).map_err(|error| Refused {
            was_read: false,
            ..*refuse(error, &args)
        })?;
        question::prepare(&args, &mut source, self.is_verbose);
        let mut context = args.context();
        source.notes.extend(readings::settle(&mut source.history, &mut context));
        // Each replacement closes a reading, so this ends.
        loop {
            if let (None, Some(value)) = (&args.initial, &context.initial) {
                args.initial = Some(Initial::Value {
                    text: value.to_string(),
                    value: value.clone(),
                });
            }
            let mut subject = Subject::new(&source.history, source.format);
            let question =
                question::settle(&args, &mut subject, self.should_stop).map_err(|error| refuse(error, &args))?;
            let history = &*subject.history;
            let started = start::answer(&question, history, source.history.bytes() + subject.bytes());
            if started.is_err() && !args.no_guess && question::needs_relative(&args, &source.history) {
                let text = format!("`--model {}`, since only its near relative fits", args.model);
                source.notes.push(Note::unused(text).guessed());
                args.model = AUTO.to_owned();
                context.model = None;
                continue;
            }
            let started = started.map_err(|error| refuse(error, &args))?;
            let mut notes = list_notes(&source, &subject, &question, &started);
            if args.no_guess
                && let Some(guess) = notes.iter().find(|note| note.is_guess && !note.options.is_empty())
            {
                let what = format!(
                    "guessing is off, and this would be a guess: {guess}; give `{}` if it is right",
                    guess.options
                );
                return Err(doubt(what, vec![guess.options.clone()], &args, &notes));
            }
            let mut conclusion = started.answer.conclude(history);
            let may_have_skipped_reads = !args.skip_if.is_empty() || args.no_guess && !args.ignore_op.is_empty();
            // A code that is wrongly called a put loses its answers.
            let may_have_skipped_reads = may_have_skipped_reads
                || args.unused.has_porcupine_codes && notes.iter().any(|note| note.subject == "not checked");
            if conclusion == Conclusion::Holds
                && may_have_skipped_reads
                && history
                    .operations()
                    .all(|it| matches!(it.output, None | Some(Output::Ok)))
            {
                conclusion =
                    Conclusion::Unknown("no read was left to check, and the options leave out records".to_owned());
            }
            if conclusion == Conclusion::Holds
                && let Some(reason) = doubts::judge_versions(&args, &source, self.should_stop)
            {
                conclusion = Conclusion::Unknown(reason.to_owned());
            }
            let is_start_open = started.part == Part::HidesFailure && !history.import().evidence.is_of_jepsen();
            let mut weighed = Weighed::Stands(0);
            if args.verify.is_none() && !matches!(conclusion, Conclusion::Unknown(_)) {
                let mut open = args.clone();
                if is_start_open {
                    // From an empty start every reading would fail, and so seem to agree.
                    open.initial = Some(Initial::Unknown);
                }
                weighed = readings::weigh(
                    &source.history,
                    &mut context,
                    started.answer.outcome(),
                    &|reading, variation| doubts::decide(&open, &source, reading, variation, self.should_stop),
                );
            }
            let excuse = started.note.as_ref().filter(|_| started.part == Part::Excuses);
            match (weighed, excuse) {
                (Weighed::Replaced(history, note), _) => {
                    source.history = *history;
                    source.notes.push(note);
                    continue;
                }
                (Weighed::Depends(mut open), _) => {
                    if is_start_open {
                        open.what += ", which also needs a start that is not empty";
                    }
                    if matches!(started.part, Part::Excuses | Part::MayExcuse) {
                        open.what += ". It also passes with `--initial unknown`";
                        open.choices.push("--initial unknown".to_owned());
                    }
                    return Err(doubt(open.what, open.choices, &args, &notes));
                }
                (_, Some(excuse)) => {
                    let choices = vec!["--initial unknown".to_owned(), "--initial empty".to_owned()];
                    return Err(doubt(excuse.text.clone(), choices, &args, &notes));
                }
                (Weighed::Stands(count @ 1..), _) if self.is_verbose => {
                    notes.push(Note::new("other readings", format!("{count}, with the same verdict")));
                }
                _ => {}
            }
            if conclusion == Conclusion::Holds
                && let Some((what, correction)) = self.find_failing_correction(given, &args.unused)
            {
                return Err(doubt(what, vec![correction], &args, &notes));
            }
            return Ok(finish(Decided {
                question: &question,
                source: &source,
                history,
                started,
                conclusion,
                notes,
            }));
        }
    }

    /// Says so if a `--field` seems to be misspelt, and the history fails with the name that was probably meant. A
    /// script sees only the exit code, so a note beside the pass would not be enough. Also returns the correction.
    fn find_failing_correction(&self, given: &CheckArgs, unused: &Unused) -> Option<(String, String)> {
        let mut corrected = given.clone();
        let mut slips = Vec::new();
        let mut corrections = Vec::new();
        for (ours, theirs) in &mut corrected.field {
            let mut unmatched = unused.fields.iter();
            let field = unmatched.find(|field| field.ours == *ours && field.theirs == *theirs);
            if let Some(meant) = field.and_then(|field| field.meant.as_ref()) {
                slips.push(format!("`{theirs}`"));
                corrections.push(format!("--field {ours}={meant}"));
                theirs.clone_from(meant);
            }
        }
        if slips.is_empty() || !self.inputs.can_repeat() {
            return None;
        }
        let fails = self.attempt(&corrected, |decided| decided.conclusion == Conclusion::Fails);
        matches!(fails, Ok(true)).then(|| {
            let correction = corrections.join(" ");
            let what = format!(
                "no record has {}. The history passes as it is, but fails with `{correction}`; give that if you meant \
                 it, or else leave the option out",
                slips.join(" or ")
            );
            (what, correction)
        })
    }
}

fn refuse(error: CliError, args: &CheckArgs) -> Box<Refused> {
    let remedies = match &error {
        CliError::Advised(_, options) => options.iter().map(|it| Remedy::Options((*it).to_owned())).collect(),
        CliError::Load(LoadError::History { error, .. }) => match &**error {
            HistoryError::Advised { remedies, .. } => remedies.clone(),
            _ => Vec::new(),
        },
        _ => Vec::new(),
    };
    Box::new(Refused {
        error,
        remedies,
        stated: args.stating(&[]),
        was_read: true,
    })
}

fn doubt(what: String, choices: Vec<String>, args: &CheckArgs, notes: &[Note]) -> Box<Refused> {
    Box::new(Refused {
        error: FileError::bad(Path::new(&args.name()), what).into(),
        remedies: choices.into_iter().map(Remedy::Meaning).collect(),
        stated: args.stating(notes),
        was_read: true,
    })
}

fn list_notes(source: &Source, subject: &Subject<'_>, question: &Question<'_>, started: &Started) -> Vec<Note> {
    let mut notes = [&source.notes[..], &subject.notes].concat();
    if notes.iter().any(|note| note.subject == "reading")
        && let Some(unknown) = notes.iter_mut().find(|note| note.subject == "unknown fields")
    {
        unknown.text += ", unless a reading names them";
    }
    if let Answer::Findings(report) = &started.answer {
        notes.extend(question.model.is_none().then(|| question::note_model(report.model)));
        notes.extend(report.notes.iter().map(|note| Note::new("assumed", note)));
    }
    if has_one_written_value(&subject.history) {
        notes.push(Note::new(
            "not checked",
            "stale reads, since all writes have the same value",
        ));
    }
    if started.part == Part::HidesFailure {
        notes.retain(|note| note.subject != "initial value");
    }
    notes.extend(started.note.clone());
    notes
}
