//! Keeps the fields that have no role, as columns for the readings to judge.
//!
//! One case cannot wait for those: a field that is one of ours under another name, without which there is no history to
//! read. It is there where ours is missing, never beside it, and its values would fit.

use super::times::Moment;
use crate::formats::edn::Form;
use crate::formats::error::{HistoryError, Place};
use crate::formats::evidence::{Cell, Column};
use crate::formats::options::ReadOptions;
use crate::formats::records::problem::Problem;
use crate::formats::records::record::Record;
use crate::formats::records::role::{Dialect, Role};
use crate::formats::rules::Meaning;
use crate::formats::text::form::word;
use crate::formats::text::name::{is_same_name, shorten};
use crate::formats::text::tone::{Tone, is_address, is_circumstance, is_outcome};
use crate::formats::words;
use crate::import::Note;
use crate::operation::OperationId;

/// The most names that are watched. A file with more is refused.
const NAMES_MAX: usize = 256;

/// So many values show whether a field names machines.
const ADDRESSES_MAX: usize = 64;

/// What a record stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Invocation,
    Completion,
    Whole,
}

/// What an importer needed of a record, and what it found.
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    client: u32,
    step: Step,
    /// The operation that the record begins or acknowledges.
    pub(crate) id: Option<OperationId>,
    /// Whether its value is an amount, which no text can stand for.
    pub(crate) is_step: bool,
    /// A bit for each role that would matter and is missing, and for each that rules out a stand-in.
    lacks: u16,
    has: u16,
}

impl Usage {
    pub(crate) fn new(client: u32, step: Step) -> Self {
        Usage {
            client,
            step,
            id: None,
            is_step: false,
            lacks: 0,
            has: 0,
        }
    }

    /// Notes that the record lacks `role`, or else that no other field of it can stand for that.
    pub(crate) fn set(&mut self, role: Role, is_lacking: bool) {
        *(if is_lacking { &mut self.lacks } else { &mut self.has }) |= 1 << role as u16;
    }

    pub(crate) fn lack_nothing(&mut self) {
        self.lacks = 0;
    }

    fn lacks(self, role: Role) -> bool {
        self.lacks & (1 << role as u16) != 0
    }
}

/// The roles that a record may lack or have null in, in the order in which a stand-in is looked for.
const OPTIONAL: [Role; 8] = [
    Role::Value,
    Role::From,
    Role::To,
    Role::Return,
    Role::Output,
    Role::Client,
    Role::Key,
    Role::Time,
];

/// One field without a role.
struct Watched {
    column: Column,
    /// What its name says.
    tone: Tone,
    is_irrelevant: bool,
    /// Whether each of its first values names a machine.
    has_addresses: bool,
    /// Whether the note on unknown fields names it.
    is_noted: bool,
    /// For each of [`OPTIONAL`], the first record that lacks the role and has a fitting value here.
    stands_in: [Option<Place>; OPTIONAL.len()],
    /// The roles that it was seen beside.
    beside: u16,
    /// The operations for which it is an error with an empty message.
    blanks: Vec<OperationId>,
    as_time: TimeSigns,
}

/// Returns whether `value` is a status or a detail of an error, and so only says why `record` has no answer.
fn explains_no_answer(column: &Column, value: &Form<'_>, record: &Record<'_>) -> bool {
    let is_status = matches!(value, Form::Integer(code @ 200..) if Tone::of_status(*code).is_some());
    let has_error = record.fields.others.iter().any(|other| {
        is_outcome(&other.name) && Tone::of_field(Tone::of_text(&other.name), &other.value).0.is_adverse()
    });
    (has_error || is_status && column.is_named_as_outcome || matches!(record.flag(Role::Ok), Ok(Some(false))))
        && Role::Output.rank_name(&column.name).is_none()
}

/// Whether a field behaves as a time, and would then change the order.
#[derive(Default)]
struct TimeSigns {
    previous: Option<(u32, Moment)>,
    is_ruled_out: bool,
    grows_in_operation: bool,
    runs_backwards: bool,
}

impl TimeSigns {
    fn watch(&mut self, value: &Form<'_>, usage: Usage) {
        let Some(time) = Moment::parse(value) else {
            self.is_ruled_out = true;
            return;
        };
        if let Some((client, previous)) = self.previous.replace((usage.client, time)) {
            let is_own = client == usage.client;
            self.is_ruled_out |= is_own && time < previous;
            self.grows_in_operation |= is_own && time > previous && usage.step == Step::Completion;
            self.runs_backwards |= time < previous;
        }
    }
}

/// The fields without a role in one file.
pub(crate) struct Unknown {
    dialect: Dialect,
    fields: Vec<Watched>,
    /// The number of values that were watched.
    watched: usize,
    /// The number of operations that returned with null for an error.
    null_errors: usize,
    /// Whether any record had a key other than null, and whether any had a time of its own.
    pub(crate) has_keys: bool,
    pub(crate) has_times: bool,
    /// Whether any operation had a field for its key.
    pub(crate) has_key_field: bool,
}

impl Unknown {
    pub(super) fn new(dialect: Dialect) -> Self {
        Unknown {
            dialect,
            fields: Vec::new(),

            watched: 0,
            null_errors: 0,
            has_keys: false,
            has_times: false,
            has_key_field: false,
        }
    }

    /// Watches the other fields of a client's record.
    pub(super) fn watch(&mut self, record: &Record<'_>, usage: Usage, options: &ReadOptions) -> Result<(), Problem> {
        for other in &record.fields.others {
            let (name, value) = (&*other.name, &other.value);
            self.null_errors += usize::from(
                *value == Form::Nil && words::ERROR_MESSAGES.contains(name) && record.given(Role::Return).is_some(),
            );
            // Where the options say all, a file may have any number of other fields.
            let has_room = !options.is_complete || self.fields.len() < NAMES_MAX / 2 || self.position(name).is_some();
            if *value == Form::Nil || options.ignores_field(name) || !has_room {
                continue;
            }
            let place = self.find(name, true)?;
            // The user has said what this field means. Only an error that no rule covers is still open.
            let is_settled = is_described(name, options)
                && (!record.stated.is_empty() || !Tone::of_field(self.fields[place].tone, value).0.is_adverse());
            if self.fields[place].is_irrelevant || is_settled {
                continue;
            }
            if let Some(id) = usage.id {
                self.keep(name, value, id, usage.step == Step::Completion, options)?;
            }
            let field = &mut self.fields[place];
            field.blanks.extend(
                usage
                    .id
                    .filter(|_| word(value) == Some("") && words::ERROR_MESSAGES.contains(name)),
            );
            field.beside |= usage.has;
            for (first, role) in field.stands_in.iter_mut().zip(OPTIONAL) {
                if first.is_none()
                    && usage.lacks(role)
                    && fits(role, value, record)
                    && !(usage.is_step && role == Role::Value && Tone::of_value(value).0 != Tone::Number)
                    && Tone::of_field(field.tone, value).0 < Tone::Success
                    && !((role == Role::Output || role == Role::Value && usage.step == Step::Completion)
                        && explains_no_answer(&field.column, value, record))
                {
                    *first = Some(record.place);
                }
            }
            if usage.lacks(Role::Time) && !field.as_time.is_ruled_out {
                field.as_time.watch(value, usage);
            }
        }
        Ok(())
    }

    /// Adds `value` to the column `name`. Each field of an object gets a column of its own.
    pub(crate) fn keep(
        &mut self,
        name: &str,
        value: &Form<'_>,
        id: OperationId,
        is_late: bool,
        options: &ReadOptions,
    ) -> Result<(), Problem> {
        let place = self.find(name, false)?;
        if let Form::Map(entries) = value
            && self.fields[place].tone != Tone::Failure
        {
            for (inner, value) in entries {
                let name = format!("{name}.{}", word(inner).unwrap_or_default());
                // An object may have data for names, and then any number of them.
                let has_room = self.fields.len() < NAMES_MAX / 2 || self.position(&name).is_some();
                if has_room && !options.ignores_field(&name) {
                    self.keep(&name, value, id, is_late, options)?;
                }
            }
            return Ok(());
        }
        let field = &mut self.fields[place];
        let (tone, number) = match value {
            // Go writes any `error` as `{}`.
            Form::Map(entries) if entries.is_empty() => (Tone::Failure, 0),
            // As an outcome, this is Jepsen's word and not the level of a log.
            _ if field.column.is_named_as_outcome && word(value) == Some("info") => (Tone::Timeout, 1),
            _ => Tone::of_field(field.tone, value),
        };
        if tone != Tone::Absent {
            if field.has_addresses && field.column.cells.len() < ADDRESSES_MAX {
                field.has_addresses = word(value).is_some_and(is_address);
            }
            field.column.cells.push(Cell {
                id,
                tone,
                number,
                is_late,
            });
            field.column.keep_spelling(number, value);
            self.watched += 1;
        }
        Ok(())
    }

    /// Returns a bound on the memory that grows with the file.
    pub(super) fn bytes(&self) -> usize {
        size_of::<Cell>() * (self.watched + self.fields.iter().map(|field| field.blanks.len()).sum::<usize>())
    }

    pub(super) fn take_columns(&mut self) -> Vec<Column> {
        for field in &mut self.fields {
            let column = &mut field.column;
            // Where success is null, "" may be an error without a message, as Python's timeouts are. It may also be
            // another client's success, so the field no longer states errors, and is read both ways.
            if (1..=self.null_errors).contains(&field.blanks.len()) {
                field.has_addresses = false;
                column.is_named_as_outcome = false;
                column.cells.extend(field.blanks.drain(..).map(|id| Cell {
                    id,
                    tone: Tone::Timeout,
                    number: 0,
                    is_late: false,
                }));
                crate::sort::by_key(&mut column.cells, |cell| cell.id.index() as u64);
            }
            column.is_circumstance |= field.has_addresses && !column.cells.is_empty() && !column.is_named_as_key;
        }
        let columns = self
            .fields
            .iter_mut()
            .map(|field| &mut field.column)
            .filter(|column| !column.cells.is_empty());
        columns
            .map(|column| Column {
                cells: std::mem::take(&mut column.cells),
                ..column.clone()
            })
            .collect()
    }

    /// Notes a field that an importer has found to be harmless but does not know.
    pub(super) fn add(&mut self, name: &str) -> Result<(), Problem> {
        self.find(name, true).map(drop)
    }

    fn position(&self, name: &str) -> Option<usize> {
        self.fields.iter().position(|field| field.column.name == name)
    }

    /// Returns the index of the field `name`, which is added if it is new.
    fn find(&mut self, name: &str, is_noted: bool) -> Result<usize, Problem> {
        if let Some(place) = self.position(name).or_else(|| self.position(&shorten(name))) {
            return Ok(place);
        }
        if self.fields.len() == NAMES_MAX {
            return Err(Problem::whole(format!(
                "the file has more than {NAMES_MAX} different fields that are not known; put them into one object"
            )));
        }
        let has_events = self.dialect == Dialect::Events;
        // A data frame writes the number of each row under no name.
        let is_irrelevant = name.is_empty() || has_events && words::JEPSEN_REMARKS.contains(name);
        let own_name = name.rsplit('.').next().unwrap_or(name);
        self.fields.push(Watched {
            column: Column {
                name: shorten(name),
                is_circumstance: is_circumstance(own_name),
                is_named_as_key: Role::Key.rank_name(own_name).is_some(),

                is_named_as_outcome: is_outcome(own_name),
                cells: Vec::new(),
                spellings: Vec::new(),
            },
            tone: Tone::of_text(own_name),
            is_irrelevant,
            is_noted: is_noted && !is_irrelevant && !(has_events && words::JEPSEN_ERRORS.contains(name)),
            stands_in: [None; OPTIONAL.len()],
            beside: 0,
            blanks: Vec::new(),
            has_addresses: true,
            as_time: TimeSigns::default(),
        });
        Ok(self.fields.len() - 1)
    }

    /// Returns the refusal for a field that may be one of ours under another name, going by the records so far.
    /// What only the whole file shows, a key or a time, counts if `is_at_end`.
    pub(super) fn find_stand_in(&self, options: &ReadOptions, is_at_end: bool) -> Option<HistoryError> {
        let roles = OPTIONAL.into_iter().enumerate();
        let roles = roles.filter(|(_, role)| is_at_end || !matches!(role, Role::Key | Role::Time));
        let found = roles.flat_map(|(index, role)| {
            let fields = self
                .fields
                .iter()
                .filter(move |field| self.may_stand_for(field, role, options));
            fields.filter_map(move |field| Some((role, field, field.stands_in[index]?)))
        });
        let (role, field, place) =
            found.min_by_key(|(role, field, _)| !role.is_suggested_by(&field.column.name, self.dialect))?;
        let (ours, theirs) = (self.dialect.name(role), &field.column.name);
        let naming = format!("--field {ours}={theirs}");
        let ignoring = format!("--ignore-field {theirs}");
        let error = place.refuse(format!(
            "there is no `{ours}` here, but an unknown field `{theirs}`, which may stand for it and would change the \
             verdict; give `{naming}` if it does, or `{ignoring}` if not"
        ));
        Some(error.offering(naming).offering(ignoring))
    }

    fn may_stand_for(&self, field: &Watched, role: Role, options: &ReadOptions) -> bool {
        let is_suggested = role.is_suggested_by(&field.column.name, self.dialect);
        let is_apart = field.beside & (1 << role as u16) == 0;
        let time = &field.as_time;
        let is_circumstance = field.column.is_circumstance;
        match role {
            // Any other role is missed with an error of its own, but a missing return only makes the outcome unknown.
            _ if options.is_complete => role == Role::Return && is_apart && is_suggested,
            // In a file without keys, that is a reading.
            Role::Key => self.has_keys && is_apart && !is_circumstance,
            Role::Return => {
                is_apart
                    && (is_suggested
                        || !is_circumstance && !field.column.is_named_as_outcome && field.tone < Tone::Success)
            }
            Role::Time if self.has_times => is_apart,
            Role::Time => {
                let matters = time.runs_backwards && options.needs_real_time || options.needs_durations;
                let behaves = !time.is_ruled_out && time.grows_in_operation;
                is_apart && (is_suggested && (matters || time.is_ruled_out) || behaves && matters)
            }

            _ => is_apart && !is_circumstance || is_suggested,
        }
    }

    /// Returns the note that names the fields that were neither read nor known to be irrelevant.
    pub(super) fn note(&self, options: &ReadOptions) -> Option<Note> {
        const SHOWN_MAX: usize = 16;
        let fields = self.fields.iter().filter(|field| {
            field.is_noted
                && !options.ignores_field(&field.column.name)
                && !is_described(&field.column.name, options)
                && options
                    .fields
                    .iter()
                    .all(|(_, theirs)| !options.hits(theirs, &field.column.name))
        });
        let mut names: Vec<String> = fields.map(|field| format!("`{}`", field.column.name)).collect();
        if names.len() > SHOWN_MAX {
            let more = names.drain(SHOWN_MAX..).count();
            names.push(format!("and {more} more"));
        }
        (!names.is_empty()).then(|| Note::new("unknown fields", format!("{}; not read", names.join(", "))))
    }
}

/// Returns whether a rule on outcomes tests the field `name`, or a `--field` joins it to another.
fn is_described(name: &str, options: &ReadOptions) -> bool {
    let rules = options.rules.iter().filter(|rule| rule.meaning != Meaning::Skip);
    let joined = options.fields.iter().filter(|(_, theirs)| theirs.contains('+'));
    rules
        .flat_map(|rule| rule.condition.paths())
        .chain(joined.flat_map(|(_, theirs)| theirs.split('+')))
        .any(|path| is_same_name(path, name))
}

fn has_accesses(value: &Form<'_>) -> bool {
    matches!(value, Form::Sequence(items) if items.iter().all(|item| matches!(item, Form::Sequence(_))))
}

/// Returns whether `value` could be the `role` that `record` lacks.
fn fits(role: Role, value: &Form<'_>, record: &Record<'_>) -> bool {
    let is_flag = matches!(value, Form::Boolean(_));
    match role {
        Role::Return => Moment::parse(value) >= record.given(Role::Call).and_then(Moment::parse),
        Role::Time => !is_flag,
        Role::Output if is_flag => false,
        // Only a collection can hold the results of a transaction.
        Role::Output if record.given(Role::Value).is_some_and(has_accesses) => {
            matches!(value, Form::Sequence(_) | Form::Map(_))
                || word(value).is_some_and(|text| text.contains(['[', '{']))
        }
        // Beside a null that is written out, a flag rather says why it is null.
        _ => {
            !is_flag && !matches!(value, Form::Integer(404))
                || record.field(Role::Value).is_none() && record.field(Role::Output).is_none()
        }
    }
}
