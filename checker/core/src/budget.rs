//! Resource limits for a check: steps, stored configurations, memory, and cancellation by the caller.
//!
//! This module never reads the wall clock. A caller that wants a timeout passes a hook that does.

use std::cell::Cell;
use std::fmt;

use crate::memory::Memory;

/// The number of steps between calls to the caller's hook.
const STEPS_PER_LOOK: u64 = 1 << 12;

/// The limit that a check reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Spent {
    /// `Options::steps_max`.
    Steps,
    /// `Options::configurations_max`, or `Guide::memory_max`.
    Configurations,
    /// `Guide::should_stop` returned `true`.
    Stopped,
}

impl fmt::Display for Spent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Spent::Steps => "steps",
            Spent::Configurations => "configurations kept in memory",
            Spent::Stopped => "the caller's patience",
        })
    }
}

/// The resources that a check has left.
pub struct Budget<'a> {
    /// The steps that are left.
    pub steps: u64,
    pub configurations: u64,
    should_stop: Option<&'a dyn Fn() -> bool>,
    until_look: u64,
    pub memory: Option<&'a Memory>,
    /// The limit that was reached, if any.
    pub spent: Option<Spent>,
}

impl<'a> Budget<'a> {
    /// Creates a budget without a limit of memory.
    pub fn new(steps: u64, configurations: u64, should_stop: Option<&'a dyn Fn() -> bool>) -> Self {
        Budget {
            steps,
            configurations,
            should_stop,
            until_look: STEPS_PER_LOOK,
            memory: None,
            spent: None,
        }
    }

    /// Adds a limit of memory, if there is one.
    pub fn within(self, memory: Option<&'a Memory>) -> Self {
        Budget { memory, ..self }
    }

    /// Creates a budget that limits only the number of steps.
    pub fn of_steps(steps: u64) -> Self {
        Budget::new(steps, u64::MAX, None)
    }

    /// Runs `question` with at most `most` of the remaining steps, and deducts the steps it uses.
    pub fn part<T>(&mut self, most: u64, question: impl FnOnce(&mut Budget<'a>) -> T) -> T {
        let most = most.min(self.steps);
        let mut part = Budget::new(most, self.configurations, self.should_stop).within(self.memory);
        let answer = question(&mut part);
        self.steps -= most - part.steps;
        if part.spent == Some(Spent::Stopped) {
            self.spent = part.spent;
        }
        answer
    }

    /// Deducts `count` steps. Returns `None` if too few remain or the caller asks to stop.
    #[inline]
    pub fn step(&mut self, count: u64) -> Option<()> {
        match self.steps.checked_sub(count) {
            Some(left) => self.steps = left,
            None => return self.fail(Spent::Steps),
        }
        match self.until_look.checked_sub(count) {
            Some(left) => self.until_look = left,
            None => {
                if self.should_stop.is_some_and(|should_stop| should_stop()) {
                    // A method that tries something else next is stopped at its first step.
                    self.until_look = 0;
                    return self.fail(Spent::Stopped);
                }
                self.until_look = STEPS_PER_LOOK;
            }
        }
        Some(())
    }

    /// Returns whether there is room for another configuration when `kept` are already stored.
    #[inline]
    pub fn keeps(&mut self, kept: usize) -> bool {
        (kept as u64) < self.configurations || self.fail(Spent::Configurations).is_some()
    }

    /// Returns `None` if `bytes`, all that the running method holds, exceed the limit of memory. Without a limit they
    /// are not computed.
    #[inline]
    pub fn holds(&mut self, bytes: impl FnOnce() -> usize) -> Option<()> {
        match self.memory {
            Some(memory) if !memory.allows(bytes()) => self.fail(Spent::Configurations),
            _ => Some(()),
        }
    }

    fn fail(&mut self, spent: Spent) -> Option<()> {
        self.spent = Some(spent);
        None
    }
}

/// A step budget shared by many queries.
pub struct SharedBudget<'a> {
    steps: Cell<u64>,
    should_stop: Option<&'a dyn Fn() -> bool>,
    until_look: Cell<u64>,
    memory: Option<&'a Memory>,
}

impl<'a> SharedBudget<'a> {
    pub fn new(steps: u64, should_stop: Option<&'a dyn Fn() -> bool>, memory: Option<&'a Memory>) -> Self {
        SharedBudget {
            steps: Cell::new(steps),
            should_stop,
            until_look: Cell::new(STEPS_PER_LOOK),
            memory,
        }
    }

    pub fn left(&self) -> u64 {
        self.steps.get()
    }

    /// Returns a budget of at most `most` steps for one query. The caller must [pay](Self::pay) for the steps it uses.
    pub fn budget(&self, most: u64, configurations: u64) -> Budget<'a> {
        Budget::new(most.min(self.left()), configurations, self.should_stop).within(self.memory)
    }

    pub fn pay(&self, steps: u64) {
        self.steps.set(self.left().saturating_sub(steps));
        match self.until_look.get().checked_sub(steps) {
            Some(left) => self.until_look.set(left),
            None => {
                self.until_look.set(STEPS_PER_LOOK);
                if self.should_stop.is_some_and(|should_stop| should_stop()) {
                    self.steps.set(0);
                }
            }
        }
    }
}
