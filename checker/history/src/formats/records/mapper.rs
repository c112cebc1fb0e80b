//! Applies the options to each record: tests their rules, opens nested fields, and gives each field its role.
//!
//! Nothing here knows who chose the options, the user or a detection.

use std::borrow::Cow;

use super::naming::Naming;
use super::record::{OtherField, Record};
use super::role::{Dialect, Role};
use super::unmet::Unmet;
use crate::formats::edn::Form;
use crate::formats::error::HistoryError;
use crate::formats::options::RECORDS_FIELD;
use crate::formats::rules::Meaning;
use crate::formats::text::form::{spell, word};
use crate::formats::text::name::{is_same_name, path_below};
use crate::formats::text::tone::Tone;
use crate::import::Note;

/// The name under which a record has the number of its file, as in `--field client=@file+thread`.
pub const FILE_FIELD: &str = "@file";

/// The most names whose plan is remembered.
const PLANS_MAX: usize = 256;

/// Gives the records of a driver the shape of ours, where names alone do not.
pub trait Adapter {
    /// Returns the fields that are folded into the field `name`, if it is to be opened.
    fn unfold<'t>(&self, name: &str, value: &Form<'t>) -> Option<Vec<(String, Form<'t>)>>;

    /// Returns our name for the type `word` of an event, if it knows one.
    fn find_type(&self, word: &str) -> Option<&'static str>;

    /// Changes `record`, and returns whether it is a part of the history.
    fn apply(&self, record: &mut Record<'_>, naming: &Naming<'_>) -> Result<bool, HistoryError>;

    /// Returns the record that it still holds at the end of the file, if it joins several into one.
    fn finish(&self) -> Option<Record<'static>>;
}

/// What becomes of the fields of one name.
struct Plan {
    name: String,
    /// Each of its roles, and whether the user has named it for that.
    roles: Vec<(Role, bool)>,
    /// Its role if it has one of our names and no option is about it, which is the usual case.
    plain_role: Option<Role>,
    /// Whether a `--field` leads into it, and whether one takes it whole.
    is_opened: bool,
    is_named: bool,
}

/// How often a rule was of use.
#[derive(Clone, Copy, Default)]
struct Tally {
    met: usize,
    /// Of those, the records that also met a rule which comes first.
    overruled: usize,
}

pub(crate) struct Mapper<'o> {
    pub(crate) naming: Naming<'o>,
    pub(crate) adapter: Option<&'o dyn Adapter>,
    has_several_files: bool,
    /// Whether one field is named for the operation and for the answer, whose numbers must stay numbers.
    may_answer_in_op: bool,
    /// Each `--field` that joins several, or is the number of the file.
    joined: Vec<&'o str>,
    /// Each of those with a part that no record has had so far.
    unseen_parts: Vec<(&'o str, &'o str)>,
    /// The fields that are 0 where they are missing, as Go's `omitempty` has it.
    zeros: Vec<&'o str>,
    plans: Vec<Plan>,
    /// The plan that was used last. Records repeat their order of fields, so the search begins behind it.
    latest: usize,
    tallies: Vec<Tally>,
    unmet: Unmet<'o>,
}

impl<'o> Mapper<'o> {
    pub(crate) fn new(naming: Naming<'o>, adapter: Option<&'o dyn Adapter>, has_several_files: bool) -> Self {
        let names = naming.options.fields.iter().map(|(_, theirs)| &**theirs);
        let joined: Vec<&str> = names.filter(|name| name.contains('+') || *name == FILE_FIELD).collect();
        let parts = joined
            .iter()
            .flat_map(|&whole| whole.split('+').map(move |part| (whole, part)));
        let zeros = naming
            .options
            .assumed
            .iter()
            .filter(|(_, meaning)| meaning == "omits-zero");
        Mapper {
            naming,
            adapter,
            has_several_files,
            may_answer_in_op: naming
                .options
                .find_field("output")
                .is_some_and(|name| naming.role(name) == Some(Role::Op)),
            unseen_parts: parts.filter(|(_, part)| *part != FILE_FIELD).collect(),
            joined,
            zeros: zeros.map(|(name, _)| &**name).collect(),
            plans: Vec::new(),
            latest: 0,
            tallies: vec![Tally::default(); naming.options.rules.len()],
            unmet: Unmet::new(naming),
        }
    }

    /// Maps a record as its syntax has cut it. Returns whether an importer is to see it.
    #[inline]
    pub(crate) fn map(&mut self, record: &mut Record<'_>) -> Result<bool, HistoryError> {
        if let Some(adapter) = self.adapter {
            unfold_fields(record, adapter);
        }
        self.unmet.watch(record);
        self.test_rules(record);
        let is_skipped = record.stated.has(Meaning::Skip);
        // An event that is skipped takes the other event of its operation along, which only the importer can find.
        if is_skipped && self.naming.dialect != Some(Dialect::Events) {
            return Ok(false);
        }
        for &name in &self.zeros {
            if record.find_path(name).is_none() {
                record.push(name.to_owned().into(), Form::Integer(0));
            }
        }
        for name in &self.joined {
            self.unseen_parts.retain(|&(whole, part)| {
                whole != *name || record.find_path(part).or(record.find_path(whole)).is_none()
            });
            join_fields(record, name);
        }
        for field in std::mem::take(&mut record.fields.others) {
            let index = self.find_plan(&field.name);
            match self.plans[index].plain_role {
                Some(role) if record.field(role).is_none() => record.put(role, field.value),
                _ => self.add(record, field, index)?,
            }
        }
        let Some(dialect) = self.naming.dialect else {
            return Ok(true);
        };
        if let Some(Form::Integer(_) | Form::Boolean(_)) = record.field(Role::Op)
            && !self.may_answer_in_op
        {
            *record.slot(Role::Op) = record.field(Role::Op).map(spell_name);
        }
        if let Some(Form::Sequence(_)) = record.field(Role::Client)
            && !self.naming.options.fields.is_empty()
        {
            *record.slot(Role::Client) = record.field(Role::Client).map(spell_name);
        }
        if dialect == Dialect::Events && !self.tallies.is_empty() {
            self.settle_type(record);
        }

        if self.has_several_files && record.field(Role::Client).is_none() && self.is_of_operation(record) {
            *record.slot(Role::Client) = Some(number_file(record));
        }
        // The record has its operation only now, and the adapter may give it another, or more fields.
        self.unmet.watch(record);
        let Some(adapter) = self.adapter.filter(|_| !is_skipped) else {
            return Ok(true);
        };
        let is_kept = adapter.apply(record, &self.naming)?;
        self.unmet.watch(record);
        Ok(is_kept)
    }

    #[inline]
    fn test_rules(&mut self, record: &mut Record<'_>) {
        if self.tallies.is_empty() {
            return;
        }
        for meaning in Meaning::ALL {
            // An operation can use only one of the last two meanings, so neither overrules the other.
            let is_overruled = Meaning::ALL[..4].iter().any(|&earlier| record.stated.has(earlier));
            for (rule, tally) in self.naming.options.rules.iter().zip(&mut self.tallies) {
                if rule.meaning == meaning && rule.condition.holds(&|path| record.find_path(path)) {
                    record.stated.insert(meaning);
                    tally.met += 1;
                    tally.overruled += usize::from(is_overruled);
                }
            }
        }
    }

    /// Adds a field whose plan is at `index`.
    fn add<'t>(
        &mut self,
        record: &mut Record<'t>,
        field: OtherField<'t>,
        mut index: usize,
    ) -> Result<(), HistoryError> {
        if self.plans[index].is_opened && matches!(field.value, Form::Map(_) | Form::Sequence(_)) {
            if !self.plans[index].is_named {
                return self.add_parts(record, field);
            }
            self.add_parts(record, field.clone())?;
            index = self.find_plan(&field.name);
        }
        let (Some((&(role, is_named), others)), Some(dialect)) =
            (self.plans[index].roles.split_last(), self.naming.dialect)
        else {
            record.fields.others.push(field);
            return Ok(());
        };
        for &(role, is_named) in others {
            record.assign(role, is_named, field.clone(), dialect)?;
        }
        record.assign(role, is_named, field, dialect)
    }

    /// Adds the parts of an object or a list, under names such as `input.key` and `args.0`.
    fn add_parts<'t>(&mut self, record: &mut Record<'t>, field: OtherField<'t>) -> Result<(), HistoryError> {
        let parts = match field.value {
            Form::Map(entries) => entries,
            Form::Sequence(items) => (0..).map(Form::Integer).zip(items).collect(),
            _ => Vec::new(),
        };
        for (inner, value) in parts {
            let name = [&*field.name, ".", &spell(&inner).unwrap_or_default()].concat();
            let index = self.find_plan(&name);
            self.add(
                record,
                OtherField {
                    name: name.into(),
                    value,
                },
                index,
            )?;
        }
        Ok(())
    }

    #[inline(always)]
    fn find_plan(&mut self, name: &str) -> usize {
        for _ in 0..self.plans.len() {
            self.latest += 1;
            if self.latest == self.plans.len() {
                self.latest = 0;
            }
            if self.plans[self.latest].name == name {
                return self.latest;
            }
        }
        self.add_plan(name)
    }

    #[cold]
    fn add_plan(&mut self, name: &str) -> usize {
        let naming = self.naming;
        let mut roles: Vec<(Role, bool)> = naming.list_named_roles(name).map(|role| (role, true)).collect();
        roles.extend(naming.find_own_role(name).map(|role| (role, false)));
        let is_opened = naming
            .options
            .fields
            .iter()
            .any(|(_, path)| path_below(path, name).is_some());
        self.plans.truncate(PLANS_MAX - 1);
        self.plans.push(Plan {
            name: name.to_owned(),
            plain_role: naming
                .find_own_role(name)
                .filter(|_| !is_opened && naming.is_untouched(name)),
            roles,
            is_opened,
            is_named: naming.list_uses(name).next().is_some(),
        });
        self.latest = self.plans.len() - 1;
        self.latest
    }

    /// Returns whether `record` is no marker. A completion may have nothing but its type.
    fn is_of_operation(&self, record: &Record<'_>) -> bool {
        let kind = record.given(Role::Type).and_then(word).filter(|kind| *kind != "info");
        let known = kind.and_then(|kind| self.adapter?.find_type(kind));
        !record.is_marker() || record.stated.lacks_answer() || known.is_some_and(|kind| kind != "invoke")
    }

    /// Gives an event the type that the rules say.
    fn settle_type(&self, record: &mut Record<'_>) {
        let own = record.given(Role::Type).and_then(word).unwrap_or_default();
        let has_rule = self.naming.options.has_rule(Meaning::Invoke);
        let is_invocation = if has_rule {
            record.stated.has(Meaning::Invoke)
        } else {
            is_same_name(own, "invoke")
                || self
                    .adapter
                    .is_some_and(|adapter| adapter.find_type(own) == Some("invoke"))
        };
        let kind = if is_invocation {
            "invoke"
        } else if record.stated.has(Meaning::Unknown) {
            "info"
        } else if record.stated.has(Meaning::Failed) {
            "fail"
        } else if is_same_name(own, "info") || is_same_name(own, "fail") {
            return;
        } else if !record.stated.is_empty() || has_rule && !Tone::of_text(own).is_adverse() {
            "ok"
        } else {
            // A type such as `timeout` is not taken for a success. The importer asks what it means.
            return;
        };
        *record.slot(Role::Type) = Some(Form::Keyword(kind));
    }

    /// Says how many records were skipped, and names each option that had nothing to act on.
    pub(crate) fn list_notes(&self) -> Vec<Note> {
        let mut notes = Vec::new();
        for (ours, theirs) in &self.naming.options.fields {
            let is_of_other_dialect = matches!(&**ours, "call" | "return" | "type" | "time" | "index")
                && self.naming.dialect.is_some()
                && !self.naming.options.ignores_field(ours)
                && self.naming.parse_role(ours).is_none();
            if ours != RECORDS_FIELD
                && let Some(unseen) = self.find_unseen(theirs)
            {
                notes.push(Note::unused(format!(
                    "`--field {ours}={theirs}`, since no record has `{unseen}`"
                )));
            } else if is_of_other_dialect {
                notes.push(Note::unused(format!(
                    "`--field {ours}={theirs}`, since operations have `call` and `return`, and events `type` and `time`"
                )));
            }
        }
        notes.extend(self.unmet.list_notes(self.naming.options));
        for (rule, tally) in self.naming.options.rules.iter().zip(&self.tallies) {
            let used = tally.met - tally.overruled;
            if tally.met > 0 && used == 0 {
                notes.push(Note::unused(format!(
                    "`{rule}`, since a rule that comes first holds for the same records; narrow that one with `&`"
                )));
            } else if rule.meaning != Meaning::Invoke {
                let noun = if used == 1 { "record" } else { "records" };
                notes.push(Note::new("rule", format!("`{rule}` holds for {used} {noun}")));
            }
        }
        notes
    }

    /// Returns `name`, or the first of the names that it joins, if no record has had that field.
    pub(crate) fn find_unseen<'n>(&self, name: &'n str) -> Option<&'n str> {
        let is_seen = self.plans.len() == PLANS_MAX || self.plans.iter().any(|plan| is_same_name(&plan.name, name));
        if !is_seen {
            return Some(name);
        }
        self.unseen_parts
            .iter()
            .find_map(|&(whole, part)| name.split('+').find(|own| whole == name && *own == part))
    }
}

fn unfold_fields(record: &mut Record<'_>, adapter: &dyn Adapter) {
    for field in std::mem::take(&mut record.fields.others) {
        let Some(parts) = adapter.unfold(&field.name, &field.value) else {
            record.fields.others.push(field);
            continue;
        };
        for (name, value) in parts {
            record.push(name.into(), value);
        }
    }
}

fn number_file(record: &Record<'_>) -> Form<'static> {
    Form::Integer(record.file as i64 + 1)
}

/// Adds the field `name`, such as `table+row`, as a list of its parts.
fn join_fields(record: &mut Record<'_>, name: &str) {
    // A file may have `+` in a name of its own.
    if record.find_path(name).is_some() {
        return;
    }
    let mut parts = Vec::new();
    for path in name.split('+') {
        parts.push(if path == FILE_FIELD {
            Some(number_file(record))
        } else {
            record.find_path(path).cloned()
        });
    }
    if name == FILE_FIELD || name.split('+').any(|path| record.find_path(path).is_some()) {
        let parts = parts.into_iter().map(|part| part.unwrap_or(Form::Nil));
        record.push(name.to_owned().into(), Form::Sequence(parts.collect()));
    }
}

/// Makes a name of the code of an operation, or of the parts of a client.
fn spell_name(form: &Form<'_>) -> Form<'static> {
    let parts = match form {
        Form::Sequence(parts) => &parts[..],
        _ => std::slice::from_ref(form),
    };
    let parts: Vec<Cow<'_, str>> = parts.iter().filter_map(spell).collect();
    Form::Text(parts.join("/").into())
}
