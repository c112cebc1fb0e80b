//! Decides transactions from the dependencies that their responses reveal: finds either an order that respects them or
//! a cycle.
//!
//! This module adapts a partition to [`transactions`](crate::transactions) and back. It is exact if each value is
//! written once.
//!
//! The order is replayed, and a cycle seeds the search for a core.

use crate::history::{History, Operation, OperationId, OwnedValue};
use crate::internal::models::Transactions;
use crate::models::Sequential;
use crate::transactions::strict_order;
use checker_core::budget::Budget;
use checker_core::linearizability::methods::decision::{Contradiction, Decision};
use checker_core::linearizability::methods::lowering::{Lowered, Moment, NEVER, Timed, by_call, known_at};

/// The transactions of one database, sorted by call.
pub(crate) struct Dependencies<'h> {
    history: &'h History,
    ids: &'h [OperationId],
    initial: &'h [(OwnedValue, OwnedValue)],
    ops: Vec<Timed<()>>,
    known: Vec<(OperationId, Operation)>,
}

impl Lowered for Dependencies<'_> {
    type Effect = ();

    fn ops(&self) -> &[Timed<()>] {
        &self.ops
    }
}

impl<'h> Dependencies<'h> {
    /// Lowers the transactions `ids` (ascending) as known at `until`. Returns `None` if an operation is not a
    /// transaction.
    pub(crate) fn new(
        history: &'h History,
        initial: &'h [(OwnedValue, OwnedValue)],
        ids: &'h [OperationId],
        until: Option<Moment>,
    ) -> Option<Self> {
        let (mut ops, mut known) = (Vec::new(), Vec::new());
        for (at, &id) in ids.iter().enumerate() {
            let operation = history.operation(id);
            if Transactions::default()
                .mismatch(history, operation.op, operation.output)
                .is_some()
            {
                return None;
            }
            if let Some(operation) = known_at(operation, at, until) {
                ops.push(Timed::new(&operation, at, ())?);
                known.push((id, operation));
            }
        }
        Some(Dependencies {
            history,
            ids,
            initial,
            ops: by_call(ops),
            known,
        })
    }

    /// Decides within `budget`.
    pub(crate) fn decide(&self, budget: &mut Budget<'_>) -> Decision {
        let place = |id: OperationId| self.ids.binary_search(&id).expect("one of the partition") as u32;
        match strict_order(self.history, self.initial, self.known.iter().copied(), budget) {
            None => Decision::Undecided,
            Some(Ok(order)) => Decision::Order(order.into_iter().map(place).collect()),
            Some(Err(ids)) => {
                let returned = |id: OperationId| {
                    let known = self.known.iter().find(|(known, _)| *known == id);
                    known
                        .and_then(|(_, operation)| operation.returned)
                        .map(|returned| returned + 1)
                };
                let mut contradiction = Contradiction::default();
                for id in ids {
                    contradiction.add(place(id), returned(id).unwrap_or(NEVER));
                }
                if !contradiction.has_returned() {
                    contradiction = Contradiction::everything();
                    let returned = self.ops.iter().filter(|op| op.returned != NEVER);
                    returned.for_each(|op| contradiction.add(op.at, op.returned));
                }
                Decision::Impossible(contradiction)
            }
        }
    }
}
