//! Places failed compare-and-sets that found no gap by reordering a segment of the order around each.
//!
//! A segment that starts and ends at block boundaries can be reordered in any way that respects real time within it,
//! without moving anything before or after it. Its initial value is given, and its final value is overwritten by the
//! next write. A segment with its misses is therefore a small register history, which the just-in-time sweep decides.
//! If that fails, the segment is extended, a bounded number of times.
//!
//! This module chooses the segments. The complete order is checked against real time and the values before it is
//! returned.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::cells::{CellOp, Cells, RegisterOp};
use super::just_in_time;
use crate::budget::Budget;
use crate::linearizability::methods::decision::Decision;
use crate::linearizability::methods::lowering::{NEVER, by_call};
use crate::sort;

/// The initial and maximum numbers of operations that a segment includes on each side of a miss's gaps.
const REACH: usize = 24;
const REACH_MAX: usize = 1 << 11;

/// The maximum number of writes of unknown outcome offered to one segment.
const BREAKERS_MAX: usize = 16;

/// The step limit of the sweep for one segment.
const STEPS_MAX: u64 = 1 << 16;

/// A miss without a gap, and the gaps that real time allows it.
#[derive(Clone, Copy)]
pub(crate) struct UnplacedCas {
    pub(crate) miss: u32,
    pub(crate) first: usize,
    pub(crate) last: usize,
}

/// Returns `order` with all misses inserted: `placed`, given as sorted `(gap, miss)` pairs, and `unplaced`. Returns
/// `None` if no arrangement is found.
pub(crate) fn arrange(
    cells: &Cells,
    order: &[u32],
    placed: &[(u32, u32)],
    unplaced: &[UnplacedCas],
) -> Option<Vec<u32>> {
    let mut merged = Vec::with_capacity(cells.ops.len());
    let mut breakers = breakers(cells, order);
    let mut unplaced: Vec<UnplacedCas> = unplaced.to_vec();
    sort::by_key(&mut unplaced, |unplaced| unplaced.first as u64);
    let mut misses = placed.iter().peekable();
    let mut copied = 0;
    let mut next = 0;
    while next < unplaced.len() {
        let mut reach = REACH;
        let (piece, start, end, after) = loop {
            let start = block_start(cells, order, unplaced[next].first.saturating_sub(reach)).max(copied);
            let mut end = unplaced[next].last;
            let mut after = next;
            // Include the other misses that fall into the same segment.
            while after < unplaced.len() && unplaced[after].first <= end + reach {
                end = end.max(unplaced[after].last);
                after += 1;
            }
            let end = block_end(cells, order, (end + reach).min(order.len()));
            let own = placed[placed.partition_point(|&(gap, _)| gap as usize <= start)..]
                .iter()
                .take_while(|&&(gap, _)| (gap as usize) < end);
            let with = own
                .map(|&(_, miss)| miss)
                .chain(unplaced[next..after].iter().map(|unplaced| unplaced.miss));
            let ops: Vec<u32> = order[start..end].iter().copied().chain(with).collect();
            match arranged(cells, held(cells, order, start), &ops, &breakers) {
                Some(piece) => break (piece, start, end, after),
                None if reach >= REACH_MAX || start <= copied && end == order.len() => return None,
                None => reach *= 4,
            }
        };
        // Copy the operations before the segment, and the misses in the gaps up to its start.
        for place in copied..=start {
            while let Some(&(_, miss)) = misses.next_if(|&&(gap, _)| gap as usize <= place) {
                merged.push(miss);
            }
            merged.extend(order.get(place).filter(|_| place < start));
        }
        while misses.next_if(|&&(gap, _)| (gap as usize) < end).is_some() {}
        breakers.retain(|breaker| !piece.contains(breaker));
        merged.extend(piece);
        copied = end;
        next = after;
    }
    for place in copied..=order.len() {
        while let Some(&(_, miss)) = misses.next_if(|&&(gap, _)| gap as usize <= place) {
            merged.push(miss);
        }
        merged.extend(order.get(place));
    }
    is_legal(cells, &merged).then_some(merged)
}

/// Returns the nearest block boundary at or before `place`.
fn block_start(cells: &Cells, order: &[u32], mut place: usize) -> usize {
    while place > 0 && !is_write(cells, order, place) {
        place -= 1;
    }
    place
}

/// Returns the nearest block boundary at or after `place`.
fn block_end(cells: &Cells, order: &[u32], mut place: usize) -> usize {
    while place < order.len() && !is_write(cells, order, place) {
        place += 1;
    }
    place
}

fn is_write(cells: &Cells, order: &[u32], place: usize) -> bool {
    let op = order.get(place).map(|&op| cells.ops[op as usize].what);
    matches!(op, None | Some(RegisterOp::Write(_)))
}

/// The value before the operation at `place`.
fn held(cells: &Cells, order: &[u32], place: usize) -> u32 {
    place
        .checked_sub(1)
        .and_then(|before| cells.ops[order[before] as usize].what.leaves())
        .unwrap_or(cells.initial)
}

/// Returns the unobserved writes of unknown outcome. Each may have taken effect just before any write, giving a miss a
/// different value to find.
fn breakers(cells: &Cells, order: &[u32]) -> Vec<u32> {
    let mut is_placed = vec![false; cells.ops.len()];
    order.iter().for_each(|&op| is_placed[op as usize] = true);
    let is_breaker = |&op: &u32| {
        let CellOp { what, returned, .. } = cells.ops[op as usize];
        !is_placed[op as usize] && returned == NEVER && matches!(what, RegisterOp::Write(_))
    };
    (0..cells.ops.len() as u32).filter(is_breaker).collect()
}

/// Orders `ops` as a standalone history, using the first few `breakers` where needed.
fn arranged(cells: &Cells, initial: u32, ops: &[u32], breakers: &[u32]) -> Option<Vec<u32>> {
    let bound = ops.len();
    let ops: Vec<u32> = ops.iter().chain(breakers.iter().take(BREAKERS_MAX)).copied().collect();
    let mut names: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
    let mut name = |value: u32| {
        let next = names.len() as u32;
        *names.entry(value).or_insert(next)
    };
    let initial = name(initial);
    let small: Vec<CellOp> = (0..)
        .zip(&ops)
        .map(|(at, &op)| {
            let op = cells.ops[op as usize];
            let what = match op.what {
                RegisterOp::Read(value) => RegisterOp::Read(name(value)),
                RegisterOp::Write(value) => RegisterOp::Write(name(value)),
                RegisterOp::Cas(from, to) => RegisterOp::Cas(name(from), name(to)),
                RegisterOp::Miss(value) => RegisterOp::Miss(name(value)),
            };
            // An operation of unknown outcome that is already in the order must take effect within the segment.
            let is_bound = (at as usize) < bound;
            let returned = op.returned.min(if is_bound { NEVER - 1 } else { NEVER });
            CellOp {
                returned,
                what,
                at,
                ..op
            }
        })
        .collect();
    let small = Cells {
        compares: cells.compares,
        ops: by_call(small),
        values: names.len() as u32,
        initial,
    };
    match just_in_time::decide(&small, &mut Budget::of_steps(STEPS_MAX)) {
        Decision::Order(order) => Some(order.into_iter().map(|at| ops[at as usize]).collect()),
        Decision::Impossible(_) | Decision::Undecided => None,
    }
}

/// Returns whether `order` respects real time and every operation finds the value that it reports.
fn is_legal(cells: &Cells, order: &[u32]) -> bool {
    let (mut value, mut latest) = (cells.initial, 0);
    order.iter().all(|&op| {
        let op = &cells.ops[op as usize];
        latest = op.call.max(latest);
        let fits = match op.what {
            RegisterOp::Read(from) | RegisterOp::Cas(from, _) => from == value,
            RegisterOp::Miss(from) => from != value,
            RegisterOp::Write(_) => true,
        };
        value = op.what.writes().unwrap_or(value);
        fits && op.returned >= latest
    })
}
