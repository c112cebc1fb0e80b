//! The JSON form of an action. It is the derived one, except for a [`Stop`], which has no variant of its own.

use super::FaultAction;
use crate::supervisor::Stop;
use serde::de::value::MapDeserializer;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use std::fmt;

const KIND: &str = "kind";
pub(super) const STOP: &str = "stop";

#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
enum Tagged {
    Stop(Stop),
}

impl Serialize for FaultAction {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match Stop::of(self) {
            Some(stop) => Tagged::Stop(stop).serialize(serializer),
            // This is the derived function, and not the trait's.
            None => Self::serialize(self, serializer),
        }
    }
}

impl<'de> Deserialize<'de> for FaultAction {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(ActionVisitor)
    }
}

struct ActionVisitor;

impl<'de> Visitor<'de> for ActionVisitor {
    type Value = FaultAction;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a fault, as an object with a `kind`")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<FaultAction, M::Error> {
        // The kind may come last. A list keeps a repeated field, so that it is refused.
        let mut fields = Vec::new();
        while let Some(field) = map.next_entry()? {
            fields.push(field);
        }
        read(fields).map_err(de::Error::custom)
    }
}

fn read(mut fields: Vec<(String, Value)>) -> serde_json::Result<FaultAction> {
    match fields.iter().position(|(name, value)| name == KIND && value == STOP) {
        Some(kind) => {
            fields.remove(kind);
            Stop::deserialize(MapDeserializer::new(fields.into_iter())).map(Stop::to_action)
        }
        None => FaultAction::deserialize(MapDeserializer::new(fields.into_iter())),
    }
}
