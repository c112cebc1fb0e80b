//! Append-only objects: a list, and a log of records with offsets.

use super::{CallResult, ObjectState};
use serde::{Deserialize, Serialize};

/// An operation on a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ListCall {
    /// Append an element.
    Append(i64),
    /// Read the whole list.
    Read,
}

/// An operation on a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LogCall {
    /// Append a record. Returns its zero-based offset.
    Append(i64),
    /// Read all records starting at this offset.
    Fetch(i64),
}

impl ListCall {
    pub(super) fn is_query(&self) -> bool {
        *self == Self::Read
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Append(_) => "append",
            Self::Read => "read",
        }
    }
}

impl LogCall {
    pub(super) fn is_query(&self) -> bool {
        matches!(self, Self::Fetch(_))
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Append(_) => "append",
            Self::Fetch(_) => "fetch",
        }
    }
}

/// An append-only list of integers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct List(Vec<i64>);

impl ObjectState for List {
    type Call = ListCall;

    fn apply(&mut self, call: &ListCall) -> CallResult {
        match call {
            ListCall::Append(element) => {
                self.0.push(*element);
                CallResult::Ok
            }
            ListCall::Read => CallResult::numbers(self.0.iter().copied()),
        }
    }
}

/// An append-only log, indexed by offset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Log(Vec<i64>);

impl ObjectState for Log {
    type Call = LogCall;

    fn apply(&mut self, call: &LogCall) -> CallResult {
        match call {
            LogCall::Append(record) => {
                self.0.push(*record);
                (self.0.len() as i64 - 1).into()
            }
            LogCall::Fetch(from) => {
                let from = usize::try_from(*from).unwrap_or(0);
                CallResult::numbers(self.0.iter().skip(from).copied())
            }
        }
    }
}
