//! Turns a history that was read into the question to decide: settles its model, its initial value, its unit of time
//! and the bound on its reads, and notes each choice.

use crate::check::args::{AUTO, Bound, CheckArgs, Consistency, HistoryTimeUnit, Initial};
use crate::check::reading::Source;
use crate::error::CliError;
use checker::history::{Atom, Clock, Format, History, Note, Output, OwnedValue, Value};
use checker::internal::consistency::with_stale_reads;
use checker::internal::linearizability::check_history;
use checker::internal::recorded::balances;
use checker::internal::{effects, kafka, models};
use checker::linearizability::Options;
use squall_base::file_error::FileError;
use squall_base::text::counted;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::Path;

/// The model of sends and polls, which has a check of its own.
pub(super) const KAFKA: &str = "kafka";

/// The maximum number of client names to print.
const NAMES_SHOWN_MAX: usize = 16;

/// What is asked of a history.
#[derive(Clone)]
pub(super) struct Question<'a> {
    pub(super) args: &'a CheckArgs,
    /// `None` if the check of eventual consistency is to choose.
    pub(super) model: Option<&'a str>,
    pub(super) options: Options,
    pub(super) should_stop: &'a dyn Fn() -> bool,
}

/// The history that a question is about, which is copied only if the question changes it.
pub(super) struct Subject<'h> {
    pub(super) history: Cow<'h, History>,
    format: Format,
    /// What was guessed.
    pub(super) notes: Vec<Note>,
}

impl<'h> Subject<'h> {
    pub(super) fn new(history: &'h History, format: Format) -> Self {
        Subject {
            history: Cow::Borrowed(history),
            format,
            notes: Vec::new(),
        }
    }

    /// Returns the memory of the copy, if one was made.
    pub(super) fn bytes(&self) -> u64 {
        match &self.history {
            Cow::Borrowed(_) => 0,
            Cow::Owned(history) => history.bytes(),
        }
    }
}

/// Refuses a model or an initial value that no history could make right, before a large file is read.
pub(super) fn validate(args: &CheckArgs) -> Result<(), CliError> {
    let options = Options {
        initial: args.initial_value().cloned(),
        ..Options::default()
    };
    let is_inferred = args.model.starts_with("bank") && args.initial_value().is_none()
        || args.model == "transactions"
        || args.model == "counter" && matches!(args.initial_value(), Some(OwnedValue::Integer(_)));
    if ![AUTO, KAFKA, effects::MODEL].contains(&&*args.model)
        && !is_inferred
        && args.consistency != Consistency::Eventual
    {
        check_history(&History::new(), &args.model, &options)?;
    }
    Ok(())
}

/// Settles the question, and changes the history of `subject` to the one that it is about.
pub(super) fn settle<'a>(
    args: &'a CheckArgs,
    subject: &mut Subject<'_>,
    should_stop: &'a dyn Fn() -> bool,
) -> Result<Question<'a>, CliError> {
    adapt_deletes(args, subject);
    let mut question = Question {
        args,
        model: choose_model(args, subject)?,
        options: Options {
            initial: args.initial_value().cloned(),
            steps_max: args.budget(&subject.history),
            ..Options::default()
        },
        should_stop,
    };
    restore_reads(args, question.model, subject);
    settle_initial(&mut question, subject)?;
    if let Consistency::Stale(bound) = &args.consistency {
        let bound = measure(args, bound, subject)?;
        subject.history = Cow::Owned(with_stale_reads(&subject.history, bound));
    }
    Ok(question)
}

/// Settles what is the same for all readings of a file.
pub(super) fn prepare(args: &CheckArgs, source: &mut Source, is_verbose: bool) {
    note_names(source, is_verbose);
    guess_unit(args, source);
    if args.keep_nil_reads && args.model != "versioned-register" {
        source.history.keep_nil_reads();
    }
}

/// Returns whether the model that the user has named cannot take `history`, but its near relative can, which promises
/// the same: a lock without tokens, a register with compare-and-set, or a map of other values than strings.
pub(super) fn needs_relative(args: &CheckArgs, history: &History) -> bool {
    let relative = match &*args.model {
        "lock" => "mutex",
        // A reading has found tokens or offsets.
        "mutex" if history.import().evidence.is_ranked => "lock",
        "append-list" if history.import().evidence.is_ranked => "event-log",
        "register" | "kv" => "cas-register",
        _ => return false,
    };

    let adapted = history.with_deletes_as_writes();
    let history = adapted.as_ref().unwrap_or(history);
    !models::fits(history, &args.model) && models::fits(history, relative)
}

fn note_names(source: &mut Source, is_verbose: bool) {
    let import = source.history.import();
    if !import.client_names.is_empty() {
        let clients = import.client_names.iter().take(NAMES_SHOWN_MAX);
        let mut clients: Vec<String> = clients.map(|(number, name)| format!("{number} is {name}")).collect();
        let more = import.client_names.len() - clients.len();
        clients.extend((more > 0).then(|| format!("and {more} more")));
        source.notes.push(Note::new("clients", clients.join(", ")));
    }
    if is_verbose && import.passed_fields > 0 {
        let names: Vec<String> = import
            .passed_names
            .iter()
            .map(|(name, count)| format!("{name} ({count})"))
            .collect();
        let text = format!(
            "{}: {}",
            counted(import.passed_fields as u64, "field"),
            names.join(", ")
        );
        source.notes.push(Note::new("ignored", text));
    }
}

/// Guesses how to show times that are plain integers. The times of events are shown as their positions.
fn guess_unit(args: &CheckArgs, source: &mut Source) {
    let history = &mut source.history;
    // With a duration, `--unit` would change how that is read, so it could not state this guess.
    let may_guess = !args.no_guess && args.field.iter().all(|(ours, _)| ours != "duration");
    let is_open = may_guess && args.unit == HistoryTimeUnit::Auto && history.import().ticks_per_unit == Some(1);
    if !is_open || !source.format.has_operations() || history.clock().is_known() {
        return;
    }
    history.set_clock(Clock::guess(history.earliest(), history.latest()));
    let (unit, symbol) = match history.clock() {
        Clock::Counter => return,
        Clock::Nanoseconds => ("nanoseconds", "ns"),
        Clock::Microseconds => ("microseconds", "us"),
        Clock::Milliseconds => ("milliseconds", "ms"),
    };
    let text = format!("read as {unit}, shown in seconds (`--unit` overrides)");
    source
        .notes
        .push(Note::new("times", text).stated_by(format!("--unit {symbol}")));
}

/// Makes a register of a store that has deletes, unless its values are the strings that the model `kv` takes.
fn adapt_deletes(args: &CheckArgs, subject: &mut Subject<'_>) {
    let may_be_register = args.model == AUTO || args.model.ends_with("register");
    let Some(adapted) = may_be_register
        .then(|| subject.history.with_deletes_as_writes())
        .flatten()
    else {
        return;
    };
    if args.model != AUTO || models::guess(&subject.history).is_none() {
        subject.history = Cow::Owned(adapted);
        subject.notes.push(Note::new(
            "deletes",
            "writes of null; one that found nothing is a read of null",
        ));
    }
}

fn choose_model<'a>(args: &'a CheckArgs, subject: &mut Subject<'_>) -> Result<Option<&'a str>, CliError> {
    let history = &subject.history;
    let model = match args.initial_value() {
        _ if args.model != AUTO => &args.model,
        _ if effects::is_of_effects(history) => effects::MODEL,
        _ if kafka::is_kafka(history) => KAFKA,
        _ if args.consistency == Consistency::Eventual => return Ok(None),
        Some(initial) => {
            models::guess_with_initial(history, initial)
                .ok_or_else(|| describe_misfit(args, history))?
                .name
        }
        None => {
            models::guess(history)
                .ok_or_else(|| describe_misfit(args, history))?
                .name
        }
    };
    if model == KAFKA && !matches!(args.consistency, Consistency::Linearizable | Consistency::Eventual) {
        return Err(CliError::Usage(format!(
            "{}: sends and polls are checked as Kafka's logs, at no other level; leave out --consistency",
            args.name()
        )));
    }
    if model == effects::MODEL && !matches!(args.consistency, Consistency::Linearizable | Consistency::Eventual) {
        return Err(CliError::Usage(format!(
            "{}: effects are checked by the rules in their keys, at no other level; leave out --consistency",
            args.name()
        )));
    }
    if args.no_duplicates && model != "set" {
        return Err(CliError::Usage(format!(
            "{}: --no-duplicates applies to the model set, but not to {model}; leave it out, or give `--model set`",
            args.name()
        )));
    }
    if args.model == AUTO {
        subject.notes.push(note_model(model));
    }
    Ok(Some(model))
}

/// Returns the note that `model` was guessed.
pub(super) fn note_model(model: &str) -> Note {
    let other = if model == "bank" {
        "; bank-overdraft allows balances below zero"
    } else {
        ""
    };
    Note::new(
        "model",
        format!("{model}, the first that all operations fit (`--model` overrides{other})"),
    )
    .stated_by(format!("--model {model}"))
}

fn describe_misfit(args: &CheckArgs, history: &History) -> CliError {
    let nearest = models::nearest_mismatch(history).map_or_else(
        || "name one with --model".to_owned(),
        |mismatch| {
            let place = history.line(mismatch.id).map_or_else(String::new, |line| {
                format!("at {}, ", history.import().line_names.name(line))
            });
            format!("the nearest is {}, and {place}{mismatch}", mismatch.model)
        },
    );
    CliError::Usage(format!(
        "{}: no model fits all operations of this history; {nearest}",
        args.name()
    ))
}

/// Puts back the versions that the importer has set aside, if they are to be checked.
fn restore_reads(args: &CheckArgs, model: Option<&str>, subject: &mut Subject<'_>) {
    let has_versions = subject.history.import().versions > 0;
    let mut checked = "the versions are not checked (`--model versioned-register` checks them)";
    if model == Some("versioned-register") {
        subject.history = Cow::Owned(subject.history.with_versions());
        checked = "the versions of reads are checked";
    } else if subject.history.import().nil_reads > 0 {
        let text = "they match any value, as in Knossos (`--keep-nil-reads` overrides)";
        let note = Note::new("reads of nil", text);
        subject.notes.push(if args.drop_nil_reads {
            note
        } else {
            note.stated_by("--drop-nil-reads")
        });
    }
    if has_versions {
        let text = format!("with versions, [version value]; {checked}");
        subject.notes.push(Note::new("values", text).guessed());
    }
}

fn settle_initial(question: &mut Question<'_>, subject: &mut Subject<'_>) -> Result<(), CliError> {
    let (args, history) = (question.args, &subject.history);
    if let Some(value @ (OwnedValue::Integer(_) | OwnedValue::Text(_) | OwnedValue::Other(_))) = args.initial_value()
        && question.model == Some("transactions")
    {
        question.options.initial = Some(fill_registers(history, value));
    }
    // The model starts at 0, and a reading has moved the totals there.
    if question.model == Some("counter")
        && args.consistency != Consistency::Eventual
        && matches!(args.initial_value(), Some(OwnedValue::Integer(_)))
    {
        question.options.initial = None;
    }
    // A calm run may never get a key before its first put, so its command names a register for all later runs.
    if subject.format == Format::Porcupine
        && question.model == Some("register")
        && args.initial.is_none()
        && has_read(history, Value::Text(""))
        && !has_read(history, Value::Null)
    {
        question.options.initial = Some(OwnedValue::Text(String::new()));
        let text = "\"\", as in Porcupine's own tests (`--initial` overrides)";
        subject.notes.push(Note::new("initial value", text));
        return Ok(());
    }
    let text = match question.model.filter(|_| args.initial_value().is_none()) {
        Some("register" | "cas-register" | "orders" | "transactions") if args.initial.is_none() && !args.no_guess => {
            "null".to_owned()
        }
        Some(model @ ("bank" | "bank-overdraft")) if args.initial != Some(Initial::Empty) => {
            let memory_max = args.memory.saturating_sub(history.bytes());
            question.options.initial = balances::at_start(history, model, memory_max, question.should_stop);
            match &question.options.initial {
                Some(initial) => format!("{initial}, inferred from the first reads"),
                None if model == "bank" && balances::are_overdrawn(history) => {
                    return Err(CliError::Usage(format!(
                        "{}: the first read shows an account below zero, which the model bank forbids but \
                         bank-overdraft allows; give `--model bank-overdraft`, or the starting balances with --initial",
                        args.name()
                    ))
                    .offering(&["--model bank-overdraft"]));
                }
                // The model will ask for them.
                None => return Ok(()),
            }
        }
        _ => return Ok(()),
    };
    let note = Note::new("initial value", text + " (`--initial` overrides)");
    subject.notes.push(match (&args.initial, &question.options.initial) {
        (Some(_), _) => note,
        (None, Some(_)) => note.stated_by("--initial unknown"),
        // Without guessing, that is the default.
        (None, None) => note.guessed(),
    });
    Ok(())
}

fn has_read(history: &History, value: Value<'_>) -> bool {
    let mut outputs = history.operations().filter_map(|operation| operation.output);
    (history.atom(value)).is_some_and(|atom| outputs.any(|output| output == Output::Value(atom)))
}

/// Returns a database in which each register that the transactions of `history` touch holds `value`.
fn fill_registers(history: &History, value: &OwnedValue) -> OwnedValue {
    let accesses = history
        .operations()
        .flat_map(|operation| operation.op.arguments())
        .flat_map(|accesses| history.items(accesses));
    let registers: BTreeSet<Atom> = accesses
        .filter_map(|&access| history.items(access).get(1).copied())
        .collect();
    let entry = |register| OwnedValue::List(vec![history.value(register).into(), value.clone()]);
    OwnedValue::List(registers.into_iter().map(entry).collect())
}

/// Returns `bound` in the unit of the history's times, or why that cannot be known.
fn measure(args: &CheckArgs, bound: &Bound, subject: &mut Subject<'_>) -> Result<u64, CliError> {
    const BILLION: u128 = 1_000_000_000;
    let refuse = |what: String| CliError::from(FileError::bad(Path::new(&args.name()), what));
    let (import, text) = (subject.history.import(), &bound.text);
    let has_times = subject.format.has_operations() || subject.history.has_event_times();
    let (ticks, shown) = match (bound.has_unit, import.known_clock, import.ticks_per_unit) {
        (true, ..) if !has_times => {
            return Err(refuse(format!(
                "these events have no `time` to measure {text} on; record it"
            )));
        }
        (false, ..) if !has_times => (
            bound.billionths / BILLION,
            format!("{text} events, as these have no times"),
        ),
        (true, Some(Clock::Nanoseconds), _) => (bound.billionths, text.clone()),
        (true, Some(Clock::Microseconds), _) => (bound.billionths / 1_000, text.clone()),
        (true, Some(Clock::Milliseconds), _) => (bound.billionths / 1_000_000, text.clone()),
        (true, ..) => {
            let error = refuse(format!(
                "the file does not say in which unit its times are, so {text} cannot be measured on them; give `--unit` \
                 as one of `--unit ns`, `--unit us`, `--unit ms` and `--unit s`"
            ));
            return Err(error.offering(&["--unit ns", "--unit us", "--unit ms", "--unit s"]));
        }
        (false, _, None) => {
            return Err(refuse(format!(
                "the times are dates, so the bound needs a unit, as in `--consistency stale:{text}ms`"
            )));
        }
        (false, clock, Some(per_unit)) => {
            let ticks = bound.billionths.saturating_mul(per_unit.into()) / BILLION;
            let known = clock
                .zip(u64::try_from(ticks).ok())
                .map(|(clock, ticks)| clock.time(ticks));
            (
                ticks,
                known.unwrap_or_else(|| format!("{text} in the file's unit of time")),
            )
        }
    };
    let text = format!("their calls are treated as earlier by {shown}");
    subject.notes.push(Note::new("stale reads", text));
    Ok(u64::try_from(ticks).unwrap_or(u64::MAX))
}
