//! A model wrapper that hides the data type, so that only the general search can check it.

use checker::history::{History, Operation, OperationId};
use checker::models::{Compiled, Model, ModelMismatch};

/// A borrowed model that does not say what data type it is.
pub struct Opaque<'m, M>(pub &'m M);

impl<M: Model> Model for Opaque<'_, M> {
    type State = M::State;
    type Compact<'h> = M::Compact<'h>;

    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn initial(&self) -> M::State {
        self.0.initial()
    }

    fn apply(&self, state: &mut M::State, history: &History, operation: &Operation) -> bool {
        self.0.apply(state, history, operation)
    }

    fn show(&self, state: &M::State, history: &History) -> String {
        self.0.show(state, history)
    }

    fn compile<'h>(
        &self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
    ) -> Result<Compiled<M::Compact<'h>>, ModelMismatch> {
        self.0.compile(history, partition, counts)
    }
}
