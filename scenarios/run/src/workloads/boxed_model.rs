//! One type for all the models of the online check, which would otherwise be compiled once for each of them.

use checker::history::{History, Operation};
use checker::linearizability::Steps;
use checker::models::Model;
use std::any::Any;
use std::rc::Rc;

/// Any model, at the price of an allocation for each copy of a state.
#[derive(Clone)]
pub(super) struct BoxedModel(Rc<dyn AnyModel>);

/// A state of a [`BoxedModel`].
pub(super) struct BoxedState(Box<dyn AnyState>);

impl BoxedModel {
    pub(super) fn new(model: impl Model + 'static) -> Self {
        Self(Rc::new(model))
    }
}

impl Steps for BoxedModel {
    type Reached = BoxedState;

    fn begin(&self) -> BoxedState {
        self.0.begin_boxed()
    }

    fn step(&self, state: &mut BoxedState, history: &History, operation: &Operation) -> bool {
        self.0.step_boxed(&mut *state.0, history, operation)
    }
}

trait AnyModel {
    fn begin_boxed(&self) -> BoxedState;
    fn step_boxed(&self, state: &mut dyn Any, history: &History, operation: &Operation) -> bool;
}

impl<M: Model + 'static> AnyModel for M {
    fn begin_boxed(&self) -> BoxedState {
        BoxedState(Box::new(self.initial()))
    }

    fn step_boxed(&self, state: &mut dyn Any, history: &History, operation: &Operation) -> bool {
        let state = state.downcast_mut().expect("a check has states of one model");
        self.apply(state, history, operation)
    }
}

trait AnyState: Any {
    fn copy(&self) -> BoxedState;
    fn equals(&self, other: &dyn Any) -> bool;
}

impl<S: Clone + Eq + 'static> AnyState for S {
    fn copy(&self) -> BoxedState {
        BoxedState(Box::new(self.clone()))
    }

    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref() == Some(self)
    }
}

impl Clone for BoxedState {
    fn clone(&self) -> Self {
        self.0.copy()
    }
}

impl PartialEq for BoxedState {
    fn eq(&self, other: &Self) -> bool {
        self.0.equals(&*other.0)
    }
}

impl Eq for BoxedState {}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::history::{Op, Output};
    use checker::models::Counter;

    #[test]
    fn boxed_states_are_equal_when_their_contents_are_and_a_copy_goes_its_own_way() {
        let mut history = History::new();
        let add = history.invoke(1, 10, Op::add("x", 2));
        history.complete(add, 20, Output::Ok);
        let model = BoxedModel::new(Counter);
        let (mut one, mut other) = (model.begin(), model.begin());
        let before = one.clone();
        assert!(model.step(&mut one, &history, &history.operation(add)));
        assert!(one != other && other == before);
        assert!(model.step(&mut other, &history, &history.operation(add)));
        assert!(one == other);
    }
}
