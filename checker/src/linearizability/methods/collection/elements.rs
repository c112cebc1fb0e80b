//! Code shared by the methods for queues, stacks and priority queues, whose elements are inserted and removed one at a
//! time.
//!
//! This module groups operations by element, detects violations that are independent of the discipline (removing an
//! element that was never inserted, or removing it twice), and assigns removals of unknown outcome to elements that
//! would block others.
//!
//! The methods rely on one more fact: omitting some elements with all their operations leaves a history of the same
//! type. A contradiction among a few elements therefore holds whatever happened to the others.

use crate::history::{Atom, History, OperationId};
use crate::models::Action;
use crate::sort;
use checker_core::internal::DataType;
use checker_core::linearizability::methods::decision::{Contradiction, Decision};
use checker_core::linearizability::methods::lowering::{
    Lowered, Moment, NEVER, NONE, Timed, ValueIds, by_call, known_at,
};

/// The effect of an operation on a collection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ElementOp {
    Insert(u32),
    Remove(u32),
    /// Removed an unknown element, or none.
    RemoveSome,
    RemoveNothing,
}

/// The operations of one collection, sorted by call. Elements are numbered.
pub(crate) struct Elements {
    ops: Vec<Timed<ElementOp>>,
    /// The value of each element that is an integer; 0 for the others.
    values: Vec<i64>,
}

impl Lowered for Elements {
    type Effect = ElementOp;

    fn ops(&self) -> &[Timed<ElementOp>] {
        &self.ops
    }
}

/// The insertion and the removal of one element. Either may be missing.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Element {
    pub(crate) insert: u32,
    pub(crate) remove: u32,
}

/// The operations, grouped by element.
pub(crate) struct OpsByElement {
    /// Includes only completed removals.
    pub(crate) elements: Vec<Element>,
    /// For each element, a removal of that element whose outcome is unknown.
    pub(crate) offered: Vec<u32>,
    /// Removals of unknown outcome that may have taken any element, by call.
    pub(crate) spare: Vec<u32>,
    /// Removals that found nothing, by call.
    pub(crate) empties: Vec<u32>,
}

impl Elements {
    /// Lowers the operations `ids` as known at `until`. Returns `None` if one of them is not an operation of such a
    /// collection.
    pub(crate) fn new(
        history: &History,
        model: &dyn DataType,
        ids: &[OperationId],
        until: Option<Moment>,
    ) -> Option<Self> {
        let mut names = ValueIds::new(history, ids.len(), None);
        let mut ops = Vec::with_capacity(ids.len());
        let mut values: Vec<i64> = Vec::new();
        let mut name = |value: Atom| {
            let name = names.name(value);
            if name as usize == values.len() {
                values.push(if let Atom::Integer(integer) = value { integer } else { 0 });
            }
            name
        };
        let run = history.run(ids);
        for at in 0..ids.len() {
            let Some(operation) = known_at(run.get(at), at, until) else {
                continue;
            };
            let what = match model.action(history, &operation)? {
                Action::Nothing => continue,
                Action::Insert(value) => ElementOp::Insert(name(value)),
                Action::Remove(Some(value)) => ElementOp::Remove(name(value)),
                Action::Remove(None) => ElementOp::RemoveSome,
                Action::RemoveNothing => ElementOp::RemoveNothing,
                _ => return None,
            };
            ops.push(Timed::new(&operation, at, what)?);
        }
        Some(Elements {
            ops: by_call(ops),
            values,
        })
    }

    /// Decides the operations with the discipline `by`.
    pub(crate) fn decide(&self, by: impl Fn(&Self) -> Result<Option<Vec<u32>>, Contradiction>) -> Decision {
        match by(self) {
            Ok(Some(order)) => Decision::Order(order.into_iter().map(|op| self.ops[op as usize].at).collect()),
            Ok(None) => Decision::Undecided,
            Err(contradiction) => Decision::Impossible(contradiction.map(|op| self.ops[op as usize].at)),
        }
    }

    pub(crate) fn call(&self, op: u32) -> u64 {
        if op == NONE { NEVER } else { self.ops[op as usize].call }
    }

    pub(crate) fn returned(&self, op: u32) -> u64 {
        if op == NONE {
            NEVER
        } else {
            self.ops[op as usize].returned
        }
    }

    /// Returns the value of `element`, which must have an insertion.
    pub(crate) fn value(&self, element: &Element) -> i64 {
        match self.ops[element.insert as usize].what {
            ElementOp::Insert(name) => self.values[name as usize],
            _ => unreachable!("an element is put in by an insertion"),
        }
    }

    pub(crate) fn contradiction(&self, ops: &[u32]) -> Contradiction {
        let mut contradiction = Contradiction::default();
        ops.iter().for_each(|&op| contradiction.add(op, self.returned(op)));
        contradiction
    }

    /// Returns a contradiction made of `elements` and, unless it is [`NONE`], `op`.
    pub(crate) fn contradiction_of(&self, elements: &[Element], op: u32) -> Contradiction {
        let ops = elements.iter().flat_map(|element| [element.insert, element.remove]);
        let ops: Vec<u32> = ops.chain([op]).filter(|&op| op != NONE).collect();
        self.contradiction(&ops)
    }

    /// Groups the operations by element. Returns `Ok(None)` if a value was inserted twice.
    pub(crate) fn gather(&self) -> Result<Option<OpsByElement>, Contradiction> {
        let nobody = Element {
            insert: NONE,
            remove: NONE,
        };
        let mut elements = vec![nobody; self.values.len()];
        let mut offered = vec![NONE; self.values.len()];
        let (mut spare, mut empties) = (Vec::new(), Vec::new());
        let mut twice = None;
        for (index, op) in (0..).zip(&self.ops) {
            match op.what {
                ElementOp::Insert(value) if elements[value as usize].insert != NONE => return Ok(None),
                ElementOp::Insert(value) => elements[value as usize].insert = index,
                ElementOp::Remove(value) if op.returned == NEVER => offered[value as usize] = index,
                ElementOp::Remove(value) => {
                    let other = std::mem::replace(&mut elements[value as usize].remove, index);
                    if other != NONE {
                        twice.get_or_insert((value, other, index));
                    }
                }
                ElementOp::RemoveSome => spare.push(index),
                ElementOp::RemoveNothing => empties.push(index),
            }
        }
        if let Some((value, one, other)) = twice {
            let mut contradiction = self.contradiction(&[one, other]);
            if elements[value as usize].insert != NONE {
                contradiction.add_context(elements[value as usize].insert);
            }
            return Err(contradiction);
        }
        for element in &elements {
            if element.remove == NONE {
                continue;
            }
            if element.insert == NONE || self.returned(element.remove) < self.call(element.insert) {
                return Err(self.contradiction(&[element.remove]));
            }
        }
        Ok(Some(OpsByElement {
            elements,
            offered,
            spare,
            empties,
        }))
    }

    /// Asks `discipline` to order the elements that were in the collection and the removals that found it empty.
    ///
    /// `obstructs` determines which elements must be removed before a given element or empty removal: those of lower
    /// rank whose insertion returned before its time.
    pub(crate) fn settle(
        &self,
        discipline: impl Fn(&[Element], &[u32]) -> Result<Option<Vec<u32>>, Contradiction>,
        obstructs: impl Fn(&Element) -> (u64, i128, i128),
    ) -> Result<Option<Vec<u32>>, Contradiction> {
        let Some(gathered) = self.gather()? else {
            return Ok(None);
        };
        let OpsByElement {
            elements,
            offered,
            spare,
            empties,
        } = gathered;
        let mut inside: Vec<Element> = Vec::with_capacity(elements.len());
        for (element, own) in elements.iter().zip(offered) {
            let is_there = element.remove != NONE || self.returned(element.insert) != NEVER;
            if element.insert != NONE && is_there {
                // A removal that stays in flight forever can be placed last, so it is harmless.
                let remove = if element.remove == NONE { own } else { element.remove };
                inside.push(Element { remove, ..*element });
            }
        }
        match discipline(&inside, &empties) {
            Err(refused) if spare.is_empty() => return Err(refused),
            Err(_) => {}
            order => return order,
        }
        // It is unknown which elements the spare removals took. At most, they took all remaining ones.
        let taken: Vec<Element> = inside
            .iter()
            .copied()
            .filter(|element| element.remove != NONE)
            .collect();
        discipline(&taken, &empties)?;
        self.give_spares(&mut inside, &spare, &empties, &obstructs);
        Ok(discipline(&inside, &empties).unwrap_or(None))
    }

    /// Assigns the spare removals to unremoved elements that block others, earliest deadline first.
    fn give_spares(
        &self,
        inside: &mut [Element],
        spare: &[u32],
        empties: &[u32],
        obstructs: &dyn Fn(&Element) -> (u64, i128, i128),
    ) {
        // (time, rank, deadline) of everything that can be blocked, latest time first.
        let mut obstructed: Vec<(u64, i128, u64)> = Vec::new();
        let mut left: Vec<(u64, i128, usize)> = Vec::new();
        for (index, element) in inside.iter().enumerate() {
            let (moment, rank, own) = obstructs(element);
            if element.remove == NONE {
                left.push((self.returned(element.insert), own, index));
            } else {
                obstructed.push((moment, rank, self.returned(element.remove)));
            }
        }
        obstructed.extend(empties.iter().map(|&op| (self.call(op), i128::MAX, self.returned(op))));
        // Equal times may come in any order: each is handled before, or after, all of the other list's.
        sort::by_key(&mut obstructed, |&(moment, ..)| u64::MAX - moment);
        sort::by_key(&mut left, |&(returned, ..)| u64::MAX - returned);
        let mut ranks: Vec<i128> = obstructed.iter().map(|&(_, rank, _)| rank).collect();
        ranks.sort_unstable();
        ranks.dedup();
        let mut least = SuffixMin::new(ranks.len());
        let mut pressing = Vec::new();
        let mut seen = 0;
        for (returned, rank, index) in left {
            let is_due = |&&(moment, ..): &&(u64, i128, u64)| moment > returned;
            while let Some(&(_, rank, deadline)) = obstructed.get(seen).filter(is_due) {
                least.lower(ranks.partition_point(|&other| other < rank), deadline);
                seen += 1;
            }
            let deadline = least.above(ranks.partition_point(|&other| other <= rank));
            if deadline != NEVER {
                pressing.push((deadline, index));
            }
        }
        sort::by_key(&mut pressing, |&(deadline, index)| (deadline, index as u64));
        for ((_, index), &remove) in pressing.into_iter().zip(spare) {
            inside[index].remove = remove;
        }
    }
}

/// A reversed Fenwick tree that tracks the minimum at or above each index.
struct SuffixMin {
    tree: Vec<u64>,
}

impl SuffixMin {
    fn new(places: usize) -> Self {
        SuffixMin {
            tree: vec![NEVER; places + 1],
        }
    }

    fn lower(&mut self, place: usize, number: u64) {
        let mut at = self.tree.len() - 1 - place;
        while let Some(least) = self.tree.get_mut(at) {
            *least = number.min(*least);
            at += at.isolate_lowest_one();
        }
    }

    fn above(&self, place: usize) -> u64 {
        let mut at = self.tree.len() - 1 - place;
        let mut least = NEVER;
        while at > 0 {
            least = least.min(self.tree[at]);
            at &= at - 1;
        }
        least
    }
}

/// The open time intervals during which some element is certainly in the collection.
#[derive(Default)]
pub(crate) struct Covered {
    /// Maps each interval's end to its start. Intervals may touch but do not overlap.
    stretches: std::collections::BTreeMap<u64, u64>,
}

impl Covered {
    /// Returns the first uncovered time at or after `moment`, or [`NEVER`] if there is none.
    pub(crate) fn first_free(&self, moment: u64) -> u64 {
        match self.stretches.range(moment.saturating_add(1)..).next() {
            Some((&end, &start)) if start < moment => end,
            _ => moment,
        }
    }

    /// Covers the moments between `start` and `end`.
    pub(crate) fn cover(&mut self, mut start: u64, mut end: u64) {
        if start >= end {
            return;
        }
        while let Some((&other_end, &other_start)) = self.stretches.range(start.saturating_add(1)..).next() {
            if other_start >= end {
                break;
            }
            self.stretches.remove(&other_end);
            start = start.min(other_start);
            end = end.max(other_end);
        }
        self.stretches.insert(end, start);
    }
}
