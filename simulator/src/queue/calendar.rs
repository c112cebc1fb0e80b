//! A calendar queue (Brown, CACM 1988) with a binary heap beside it.
//!
//! Nearly all events are due within half a second. Each goes into the bucket for its time, a short sorted list, and a
//! bitmap finds the first bucket that is not empty. The heap takes later events and those that would need a long walk
//! through a crowded bucket, so no operation is worse than logarithmic.

use crate::time::Time;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::hint::cold_path;

/// A bucket spans 2^19 ns, about half a millisecond.
const WIDTH_BITS: u32 = 19;
const BUCKETS: usize = 1024;
const WORDS: usize = BUCKETS / 64;
/// The most events that an insertion passes within a bucket.
const WALK_MAX: usize = 8;

/// An event's place in the order, and the slot that holds it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Due {
    pub time: Time,
    pub ticket: u64,
    pub(super) slot: u32,
}

/// An element of a bucket's list.
#[derive(Clone, Copy, Debug, Default)]
struct Link {
    time: Time,
    ticket: u64,
    /// Meaningless in the last element.
    next: u32,
}

/// The slots at both ends of a list. Meaningless while the bucket is empty.
#[derive(Clone, Copy, Debug, Default)]
struct Bucket {
    first: u32,
    last: u32,
}

/// Orders slots by `(time, ticket)`.
#[derive(Clone, Debug)]
pub(super) struct Calendar {
    /// The time of the latest event taken, in bucket widths. The buckets cover one turn from here on.
    start: u64,
    buckets: Box<[Bucket; BUCKETS]>,
    /// One bit per bucket.
    occupied: [u64; WORDS],
    /// Indexed by slot.
    links: Vec<Link>,
    overflow: BinaryHeap<Reverse<Due>>,
}

impl Calendar {
    pub fn new() -> Self {
        Self {
            start: 0,
            buckets: Box::new([Bucket::default(); BUCKETS]),
            occupied: [0; WORDS],
            links: Vec::new(),
            overflow: BinaryHeap::new(),
        }
    }

    /// Makes the next slot number usable.
    pub fn add_slot(&mut self) {
        self.links.push(Link::default());
    }

    /// Inserts a slot. Its ticket must be the greatest so far, so that comparing times is enough.
    #[inline(always)]
    pub fn insert(&mut self, time: Time, ticket: u64, slot: u32) {
        let number = time.0 >> WIDTH_BITS;
        if number.wrapping_sub(self.start) >= BUCKETS as u64 {
            return self.spill(Due { time, ticket, slot });
        }
        let at = number as usize % BUCKETS;
        let (bucket, word, bit) = (&mut self.buckets[at], &mut self.occupied[at / 64], 1 << (at % 64));
        self.links[slot as usize] = Link { time, ticket, next: 0 };
        if *word & bit == 0 {
            *word |= bit;
            *bucket = Bucket {
                first: slot,
                last: slot,
            };
        } else if self.links[bucket.last as usize].time <= time {
            self.links[bucket.last as usize].next = slot;
            bucket.last = slot;
        } else {
            self.insert_before_last(at, Due { time, ticket, slot });
        }
    }

    #[inline(never)]
    fn insert_before_last(&mut self, at: usize, due: Due) {
        let (mut before, mut after) = (None, self.buckets[at].first);
        for _ in 0..WALK_MAX {
            let link = self.links[after as usize];
            if due.time < link.time {
                self.links[due.slot as usize].next = after;
                match before {
                    None => self.buckets[at].first = due.slot,
                    Some(before) => self.links[before as usize].next = due.slot,
                }
                return;
            }
            (before, after) = (Some(after), link.next);
        }
        self.spill(due);
    }

    /// Inserts a slot with any ticket.
    pub fn insert_late(&mut self, due: Due) {
        let at = (due.time.0 >> WIDTH_BITS) as usize % BUCKETS;
        // A bucket orders by time alone, so it must not have an event of a later ticket.
        if self.occupied[at / 64] & 1 << (at % 64) == 0 {
            self.insert(due.time, due.ticket, due.slot);
        } else {
            self.spill(due);
        }
    }

    #[cold]
    fn spill(&mut self, due: Due) {
        self.overflow.push(Reverse(due));
    }

    pub fn next_time(&self) -> Option<Time> {
        self.first().map(|(due, _)| due.time)
    }

    /// Removes the first event, if it is due by `until`.
    #[inline(always)]
    pub fn pop_until(&mut self, until: Time) -> Option<Due> {
        let (due, bucket) = self.first().filter(|(due, _)| due.time <= until)?;
        if let Some(at) = bucket {
            let bucket = &mut self.buckets[at];
            bucket.first = self.links[due.slot as usize].next;
            self.occupied[at / 64] ^= u64::from(bucket.last == due.slot) << (at % 64);
        } else {
            cold_path();
            self.overflow.pop();
        }
        self.start = self.start.max(due.time.0 >> WIDTH_BITS);
        Some(due)
    }

    /// Returns the first event, with its bucket unless it is in the heap.
    #[inline(always)]
    fn first(&self) -> Option<(Due, Option<usize>)> {
        let spilled = self.overflow.peek().map(|Reverse(due)| due);
        if let Some(at) = self.first_bucket() {
            let slot = self.buckets[at].first;
            let Link { time, ticket, .. } = self.links[slot as usize];
            if spilled.is_none_or(|other| time < other.time || is_tie_won(time, ticket, other)) {
                return Some((Due { time, ticket, slot }, Some(at)));
            }
        }
        cold_path();
        spilled.map(|due| (*due, None))
    }

    #[inline(always)]
    fn first_bucket(&self) -> Option<usize> {
        let start = self.start as usize % BUCKETS;
        let mut word = start / 64;
        let mut bits = self.occupied[word] & u64::MAX << (start % 64);
        // The first word comes up again at the end, for the buckets before `start`.
        for _ in 0..=WORDS {
            if bits != 0 {
                return Some(word * 64 + bits.trailing_zeros() as usize);
            }
            word = (word + 1) % WORDS;
            bits = self.occupied[word];
        }
        None
    }
}

/// Returns whether an event is due at the same time as `other`, and was scheduled before it.
#[cold]
fn is_tie_won(time: Time, ticket: u64, other: &Due) -> bool {
    time == other.time && ticket < other.ticket
}
