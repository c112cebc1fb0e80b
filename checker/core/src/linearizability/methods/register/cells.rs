//! Lowers the operations of one register to the form that the fast register methods use.
//!
//! A partition becomes a [`Cells`]: values are mapped to small integers, operations are sorted by call, and
//! uninformative ones are dropped.

use crate::history::{Atom, History, OperationId};
use crate::linearizability::methods::lowering::{Lowered, Moment, Timed, ValueIds, by_call, by_return, known_at};
use crate::models::{Action, DataType};

/// The effect of an operation on a register. Values are indices below [`Cells::values`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RegisterOp {
    Read(u32),
    Write(u32),
    /// A successful compare-and-set that changed the value. One that never returned either succeeds or does nothing.
    Cas(u32, u32),
    /// A failed compare-and-set: the register did not hold this value.
    Miss(u32),
}

impl RegisterOp {
    /// Returns the register's value after the operation, if the operation determines it.
    pub(crate) fn leaves(self) -> Option<u32> {
        match self {
            RegisterOp::Read(value) | RegisterOp::Write(value) | RegisterOp::Cas(_, value) => Some(value),
            RegisterOp::Miss(_) => None,
        }
    }

    /// Returns the value that the operation writes, if any.
    pub(crate) fn writes(self) -> Option<u32> {
        match self {
            RegisterOp::Write(value) | RegisterOp::Cas(_, value) => Some(value),
            RegisterOp::Read(_) | RegisterOp::Miss(_) => None,
        }
    }
}

/// An operation on a register. Reads and misses are always completed.
pub(crate) type CellOp = Timed<RegisterOp>;

/// The operations of one register, sorted by call.
#[derive(Clone, Debug)]
pub struct Cells {
    pub ops: Vec<CellOp>,
    /// The number of distinct values, including the initial one.
    pub values: u32,
    pub initial: u32,
    /// Whether there are compare-and-sets.
    pub compares: bool,
}

impl Cells {
    /// Lowers the operations `ids` as known at `until`. Returns `None` if one of them is not a register operation.
    pub fn new(
        history: &History,
        model: &dyn DataType,
        ids: &[OperationId],
        initial: Option<Atom>,
        until: Option<Moment>,
    ) -> Option<Self> {
        let mut names = ValueIds::new(history, ids.len(), initial);
        let initial = match initial {
            Some(atom) => names.name(atom),
            None => names.fresh(),
        };
        let mut ops = Vec::with_capacity(ids.len());
        let mut compares = false;
        let run = history.run(ids);
        for at in 0..ids.len() {
            let Some(operation) = known_at(run.get(at), at, until) else {
                continue;
            };
            let what = match model.action(history, &operation)? {
                Action::Nothing => continue,
                Action::Read(value) => RegisterOp::Read(names.name(value)),
                Action::Write(value) => RegisterOp::Write(names.name(value)),
                Action::Cas { from, to, done } => {
                    compares = true;
                    match (from == to, done) {
                        (_, Some(false)) => RegisterOp::Miss(names.name(from)),
                        (true, Some(true)) => RegisterOp::Read(names.name(from)),
                        (true, None) => continue,
                        (false, _) => RegisterOp::Cas(names.name(from), names.name(to)),
                    }
                }
                _ => return None,
            };
            ops.push(Timed::new(&operation, at, what)?);
        }
        Some(Cells {
            ops: by_call(ops),
            values: names.count,
            initial,
            compares,
        })
    }

    /// Returns the completed operations sorted by return, with ties in history order.
    pub(crate) fn by_return(&self) -> Vec<u32> {
        by_return(&self.ops)
    }
}

impl Lowered for Cells {
    type Effect = RegisterOp;

    fn ops(&self) -> &[CellOp] {
        &self.ops
    }
}
