//! Two versions of a store, for rolling upgrades. The later one can append, which the earlier one would take for a
//! plain write if it skipped the field that it does not know.

use raft_server::Machine;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Serialize, Deserialize)]
pub(crate) struct OldPut {
    key: String,
    value: String,
    expected: Option<String>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Put {
    pub(crate) key: String,
    pub(crate) value: String,
    pub(crate) expected: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) append: bool,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Outcome {
    Value(String),
    Stored(bool),
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct New(BTreeMap<String, String>);

impl Machine for New {
    type Command = Put;
    type Query = String;
    type Reply = Outcome;

    fn apply(&mut self, put: Put) -> Outcome {
        let value = self.0.entry(put.key).or_default();
        if put.expected.is_some_and(|expected| expected != *value) {
            return Outcome::Stored(false);
        }
        if !put.append {
            value.clear();
        }
        *value += &put.value;
        Outcome::Stored(true)
    }

    fn query(&self, key: String) -> Outcome {
        Outcome::Value(self.0.get(&key).cloned().unwrap_or_default())
    }
}

/// With `SKIPS`, the server's check for unknown fields lets the new one pass.
#[derive(Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Old<const SKIPS: bool>(New);

impl<const SKIPS: bool> Machine for Old<SKIPS> {
    type Command = OldPut;
    type Query = String;
    type Reply = Outcome;

    const RETIRED_FIELDS: &'static [&'static str] = if SKIPS { &["append"] } else { &[] };

    fn apply(&mut self, OldPut { key, value, expected }: OldPut) -> Outcome {
        self.0.apply(Put {
            key,
            value,
            expected,
            append: false,
        })
    }

    fn query(&self, key: String) -> Outcome {
        self.0.query(key)
    }
}
