//! Transactional registers: several reads and writes applied atomically.

use super::{CallResult, Datum, ObjectState};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// One step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RegistersStep {
    /// Read a register. The read sees the transaction's earlier writes.
    Read(i64),
    /// Set a register.
    Write(i64, i64),
}

/// An operation on a set of registers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RegistersCall {
    /// Apply all steps atomically. Returns the list of values read.
    Txn(Vec<RegistersStep>),
}

impl RegistersCall {
    pub(super) fn is_query(&self) -> bool {
        let Self::Txn(steps) = self;
        steps.iter().all(|step| matches!(step, RegistersStep::Read(_)))
    }

    pub(super) fn name(&self) -> &'static str {
        "txn"
    }
}

/// The value of each register.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registers(BTreeMap<i64, i64>);

impl ObjectState for Registers {
    type Call = RegistersCall;

    fn apply(&mut self, RegistersCall::Txn(steps): &RegistersCall) -> CallResult {
        let mut found = Vec::new();
        for step in steps {
            match step {
                RegistersStep::Read(register) => {
                    found.push(
                        self.0
                            .get(register)
                            .map_or(Datum::Nothing, |value| Datum::Number(*value)),
                    );
                }
                RegistersStep::Write(register, value) => {
                    self.0.insert(*register, *value);
                }
            }
        }
        CallResult::Value(Datum::List(found))
    }
}
