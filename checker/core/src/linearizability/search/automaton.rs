//! A specification as an automaton whose reached states and distinct steps are numbered.
//!
//! The transition table is filled lazily. A sweep over it is therefore compiled once instead of per model, and no step
//! is evaluated twice in the same state.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::timeline::Item;
use crate::memory::{Memory, estimate_heap_bytes, growing_bytes};
use crate::models::Specification;

/// The target of a step whose response is not allowed in the state.
pub(crate) const DEAD: u32 = u32::MAX;

/// Marks a transition that has not been computed yet.
const UNASKED: u32 = u32::MAX - 1;

/// The maximum numbers of states and of table entries.
const STATES_MAX: usize = 1 << 12;
const TABLE_MAX: usize = 1 << 22;

/// A type-erased [`Automaton`]. State 0 is the initial state.
pub trait AnyAutomaton {
    /// Returns the state that `step` leads to from `state`, or `DEAD`. Returns `None` if there are too many states,
    /// or no memory for more.
    fn next(&mut self, state: u32, step: u32) -> Option<u32>;

    /// Returns whether `step` leaves every state unchanged.
    fn is_read_only(&self, step: u32) -> bool;

    /// Returns the memory that the automaton and its specification hold.
    fn bytes(&self) -> usize;
}

/// The states and steps of a partition.
pub struct Automaton<'a, S: Specification> {
    specification: &'a S,
    steps: Vec<&'a S::Step>,
    states: Vec<S::State>,
    numbers: HashMap<S::State, u32, FxBuildHasher>,
    next: Vec<u32>,
    memory: Option<&'a Memory>,
    /// The heap behind `states` and their copies in `numbers`. Only tracked within a limit of memory.
    states_bytes: usize,
}

impl<'a, S: Specification> Automaton<'a, S> {
    /// Returns the automaton and the step number of each item.
    pub fn new(
        specification: &'a S,
        steps: &'a [S::Step],
        items: &[Item],
        memory: Option<&'a Memory>,
    ) -> (Self, Vec<u32>) {
        let mut numbers: HashMap<&S::Step, u32, FxBuildHasher> = HashMap::default();
        let (mut differ, mut taken) = (Vec::new(), Vec::with_capacity(items.len()));
        for item in items {
            let step = &steps[item.step as usize];
            taken.push(*numbers.entry(step).or_insert_with(|| {
                differ.push(step);
                differ.len() as u32 - 1
            }));
        }
        let first = specification.initial();
        let automaton = Automaton {
            specification,
            next: vec![UNASKED; differ.len()],
            steps: differ,
            numbers: [(first.clone(), 0)].into_iter().collect(),
            states: vec![first],
            memory,
            states_bytes: 0,
        };
        (automaton, taken)
    }
}

impl<S: Specification> AnyAutomaton for Automaton<'_, S> {
    fn next(&mut self, state: u32, step: u32) -> Option<u32> {
        let place = state as usize * self.steps.len() + step as usize;
        if self.next[place] != UNASKED {
            return Some(self.next[place]);
        }
        let to = match self
            .specification
            .step(&self.states[state as usize], self.steps[step as usize])
        {
            None => DEAD,
            Some(to) => match self.numbers.get(&to) {
                Some(&known) => known,
                None => {
                    let number = self.states.len();
                    if number == STATES_MAX || self.next.len() + self.steps.len() > TABLE_MAX {
                        return None;
                    }
                    if let Some(memory) = self.memory {
                        self.states_bytes += 2 * estimate_heap_bytes(&to);
                        if !memory.allows(self.bytes()) {
                            return None;
                        }
                    }
                    self.numbers.insert(to.clone(), number as u32);
                    self.states.push(to);
                    self.next.resize(self.next.len() + self.steps.len(), UNASKED);
                    number as u32
                }
            },
        };
        self.next[place] = to;
        Some(to)
    }

    fn is_read_only(&self, step: u32) -> bool {
        self.specification.is_read_only(self.steps[step as usize])
    }

    fn bytes(&self) -> usize {
        self.specification.heap_bytes() + growing_bytes(&self.next) + self.states_bytes
    }
}
