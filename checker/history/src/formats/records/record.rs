//! One record of a file, with its fields sorted by their meaning, and the places of errors inside it.

use std::borrow::Cow;

use super::{Dialect, Naming, Role, Tone};
use crate::formats::edn::{Form, Reader};
use crate::formats::grammar::parse_flag;
use crate::formats::value::number;
use crate::{HistoryError, Place, SHOWN_CHARS_MAX};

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
        }
    }

    /// Returns the fields and the place, without the text that they were read from.
    pub fn into_owned(self) -> Record<'static> {
        let mut record = Record::new("", self.place, self.spelling);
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
        flag.map(Some)
            .ok_or_else(|| Problem::in_field(role, format!("`{name}` is true or false; write it so, or as 1 or 0")))
    }

    pub fn slot(&mut self, role: Role) -> &mut Option<Form<'t>> {
        &mut self.fields.by_role[role as usize]
    }

    /// Removes the field `name`, which has no role.
    pub fn take_other(&mut self, name: Option<&str>) -> Option<Form<'t>> {
        let place = self.fields.others.iter().position(|other| Some(&*other.name) == name)?;
        Some(self.fields.others.remove(place).value)
    }

    /// Adds a field, or the fields that a driver has folded into it.
    #[inline]
    pub fn put(&mut self, naming: &Naming<'_>, name: Cow<'t, str>, value: Form<'t>) -> Result<(), HistoryError> {
        if let Some(adapter) = &naming.options.adapter
            && adapter.unfold(self, naming, &name, &value)?
        {
            return Ok(());
        }
        self.put_whole(naming, name, value)
    }

    /// Adds a field as it is.
    #[inline]
    pub fn put_whole(
        &mut self,
        naming: &Naming<'_>,
        name: Cow<'t, str>,
        mut value: Form<'t>,
    ) -> Result<(), HistoryError> {
        let Some(role) = naming.role(&name) else {
            self.fields.others.push(OtherField { name, value });
            return Ok(());
        };
        // Only a time needs all the digits that JSON leaves to a fraction. In a table `1.10` may be a name, but a data
        // frame writes 1 as `1.0` in a column that has nulls.
        if let Form::Other(Cow::Borrowed(text)) = value
            && (self.spelling == Spelling::Json || self.spelling == Spelling::Table && text.ends_with(".0"))
            && !matches!(role, Role::Call | Role::Return | Role::Time)
        {
            value = number(text);
        }
        let bit = u16::from(naming.find_renamed(&name).is_some()) << role as u16;
        let slot = &mut self.fields.by_role[role as usize];
        let is_new_better = match slot {
            None => true,
            Some(old) if *old == value => false,
            // Of two fields for one role, the one that the user named counts, unless it is null.
            Some(old) if bit != 0 && *old == Form::Nil => true,
            Some(_) if bit != 0 && value == Form::Nil => false,
            // A completion's yes or no is its answer, and the named field only repeats the argument.
            Some(old)
                if naming.dialect == Some(Dialect::Events)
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
                let what = format!("`{}` is given twice, with different values; remove one", shorten(&name));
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
    pub(crate) fn put_in_order(&mut self, naming: &Naming<'_>, parts: Vec<Form<'t>>) -> Result<(), HistoryError> {
        let mut parts = IN_ORDER.iter().zip(parts);
        parts.try_for_each(|((name, _), part)| self.put(naming, Cow::Borrowed(name), part))
    }

    /// Turns a problem with this record into an error that points at it.
    pub(super) fn locate(&self, problem: Problem, naming: &Naming<'_>) -> HistoryError {
        let offset = problem.field.and_then(|role| self.find_field(role, naming));
        let find_item = |offset, &item| self.find_item(offset, item).unwrap_or(offset);
        let offset = offset.map_or(0, |offset| problem.path.iter().fold(offset, find_item));
        let place = self.place.after(&self.text.as_bytes()[..offset]);
        match problem.unpaired {
            Some(process) => HistoryError::Pairing {
                place,
                process,
                what: problem.what,
            },
            None => place.refuse(problem.what),
        }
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
        // Apart from its colons, JSON reads as EDN.
        reader.skip_to(self.text.find('{')? + 1);
        loop {
            let name = reader.read().ok()?;
            if self.spelling == Spelling::Json {
                reader.take(':').ok()?;
            }
            reader.peek().ok()?;
            if word(&name).and_then(|name| naming.role(name)) == Some(role) {
                return Some(reader.offset());
            }
            match self.spelling {
                Spelling::Json => {
                    let rest = &self.text[reader.offset()..];
                    let mut values = serde_json::Deserializer::from_str(rest).into_iter::<serde::de::IgnoredAny>();
                    values.next()?.ok()?;
                    reader.skip_to(reader.offset() + values.byte_offset());
                }
                _ => drop(reader.read().ok()?),
            }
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
        if options.len() < roles.len() {
            found.extend(others.iter().take(8).map(|name| format!("`{}`", shorten(name))));
            options.push("--field FIELD=NAME".to_owned());
        }
        let what = format!(
            "{} {} missing",
            names.join(", "),
            if roles.len() == 1 { "is" } else { "are" }
        );
        Problem::whole(match found.len() {
            0 => what,
            count => format!(
                "{what}; found unknown field{} {}: to read a field under another name, give `{}`",
                if count == 1 { "" } else { "s" },
                found.join(", "),
                options.join(" ")
            ),
        })
    }
}

/// An error in a record, with its location inside the record.
#[derive(Debug)]
pub(crate) struct Problem {
    pub(crate) what: String,
    /// The field, or `None` for the record as a whole.
    field: Option<Role>,
    /// The indices of nested items within the field's value, outermost first.
    path: Vec<usize>,
    /// The process, if this is a pairing error.
    unpaired: Option<i64>,
}

impl Problem {
    pub(crate) fn whole(what: impl Into<String>) -> Self {
        Problem {
            what: what.into(),
            field: None,
            path: Vec::new(),
            unpaired: None,
        }
    }

    pub(crate) fn in_field(role: Role, what: impl Into<String>) -> Self {
        Problem::whole(what).at(role)
    }

    pub(crate) fn pairing(process: u32, what: impl Into<String>) -> Self {
        Problem {
            unpaired: Some(process.into()),
            ..Problem::whole(what)
        }
    }

    pub(crate) fn at(mut self, role: Role) -> Self {
        self.field = Some(role);
        self
    }

    /// Nests the location inside the item at index `item`.
    pub(crate) fn inside(mut self, item: usize) -> Self {
        self.path.insert(0, item);
        self
    }

    pub(crate) fn adding(mut self, words: &str) -> Self {
        self.what += words;
        self
    }
}

/// Returns the name of a keyword, or of a string used as one.
#[inline]
pub fn word<'f>(form: &'f Form<'_>) -> Option<&'f str> {
    match form {
        Form::Keyword(word) => Some(word),
        Form::Text(text) => Some(text.strip_prefix(':').unwrap_or(text)),
        _ => None,
    }
}

/// Returns whether `form` is what a program writes for a field that it never set.
pub fn is_zero(form: &Form<'_>) -> bool {
    match form {
        Form::Nil | Form::Boolean(false) | Form::Integer(0) => true,
        Form::Text(text) => text.is_empty(),
        Form::Sequence(items) | Form::Set(items) => items.is_empty(),
        Form::Map(entries) => entries.iter().all(|(_, value)| is_zero(value)),
        _ => false,
    }
}

/// Returns a name from a file as a message shows it: short, and on one line.
pub fn shorten(name: &str) -> String {
    let letters = name.chars().take(SHOWN_CHARS_MAX);
    letters
        .map(|letter| if letter.is_control() { '\u{fffd}' } else { letter })
        .collect()
}
