//! What a fast method answers: an order, a contradiction, or that it cannot decide.
//!
//! Every method and their dispatcher import this module, so no method needs to know the dispatcher.

use super::lowering::{Moment, NEVER};

/// The result of a fast method. Operations are indices into the partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// An order that should explain everything.
    Order(Vec<u32>),
    /// No order exists, because of this contradiction.
    Impossible(Contradiction),
    /// The method cannot decide.
    Undecided,
}

/// A few operations that, taken as a standalone history, have no valid order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contradiction {
    ops: Vec<u32>,
    /// Each operation's return time if it is relevant, or else 0.
    returns: Vec<u64>,
    /// If set, the contradiction involves all operations called so far, and `ops` lists only the notable ones.
    is_everything: bool,
    /// An order of all operations that returned before the latest return, if the method has one.
    pub before: Option<Vec<u32>>,
}

impl Contradiction {
    /// Returns a contradiction that involves all operations called up to the latest return added to it.
    pub fn everything() -> Self {
        Contradiction {
            is_everything: true,
            ..Contradiction::default()
        }
    }

    /// Adds an operation whose answer contradicts the others'.
    pub fn add(&mut self, op: u32, returned: u64) {
        self.add_context(op);
        if returned != NEVER
            && let Some(place) = self.ops.iter().position(|&other| other == op)
        {
            self.returns[place] = returned;
        }
    }

    /// Adds an operation without which the others would be impossible for another reason.
    pub fn add_context(&mut self, op: u32) {
        if !self.contains(op) {
            self.ops.push(op);
            self.returns.push(0);
        }
    }

    pub fn ops(&self) -> &[u32] {
        &self.ops
    }

    pub fn contains(&self, op: u32) -> bool {
        self.ops.contains(&op)
    }

    pub fn map(mut self, to: impl Fn(u32) -> u32) -> Self {
        self.ops.iter_mut().for_each(|op| *op = to(*op));
        self
    }

    /// Returns whether the contradiction includes a completed operation.
    pub fn has_returned(&self) -> bool {
        self.returns.iter().any(|&returned| returned != 0 && returned != NEVER)
    }

    /// Returns the contradicting operations, or nothing if the contradiction identifies only a moment.
    pub fn into_culprits(self) -> Vec<u32> {
        if self.is_everything { Vec::new() } else { self.ops }
    }

    /// Returns the latest relevant return. The operations must be indices into the partition.
    pub fn latest(&self) -> Moment {
        let returns = self.returns.iter().copied().zip(self.ops.iter().copied());
        returns
            .max()
            .expect("a contradiction names an operation that has returned")
    }
}
