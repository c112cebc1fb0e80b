//! How a sweep over a ledger or over sets ends.

use checker_core::linearizability::methods::decision::{Contradiction, Decision};
use checker_core::linearizability::methods::lowering::Timed;

/// The result of a sweep. Its numbers are indexes into the operations that were swept.
pub(crate) enum SweepOutcome {
    Order(Vec<u32>),
    /// The operation that cannot return and, if available, an order of all operations that returned before it.
    Stuck(u32, Option<Vec<u32>>),
    GaveUp,
}

impl SweepOutcome {
    /// Returns the decision on the partition of which `ops` were swept.
    pub(crate) fn into_decision<T>(self, ops: &[Timed<T>]) -> Decision {
        let in_partition = |order: Vec<u32>| order.into_iter().map(|op| ops[op as usize].at).collect();
        match self {
            Self::Order(order) => Decision::Order(in_partition(order)),
            Self::GaveUp => Decision::Undecided,
            Self::Stuck(due, before) => {
                let due = &ops[due as usize];
                let mut contradiction = Contradiction::everything();
                contradiction.add(due.at, due.returned);
                contradiction.before = before.map(in_partition);
                Decision::Impossible(contradiction)
            }
        }
    }
}
