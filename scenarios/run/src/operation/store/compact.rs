//! Serializes an operation for formats that are not self-describing, such as that of
//! [`Records`](crate::records::Records). They cannot deserialize [`Operation`] directly because it is internally
//! tagged.

use super::tagged;
use crate::operation::objects::Call;
use crate::operation::{Key, Operation, OwnCommand};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;

/// The texts `T` and the call `C` have one type for writing and one for reading.
#[derive(Serialize, Deserialize)]
enum Compact<T, C> {
    Read(Key),
    Write(Key, T),
    Cas(Key, T, T),
    Append(Key, T),
    Call(Key, C),
    Own(T, T),
}

/// A text that is borrowed from the input if possible, so that it is copied only once.
#[derive(Deserialize)]
#[serde(transparent)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

#[inline]
pub(super) fn serialize<S: Serializer>(operation: &Operation, serializer: S) -> Result<S::Ok, S::Error> {
    if serializer.is_human_readable() {
        return operation.serialize(serializer);
    }
    let compact = match operation {
        Operation::Read { key } => Compact::Read(*key),
        Operation::Write { key, value } => Compact::Write(*key, value),
        Operation::Cas { key, from, to } => Compact::Cas(*key, from, to),
        Operation::Append { key, value } => Compact::Append(*key, value),
        Operation::Call { key, call } => Compact::Call(*key, call),
        Operation::Own(command) => Compact::Own(&command.name, &command.json),
        order => {
            return Err(serde::ser::Error::custom(format!(
                "\"{order}\" is an operator's command, not a client operation"
            )));
        }
    };
    compact.serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Operation, D::Error> {
    if deserializer.is_human_readable() {
        return tagged::deserialize(deserializer);
    }
    Ok(match Compact::<Text<'de>, Call>::deserialize(deserializer)? {
        Compact::Read(key) => Operation::Read { key },
        Compact::Write(key, value) => Operation::Write {
            key,
            value: value.0.into(),
        },
        Compact::Cas(key, from, to) => Operation::Cas {
            key,
            from: from.0.into(),
            to: to.0.into(),
        },
        Compact::Append(key, value) => Operation::Append {
            key,
            value: value.0.into(),
        },
        Compact::Call(key, call) => Operation::Call { key, call },
        Compact::Own(name, json) => Operation::Own(OwnCommand {
            name: name.0.into(),
            json: json.0.into(),
        }),
    })
}
