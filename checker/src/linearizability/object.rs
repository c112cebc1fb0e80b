//! A model as an object, for all that is long and asks little of it.
//!
//! What explains a refusal is thousands of lines, and generic over the model they would be compiled once for each of
//! the nineteen. So only what runs for every step of a search or of a replay knows the model's types; everything else
//! sees these three objects.

use super::budget::Budget;
use super::interference::interfere;
use super::search::{self, Outcome};
use super::timeline::Item;
use super::witness::{self, WitnessError};
use crate::history::{History, Operation, OperationId};
use crate::models::{Compiled, DataType, Misfit, Model, Specification};

/// A [`Model`] without its types.
pub(super) trait AnyModel: DataType {
    /// As [`Model::name`].
    fn name(&self) -> &'static str;

    /// As [`Model::remark`].
    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String>;

    /// One key of `history` before its first operation.
    fn start<'a>(&'a self, history: &'a History) -> Box<dyn AnyState<'a> + 'a>;

    /// Replays `order`, that of one key, and notes in `placed` what is in it.
    fn replay(&self, history: &History, order: &[OperationId], placed: &mut Box<[u64]>) -> Result<(), WitnessError>;

    /// As [`Model::compile`].
    fn compile<'h>(
        &'h self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
    ) -> Result<Box<dyn AnyCompiled + 'h>, Misfit>;
}

/// The state of one key on its way through an order.
pub(super) trait AnyState<'a> {
    /// As [`Model::apply`].
    fn apply(&mut self, operation: &Operation) -> bool;

    /// Whether `operation` can come next; the state stays as it is.
    fn accepts(&self, operation: &Operation) -> bool;

    /// Whether `one` can come next, and leaves what `other` leaves.
    fn is_same_after(&self, one: &Operation, other: &Operation) -> bool;

    /// As [`Model::show`].
    fn show(&self) -> String;
}

/// A [`Compiled`] partition without its types.
pub(super) trait AnyCompiled {
    /// Whether the operation at `step` changes nothing.
    fn is_read_only(&self, step: usize) -> bool;

    /// As [`search::search`].
    fn search(&self, items: &[Item], budget: &mut Budget<'_>, tails_max: usize) -> Outcome;

    /// As [`search::search_drawn`].
    fn search_drawn(&self, items: &[Item], budget: &mut Budget<'_>) -> Option<Vec<u32>>;

    /// As [`search`](Self::search), where others may [interfere](super::interference) if `is_wild`.
    fn search_among_others(self: Box<Self>, items: Vec<Item>, is_wild: bool, budget: &mut Budget<'_>) -> Outcome;
}

impl<M: Model> AnyModel for M {
    fn name(&self) -> &'static str {
        Model::name(self)
    }

    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String> {
        Model::remark(self, history, operation, called)
    }

    fn start<'a>(&'a self, history: &'a History) -> Box<dyn AnyState<'a> + 'a> {
        Box::new(Key {
            model: self,
            history,
            state: self.initial(),
        })
    }

    fn replay(&self, history: &History, order: &[OperationId], placed: &mut Box<[u64]>) -> Result<(), WitnessError> {
        witness::replay(history, self, order, placed)
    }

    fn compile<'h>(
        &'h self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
    ) -> Result<Box<dyn AnyCompiled + 'h>, Misfit> {
        Ok(Box::new(Model::compile(self, history, partition, counts)?))
    }
}

struct Key<'a, M: Model> {
    model: &'a M,
    history: &'a History,
    state: M::State,
}

impl<M: Model> Key<'_, M> {
    fn after(&self, operation: &Operation) -> Option<M::State> {
        let mut after = self.state.clone();
        self.model.apply(&mut after, self.history, operation).then_some(after)
    }
}

impl<'a, M: Model> AnyState<'a> for Key<'a, M> {
    fn apply(&mut self, operation: &Operation) -> bool {
        self.model.apply(&mut self.state, self.history, operation)
    }

    fn accepts(&self, operation: &Operation) -> bool {
        self.after(operation).is_some()
    }

    fn is_same_after(&self, one: &Operation, other: &Operation) -> bool {
        self.after(one).is_some_and(|after| self.after(other) == Some(after))
    }

    fn show(&self) -> String {
        self.model.show(&self.state, self.history)
    }
}

impl<S: Specification> AnyCompiled for Compiled<S> {
    fn is_read_only(&self, step: usize) -> bool {
        self.specification.is_read_only(&self.steps[step])
    }

    fn search(&self, items: &[Item], budget: &mut Budget<'_>, tails_max: usize) -> Outcome {
        search::search(&self.specification, &self.steps, items, budget, tails_max)
    }

    fn search_drawn(&self, items: &[Item], budget: &mut Budget<'_>) -> Option<Vec<u32>> {
        search::search_drawn(&self.specification, &self.steps, items, budget)
    }

    fn search_among_others(self: Box<Self>, mut items: Vec<Item>, is_wild: bool, budget: &mut Budget<'_>) -> Outcome {
        let interfered = if is_wild {
            interfere(*self, &mut items)
        } else {
            Err(*self)
        };
        match interfered {
            Ok(Compiled { specification, steps }) => search::search(&specification, &steps, &items, budget, 0),
            Err(compiled) => compiled.search(&items, budget, 0),
        }
    }
}
