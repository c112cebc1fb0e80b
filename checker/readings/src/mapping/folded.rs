//! Fields that hold several of ours: an object, a variant of a Rust enum, or a command such as `SET x 1`.

use checker_core::internal::formats::{Record, Role, parse_text, stem, word, words};

use crate::verbs;
use checker_core::history::edn::Form;

/// Returns the parts of an object that have a usual name for `role`.
pub(crate) fn list_parts<'f, 't>(value: &'f Form<'t>, role: Role) -> impl Iterator<Item = &'f Form<'t>> {
    let entries = if let Form::Map(entries) = value {
        &entries[..]
    } else {
        &[]
    };
    entries
        .iter()
        .filter_map(move |(name, part)| role.rank_name(word(name)?).map(|_| part))
}

/// Returns whether an object names an operation, perhaps in an object inside it.
pub(crate) fn has_verb(value: &Form<'_>) -> bool {
    let Form::Map(entries) = value else { return false };
    list_parts(value, Role::Op).filter_map(word).any(verbs::is_verb) || entries.iter().any(|(_, inner)| has_verb(inner))
}

/// Returns whether a field called `name` may hold the operation with its arguments.
pub(crate) fn names_request(name: &str) -> bool {
    words::REQUESTS.contains(&stem(name)) || may_name_operation(name)
}

/// A column of a table without a header has only a number.
fn may_name_operation(name: &str) -> bool {
    Role::Op.rank_name(name).is_some() || name.parse::<u16>().is_ok()
}

/// Returns whether `tag`, the only name in the field `name`, is an operation. An argument may be called `member` too.
pub(crate) fn is_variant(name: &str, tag: &str) -> bool {
    verbs::is_verb(tag)
        && (Role::Op.rank_name(name).is_some()
            || names_request(name) && tag.starts_with(char::is_uppercase) && Role::Value.rank_name(tag).is_none())
}

pub(crate) fn has_parts(name: &str, value: &Form<'_>) -> bool {
    let Form::Map(entries) = value else {
        return split_command(name, value).is_some();
    };
    let mut names = entries.iter().filter_map(|(name, _)| word(name));
    names.any(|inner| {
        words::REQUEST_PARTS.contains(&inner.to_ascii_lowercase())
            || Role::Call.rank_name(inner).is_some()
            || entries.len() == 1 && is_variant(name, inner)
    })
}

/// Returns the parts of the field `name`, under names such as `request.key`. The operation keeps the field's name.
pub(crate) fn split<'t>(name: &str, value: &Form<'t>) -> Option<Vec<(String, Form<'t>)>> {
    let Form::Map(entries) = value else {
        return split_command(name, value);
    };
    if let [(tag, inside)] = &entries[..]
        && word(tag).is_some_and(|tag| is_variant(name, tag))
    {
        let mut parts = match inside {
            Form::Map(entries) => name_entries(name, entries),
            Form::Sequence(_) => vec![(format!("{name}.args"), inside.clone())],
            _ => vec![(format!("{name}.args"), Form::Sequence(vec![inside.clone()]))],
        };
        parts.push((name.to_owned(), tag.clone()));
        return Some(parts);
    }
    Some(name_entries(name, entries))
}

fn name_entries<'t>(outer: &str, entries: &[(Form<'t>, Form<'t>)]) -> Vec<(String, Form<'t>)> {
    let mut parts = Vec::new();
    for (name, value) in entries {
        let name = format!("{outer}.{}", word(name).unwrap_or_default());
        match value {
            // A logging library may put the driver's fields two objects deep.
            Form::Map(inner)
                if has_verb(value) && Role::Value.rank_name(&name).or(Role::Output.rank_name(&name)).is_none() =>
            {
                parts.extend(name_entries(&name, inner));
            }
            _ => parts.push((name, value.clone())),
        }
    }
    parts
}

/// Splits `SET x 1` or `put(x, 1)`. A command with quotes or brackets in its arguments is not understood.
fn split_command<'t>(name: &str, value: &Form<'t>) -> Option<Vec<(String, Form<'t>)>> {
    let Form::Text(std::borrow::Cow::Borrowed(text)) = *value else {
        return None;
    };
    let (verb, rest) = text.strip_suffix(')').unwrap_or(text).split_once([' ', '('])?;
    if rest.contains(['"', '\'', '[', '{', '(', '=']) || !may_name_operation(name) || !verbs::is_verb(verb) {
        return None;
    }
    let arguments = rest.split([' ', ',']).filter(|part| !part.is_empty()).map(parse_text);
    Some(vec![
        (name.to_owned(), Form::Keyword(verb)),
        (format!("{name}.args"), Form::Sequence(arguments.collect())),
    ])
}

/// Takes Redis's `NX`, or a lifetime such as `EX 10`, off the `arguments` of a write, which begin with its value.
pub(crate) fn take_option<'t>(record: &mut Record<'t>, arguments: &mut Vec<Form<'t>>) {
    let option = arguments.get(1).and_then(word).unwrap_or_default().to_ascii_lowercase();
    match (&*option, &arguments[..]) {
        // The readings judge whether the value has expired.
        ("ex" | "px", [_, _, lifetime]) => record.push(option.into(), lifetime.clone()),
        // Only the reply says whether it was set: an `ok`, as a field or as an event, may mean "no error".
        ("nx", [value, _]) if record.field(Role::Ok).is_none() && record.field(Role::Type).is_none() => {
            *record.slot(Role::Op) = Some(Form::Keyword("cas"));
            *record.slot(Role::From) = Some(Form::Nil);
            *record.slot(Role::To) = Some(value.clone());
        }
        _ => return,
    }
    arguments.truncate(1);
}

/// Splits the two values of a compare-and-set, written as `1->2`, `1:2` or `{"old": 1, "new": 2}`.
pub(crate) fn split_ends<'t>(value: &Form<'t>) -> Option<[Form<'t>; 2]> {
    match value {
        Form::Map(entries) if entries.len() == 2 => Some([
            list_parts(value, Role::From).next()?.clone(),
            list_parts(value, Role::To).next()?.clone(),
        ]),
        Form::Text(std::borrow::Cow::Borrowed(text)) => {
            let (from, to) = ["->", "=>", ",", ":", " "]
                .iter()
                .find_map(|mark| text.split_once(mark))?;
            Some([parse_text(from), parse_text(to)])
        }
        _ => None,
    }
}
