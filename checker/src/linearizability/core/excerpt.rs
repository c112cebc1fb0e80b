//! The part of a history that a query concerns, as it was known at one moment.
//!
//! At the *cut*, an operation that has not yet returned has no outcome, whatever its later response, and an operation
//! that has not yet been called is absent. No claim about a moment therefore depends on later events. The operations
//! are copied, so that a query about a few operations of a long history runs on a short one.

use crate::history::{History, Op, Operation, OperationId};

/// The moment at which `stuck` returned. Operations that returned at the same time are taken in the order of the
/// history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cut {
    end: u64,
    stuck: OperationId,
}

impl Cut {
    /// Returns the cut at the return of `stuck`, which must have completed.
    pub(crate) fn at(history: &History, stuck: OperationId) -> Self {
        Cut {
            end: history
                .returned(stuck)
                .expect("an operation that is stuck has returned"),
            stuck,
        }
    }

    pub(crate) fn end(self) -> u64 {
        self.end
    }

    /// Whether `id` had been called.
    pub(crate) fn was_called(self, history: &History, id: OperationId) -> bool {
        history.call(id) <= self.end
    }

    /// Returns `operation`, whose ID is `id`, as it was known at the cut.
    pub(crate) fn known(self, operation: Operation, id: OperationId) -> Operation {
        self.known_if(operation, |returned| (returned, id) <= (self.end, self.stuck))
    }

    /// Like [`known`](Self::known), but just before the cut.
    pub(crate) fn known_before(self, operation: Operation, id: OperationId) -> Operation {
        self.known_if(operation, |returned| (returned, id) < (self.end, self.stuck))
    }

    fn known_if(self, operation: Operation, is_known: impl Fn(u64) -> bool) -> Operation {
        if operation.returned.is_some_and(is_known) {
            return operation;
        }
        Operation {
            returned: None,
            output: None,
            ..operation
        }
    }
}

/// Returns `operation` *set free*: its response is ignored, and a compare-and-set writes unconditionally.
pub(crate) fn set_free(operation: Operation) -> Operation {
    let op = match operation.op {
        Op::Cas { key, to, .. } => Op::Write { key, value: to },
        op => op,
    };
    Operation {
        op,
        output: None,
        ..operation
    }
}

/// A standalone history of selected operations as they were known at a cut.
pub(crate) struct Excerpt {
    /// The copy. Its operations are in the order of `of`.
    pub(crate) history: History,
    /// The operations' IDs in the full history, ascending.
    pub(crate) of: Vec<OperationId>,
}

impl Excerpt {
    /// Copies the operations `ids`, which must be ascending and called by the time of `cut`.
    pub(crate) fn new(history: &History, ids: Vec<OperationId>, cut: Cut) -> Self {
        let mut copy = History::new();
        for &id in &ids {
            let Operation {
                client,
                call,
                returned,
                op,
                output,
            } = cut.known(history.operation(id), id);
            let id = copy.invoke(client, call, op.map(|atom| history.value(atom)));
            if let Some((returned, output)) = returned.zip(output) {
                copy.complete(id, returned, output.map(|atom| history.value(atom)));
            }
        }
        Excerpt { history: copy, of: ids }
    }

    pub(crate) fn operation(&self, place: usize) -> Operation {
        self.history.operation(self.id(place))
    }

    /// Returns the ID within the copy of the operation at `place`.
    pub(crate) fn id(&self, place: usize) -> OperationId {
        self.history.id(place).expect("a place among the operations")
    }

    /// Returns the index of the operation whose ID in the full history is `id`.
    pub(crate) fn place(&self, id: OperationId) -> Option<usize> {
        self.of.binary_search(&id).ok()
    }
}
