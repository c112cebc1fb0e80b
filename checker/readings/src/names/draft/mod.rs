//! Drafts the options for a file that the detection cannot read.
//!
//! Where the detection wants a field without a rival, this takes the likeliest. No verdict rests on it: the user is
//! shown a command, and runs or corrects that.

mod frame;

use checker_core::history::edn::Form;
use checker_core::history::{HistoryError, OpInfo, ReadOptions};
use checker_core::internal::formats::{
    Adapter, Dialect, Files, Function, Naming, Record, Role, Tone, is_outcome, is_same_name, nearest, separate_words,
    spell, word,
};
use checker_core::sort;

use super::flows::{is_read, takes_value};
use super::sample::{STATED_TYPE, Seen, SeenField};
use super::{Finder, take_sample};

use crate::verbs;

/// A field with more different values than this names no operations.
const CODES_MAX: usize = 12;

/// What may bring a refused file nearer to a verdict.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Draft {
    /// Options for the first thing that is missing. Each entry is another choice, the likeliest first.
    pub choices: Vec<String>,
    /// Each field of the file, with some of its values.
    pub fields: Vec<String>,
}

/// Looks at the start of `files`, which `options` do not suffice to read.
pub fn draft(files: &mut Files<'_>, options: &ReadOptions) -> Result<Draft, HistoryError> {
    let sample = take_sample(files, options, &Flattener(options))?;
    if sample.records == 0 {
        return Ok(Draft::default());
    }
    let mut finder = Finder::new(&sample, options, files.count());
    if finder.find_all().is_none() {
        finder.functions = vec![None; sample.records];
    }
    let steps = [
        Finder::draft_header,
        Finder::draft_slips,
        Finder::draft_nested,
        Finder::draft_types,
        Finder::draft_operation,
        Finder::draft_zeros,
        Finder::draft_strays,
        Finder::draft_times,
        Finder::draft_client,
        Finder::draft_verbs,
        Finder::draft_values,
        Finder::draft_key,
    ];
    let choices = steps
        .iter()
        .map(|step| step(&finder))
        .find(|choices| !choices.is_empty());
    let fields = sample.fields.iter().filter(|field| field.name != STATED_TYPE);
    Ok(Draft {
        choices: choices.unwrap_or_default(),
        fields: fields.map(show_field).collect(),
    })
}

fn show_field(field: &SeenField) -> String {
    let mut words = list_words(field);
    if words.len() > 6 {
        words.splice(1.., ["…".to_owned()]);
    }
    if words.is_empty() {
        return format!("`{}`", field.name);
    }
    format!("`{}` ({})", field.name, words.join(", "))
}

fn list_words(field: &SeenField) -> Vec<String> {
    sort::distinct(field.given().map(Seen::spell).filter(|word| !word.is_empty()))
}

/// Returns whether any word of the field's name is a usual one for `role`.
fn hints_at(field: &SeenField, role: Role) -> bool {
    let own = field.name.rsplit('.').next().unwrap_or_default();
    role.rank_name(&field.name).is_some()
        || separate_words(own)
            .split(' ')
            .any(|word| role.rank_name(word).is_some())
}

/// Returns a `--field` for each of the first of `fields`, those with a fitting name first.
fn offer(ours: &str, role: Role, mut fields: Vec<&SeenField>) -> Vec<String> {
    if fields.iter().any(|field| hints_at(field, role)) {
        fields.retain(|field| hints_at(field, role));
    }
    fields
        .iter()
        .take(2)
        .map(|field| format!("--field {ours}={}", field.name))
        .collect()
}

/// Makes one choice of all `options`.
fn together(options: &[String]) -> Vec<String> {
    Vec::from_iter((!options.is_empty()).then(|| options.join(" ")))
}

impl Finder<'_> {
    /// A header with numbers in it is the first row.
    fn draft_header(&self) -> Vec<String> {
        let has_numbers = self.sample.fields.iter().any(|field| field.name.parse::<f64>().is_ok());
        let is_open = !self.options.assumes("header", "none") && !self.options.assumes("rows", "ragged");
        Vec::from_iter((has_numbers && is_open).then(|| "--assume header=none".to_owned()))
    }

    /// A name that the user gave, and that no record has, may be a slip.
    fn draft_slips(&self) -> Vec<String> {
        let mut options = Vec::new();
        for (ours, theirs) in &self.options.fields[..self.given_fields] {
            if self
                .sample
                .fields
                .iter()
                .all(|field| !is_same_name(&field.name, theirs))
                && ours != "records"
            {
                let near = nearest(theirs, self.list_free().into_iter().map(|field| &*field.name));
                options.extend(near.map(|name| format!("--field {ours}={name}")));
            }
        }
        together(&options)
    }

    /// Go leaves out a number that is 0. Then the field is missing where it is needed, and is never 0 elsewhere.
    fn draft_zeros(&self) -> Vec<String> {
        let mut options = Vec::new();
        for role in [Role::Client, Role::Op, Role::Call, Role::Value] {
            let Some(field) = self.field(role).filter(|field| {
                field.mentions == field.given().len() && field.given().all(|seen| seen.tone == Tone::Number)
            }) else {
                continue;
            };
            let is_needed = |record: usize| match role {
                Role::Value => self.functions[record].is_some_and(|it| it.info().name == "write"),
                _ => self.has_data(record),
            };
            if self
                .list_requests()
                .into_iter()
                .any(|record| field.at(record).is_none() && is_needed(record))
            {
                options.push(format!("--assume {}=omits-zero", field.name));
            }
        }
        together(&options)
    }

    /// Returns whether `record` has a key or an answer, and so is no mere remark.
    fn has_data(&self, record: usize) -> bool {
        self.sample
            .fields
            .iter()
            .any(|field| field.at(record).is_some() && (hints_at(field, Role::Key) || hints_at(field, Role::Output)))
    }

    /// The detection opens only objects with a usual name.
    fn draft_nested(&self) -> Vec<String> {
        let found = self.options.fields[self.given_fields..]
            .iter()
            .filter(|(_, theirs)| theirs.contains('.'));
        together(
            &found
                .map(|(ours, theirs)| format!("--field {ours}={theirs}"))
                .collect::<Vec<_>>(),
        )
    }

    fn draft_operation(&self) -> Vec<String> {
        match self.field(Role::Op) {
            _ if self.reshape.accesses.is_some() => Vec::new(),
            // Codes count as names only in a field that is stated.
            Some(field) if field.given().all(|seen| seen.word.is_empty()) && !self.is_stated(Role::Op) => {
                vec![format!("--field op={}", field.name)]
            }
            Some(field) if self.has_answers_in(field) => vec![format!("--field op={0} --field output={0}", field.name)],
            Some(_) => Vec::new(),
            None => {
                let mut fields = self.list_free();
                fields.retain(|field| {
                    (2..=CODES_MAX).contains(&list_words(field).len())
                        && 3 * field.given().len() > self.sample.records
                        && [Role::Key, Role::Client, Role::Output]
                            .iter()
                            .all(|&role| !hints_at(field, role))
                });
                sort::by_key(&mut fields, |field| {
                    (
                        u64::from(!field.given().any(|seen| verbs::is_verb(&seen.word))),
                        u64::from(!field.given().all(|seen| seen.tone == Tone::Word)),
                    )
                });
                offer("op", Role::Op, fields)
            }
        }
    }

    /// Returns whether completions have something in the field of `operations`, but never what an invocation has.
    fn has_answers_in(&self, operations: &SeenField) -> bool {
        let (asked, answered): (Vec<&Seen>, Vec<&Seen>) =
            operations.given().partition(|seen| self.is_request(seen.record));
        !answered.is_empty()
            && answered
                .iter()
                .all(|seen| asked.iter().all(|own| own.number != seen.number))
    }

    /// Some records may be about the test, as a fault or a summary is.
    fn draft_strays(&self) -> Vec<String> {
        let needed = if self.dialect == Dialect::Events {
            Role::Client
        } else {
            Role::Op
        };
        let field = self.field(needed).filter(|field| {
            field.given().len() < self.sample.records
                && (0..self.sample.records).all(|record| field.at(record).is_some() || !self.has_data(record))
        });
        Vec::from_iter(field.map(|field| format!("--skip-if {}=null", field.name)))
    }

    /// Says what each unknown operation is, by the fields that its records have.
    fn draft_verbs(&self) -> Vec<String> {
        let Some(operations) = self.field(Role::Op) else {
            return Vec::new();
        };
        let mut unknown = list_words(operations);
        unknown.retain(|word| self.naming().function(word).is_err());
        let options: Vec<String> = unknown
            .iter()
            .take(CODES_MAX)
            .map(|word| self.draft_verb(operations, word))
            .collect();
        let ignored: Vec<String> = unknown.iter().map(|word| format!("--ignore-op {word}")).collect();
        let mut choices = together(&options);
        // Beside operations that write and read, the others may be those of the test itself.
        if self.count(is_read) > 0 && self.count(takes_value) > 0 && ignored != options {
            choices.splice(..0, together(&ignored));
        }
        choices
    }

    fn draft_verb(&self, operations: &SeenField, word: &str) -> String {
        if let Some(function) = separate_words(word)
            .split(' ')
            .filter(|part| part.len() > 1)
            .find(|part| {
                self.naming()
                    .function(part)
                    .is_ok_and(|it| matches!(it, Function::Row(_)))
            })
        {
            return format!("--op {function}={word}");
        }
        let records: Vec<usize> = operations
            .given()
            .filter(|seen| seen.word == word)
            .map(|seen| seen.record)
            .collect();
        let has = |role: Role| {
            self.sample.fields.iter().any(|field| {
                let is_meant = self.naming().role(&field.name).map_or_else(
                    || hints_at(field, role) && (role == Role::Output || !hints_at(field, Role::Output)),
                    |own| own == role,
                );
                is_meant
                    && records.iter().any(|&record| {
                        field.at(record).is_some_and(Seen::is_data) && (role == Role::Output || self.is_request(record))
                    })
            })
        };
        let ours = if has(Role::From) {
            "cas"
        } else if has(Role::Value) && !self.only_repeats(&records) {
            "write"
        } else if has(Role::Output) || has(Role::Value) || self.count(is_read) == 0 && self.dialect == Dialect::Events {
            "read"
        } else if has(Role::Key) {
            "delete"
        } else {
            return format!("--ignore-op {word}");
        };
        format!("--op {ours}={word}")
    }

    /// Returns whether most values of `records` were in an earlier record, as what is read has been written.
    fn only_repeats(&self, records: &[usize]) -> bool {
        let values = self
            .field(Role::Value)
            .or_else(|| self.list_free().into_iter().find(|field| hints_at(field, Role::Value)));
        let Some(values) = values else { return false };
        let own: Vec<&Seen> = records.iter().filter_map(|&record| values.at(record)).collect();
        let firsts = own
            .iter()
            .filter_map(|seen| values.given().find(|other| other.number == seen.number));
        2 * firsts.filter(|first| !records.contains(&first.record)).count() > own.len()
    }

    fn draft_values(&self) -> Vec<String> {
        let is_swap: fn(&OpInfo) -> bool = |info| info.arguments.len() == 2;
        for (role, wanted) in [
            (Role::Value, takes_value as fn(&OpInfo) -> bool),
            (Role::Output, is_read),
            (Role::From, is_swap),
            (Role::To, is_swap),
        ] {
            let ours = Dialect::Operations.name(role);
            // An event has its answer in the completion, and its arguments in the invocation.
            let is_borne = |field: &SeenField| {
                self.list_values(field, wanted).iter().any(|seen| {
                    seen.is_data() && (self.types.is_none() || self.is_request(seen.record) != (role == Role::Output))
                })
            };
            let is_there = self.options.find_field(ours).is_some()
                || self.field(role).is_some_and(is_borne)
                || role != Role::From && self.field(Role::Value).is_some_and(is_borne);
            let mut fields = self.list_free();
            fields.retain(|field| is_borne(field) && (!is_outcome(&field.name) || hints_at(field, role)));
            // What reads are invoked with is rather their key.
            fields.retain(|field| {
                role != Role::Value
                    || self.types.is_none()
                    || !self
                        .list_values(field, is_read)
                        .iter()
                        .any(|seen| seen.is_data() && self.is_request(seen.record))
            });
            // Of two columns alike, the later is the value.
            fields.reverse();
            // A value is one that reads find again. What every record has is rather a key, which has fewer values.
            if role == Role::Value
                && fields.iter().any(|field| self.is_found_again(field))
                && !fields.iter().any(|field| hints_at(field, role))
            {
                fields.retain(|field| self.is_found_again(field));
            }
            sort::by_key(&mut fields, |field| {
                (
                    field.given().filter(|seen| seen.tone != Tone::Zero).count() as u64,
                    u64::MAX - field.count_distinct() as u64,
                )
            });
            if !is_there && !fields.is_empty() {
                return offer(ours, role, fields);
            }
        }
        Vec::new()
    }

    fn is_found_again(&self, field: &SeenField) -> bool {
        let written = self.list_values(field, takes_value);
        let read = self.list_values(field, is_read);
        let found = read
            .iter()
            .filter(|seen| written.iter().any(|own| own.number == seen.number));
        !field.is_constant() && 2 * found.count() > read.len()
    }

    /// A key has a fitting name, or else is a column that values do not cross.
    fn draft_key(&self) -> Vec<String> {
        let mut keys = self.list_free();
        keys.retain(|field| {
            let [within, across] = self.count_travel(field);
            let behaves = field.name.ends_with(|last: char| last.is_ascii_digit())
                && !field.is_constant()
                && within > 0
                && across == 0;
            self.field(Role::Key).is_none() && field.repeats() && (hints_at(field, Role::Key) || behaves)
        });
        offer("key", Role::Key, keys)
    }
}

/// Opens every object, so that each value has a path.
struct Flattener<'o>(&'o ReadOptions);

impl Adapter for Flattener<'_> {
    fn unfold<'t>(&self, name: &str, value: &Form<'t>) -> Option<Vec<(String, Form<'t>)>> {
        if self.0.assumes(name, "parts") {
            return crate::mapping::folded::split(name, value);
        }
        // A list that begins with a verb is a command.
        if let Form::Sequence(items) = value
            && items.first().and_then(word).is_some_and(verbs::is_verb)
        {
            return Some(
                items
                    .iter()
                    .enumerate()
                    .map(|(index, item)| (format!("{name}.{index}"), item.clone()))
                    .collect(),
            );
        }
        let Form::Map(entries) = value else { return None };
        let mut parts = Vec::new();
        for (inner, value) in entries {
            let path = format!("{name}.{}", spell(inner)?);
            parts.extend(self.unfold(&path, value).unwrap_or_else(|| vec![(path, value.clone())]));
        }
        Some(parts)
    }

    fn find_type(&self, _: &str) -> Option<&'static str> {
        None
    }

    fn apply(&self, _: &mut Record<'_>, _: &Naming<'_>) -> Result<bool, HistoryError> {
        Ok(true)
    }

    fn finish(&self) -> Option<Record<'static>> {
        None
    }
}
