//! Counts a configuration's remaining operations of unknown outcome per sort, packed into one word.
//!
//! The first 32 sorts have counters that saturate at seven; further sorts are unlimited. A sweep may therefore take
//! more operations than exist, or fewer than it could. The caller is notified when a counter saturates.

/// One unit of every sort.
const ONES: u128 = 0x1111_1111_1111_1111_1111_1111_1111_1111;

/// The bit above each count.
const GUARDS: u128 = ONES << 3;

const SORTS_MAX: usize = 32;
const MOST: u128 = 7;

/// The precision level at which counts are compared exactly.
pub const CLOSELY: u8 = 3;

/// The remaining count of each sort.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Spare(u128);

impl Spare {
    fn count(self, sort: usize) -> u128 {
        self.0 >> (4 * sort) & MOST
    }

    /// Adds one of `sort`. Returns `false` if the counter is saturated.
    #[inline]
    pub fn add(&mut self, sort: usize) -> bool {
        if sort >= SORTS_MAX {
            return true;
        }
        let counts = self.count(sort) < MOST;
        if counts {
            self.0 += 1 << (4 * sort);
        }
        counts
    }

    /// Takes one of `sort`, if there is one.
    #[inline]
    pub fn take(&mut self, sort: usize) -> bool {
        if sort >= SORTS_MAX {
            return true;
        }
        let is_there = self.count(sort) > 0;
        if is_there {
            self.0 -= 1 << (4 * sort);
        }
        is_there
    }

    /// Returns whether every count is at least as high as in `other`. From highest to lowest, `level` compares counts
    /// exactly, capped at three, capped at one, or not at all.
    #[inline]
    pub fn covers(self, other: Spare, level: u8) -> bool {
        let (one, other) = (clamp(self.0, level), clamp(other.0, level));
        ((one | GUARDS) - other) & GUARDS == GUARDS
    }
}

fn clamp(counts: u128, level: u8) -> u128 {
    match level {
        0 => 0,
        1 => (counts | counts >> 1 | counts >> 2) & ONES,
        2 => (counts & (ONES * 3)) | ((counts >> 2 & ONES) * 3),
        _ => counts,
    }
}

#[cfg(test)]
mod tests {
    use super::{CLOSELY, Spare};

    #[test]
    fn what_is_added_can_be_taken_and_covers_what_is_less() {
        let (mut one, mut other) = (Spare::default(), Spare::default());
        assert!(!one.take(31) && one.add(31) && one.add(31) && other.add(31));
        assert!(one.covers(other, CLOSELY) && !other.covers(one, CLOSELY) && other.covers(one, 1));
        assert!(other.add(0) && !one.covers(other, 1) && one.covers(other, 0));
        assert!(one.take(31) && one.take(31) && !one.take(31));
        assert!(
            (0..7).all(|_| one.add(5)) && !one.add(5),
            "more than seven are not counted"
        );
        assert!(one.take(40), "of further sorts there is no end");
    }
}
