//! The default encoding of a machine's types, and how deep they may nest.

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use alloc::{format, vec};
use ciborium::Value;
use ciborium::de::Error;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// What [`decode`] says of a value that could overflow the stack. Clients choose such values.
pub(super) const TOO_DEEP: &str = "values are nested more than 256 deep";
/// A machine keeps commands within its own structures, so a snapshot must be allowed more levels than they are.
/// Twice as many would overflow a thread's usual stack in an unoptimised build.
const SNAPSHOT_DEPTH_MAX: usize = 512;

pub(super) fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, String> {
    // Most entries fit, and so need no second allocation.
    let mut bytes = Vec::with_capacity(256);
    ciborium::into_writer(value, &mut bytes).map_err(|error| match error {
        ciborium::ser::Error::Value(why) => why,
        other => other.to_string(),
    })?;
    Ok(bytes)
}

pub(super) fn decode<T: DeserializeOwned>(mut bytes: &[u8]) -> Result<T, String> {
    // A type that borrows its text or bytes while it is read gets them in this buffer, so the longest must fit.
    let mut scratch = vec![0; bytes.len()];
    let decoded = ciborium::de::from_reader_with_buffer(&mut bytes, &mut scratch);
    let value = decoded.map_err(|error| explain(error, TOO_DEEP))?;
    refuse_rest(bytes)?;
    Ok(value)
}

/// Decodes a snapshot that is too deep for [`decode`].
pub(super) fn decode_deep<T: DeserializeOwned>(mut bytes: &[u8]) -> Result<T, String> {
    // ciborium takes either another depth or another buffer. A `Value` needs no buffer, but much more memory.
    let decoded = ciborium::de::from_reader_with_recursion_limit::<Value, _>(&mut bytes, SNAPSHOT_DEPTH_MAX);
    let value = decoded.map_err(|error| explain(error, "values are nested more than 512 deep"))?;
    refuse_rest(bytes)?;
    value.deserialized().map_err(|ciborium::value::Error::Custom(why)| why)
}

fn explain<E>(error: Error<E>, too_deep: &str) -> String {
    match error {
        Error::Io(_) => "the bytes end within a value".to_string(),
        Error::Syntax(offset) => format!("byte {offset} is not CBOR"),
        Error::Semantic(_, why) => why,
        Error::RecursionLimitExceeded => too_deep.to_string(),
    }
}

fn refuse_rest(bytes: &[u8]) -> Result<(), String> {
    if !bytes.is_empty() {
        return Err(format!("{} bytes follow the value", bytes.len()));
    }
    Ok(())
}
