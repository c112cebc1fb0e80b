//! Writes the accesses of a transaction as ours: `[["r", key, result], ["w", key, value]]`.
//!
//! An access with a part that is not understood is left as it is, for the importer to refuse.

use crate::verbs;
use checker_core::history::HistoryError;
use checker_core::history::edn::Form;
use checker_core::internal::formats::{
    Record, Role, Tone, is_circumstance, is_zero, parse_flag, parse_text, stem, word, words,
};
use checker_core::sort;

/// Where a record has the accesses of its transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Accesses {
    /// In order, in the field that has the role of `value`.
    List { joins_tables: bool },
    /// In two fields of keys with their values.
    Sets { reads: String, writes: String },
}

/// Returns the list or the map that a string holds, as a column of JSON does; or else `form` itself.
fn unquote<'t>(form: &Form<'t>) -> Form<'t> {
    match form {
        Form::Text(text) if text.starts_with(['[', '{']) => parse_text(text).into_owned(),
        _ => form.clone(),
    }
}

fn name_access(verb: &Form<'_>) -> Option<&'static str> {
    match &*verbs::strip(word(verb)?) {
        word if words::ACCESS_READS.contains(word) => Some("r"),
        word if words::ACCESS_WRITES.contains(word) => Some("w"),
        word if words::ACCESS_APPENDS.contains(word) => Some("append"),
        _ => None,
    }
}

/// Returns whether the importer reads `accesses` as they are.
pub(crate) fn is_ours(accesses: &Form<'_>) -> bool {
    let Form::Sequence(accesses) = accesses else {
        return false;
    };
    accesses.iter().all(|access| match access {
        Form::Sequence(parts) => matches!(parts.first().and_then(word), Some("r" | "w" | "append")),
        _ => false,
    })
}

pub(crate) fn read_list<'t>(form: &Form<'t>, joins_tables: bool) -> Option<Vec<Form<'t>>> {
    let Form::Sequence(items) = unquote(form) else {
        return None;
    };
    items
        .iter()
        .map(|item| read_access(item, None, joins_tables).map(Form::Sequence))
        .collect()
}

/// Returns the parts of one access. `kind` is given where the access does not name it.
fn read_access<'t>(form: &Form<'t>, kind: Option<&'static str>, joins_tables: bool) -> Option<Vec<Form<'t>>> {
    match (form, kind) {
        (Form::Sequence(parts), Some(kind)) => Some([&[Form::Keyword(kind)], &parts[..]].concat()),
        (Form::Sequence(parts), None) if parts.len() > 1 => {
            Some([&[Form::Keyword(name_access(&parts[0])?)], &parts[1..]].concat())
        }
        // A variant of a Rust enum: `{"Read": {"key": "x", "value": 1}}`.
        (Form::Map(entries), None) if entries.len() == 1 => {
            read_access(&entries[0].1, Some(name_access(&entries[0].0)?), joins_tables)
        }
        (Form::Map(entries), _) => read_object(entries, kind, joins_tables),
        _ => None,
    }
}

fn read_object<'t>(
    entries: &[(Form<'t>, Form<'t>)],
    kind: Option<&'static str>,
    joins_tables: bool,
) -> Option<Vec<Form<'t>>> {
    let [mut verb, mut table, mut key, mut value, mut output, mut found] = [None; 6];
    for (name, part) in entries {
        let name = word(name)?;
        let slot = match &*stem(name) {
            word if words::ACCESS_TABLES.contains(word) && joins_tables => &mut table,
            word if words::ACCESS_KEYS.contains(word) => &mut key,
            word if words::ACCESS_FOUND_FLAGS.contains(word) => &mut found,
            word if words::ACCESS_LISTS.contains(word) => &mut output,
            // To write an amount may be to add it.
            word if words::ACCESS_AMOUNTS.contains(word) => return None,
            _ if Role::Key.rank_name(name).is_some() => &mut key,
            _ if Role::Value.rank_name(name).is_some() => &mut value,
            _ if Role::Output.rank_name(name).is_some() => &mut output,
            _ if kind.is_none() && name_access(part).is_some() => &mut verb,
            _ if is_circumstance(name) || *part == Form::Nil => continue,
            _ => return None,
        };
        if slot.replace(part).is_some() {
            return None;
        }
    }
    let kind = kind.or_else(|| name_access(verb?))?;
    let value = match (value, output) {
        (None | Some(Form::Nil), Some(_)) if kind == "r" => output,
        (_, None | Some(Form::Nil)) => value,
        _ => return None,
    };
    let value = match found.filter(|_| kind == "r").map(parse_flag) {
        Some(Some(false)) if value.is_none_or(is_zero) => Some(Form::Nil),
        Some(Some(true)) => Some(value?.clone()),
        Some(_) => return None,
        None => value.cloned(),
    };
    let key = match (table, key?) {
        (None, key) => key.clone(),
        (Some(table), Form::Integer(row)) => Form::Text(format!("{}/{row}", word(table)?).into()),
        (Some(table), row) => Form::Text(format!("{}/{}", word(table)?, word(row)?).into()),
    };
    Some([Form::Keyword(kind), key].into_iter().chain(value).collect())
}

/// Reads the keys of a read set or a write set, each with its value.
pub(crate) fn read_set<'t>(form: &Form<'t>) -> Option<Vec<(Form<'t>, Form<'t>)>> {
    let mut entries = Vec::new();
    match unquote(form) {
        Form::Nil => {}
        Form::Map(own) => entries = own,
        Form::Sequence(items) => {
            for item in &items {
                let [_, key, value] = <[_; 3]>::try_from(read_access(item, Some("r"), false)?).ok()?;
                entries.push((key, value));
            }
        }
        _ => return None,
    }
    // Where lists are read a write may be an append, and an object may hold a version beside the value.
    let is_plain = entries
        .iter()
        .all(|(_, value)| !matches!(value, Form::Sequence(_) | Form::Map(_)));
    is_plain.then_some(entries)
}

/// Returns numbers that stand for a key and its value.
pub(crate) fn number_entry((key, value): &(Form<'_>, Form<'_>)) -> [i64; 2] {
    [key, value].map(|part| Tone::of_value(part).1)
}

impl Accesses {
    pub(crate) fn apply(&self, record: &mut Record<'_>) -> Result<(), HistoryError> {
        match self {
            Accesses::List { joins_tables } => {
                for role in [Role::Value, Role::Output] {
                    if let Some(form) = record.slot(role) {
                        *form = read_list(form, *joins_tables).map_or_else(|| unquote(form), Form::Sequence);
                    }
                }
            }
            Accesses::Sets { reads, writes } => *record.slot(Role::Value) = Some(join_sets(record, reads, writes)?),
        }
        record.slot(Role::Op).get_or_insert(Form::Keyword("txn"));
        Ok(())
    }
}

fn join_sets<'t>(record: &mut Record<'t>, reads: &str, writes: &str) -> Result<Form<'t>, HistoryError> {
    const REMEDY: &str = r#"list the accesses in their order, as [["r","x",1],["w","x",2]]"#;
    let sets = [reads, writes].map(|name| read_set(&record.take_other(Some(name)).unwrap_or(Form::Nil)));
    let [Some(read), Some(written)] = sets else {
        return Err(record.place.refuse(format!(
            "`{reads}` or `{writes}` is not keys with plain values; {REMEDY}"
        )));
    };
    let own = sort::distinct(written.iter().map(number_entry));
    if read.iter().any(|entry| own.binary_search(&number_entry(entry)).is_ok()) {
        let what = format!("`{reads}` and `{writes}` have the same value for a key, and either may be first; {REMEDY}");
        return Err(record.place.refuse(what));
    }
    let mut accesses = Vec::new();
    for (kind, entries) in [("r", read), ("w", written)] {
        for (key, value) in entries {
            accesses.push(Form::Sequence(vec![Form::Keyword(kind), key, value]));
        }
    }
    Ok(Form::Sequence(accesses))
}
