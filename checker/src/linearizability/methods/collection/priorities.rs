//! Priority queues with distinct elements.
//!
//! Larger elements never block smaller ones, so the smallest is scheduled first: it is removed as early and inserted as
//! late as possible, which minimizes its time in the queue. The next one is removed at the first moment at which no
//! smaller one is present, and so on. An empty removal is scheduled last, as if it removed an element larger than all
//! others. Each choice leaves the most room for the larger elements, so a dead end is a proof. (The elements are
//! processed in the order of Lee and Mathur 2025; the greedy choice of times is this project's.)
//!
//! An insertion of unknown outcome is taken to have happened if and only if its element was removed. Runs in O(n log
//! n).

use super::elements::{Covered, Element, Elements};
use crate::sort;
use checker_core::linearizability::methods::decision::Contradiction;
use checker_core::linearizability::methods::lowering::{NEVER, NONE};

/// The maximum number of elements in a contradiction that is worth reporting.
const CONTRADICTION_MAX: usize = 32;

/// The interval that an element spends in the queue.
#[derive(Clone, Copy)]
struct Stay {
    element: Element,
    start: u64,
    /// [`NEVER`] if the element is never removed.
    end: u64,
}

/// Highest priority first.
impl Elements {
    /// Returns an order that is valid for a min-queue or, if `greatest_first`, a max-queue. Returns `None` if
    /// undecided.
    pub(crate) fn by_priority(&self, greatest_first: bool) -> Result<Option<Vec<u32>>, Contradiction> {
        let rank = |element: &Element| {
            let value = i128::from(self.value(element));
            if greatest_first { -value } else { value }
        };
        let least = if greatest_first {
            -i128::from(i64::MAX)
        } else {
            i128::from(i64::MIN)
        };
        self.settle(
            |elements, empties| {
                let mut elements = elements.to_vec();
                // Ranks are 64-bit integers or their negations, so the distance from the least one fits.
                sort::by_key(&mut elements, |element| rank(element).abs_diff(least) as u64);
                self.prioritised(&elements, empties)
            },
            |element| (self.earliest_removal(element), rank(element), rank(element)),
        )
    }

    pub(crate) fn earliest_removal(&self, element: &Element) -> u64 {
        self.call(element.remove).max(self.call(element.insert))
    }

    /// `elements` must be sorted by priority, highest first.
    fn prioritised(&self, elements: &[Element], empties: &[u32]) -> Result<Option<Vec<u32>>, Contradiction> {
        let mut covered = Covered::default();
        let mut stays: Vec<Stay> = Vec::with_capacity(elements.len());
        for &element in elements {
            let end = if element.remove == NONE {
                NEVER
            } else {
                covered.first_free(self.earliest_removal(&element))
            };
            if end > self.returned(element.remove) {
                return self.in_the_way(&stays, element, NONE);
            }
            let start = self.returned(element.insert).min(end);
            covered.cover(start, end);
            stays.push(Stay { element, start, end });
        }
        // Within one instant, removals come first, then the queue is at its emptiest, and then insertions follow.
        let mut places: Vec<(u64, u8, u32, u32)> = Vec::with_capacity(2 * stays.len() + empties.len());
        for (rank, stay) in (0..).zip(&stays) {
            let Element { insert, remove } = stay.element;
            let is_short = stay.start == stay.end;
            places.push((stay.start, if is_short { 1 } else { 2 }, rank, insert));
            if stay.end != NEVER {
                places.push((stay.end, u8::from(is_short), rank, remove));
            }
        }
        for &empty in empties {
            let moment = covered.first_free(self.call(empty));
            if moment > self.returned(empty) {
                let nobody = Element {
                    insert: NONE,
                    remove: NONE,
                };
                return self.in_the_way(&stays, nobody, empty);
            }
            places.push((moment, 1, u32::MAX, empty));
        }
        // The insertion of a short stay comes before its removal: the sort is stable.
        sort::by_key(&mut places, |&(moment, phase, rank, _): &(u64, u8, u32, u32)| {
            (moment, u64::from(phase) << 32 | u64::from(rank))
        });
        Ok(Some(places.into_iter().map(|(.., op)| op).collect()))
    }

    /// Returns the contradiction between `element` (or the empty removal `empty`) and the elements that blocked it
    /// throughout.
    fn in_the_way(&self, stays: &[Stay], element: Element, empty: u32) -> Result<Option<Vec<u32>>, Contradiction> {
        let mut together = Vec::new();
        // Each waiting interval, with the number of higher-priority elements.
        let mut waits = Vec::new();
        if empty == NONE {
            together.push(element);
            waits.push((
                self.earliest_removal(&element),
                self.returned(element.remove),
                stays.len(),
            ));
        } else {
            waits.push((self.call(empty), self.returned(empty), stays.len()));
        }
        while let Some((from, until, better)) = waits.pop() {
            let mut moment = from;
            while moment <= until && moment != NEVER {
                let inside = |&(_, stay): &(usize, &Stay)| stay.start < moment && moment < stay.end;
                let longest = stays[..better]
                    .iter()
                    .enumerate()
                    .filter(inside)
                    .max_by_key(|(_, stay)| stay.end);
                let Some((rank, stay)) = longest else { return Ok(None) };
                moment = stay.end;
                if together
                    .iter()
                    .any(|other: &Element| other.insert == stay.element.insert)
                {
                    continue;
                }
                together.push(stay.element);
                let earliest = self.earliest_removal(&stay.element);
                if stay.end != NEVER && earliest < stay.end {
                    // This element was itself blocked: until its removal, a higher-priority element was always present.
                    waits.push((earliest, stay.end - 1, rank));
                }
            }
            if together.len() > CONTRADICTION_MAX {
                return Ok(None);
            }
        }
        Err(self.contradiction_of(&together, empty))
    }
}
