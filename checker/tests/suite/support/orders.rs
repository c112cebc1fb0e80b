//! A brute-force search that tries every order on the plain specification and memoizes failures. It shares none of the
//! checker's optimizations.

use checker::history::{History, Operation};
use checker::models::Model;
use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

/// A required or optional operation of an order.
#[derive(Clone, Copy)]
pub struct Placed {
    pub operation: Operation,
    pub is_required: bool,
}

/// A bit set of indices.
type Set = Box<[u64]>;

fn holds(set: &Set, place: usize) -> bool {
    set[place / 64] >> (place % 64) & 1 == 1
}

fn put(set: &mut Set, place: usize) {
    set[place / 64] |= 1 << (place % 64);
}

/// A search for an order.
pub struct Orders<'a, M: Model> {
    model: &'a M,
    history: &'a History,
    /// In the order of the calls.
    placed: Vec<Placed>,
    /// The required final state, as the model displays it, or `None` for any.
    end: Option<&'a str>,
    failed: HashMap<Set, Vec<M::State>, FxBuildHasher>,
    steps: u64,
}

impl<'a, M: Model> Orders<'a, M> {
    pub fn new(
        model: &'a M,
        history: &'a History,
        mut placed: Vec<Placed>,
        end: Option<&'a str>,
        steps_max: u64,
    ) -> Self {
        placed.sort_by_key(|placed| placed.operation.call);
        Orders {
            model,
            history,
            placed,
            end,
            failed: HashMap::default(),
            steps: steps_max,
        }
    }

    /// Whether there is an order; `None` if that took more steps than allowed.
    pub fn is_possible(&mut self) -> Option<bool> {
        let done = vec![0; self.placed.len().div_ceil(64)].into_boxed_slice();
        self.go_on(0, &done, &self.model.initial())
    }

    /// Returns whether the remaining operations can follow `state`. Everything before index `first` is done.
    fn go_on(&mut self, mut first: usize, done: &Set, state: &M::State) -> Option<bool> {
        while first < self.placed.len() && holds(done, first) {
            first += 1;
        }
        let mut first_return = u64::MAX;
        let mut is_anything_due = false;
        for (place, &Placed { operation, is_required }) in self.placed.iter().enumerate().skip(first) {
            // An operation that is called later also returns later.
            if operation.call > first_return {
                break;
            }
            if is_required && !holds(done, place) {
                is_anything_due = true;
                first_return = first_return.min(operation.returned.expect("what is required has returned"));
            }
        }
        if !is_anything_due && self.end.is_none_or(|end| end == self.model.show(state, self.history)) {
            return Some(true);
        }
        if self.failed.get(done).is_some_and(|states| states.contains(state)) {
            return Some(false);
        }
        for place in first..self.placed.len() {
            let Placed { operation, is_required } = self.placed[place];
            if operation.call > first_return {
                break;
            }
            if holds(done, place) {
                continue;
            }
            self.steps = self.steps.checked_sub(1)?;
            let mut after = state.clone();
            if !self.model.apply(&mut after, self.history, &operation) {
                continue;
            }
            if !is_required && after == *state {
                continue;
            }
            let mut done = done.clone();
            put(&mut done, place);
            // An unplaced operation that returned before this call can never take effect.
            for (other, earlier) in (first..).zip(&self.placed[first..place]) {
                if earlier
                    .operation
                    .returned
                    .is_some_and(|returned| returned < operation.call)
                {
                    put(&mut done, other);
                }
            }
            if self.go_on(first, &done, &after)? {
                return Some(true);
            }
        }
        self.failed.entry(done.clone()).or_default().push(state.clone());
        Some(false)
    }
}
