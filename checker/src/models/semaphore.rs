//! A semaphore: so many may hold it at once.

use super::Sequential;
use crate::history::{Atom, History, Op, Output, OwnedValue};

/// A semaphore with as many permits as it begins with. Whoever acquires one when there is none is refused, and so is
/// whoever gives one back that nobody has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Semaphore {
    permits: i64,
}

impl Semaphore {
    /// The semaphore with `initial` permits.
    ///
    /// # Errors
    ///
    /// When that is no integer from 1.
    pub fn new(initial: &OwnedValue) -> Result<Self, &'static str> {
        match *initial {
            OwnedValue::Integer(permits @ 1..) => Ok(Semaphore { permits }),
            _ => Err("a semaphore begins with its permits, an integer from 1"),
        }
    }
}

impl Sequential for Semaphore {
    /// The permits that are free.
    type State = i64;

    fn name(&self) -> &'static str {
        "semaphore"
    }

    fn initial(&self) -> i64 {
        self.permits
    }

    fn misfit(&self, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (op, output) {
            (Op::Acquire { .. } | Op::Release { value: Atom::Null, .. }, None | Some(Output::Done(_))) => None,
            (Op::Acquire { .. }, _) => Some("an acquire of a semaphore answers yes or no (`\"ok\"`)"),
            (Op::Release { .. }, _) => Some("a permit of a semaphore is released without a token (`\"value\":null`)"),
            _ => Some("a semaphore has acquire and release"),
        }
    }

    fn apply(&self, free: &mut i64, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        let done = match op {
            Op::Acquire { .. } if *free > 0 => {
                *free -= 1;
                true
            }
            Op::Release { .. } if *free < self.permits => {
                *free += 1;
                true
            }
            _ => false,
        };
        output.is_none_or(|output| output == Output::Done(done))
    }

    fn show(&self, free: &i64, _: &History) -> String {
        format!("{free} of {} free", self.permits)
    }
}
