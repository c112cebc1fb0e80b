//! A counting semaphore.

use super::Sequential;
use super::flow::{Flow, push_permit};
use crate::history::{Atom, History, Op, Operation, Output, OwnedValue};

/// A semaphore with a fixed number of permits. An acquire is refused if no permit is free, and a release is refused if
/// none is held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Semaphore {
    permits: i64,
}

impl Semaphore {
    /// Creates a semaphore with `initial` permits.
    ///
    /// # Errors
    ///
    /// When `initial` is not a positive integer.
    pub fn new(initial: &OwnedValue) -> Result<Self, &'static str> {
        match *initial {
            OwnedValue::Integer(permits @ 1..) => Ok(Semaphore { permits }),
            _ => Err("the initial value of a semaphore is its number of permits, an integer from 1"),
        }
    }
}

impl Sequential for Semaphore {
    /// The number of free permits.
    type State = i64;

    fn name(&self) -> &'static str {
        "semaphore"
    }

    fn initial(&self) -> i64 {
        self.permits
    }

    fn mismatch(&self, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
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

    fn flows<'h>(&self, _: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        let done = operation.output.map(|output| output == Output::Done(true));
        push_permit(flows, self.permits, matches!(operation.op, Op::Acquire { .. }), done);
    }

    fn show(&self, free: &i64, _: &History) -> String {
        format!("{free} of {} free", self.permits)
    }
}
