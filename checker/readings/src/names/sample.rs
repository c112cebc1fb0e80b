//! The first records of a file, field by field.

use std::ops::ControlFlow;

use crate::mapping::remarks::{has_accesses, is_remark};
use crate::mapping::{folded, results, transactions};
use checker_core::history::SHOWN_CHARS_MAX;
use checker_core::history::edn::Form;
use checker_core::internal::formats::{
    Meaning, Moment, Record, Role, Tone, Words, identify, is_same_name, parse_flag, separate_words, shorten, stem,
    word, words,
};

/// The name under which a sample has what `--invoke-if` says of each record.
pub(super) const STATED_TYPE: &str = "@type";

pub(super) const RECORDS_MAX: usize = 1_000;
const BYTES_MAX: u64 = 1 << 18;
const FIELDS_MAX: usize = 64;

#[derive(Default)]
pub(super) struct Sample {
    pub(super) records: usize,
    /// Whether the file may have more.
    pub(super) is_cut: bool,
    /// Whether any record was left out as [a remark](is_remark).
    pub(super) has_remarks: bool,
    pub(super) fields: Vec<SeenField>,
    /// The only array of records in the first record.
    array: Option<String>,
    /// Whether a rule says which records are invocations.
    has_stated_types: bool,
    /// Whether a field holds an object without entries.
    pub(super) has_empty_objects: bool,
}

pub(super) struct SeenField {
    pub(super) name: String,
    /// The number of records that have it, even as null.
    pub(super) mentions: usize,
    /// The records that have `-` in it.
    pub(super) dashes: Vec<usize>,
    /// The values that are not null.
    values: Vec<Seen>,
}

pub(super) struct Seen {
    pub(super) record: usize,
    /// The start of a text; empty for any other value.
    pub(super) word: String,
    pub(super) tone: Tone,
    pub(super) number: i64,
    /// The length of a list.
    pub(super) items: Option<usize>,
    /// The numbers of its last two items.
    pub(super) pair: Option<[i64; 2]>,
    pub(super) is_flag: bool,
    /// Whether it is a `Result` of Rust.
    pub(super) is_result: bool,
    /// Whether it has several of our fields in it.
    is_folded: bool,
    pub(super) has_ends: bool,
    /// Whether it is an object that names an operation, and whether it is one with a key whose value is null.
    has_verb: bool,
    has_bare_key: bool,
    pub(super) has_accesses: bool,
    pub(super) is_our_transaction: bool,
    /// The numbers of its keys and values, if it can be a read set or a write set.
    pub(super) entries: Vec<[i64; 2]>,
    pub(super) time: Option<Moment>,
}

fn find_array(record: &Record<'_>) -> Option<String> {
    let is_record = |form: &Form<'_>| matches!(form, Form::Map(entries) if entries.len() > 3);
    let arrays = record
        .fields
        .others
        .iter()
        .filter(|other| matches!(&other.value, Form::Sequence(items) if items.first().is_some_and(is_record)));
    let name = &super::only(arrays)?.name;
    // Only JSON is read so.
    record.text.contains(&format!("\"{name}\"")).then(|| name.to_string())
}

impl Sample {
    pub(super) fn new(has_stated_types: bool) -> Self {
        Sample {
            has_stated_types,
            ..Sample::default()
        }
    }

    /// Returns the field that has the records, if each of the `files` is one object around them.
    pub(super) fn find_wrapped(&self, files: usize) -> Option<&str> {
        self.array.as_deref().filter(|_| self.records <= files)
    }

    /// Keeps the values of the field `name` only in `records`, which are in order.
    pub(super) fn confine(&mut self, name: &str, records: &[usize]) {
        for field in self.fields.iter_mut().filter(|field| is_same_name(&field.name, name)) {
            field.values.retain(|seen| records.binary_search(&seen.record).is_ok());
        }
    }

    /// Lets the numbers in the field `name` count as words, as the codes of operations do.
    pub(super) fn spell_codes(&mut self, name: &str) {
        for field in self.fields.iter_mut().filter(|field| is_same_name(&field.name, name)) {
            for seen in field.values.iter_mut().filter(|seen| seen.word.is_empty()) {
                seen.word = seen.spell();
            }
        }
    }

    /// Returns the fields that are objects of a request or a response. Where objects are written, they are data.
    pub(super) fn list_folded(&self) -> Vec<String> {
        let envelope = self.find_envelope().map(|field| &*field.name);
        let objects = self
            .fields
            .iter()
            .filter(|field| field.given().any(|seen| seen.is_folded) || envelope == Some(&field.name));
        let is_request = |name: &str| folded::names_request(name) || envelope == Some(name);
        let names: Vec<&str> = objects.map(|field| &*field.name).collect();
        if names
            .iter()
            .any(|name| Role::Value.rank_name(name).is_some() && !is_request(name))
        {
            return Vec::new();
        }
        names
            .into_iter()
            .filter(|name| {
                is_request(name) || words::WRAPPERS.contains(&stem(name)) || Role::Output.rank_name(name).is_some()
            })
            .map(str::to_owned)
            .collect()
    }

    /// Returns the object, under any name, in which a logging library has put the driver's fields.
    fn find_envelope(&self) -> Option<&SeenField> {
        let has_verbs = self.fields.iter().any(|field| {
            !field.is_constant() && field.given().any(|seen| crate::verbs::is_verb(&seen.word))
                || matches!(&*stem(&field.name), "op" | "f")
        });
        let has_keys = self
            .fields
            .iter()
            .any(|field| Role::Key.rank_name(&field.name).is_some());
        // Data would be missing from some record, and would not have what the record itself lacks.
        super::only(self.fields.iter().filter(|field| {
            field.given().len() == self.records
                && field.given().any(|seen| {
                    seen.has_verb && (!has_verbs || field.has_stem("attributes") && !has_keys)
                        || seen.has_bare_key && !has_keys
                })
        }))
    }

    /// Adds a record none of whose fields has a role, and says whether that is enough.
    pub(super) fn add(&mut self, record: &Record<'_>) -> ControlFlow<()> {
        if self.records == 0 {
            self.array = find_array(record);
        }
        // Columns that have only numbers for names show nothing.
        let is_numbered = record.fields.others.first().is_some_and(|field| field.name == "1");
        if !is_numbered && record.stated.is_empty() && is_remark(record) && record.place.byte < BYTES_MAX {
            self.has_remarks = true;
            return ControlFlow::Continue(());
        }
        let mut typed = None;
        if self.has_stated_types {
            let kind = if record.stated.has(Meaning::Invoke) {
                "invoke"
            } else {
                "ok"
            };
            typed
                .insert(record.clone())
                .push(STATED_TYPE.into(), Form::Keyword(kind));
        }
        for other in &typed.as_ref().unwrap_or(record).fields.others {
            self.has_empty_objects |= other.value == Form::Map(Vec::new());
            if self.fields.len() < FIELDS_MAX
                && other.name.len() <= SHOWN_CHARS_MAX
                && self.fields.iter().all(|field| field.name != other.name)
            {
                self.fields.push(SeenField {
                    name: other.name.to_string(),
                    mentions: 0,
                    dashes: Vec::new(),
                    values: Vec::new(),
                });
            }
            let value = &other.value;
            let Some(field) = self.fields.iter_mut().find(|field| field.name == other.name) else {
                continue;
            };
            field.mentions += 1;
            field.dashes.extend((word(value) == Some("-")).then_some(self.records));
            if *value != Form::Nil && !matches!(word(value), Some("" | "-")) {
                let result = results::split(value);
                let (tone, number) = Tone::of_value(match &result {
                    Some(Ok(answer)) => answer,
                    _ => value,
                });
                // Fields that the user has joined differ if any of them does.
                let number = if other.name.contains('+') {
                    identify(&format!("{value:?}"))
                } else {
                    number
                };
                let text = word(value).unwrap_or_default();
                let may_be_time = text.is_empty() || text.len() < 64 && !matches!(tone, Tone::Word | Tone::Success);
                field.values.push(Seen {
                    record: self.records,
                    word: shorten(text),
                    tone,
                    number,
                    items: if let Form::Sequence(items) = value {
                        Some(items.len())
                    } else {
                        None
                    },
                    pair: match value {
                        Form::Sequence(items) => items
                            .last_chunk()
                            .map(|pair| pair.each_ref().map(|item| Tone::of_value(item).1)),
                        _ => None,
                    },
                    is_flag: parse_flag(value).is_some(),
                    has_verb: folded::has_verb(value),
                    has_bare_key: folded::list_parts(value, Role::Key).count() > 0
                        && folded::list_parts(value, Role::Value).any(|part| *part == Form::Nil),
                    has_accesses: has_accesses(value),
                    is_our_transaction: transactions::is_ours(value),
                    entries: transactions::read_set(value)
                        .iter()
                        .flatten()
                        .map(transactions::number_entry)
                        .collect(),
                    is_result: result.is_some(),
                    has_ends: folded::split_ends(value).is_some(),
                    is_folded: folded::has_parts(&other.name, value),
                    time: may_be_time.then(|| Moment::parse(value)).flatten(),
                });
            }
        }
        self.records += 1;
        if self.records < RECORDS_MAX && record.place.byte < BYTES_MAX {
            ControlFlow::Continue(())
        } else {
            self.is_cut = true;
            ControlFlow::Break(())
        }
    }
}

impl Seen {
    /// Returns a word, a flag or an integer as the user would type it, and nothing for another value.
    pub(super) fn spell(&self) -> String {
        match self.tone {
            _ if !self.word.is_empty() => self.word.clone(),
            Tone::True | Tone::False => (self.tone == Tone::True).to_string(),
            Tone::Zero | Tone::Number => self.number.to_string(),
            _ => String::new(),
        }
    }

    /// Returns whether it is more than an acknowledgement, an error, or what a struct has in a field that it never set.
    pub(super) fn is_data(&self) -> bool {
        (Tone::Number..=Tone::Word).contains(&self.tone)
    }
}

impl SeenField {
    pub(super) fn given(&self) -> std::slice::Iter<'_, Seen> {
        self.values.iter()
    }

    /// Returns whether the [`stem`] of its name is one of the words in `stems`.
    pub(super) fn is_named(&self, stems: Words) -> bool {
        stems.contains(&stem(&self.name))
    }

    pub(super) fn has_stem(&self, wanted: &str) -> bool {
        stem(&self.name) == wanted
    }

    pub(super) fn at(&self, record: usize) -> Option<&Seen> {
        let place = self.values.binary_search_by_key(&record, |seen| seen.record).ok()?;
        Some(&self.values[place])
    }

    pub(super) fn count_distinct(&self) -> usize {
        checker_core::sort::distinct(self.given().map(|seen| seen.number)).len()
    }

    /// Counts the different pairs of its value and that of `other`.
    pub(super) fn count_pairs(&self, other: &SeenField) -> usize {
        let pairs = self
            .given()
            .map(|seen| (other.at(seen.record).map(|own| own.number), seen.number));
        checker_core::sort::distinct(pairs).len()
    }

    /// Returns whether `record` has a value, and the record before it has the same.
    pub(super) fn is_as_before(&self, record: usize) -> bool {
        self.at(record)
            .zip(self.at(record - 1))
            .is_some_and(|(own, before)| own.number == before.number)
    }

    pub(super) fn is_constant(&self) -> bool {
        self.given().all(|seen| seen.number == self.values[0].number)
    }

    pub(super) fn is_unset(&self) -> bool {
        self.given().all(|seen| seen.tone == Tone::Zero)
    }

    pub(super) fn repeats(&self) -> bool {
        self.count_distinct() < self.values.len()
    }

    pub(super) fn is_time(&self) -> bool {
        self.given().all(|seen| seen.time.is_some()) && self.given().any(|seen| seen.time != self.values[0].time)
    }

    /// Returns whether most values are times at or after those of `call`, in its unit. Others may mean never.
    pub(super) fn follows(&self, call: &SeenField) -> bool {
        let later = self
            .given()
            .filter(|seen| call.values.get(seen.record).is_some_and(|call| seen.time >= call.time));
        2 * later.count() > self.values.len()
            && self
                .unit(true)
                .zip(call.unit(true))
                .is_none_or(|(own, other)| own == other)
    }

    /// Returns the field's unit in nanoseconds, if its values or its name say it. A moment may count from 1970.
    pub(super) fn unit(&self, is_moment: bool) -> Option<u64> {
        let first = self.values.first()?;
        if first.word.contains([':', 's']) {
            return Some(1_000_000_000);
        }
        let named = separate_words(&self.name).split(' ').find_map(|word| match word {
            word if words::NANOSECONDS.contains(word) => Some(1),
            word if words::MICROSECONDS.contains(word) => Some(1_000),
            word if words::MILLISECONDS.contains(word) => Some(1_000_000),
            word if words::SECONDS.contains(word) && self.name.is_ascii() => Some(1_000_000_000),
            _ => None,
        });
        named.or_else(|| first.time.filter(|_| is_moment)?.unit_since_1970())
    }
}
