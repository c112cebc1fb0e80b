//! A specification with *interference*: steps that write a value that no operation asks for, at any time and any number
//! of times.
//!
//! These steps represent the omitted operations when a few are searched as a standalone history. If the few are
//! impossible even with interference, they are impossible whatever the others did, provided that they include every
//! operation that could have written one of *their* values.

use crate::linearizability::search::timeline::Item;
use crate::models::{Compiled, Specification};

/// `S` extended with an interference step, `None`.
pub(crate) struct WithInterference<S: Specification> {
    inner: S,
    elsewhere: S::State,
}

impl<S: Specification> Specification for WithInterference<S> {
    type State = S::State;
    type Step = Option<S::Step>;

    fn initial(&self) -> S::State {
        self.inner.initial()
    }

    fn step(&self, state: &S::State, step: &Option<S::Step>) -> Option<S::State> {
        match step {
            Some(step) => self.inner.step(state, step),
            None => Some(self.elsewhere.clone()),
        }
    }

    fn heap_bytes(&self) -> usize {
        self.inner.heap_bytes()
    }

    fn is_read_only(&self, step: &Option<S::Step>) -> bool {
        step.as_ref().is_some_and(|step| self.inner.is_read_only(step))
    }
}

/// Allows interference between any two of `items`. Returns `compiled` unchanged, as `Err`, if the specification has no
/// value that is never asked for.
pub(crate) fn interfere<S: Specification>(
    compiled: Compiled<S>,
    items: &mut Vec<Item>,
) -> Result<Compiled<WithInterference<S>>, Compiled<S>> {
    let Some(elsewhere) = compiled.specification.elsewhere() else {
        return Err(compiled);
    };
    let mut steps: Vec<Option<S::Step>> = compiled.steps.into_iter().map(Some).collect();
    steps.push(None);
    let step = steps.len() as u32 - 1;
    let interference = Item {
        step,
        call: 0,
        returned: None,
        required: false,
    };
    items.extend(vec![interference; items.len() + 1]);
    Ok(Compiled {
        specification: WithInterference {
            inner: compiled.specification,
            elsewhere,
        },
        steps,
    })
}
