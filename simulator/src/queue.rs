//! The totally ordered event queue.
//!
//! Events are ordered by `(time, ticket)`. Tickets are assigned sequentially, so events at the same instant run in the
//! order they were scheduled. The events stay in a slab with a free list, so the steady state does not allocate; the
//! `calendar` orders their slots. `kernel` interprets the events.

mod calendar;

use crate::time::Time;
use calendar::Calendar;
pub(crate) use calendar::Due;

/// A slot that was [reserved](Queue::reserve) for an event, which has no place in the order yet.
#[derive(Debug)]
pub(crate) struct Reserved(u32);

/// Events in the order `(time, ticket)`.
#[derive(Clone, Debug)]
pub(crate) struct Queue<T> {
    calendar: Calendar,
    slots: Vec<Option<T>>,
    free: Vec<u32>,
    next_ticket: u64,
    bound: u32,
}

impl<T> Queue<T> {
    /// An empty queue that holds at most `bound` events.
    pub fn new(bound: u32) -> Self {
        Self {
            calendar: Calendar::new(),
            slots: Vec::new(),
            free: Vec::new(),
            next_ticket: 0,
            bound,
        }
    }

    pub fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Iterates over the events in an arbitrary but deterministic order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.slots.iter().flatten()
    }

    /// Returns whether `more` additional events would fit.
    pub fn has_room_for(&self, more: usize) -> bool {
        self.len() + more <= self.bound as usize
    }

    /// When the next event is due.
    pub fn next_time(&self) -> Option<Time> {
        self.calendar.next_time()
    }

    /// Schedules an event, which is built directly in its slot. Returns false and does nothing if the queue is full.
    #[inline(always)]
    pub fn push(&mut self, time: Time, event: impl FnOnce() -> T) -> bool {
        let Some(slot) = self.reserve() else { return false };
        self.fill(&slot, event);
        self.commit(slot, time);
        true
    }

    /// Takes the ticket that an event would get now, for [`push_with_ticket`](Self::push_with_ticket).
    #[inline(always)]
    pub fn take_ticket(&mut self) -> u64 {
        self.next_ticket += 1;
        self.next_ticket - 1
    }

    /// Schedules an event as if that had been done when its ticket was taken. It needs the slot of one that has left.
    #[inline(never)]
    pub fn push_with_ticket(&mut self, time: Time, ticket: u64, event: T) {
        let reserved = self.reserve().expect("queue: an event has just left");
        self.fill(&reserved, || event);
        let Reserved(slot) = reserved;
        self.calendar.insert_late(Due { time, ticket, slot });
    }

    /// Reserves a slot for an event whose time is not known yet. Returns `None` if the queue is full. The caller must
    /// [`fill`](Self::fill) the slot, and then [`commit`](Self::commit) or [`cancel`](Self::cancel) it.
    #[inline(always)]
    pub fn reserve(&mut self) -> Option<Reserved> {
        self.free.pop().or_else(|| self.grow()).map(Reserved)
    }

    #[inline(always)]
    pub fn fill(&mut self, slot: &Reserved, event: impl FnOnce() -> T) {
        // The slot is empty. An assignment would still drop what it holds, and build the event elsewhere first.
        std::mem::forget(self.slots[slot.0 as usize].replace(event()));
    }

    #[inline(always)]
    pub fn get_reserved(&mut self, slot: &Reserved) -> &mut T {
        self.slots[slot.0 as usize]
            .as_mut()
            .expect("queue: a reserved slot is filled")
    }

    /// Schedules the event in a reserved slot.
    #[inline(always)]
    #[expect(clippy::needless_pass_by_value, reason = "the reservation ends")]
    pub fn commit(&mut self, slot: Reserved, time: Time) {
        let ticket = self.take_ticket();
        self.calendar.insert(time, ticket, slot.0);
    }

    /// Frees a reserved slot, and returns its event.
    #[expect(clippy::needless_pass_by_value, reason = "the reservation ends")]
    pub fn cancel(&mut self, slot: Reserved) -> T {
        self.free.push(slot.0);
        self.slots[slot.0 as usize]
            .take()
            .expect("queue: a reserved slot is filled")
    }

    /// Finds the next event, if it is due by `until`. The caller must then [`take`](Self::take) it. Returning the event
    /// from here would copy it once more.
    #[inline(always)]
    pub fn pop_until(&mut self, until: Time) -> Option<Due> {
        self.calendar.pop_until(until)
    }

    /// Returns the event that [`pop_until`](Self::pop_until) found.
    #[inline(always)]
    pub fn get(&self, due: Due) -> &T {
        self.slots[due.slot as usize]
            .as_ref()
            .expect("queue: a due event is in its slot")
    }

    /// Removes the event that [`pop_until`](Self::pop_until) found.
    #[inline(always)]
    pub fn take(&mut self, due: Due) -> T {
        self.free.push(due.slot);
        self.slots[due.slot as usize]
            .take()
            .expect("queue: a due event is in its slot")
    }

    /// Like [`take`](Self::take), for an event that owns nothing. It is not read, and so not copied.
    #[inline(always)]
    pub fn release(&mut self, due: Due) {
        self.free.push(due.slot);
        std::mem::forget(self.slots[due.slot as usize].take());
    }

    #[cold]
    fn grow(&mut self) -> Option<u32> {
        let slot = u32::try_from(self.slots.len()).ok().filter(|slot| *slot < self.bound)?;
        self.slots.push(None);
        self.calendar.add_slot();
        Some(slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn pop<T>(queue: &mut Queue<T>, until: u64) -> Option<(u64, T)> {
        let due = queue.pop_until(Time(until))?;
        Some((due.time.0, queue.take(due)))
    }

    #[test]
    fn a_full_queue_refuses_and_keeps_what_it_has() {
        let mut queue = Queue::new(2);
        assert!(queue.push(Time(2), || 'a') && queue.push(Time(1), || 'b'));
        assert!(!queue.push(Time(0), || 'c'));
        assert_eq!((queue.len(), queue.next_time()), (2, Some(Time(1))));
        assert_eq!(pop(&mut queue, 9), Some((1, 'b')));
        assert!(queue.push(Time(3), || 'd'));
    }

    #[test]
    fn a_reserved_event_is_ordered_by_its_commit_and_a_cancelled_one_frees_its_slot() {
        let mut queue = Queue::new(2);
        let slot = queue.reserve().unwrap();
        queue.fill(&slot, || 'a');
        assert!(queue.push(Time(1), || 'b') && queue.reserve().is_none());
        assert_eq!(queue.cancel(slot), 'a');
        let slot = queue.reserve().unwrap();
        queue.fill(&slot, || 'c');
        queue.commit(slot, Time(1));
        assert_eq!(
            [pop(&mut queue, 1), pop(&mut queue, 1)],
            [Some((1, 'b')), Some((1, 'c'))]
        );
    }

    #[test]
    fn slots_are_reused() {
        let mut queue = Queue::new(100);
        for round in 0..1_000 {
            queue.push(Time(round), || round);
            queue.push(Time(round), || round);
            pop(&mut queue, round);
            pop(&mut queue, round);
        }
        assert_eq!(queue.slots.len(), 2);
    }

    proptest! {
        /// Delays range from ties within one bucket to many turns of the calendar.
        #[test]
        fn events_leave_by_time_and_then_in_the_order_of_scheduling(
            scales in prop::array::uniform2(prop::sample::select(&[0_u32, 15, 19, 23, 25, 26, 30][..])),
            steps in prop::collection::vec((0_u64..24, 0_usize..2, prop::bool::weighted(0.45)), 1..600),
        ) {
            let (mut queue, mut now) = (Queue::new(1_000), 0);
            let mut model = std::collections::BTreeSet::<(u64, usize)>::new();
            for (number, (delay, scale, pops)) in steps.into_iter().enumerate() {
                let time = now + (delay << scales[scale]);
                if pops {
                    let expected = model.extract_if(..=(time, usize::MAX), |_| true).next();
                    prop_assert_eq!(pop(&mut queue, time), expected);
                    now = expected.map_or(time, |(time, _)| time);
                } else {
                    queue.push(Time(time), || number);
                    model.insert((time, number));
                }
                prop_assert_eq!(queue.next_time(), model.first().map(|(time, _)| Time(*time)));
            }
        }
    }
}
