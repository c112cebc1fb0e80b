//! Commands and replies as JSON text, for any type that serde can describe.
//!
//! The text is what `serde_json` writes, with the keys of every map in order, so a `HashMap` has one encoding. What
//! JSON cannot hold becomes an object with one special key:
//!
//! | value | text |
//! |---|---|
//! | a map with a key that is no string, or that begins with `$` | `{"$map":[[key,value],…]}` |
//! | an integer beyond 64 bits, a float that is not finite | `{"$number":"…"}` |
//! | `Some(None)`, `Some(())` | `{"$some":null}` |

mod read;
mod write;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Error, Value};
use squall_run::operation::own::{MAP, NUMBER, OBJECTION, SOME};

pub(super) fn encode<T: Serialize>(value: &T) -> Result<String, Error> {
    Ok(value.serialize(write::Writer)?.to_string())
}

pub(super) fn decode<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    T::deserialize(read::Reader(&parse(text)?))
}

/// Is not generic, so that no user's crate compiles the parser again.
fn parse(text: &str) -> Result<Value, Error> {
    let value = serde_json::from_str(text)?;
    Ok(match find_only_field(&value) {
        // An objection is no part of the command that it wraps.
        Some((OBJECTION, objection)) => objection["command"].clone(),
        _ => value,
    })
}

/// Returns the key and the value of an object that has only one.
fn find_only_field(value: &Value) -> Option<(&str, &Value)> {
    let fields = value.as_object().filter(|fields| fields.len() == 1)?;
    fields.iter().next().map(|(key, value)| (key.as_str(), value))
}
