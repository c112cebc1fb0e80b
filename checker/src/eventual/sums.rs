//! The sums of all subsets of some integers, as ranges.
//!
//! Small amounts soon fill one range. Large and unrelated ones double the number of ranges each, so the work is
//! bounded, and past the bound a question may have no answer.

use std::collections::BTreeMap;

/// The number of ranges that all keys of a history may visit together, besides [`STEPS_PER_AMOUNT`].
pub(super) const STEPS_SHARED: usize = 1 << 22;
const STEPS_PER_AMOUNT: usize = 32;
/// No more amounts are taken in once there are this many ranges.
const RANGES_MAX: usize = 1 << 17;

/// Both ends are included.
#[derive(Clone, Copy)]
struct Range {
    first: i128,
    last: i128,
}

pub(super) struct Sums {
    least: i128,
    most: i128,
    /// The greatest common divisor of the amounts, or 1 if all are zero.
    unit: i128,
    /// Sorted and apart. `n` stands for the sum `least + n * unit`.
    ranges: Vec<Range>,
    /// Whether `ranges` holds every sum.
    is_complete: bool,
}

impl Sums {
    /// Finds the sums of `amounts`, and takes the work out of `steps`.
    pub(super) fn new(amounts: &[i64], steps: &mut usize) -> Self {
        *steps += STEPS_PER_AMOUNT * amounts.len();
        // Start from all negative amounts. Leaving one out is then the same as adding its size.
        let sizes = amounts.iter().map(|&amount| i128::from(amount).abs());
        let unit = sizes.clone().fold(0, find_divisor).max(1);
        let mut sums = Sums {
            least: amounts.iter().map(|&amount| i128::from(amount.min(0))).sum(),
            most: amounts.iter().map(|&amount| i128::from(amount.max(0))).sum(),
            unit,
            ranges: vec![Range { first: 0, last: 0 }],
            is_complete: true,
        };
        for size in bundle(sizes.map(|size| size / unit)) {
            if sums.ranges.len() > RANGES_MAX.min(*steps) {
                sums.is_complete = false;
                break;
            }
            *steps -= sums.ranges.len();
            sums.take_in(size);
        }
        sums
    }

    fn take_in(&mut self, size: i128) {
        self.ranges.extend_from_within(..);
        let half = self.ranges.len() / 2;
        for range in &mut self.ranges[half..] {
            range.first += size;
            range.last += size;
        }
        // The stable sort merges two sorted runs in linear time.
        self.ranges.sort_by_key(|range| range.first);
        self.ranges.dedup_by(|next, kept| {
            let touches = next.first <= kept.last + 1;
            if touches {
                kept.last = kept.last.max(next.last);
            }
            touches
        });
    }

    /// Returns whether some subset sums to `sum`, or `None` if that was too much work to find out.
    pub(super) fn contains(&self, sum: i128) -> Option<bool> {
        if sum < self.least || sum > self.most || (sum - self.least) % self.unit != 0 {
            return Some(false);
        }
        let is_listed = |units: i128| {
            let place = self.ranges.partition_point(|range| range.last < units);
            self.ranges.get(place).is_some_and(|range| range.first <= units)
        };
        // The complement of a subset is a subset, and so is the empty one, whatever was left out of `ranges`.
        let is_found =
            sum == 0 || is_listed((sum - self.least) / self.unit) || is_listed((self.most - sum) / self.unit);
        (is_found || self.is_complete).then_some(is_found)
    }
}

/// Replaces equal sizes by bundles of 1, 2, 4, … of them and a rest, which have the same sums. Returns them ascending.
fn bundle(sizes: impl Iterator<Item = i128>) -> Vec<i128> {
    let mut counts = BTreeMap::new();
    for size in sizes {
        *counts.entry(size).or_insert(0) += 1;
    }
    let mut bundles = Vec::new();
    for (size, mut left) in counts {
        let mut count: i128 = 1;
        while left > 0 {
            bundles.push(size * count.min(left));
            left -= count;
            count *= 2;
        }
    }
    bundles.sort_unstable();
    bundles
}

/// Euclid's algorithm.
fn find_divisor(a: i128, b: i128) -> i128 {
    if b == 0 { a } else { find_divisor(b, a % b) }
}
