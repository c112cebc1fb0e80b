//! The results of calls on objects.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

/// A value returned to a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Datum {
    /// No value: the queue is empty, the register is unset, or the lock is already held.
    Nothing,
    /// A number.
    Number(i64),
    /// A name, such as the state of an order.
    Name(String),
    /// An ordered list of values.
    List(Vec<Datum>),
}

/// The result of a call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CallResult {
    /// The call succeeded and returns no value.
    Ok,
    /// Whether the call succeeded, or the result of a test. A call that returns `false` has changed nothing.
    Done(bool),
    /// The value that the call returned.
    Value(Datum),
}

impl CallResult {
    /// Returns a hash of the result, for hashing the session table.
    pub fn code(&self) -> u64 {
        xxh3_64(&postcard::to_vec(self).expect("an answer of numbers and names can be encoded"))
    }

    /// A list of numbers.
    pub(super) fn numbers(numbers: impl IntoIterator<Item = i64>) -> Self {
        Self::Value(Datum::List(numbers.into_iter().map(Datum::Number).collect()))
    }
}

impl From<i64> for CallResult {
    fn from(number: i64) -> Self {
        Self::Value(Datum::Number(number))
    }
}

impl From<Option<i64>> for CallResult {
    fn from(number: Option<i64>) -> Self {
        Self::Value(number.map_or(Datum::Nothing, Datum::Number))
    }
}
