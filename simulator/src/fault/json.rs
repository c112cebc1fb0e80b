//! The JSON form of an action. It is the derived one, except for a [`Stop`] and a [`ThreadHold`], which have no
//! variant of their own.

use super::FaultAction;
use crate::supervisor::{Order, Stop, ThreadHold};
use serde::de::value::MapDeserializer;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use std::fmt;

const KIND: &str = "kind";
pub(super) const STOP: &str = "stop";
pub(super) const HOLD_THREAD: &str = "hold-thread";

#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
enum Tagged {
    Stop(Stop),
    HoldThread(ThreadHold),
}

impl Serialize for FaultAction {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match Order::of(self) {
            Some(Order::Stop(stop)) => Tagged::Stop(stop).serialize(serializer),
            Some(Order::HoldThread(hold)) => Tagged::HoldThread(hold).serialize(serializer),
            // This is the derived function, and not the trait's.
            _ => Self::serialize(self, serializer),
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
    let is_supervised = |(name, value): &(String, Value)| name == KIND && (value == STOP || value == HOLD_THREAD);
    let kind = fields
        .iter()
        .position(is_supervised)
        .map(|index| fields.remove(index).1);
    let fields = MapDeserializer::new(fields.into_iter());
    match kind {
        Some(kind) if kind == STOP => Stop::deserialize(fields).map(Stop::to_action),
        Some(_) => ThreadHold::deserialize(fields).map(ThreadHold::to_action),
        None => FaultAction::deserialize(fields),
    }
}
