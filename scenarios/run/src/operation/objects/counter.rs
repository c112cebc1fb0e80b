//! A counter.

use super::{CallResult, ObjectState};
use serde::{Deserialize, Serialize};

/// An operation on a counter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CounterCall {
    /// Add an amount. Returns the new total.
    Add(i64),
    /// Read the total.
    Read,
}

impl CounterCall {
    pub(super) fn is_query(&self) -> bool {
        *self == Self::Read
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Add(_) => "add",
            Self::Read => "read",
        }
    }
}

/// A counter that wraps on overflow.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counter(i64);

impl ObjectState for Counter {
    type Call = CounterCall;

    fn apply(&mut self, call: &CounterCall) -> CallResult {
        if let CounterCall::Add(amount) = call {
            self.0 = self.0.wrapping_add(*amount);
        }
        self.0.into()
    }
}
