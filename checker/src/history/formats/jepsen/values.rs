//! Converts the `:value` of an event to a plain value, a transaction or a transfer.

use super::event::{Problem, word};
use crate::history::formats::edn::Form;
use crate::history::{LIST_DEPTH_MAX, OwnedValue, Value};
use crate::sort;

/// Returns the items of a two-element vector.
pub(super) fn pair<'f>(form: &'f Form<'f>) -> Option<(&'f Form<'f>, &'f Form<'f>)> {
    match form {
        Form::Sequence(items) => match &items[..] {
            [first, second] => Some((first, second)),
            _ => None,
        },
        _ => None,
    }
}

/// Returns the canonical name of a transaction access.
fn access(name: &str) -> Option<&'static str> {
    match name {
        "r" | "read" | "get" => Some("r"),
        "w" | "write" | "put" => Some("w"),
        "append" => Some("append"),
        _ => None,
    }
}

/// Returns whether `value` is a vector of accesses, which makes it a transaction regardless of `:f`.
pub(super) fn is_transaction(value: &Form<'_>) -> bool {
    let is_access = |form: &Form<'_>| match form {
        Form::Sequence(parts) => match &parts[..] {
            [name @ (Form::Keyword(_) | Form::Text(_)), _, _] | [name, _, _, Form::Map(_)] => {
                word(name).and_then(access).is_some()
            }
            _ => false,
        },
        _ => false,
    };
    matches!(value, Form::Sequence(forms) if !forms.is_empty() && forms.iter().all(is_access))
}

/// Splits a transaction into its accesses, with read results removed, and those results.
pub(super) fn accesses(value: &Form<'_>) -> Result<(OwnedValue, Vec<OwnedValue>), Problem> {
    const WHAT: &str = "a transaction is a vector of [:r key value], [:w key value] and [:append key value]";
    let problem = || Problem::of("value", WHAT);
    let Form::Sequence(forms) = value else {
        return Err(problem());
    };
    let (mut asked, mut read) = (Vec::new(), Vec::new());
    for (place, form) in forms.iter().enumerate() {
        let Form::Sequence(parts) = form else {
            return Err(problem().inside(place));
        };
        let ([name, key, value] | [name, key, value, Form::Map(_)]) = &parts[..] else {
            return Err(problem().inside(place));
        };
        let Some(name) = word(name).and_then(access) else {
            return Err(problem().inside(0).inside(place));
        };
        let inside = |item| move |problem: Problem| problem.inside(item).inside(place);
        let key = value_of(key).map_err(inside(1))?;
        let value = value_of(value).map_err(inside(2))?;
        let mut access = vec![OwnedValue::Text(name.to_owned()), key];
        if name == "r" {
            read.push(value);
        } else {
            access.push(value);
        }
        access.extend(parts.get(3).map(value_of).transpose().map_err(inside(3))?);
        asked.push(OwnedValue::List(access));
    }
    Ok((OwnedValue::List(asked), read))
}

/// Returns the invocation's accesses with the hints from the completion, which alone can know them. Returns `None` if
/// neither has hints.
pub(super) fn with_hints(asked: Value<'_>, completed: Value<'_>) -> Option<OwnedValue> {
    const HINTS: usize = 3;
    let (Value::List(asked), Value::List(completed)) = (asked, completed) else {
        return None;
    };
    let hints = |access: Value<'_>| match access {
        Value::List(parts) => parts.get(HINTS).map(OwnedValue::from),
        _ => None,
    };
    asked.iter().chain(completed.iter()).find_map(hints)?;
    let hinted = |(place, access)| {
        let mut access = OwnedValue::from(access);
        if let OwnedValue::List(parts) = &mut access {
            parts.truncate(HINTS);
            parts.extend(completed.get(place).and_then(hints));
        }
        access
    };
    Some(OwnedValue::List(asked.iter().enumerate().map(hinted).collect()))
}

/// Parses a multi-register read or write, given as a map {register value}, into accesses and results. Returns `None`
/// for any other operation.
pub(super) fn registers(
    function: Option<&str>,
    value: &Form<'_>,
) -> Option<Result<(OwnedValue, Vec<OwnedValue>), Problem>> {
    let Form::Map(entries) = value else { return None };
    let name = function.and_then(access).filter(|_| !entries.is_empty())?;
    let entry = |(register, value): &(Form<'_>, Form<'_>)| Ok((value_of(register)?, value_of(value)?));
    let pairs: Result<Vec<_>, Problem> = entries.iter().map(entry).collect();
    Some(pairs.map(|mut pairs| {
        sort::by(&mut pairs, &Ord::cmp);
        let (mut asked, mut read) = (Vec::new(), Vec::new());
        for (register, value) in pairs {
            let mut access = vec![OwnedValue::Text(name.to_owned()), register];
            if name == "r" {
                read.push(value);
            } else {
                access.push(value);
            }
            asked.push(OwnedValue::List(access));
        }
        (OwnedValue::List(asked), read)
    }))
}

/// Parses a transfer written as `[from to amount]` or `{:from …, :to …, :amount …}`.
pub(super) fn transfer(value: &Form<'_>) -> Result<OwnedValue, Problem> {
    let Form::Map(entries) = value else {
        return value_of(value);
    };
    let field = |name: &str| {
        let entry = entries.iter().find(|(key, _)| word(key) == Some(name));
        entry.map(|(_, value)| value_of(value))
    };
    match (field("from"), field("to"), field("amount")) {
        (Some(from), Some(to), Some(amount)) => Ok(OwnedValue::List(vec![from?, to?, amount?])),
        _ => Err(Problem::of(
            "value",
            "the `:value` of a :transfer is [from to amount], or a map {:from …, :to …, :amount …}",
        )),
    }
}

/// The items of a vector, list or set.
pub(super) fn items<'f>(value: &'f Form<'f>) -> Option<&'f [Form<'f>]> {
    match value {
        Form::Sequence(items) | Form::Set(items) => Some(items),
        _ => None,
    }
}

/// Returns whether `value` is or contains null.
pub(super) fn has_null(value: Value<'_>) -> bool {
    match value {
        Value::Null => true,
        Value::List(items) => items.iter().any(has_null),
        _ => false,
    }
}

/// Replaces each null in `asked` with the corresponding part of `told`.
pub(super) fn filled_in(asked: OwnedValue, told: OwnedValue) -> OwnedValue {
    match (asked, told) {
        (OwnedValue::Null, told) => told,
        (OwnedValue::List(asked), OwnedValue::List(told)) if asked.len() == told.len() => {
            let items = asked.into_iter().zip(told);
            OwnedValue::List(items.map(|(asked, told)| filled_in(asked, told)).collect())
        }
        (asked, _) => asked,
    }
}

/// Converts a form to a value. Types that values do not support (floats, booleans, characters) compare by their text.
/// Sets and maps are sorted, so their order in the file does not matter.
pub(super) fn value_of(form: &Form<'_>) -> Result<OwnedValue, Problem> {
    nested_value_of(form, 0)
}

fn nested_value_of(form: &Form<'_>, depth: usize) -> Result<OwnedValue, Problem> {
    match form {
        Form::Nil => Ok(OwnedValue::Null),
        Form::Integer(integer) => Ok(OwnedValue::Integer(*integer)),
        Form::Text(text) => Ok(OwnedValue::Text(text.clone().into_owned())),
        Form::Keyword(keyword) => Ok(OwnedValue::Text((*keyword).to_owned())),
        Form::Boolean(value) => Ok(OwnedValue::Other(value.to_string())),
        Form::Other(token) => Ok(OwnedValue::Other(token.clone().into_owned())),
        Form::Sequence(_) | Form::Set(_) | Form::Map(_) if depth >= LIST_DEPTH_MAX => {
            Err(Problem::of("value", "a value is nested deeper than 8 vectors"))
        }
        Form::Sequence(items) | Form::Set(items) => {
            let items = items.iter().enumerate();
            let items =
                items.map(|(place, item)| nested_value_of(item, depth + 1).map_err(|problem| problem.inside(place)));
            let mut items = items.collect::<Result<Vec<_>, _>>()?;
            if matches!(form, Form::Set(_)) {
                sort::by(&mut items, &Ord::cmp);
            }
            Ok(OwnedValue::List(items))
        }
        // A map, such as a bank's balances, becomes a list of pairs.
        Form::Map(entries) => {
            let entry = |(key, value): &(Form<'_>, Form<'_>)| {
                let pair = [nested_value_of(key, depth + 1)?, nested_value_of(value, depth + 1)?];
                Ok(OwnedValue::List(pair.to_vec()))
            };
            let mut entries = entries.iter().map(entry).collect::<Result<Vec<_>, _>>()?;
            sort::by(&mut entries, &Ord::cmp);
            Ok(OwnedValue::List(entries))
        }
    }
}
