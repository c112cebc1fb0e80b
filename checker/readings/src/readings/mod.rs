//! The readings of a file that can mean more than one thing.
//!
//! An importer does not choose among meanings. It makes the most literal history, and keeps the rest as `evidence`.
//! Each other meaning is a `Reading`: a change of that history, with words for both sides.
//!
//! 1. [`settle`] applies the readings that the file itself or the user decides.
//! 2. The caller checks the history.
//! 3. [`weigh`] has it check each reading that is still open. The verdict stands only if all agree. A reading
//!    that goes against the convention of the file's format only adds a warning.
//!
//! | module | asks |
//! |---|---|
//! | `errors` | whether an operation whose error is stated had an effect |
//! | `marks`, `meanings` | whether an unknown field says that some operations failed, or did something else |
//! | `terms`, `variants`, `switches` | whether it has one exact meaning, such as a peek, a sign or a total |
//! | `promises`, `priorities` | whether it promises more than the model checks: an expiry, a priority or a token |
//! | `options` | whether it changes some operations in a way that none of those knows |
//! | `parts` | whether it is a part of the key |
//! | `values` | whether two spellings are one value, and which of them means absence |
//! | `encodings` | whether a value stands for something else, or an answer is wrapped |
//! | `losses` | whether a value was cut short, rounded or left escaped |
//! | `answers` | what `ok` and the value of a completion say |
//! | `numbering`, `ranks` | where registers and counters start, and how tokens and offsets count |
//! | `logs` | which records of a log are read |
//! | `banks` | which accounts a read lists, and what they start with |
//! | `objects` | whether the object is a queue, and whether a lock knows its holder |
//! | `order` | what came first |
//!
//! `survey` and `field` hold what they know of the history and of one field, and `edits` the changes that they share.

mod answers;
mod banks;
mod edits;
mod encodings;
mod errors;
mod field;
mod logs;
mod losses;
mod marks;
mod meanings;
mod numbering;
mod objects;
mod options;
mod order;
mod parts;
mod priorities;
mod promises;
mod ranks;
mod survey;
mod switches;
mod terms;
mod values;
mod variants;

use checker_core::internal::formats::{Column, Sign, Tone};

use checker_core::history::{History, Note, OperationId, OwnedValue};
use field::Field;
use survey::{Shapes, Survey};

/// The most readings that are checked for one verdict.
pub const READINGS_MAX: usize = 32;

/// The meaning that leaves a history as it was read.
pub const LITERAL: &str = "literal";

/// What the user has said, which closes readings.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Context {
    /// Pairs of a subject and its meaning (`--assume`).
    pub assumed: Vec<(String, String)>,
    /// The model, unless it is guessed.
    pub model: Option<String>,
    /// The initial value, unless it is guessed.
    pub initial: Option<OwnedValue>,
    /// Whether the user has said how the objects start, if only that it is unknown.
    pub has_stated_start: bool,
    /// Whether the level ignores the real time between clients.
    pub ignores_real_time: bool,
    /// Whether reads may be stale within a bound.
    pub is_stale: bool,
    /// Whether only final reads must be complete.
    pub is_eventual: bool,
    /// Whether reads of nil are known to match any value.
    pub drops_nil_reads: bool,
    /// Whether the user has said all that the file means, so that no other reading is open.
    pub is_complete: bool,
    /// The history before the first guess that may hide a violation, and the refusal for the case that it does.
    before_guess: Option<Box<(History, Context, String)>>,
    /// Whether such guesses are left open.
    is_cautious: bool,
}

impl Survey<'_> {
    /// Lists what `read` makes of the fields that are `wanted`, where that leaves no doubt.
    fn list_certain(&self, wanted: &dyn Fn(&Column) -> bool, read: fn(&Field<'_>) -> Option<Reading>) -> Vec<Reading> {
        let columns = self.history.import().evidence.columns.iter();
        columns
            .filter(|column| !column.cells.is_empty() && wanted(column))
            .filter_map(|column| read(&Field::new(self, column)))
            .filter(|reading| reading.is_certain)
            .collect()
    }
}

impl Context {
    fn assumes(&self, subject: &str, meaning: &str) -> bool {
        self.assumed.iter().any(|own| own.0 == subject && own.1 == meaning)
    }
}

/// What a check makes of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Outcome {
    /// It finds nothing wrong.
    Passes,
    /// It finds a violation.
    Fails,
    /// It reaches a limit.
    Undecided,
}

/// How a reading changes the question that is asked of its history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Variation {
    /// The initial value, in place of the usual one.
    pub initial: Option<OwnedValue>,
    /// Only each client's own order is known.
    pub lacks_real_time: bool,
}

/// A change of a history.
type Edit = Box<dyn Fn(&mut History)>;

/// Another meaning of a file.
struct Reading {
    /// As in `--assume SUBJECT=MEANING`.
    subject: String,
    meaning: &'static str,
    line: Option<u64>,
    /// The literal meaning and this one, as clauses, and the options that choose them.
    clauses: [String; 2],
    options: [String; 2],
    edit: Edit,
    variation: Variation,
    /// The only outcome that it calls into question, if not both.
    against: Option<Outcome>,
    /// Whether the file leaves no doubt that it means this.
    is_certain: bool,
    /// Whether a violation would look just like it, so that it may be adopted, but no pass may rest on it.
    may_excuse: bool,
    /// Whether `edit` gives operations other IDs or times, so that no other edit can follow it.
    is_last: bool,
    /// Whether `edit` leaves out what cannot be checked, so that what remains can confirm a failure but no pass.
    is_partial: bool,
    /// Whether the data fit this meaning of a field so well that no unknown one need be feared.
    explains_field: bool,
    /// Whether a field states this meaning in words, which rules out its others.
    is_named: bool,
    /// Whether the file's format defines the literal meaning, so that this one can cause a warning but no refusal.
    only_warns: bool,
}

impl Reading {
    fn new(subject: &str, meaning: &'static str, edit: impl Fn(&mut History) + 'static) -> Self {
        Reading {
            subject: subject.to_owned(),
            meaning,
            line: None,
            clauses: Default::default(),
            options: [LITERAL, meaning].map(|meaning| format!("--assume {subject}={meaning}")),
            edit: Box::new(edit),
            variation: Variation::default(),
            against: None,
            is_certain: false,
            may_excuse: false,
            is_last: false,
            is_partial: false,
            explains_field: false,
            is_named: false,
            only_warns: false,
        }
    }

    fn worded(mut self, literal: &str, own: &str) -> Self {
        self.clauses = [literal.to_owned(), own.to_owned()];
        self
    }

    fn chosen_by(mut self, literal: &str, own: &str) -> Self {
        self.options = [literal.to_owned(), own.to_owned()];
        self
    }

    fn at(mut self, history: &History, id: OperationId) -> Self {
        self.line = history.line(id);
        self
    }

    fn against(mut self, outcome: Outcome) -> Self {
        self.against = Some(outcome);
        self
    }

    fn explaining_field(mut self) -> Self {
        self.explains_field = true;
        self
    }

    fn certain_if(mut self, is_certain: bool) -> Self {
        self.is_certain |= is_certain;
        self
    }

    /// Makes this the meaning of `history`, and closes its subject.
    fn adopt(&self, history: &mut History, context: &mut Context) -> Note {
        let is_assumed = context.assumes(&self.subject, self.meaning);
        if self.may_excuse && !is_assumed && context.before_guess.is_none() {
            let refusal = describe(&[self], [Outcome::Fails, Outcome::Passes]);
            context.before_guess = Some(Box::new((history.clone(), context.clone(), refusal)));
        }
        (self.edit)(history);
        history.import_mut().evidence.is_partial |= self.is_partial;
        if context.initial.is_none() {
            context.initial.clone_from(&self.variation.initial);
        }
        context.assumed.push((self.subject.clone(), LITERAL.to_owned()));
        let is_guess = !is_assumed && !context.is_complete;
        let mut note = Note::new("reading", &self.clauses[1]);
        if is_guess {
            note.text += &format!(" (`{}` overrides)", self.options[0]);
            note.is_guess = true;
        }
        // Those of the user are stated again, since the order of readings matters. An initial value states itself.
        if self.variation.initial.is_none() && (is_guess || is_assumed) {
            note.options = format!("--assume {}={}", self.subject, self.meaning);
        }
        note
    }
}

/// Lists the readings of one kind.
type Source = fn(&Survey<'_>) -> Vec<Reading>;

/// The sources whose readings may be certain. Each relies on what those before it have settled.
const SETTLING: [Source; 23] = [
    variants::list_answers,
    errors::list_stated,
    variants::list,
    terms::list_named_finals,
    promises::list_named_conditions,
    list_named_parts,
    answers::list_misses,
    answers::list_echoes,
    values::list_printed_nulls,
    errors::list_messages,
    logs::list_named_positions,
    banks::list_accounts,
    values::list_joined,
    values::list_types,
    values::list_sentinels,
    answers::list_oks,
    answers::list_replies,
    numbering::list_totals,
    ranks::list_tokens,
    priorities::list_named,
    objects::list_collections,
    priorities::list_heaps,
    objects::list_strangers,
];

const OTHERS: [Source; 21] = [
    answers::list_omitted_flags,
    losses::list,
    banks::list_starts,
    ranks::list_sequences,
    numbering::list_counts,
    numbering::list_decrements,
    values::list_deletes,
    errors::list_effects,
    answers::list_flags,
    answers::list_affirmations,
    objects::list_holders,
    list_fields,
    logs::list_limits,
    ranks::list_offsets,
    numbering::list_initial_values,
    values::list_spellings,
    values::list_null_words,
    values::list_absences,
    encodings::list,
    answers::list_missing,
    order::list,
];

/// The sources whose certain readings are no guesses: they follow from the fields that have a role, and the options.
const IMPLIED: [Source; 4] = [
    answers::list_echoes,
    numbering::list_stated_totals,
    objects::list_collections,
    order::list,
];

fn list_fields(survey: &Survey<'_>) -> Vec<Reading> {
    let mut readings = Vec::new();
    for column in &survey.history.import().evidence.columns {
        // A remark for people calls a pass into question only by its words.
        let is_remark = column.is_named(&["note", "remark", "comment"])
            && column
                .cells
                .iter()
                .all(|cell| matches!(cell.tone, Tone::Word | Tone::Label));
        if is_remark && !survey.has_failed() {
            continue;
        }
        // A field that only ever says "ok" is common, and not worth a closer look.
        if column.cells.iter().any(|cell| cell.tone != Tone::Success) {
            readings.extend(list_meanings(&Field::new(survey, column)));
        }
    }
    readings
}

fn list_meanings(field: &Field<'_>) -> Vec<Reading> {
    let mut readings = Vec::from_iter(logs::find_positions(field));
    readings.extend(parts::find(field));
    // A table's name marks no operation as failed.
    if field.column.is_named_as_key && field.bearers.len() == field.history.len() && !readings.is_empty() {
        return readings;
    }
    readings.extend(terms::list(field));
    if readings.iter().any(|reading| reading.is_named) {
        readings.retain(|reading| reading.is_named);
        return readings;
    }
    readings.extend(numbering::find_amounts(field));
    readings.extend(promises::list(field));
    readings.extend(priorities::list(field));
    let is_explained = readings.iter().any(|reading| reading.explains_field);
    // Data, such as the values that writes replaced, do not say that an operation failed.
    let is_data = is_explained
        && field
            .counts
            .keys()
            .all(|value| matches!(value.tone, Tone::Number | Tone::Label | Tone::Word));
    if !is_data || field.survey.has_failed() {
        readings.extend(marks::list(field));
    }
    if !is_explained {
        readings.extend(options::find(field));
    }
    if readings.is_empty() {
        readings.extend(marks::find_unseen(field));
    }
    readings
}

fn list_named_parts(survey: &Survey<'_>) -> Vec<Reading> {
    survey.list_certain(
        &|column| column.is_named_as_key || parts::is_partition(survey, column),
        parts::find,
    )
}

fn list_open(survey: &Survey<'_>, sources: &[Source]) -> Vec<Reading> {
    let mut readings: Vec<Reading> = sources.iter().flat_map(|source| source(survey)).collect();
    readings.retain(|reading| {
        !survey.context.assumes(&reading.subject, LITERAL) && reading.against.is_none_or(|it| survey.may_be(it))
    });
    readings
}

fn find_reading(history: &History, context: &Context, subject: &str, meaning: &str) -> Option<Reading> {
    let shapes = Shapes::of(history);
    // Some readings are listed only against one outcome.
    [None, Some(Outcome::Fails), Some(Outcome::Passes)]
        .into_iter()
        .find_map(|outcome| {
            let survey = Survey::new(history, context, shapes, outcome);
            let mut open = SETTLING
                .iter()
                .chain(&OTHERS)
                .flat_map(|&source| list_open(&survey, &[source]));
            open.find(|reading| reading.subject == subject && reading.meaning == meaning)
        })
}

/// Applies each reading that the user assumes, in the user's order.
fn adopt_assumed(history: &mut History, context: &mut Context, notes: &mut Vec<Note>) {
    for (subject, meaning) in context.assumed.clone() {
        if context.assumes(&subject, LITERAL) {
            continue;
        }
        // A stated model or start closes some readings, but not one that is stated too.
        let unstated = Context {
            model: None,
            initial: None,
            has_stated_start: false,
            ..context.clone()
        };
        let found = find_reading(history, context, &subject, &meaning)
            .or_else(|| find_reading(history, &unstated, &subject, &meaning));
        notes.extend(found.map(|reading| reading.adopt(history, context)));
    }
}

/// Applies the readings that the file leaves no doubt about, and those that the user assumes. Returns a note on each.
pub fn settle(history: &mut History, context: &mut Context) -> Vec<Note> {
    let mut notes = Vec::new();
    context.is_complete |= context.assumes("*", LITERAL);
    // A client's own order is weighed only after a pass, since it changes how times are shown.
    let settling = if context.is_complete { &IMPLIED[..3] } else { &SETTLING };
    if context.is_complete {
        adopt_assumed(history, context, &mut notes);
    }
    let mut shapes = Shapes::of(history);
    let others = if context.assumed.is_empty() || context.is_complete {
        &[][..]
    } else {
        &OTHERS
    };
    for (index, &source) in settling.iter().chain(others).enumerate() {
        loop {
            let open = list_open(&Survey::new(history, context, shapes, None), &[source]);
            let assumed = open.iter().find(|it| context.assumes(&it.subject, it.meaning));
            let certain = open.iter().find(|it| {
                // The user's meaning for a subject goes before the one that the file suggests.
                let is_overruled = context.assumed.iter().any(|own| own.0 == it.subject);
                it.is_certain && index < settling.len() && !is_overruled && !(it.may_excuse && context.is_cautious)
            });
            let Some(reading) = assumed.or(certain) else { break };
            notes.push(reading.adopt(history, context));
            shapes = Shapes::of(history);
        }
    }
    adopt_assumed(history, context, &mut notes);
    for (subject, meaning) in &context.assumed {
        if !context.assumes(subject, LITERAL) {
            let text = format!("`--assume {subject}={meaning}`, since this file has no such reading");
            notes.push(Note::unused(text));
        }
    }
    notes
}

/// What the open readings make of a verdict.
#[derive(Debug)]
#[non_exhaustive]
pub enum Weighed {
    /// It holds under all of them, of which there are so many.
    Stands(usize),
    /// It holds, but only by a convention of the file's format. This says what [`Weighed::Depends`] would.
    Warns(String),
    /// It does not hold. This says where the doubt is, its two meanings, and the options that decide.
    Depends(String),
    /// It overlooked something that the file records. This history has that, and is to be checked instead.
    Replaced(Box<History>, Note),
}

/// Holds `outcome`, that of the settled `history`, against each open reading. `check` returns `None` for a history
/// that fits no model, which rules its reading out.
pub fn weigh(
    history: &History,
    context: &mut Context,
    outcome: Outcome,
    check: &dyn Fn(&History, Variation) -> Option<Outcome>,
) -> Weighed {
    if outcome == Outcome::Passes
        && let Some(before) = context.before_guess.take()
    {
        let (mut plain, mut cautious, refusal) = *before;
        cautious.is_cautious = true;
        settle(&mut plain, &mut cautious);
        if check(&plain, Variation::default()) == Some(Outcome::Fails) {
            return Weighed::Depends(refusal);
        }
    }
    let survey = Survey::new(history, context, Shapes::of(history), Some(outcome));
    let sources = if context.is_complete {
        IMPLIED.to_vec()
    } else {
        [&OTHERS[..], &SETTLING].concat()
    };
    let (warning, mut open): (Vec<Reading>, Vec<Reading>) = list_open(&survey, &sources)
        .into_iter()
        .filter(|reading| reading.is_certain || !context.is_complete)
        .partition(|reading| reading.only_warns);
    drop(survey);
    // What the file means comes before what it may mean, and an exact meaning before an unknown one.
    checker_core::sort::by_key(&mut open, |reading| {
        u64::from(!reading.is_certain) + u64::from(reading.is_partial)
    });
    for (count, trial) in list_trials(&open, outcome).iter().enumerate() {
        if count == READINGS_MAX {
            let [clause, option] = [&trial[0].clauses[0], &trial[0].options[0]];
            return Weighed::Depends(format!(
                "the file has more than {READINGS_MAX} readings; rule some out, as with `{option}` if {clause}"
            ));
        }
        if outcome == Outcome::Passes && trial[0].is_partial {
            return Weighed::Depends(describe(trial, [outcome, Outcome::Undecided]));
        }
        let mut other = history.clone();
        let mut variation = Variation::default();
        for reading in trial {
            (reading.edit)(&mut other);
            variation.initial = variation.initial.or_else(|| reading.variation.initial.clone());
            variation.lacks_real_time |= reading.variation.lacks_real_time;
        }
        // Even if both fail, the other doubts are to be weighed in the history that the file means.
        // An initial value would close the other doubts about the start, so it is adopted only if it passes.
        let is_stated = outcome == Outcome::Fails
            && variation.initial.is_none()
            && matches!(trial[..], [reading] if reading.is_certain);
        // What a partial reading leaves may fit no model, which does not rule that reading out.
        let unchecked = matches!(trial[..], [reading] if reading.is_partial).then_some(Outcome::Undecided);
        match (
            check(&other, variation)
                .or(unchecked)
                .filter(|found| *found != outcome || is_stated),
            &trial[..],
        ) {
            (None, _) => {}
            (Some(_), [reading]) if reading.is_certain => {
                other.clone_from(history);
                let note = reading.adopt(&mut other, context);
                return Weighed::Replaced(Box::new(other), note);
            }
            (Some(found), _) => return Weighed::Depends(describe(trial, [outcome, found])),
        }
    }
    // These come last and apart, so that they neither hide a refusal nor count towards `READINGS_MAX`.
    for reading in &warning {
        let mut other = history.clone();
        (reading.edit)(&mut other);
        if let Some(found) = check(&other, reading.variation.clone()).filter(|found| *found != outcome) {
            return Weighed::Warns(describe(&[reading], [outcome, found]));
        }
    }
    Weighed::Stands(open.len() + warning.len())
}

/// Lists the readings to check, alone and then in combinations, each in the order of its edits.
fn list_trials(open: &[Reading], outcome: Outcome) -> Vec<Vec<&Reading>> {
    let mut trials: Vec<Vec<&Reading>> = open.iter().map(|reading| vec![reading]).collect();
    if outcome != Outcome::Fails {
        return trials;
    }
    // Each of several doubts may explain a part of a failure.
    let (last, mut together): (Vec<&Reading>, Vec<&Reading>) = open.iter().partition(|reading| reading.is_last);
    together.dedup_by_key(|reading| &reading.subject);
    // With the wrong keys, no other reading can explain anything.
    if let Some(key) = together.iter().copied().find(|reading| reading.meaning == "key") {
        let others = last.into_iter().filter(|reading| reading.subject != key.subject);
        trials.extend(others.map(|reading| vec![key, reading]));
    }
    if together.len() > 1 {
        trials.push(together);
    }
    trials
}

fn describe(readings: &[&Reading], outcomes: [Outcome; 2]) -> String {
    let [literal, other] = [0, 1].map(|side| {
        let clauses: Vec<&str> = readings.iter().map(|reading| &*reading.clauses[side]).collect();
        let verb = match outcomes[side] {
            _ if side == 1 && readings.iter().any(|reading| reading.is_partial) => "cannot be judged",
            Outcome::Passes => "passes",
            Outcome::Fails => "fails",
            Outcome::Undecided => "cannot be decided within the limits",
        };
        format!("{verb} if {}", clauses.join(" and "))
    });
    let [first, second] = [0, 1].map(|side| {
        let option = |reading: &&Reading| {
            if side == 1 && readings.len() > 1 && reading.meaning == "key" {
                // `--field key=` can name only one part.
                format!("--assume {}=key", reading.subject)
            } else {
                reading.options[side].clone()
            }
        };
        let options: Vec<String> = readings.iter().map(option).collect();
        options.join(" ")
    });
    let place = readings[0]
        .line
        .map_or_else(String::new, |line| format!("at line {line}: "));
    format!("{place}the history {literal}, but {other}; give `{first}` for the first, or `{second}` for the second")
}
