//! Online checking against the order in which operations are reported to take effect.
//!
//! A replicated log knows the index at which each command took effect before any client gets a response. Each effect is
//! applied to the model when it is reported, and each response is checked against the state that its operation saw, at
//! a cost of one or two steps per operation. While this succeeds, the order proves that the history so far is
//! linearizable. When it fails, either the history is not linearizable or the order is wrong;
//! `check` can decide which at that point.
//!
//! The checker keeps the history for that purpose, along with every state that an in-flight operation may still have
//! seen.

use std::collections::VecDeque;

use super::Steps;
use super::per_key::PerKey;
use crate::history::{History, Op, OperationId, Output, Value};

/// A position in the order: a log index, and `true` for a read of the state after the command at that index.
type OrderPosition = (u64, bool);

/// The reason that the order no longer explains the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OutOfOrder {
    /// The operation was reported to take effect before one that had already taken effect.
    #[error("{0} took effect before an operation that was reported earlier")]
    Late(OperationId),
    /// The operation is ordered before one that had returned when it was called.
    #[error("{0} takes effect before an operation that had returned when it was called")]
    Early(OperationId),
    /// The operation returned, but its effect was never reported.
    #[error("{0} was answered but never took effect")]
    Missing(OperationId),
    /// The model gives a different response at that position.
    #[error("{0} cannot have returned this response where it took effect")]
    Refused(OperationId),
}

/// The past states of a key that an in-flight operation may have seen.
#[derive(Clone, Debug)]
struct Versions<S> {
    /// The state after the command at each index, starting with the oldest one that is still needed.
    states: VecDeque<(u64, S)>,
    /// The highest position of the operations that returned before time `latest.0`. `latest.1` also covers those that
    /// returned at that time.
    floor: OrderPosition,
    latest: (u64, OrderPosition),
    open: Vec<OperationId>,
}

/// The position of one operation in the order.
#[derive(Clone, Copy, Debug, Default)]
struct OpPosition {
    /// The highest position of the operations that had returned when this one was called.
    floor: OrderPosition,
    /// The log index at which the operation took effect, or 0 if it has not yet.
    index: u64,
}

/// Checks a history against a [`Model`](crate::models::Model) incrementally, in the order in which its operations take
/// effect.
#[derive(Clone, Debug)]
pub struct InOrder<M: Steps> {
    model: M,
    history: History,
    known: Vec<OpPosition>,
    keys: PerKey<Versions<M::Reached>>,
}

impl<M: Steps> InOrder<M> {
    /// Creates a checker with an empty history.
    pub fn new(model: M) -> Self {
        InOrder {
            model,
            history: History::new(),
            known: Vec::new(),
            keys: PerKey::new(),
        }
    }

    /// Returns the model that responses are checked against.
    pub fn model(&self) -> &M {
        &self.model
    }

    /// Returns the history recorded so far.
    pub fn history(&self) -> &History {
        &self.history
    }

    /// Returns the number of states retained across all keys.
    pub fn states(&self) -> usize {
        self.keys.values().iter().map(|versions| versions.states.len()).sum()
    }

    /// Records an invocation at `time`, which must not precede any earlier event.
    ///
    /// # Panics
    ///
    /// See [`History::invoke`].
    pub fn invoke(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> OperationId {
        let id = self.history.invoke_inlined(client, time, op);
        let key = self.history.operation(id).op.key();
        let initial = || Versions {
            states: VecDeque::from([(0, self.model.begin())]),
            floor: (0, false),
            latest: (0, (0, false)),
            open: Vec::new(),
        };
        let versions = self.keys.get_or_add(key, initial);
        versions.pass(time);
        versions.open.push(id);
        self.known.push(OpPosition {
            floor: versions.floor,
            index: 0,
        });
        id
    }

    /// Records that the command `id` took effect at log `index` (1-based), after all previously reported commands on
    /// its key.
    ///
    /// # Errors
    ///
    /// Fails if the command cannot take effect at that index.
    pub fn take_effect(&mut self, id: OperationId, index: u64) -> Result<(), OutOfOrder> {
        let operation = self.history.operation(id);
        let versions = self.keys.get_mut(operation.op.key());
        let (last, state) = versions.states.back().expect("the latest state is kept");
        if index <= *last {
            return Err(OutOfOrder::Late(id));
        }
        let known = &mut self.known[id.index()];
        if (index, false) < known.floor {
            return Err(OutOfOrder::Early(id));
        }
        known.index = index;
        let mut state = state.clone();
        let unanswered = crate::history::Operation {
            returned: None,
            output: None,
            ..operation
        };
        if !self.model.step(&mut state, &self.history, &unanswered) {
            return Err(OutOfOrder::Refused(id));
        }
        versions.states.push_back((index, state));
        Ok(())
    }

    /// Records the response to `id` at `time`. For a read-only operation, `asked_at` is the index of the last command
    /// that had been applied when it was served.
    ///
    /// # Errors
    ///
    /// Fails if the order does not explain the response.
    ///
    /// # Panics
    ///
    /// See [`History::complete`].
    pub fn complete(
        &mut self,
        id: OperationId,
        time: u64,
        output: Output<Value<'_>>,
        asked_at: Option<u64>,
    ) -> Result<(), OutOfOrder> {
        self.history.complete_inlined(id, time, output);
        let known = self.known[id.index()];
        let operation = self.history.operation(id);
        let versions = self.keys.get_mut(operation.op.key());
        versions.pass(time);
        let place = match asked_at {
            Some(index) => (index, true),
            None if known.index > 0 => (known.index, false),
            None => return Err(OutOfOrder::Missing(id)),
        };
        if place < known.floor {
            return Err(OutOfOrder::Early(id));
        }
        let found = versions.states.partition_point(|&(index, _)| (index, false) < place);
        let (_, state) = found
            .checked_sub(1)
            .and_then(|before| versions.states.get(before))
            .ok_or(OutOfOrder::Early(id))?;
        if !self.model.step(&mut state.clone(), &self.history, &operation) {
            return Err(OutOfOrder::Refused(id));
        }
        versions.latest.1 = versions.latest.1.max(place);
        versions.close(id, &self.known);
        Ok(())
    }

    /// Records that `id` will never return. It may still take effect.
    pub fn lose(&mut self, id: OperationId) {
        let key = self.history.operation(id).op.key();
        let versions = self.keys.get_mut(key);
        versions.close(id, &self.known);
    }
}

impl<S> Versions<S> {
    /// Advances to `time`, raising the floor past all earlier returns.
    fn pass(&mut self, time: u64) {
        if time > self.latest.0 {
            self.floor = self.floor.max(self.latest.1);
            self.latest.0 = time;
        }
    }

    /// Removes `id` from the in-flight set and drops the states that no in-flight operation can have seen.
    fn close(&mut self, id: OperationId, known: &[OpPosition]) {
        self.open.retain(|&other| other != id);
        let oldest = |id: &OperationId| {
            let OpPosition { floor, index } = known[id.index()];
            if index > 0 { index - 1 } else { floor.0 }
        };
        let needed = self.open.iter().map(oldest).min().unwrap_or(u64::MAX);
        // A future operation sees a state at least as new as any observed so far.
        let needed = needed.min(self.floor.0);
        while self.states.get(1).is_some_and(|&(index, _)| index <= needed) {
            self.states.pop_front();
        }
    }
}
