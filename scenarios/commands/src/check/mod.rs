//! `squall check`: checks a recorded history against a model.
//!
//! `folder` chooses among the histories of a directory. An `attempt` has `reading` get the history from its `inputs`,
//! `question` settle what is asked of it, and `start` and `answer` decide. `doubts` decides again where the file has a
//! second reading. This module prints the verdict with its `statement`, and `files` then writes the rest. After a
//! refusal, `remedies` looks for commands that give a verdict.
//!
//! What the options leave open is guessed:
//!
//! - The model is the first that all operations fit. If a given one does not fit, `mutex` is tried for `lock`, and
//!   `cas-register` for `register` or `kv`.
//! - Keys in values, `[key value]`, follow from the first invocation that is not ambiguous.
//! - The initial value is normally null. Outside Jepsen's syntax, it is 0 if a history of six or more operations reads
//!   a 0 that nobody wrote, and never reads null. A bank's balances follow from its first read.
//! - Of Porcupine's codes, 0 is a get, 1 a put and 2 an append.
//! - The unit of time follows from the size of the times. `stale:5ms` needs a field name such as `start_ms`, or Unix
//!   times.
//!
//! The verdict is at best *unknown* if a history has reads but none of them has a result, or if all its values are
//! empty.
//!
//! `unwritten-read` names a value that nobody wrote. Squall does not look for such a value from an unknown start, or in
//! a string that is appended to.

mod answer;
mod args;
mod attempt;
mod doubts;
mod files;
mod folder;
mod inputs;
mod question;
mod reading;
mod remedies;
mod start;
mod statement;

pub(crate) use args::CheckArgs;

use crate::check::answer::Answer;
use crate::check::args::{Consistency, Initial};
use crate::check::attempt::{Decided, Session};
use crate::check::folder::Others;
use crate::check::inputs::Inputs;
use crate::check::question::Question;
use crate::check::reading::Source;
use crate::check::start::Part;
use crate::error::{CliError, Done};
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout, notice};
use checker::history::{History, Note};
use checker::internal::consistency::SequentialOutcome;
use checker::internal::unwritten::{self, UnwrittenRead};
use checker::linearizability::Report;
use checker::transactions::Level;
use squall_base::clock::Stopwatch;
use squall_base::plain;
use squall_report::check::Checked;
use squall_report::check::document::{CheckResult, SequentialResult, VerifyResult};
use squall_report::check::findings::{FindingsResult, render_findings};
use squall_report::check::isolation::{IsolationResult, count_anomalies, list_anomalies, render_anomalies};

/// Runs `squall check`.
pub(crate) fn check(args: &CheckArgs, global: &Global) -> Done {
    let started = Stopwatch::start();
    let should_stop = || args.time.is_some_and(|limit| started.elapsed() >= limit);
    question::validate(args)?;
    let mut session = Session {
        inputs: Inputs::new(global),
        should_stop: &should_stop,
        is_verbose: global.verbose,
    };
    let mut args = args.clone();
    session.inputs.is_trial = true;
    let others = folder::choose_test(&session, &mut args)?;
    session.inputs.is_trial = false;
    let finish = |decided: Decided<'_>| report(global, decided, others.as_ref());
    let refused = match session.attempt(&args, finish) {
        Ok(exit_code) => return Ok(exit_code),
        Err(refused) => refused,
    };
    // The error comes first, since the search for commands takes a while.
    output::print_error(&CliError::Usage(refused.error.to_string()));
    session.inputs.is_trial = true;
    // A command would be tried on this history alone, but would check the whole directory.
    if let Some(others) = others {
        output::print_aside(&plain::line(&others.note.to_string()));
    } else if let Some(text) = remedies::find(&session, &args, &refused) {
        // A damaged file gets neither these notes nor commands. The names may be in the part that was not read.
        for note in &refused.stated.unused.notes {
            output::print_aside(&plain::line(&note.to_string()));
        }
        output::print_aside(&text);
    }
    Err(CliError::Reported(refused.error.exit_code()))
}

/// Returns the notes of a verdict, with the commands that state its guesses.
fn complete_notes(decided: &Decided<'_>, others: Option<&Others>) -> Vec<Note> {
    let args = decided.question.args;
    let mut notes = decided.notes.clone();
    notes.extend(others.map(|others| others.note.clone()));
    if others.is_some_and(|others| !others.share_command) {
        return notes;
    }
    let mut stated = args.stating(&notes);
    if !args.no_guess && notes.iter().any(|note| note.is_guess) {
        notes.push(Note::new("command", stated.command_line()));
    }
    if decided.started.part == Part::MayExcuse {
        stated.initial = Some(Initial::Unknown);
        notes.push(Note::new("command for any start", stated.command_line()));
    }
    notes
}

/// Prints the verdict, writes the files, and returns the exit code.
fn report(global: &Global, decided: Decided<'_>, others: Option<&Others>) -> u8 {
    let Decided { question, source, .. } = decided;
    let args = question.args;
    let answer = &decided.started.answer;
    let checked = Checked {
        path: &args.name(),
        history: decided.history,
        model: match answer {
            Answer::Findings(report) => report.model,
            _ => question.model.unwrap_or_default(),
        },
        notes: &complete_notes(&decided, others),
        conclusion: decided.conclusion,
    };
    // The anomalies that a failure lists must be from the same start as the failure.
    let mut open = args.clone();
    if decided.started.part == Part::HidesFailure {
        open.initial = Some(Initial::Unknown);
    }
    print(
        global,
        &Question {
            args: &open,
            ..question.clone()
        },
        source,
        &checked,
        answer,
    );
    let exit_code = checked.conclusion.exit_code();
    if let Some(compared) = source.store.as_ref().and_then(|store| store.compared(exit_code)) {
        notice(global, &compared);
    }
    files::write(args, global, &checked, answer);
    exit_code
}

fn print(global: &Global, question: &Question<'_>, source: &Source, checked: &Checked<'_>, answer: &Answer) {
    let render =
        |verdict: &str, keys, details: &str| checked.render(&verdict.replace('-', " "), keys, details, layout());
    match answer {
        Answer::Linearizability(report) => print_linearizability(global, question, source, checked, report),
        Answer::Witness(verified) => {
            let document = VerifyResult::new(checked);
            let details = if verified.is_ok() {
                "the witness was verified\n"
            } else {
                ""
            };
            output::verdict(global, &document, &document.verdict, || {
                render(&document.verdict, None, details)
            });
        }
        Answer::Sequential(outcome) => {
            let conflict = match outcome {
                SequentialOutcome::Inconsistent(conflict) => Some(conflict.to_string()),
                _ => None,
            };
            let mut details = conflict
                .as_ref()
                .map_or_else(String::new, |conflict| format!("{conflict}\n"));
            let read = conflict
                .as_ref()
                .and_then(|_| find_unwritten_read(question, checked.history));
            details.extend(read.as_ref().map(describe_unwritten_read));
            let mut document = SequentialResult::new(checked, conflict);
            document.unwritten_read = read.map(|read| read.sentence);
            output::verdict(global, &document, &document.verdict, || {
                render(&document.verdict, None, &details)
            });
        }
        Answer::Isolation(findings) => {
            let document = IsolationResult::new(checked, findings);
            output::verdict(global, &document, &document.verdict, || {
                let words = document.verdict.replacen("not-", "not ", 1);
                let keys = (!findings.is_out_of_memory).then_some(findings.keys);
                checked.render(&words, keys, &render_anomalies(findings), layout())
            });
        }
        Answer::Findings(report) => {
            let document = FindingsResult::new(checked, report);
            output::verdict(global, &document, &document.verdict, || {
                render(&document.verdict, None, &render_findings(report, layout()))
            });
        }
    }
}

/// Finds a value that nobody wrote, which the first violation would hide. From an unknown start, any value is possible.
fn find_unwritten_read(question: &Question<'_>, history: &History) -> Option<UnwrittenRead> {
    let model = question
        .model
        .filter(|_| question.args.initial != Some(Initial::Unknown))?;
    unwritten::find(history, model, question.options.initial.as_ref())
}

fn describe_unwritten_read(read: &UnwrittenRead) -> String {
    layout().fit(&format!("{}: {}", unwritten::NAME, read.sentence), 2) + "\n"
}

fn print_linearizability(
    global: &Global,
    question: &Question<'_>,
    source: &Source,
    checked: &Checked<'_>,
    report: &Report,
) {
    let (args, history) = (question.args, checked.history);
    let stale = match &args.consistency {
        Consistency::Stale(bound) => Some(&*bound.text),
        _ => None,
    };
    let mut document = CheckResult::new(checked, stale, report, layout());
    document.store.clone_from(&source.store);
    let mut details = report
        .refusal()
        .map_or_else(String::new, |refusal| refusal.text(layout().width) + "\n");
    // For one database, linearizability is strict serializability, whose anomalies have names.
    if let Some(refusal) = report
        .refusal()
        .filter(|_| report.model == "transactions" && report.keys == 1)
    {
        let mut strict = args.clone();
        strict.consistency = Consistency::Isolation(Level::StrictSerializable);
        strict.initial.get_or_insert(Initial::Empty);
        let strict = Question {
            args: &strict,
            ..question.clone()
        };
        if let Ok(Answer::Isolation(findings)) =
            start::answer(&strict, history, history.bytes()).map(|started| started.answer)
        {
            (document.anomalies, document.anomaly_counts) = (list_anomalies(&findings), count_anomalies(&findings));
            // An anomaly says more in fewer words than the refusal, which shows the whole database.
            if !document.anomalies.is_empty() {
                details = render_anomalies(&findings);
                if refusal.is_first {
                    details += &format!("first operation that cannot be placed:\n  {}\n", refusal.stuck);
                }
            }
        }
    }
    if let Some(refusal) = report.refusal()
        && let Some(read) = find_unwritten_read(question, history)
    {
        // The refusal may be about this very read.
        if read.id != refusal.stuck.id {
            details += &describe_unwritten_read(&read);
        }
        document.unwritten_read = Some(read.sentence);
    }
    if report.refusal().is_some() && report.is_out_of_memory {
        details += "the search for a smaller core has reached the limit of memory, which `--memory` raises\n";
    }
    output::verdict(global, &document, &document.verdict, || {
        checked.render(
            &document.verdict.replace('-', " "),
            Some(document.keys),
            &details,
            layout(),
        )
    });
    if report.refusal().is_some() && matches!(report.model, "set" | "counter") {
        notice(
            global,
            &"if reads may lag behind writes, check with `--consistency eventual`",
        );
    }
}
