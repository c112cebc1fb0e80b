//! Reads the operations of Jepsen's and Maelstrom's Kafka tests as the transactions that the module `kafka` checks.

use super::event::{Event, Type};
use crate::formats::accesses::{Accesses, pair};
use crate::formats::builder::Builder;
use crate::formats::edn::Form;
use crate::formats::records::problem::Problem;
use crate::formats::records::role::Role;
use crate::formats::text::form::word;
use crate::value::{Atom, Value};

const WHAT: &str = "an operation of a Kafka test is a vector of [:send key value] and [:poll], completed as [:send key \
                    [offset value]] and [:poll {key [[offset value] …]}]; for a queue, give `--op enqueue=send --op \
                    dequeue=poll`";

/// Returns whether `value` is a vector of sends and polls.
pub(super) fn is_transaction(value: &Form<'_>) -> bool {
    let is_access = |form: &Form<'_>| match form {
        Form::Sequence(parts) => matches!(parts.first().and_then(word), Some("send" | "poll")),
        _ => false,
    };
    matches!(value, Form::Sequence(forms) if !forms.is_empty() && forms.iter().all(is_access))
}

/// Reads the value of an event of the operation `name`.
pub(super) fn read(builder: &mut Builder<'_>, name: &str, event: &Event<'_>) -> Result<Accesses, Problem> {
    let mut accesses = Accesses::default();
    let wrong = || Problem::in_field(Role::Value, WHAT).offering("--op enqueue=send --op dequeue=poll");
    match (name, event.value) {
        ("crash", _) => {
            let parts = [builder.intern_value(Value::Text(name))?];
            accesses.asked.push(builder.intern_list(&parts)?);
            accesses.results.push(Atom::Null);
        }
        ("assign" | "subscribe", value) => {
            let keys = match value {
                Form::Sequence(keys) | Form::Set(keys) => &keys[..],
                Form::Nil => &[],
                _ => {
                    return Err(Problem::in_field(
                        Role::Value,
                        format!("the `:value` of :{name} is a vector of keys"),
                    ));
                }
            };
            let keys: Result<Vec<Atom>, Problem> = keys.iter().map(|key| builder.intern_name(key)).collect();
            let parts = [builder.intern_value(Value::Text(name))?, builder.intern_list(&keys?)?];
            accesses.asked.push(builder.intern_list(&parts)?);
            let seeks = event.record.flag(Role::Seek)? == Some(true);
            let result = if seeks {
                Value::Text("seek-to-beginning")
            } else {
                Value::Null
            };
            accesses.results.push(builder.intern_value(result)?);
        }
        (_, Form::Sequence(forms)) => {
            for (place, form) in forms.iter().enumerate() {
                let access =
                    read_access(builder, form, event.kind).map_err(|problem| problem.at(Role::Value).inside(place));
                let [asked, result] = access?.ok_or_else(|| wrong().inside(place))?;
                accesses.asked.push(asked);
                accesses.results.push(result);
            }
        }
        _ => return Err(wrong()),
    }
    Ok(accesses)
}

/// Returns a send or a poll and its result, or `None` if `form` is neither.
fn read_access(builder: &mut Builder<'_>, form: &Form<'_>, kind: Type) -> Result<Option<[Atom; 2]>, Problem> {
    let Form::Sequence(parts) = form else { return Ok(None) };
    let Some(name) = parts.first().and_then(word) else {
        return Ok(None);
    };
    let mut asked = vec![builder.intern_value(Value::Text(name))?];
    let result = match (name, &parts[1..]) {
        ("send", [key, sent]) => {
            let (offset, value) = match pair(sent) {
                Some((offset @ (Form::Nil | Form::Integer(_)), value)) if kind != Type::Invoke => (offset, value),
                _ => (&Form::Nil, sent),
            };
            asked.extend([builder.intern_name(key)?, builder.intern(value)?]);
            builder.intern(offset)?
        }
        // A poll without a result is not an empty one.
        ("poll", [] | [Form::Nil]) => Atom::Null,
        ("poll", [Form::Map(keys)]) => {
            let mut polled = Vec::with_capacity(keys.len());
            for (key, records) in keys {
                let records = if *records == Form::Nil {
                    &Form::Sequence(Vec::new())
                } else {
                    records
                };
                let parts = [builder.intern_name(key)?, builder.intern(records)?];
                polled.push(builder.intern_list(&parts)?);
            }
            builder.sort(&mut polled);
            builder.intern_list(&polled)?
        }
        _ => return Ok(None),
    };
    Ok(Some([builder.intern_list(&asked)?, result]))
}
