//! The readings of a file that can mean more than one thing.
//!
//! An importer does not choose among meanings. It makes the most literal history, and keeps the rest as `evidence`.
//! Each other meaning is a `Reading`: a change of that history, with words for both sides.
//!
//! 1. [`settle`] applies the readings that the file itself or the user decides.
//! 2. The caller checks the history.
//! 3. [`weigh`] has it check each reading that is still open. The verdict stands only if all agree.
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
//! `sources` puts them in order for `settling` and `weighing`, and `table` describes each for the user.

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
mod settling;
mod sources;
mod survey;
mod switches;
mod table;
mod terms;
mod values;
mod variants;
mod weighing;

use checker_core::internal::formats::{Column, Sign};

use checker_core::history::{History, Note, OperationId, OwnedValue};

pub use settling::settle;
pub(crate) use table::READINGS;
pub use weighing::{READINGS_MAX, Weighed, weigh};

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
    /// Whether the user has said what a read of nil means.
    pub has_stated_nil_reads: bool,
    /// Whether the user has said all that the file means, so that no reading is adopted unasked.
    pub is_complete: bool,
    /// The history before the first guess that may hide a violation, and the refusal for the case that it does.
    before_guess: Option<Box<(History, Context, Doubt)>>,
    /// Whether such guesses are left open.
    is_cautious: bool,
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

/// Why a verdict does not stand.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Doubt {
    /// Where the doubt is, and its meanings.
    pub what: String,
    /// The options that choose each meaning.
    pub choices: Vec<String>,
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
            let refusal = describe(history, &[self], [Outcome::Fails, Outcome::Passes]);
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

fn describe(history: &History, readings: &[&Reading], outcomes: [Outcome; 2]) -> Doubt {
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
    let place = readings[0].line.map_or_else(String::new, |line| {
        format!("at {}: ", history.import().line_names.name(line))
    });
    Doubt {
        what: format!(
            "{place}the history {literal}, but {other}; give `{first}` for the first, or `{second}` for the second"
        ),
        choices: vec![first, second],
    }
}
