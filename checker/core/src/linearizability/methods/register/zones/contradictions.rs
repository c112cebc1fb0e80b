//! Extracts a small set of contradicting operations when the blocks cannot be ordered.

use super::{Block, Zones};
use crate::linearizability::methods::decision::Contradiction;
use crate::linearizability::methods::lowering::{NEVER, NONE};
use crate::linearizability::methods::register::cells::RegisterOp;

impl Zones<'_> {
    /// Adds `op` and the writers of the values that it depends on.
    pub(super) fn add_with_origin(&self, contradiction: &mut Contradiction, op: u32) {
        contradiction.add(op, self.op(op).returned);
        let mut needed = match self.op(op).what {
            RegisterOp::Read(value) | RegisterOp::Cas(value, _) => Some(value),
            RegisterOp::Write(_) | RegisterOp::Miss(_) => None,
        };
        // This terminates: a cycle ends at an operation that was already added.
        while let Some(value) = needed {
            let writer = self.clusters[value as usize].writer;
            if writer == NONE || contradiction.contains(writer) {
                break;
            }
            contradiction.add_context(writer);
            needed = match self.op(writer).what {
                RegisterOp::Cas(from, _) => Some(from),
                _ => None,
            };
        }
        if self.op(op).returned == NEVER
            && let Some(value) = self.op(op).what.writes()
        {
            self.add_witness(contradiction, value);
        }
    }

    /// Adds completed operations that prove that the register held `value`.
    pub(super) fn add_witness(&self, contradiction: &mut Contradiction, value: u32) {
        let mut value = value;
        loop {
            let mut read = self.clusters[value as usize].reads;
            let mut first = NONE;
            while read != NONE {
                if first == NONE || self.op(read).returned < self.op(first).returned {
                    first = read;
                }
                read = self.next_read[read as usize];
            }
            if first != NONE {
                return contradiction.add(first, self.op(first).returned);
            }
            let taker = self.clusters[value as usize].taker;
            if taker == NONE || contradiction.contains(taker) {
                return;
            }
            contradiction.add(taker, self.op(taker).returned);
            if self.op(taker).returned != NEVER {
                return;
            }
            value = self.op(taker).what.writes().expect("a compare-and-set writes");
        }
    }

    /// Returns the contradiction that `index` returned before `earlier`, which precedes it in their block, was called.
    pub(super) fn too_late(&self, earlier: u32, index: u32) -> Contradiction {
        let mut contradiction = Contradiction::default();
        self.add_with_origin(&mut contradiction, index);
        if matches!(self.op(earlier).what, RegisterOp::Read(_)) {
            self.add_with_origin(&mut contradiction, earlier);
        } else {
            contradiction.add_context(earlier);
        }
        contradiction
    }

    /// Returns the contradiction of two blocks that must each precede the other. The evidence in each is the first
    /// operation to return among those called after the other block's first return.
    pub(super) fn entangled(&self, one: u32, other: u32) -> Contradiction {
        let mut contradiction = Contradiction::default();
        for (block, other) in [(one, other), (other, one)] {
            let Block {
                start,
                end,
                returned_by,
                called_by,
                ..
            } = self.blocks[block as usize];
            let after = self.blocks[other as usize].returned;
            let called = self.sequence[start as usize..end as usize]
                .iter()
                .copied()
                .filter(|&op| self.op(op).call > after)
                .min_by_key(|&op| self.op(op).returned);
            for op in [returned_by, called.unwrap_or(called_by)] {
                if op != NONE {
                    self.add_with_origin(&mut contradiction, op);
                }
            }
        }
        contradiction
    }

    /// Returns the contradiction of an observed value that was never written, or was written only by a cycle that
    /// depends on it.
    pub(super) fn unwritten(&self) -> Contradiction {
        let mut placed = vec![false; self.cells.ops.len()];
        self.sequence.iter().for_each(|&op| placed[op as usize] = true);
        // Find the first unplaced operation that needs a value with no writer; otherwise there is a cycle.
        let mut circle = None;
        for (index, op) in self.cells.ops.iter().enumerate() {
            let (RegisterOp::Read(value) | RegisterOp::Cas(value, _)) = op.what else {
                continue;
            };
            if placed[index] || op.returned == NEVER {
                continue;
            }
            let mut contradiction = Contradiction::default();
            if self.clusters[value as usize].writer == NONE {
                contradiction.add(index as u32, op.returned);
                return contradiction;
            }
            circle.get_or_insert(index as u32);
        }
        let mut contradiction = Contradiction::default();
        self.add_with_origin(
            &mut contradiction,
            circle.expect("called when something was not placed"),
        );
        contradiction
    }

    /// Returns each operation's index in the concatenated blocks, or [`NONE`] if it is in no block.
    pub(crate) fn places(&self) -> Vec<u32> {
        let mut places = vec![NONE; self.cells.ops.len()];
        for (place, &op) in (0..).zip(&self.sequence) {
            places[op as usize] = place;
        }
        places
    }

    /// Returns three operations, if there are any, that prove that the register held the expected value throughout
    /// `miss`. `places` comes from [`places`](Self::places).
    pub(crate) fn miss_within(&self, miss: u32, places: &[u32]) -> Option<Contradiction> {
        let RegisterOp::Miss(value) = self.op(miss).what else {
            unreachable!("only a miss misses")
        };
        let is_initial = value == self.cells.initial;
        if !is_initial && (self.clusters[value as usize].writer == NONE || !self.clusters[value as usize].is_seen) {
            return None;
        }
        let any = if is_initial {
            self.clusters[value as usize].reads
        } else {
            self.clusters[value as usize].writer
        };
        let place = *places.get(any as usize).filter(|&&place| place != NONE)?;
        let block = &self.blocks[self.blocks.partition_point(|block| block.end <= place)];
        let sequence = &self.sequence[block.start as usize..block.end as usize];
        // The operations on one value are contiguous, starting with its writer.
        let first = if is_initial { 0 } else { (place - block.start) as usize };
        let is_of = |&&op: &&u32| self.op(op).what.leaves() == Some(value);
        let last = first + sequence[first..].iter().take_while(is_of).count() - 1;
        let from = if is_initial {
            None
        } else {
            Some(*sequence[first..].iter().min_by_key(|&&op| self.op(op).returned)?)
        };
        let to = *sequence[..sequence.len().min(last + 2)]
            .iter()
            .max_by_key(|&&op| self.op(op).call)?;
        let is_within = from.is_none_or(|from| self.op(from).returned < self.op(miss).call)
            && self.op(miss).returned < self.op(to).call;
        is_within.then(|| {
            let mut contradiction = Contradiction::default();
            contradiction.add(miss, self.op(miss).returned);
            for op in from.into_iter().chain([to]) {
                self.add_with_origin(&mut contradiction, op);
            }
            contradiction
        })
    }
}
