//! Builds the fields of the simulator's own events.
//!
//! The world is generic, so each system's crate compiles it. `json!` would put a map's insertions at each of its many
//! events, and this puts only a call there.

use serde::Serialize;
use serde_json::{Map, Value};

/// The value of one field.
pub(crate) trait FieldValue {
    fn to_json(&self) -> Value;
}

impl<T: Serialize> FieldValue for T {
    fn to_json(&self) -> Value {
        serde_json::json!(self)
    }
}

/// Returns a JSON object with these fields.
#[inline(never)]
pub(crate) fn object(fields: &[(&str, &dyn FieldValue)]) -> Value {
    let mut map = Map::new();
    for &(name, value) in fields {
        map.insert(name.to_owned(), value.to_json());
    }
    Value::Object(map)
}
