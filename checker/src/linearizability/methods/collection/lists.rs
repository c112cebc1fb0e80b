//! Lists with distinct elements that are read as a whole: every read is a position.
//!
//! The longest read fixes the order of all observed elements. Every other read must be a prefix of it, and a read of
//! length n lies between the n-th append and the next. Unobserved appends come after all reads or, if their outcome is
//! unknown, are omitted. This fixes everything except the order among reads of equal length and among unobserved
//! appends, which are sorted by call. One pass then checks the order against real time. (This is the inference of Elle,
//! Kingsbury and Alvaro 2020, for a single object, where it is complete.)
//!
//! The running time is linear in the size of the responses.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::history::{Atom, History, OperationId};
use crate::models::Action;
use crate::sort;
use checker_core::internal::DataType;
use checker_core::linearizability::methods::decision::{Contradiction, Decision};
use checker_core::linearizability::methods::lowering::{Lowered, Moment, NEVER, NONE, Timed, by_call, known_at};

/// The effect of an operation on a list.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ListOp<'h> {
    Append(Atom),
    Read(&'h [Atom]),
}

/// The operations of one list, sorted by call.
pub(crate) struct ListOps<'h> {
    ops: Vec<Timed<ListOp<'h>>>,
}

impl<'h> Lowered for ListOps<'h> {
    type Effect = ListOp<'h>;

    fn ops(&self) -> &[Timed<ListOp<'h>>] {
        &self.ops
    }
}

impl<'h> ListOps<'h> {
    /// Lowers the operations `ids` as known at `until`. Returns `None` if one of them is not a list operation.
    pub(crate) fn new(
        history: &'h History,
        model: &dyn DataType,
        ids: &[OperationId],
        until: Option<Moment>,
    ) -> Option<Self> {
        let mut ops = Vec::with_capacity(ids.len());
        let run = history.run(ids);
        for at in 0..ids.len() {
            let Some(operation) = known_at(run.get(at), at, until) else {
                continue;
            };
            let what = match model.action(history, &operation)? {
                Action::Nothing => continue,
                Action::Insert(value) => ListOp::Append(value),
                Action::ReadAll(values) => ListOp::Read(values),
                _ => return None,
            };
            ops.push(Timed::new(&operation, at, what)?);
        }
        Some(ListOps { ops: by_call(ops) })
    }

    pub(crate) fn decide(&self) -> Decision {
        match self.order() {
            Ok(Some(order)) => Decision::Order(order.into_iter().map(|op| self.ops[op as usize].at).collect()),
            Ok(None) => Decision::Undecided,
            Err(contradiction) => Decision::Impossible(contradiction.map(|op| self.ops[op as usize].at)),
        }
    }

    fn read(&self, index: u32) -> &'h [Atom] {
        match self.ops[index as usize].what {
            ListOp::Read(values) => values,
            ListOp::Append(_) => &[],
        }
    }

    fn order(&self) -> Result<Option<Vec<u32>>, Contradiction> {
        let mut longest = NONE;
        for (index, op) in self.ops.iter().enumerate() {
            if let ListOp::Read(values) = op.what
                && (longest == NONE || values.len() > self.read(longest).len())
            {
                longest = index as u32;
            }
        }
        let elements: &[Atom] = if longest == NONE { &[] } else { self.read(longest) };
        let mut position: HashMap<Atom, usize, FxBuildHasher> = HashMap::default();
        for (place, &element) in elements.iter().enumerate() {
            if position.insert(element, place).is_some() {
                // The element may have been appended twice, which this method does not handle.
                return Ok(None);
            }
        }
        let mut appends = vec![NONE; elements.len()];
        let mut unseen = Vec::new();
        // Reads, to be sorted by length and then by call.
        let mut reads: Vec<(usize, u32)> = Vec::new();
        for (index, op) in (0..).zip(&self.ops) {
            match op.what {
                ListOp::Append(element) => match position.get(&element) {
                    Some(&place) if appends[place] == NONE => appends[place] = index,
                    Some(_) => return Ok(None),
                    None if op.returned != NEVER => unseen.push(index),
                    None => {}
                },
                ListOp::Read(values) if elements.starts_with(values) => reads.push((values.len(), index)),
                ListOp::Read(_) => return Err(self.contradiction(&[longest, index], &appends, &position)),
            }
        }
        if appends.contains(&NONE) {
            return Err(self.contradiction(&[longest], &appends, &position));
        }
        sort::by_key(&mut reads, |&(length, _)| length as u64);
        let mut order = Vec::with_capacity(self.ops.len());
        let mut placed = 0;
        for (length, read) in reads {
            order.extend_from_slice(&appends[placed..length]);
            placed = length;
            order.push(read);
        }
        order.extend(unseen);
        let mut latest = (0, NONE);
        for &index in &order {
            let op = &self.ops[index as usize];
            latest = latest.max((op.call, index));
            if op.returned < latest.0 {
                return Err(self.contradiction(&[latest.1, index], &appends, &position));
            }
        }
        Ok(Some(order))
    }

    /// Builds a contradiction from `ops`, the reads that observe the appends among them, and the appends of every
    /// element that they read.
    fn contradiction(
        &self,
        ops: &[u32],
        appends: &[u32],
        position: &HashMap<Atom, usize, FxBuildHasher>,
    ) -> Contradiction {
        let mut contradiction = Contradiction::default();
        for &index in ops {
            contradiction.add(index, self.ops[index as usize].returned);
            // An element's position is known only from a read; use the one that returned first.
            if let ListOp::Append(element) = self.ops[index as usize].what
                && let Some(&place) = position.get(&element)
            {
                let shows = |&read: &u32| self.read(read).len() > place;
                let shown = (0..self.ops.len() as u32)
                    .filter(shows)
                    .min_by_key(|&read| self.ops[read as usize].returned);
                if let Some(read) = shown {
                    contradiction.add(read, self.ops[read as usize].returned);
                }
            }
        }
        let longest = contradiction
            .ops()
            .iter()
            .map(|&op| self.read(op).len())
            .max()
            .unwrap_or(0);
        for &append in &appends[..longest.min(appends.len())] {
            if append != NONE {
                contradiction.add_context(append);
            }
        }
        contradiction
    }
}
