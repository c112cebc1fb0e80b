//! Reads the operation of a command from a self-describing format, such as JSON.
//!
//! [`Operation`] can read itself, but it buffers its input first, because the tag need not come first. That code is
//! large. A system's crate would compile it for every format in which it reads commands, even for a binary one that
//! never runs it. A struct with the fields of all variants needs no buffer.

use crate::operation::objects::Call;
use crate::operation::{Key, Operation, OwnCommand, Value};
use serde::de::{Error, Unexpected, Visitor};
use serde::{Deserialize, Deserializer};
use std::fmt;

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Operation, D::Error> {
    Fields::deserialize(deserializer)?
        .into_operation()
        .map_err(Error::custom)
}

/// The tag, and the fields of every variant of [`Operation`].
#[derive(Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Fields {
    op: String,
    key: Option<Key>,
    value: Option<Value>,
    from: Option<Value>,
    to: Option<Destination>,
    call: Option<Call>,
    name: Option<Value>,
    json: Option<Value>,
    voters: Option<Vec<u16>>,
    learners: Option<Vec<u16>>,
    node: Option<u16>,
    learner: Option<bool>,
}

impl Fields {
    fn into_operation(mut self) -> Result<Operation, String> {
        let op = std::mem::take(&mut self.op);
        match self.take_operation(&op) {
            // Serde ignores the fields of a variant that has none.
            Some(Operation::Campaign) => Ok(Operation::Campaign),
            Some(operation) if self == Self::default() => Ok(operation),
            Some(_) => Err(format!("the operation `{op}` has a field of another operation")),
            None => Err(format!("the operation `{op}` is unknown, or lacks one of its fields")),
        }
    }

    /// Removes the fields of the operation `op`, and returns it. Returns `None` if it is unknown or one is missing.
    fn take_operation(&mut self, op: &str) -> Option<Operation> {
        Some(match op {
            "read" => Operation::Read { key: self.key.take()? },
            "write" => Operation::Write {
                key: self.key.take()?,
                value: self.value.take()?,
            },
            "cas" => match self.to.take()? {
                Destination::Value(to) => Operation::Cas {
                    key: self.key.take()?,
                    from: self.from.take()?,
                    to,
                },
                Destination::Node(_) => return None,
            },
            "append" => Operation::Append {
                key: self.key.take()?,
                value: self.value.take()?,
            },
            "call" => Operation::Call {
                key: self.key.take()?,
                call: self.call.take()?,
            },
            "own" => Operation::Own(OwnCommand {
                name: self.name.take()?,
                json: self.json.take()?,
            }),
            "change" => Operation::Change {
                voters: self.voters.take()?,
                learners: self.learners.take()?,
            },
            "join" => Operation::Join {
                node: self.node.take()?,
                learner: self.learner.take()?,
            },
            "leave" => Operation::Leave {
                node: self.node.take()?,
            },
            "transfer" => match self.to.take()? {
                Destination::Node(to) => Operation::Transfer { to },
                Destination::Value(_) => return None,
            },
            "campaign" => Operation::Campaign,
            _ => return None,
        })
    }
}

/// The field `to`, which is the new value of a `cas` and the new leader of a `transfer`.
#[derive(PartialEq)]
enum Destination {
    Value(Value),
    Node(u16),
}

// By hand, because `#[serde(untagged)]` would bring the buffer back.
impl<'de> Deserialize<'de> for Destination {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(DestinationVisitor)
    }
}

struct DestinationVisitor;

impl Visitor<'_> for DestinationVisitor {
    type Value = Destination;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a text, or the number of a node")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Destination, E> {
        Ok(Destination::Value(text.into()))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Destination, E> {
        let node = u16::try_from(number).map_err(|_| E::invalid_value(Unexpected::Unsigned(number), &self))?;
        Ok(Destination::Node(node))
    }

    // Some formats, such as TOML, have only signed integers.
    fn visit_i64<E: Error>(self, number: i64) -> Result<Destination, E> {
        let node = u16::try_from(number).map_err(|_| E::invalid_value(Unexpected::Signed(number), &self))?;
        Ok(Destination::Node(node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::objects::CounterCall;
    use serde_json::json;

    fn list_operations() -> [Operation; 11] {
        [
            Operation::Read { key: 1 },
            Operation::Write {
                key: 2,
                value: "".into(),
            },
            Operation::Cas {
                key: 3,
                from: "a".into(),
                to: "7".into(),
            },
            Operation::Append {
                key: 4,
                value: "\"".into(),
            },
            Operation::Call {
                key: 5,
                call: Call::Counter(CounterCall::Add(5)),
            },
            Operation::Change {
                voters: vec![0, 1],
                learners: vec![2],
            },
            Operation::Join { node: 3, learner: true },
            Operation::Own(OwnCommand {
                name: "Stock".into(),
                json: "3".into(),
            }),
            Operation::Leave { node: 4 },
            Operation::Transfer { to: 2 },
            Operation::Campaign,
        ]
    }

    fn read(text: &str) -> Option<Operation> {
        deserialize(&mut serde_json::Deserializer::from_str(text)).ok()
    }

    #[test]
    fn every_operation_is_read_back_wherever_its_tag_stands() {
        for operation in list_operations() {
            let tag_first = serde_json::to_string(&operation).unwrap();
            let sorted = json!(operation).to_string();
            for text in [tag_first, sorted] {
                assert_eq!(read(&text).as_ref(), Some(&operation), "{text}");
            }
        }
    }

    #[test]
    fn it_accepts_the_same_fields_as_an_operation_itself() {
        let operations = list_operations().map(|operation| json!(operation));
        for (whole, other) in operations
            .iter()
            .flat_map(|one| operations.iter().map(move |other| (one, other)))
        {
            for (name, value) in other.as_object().unwrap() {
                let mut changed = whole.clone();
                changed[name] = value.clone();
                let mut shortened = whole.clone();
                shortened.as_object_mut().unwrap().remove(name);
                for text in [changed.to_string(), shortened.to_string()] {
                    assert_eq!(read(&text), serde_json::from_str(&text).ok(), "{text}");
                }
            }
        }
    }
}
