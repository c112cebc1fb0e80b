//! Selects the operations that are relevant to a core when everything outside the core is free.
//!
//! "Whatever the others did" is a claim about every other operation on the key, and there may be a million of them.
//! Most cannot affect the core. For each data type, an argument shows that the omitted operations change no result.
//!
//! - *Registers.* Only the last write before an observing operation matters, so the core needs at most as many free
//!   writes as it has observers. A write whose interval lies within those of that many other writes of the same value
//!   is redundant: one of them is unused and can replace it. Among writes that returned before the core began, one per
//!   value is enough, since no core operation lies between them. A value that the core never asks for matters only to a
//!   failed compare-and-set; if there are many such writes, interference over-approximates them.
//! - *Queues, stacks, priority queues.* Omitting an element with all its operations leaves a history of the same type.
//!   Only the elements that the core mentions therefore matter, and every free removal may take any of them.
//! - *Lists.* A read returns the whole list, so an element that no read of the core returns was not there.
//! - *Sets.* Elements are independent, so those that the core does not mention can stay untouched. Among operations
//!   that returned before the core began, one addition per element is enough: the element is present with it and absent
//!   without it.
//! - *Transactions.* Only the values that the core read matter. If a transaction that wrote none of them is omitted,
//!   each read still follows the same write.
//!
//! For any other type, all operations are kept. This module only selects; it runs no search.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;

use super::excerpt::{Cut, set_free};
use crate::history::{Atom, History, Op, Operation, OperationId, Output};
use crate::models::{Action, Kind};
use crate::sort;
use checker_core::internal::{Access, DataType, accesses};
use checker_core::linearizability::methods::lowering::NEVER;

/// The maximum number of writes of unobserved values that are searched individually.
const ELSEWHERE_SEARCHED_MAX: usize = 32;

/// The maximum number of such writes that are kept at all. The latest are kept.
const ELSEWHERE_MAX: usize = 1 << 12;

/// The relevant operations outside a core. Both lists are ascending.
#[derive(Debug, Default)]
pub(crate) struct RelevantOps {
    /// Operations that can affect the core.
    pub(crate) free: Vec<OperationId>,
    /// Writes of values that the core never asks for, to be represented by interference.
    pub(crate) elsewhere: Vec<OperationId>,
}

/// The call time, return time and ID of a free operation.
type Interval = (u64, u64, OperationId);

/// Returns the operations relevant to `core` (ascending) among the operations `ids` of one key that were called by the
/// time of `cut`.
pub(crate) fn relevant_ops(
    history: &History,
    model: &dyn DataType,
    ids: &[OperationId],
    core: &[OperationId],
    cut: Cut,
) -> RelevantOps {
    let scan = Scan {
        history,
        model,
        ids,
        core,
        cut,
    };
    let found = match model.kind(history) {
        Kind::Register { .. } => scan.register(),
        Kind::Queue | Kind::Stack | Kind::PriorityQueue | Kind::LeastPriorityQueue => scan.collection(),
        Kind::List => scan.list(),
        Kind::Set => scan.set(),
        Kind::Transactions => scan.transactions(),
        Kind::Ledger | Kind::Other => None,
    };
    let mut found = found.unwrap_or_else(|| RelevantOps {
        free: scan.others().map(|(id, _)| id).collect(),
        elsewhere: Vec::new(),
    });
    found.free.sort_unstable();
    found.elsewhere.sort_unstable();
    found
}

struct Scan<'a> {
    history: &'a History,
    model: &'a dyn DataType,
    ids: &'a [OperationId],
    core: &'a [OperationId],
    cut: Cut,
}

impl Scan<'_> {
    /// Returns the operations outside the core, as known at the cut.
    fn others(&self) -> impl Iterator<Item = (OperationId, Operation)> {
        let is_other =
            |id: &OperationId| self.cut.was_called(self.history, *id) && self.core.binary_search(id).is_err();
        let others = self.ids.iter().copied().filter(is_other);
        others.map(|id| (id, self.cut.known(self.history.at_hand(id), id)))
    }

    fn of_core(&self) -> impl Iterator<Item = Operation> {
        let known = |&id: &OperationId| self.cut.known(self.history.operation(id), id);
        self.core.iter().map(known)
    }

    /// Returns the earliest call time of the core's completed operations.
    fn start(&self) -> u64 {
        let returned = self.of_core().filter(|operation| operation.returned.is_some());
        returned.map(|operation| operation.call).min().unwrap_or(0)
    }

    /// Returns `None` if an operation does anything but read, write or compare.
    fn register(&self) -> Option<RelevantOps> {
        let mut asked: Vec<Atom> = Vec::new();
        let (mut asks, mut misses) = (0, 0);
        for operation in self.of_core() {
            match self.model.action(self.history, &operation)? {
                Action::Read(value) => {
                    asked.push(value);
                    asks += 1;
                }
                Action::Cas { from, done, .. } => {
                    asked.push(from);
                    asks += 1;
                    misses += usize::from(done == Some(false));
                }
                Action::Write(_) | Action::Nothing => {}
                _ => return None,
            }
        }
        asked.sort_unstable();
        asked.dedup();
        let start = self.start();
        let mut before: Vec<Option<OperationId>> = vec![None; asked.len()];
        let mut during: Vec<Vec<Interval>> = vec![Vec::new(); asked.len()];
        let (mut elsewhere_before, mut elsewhere) = (None, Vec::new());
        for (id, operation) in self.others() {
            let to = match self.model.action(self.history, &set_free(operation))? {
                Action::Write(to) => to,
                Action::Nothing | Action::Read(_) => continue,
                _ => return None,
            };
            let returned = operation.returned.unwrap_or(NEVER);
            let interval = (operation.call.max(start), returned, id);
            match asked.binary_search(&to) {
                // Prefer a real write to an operation that reported failure.
                Ok(place) if returned < start => {
                    if before[place].is_none() || operation.output != Some(Output::Done(false)) {
                        before[place] = Some(id);
                    }
                }
                Ok(place) => during[place].push(interval),
                Err(_) if misses == 0 => {}
                Err(_) if returned < start => elsewhere_before = Some(id),
                Err(_) => elsewhere.push(interval),
            }
        }
        let mut free: Vec<OperationId> = before.into_iter().flatten().collect();
        for writes in during {
            free.extend(uncovered(writes, asks));
        }
        let mut elsewhere = uncovered(elsewhere, misses);
        if elsewhere.len() <= ELSEWHERE_SEARCHED_MAX {
            free.append(&mut elsewhere);
            free.extend(elsewhere_before);
        } else {
            elsewhere.sort_unstable();
            elsewhere.drain(..elsewhere.len().saturating_sub(ELSEWHERE_MAX));
            elsewhere.extend(elsewhere_before);
        }
        Some(RelevantOps { free, elsewhere })
    }

    fn collection(&self) -> Option<RelevantOps> {
        // The elements that the core removes, each as often as it does.
        let mut taken: Vec<Atom> = Vec::new();
        let mut inserted = 0;
        let mut first_insert = NEVER;
        for operation in self.of_core() {
            match self.model.action(self.history, &operation)? {
                Action::Insert(_) => {
                    inserted += 1;
                    first_insert = first_insert.min(operation.call);
                }
                Action::Remove(Some(value)) => taken.push(value),
                Action::Remove(None) | Action::RemoveNothing | Action::Nothing => {}
                _ => return None,
            }
        }
        taken.sort_unstable();
        // The free insertions of each element, at its first place in `taken`.
        let mut inserts: Vec<Vec<Interval>> = vec![Vec::new(); taken.len()];
        let mut removes = Vec::new();
        for (id, operation) in self.others() {
            let interval = (operation.call, operation.returned.unwrap_or(NEVER), id);
            match self.model.action(self.history, &set_free(operation))? {
                // An element that the core does not remove need not be inserted, and then blocks nothing.
                Action::Insert(value) if taken.binary_search(&value).is_ok() => {
                    inserts[taken.partition_point(|&other| other < value)].push(interval);
                }
                // A removal that precedes all of the core's insertions cannot take any of its elements.
                Action::Remove(None) if interval.1 >= first_insert => removes.push(interval),
                Action::Insert(_) | Action::Remove(None) | Action::Nothing => {}
                _ => return None,
            }
        }
        let mut free = uncovered(removes, inserted);
        let mut first = 0;
        for equal in taken.chunk_by(|one, other| one == other) {
            free.extend(uncovered(std::mem::take(&mut inserts[first]), equal.len()));
            first += equal.len();
        }
        Some(RelevantOps {
            free,
            elsewhere: Vec::new(),
        })
    }

    fn list(&self) -> Option<RelevantOps> {
        let mut shown: Vec<Atom> = Vec::new();
        for operation in self.of_core() {
            match self.model.action(self.history, &operation)? {
                Action::ReadAll(values) => shown.extend(values),
                Action::Insert(_) | Action::Nothing => {}
                _ => return None,
            }
        }
        shown.sort_unstable();
        shown.dedup();
        let mut free = Vec::new();
        for (id, operation) in self.others() {
            match self.model.action(self.history, &set_free(operation))? {
                Action::Insert(value) if shown.binary_search(&value).is_ok() => free.push(id),
                Action::Insert(_) | Action::Nothing => {}
                _ => return None,
            }
        }
        Some(RelevantOps {
            free,
            elsewhere: Vec::new(),
        })
    }

    fn set(&self) -> Option<RelevantOps> {
        let mut mentioned: Vec<Atom> = Vec::new();
        for operation in self.of_core() {
            match operation.op {
                Op::Add { value, .. } | Op::Remove { value, .. } | Op::Contains { value, .. } => mentioned.push(value),
                Op::Read { .. } => {
                    if let Some(Output::Value(Atom::List(list))) = operation.output {
                        mentioned.extend(self.history.list(list));
                    }
                }
                _ => return None,
            }
        }
        mentioned.sort_unstable();
        mentioned.dedup();
        let start = self.start();
        // For each mentioned element: an addition before the start, and the later removals and additions.
        let mut before: Vec<Option<OperationId>> = vec![None; mentioned.len()];
        let mut changes: Vec<Vec<Interval>> = vec![Vec::new(); 2 * mentioned.len()];
        for (id, operation) in self.others() {
            let (value, is_added) = match operation.op {
                Op::Add { value, .. } => (value, true),
                Op::Remove { value, .. } => (value, false),
                Op::Contains { .. } | Op::Read { .. } => continue,
                _ => return None,
            };
            let Ok(element) = mentioned.binary_search(&value) else {
                continue;
            };
            let returned = operation.returned.unwrap_or(NEVER);
            if returned >= start {
                let interval = (operation.call.max(start), returned, id);
                changes[2 * element + usize::from(is_added)].push(interval);
            } else if is_added {
                before[element] = Some(id);
            }
        }
        let most = self.core.len() + 1;
        let mut free: Vec<OperationId> = before.into_iter().flatten().collect();
        for changes in changes {
            free.extend(uncovered(changes, most));
        }
        Some(RelevantOps {
            free,
            elsewhere: Vec::new(),
        })
    }

    fn transactions(&self) -> Option<RelevantOps> {
        // The registers that the core read, and the values and list items that it saw.
        let mut read: Vec<Atom> = Vec::new();
        let mut shown: HashSet<(Atom, Atom), FxBuildHasher> = HashSet::default();
        for operation in self.of_core() {
            let Op::Txn { value, .. } = operation.op else {
                return None;
            };
            let Some(Output::Value(Atom::List(answer))) = operation.output else {
                continue;
            };
            let mut answer = self.history.list(answer).iter();
            for access in accesses(self.history, value)? {
                let Access::Read(register) = access else { continue };
                let &seen = answer.next()?;
                read.push(register);
                shown.insert((register, seen));
                if let Atom::List(items) = seen {
                    shown.extend(self.history.list(items).iter().map(|&item| (register, item)));
                }
            }
        }
        read.sort_unstable();
        let matters = |access: Access| match access {
            Access::Read(_) => false,
            Access::Append(register, item) => shown.contains(&(register, item)),
            // Other transactions may append to null or to any list.
            Access::Write(register, value @ (Atom::Null | Atom::List(_))) => {
                read.binary_search(&register).is_ok() || shown.contains(&(register, value))
            }
            Access::Write(register, value) => shown.contains(&(register, value)),
        };
        let mut free = Vec::new();
        for (id, operation) in self.others() {
            let Op::Txn { value, .. } = operation.op else {
                return None;
            };
            if accesses(self.history, value)?.into_iter().any(matters) {
                free.push(id);
            }
        }
        Some(RelevantOps {
            free,
            elsewhere: Vec::new(),
        })
    }
}

/// Given free operations with the same effect, returns those whose interval is not contained in the intervals of `most`
/// others.
fn uncovered(mut operations: Vec<Interval>, most: usize) -> Vec<OperationId> {
    // The sort is stable, and equal intervals come in the order of their IDs.
    sort::by_key(&mut operations, |&(call, returned, _)| (call, u64::MAX - returned));
    // A min-heap of the latest returns so far.
    let mut latest: BinaryHeap<Reverse<u64>> = BinaryHeap::new();
    let mut kept = Vec::new();
    for (_, returned, id) in operations {
        let is_full = latest.len() >= most;
        if is_full && latest.peek().is_none_or(|least| least.0 >= returned) {
            continue;
        }
        latest.push(Reverse(returned));
        if is_full {
            latest.pop();
        }
        kept.push(id);
    }
    kept
}
