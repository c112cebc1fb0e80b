//! The proof of linearizability: an order of the operations, and a small verifier that is independent of the search.

use super::search::bits::Bits;
use super::search::erased::AnyModel;
use crate::history::{Atom, History, OperationId};
use crate::models::Model;
use crate::sort;

/// For each key, an order of its operations that the model accepts and that respects real time. Operations of unknown
/// outcome that need not have happened are omitted.
///
/// This implies a single order across all keys (Herlihy and Wing 1990, theorem 1: linearizability is local).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Witness {
    operations: Vec<OperationId>,
    /// End of each key's order in `operations`.
    ends: Vec<usize>,
}

/// The reason that a witness is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WitnessError {
    /// The model cannot give the recorded answer.
    #[error("{id} cannot have returned this response at its position in the order")]
    Refused {
        /// The operation whose response the model rejects.
        id: OperationId,
    },
    /// An operation is placed after one that was called only after it had returned.
    #[error("{id} had returned before an operation ahead of it in the order was called")]
    Late {
        /// The operation that is placed too late.
        id: OperationId,
    },
    /// An order mixes two keys, or an operation is placed twice.
    #[error("{id} is placed twice, or among operations of another key")]
    Misplaced {
        /// The duplicate or foreign operation.
        id: OperationId,
    },
    /// A completed operation is not placed.
    #[error("{id} completed but is not in the order")]
    Missing {
        /// The operation that appears in no order.
        id: OperationId,
    },
}

impl Witness {
    /// Adds the order of one key.
    pub fn push_order(&mut self, order: Vec<OperationId>) {
        if self.operations.is_empty() {
            self.operations = order;
        } else {
            self.operations.extend(order);
        }
        self.ends.push(self.operations.len());
    }

    /// Splits `order`, which may mix keys, into `keys` per-key orders. `key` maps an operation to its key's index.
    pub fn split(order: &[OperationId], keys: usize, key: impl Fn(OperationId) -> usize) -> Self {
        let mut ends = vec![0; keys];
        order.iter().for_each(|&id| ends[key(id)] += 1);
        let mut next = 0;
        for end in &mut ends {
            next += std::mem::replace(end, next);
        }
        let mut operations = order.to_vec();
        for &id in order {
            let end = &mut ends[key(id)];
            operations[*end] = id;
            *end += 1;
        }
        Witness { operations, ends }
    }

    /// Creates an unverified witness from one order per key, for example from a file. Check it with
    /// [`verify`](Self::verify).
    pub fn from_orders(orders: impl IntoIterator<Item = Vec<OperationId>>) -> Self {
        let mut witness = Witness::default();
        for order in orders {
            witness.push_order(order);
        }
        witness
    }

    /// The order of each key.
    pub fn orders(&self) -> impl Iterator<Item = &[OperationId]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, &end)| &self.operations[start..end])
    }

    /// Replays every order against `model`, which is any [`Model`], and against real time, in linear time.
    ///
    /// # Errors
    ///
    /// Fails at the first operation that is out of place.
    pub fn verify(&self, history: &History, model: &dyn AnyModel) -> Result<(), WitnessError> {
        let mut replay = Replay::new(history, model);
        self.orders().try_for_each(|order| replay.order(order))?;
        replay.finish()
    }
}

/// The number of operations fetched per batch during a replay.
const STRETCH: usize = 1 << 10;

/// Verifies a witness incrementally, key by key.
pub struct Replay<'a> {
    history: &'a History,
    model: &'a dyn AnyModel,
    /// The operations placed so far.
    placed: Box<[u64]>,
    /// Each key, with its first operation.
    keys: Vec<(Atom, OperationId)>,
}

impl<'a> Replay<'a> {
    pub fn new(history: &'a History, model: &'a dyn AnyModel) -> Self {
        Replay {
            history,
            model,
            placed: Bits::empty(history.len()),
            keys: Vec::new(),
        }
    }

    /// Replays the `order` of one key.
    pub fn order(&mut self, order: &[OperationId]) -> Result<(), WitnessError> {
        let Some(&first) = order.first() else { return Ok(()) };
        let key = self.history.operation(first).op.key();
        self.keys.push((key, first));
        self.model.replay(self.history, order, &mut self.placed)
    }

    /// Checks the global conditions: no key has two orders, and no completed operation is missing.
    pub fn finish(mut self) -> Result<(), WitnessError> {
        sort::by(&mut self.keys, &Ord::cmp);
        if let Some(pair) = self.keys.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            return Err(WitnessError::Misplaced { id: pair[1].1 });
        }
        let is_missing =
            |id: &OperationId| !self.placed.contains(id.index() as u32) && self.history.returned(*id).is_some();
        match self.history.ids().find(is_missing) {
            Some(id) => Err(WitnessError::Missing { id }),
            None => Ok(()),
        }
    }
}

/// Replays the `order` of one key and marks its operations in `placed`.
pub(super) fn replay<M: Model>(
    history: &History,
    model: &M,
    order: &[OperationId],
    placed: &mut Box<[u64]>,
) -> Result<(), WitnessError> {
    let Some(&first) = order.first() else { return Ok(()) };
    let key = history.operation(first).op.key();
    let mut state = model.initial();
    let mut latest_call = 0;
    for stretch in order.chunks(STRETCH) {
        let run = history.run(stretch);
        for (at, &id) in stretch.iter().enumerate() {
            let operation = run.get(at);
            if placed.contains(id.index() as u32) || operation.op.key() != key {
                return Err(WitnessError::Misplaced { id });
            }
            placed.insert(id.index() as u32);
            latest_call = operation.call.max(latest_call);
            if operation.returned.is_some_and(|returned| returned < latest_call) {
                return Err(WitnessError::Late { id });
            }
            if !model.apply(&mut state, history, &operation) {
                return Err(WitnessError::Refused { id });
            }
        }
    }
    Ok(())
}
