//! The totally ordered event queue.
//!
//! Events are ordered by `(time, ticket)`. Tickets are assigned sequentially, so events at the same instant run in the
//! order they were scheduled. Heap entries are small; the events themselves stay in a slab with a free list, so the
//! steady state does not allocate. `kernel` interprets the events.
//!
//! Most events are due soon after they are scheduled, with few others ahead of them. The nearest events are therefore
//! kept in a short sorted list that is cheap to pop, and only the rest go through the heap.

use crate::time::Time;
use std::cmp::Ordering;
use std::collections::BinaryHeap;

/// An event's sort key and slot. The order is reversed because `BinaryHeap` is a max-heap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct QueueKey {
    time: u64,
    ticket: u64,
    slot: u32,
}

impl Ord for QueueKey {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        // One wide comparison has no branch to mispredict.
        let key = |place: &Self| u128::from(place.time) << 64 | u128::from(place.ticket);
        key(other).cmp(&key(self))
    }
}

impl PartialOrd for QueueKey {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[derive(Clone, Debug)]
enum Slot<T> {
    /// Empty; `next` is the next empty slot, `NO_SLOT` at the end.
    Vacant {
        next: u32,
    },
    Occupied(T),
}

const NO_SLOT: u32 = u32::MAX;
/// The maximum number of events in the sorted list.
const NEAR_MAX: usize = 48;

/// An event that left the queue.
pub(crate) struct Due<T> {
    pub time: Time,
    pub ticket: u64,
    pub event: T,
}

/// Events in the order `(time, ticket)`.
#[derive(Clone, Debug)]
pub(crate) struct Queue<T> {
    /// Sorted with the next event last. All of these precede every event in the heap.
    near: Vec<QueueKey>,
    heap: BinaryHeap<QueueKey>,
    slots: Vec<Slot<T>>,
    free: u32,
    next_ticket: u64,
    bound: u32,
}

impl<T> Queue<T> {
    /// An empty queue that holds at most `bound` events.
    pub fn new(bound: u32) -> Self {
        Self {
            near: Vec::new(),
            heap: BinaryHeap::new(),
            slots: Vec::new(),
            free: NO_SLOT,
            next_ticket: 0,
            bound: bound.min(NO_SLOT - 1),
        }
    }

    pub fn len(&self) -> usize {
        self.near.len() + self.heap.len()
    }

    /// Iterates over the events in an arbitrary but deterministic order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.slots.iter().filter_map(|slot| match slot {
            Slot::Occupied(event) => Some(event),
            Slot::Vacant { .. } => None,
        })
    }

    /// Returns whether `more` additional events would fit.
    pub fn has_room_for(&self, more: usize) -> bool {
        self.len() + more <= self.bound as usize
    }

    /// When the next event is due.
    #[inline]
    pub fn next_time(&self) -> Option<Time> {
        self.near
            .last()
            .or_else(|| self.heap.peek())
            .map(|place| Time(place.time))
    }

    /// Schedules an event. Returns false and does nothing if the queue is full.
    #[inline]
    pub fn push(&mut self, time: Time, event: T) -> bool {
        if self.len() >= self.bound as usize {
            return false;
        }
        let slot = self.fill_slot(event);
        let ticket = self.next_ticket;
        self.next_ticket += 1;
        self.insert(QueueKey {
            time: time.0,
            ticket,
            slot,
        });
        true
    }

    /// Inserts a key. It has the greatest ticket so far, so comparing times is enough.
    #[inline]
    fn insert(&mut self, place: QueueKey) {
        if self.heap.peek().is_some_and(|first| first.time <= place.time) {
            return self.heap.push(place);
        }
        let mut at = self.near.len();
        self.near.push(place);
        let near = &mut self.near[..=at];
        while at > 0 && near[at - 1].time <= place.time {
            near[at] = near[at - 1];
            at -= 1;
        }
        near[at] = place;
        if near.len() > NEAR_MAX {
            self.heap.extend(self.near.drain(..NEAR_MAX / 2));
        }
    }

    /// Takes the next event.
    #[inline]
    pub fn pop(&mut self) -> Option<Due<T>> {
        let QueueKey { time, ticket, slot } = self.near.pop().or_else(|| self.heap.pop())?;
        let vacant = Slot::Vacant { next: self.free };
        let Slot::Occupied(event) = std::mem::replace(&mut self.slots[slot as usize], vacant) else {
            unreachable!("queue: slot {slot} of a queued event is vacant");
        };
        self.free = slot;
        Some(Due {
            time: Time(time),
            ticket,
            event,
        })
    }

    #[inline]
    fn fill_slot(&mut self, event: T) -> u32 {
        if self.free == NO_SLOT {
            self.slots.push(Slot::Occupied(event));
            return (self.slots.len() - 1) as u32;
        }
        let slot = self.free;
        let place = &mut self.slots[slot as usize];
        let Slot::Vacant { next } = *place else {
            unreachable!("queue: slot {slot} of the free list is occupied");
        };
        self.free = next;
        *place = Slot::Occupied(event);
        slot
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_full_queue_refuses_and_keeps_what_it_has() {
        let mut queue = Queue::new(2);
        assert!(queue.push(Time(2), 'a') && queue.push(Time(1), 'b'));
        assert!(!queue.push(Time(0), 'c'));
        assert_eq!((queue.len(), queue.next_time()), (2, Some(Time(1))));
        assert_eq!(queue.pop().map(|due| due.event), Some('b'));
        assert!(queue.push(Time(3), 'd'));
    }

    #[test]
    fn slots_are_reused() {
        let mut queue = Queue::new(100);
        for round in 0..1_000 {
            queue.push(Time(round), round);
            queue.push(Time(round), round);
            queue.pop();
            queue.pop();
        }
        assert_eq!(queue.slots.len(), 2);
    }

    proptest! {
        #[test]
        fn events_leave_by_time_and_then_in_the_order_of_scheduling(steps in prop::collection::vec((0_u64..24, prop::bool::weighted(0.3)), 1..600)) {
            let mut queue = Queue::new(1_000);
            let mut model: Vec<(u64, usize)> = Vec::new();
            for (number, (time, pop)) in steps.into_iter().enumerate() {
                if pop {
                    model.sort_unstable();
                    let expected = if model.is_empty() { None } else { Some(model.remove(0)) };
                    prop_assert_eq!(queue.pop().map(|due| (due.time.0, due.event)), expected);
                } else {
                    queue.push(Time(time), number);
                    model.push((time, number));
                }
            }
        }
    }
}
