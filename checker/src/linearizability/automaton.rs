//! A specification as an automaton: the states that were reached and the steps that differ, as numbers.
//!
//! Owns the table of where each step leads from each state, which is filled as it is asked. So what sweeps over it is
//! compiled once and not for every model, and no step is carried out twice in one state.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::timeline::Item;
use crate::models::Specification;

/// Where a step leads that its answer forbids.
pub(super) const DEAD: u32 = u32::MAX;

/// Where nobody has asked yet.
const UNASKED: u32 = u32::MAX - 1;

/// Most states, and most places in the table.
const STATES_MAX: usize = 1 << 12;
const TABLE_MAX: usize = 1 << 22;

/// An [`Automaton`] without its types. The state 0 is the first.
pub(super) trait AnyAutomaton {
    /// Where `step` leads from `state`, or [`DEAD`]. `None`: there are too many states.
    fn next(&mut self, state: u32, step: u32) -> Option<u32>;

    /// Whether `step` leaves every state as it is.
    fn is_read_only(&self, step: u32) -> bool;
}

/// The states and steps of a partition.
pub(super) struct Automaton<'a, S: Specification> {
    specification: &'a S,
    steps: Vec<&'a S::Step>,
    states: Vec<S::State>,
    numbers: HashMap<S::State, u32, FxBuildHasher>,
    next: Vec<u32>,
}

impl<'a, S: Specification> Automaton<'a, S> {
    /// The automaton, and the number of the step that each item takes.
    pub(super) fn new(specification: &'a S, steps: &'a [S::Step], items: &[Item]) -> (Self, Vec<u32>) {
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
}
