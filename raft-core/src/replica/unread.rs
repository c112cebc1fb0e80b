//! Finds the part of an encoded value that decoding drops, such as a field that a later version has added.
//!
//! serde skips an unknown field in silence, and within `tag`, `untagged` or `flatten` no decoder even sees that. So the
//! value is encoded again, and compared with what came. A difference alone proves nothing: the field may have an alias,
//! or be left out at its default. So it is given another value, and is unread only if that changes nothing.
//!
//! This needs an encoding that describes itself. In any other, only bytes that are left over at the end are noticed.

use super::cbor;
use super::differences::{self, Difference, Kind};
use super::items::Item;
use super::machine::Machine;
use alloc::borrow::Cow;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use ciborium::Value;
use ciborium_ll::Header;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Each name costs a decoding of the whole. More than this differ only if a version rewrites the keys of a map.
const NAMES_MAX: usize = 64;
/// `[[-1]]`. Nearly every type refuses it, and the others come out changed.
const WRONG_TYPE: &[u8] = &[0x81, 0x81, 0x20];
/// A text that is no variant's name.
const OTHER_TEXT: &[u8] = &[0x62, 0, b'?'];

/// Who has encoded a value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// A replica, which has applied all of it.
    Replica,
    /// A client. No replica has seen its values yet, so the types may round them, and drop those that ask for nothing.
    Client,
}

pub(super) type Decode<T> = fn(&[u8]) -> Result<T, String>;

/// Decodes a command or a query that a client has encoded.
///
/// # Errors
/// If the bytes are no `T`, or have a field that `T` lacks, with a value other than null, false, zero or empty.
pub fn decode_request<M: Machine, T: Serialize + DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    decode_in_full::<M, T>(bytes, M::decode, Source::Client)
}

pub(super) fn decode_in_full<M: Machine, T: Serialize>(
    bytes: &[u8],
    decode: Decode<T>,
    source: Source,
) -> Result<T, String> {
    let value = decode(bytes)?;
    let again = M::encode(&value)?;
    if again == bytes {
        return Ok(value);
    }
    let (Ok(original), Ok(kept)) = (to_cbor::<M>(bytes), to_cbor::<M>(&again)) else {
        return match bytes.strip_prefix(&again[..]) {
            Some(rest) => Err(format!("{} bytes follow the value", rest.len())),
            None => Ok(value),
        };
    };
    let mut suspects = differences::list(&original, &kept);
    suspects.retain(|suspect| !M::RETIRED_FIELDS.contains(&suspect.name));
    if source == Source::Client {
        suspects.retain(|suspect| suspect.kind == Kind::Missing && !suspect.value.is_empty());
    }
    refuse_unread(&original, &kept, suspects, &|altered| {
        let value = decode(&from_cbor::<M>(altered)?)?;
        Ok(Item::root(&to_cbor::<M>(&M::encode(&value)?)?).digest())
    })?;
    Ok(value)
}

/// `reread` decodes a document, encodes it again, and returns the digest of that.
fn refuse_unread(
    original: &[u8],
    kept: &[u8],
    suspects: Vec<Difference<'_>>,
    reread: &dyn Fn(&[u8]) -> Result<u64, String>,
) -> Result<(), String> {
    if suspects.is_empty() {
        return Ok(());
    }
    let unchanged = Ok(Item::root(kept).digest());
    let mut groups: BTreeMap<(Kind, &str), Vec<Item<'_>>> = BTreeMap::new();
    for Difference { kind, name, value } in suspects {
        groups.entry((kind, name)).or_default().push(value);
    }
    for ((kind, name), values) in groups.iter_mut().take(NAMES_MAX) {
        values.sort_by_key(|value| value.range().start);
        let is_ignored = reread(&replace(original, values, |_| WRONG_TYPE.into())) == unchanged;
        match kind {
            Kind::Missing if is_ignored => return Err(format!("this version has no field `{name}`")),
            // As with `serde(other)`, or a narrower float. A field that is written and never read is the type's own.
            Kind::Changed if !is_ignored && reread(&replace(original, values, nudge)) == unchanged => {
                return Err(format!("this version cannot hold the value of `{name}`"));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns another value of the same type: the next float, or some text.
fn nudge(value: Item<'_>) -> Vec<u8> {
    match value.header() {
        Header::Float(float) => [&[0xFB][..], &(float.to_bits() ^ 1).to_be_bytes()].concat(),
        _ => OTHER_TEXT.into(),
    }
}

fn replace(document: &[u8], values: &[Item<'_>], with: fn(Item<'_>) -> Vec<u8>) -> Vec<u8> {
    let mut altered = Vec::with_capacity(document.len());
    let mut copied = 0;
    for value in values {
        altered.extend_from_slice(&document[copied..value.range().start]);
        altered.extend(with(*value));
        copied = value.range().end;
    }
    altered.extend_from_slice(&document[copied..]);
    altered
}

/// Whether two encodings of the machine have the same content, in whichever order.
pub(super) fn are_alike<M: Machine>(first: &[u8], second: &[u8]) -> bool {
    match (to_cbor::<M>(first), to_cbor::<M>(second)) {
        (Ok(first), Ok(second)) => Item::root(&first).digest() == Item::root(&second).digest(),
        _ => first == second,
    }
}

pub(super) fn has_default_encoding<M: Machine>() -> bool {
    let sample = ("sample", Some(-1));
    M::encode(&sample) == cbor::encode(&sample)
}

/// Fails if the machine's encoding does not describe itself.
fn to_cbor<M: Machine>(bytes: &[u8]) -> Result<Cow<'_, [u8]>, String> {
    if has_default_encoding::<M>() {
        return Ok(bytes.into());
    }
    Ok(cbor::encode(&M::decode::<Value>(bytes)?)?.into())
}

fn from_cbor<M: Machine>(bytes: &[u8]) -> Result<Cow<'_, [u8]>, String> {
    if has_default_encoding::<M>() {
        return Ok(bytes.into());
    }
    Ok(M::encode(&cbor::decode::<Value>(bytes)?)?.into())
}
