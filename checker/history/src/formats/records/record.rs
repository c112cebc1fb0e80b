//! One record of a file, with its fields sorted by their meaning, and the places of errors inside it.

use std::borrow::Cow;

use super::naming::Naming;
use super::problem::Problem;
use super::role::{Dialect, Role};
use crate::formats::edn::{Form, Reader};
use crate::formats::error::{HistoryError, Place};
use crate::formats::rules::Meanings;
use crate::formats::text::form::{number, spell, word};
use crate::formats::text::grammar::parse_flag;
use crate::formats::text::json;
use crate::formats::text::name::{is_same_name, path_below, shorten};
use crate::formats::text::tone::Tone;

/// How a record is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Spelling {
    Json,
    Edn,
    /// `[process type function value]`.
    EdnVector,
    /// The same without brackets.
    Log {
        /// Whether, as in old logs, a failed compare-and-set means a mismatch and a read of `nil` means no value.
        is_exact: bool,
    },
    Table,
}

/// The fields of an event that has no names for them.
const IN_ORDER: [(&str, Role); 4] = [
    ("process", Role::Client),
    ("type", Role::Type),
    ("f", Role::Op),
    ("value", Role::Value),
];

#[derive(Clone)]
pub struct Record<'t> {
    pub fields: Fields<'t>,
    /// The record as written; empty for a row of a table.
    pub text: &'t str,
    pub place: Place,
    pub(crate) spelling: Spelling,
    pub(crate) is_in_array: bool,
    /// The cells of a table that were read as null but have text, or quotes.
    pub(crate) null_words: Vec<(Role, &'t str)>,
    /// What the user's rules say of it.
    pub stated: Meanings,
    /// The index of its file among those of the history.
    pub(crate) file: usize,
}

#[derive(Clone, Default)]
pub struct Fields<'t> {
    by_role: [Option<Form<'t>>; Role::COUNT],
    /// A bit for each role whose value came from a field that the user named.
    renamed: u16,
    /// The fields without a role.
    pub others: Vec<OtherField<'t>>,
}

#[derive(Clone)]
pub struct OtherField<'t> {
    pub name: Cow<'t, str>,
    pub value: Form<'t>,
}

impl<'t> Record<'t> {
    #[inline]
    pub(crate) fn new(text: &'t str, place: Place, spelling: Spelling) -> Self {
        Record {
            fields: Fields::default(),
            text,
            place,
            spelling,
            is_in_array: false,
            null_words: Vec::new(),
            stated: Meanings::default(),
            file: 0,
        }
    }

    /// Returns the fields and the place, without the text that they were read from.
    pub fn into_owned(self) -> Record<'static> {
        let mut record = Record::new("", self.place, self.spelling);
        record.stated = self.stated;
        record.fields.by_role = self.fields.by_role.map(|form| form.map(Form::into_owned));
        for OtherField { name, value } in self.fields.others {
            record.fields.others.push(OtherField {
                name: name.into_owned().into(),
                value: value.into_owned(),
            });
        }
        record
    }

    /// Returns the field that has `role`, which may be null.
    #[inline]
    pub fn field(&self, role: Role) -> Option<&Form<'t>> {
        self.fields.by_role[role as usize].as_ref()
    }

    /// Returns the field that has `role`, unless it is null.
    #[inline]
    pub fn given(&self, role: Role) -> Option<&Form<'t>> {
        self.field(role).filter(|form| !matches!(form, Form::Nil))
    }

    /// Returns the field that has `role` as a yes or no, unless it is null or empty.
    #[inline]
    pub(crate) fn flag(&self, role: Role) -> Result<Option<bool>, Problem> {
        let Some(form) = self.given(role).filter(|form| word(form) != Some("")) else {
            return Ok(None);
        };
        let name = Dialect::Operations.name(role).trim_end_matches('?');
        let flag = parse_flag(form).or_else(|| match Tone::of_value(form).0 {
            Tone::Success => Some(true),
            Tone::Denial => Some(false),
            _ => (word(form) == Some(name)).then_some(true),
        });
        flag.map(Some).ok_or_else(|| {
            Problem::in_field(
                role,
                format!("`{name}` is true or false; write it so, or as 1 or 0, or give `--field unused={name}`"),
            )
            .offering(format!("--field unused={name}"))
        })
    }

    /// Returns whether the record only marks a moment of the test: it has nothing of an operation, and its type does
    /// not say that one began or ended.
    #[inline]
    pub(crate) fn is_marker(&self) -> bool {
        let roles = [
            Role::Client,
            Role::Op,
            Role::Key,
            Role::Value,
            Role::Output,
            Role::Return,
        ];
        roles.iter().all(|&role| self.given(role).is_none())
            && self
                .given(Role::Type)
                .and_then(word)
                .is_none_or(|kind| !["invoke", "ok", "fail"].iter().any(|own| is_same_name(kind, own)))
    }

    pub fn slot(&mut self, role: Role) -> &mut Option<Form<'t>> {
        &mut self.fields.by_role[role as usize]
    }

    /// Removes the field `name`, which has no role.
    pub fn take_other(&mut self, name: Option<&str>) -> Option<Form<'t>> {
        let name = name?;
        let place = self
            .fields
            .others
            .iter()
            .position(|other| is_same_name(&other.name, name))?;
        Some(self.fields.others.remove(place).value)
    }

    /// Adds a field without a role.
    #[inline]
    pub fn push(&mut self, name: Cow<'t, str>, value: Form<'t>) {
        self.fields.others.push(OtherField { name, value });
    }

    /// Returns the value at `path`, such as `reply.error`, among the fields without a role. Of `key` and `Key`, it
    /// takes the one that is spelt as in `path`.
    pub fn find_path(&self, path: &str) -> Option<&Form<'t>> {
        let fields = self.fields.others.iter();
        choose_spelling(fields.map(|field| (Cow::Borrowed(&*field.name), &field.value)), path)
    }

    /// Returns whether `name` is the path of a field without a role, or the name of a part of one, however deep.
    pub fn has_name_anywhere(&self, name: &str) -> bool {
        self.find_path(name).is_some() || self.fields.others.iter().any(|field| has_part(&field.value, name))
    }

    /// Returns the code or the name of the operation, if the record has one where Porcupine's have it.
    pub fn find_porcupine_operation(&self) -> Option<Cow<'_, str>> {
        spell(self.find_path("Input.Op").or_else(|| self.find_path("Input.Type"))?)
    }

    /// Gives `role` a value, in place of any that it has.
    #[inline(always)]
    pub fn put(&mut self, role: Role, value: Form<'t>) {
        *self.slot(role) = Some(self.settle_number(role, value));
    }

    #[inline(always)]
    fn settle_number(&self, role: Role, value: Form<'t>) -> Form<'t> {
        // Only a time needs all the digits that JSON leaves to a fraction. In a table `1.10` may be a name, but a data
        // frame writes 1 as `1.0` in a column that has nulls.
        if let Form::Other(Cow::Borrowed(text)) = value
            && (self.spelling == Spelling::Json || self.spelling == Spelling::Table && text.ends_with(".0"))
            && !matches!(role, Role::Call | Role::Return | Role::Time)
        {
            return number(text);
        }
        value
    }

    /// Gives `role` the value of `field`. `is_named` says whether the user has named that field for it.
    #[inline]
    pub(super) fn assign(
        &mut self,
        role: Role,
        is_named: bool,
        field: OtherField<'t>,
        dialect: Dialect,
    ) -> Result<(), HistoryError> {
        let OtherField { name, value } = field;
        let value = self.settle_number(role, value);
        let bit = u16::from(is_named) << role as u16;
        let slot = &mut self.fields.by_role[role as usize];
        let is_new_better = match slot {
            None => true,
            Some(old) if *old == value => false,
            // Of two fields for one role, the one that the user named counts, unless it is null.
            Some(old) if bit != 0 && *old == Form::Nil => true,
            Some(_) if bit != 0 && value == Form::Nil => false,
            // A completion's yes or no is its answer, and the named field only repeats the argument.
            Some(old)
                if dialect == Dialect::Events
                    && role == Role::Value
                    && bit != self.fields.renamed & (1 << role as u16)
                    && matches!(
                        if bit == 0 { (&value, &*old) } else { (&*old, &value) },
                        (Form::Boolean(_), _) | (Form::Integer(0 | 1), Form::Text(_))
                    ) =>
            {
                bit == 0
            }
            Some(old) if bit != self.fields.renamed & (1 << role as u16) => bit != 0 || *old == Form::Nil,
            Some(_) => {
                let what = format!(
                    "`{}` is given twice, with different values; remove one, or name its spelling with `--ignore-field`",
                    shorten(&name)
                );
                return Err(self.place.refuse(what));
            }
        };
        if is_new_better {
            *slot = Some(value);
            self.fields.renamed |= bit;
        }
        Ok(())
    }

    /// Adds a process, a type, a function and a value.
    pub(crate) fn push_in_order(&mut self, parts: Vec<Form<'t>>) {
        for ((name, _), part) in IN_ORDER.iter().zip(parts) {
            self.push(Cow::Borrowed(name), part);
        }
    }

    /// Turns a problem with this record into an error that points at it.
    pub(crate) fn locate(&self, problem: Problem, naming: &Naming<'_>) -> HistoryError {
        let offset = problem.field.and_then(|role| self.find_field(role, naming));
        let find_item = |offset, &item| self.find_item(offset, item).unwrap_or(offset);
        let offset = offset.map_or(0, |offset| problem.path.iter().fold(offset, find_item));
        let place = self.place.after(&self.text.as_bytes()[..offset]);
        let error = match problem.unpaired {
            Some(process) => HistoryError::Pairing {
                place,
                process,
                what: problem.what,
            },
            None => place.refuse(problem.what),
        };
        problem.remedies.into_iter().fold(error, HistoryError::advising)
    }

    /// Returns the offset of the value of the field that has `role`.
    fn find_field(&self, role: Role, naming: &Naming<'_>) -> Option<usize> {
        let mut reader = Reader::of(self.text, Place::START).ok()?;
        if matches!(self.spelling, Spelling::EdnVector | Spelling::Log { .. }) {
            reader.take('[').ok()?;
            for _ in 0..IN_ORDER.iter().position(|(_, own)| *own == role)? {
                reader.read().ok()?;
            }
            return reader.peek().ok()?.map(|_| reader.offset());
        }
        if self.spelling == Spelling::Json {
            return json::find_value(self.text, &|name| naming.role(name) == Some(role));
        }
        reader.skip_to(self.text.find('{')? + 1);
        loop {
            let name = reader.read().ok()?;

            reader.peek().ok()?;
            if word(&name).and_then(|name| naming.role(name)) == Some(role) {
                return Some(reader.offset());
            }
            reader.read().ok()?;
        }
    }

    /// Returns the offset of `item` in the sequence at `offset`.
    fn find_item(&self, offset: usize, item: usize) -> Option<usize> {
        let mut reader = Reader::of(self.text, Place::START).ok()?;
        self.text[offset..]
            .starts_with(['[', '('])
            .then(|| reader.skip_to(offset + 1))?;
        for _ in 0..item {
            reader.read().ok()?;
        }
        reader.peek().ok()?.map(|_| reader.offset())
    }

    /// Says that `roles` are missing, and which of the other fields may stand for them.
    pub(crate) fn describe_missing(&self, roles: &[Role], dialect: Dialect) -> Problem {
        let mut others: Vec<&str> = self.fields.others.iter().map(|field| &*field.name).collect();
        let (mut names, mut found, mut options) = (Vec::new(), Vec::new(), Vec::new());
        for &role in roles {
            let ours = dialect.name(role);
            let colon = if dialect == Dialect::Events { ":" } else { "" };
            names.push(format!("`{colon}{ours}`"));
            if let Some(at) = others.iter().position(|name| role.is_suggested_by(name, dialect)) {
                let theirs = shorten(others.remove(at));
                options.push(format!("--field {ours}={theirs}"));
                found.push(format!("`{theirs}`"));
            }
        }
        let has_all = options.len() == roles.len();
        if !has_all {
            found.extend(others.iter().take(8).map(|name| format!("`{}`", shorten(name))));
            options.push("--field FIELD=NAME".to_owned());
        }
        let what = format!(
            "{} {} missing",
            names.join(", "),
            if roles.len() == 1 { "is" } else { "are" }
        );
        let problem = Problem::whole(match found.len() {
            0 => what,
            count => format!(
                "{what}; found unknown field{} {}: to read a field under another name, give `{}`",
                if count == 1 { "" } else { "s" },
                found.join(", "),
                options.join(" ")
            ),
        });
        if has_all {
            problem.offering(options.join(" "))
        } else {
            problem
        }
    }
}

fn has_part(value: &Form<'_>, name: &str) -> bool {
    match value {
        Form::Map(entries) => entries
            .iter()
            .any(|(inner, part)| word(inner).is_some_and(|inner| is_same_name(inner, name)) || has_part(part, name)),
        Form::Sequence(items) => items.iter().any(|item| has_part(item, name)),
        _ => false,
    }
}

/// Follows `path` into the first of `fields` that it fits, unless another is spelt as in `path`.
fn choose_spelling<'f, 't>(
    fields: impl Iterator<Item = (Cow<'f, str>, &'f Form<'t>)>,
    path: &str,
) -> Option<&'f Form<'t>> {
    let mut first = None;
    for (name, value) in fields {
        match follow_path(&name, value, path) {
            Some(found) if path.starts_with(&*name) => return Some(found),
            found => first = first.or(found),
        }
    }
    first
}

/// Returns the part of `value`, which is that of the field `name`, to which `path` leads.
fn follow_path<'f, 't>(name: &str, value: &'f Form<'t>, path: &str) -> Option<&'f Form<'t>> {
    if is_same_name(name, path) {
        return Some(value);
    }
    match value {
        Form::Map(entries) => {
            let rest = path_below(path, name)?;
            choose_spelling(
                entries.iter().filter_map(|(inner, part)| Some((spell(inner)?, part))),
                rest,
            )
        }
        Form::Sequence(items) => {
            let rest = path_below(path, name)?;
            let index = rest.split('.').next()?;
            follow_path(index, items.get(index.parse::<usize>().ok()?)?, rest)
        }
        _ => None,
    }
}
