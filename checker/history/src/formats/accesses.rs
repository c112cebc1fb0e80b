//! Reads the value of a record as a transaction, a transfer or the step of a counter.

use super::builder::Builder;
use super::edn::Form;
use super::records::problem::Problem;
use super::records::role::Role;
use super::text::form::word;
use super::text::grammar::parse_text;
use super::words;
use crate::value::{Atom, Value};
use crate::{History, sort};

/// A transaction as a history holds it.
#[derive(Default)]
pub(crate) struct Accesses {
    /// Each access, without its result.
    pub(crate) asked: Vec<Atom>,
    /// The results of the reads.
    pub(crate) results: Vec<Atom>,
    /// Whether a read has a place for its result.
    pub(crate) has_results: bool,
    pub(super) appends: bool,
    /// Whether a result has items in no order.
    pub(super) reads_unordered: bool,
}

/// Returns the items of a two-element vector.
pub(super) fn pair<'f>(form: &'f Form<'f>) -> Option<(&'f Form<'f>, &'f Form<'f>)> {
    match form {
        Form::Sequence(items) if items.len() == 2 => Some((&items[0], &items[1])),
        _ => None,
    }
}

/// Returns whether `form` has several items and no order among them.
pub(super) fn is_unordered(form: &Form<'_>) -> bool {
    match form {
        Form::Set(items) => items.len() > 1,
        Form::Map(entries) => entries.len() > 1,
        _ => false,
    }
}

/// Returns the canonical name of a transaction access.
pub(crate) fn name_access(name: &str) -> Option<&'static str> {
    match name {
        word if words::PLAIN_ACCESS_READS.contains(word) => Some("r"),
        word if words::PLAIN_ACCESS_WRITES.contains(word) => Some("w"),
        "append" => Some("append"),
        _ if name.len() <= 6 && name.bytes().any(|byte| byte.is_ascii_uppercase()) => {
            name_access(&name.to_ascii_lowercase())
        }
        _ => None,
    }
}

/// Returns whether `value` is a vector of accesses, which makes it a transaction regardless of `:f`.
pub(crate) fn is_transaction(value: &Form<'_>) -> bool {
    let is_access = |form: &Form<'_>| match form {
        Form::Sequence(parts) => match &parts[..] {
            [name, _, _] | [name, _, _, Form::Map(_)] => word(name).and_then(name_access).is_some(),
            _ => false,
        },
        _ => false,
    };
    matches!(value, Form::Sequence(forms) if !forms.is_empty() && forms.iter().all(is_access))
}

impl Accesses {
    /// Reads a vector of accesses, or a map of registers that the operation `name` reads or writes.
    pub(crate) fn read(builder: &mut Builder<'_>, name: Option<&str>, value: &Form<'_>) -> Result<Self, Problem> {
        const WHAT: &str = "a transaction is a vector of [:r key value], [:w key value] and [:append key value]";
        let problem = || Problem::in_field(Role::Value, WHAT);
        let mut accesses = Accesses::default();
        match (value, name.and_then(name_access)) {
            (Form::Map(entries), Some(name)) => {
                let mut registers = Vec::with_capacity(entries.len());
                for (register, value) in entries {
                    registers.push((builder.intern(register)?, value));
                }
                let history = &builder.history;
                sort::by(&mut registers, &|one, other| {
                    history.value(one.0).cmp(&history.value(other.0))
                });
                for (register, value) in registers {
                    accesses.add(builder, name, register, std::slice::from_ref(value))?;
                }
            }
            (Form::Sequence(forms), _) => {
                for (place, form) in forms.iter().enumerate() {
                    let inside = |problem: Problem| problem.at(Role::Value).inside(place);
                    let named;
                    let parts = match form {
                        Form::Sequence(parts) => parts,
                        Form::Map(entries) => {
                            named = list_parts(entries).ok_or_else(|| inside(problem()))?;
                            &named
                        }
                        _ => return Err(inside(problem())),
                    };
                    let name = parts.first().and_then(word).and_then(name_access);
                    let name = name.ok_or_else(|| inside(problem().inside(0)))?;
                    // A read may be invoked without a place for its result.
                    if !matches!((name, &parts[1..]), ("r", [_]) | (_, [_, _] | [_, _, Form::Map(_)])) {
                        return Err(inside(problem()));
                    }
                    let key = builder.intern(&parts[1]).map_err(inside)?;
                    accesses.add(builder, name, key, &parts[2..]).map_err(inside)?;
                }
            }
            _ => return Err(problem()),
        }
        Ok(accesses)
    }

    /// Adds an access. `rest` is its value, and then its hints.
    fn add(&mut self, builder: &mut Builder<'_>, name: &str, key: Atom, rest: &[Form<'_>]) -> Result<(), Problem> {
        let mut parts = vec![builder.intern_value(Value::Text(name))?, key];
        let value = rest.first().unwrap_or(&Form::Nil);
        self.appends |= name == "append";
        if name == "r" {
            self.has_results |= !rest.is_empty();
            self.reads_unordered |= is_unordered(value);
            self.results.push(builder.intern(value)?);
        } else {
            parts.push(builder.intern(value)?);
        }
        parts.extend(rest.get(1).map(|hints| builder.intern(hints)).transpose()?);
        self.asked.push(builder.intern_list(&parts)?);
        Ok(())
    }
}

/// Returns the parts of an access that is written as an operation is: `{"op": "r", "key": "x", "value": 1}`.
fn list_parts<'f>(entries: &[(Form<'f>, Form<'f>)]) -> Option<Vec<Form<'f>>> {
    let mut parts = vec![None; entries.len()];
    for (name, value) in entries {
        let place = match word(name)? {
            word if words::PLAIN_ACCESS_KINDS.contains(word) => 0,
            word if words::PLAIN_KEYS.contains(word) => 1,
            word if words::PLAIN_ACCESS_VALUES.contains(word) => 2,
            _ => return None,
        };
        *parts.get_mut(place)? = Some(value.clone());
    }
    parts.into_iter().collect()
}

/// Returns whether two accesses are the same, apart from hints and from a value that only one of them knows.
pub(super) fn is_same_access(history: &History, one: Atom, other: Atom) -> bool {
    let mut parts = history.items(one).iter().zip(history.items(other)).take(3);
    parts.all(|(one, other)| one == other || *one == Atom::Null || *other == Atom::Null)
}

pub(super) fn is_read(history: &History, access: Atom) -> bool {
    history
        .items(access)
        .first()
        .is_some_and(|&name| history.value(name) == Value::Text("r"))
}

/// Replaces each null in `known` with the corresponding part of `other`.
pub(super) fn fill_in(builder: &mut Builder<'_>, known: Atom, other: Atom) -> Result<Atom, Problem> {
    let (mut parts, others) = (
        builder.history.items(known).to_vec(),
        builder.history.items(other).to_vec(),
    );
    match known {
        Atom::Null => Ok(other),
        Atom::List(_) if known != other && parts.len() == others.len() => {
            for (part, other) in parts.iter_mut().zip(others) {
                *part = fill_in(builder, *part, other)?;
            }
            builder.intern_list(&parts)
        }
        _ => Ok(known),
    }
}

/// Reads a transfer written as `[from to amount]` or `{:from …, :to …, :amount …}`.
pub(crate) fn read_transfer(builder: &mut Builder<'_>, value: &Form<'_>) -> Result<Atom, Problem> {
    const NAMES: [&str; 3] = ["from", "to", "amount"];
    let Form::Map(entries) = value else {
        return builder.intern(value);
    };
    let mut parts = Vec::new();
    for name in NAMES {
        let what = "the `:value` of a :transfer is [from to amount], or a map {:from …, :to …, :amount …}";
        let entry = entries
            .iter()
            .find(|(key, _)| word(key).is_some_and(|key| key.eq_ignore_ascii_case(name)));
        parts.push(builder.intern(&entry.ok_or_else(|| Problem::whole(what))?.1)?);
    }
    for name in entries
        .iter()
        .filter_map(|(key, _)| word(key))
        .filter(|name| !NAMES.contains(name))
    {
        builder.count_unknown(name)?;
    }
    builder.intern_list(&parts)
}

/// Returns `steps` times `value`, treating nil as 1.
pub(super) fn stepped(steps: i64, value: &Form<'_>) -> Result<Atom, Problem> {
    match word(value)
        .map(|text| parse_text(text.trim_end_matches('-')))
        .as_ref()
        .unwrap_or(value)
    {
        Form::Nil => Ok(Atom::Integer(steps)),
        Form::Integer(amount) if amount.checked_mul(steps).is_some() => Ok(Atom::Integer(steps * amount)),
        _ => Err(Problem::in_field(
            Role::Value,
            "a counter goes up or down by an integer, or by one where the value is null",
        )),
    }
}
