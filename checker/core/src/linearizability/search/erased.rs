//! Type-erased models, for code that is large but rarely calls the model.
//!
//! Explaining a refusal takes thousands of lines, which would be compiled once for each of the nineteen models if they
//! were generic. Only the code that runs on every step of a search or replay knows the model's types; everything else
//! uses these three traits.

use super::interference::interfere;
use super::timeline::Item;
use super::{Outcome, search, search_directed, search_unless};
use crate::budget::Budget;
use crate::history::{History, Operation, OperationId};
use crate::linearizability::witness::{self, WitnessError};
use crate::models::{Compiled, DataType, Flow, Model, ModelMismatch, Specification};

/// A type-erased [`Model`].
pub trait AnyModel: DataType {
    /// See [`Model::name`].
    fn name(&self) -> &'static str;

    /// See [`Model::remark`].
    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String>;

    /// See [`Model::flows`].
    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>);

    /// Returns the initial state of a key of `history`.
    fn start<'a>(&'a self, history: &'a History) -> Box<dyn AnyState<'a> + 'a>;

    /// Replays the `order` of one key and marks its operations in `placed`.
    fn replay(&self, history: &History, order: &[OperationId], placed: &mut Box<[u64]>) -> Result<(), WitnessError>;

    /// See [`Model::compile`].
    fn compile<'h>(
        &'h self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
    ) -> Result<Box<dyn AnyCompiled + 'h>, ModelMismatch>;
}

/// The state of one key during a replay.
pub trait AnyState<'a> {
    /// See [`Model::apply`].
    fn apply(&mut self, operation: &Operation) -> bool;

    /// Returns whether `operation` can come next, without changing the state.
    fn accepts(&self, operation: &Operation) -> bool;

    /// Returns whether `one` can come next and leads to the same state as `other`.
    fn is_same_after(&self, one: &Operation, other: &Operation) -> bool;

    /// See [`Model::show`].
    fn show(&self) -> String;
}

/// A type-erased [`Compiled`] partition.
pub trait AnyCompiled {
    /// Whether the operation at `step` changes nothing.
    fn is_read_only(&self, step: usize) -> bool;

    /// See [`search()`].
    fn search(&self, items: &[Item], budget: &mut Budget<'_>, tails_max: usize) -> Outcome;

    /// See `search_unless`.
    fn search_unless(&self, items: &[Item], budget: &mut Budget<'_>, is_futile: &mut dyn FnMut() -> bool) -> Outcome;

    /// See `search_directed`.
    fn search_directed(&self, items: &[Item], budget: &mut Budget<'_>) -> Option<Vec<u32>>;

    /// Like [`search`](Self::search), but with interference if
    /// `has_interference`.
    fn search_among_others(
        self: Box<Self>,
        items: Vec<Item>,
        has_interference: bool,
        budget: &mut Budget<'_>,
    ) -> Outcome;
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

    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        Model::flows(self, history, operation, flows);
    }

    fn start<'a>(&'a self, history: &'a History) -> Box<dyn AnyState<'a> + 'a> {
        Box::new(ModelState {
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
    ) -> Result<Box<dyn AnyCompiled + 'h>, ModelMismatch> {
        Ok(Box::new(Model::compile(self, history, partition, counts)?))
    }
}

struct ModelState<'a, M: Model> {
    model: &'a M,
    history: &'a History,
    state: M::State,
}

impl<M: Model> ModelState<'_, M> {
    fn after(&self, operation: &Operation) -> Option<M::State> {
        let mut after = self.state.clone();
        self.model.apply(&mut after, self.history, operation).then_some(after)
    }
}

impl<'a, M: Model> AnyState<'a> for ModelState<'a, M> {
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
        search(&self.specification, &self.steps, items, budget, tails_max)
    }

    fn search_unless(&self, items: &[Item], budget: &mut Budget<'_>, is_futile: &mut dyn FnMut() -> bool) -> Outcome {
        search_unless(&self.specification, &self.steps, items, budget, 0, is_futile)
    }

    fn search_directed(&self, items: &[Item], budget: &mut Budget<'_>) -> Option<Vec<u32>> {
        search_directed(&self.specification, &self.steps, items, budget)
    }

    fn search_among_others(
        self: Box<Self>,
        mut items: Vec<Item>,
        has_interference: bool,
        budget: &mut Budget<'_>,
    ) -> Outcome {
        let interfered = if has_interference {
            interfere(*self, &mut items)
        } else {
            Err(*self)
        };
        match interfered {
            Ok(Compiled { specification, steps }) => search(&specification, &steps, &items, budget, 0),
            Err(compiled) => compiled.search(&items, budget, 0),
        }
    }
}

/// Returns the items to search: all operations of the partition except reads of unknown outcome, which carry no
/// information.
pub fn items(history: &History, ids: &[OperationId], compiled: &dyn AnyCompiled) -> Vec<Item> {
    let mut items = Vec::with_capacity(ids.len());
    for (step, &id) in ids.iter().enumerate() {
        let operation = history.operation(id);
        if operation.returned.is_some() || !compiled.is_read_only(step) {
            items.push(Item {
                step: step as u32,
                call: operation.call,
                returned: operation.returned,
                required: operation.returned.is_some(),
            });
        }
    }
    items
}
