//! JSON Schemas for the types used in vocabulary events, defined once per type.

use super::events::{HistoryVerdict, LogMark, RetainedLog, TracedRole};
use serde::Serialize;
use serde_json::{Value, json};

/// One field of an event of the vocabulary.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// The field's key in JSON.
    pub name: &'static str,
    /// A description of the field.
    pub about: &'static str,
    /// The JSON Schema of its values.
    pub form: Value,
}

/// A type with a JSON form that can be described.
pub trait Form {
    /// The JSON Schema of its values.
    fn form() -> Value;
}

impl Form for u64 {
    fn form() -> Value {
        json!({ "type": "integer", "minimum": 0, "maximum": u64::MAX })
    }
}

impl Form for bool {
    fn form() -> Value {
        json!({ "type": "boolean" })
    }
}

impl Form for String {
    fn form() -> Value {
        json!({ "type": "string" })
    }
}

/// Accepts any JSON value.
impl Form for Value {
    fn form() -> Value {
        json!({})
    }
}

impl<T: Form> Form for Option<T> {
    fn form() -> Value {
        json!({ "anyOf": [T::form(), { "type": "null" }] })
    }
}

impl<T: Form> Form for Vec<T> {
    fn form() -> Value {
        json!({ "type": "array", "items": T::form() })
    }
}

impl Form for (u64, u64) {
    fn form() -> Value {
        json!({ "type": "array", "prefixItems": [u64::form(), u64::form()], "items": false, "minItems": 2 })
    }
}

impl Form for LogMark {
    fn form() -> Value {
        object(&[("index", u64::form()), ("term", u64::form())])
    }
}

impl Form for RetainedLog {
    fn form() -> Value {
        object(&[("start", LogMark::form()), ("terms", <Vec<(u64, u64)>>::form())])
    }
}

impl Form for TracedRole {
    fn form() -> Value {
        one_of(&[Self::Follower, Self::PreCandidate, Self::Candidate, Self::Leader])
    }
}

impl Form for HistoryVerdict {
    fn form() -> Value {
        one_of(&[Self::Linearizable, Self::NotLinearizable, Self::Undecided])
    }
}

fn one_of<T: Serialize>(values: &[T]) -> Value {
    json!({ "enum": values })
}

fn object(fields: &[(&str, Value)]) -> Value {
    let names: Vec<&str> = fields.iter().map(|(name, _)| *name).collect();
    let forms: serde_json::Map<String, Value> = fields
        .iter()
        .map(|(name, form)| ((*name).to_owned(), form.clone()))
        .collect();
    json!({ "type": "object", "properties": forms, "required": names })
}
