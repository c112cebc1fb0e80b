//! Builds the history of one import: interns its values, keeps it within its memory, and ends it with its notes.

pub(super) mod clients;
pub(super) mod times;
pub(super) mod unknown;

use super::doubts;
use super::edn::Form;
use super::error::{HistoryError, Place};
use super::evidence::Sign;
use super::options::{ReadOptions, TimeUnit};
use super::records::naming::Naming;
use super::records::problem::Problem;
use super::records::record::Record;
use super::records::role::{Dialect, Role};
use super::rules::Meaning;
use super::text::name::shorten;
use crate::import::Note;
use crate::op::{Op, OpInfo, Output};
use crate::operation::OperationId;
use crate::value::{Atom, LIST_DEPTH_MAX, Value};
use crate::{History, sort};
use clients::Clients;
use times::{Scale, Times};
use unknown::{Unknown, Usage};

/// The maximum number of distinct ignored field names to count one by one.
const PASSED_NAMES_MAX: usize = 16;

pub(crate) struct Builder<'o> {
    pub(crate) history: History,
    pub(crate) options: &'o ReadOptions,
    pub(crate) naming: Naming<'o>,
    pub(crate) clients: Clients,
    pub(crate) times: Times,
    pub(crate) unknown: Unknown,
    dialect: Dialect,
    /// The line of the first marker, and their number.
    markers: Option<(u64, usize)>,
}

impl<'o> Builder<'o> {
    pub(crate) fn new(dialect: Dialect, options: &'o ReadOptions) -> Self {
        Builder {
            history: History::new(),
            options,
            naming: Naming::new(Some(dialect), options),
            clients: Clients::default(),
            times: Times::default(),
            unknown: Unknown::new(dialect),
            dialect,
            markers: None,
        }
    }

    /// Converts a form to a value. Types that values do not support (floats, booleans, characters) compare by their
    /// text. Sets and maps are sorted, so their order in the file does not matter.
    #[inline]
    pub(crate) fn intern(&mut self, form: &Form<'_>) -> Result<Atom, Problem> {
        match form {
            Form::Nil => Ok(Atom::Null),
            Form::Integer(integer) => Ok(Atom::Integer(*integer)),
            _ => self.intern_nested(form, 0),
        }
    }

    fn intern_nested(&mut self, form: &Form<'_>, depth: usize) -> Result<Atom, Problem> {
        // A map, such as a bank's balances, becomes a list of pairs. What an operation's record holds must be readable
        // again once it is written so.
        let is_of_operation = self.dialect == Dialect::Operations;
        let levels = 1 + usize::from(is_of_operation && matches!(form, Form::Map(_)));
        let mut items = Vec::new();
        match form {
            Form::Nil => return Ok(Atom::Null),
            Form::Integer(integer) => return Ok(Atom::Integer(*integer)),
            Form::Text(text) => return self.intern_value(Value::Text(text)),
            Form::Keyword(keyword) => return self.intern_value(Value::Text(keyword)),
            Form::Boolean(value) => return self.intern_value(Value::Other(if *value { "true" } else { "false" })),
            Form::Other(token) if token == "..." => {
                return Err(Problem::whole(
                    "`...` stands for items that were not printed; print the history without `*print-length*`",
                ));
            }
            Form::Other(token) => return self.intern_value(Value::Other(token)),
            _ if depth + levels > LIST_DEPTH_MAX => {
                return Err(Problem::whole(format!(
                    "a value is nested deeper than {LIST_DEPTH_MAX} lists"
                )));
            }
            Form::Sequence(forms) | Form::Set(forms) => {
                items.reserve_exact(forms.len());
                for (item, form) in forms.iter().enumerate() {
                    items.push(
                        self.intern_nested(form, depth + 1)
                            .map_err(|problem| problem.inside(item))?,
                    );
                }
            }
            Form::Map(entries) => {
                for (name, value) in entries {
                    let name = match spelled_integer(name).filter(|_| is_of_operation) {
                        Some(integer) => Atom::Integer(integer),
                        None => self.intern_nested(name, depth + levels)?,
                    };
                    let value = self.intern_nested(value, depth + levels)?;
                    items.push(self.intern_list(&[name, value])?);
                }
            }
        }
        if !matches!(form, Form::Sequence(_)) {
            self.sort(&mut items);
        }
        self.intern_list(&items)
    }

    /// Like [`intern`](Self::intern), for the name of something that may also be a name in a JSON object. These are
    /// strings, so one that spells an integer is that integer.
    pub(crate) fn intern_name(&mut self, form: &Form<'_>) -> Result<Atom, Problem> {
        spelled_integer(form).map_or_else(|| self.intern(form), |integer| Ok(Atom::Integer(integer)))
    }

    #[inline]
    pub(crate) fn intern_value(&mut self, value: Value<'_>) -> Result<Atom, Problem> {
        self.history.values.intern(value).ok_or_else(full)
    }

    pub(crate) fn intern_list(&mut self, items: &[Atom]) -> Result<Atom, Problem> {
        self.history.values.intern_list(items).ok_or_else(full)
    }

    /// Sorts `items` by their values.
    pub(crate) fn sort(&self, items: &mut [Atom]) {
        if items.iter().all(|item| matches!(item, Atom::Integer(_))) {
            return items.sort_unstable();
        }
        sort::by(items, &|&one, &other| {
            self.history.value(one).cmp(&self.history.value(other))
        });
    }

    #[inline]
    pub(crate) fn invoke(&mut self, client: u32, call: u64, op: Op<Atom>) -> Result<OperationId, Problem> {
        self.history.push(client, call, op).ok_or_else(full)
    }

    #[inline]
    pub(crate) fn complete(&mut self, id: OperationId, time: u64, output: Output<Atom>) {
        self.history.end(id, time, output);
    }

    /// Accounts for the fields of a client's record that have no role.
    #[inline]
    pub(crate) fn watch(&mut self, record: &Record<'_>, usage: Usage) -> Result<(), Problem> {
        self.unknown.watch(record, usage, self.options)
    }

    /// Keeps the value of a known field that the operation `id` has no use for.
    pub(crate) fn keep(&mut self, name: &str, value: &Form<'_>, id: OperationId) -> Result<(), Problem> {
        self.unknown.keep(name, value, id, true, self.options)
    }

    pub(crate) fn sign(&mut self, id: OperationId, sign: Sign) {
        self.history.import.evidence.signs.push((id, sign));
    }

    /// Keeps the words that `record`, which is of the operation `id`, has for null.
    #[inline]
    pub(crate) fn keep_null_words(&mut self, record: &Record<'_>, id: OperationId) -> Result<(), Problem> {
        for &(role, word) in &record.null_words {
            let word = self.intern_value(Value::Text(word))?;
            let operation = self.history.operation(id);
            let arguments = operation.op.info().arguments;
            let found_null = operation.output == Some(Output::Value(Atom::Null));
            let fillers = &mut self.history.import.evidence.fillers;
            match role {
                _ if fillers.contains(&word) => {}
                _ if role == Role::Key || arguments.contains(&Dialect::Operations.name(role)) => {
                    self.sign(id, Sign::NullWord(role, word));
                }
                Role::Output if found_null => self.sign(id, Sign::NullWord(role, word)),
                Role::Value if found_null && record.field(Role::Output).is_none() => {
                    self.sign(id, Sign::NullWord(Role::Output, word));
                }
                _ => fillers.push(word),
            }
        }
        Ok(())
    }

    /// Returns the answer that the rules give the operation of `record`, and notes a rule that cannot give it one.
    #[inline]
    pub(crate) fn find_stated_answer(&mut self, record: &Record<'_>, info: &OpInfo) -> Option<Output<Atom>> {
        let answer = record.stated.answer(info);
        for meaning in [Meaning::Absent, Meaning::Refused] {
            if record.stated.has(meaning) && answer.is_none() {
                self.note(Note::unused(format!(
                    "`{}` for `{}`, which has no such answer",
                    meaning.option(),
                    info.name
                )));
            }
        }
        answer
    }

    /// Counts a record that only marks a moment of the test.
    pub(crate) fn count_marker(&mut self, record: &Record<'_>) {
        self.markers.get_or_insert((record.place.line, 0)).1 += 1;
    }

    /// Counts a field that was not read.
    pub(crate) fn count_passed(&mut self, name: &str) {
        let import = &mut self.history.import;
        import.passed_fields += 1;
        if let Some(count) = import.passed_names.get_mut(name) {
            *count += 1;
        } else if import.passed_names.len() < PASSED_NAMES_MAX {
            *import.passed_names.entry(shorten(name)).or_default() += 1;
        }
    }

    /// Counts a field that was not read, and names it in the notes.
    pub(crate) fn count_unknown(&mut self, name: &str) -> Result<(), Problem> {
        self.count_passed(name);
        self.unknown.add(name)
    }

    /// Returns the error for a problem with `record`, or for its likelier cause: a field under another name.
    pub(crate) fn explain(&self, problem: Problem, record: &Record<'_>) -> HistoryError {
        let stand_in = self.unknown.find_stand_in(self.options, false);
        stand_in.unwrap_or_else(|| record.locate(problem, &self.naming))
    }

    /// Fails if the history, with the `beside` bytes that its importer holds, has outgrown the limit at `place`.
    #[inline]
    pub(crate) fn limit(&self, beside: usize, place: Place) -> Result<(), HistoryError> {
        if self.options.bytes_max < u64::MAX
            && self.history.bytes() + (self.clients.bytes() + self.unknown.bytes() + beside) as u64
                > self.options.bytes_max
        {
            return Err(HistoryError::Memory { place });
        }
        Ok(())
    }

    /// Adds a note, unless it is there already.
    pub(crate) fn note(&mut self, note: Note) {
        let notes = &mut self.history.import.notes;
        if !notes.contains(&note) {
            notes.push(note);
        }
    }

    /// Once all records are read, hands over the fields without a role, and fails if one may stand for a
    /// role that is missing.
    pub(crate) fn settle_unknown(&mut self) -> Result<(), HistoryError> {
        self.history.import.evidence.columns = self.unknown.take_columns();
        self.unknown.find_stand_in(self.options, true).map_or(Ok(()), Err)
    }

    /// Chooses the scale of the times that were read. `unit` is the format's own, if it has one.
    pub(crate) fn settle_times(&mut self, unit: Option<TimeUnit>) -> Result<Scale, HistoryError> {
        let (scale, note) = self
            .times
            .settle(self.options.unit.or(unit), &self.history.import.line_names)?;
        let import = &mut self.history.import;
        import.notes.extend(note);
        import.ticks_per_unit = (!scale.has_dates).then_some(scale.ticks);
        import.known_clock = scale.known;
        Ok(scale)
    }

    /// Returns the history. `place_of` finds the record in a line.
    pub(crate) fn finish(mut self, place_of: &dyn Fn(u64) -> Option<Place>) -> Result<History, HistoryError> {
        if !self.options.weighs_readings {
            doubts::judge(&self.history, self.unknown.has_key_field)
                .map_err(|(line, what)| place_of(line).unwrap_or(Place::START).refuse(what))?;
        }
        if let Some((line, count)) = self.markers {
            let line = self.history.import.line_names.name(line);
            self.note(Note::new(
                "skipped",
                format!("records with neither a client nor an operation: {count}, the first in {line}"),
            ));
        }
        self.history.import.client_names = self.clients.names();
        self.history.import.notes.extend(self.unknown.note(self.options));
        Ok(self.history)
    }
}

fn spelled_integer(name: &Form<'_>) -> Option<i64> {
    let Form::Text(name) = name else { return None };
    name.parse().ok().filter(|integer: &i64| integer.to_string() == *name)
}

fn full() -> Problem {
    Problem::whole("a history holds at most 2^32 - 2 operations, 4 GiB of distinct text and 2^32 items of lists")
}
