//! Answers the question for a database that need not have started empty.
//!
//! `--initial unknown` works for `register`, `cas-register`, `versioned-register`, `kv`, `counter`, `set`,
//! `append-list`, `orders` and `transactions`. At the level `sequential` it does not work for the last two. At an
//! isolation level, the verdict is unknown if a needed initial value is also written.

use crate::check::answer::Answer;
use crate::check::args::{Consistency, Initial};
use crate::check::question::Question;
use crate::error::CliError;
use checker::history::{History, Note};
use checker::internal::consistency::SequentialOutcome;
use checker::internal::linearizability::{CheckError, Guide};
use checker::internal::recorded::start::{self, Guarantee, StartValue};
use checker::transactions::IsolationReport;
use checker_readings::readings::{LITERAL, Outcome};
use squall_search::store::history::read_witness;

/// The most initial values that a message shows.
const SHOWN_MAX: usize = 4;

/// An answer, and what the start has to do with it.
pub(super) struct Started {
    pub(super) answer: Answer,
    pub(super) note: Option<Note>,
    pub(super) part: Part,
}

/// The part that an empty start, which nobody has stated, has in a failure.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    None,
    /// It would be blamed, but the history fails from any start. The answer is for an unknown one.
    HidesFailure,
    /// Another start passes, but only with values that a bug would explain too.
    MayExcuse,
    /// Another start passes, with a value that is from outside the history.
    Excuses,
}

/// Decides the question, or verifies its witness, from the start that the user has stated, or else from an empty one.
pub(super) fn answer(question: &Question<'_>, history: &History, held: u64) -> Result<Started, CliError> {
    let args = question.args;
    // A bank's balances have been inferred already.
    if args.initial == Some(Initial::Unknown) && !question.model.is_some_and(|model| model.starts_with("bank")) {
        let Some((answer, values)) = solve(question, history, held)? else {
            return Err(CliError::Usage(format!(
                "{}: an unknown start cannot be checked for the model {} at this level; give its value, or `--initial empty`",
                args.name(),
                question.model.unwrap_or("set or counter")
            )).offering(&["--initial empty"]));
        };
        let note = (!values.is_empty())
            .then(|| Note::new("initial values", format!("it passes if {}", describe(history, &values))));
        return Ok(Started {
            answer,
            note,
            part: Part::None,
        });
    }
    let answer = match &args.verify {
        Some(path) => question.verify(history, &read_witness(path, history)?)?,
        None => question.decide(history, held)?,
    };
    let is_stated = args.initial.is_some()
        || args
            .assume
            .iter()
            .any(|(subject, meaning)| subject == "initial" || subject == "*" && meaning == LITERAL);
    let mut started = Started {
        answer,
        note: None,
        part: Part::None,
    };
    // No start explains what the checks that count anomalies have found.
    if !is_stated
        && !matches!(started.answer, Answer::Findings(_))
        && started.answer.outcome() == Outcome::Fails
        && let Some((open, values)) = solve(question, history, held)?
    {
        started.compare(open, &values, question, history);
    }
    Ok(started)
}

impl Started {
    /// Holds a failure from an empty start against the answer for an `open` one, which has found `values`.
    fn compare(&mut self, open: Answer, values: &[StartValue], question: &Question<'_>, history: &History) {
        let text = match open.outcome() {
            Outcome::Fails if !blames_innocent(&self.answer, &open) => return,
            Outcome::Fails => {
                self.answer = open;
                self.part = Part::HidesFailure;
                "this failure holds whatever they are (`--initial empty` checks an empty start)".to_owned()
            }
            Outcome::Passes => {
                // Jepsen sets its databases up, and a wrong total or element is a common bug.
                let is_of_store = matches!(question.model, Some("register" | "cas-register" | "kv"))
                    && !history.import().evidence.is_of_jepsen();
                self.part = if is_of_store && !question.args.no_guess && has_stranger(history, values) {
                    Part::Excuses
                } else {
                    Part::MayExcuse
                };
                format!(
                    "the history fails only from an empty start, and passes if {}; give `--initial unknown` if the \
                     database held data, or `--initial empty` if not",
                    describe(history, values)
                )
            }
            _ => "this failure is from an empty start; whether another would pass could not be decided".to_owned(),
        };
        self.note = Some(Note::new("initial values", text));
    }
}

/// Decides the question for an unknown start. Returns `None` if that cannot be done for its model and level.
pub(super) fn solve(
    question: &Question<'_>,
    history: &History,
    held: u64,
) -> Result<Option<(Answer, Vec<StartValue>)>, CliError> {
    let Question { args, options, .. } = question;
    let guarantee = match args.consistency {
        Consistency::Linearizable | Consistency::Stale(_) => Guarantee::Linearizable,
        Consistency::Sequential => Guarantee::Sequential,
        Consistency::Isolation(_) => Guarantee::Isolation,
        Consistency::Eventual => return Ok(None),
    };
    let Some(model) = question.model.filter(|model| start::is_supported(model, guarantee)) else {
        return Ok(None);
    };
    let memory_max = args.memory.saturating_sub(held);
    let should_stop = Some(question.should_stop);
    Ok(Some(match (&args.verify, &args.consistency) {
        (Some(path), _) => {
            let solved = start::verify_history(history, model, &read_witness(path, history)?);
            (Answer::Witness(solved.answer), solved.start)
        }
        (None, Consistency::Sequential) => {
            let solved = start::decide_sequential_history(history, model, options, memory_max, should_stop)?;
            (Answer::Sequential(solved.answer), solved.start)
        }
        (None, Consistency::Isolation(level)) => {
            let solved = start::check_isolation(history, *level, options.steps_max, memory_max, should_stop)
                .map_err(CheckError::from)?;
            (Answer::Isolation(solved.answer), solved.start)
        }
        (None, _) => {
            let guide = Guide {
                should_stop,
                memory_max: Some(memory_max),
                order: None,
            };
            let solved = start::check_history_guided(history, model, options, guide)?;
            (Answer::Linearizability(Box::new(solved.answer)), solved.start)
        }
    }))
}

/// Returns whether the failure from an `empty` start blames an operation that an `open` one explains.
fn blames_innocent(empty: &Answer, open: &Answer) -> bool {
    match (empty, open) {
        (Answer::Linearizability(empty), Answer::Linearizability(open)) => {
            empty.refusal().map(|it| it.stuck.id) != open.refusal().map(|it| it.stuck.id)
        }
        (
            Answer::Sequential(SequentialOutcome::Inconsistent(empty)),
            Answer::Sequential(SequentialOutcome::Inconsistent(open)),
        ) => empty != open,
        // An aborted read may be of an initial value too, but is too likely to be dropped from the list.
        (Answer::Isolation(empty), Answer::Isolation(open)) => count_unwritten(empty) > count_unwritten(open),
        _ => false,
    }
}

/// Counts the anomalies that are reads of a value which nobody wrote.
fn count_unwritten(findings: &IsolationReport) -> usize {
    let unwritten = findings
        .counts
        .iter()
        .filter(|counted| counted.name == "unwritten-read");
    unwritten.map(|counted| counted.count).sum()
}

/// Returns whether one of `values` is the argument of no operation. Any other may have come from the future, from
/// another key, or from a write that failed.
fn has_stranger(history: &History, values: &[StartValue]) -> bool {
    let operations = history.operations().chain(history.import().failed.iter().copied());
    let written = checker::internal::sort::distinct(operations.filter_map(|operation| operation.op.arguments().last()));
    let mut shown = values.iter().filter(|start| !start.is_arbitrary);
    shown.any(|start| {
        history
            .atom(start.value.as_value())
            .is_none_or(|atom| written.binary_search(&atom).is_err())
    })
}

fn describe(history: &History, values: &[StartValue]) -> String {
    let mut parts = Vec::new();
    for start in values.iter().take(SHOWN_MAX) {
        let key = if start.key == checker::history::OwnedValue::Null {
            "it".to_owned()
        } else {
            start.key.to_string()
        };
        let value = if start.is_arbitrary {
            "another value".to_owned()
        } else {
            start.value.to_string()
        };
        let place = history.line(start.shown_by).map_or_else(String::new, |line| {
            format!(" (see {})", history.import().line_names.name(line))
        });
        parts.push(format!("{key} starts with {value}{place}"));
    }
    if values.len() > SHOWN_MAX {
        parts.push(format!("and so on for {} more", values.len() - SHOWN_MAX));
    }
    parts.join(", ")
}
