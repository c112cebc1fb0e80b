//! Stacks with distinct elements, by divide and conquer.
//!
//! If an element's push and pop overlap, both can happen at the same instant, and it blocks nothing. Any other element
//! is *certainly* on the stack from the return of its push to the call of its pop. At a moment that no such interval
//! covers, the stack may be empty, and the history splits in two.
//!
//! Between two such moments the stack is never empty, so one element stays at the bottom throughout: one that can be
//! pushed before any other push must have happened, and popped after every other pop can have. Any such element will do
//! (moving its push to the front and its pop to the end breaks nothing), and without it the rest may split further. If
//! there is none, the history is impossible, and a few elements whose intervals cover the period prove it. (Lee and
//! Mathur 2025 decompose stacks in this way; Abdulla et al. 2025 prove it for complete histories.)
//!
//! A push of unknown outcome is taken to have happened if and only if its element was popped. Runs in O(c n log n) for
//! c operations in flight.

use super::elements::{Covered, Element, Elements};
use crate::sort;
use checker_core::linearizability::methods::decision::Contradiction;
use checker_core::linearizability::methods::lowering::{NEVER, NONE};

/// Last in, first out.
impl Elements {
    /// Returns an order that is valid for a stack, or `None` if undecided.
    pub(crate) fn as_stack(&self) -> Result<Option<Vec<u32>>, Contradiction> {
        self.settle(
            |elements, empties| self.stacked(elements, empties),
            // Everything above an element must be gone before it is popped.
            |element| {
                let (called, returned) = (self.call(element.insert), self.returned(element.insert));
                (self.call(element.remove), -i128::from(returned), -i128::from(called))
            },
        )
    }

    fn stacked(&self, elements: &[Element], empties: &[u32]) -> Result<Option<Vec<u32>>, Contradiction> {
        let (mut long, mut short) = (Vec::new(), Vec::new());
        let mut covered = Covered::default();
        for &element in elements {
            let (from, to) = (self.returned(element.insert), self.call(element.remove));
            if from >= to {
                short.push((self.call(element.insert).max(to), element));
            } else {
                covered.cover(from, to);
                long.push(element);
            }
        }
        sort::by_key(&mut long, |element| self.returned(element.insert));
        let mut moments = Vec::with_capacity(empties.len());
        for &empty in empties {
            let moment = covered.first_free(self.call(empty));
            if moment > self.returned(empty) {
                let chain = self.chain(&long, self.call(empty) - 1, self.returned(empty).saturating_add(1));
                return Err(self.contradiction_of(&chain, empty));
            }
            moments.push((moment, empty));
        }
        moments.sort_unstable();
        let sequence = Nest::new(self, &long).sequence(&moments)?;
        Ok(self.with_short(&sequence, short))
    }

    /// Merges into `sequence` the elements that are pushed and popped at the same instant.
    fn with_short(&self, sequence: &[u32], mut short: Vec<(u64, Element)>) -> Option<Vec<u32>> {
        sort::by_key(&mut short, |&(moment, element)| (moment, u64::from(element.insert)));
        let mut short = short.into_iter().peekable();
        let mut order = Vec::with_capacity(sequence.len() + 2 * short.len());
        let mut now = 0;
        for &op in sequence {
            now = self.call(op).max(now);
            if now > self.returned(op) {
                return None;
            }
            while let Some((_, element)) = short.next_if(|&(moment, _)| moment < now) {
                order.extend([element.insert, element.remove]);
            }
            order.push(op);
        }
        order.extend(short.flat_map(|(_, element)| [element.insert, element.remove]));
        Some(order)
    }

    /// Returns a smallest subset of `long` whose intervals cover every moment strictly between `from` and `to`. All of
    /// `long` together must do so.
    pub(crate) fn chain(&self, long: &[Element], from: u64, to: u64) -> Vec<Element> {
        let mut chain = Vec::new();
        let mut moment = from;
        while moment < to {
            let covers = |element: &&Element| {
                let start = self.returned(element.insert);
                (start < moment || chain.is_empty() && start == from) && self.call(element.remove) > moment
            };
            let Some(&furthest) = long
                .iter()
                .filter(covers)
                .max_by_key(|element| self.call(element.remove))
            else {
                break;
            };
            moment = self.call(furthest.remove);
            chain.push(furthest);
        }
        chain
    }
}

/// Nests the elements that are certainly on the stack by repeatedly choosing a bottom element.
struct Nest<'a> {
    elements: &'a Elements,
    /// Sorted by the return time of the push.
    long: &'a [Element],
    /// The times at which an interval begins or ends.
    moments: Vec<u64>,
    /// The number of intervals that cover each of `moments`.
    cover: Cover,
    /// The push call times of the elements not yet placed.
    calls: MinTree,
}

/// The element that is at the bottom of the stack throughout a period.
struct Bottom {
    place: usize,
    /// The first element after the period.
    after: usize,
    /// Whether the element is popped. It is not if an element above it stays forever.
    leaves: bool,
}

/// An entry of the work stack.
enum Todo {
    Emit(u32),
    /// Arrange the elements in this index range.
    Arrange(usize, usize),
}

impl<'a> Nest<'a> {
    fn new(elements: &'a Elements, long: &'a [Element]) -> Self {
        let mut moments: Vec<u64> = Vec::with_capacity(2 * long.len() + 1);
        for element in long {
            moments.extend([elements.returned(element.insert), elements.call(element.remove)]);
        }
        moments.push(NEVER);
        moments.sort_unstable();
        moments.dedup();
        let mut nest = Nest {
            elements,
            long,
            cover: Cover::new(moments.len()),
            calls: MinTree::new(long.iter().map(|element| elements.call(element.insert))),
            moments,
        };
        for &element in long {
            nest.count(element, 1);
        }
        nest
    }

    fn place(&self, moment: u64) -> usize {
        self.moments.partition_point(|&other| other < moment)
    }

    fn count(&mut self, element: Element, by: i32) {
        let from = self.place(self.elements.returned(element.insert));
        let to = self.place(self.elements.call(element.remove));
        self.cover.add(from + 1, to, by);
    }

    /// Orders the pushes and pops, placing each of the empty pops `empties` at its uncovered moment.
    fn sequence(mut self, empties: &[(u64, u32)]) -> Result<Vec<u32>, Contradiction> {
        let mut todo = Vec::new();
        let mut end = self.long.len();
        for &(moment, empty) in empties.iter().rev() {
            let start = self
                .long
                .partition_point(|element| self.elements.returned(element.insert) < moment);
            todo.extend([Todo::Arrange(start, end), Todo::Emit(empty)]);
            end = start;
        }
        todo.push(Todo::Arrange(0, end));
        let mut sequence = Vec::with_capacity(2 * self.long.len() + empties.len());
        while let Some(next) = todo.pop() {
            match next {
                Todo::Emit(op) => sequence.push(op),
                Todo::Arrange(start, end) => {
                    let Some(first) = self.calls.next(start, end, NEVER - 1) else {
                        continue;
                    };
                    let Bottom {
                        place: bottom,
                        after,
                        leaves,
                    } = self.bottom(first, end)?;
                    let Element { insert, remove } = self.long[bottom];
                    todo.push(Todo::Arrange(after, end));
                    if leaves {
                        todo.push(Todo::Emit(remove));
                    }
                    todo.extend([Todo::Arrange(first, after), Todo::Emit(insert)]);
                    self.calls.remove(bottom);
                    self.count(self.long[bottom], -1);
                }
            }
        }
        Ok(sequence)
    }

    /// Finds the element that is at the bottom from the push of `first` until the stack can be empty.
    fn bottom(&self, first: usize, end: usize) -> Result<Bottom, Contradiction> {
        let elements = self.elements;
        let from = elements.returned(self.long[first].insert);
        let until = self.moments[self.cover.first_zero(self.place(from) + 1)];
        let after = first + self.long[first..end].partition_point(|element| elements.returned(element.insert) < until);
        let mut next = first;
        while let Some(candidate) = self.calls.next(next, after, from) {
            if elements.returned(self.long[candidate].remove) >= until {
                return Ok(Bottom {
                    place: candidate,
                    after,
                    leaves: until != NEVER,
                });
            }
            next = candidate + 1;
        }
        let left: Vec<Element> = (first..after)
            .filter(|&place| self.calls.is_there(place))
            .map(|place| self.long[place])
            .collect();
        let chain = elements.chain(&left, from, until);
        Err(elements.contradiction_of(&chain, NONE))
    }
}

/// A segment tree of counters that supports adding to a range and finding the first zero. A child's counters are
/// relative to its parent.
struct Cover {
    leaves: usize,
    least: Vec<i32>,
    added: Vec<i32>,
}

impl Cover {
    fn new(places: usize) -> Self {
        let leaves = places.next_power_of_two();
        Cover {
            leaves,
            least: vec![0; 2 * leaves],
            added: vec![0; 2 * leaves],
        }
    }

    fn add(&mut self, from: usize, to: usize, by: i32) {
        if from < to {
            self.add_below(1, 0, self.leaves, (from, to), by);
        }
    }

    fn add_below(&mut self, node: usize, start: usize, width: usize, (from, to): (usize, usize), by: i32) {
        if from <= start && start + width <= to {
            self.least[node] += by;
            self.added[node] += by;
            return;
        }
        let half = width / 2;
        if from < start + half {
            self.add_below(2 * node, start, half, (from, to), by);
        }
        if to > start + half {
            self.add_below(2 * node + 1, start + half, half, (from, to), by);
        }
        self.least[node] = self.added[node] + self.least[2 * node].min(self.least[2 * node + 1]);
    }

    /// Returns the first uncovered index at or after `from`. The last index is never covered.
    fn first_zero(&self, from: usize) -> usize {
        self.zero_below(1, 0, self.leaves, from, 0)
            .expect("nothing covers the last moment")
    }

    fn zero_below(&self, node: usize, start: usize, width: usize, from: usize, above: i32) -> Option<usize> {
        if start + width <= from || self.least[node] + above > 0 {
            return None;
        }
        if width == 1 {
            return Some(start);
        }
        let (half, above) = (width / 2, above + self.added[node]);
        self.zero_below(2 * node, start, half, from, above)
            .or_else(|| self.zero_below(2 * node + 1, start + half, half, from, above))
    }
}

/// A minimum segment tree that supports removing a number and finding the next one within a bound.
struct MinTree {
    leaves: usize,
    least: Vec<u64>,
}

impl MinTree {
    fn new(numbers: impl ExactSizeIterator<Item = u64>) -> Self {
        let leaves = numbers.len().next_power_of_two();
        let mut least = vec![NEVER; 2 * leaves];
        for (place, number) in numbers.enumerate() {
            least[leaves + place] = number;
        }
        for node in (1..leaves).rev() {
            least[node] = least[2 * node].min(least[2 * node + 1]);
        }
        MinTree { leaves, least }
    }

    fn is_there(&self, place: usize) -> bool {
        self.least[self.leaves + place] != NEVER
    }

    fn remove(&mut self, place: usize) {
        let mut node = self.leaves + place;
        self.least[node] = NEVER;
        while node > 1 {
            node /= 2;
            self.least[node] = self.least[2 * node].min(self.least[2 * node + 1]);
        }
    }

    /// Returns the first index in `from..to` whose number is at most `most`.
    fn next(&self, from: usize, to: usize, most: u64) -> Option<usize> {
        self.next_below(1, 0, self.leaves, (from, to), most)
    }

    fn next_below(&self, node: usize, start: usize, width: usize, range: (usize, usize), most: u64) -> Option<usize> {
        if start + width <= range.0 || range.1 <= start || self.least[node] > most {
            return None;
        }
        if width == 1 {
            return Some(start);
        }
        let half = width / 2;
        self.next_below(2 * node, start, half, range, most)
            .or_else(|| self.next_below(2 * node + 1, start + half, half, range, most))
    }
}
