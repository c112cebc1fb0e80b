//! Sets: each element is a separate register that holds its membership, and a full read observes all of them
//! atomically.
//!
//! An add that reports a new element is a compare-and-set from absent to present; one that reports an existing element
//! is a read of present; and one that reports nothing is a write of present. Without full reads, the register methods
//! decide each element. Their orders are merged by the latest call so far in each, which preserves real-time order
//! (Herlihy and Wing 1990, theorem 1: linearizability is local). With full reads, [`set_sweep`](super::set_sweep)
//! decides all elements together.
//!
//! This module lowers the operations and chooses between the two approaches.

use super::set_sweep::sweep;
use crate::history::{History, Operation, OperationId};
use crate::models::Action;
use crate::sort;
use checker_core::budget::Budget;
use checker_core::internal::DataType;
use checker_core::linearizability::methods::decision::Decision;
use checker_core::linearizability::methods::lowering::{Lowered, Moment, NEVER, Timed, ValueIds, by_call, known_at};
use checker_core::linearizability::methods::register::cells::{Cells, RegisterOp};
use checker_core::linearizability::methods::register::{just_in_time, zones};

/// The effect of an operation on a set. Elements are small integers; `true` means present.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SetOp {
    /// Observed this membership.
    Find(u32, bool),
    /// Set the membership unconditionally.
    Put(u32, bool),
    /// Changed the membership from the opposite value.
    Turn(u32, bool),
    /// Like `Put`, but need not have happened.
    Offer(u32, bool),
    /// Observed exactly the elements at this index of [`Sets::reads`].
    FindAll(u32),
}

/// The operations of one set, sorted by call.
pub(crate) struct Sets {
    pub(crate) ops: Vec<Timed<SetOp>>,
    /// The sorted result of each full read, or `None` if it is impossible because it contains a duplicate.
    pub(crate) reads: Vec<Option<Vec<u32>>>,
    /// The number of distinct elements.
    pub(crate) elements: u32,
}

impl Lowered for Sets {
    type Effect = SetOp;

    fn ops(&self) -> &[Timed<SetOp>] {
        &self.ops
    }
}

impl Sets {
    /// Lowers the operations `ids` as known at `until`. Returns `None` if one of them is not a set operation.
    pub(crate) fn new(
        history: &History,
        model: &dyn DataType,
        ids: &[OperationId],
        until: Option<Moment>,
    ) -> Option<Self> {
        let run = history.run(ids);
        let known = |at: usize| known_at(run.get(at), at, until).map(|operation| (operation, true));
        Self::of(history, model, ids.len(), known)
    }

    /// Lowers `count` operations. `known` yields each one that had been called, and whether it must have taken effect
    /// if it returned.
    pub(crate) fn of(
        history: &History,
        model: &dyn DataType,
        count: usize,
        known: impl Fn(usize) -> Option<(Operation, bool)>,
    ) -> Option<Self> {
        let mut names = ValueIds::new(history, count, None);
        let mut sets = Sets {
            ops: Vec::with_capacity(count),
            reads: Vec::new(),
            elements: 0,
        };
        let change = |element, to, done: Option<bool>| match done {
            Some(true) => SetOp::Turn(element, to),
            Some(false) => SetOp::Find(element, to),
            None => SetOp::Put(element, to),
        };
        for at in 0..count {
            let Some((operation, is_required)) = known(at) else {
                continue;
            };
            let what = match model.action(history, &operation)? {
                Action::Nothing => continue,
                Action::Contains(element, is_in) => SetOp::Find(names.name(element), is_in),
                Action::Add(element, done) => change(names.name(element), true, done),
                Action::Delete(element, done) => change(names.name(element), false, done),
                Action::ReadAll(items) => {
                    let read = items.iter().map(|&item| names.name(item)).collect();
                    sets.reads.push(ascending(read, names.count));
                    SetOp::FindAll(sets.reads.len() as u32 - 1)
                }
                _ => return None,
            };
            let what = match what {
                SetOp::Put(element, to) if !is_required && operation.returned.is_some() => SetOp::Offer(element, to),
                SetOp::Find(..) | SetOp::FindAll(_) if operation.returned.is_none() => continue,
                what => what,
            };
            sets.ops.push(Timed::new(&operation, at, what)?);
        }
        sets.ops = by_call(sets.ops);
        sets.elements = names.count;
        Some(sets)
    }

    pub(crate) fn decide(&self, budget: &mut Budget<'_>) -> Decision {
        if self.reads.is_empty()
            && let Some(decision) = self.decide_each(budget)
        {
            return decision;
        }
        sweep(self, budget).into_decision(&self.ops)
    }

    /// Decides each element separately. Returns `None` if the register methods cannot decide.
    fn decide_each(&self, budget: &mut Budget<'_>) -> Option<Decision> {
        let mut ops: Vec<(u32, Timed<RegisterOp>)> = Vec::with_capacity(self.ops.len());
        for (index, op) in (0..).zip(&self.ops) {
            let (element, what) = match op.what {
                SetOp::Find(element, is_in) => (element, RegisterOp::Read(is_in.into())),
                SetOp::Put(element, to) => (element, RegisterOp::Write(to.into())),
                SetOp::Turn(element, to) => (element, RegisterOp::Cas((!to).into(), to.into())),
                SetOp::Offer(..) | SetOp::FindAll(_) => return None,
            };
            ops.push((
                element,
                Timed {
                    call: op.call,
                    returned: op.returned,
                    what,
                    at: index,
                },
            ));
        }
        sort::by_key(&mut ops, |&(element, op)| (u64::from(element), op.call));
        let mut merged: Vec<(u64, u32, u32, u32)> = Vec::with_capacity(ops.len());
        for of_one in ops.chunk_by(|one, other| one.0 == other.0) {
            let cells = Cells {
                compares: true,
                ops: of_one.iter().map(|&(_, op)| op).collect(),
                values: 2,
                initial: 0,
            };
            let decision = match zones::decide(&cells) {
                Decision::Undecided => just_in_time::decide(&cells, budget),
                decision => decision,
            };
            let order = match decision {
                Decision::Order(order) => order,
                Decision::Undecided => return None,
                Decision::Impossible(mut contradiction) => {
                    contradiction.before = None;
                    return Some(Decision::Impossible(contradiction.map(|op| self.ops[op as usize].at)));
                }
            };
            let mut latest_call = 0;
            for (place, op) in (0..).zip(order) {
                latest_call = latest_call.max(self.ops[op as usize].call);
                merged.push((latest_call, of_one[0].0, place, op));
            }
        }
        merged.sort_unstable();
        let order = merged.into_iter().map(|(.., op)| self.ops[op as usize].at);
        Some(Decision::Order(order.collect()))
    }

    /// Whether `op` has to take effect.
    pub(crate) fn is_required(&self, op: u32) -> bool {
        let op = &self.ops[op as usize];
        op.returned != NEVER && !matches!(op.what, SetOp::Offer(..))
    }
}

/// Sorts numbers below `bound`, or returns `None` if there is a duplicate. A read often returns most elements, in which
/// case a bitmap is fastest.
fn ascending(mut numbers: Vec<u32>, bound: u32) -> Option<Vec<u32>> {
    let (length, words) = (numbers.len(), bound.div_ceil(u64::BITS) as usize);
    if length < words {
        numbers.sort_unstable();
        numbers.dedup();
    } else {
        let mut bitmap = vec![0u64; words];
        numbers
            .drain(..)
            .for_each(|number| bitmap[(number / u64::BITS) as usize] |= 1 << (number % u64::BITS));
        for (place, mut word) in (0..).zip(bitmap) {
            while word != 0 {
                numbers.push(place * u64::BITS + word.trailing_zeros());
                word &= word - 1;
            }
        }
    }
    (numbers.len() == length).then_some(numbers)
}
