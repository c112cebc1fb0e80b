//! Inserts failed compare-and-sets (*misses*) into an order of all other operations. Each goes into the earliest gap in
//! which the register holds a value other than the expected one.
//!
//! This is exact for a fixed order of the rest. The gaps that real time allows for a miss form an interval whose lower
//! end is monotone in the call time. A value that is written once is held for one contiguous run of the order, so at
//! most one run is skipped. Placing a miss as early as possible leaves the most room for misses called after it
//! returns.
//!
//! If a miss has no gap, the caller's contradictions or [`local_repair`] decide the outcome.

use super::cells::{Cells, RegisterOp};
use super::local_repair::{self, UnplacedCas};
use super::zones::Zones;
use crate::linearizability::methods::decision::Contradiction;
use crate::linearizability::methods::lowering::NONE;
use crate::sort;

/// Returns `order` with the misses inserted, or `None` if some miss has no gap although no three operations contradict
/// each other.
pub(crate) fn place(zones: &Zones<'_>, order: Vec<u32>) -> Result<Option<Vec<u32>>, Contradiction> {
    let cells = zones.cells();
    let misses: Vec<u32> = (0..cells.ops.len() as u32)
        .filter(|&op| matches!(cells.ops[op as usize].what, RegisterOp::Miss(_)))
        .collect();
    if misses.is_empty() {
        return Ok(Some(order));
    }
    let gaps = Gaps::new(cells, &order);
    let (mut placed, unplaced) = gaps.fill(&misses);
    sort::by_key(&mut placed, |&(gap, _)| u64::from(gap));
    if unplaced.is_empty() {
        return Ok(Some(merge(&order, &placed)));
    }
    let places = zones.places();
    for unplaced in &unplaced {
        if let Some(contradiction) = zones.miss_within(unplaced.miss, &places) {
            return Err(contradiction);
        }
    }
    Ok(local_repair::arrange(cells, &order, &placed, &unplaced))
}

/// The gaps of an order: gap `p` is before its `p`-th operation.
struct Gaps<'a> {
    cells: &'a Cells,
    order: &'a [u32],
    /// For each gap the latest call before it.
    called: Vec<u64>,
    /// For each gap the earliest return after it.
    returned: Vec<u64>,
    /// For each value, the last operation in the order after which the register holds it.
    last: Vec<u32>,
}

impl<'a> Gaps<'a> {
    fn new(cells: &'a Cells, order: &'a [u32]) -> Self {
        let mut called = Vec::with_capacity(order.len() + 1);
        let mut last = vec![NONE; cells.values as usize];
        let mut latest = 0;
        called.push(latest);
        for (place, &op) in order.iter().enumerate() {
            let op = &cells.ops[op as usize];
            latest = latest.max(op.call);
            called.push(latest);
            if let Some(value) = op.what.leaves() {
                last[value as usize] = place as u32;
            }
        }
        let mut returned = vec![u64::MAX; order.len() + 1];
        for (place, &op) in order.iter().enumerate().rev() {
            returned[place] = returned[place + 1].min(cells.ops[op as usize].returned);
        }
        Gaps {
            cells,
            order,
            called,
            returned,
            last,
        }
    }

    fn held(&self, gap: usize) -> Option<u32> {
        match gap.checked_sub(1) {
            None => Some(self.cells.initial),
            Some(before) => self.cells.ops[self.order[before] as usize].what.leaves(),
        }
    }

    /// Returns the `(gap, miss)` pairs sorted by call, and the misses that have no gap.
    fn fill(&self, misses: &[u32]) -> (Vec<(u32, u32)>, Vec<UnplacedCas>) {
        let (mut placed, mut unplaced) = (Vec::with_capacity(misses.len()), Vec::new());
        let mut earliest = 0;
        // A miss cannot precede one that returned before it was called. Only misses that skipped a run can raise this
        // floor.
        let mut floor = 0;
        let mut jumped: Vec<(u64, usize)> = Vec::new();
        for &miss in misses {
            let op = &self.cells.ops[miss as usize];
            let RegisterOp::Miss(value) = op.what else {
                unreachable!("only misses are placed here")
            };
            while self.returned[earliest] < op.call {
                earliest += 1;
            }
            jumped.retain(|&(returned, gap)| {
                if returned < op.call {
                    floor = floor.max(gap);
                }
                returned >= op.call
            });
            let mut gap = earliest.max(floor);
            if self.held(gap) == Some(value) {
                // Use the gap after the operation that ends the run.
                gap = match self.last[value as usize] {
                    NONE => 1,
                    last => last as usize + 2,
                };
            }
            if gap > self.order.len() || self.called[gap] > op.returned {
                let last = self.called.partition_point(|&called| called <= op.returned);
                unplaced.push(UnplacedCas {
                    miss,
                    first: earliest,
                    last: last.saturating_sub(1).max(earliest),
                });
                continue;
            }
            if gap > earliest {
                jumped.push((op.returned, gap));
            }
            placed.push((gap as u32, miss));
        }
        (placed, unplaced)
    }
}

/// Returns `order` with each miss in its gap. Misses that share a gap are sorted by call.
fn merge(order: &[u32], placed: &[(u32, u32)]) -> Vec<u32> {
    let mut merged = Vec::with_capacity(order.len() + placed.len());
    let mut start = 0;
    for &(gap, miss) in placed {
        merged.extend_from_slice(&order[start..gap as usize]);
        start = gap as usize;
        merged.push(miss);
    }
    merged.extend_from_slice(&order[start..]);
    merged
}
