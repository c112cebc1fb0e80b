//! Sets: each element is a register of its own, which holds whether the element is in; a read of the whole asks all of
//! them at one moment.
//!
//! Adding an element that is said to be new is a compare-and-set from out to in, one that is said not to be is a read
//! of in, and one that says nothing is a write of in. Without reads of the whole the methods for registers decide each
//! element, and their orders merge by the latest call so far in each: no operation that had returned is after one that
//! was called later (Herlihy and Wing 1990, theorem 1: linearizability is local). With them,
//! [`set_sweep`](super::set_sweep) decides all elements together.
//!
//! Owns the operations in that form, and the choice.

use super::budget::Budget;
use super::lower::{Cells, Lowered, Moment, NEVER, Names, Timed, What, by_call, known_at};
use super::portfolio::{Contradiction, Decision};
use super::set_sweep::{Swept, sweep};
use super::{settling, zones};
use crate::history::{History, Operation, OperationId};
use crate::models::{Action, DataType};

/// What an operation did to a set. Elements are small numbers; `true` is in, `false` is out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SetOp {
    /// It found the element so.
    Find(u32, bool),
    /// It made the element so, whatever it was.
    Put(u32, bool),
    /// It made the element so, and it was not.
    Turn(u32, bool),
    /// As `Put`, and it need not have happened.
    Offer(u32, bool),
    /// It found exactly these, by their place in [`Sets::reads`].
    FindAll(u32),
}

/// The operations of one set by call.
pub(super) struct Sets {
    pub(super) ops: Vec<Timed<SetOp>>,
    /// What was read, ascending; `None` for what no set can show: an element twice.
    pub(super) reads: Vec<Option<Vec<u32>>>,
    /// How many elements there are.
    pub(super) elements: u32,
}

impl Lowered for Sets {
    type What = SetOp;

    fn ops(&self) -> &[Timed<SetOp>] {
        &self.ops
    }
}

impl Sets {
    /// The operations `ids` as they were known at `until`; `None` when one of them is not of a set.
    pub(super) fn new(
        history: &History,
        model: &dyn DataType,
        ids: &[OperationId],
        until: Option<Moment>,
    ) -> Option<Self> {
        let run = history.run(ids);
        let known = |at: usize| known_at(run.get(at), at, until).map(|operation| (operation, true));
        Self::of(history, model, ids.len(), known)
    }

    /// Each operation as `known` tells it, if it had been called, and whether it must have happened if it returned.
    pub(super) fn of(
        history: &History,
        model: &dyn DataType,
        count: usize,
        known: impl Fn(usize) -> Option<(Operation, bool)>,
    ) -> Option<Self> {
        let mut names = Names::new(history, count, None);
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

    pub(super) fn decide(&self, budget: &mut Budget<'_>) -> Decision {
        if self.reads.is_empty()
            && let Some(decision) = self.decide_each(budget)
        {
            return decision;
        }
        let in_partition = |order: Vec<u32>| order.into_iter().map(|op| self.ops[op as usize].at).collect();
        match sweep(self, budget) {
            Swept::Order(order) => Decision::Order(in_partition(order)),
            Swept::GaveUp => Decision::Undecided,
            Swept::Stuck(due, before) => {
                let due = &self.ops[due as usize];
                let mut contradiction = Contradiction::everything();
                contradiction.add(due.at, due.returned);
                contradiction.before = before.map(in_partition);
                Decision::Impossible(contradiction)
            }
        }
    }

    /// Each element alone; `None`: the methods for registers do not tell.
    fn decide_each(&self, budget: &mut Budget<'_>) -> Option<Decision> {
        let mut ops: Vec<(u32, Timed<What>)> = Vec::with_capacity(self.ops.len());
        for (index, op) in (0..).zip(&self.ops) {
            let (element, what) = match op.what {
                SetOp::Find(element, is_in) => (element, What::Read(is_in.into())),
                SetOp::Put(element, to) => (element, What::Write(to.into())),
                SetOp::Turn(element, to) => (element, What::Cas((!to).into(), to.into())),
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
        ops.sort_by_key(|&(element, op)| (element, op.call));
        let mut merged: Vec<(u64, u32, u32, u32)> = Vec::with_capacity(ops.len());
        for of_one in ops.chunk_by(|one, other| one.0 == other.0) {
            let cells = Cells {
                compares: true,
                ops: of_one.iter().map(|&(_, op)| op).collect(),
                values: 2,
                initial: 0,
            };
            let decision = match zones::decide(&cells) {
                Decision::Undecided => settling::decide(&cells, budget),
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
    pub(super) fn is_required(&self, op: u32) -> bool {
        let op = &self.ops[op as usize];
        op.returned != NEVER && !matches!(op.what, SetOp::Offer(..))
    }
}

/// Sorts numbers below `bound`; `None` if one is there twice. A read often shows most elements, and then a bitmap is
/// fastest.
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
