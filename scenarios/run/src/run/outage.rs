//! The longest time without a successful write while clients were trying. It is measured once the run has ended.
//!
//! Clients *try* while a write of any of them is in flight. They also try during a pause between two writes that both
//! fail, if it is no longer than `workload.timeout`. Otherwise a cluster that refuses every write at once would seem to
//! be out for only a few milliseconds.

use crate::workloads::client::Client;
use crate::workloads::client::writes::{WriteCursor, WriteEvent};
use serde::{Deserialize, Serialize};
use simulator::{Duration, Time};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;

/// A stretch of a run in which no write succeeded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Outage {
    /// How long clients tried in that stretch.
    pub lasted: Duration,
    /// When they began to try.
    pub from: Time,
    /// When the next write succeeded, or else when they last tried.
    pub until: Time,
}

/// A clock that runs only while clients try to write.
#[derive(Clone, Debug, Default)]
pub(super) struct TryingClock {
    pause_max: Duration,
    reading: Duration,
    /// The time of the last event.
    at: Time,
    in_flight: u32,
    /// Whether the last write to end has failed.
    has_failed: bool,
    /// The pause before the writes in flight. It counts once one of them has failed too.
    pause: Duration,
}

impl TryingClock {
    pub(super) fn new(pause_max: Duration) -> Self {
        Self {
            pause_max,
            ..Self::default()
        }
    }

    /// Returns how long clients have tried until `now`, which is not before the last event.
    #[inline]
    pub(super) fn read(&self, now: Time) -> Duration {
        if self.in_flight == 0 {
            return self.reading;
        }
        self.reading + now.since(self.at)
    }

    #[inline]
    pub(super) fn note(&mut self, now: Time, event: WriteEvent) {
        self.reading = self.read(now);
        if event == WriteEvent::Began {
            if self.in_flight == 0 && self.has_failed && now.since(self.at) <= self.pause_max {
                self.pause = now.since(self.at);
            }
            self.in_flight += 1;
        } else {
            self.in_flight -= 1;
            self.has_failed = event == WriteEvent::Failed;
            if self.has_failed {
                self.reading = self.reading + self.pause;
            }
            self.pause = Duration::ZERO;
        }
        self.at = now;
    }
}

/// Finds the longest outage in the events of all clients, which it must get in the order of their times.
struct LongestOutage {
    clock: TryingClock,
    /// When the current outage began, and the clock's reading then.
    start: Option<(Time, Duration)>,
    longest: Outage,
}

impl LongestOutage {
    fn new(pause_max: Duration) -> Self {
        Self {
            clock: TryingClock::new(pause_max),
            start: None,
            longest: Outage::default(),
        }
    }

    #[inline]
    fn note(&mut self, now: Time, event: WriteEvent) {
        self.clock.note(now, event);
        if event == WriteEvent::Succeeded {
            self.end_outage(now);
        }
        // After a success, the writes of other clients may still be in flight.
        if self.start.is_none() && self.clock.in_flight > 0 {
            self.start = Some((now, self.clock.reading));
        }
    }

    #[inline]
    fn end_outage(&mut self, until: Time) {
        let Some((from, reading)) = self.start.take() else {
            return;
        };
        let lasted = Duration(self.clock.read(until).0 - reading.0);
        if lasted > self.longest.lasted {
            self.longest = Outage { lasted, from, until };
        }
    }

    fn finish(mut self, end: Time) -> Option<Outage> {
        self.end_outage(if self.clock.in_flight > 0 { end } else { self.clock.at });
        Some(self.longest).filter(|longest| longest.lasted > Duration::ZERO)
    }
}

/// Returns the longest outage of a run that has ended at `end`.
pub(super) fn find_longest(clients: &[&Client], pause_max: Duration, end: Time) -> Option<Outage> {
    // Each client's events are in order already, so they only need merging.
    let mut cursors = vec![WriteCursor::default(); clients.len()];
    let mut next = BinaryHeap::with_capacity(clients.len());
    for (index, client) in clients.iter().enumerate() {
        if let Some((at, event)) = cursors[index].advance(client) {
            next.push(Reverse((at, index, event)));
        }
    }
    let mut search = LongestOutage::new(pause_max);
    while let Some(mut first) = next.peek_mut() {
        let Reverse((at, index, event)) = *first;
        search.note(at, event);
        match cursors[index].advance(clients[index]) {
            Some((at, event)) => *first = Reverse((at, index, event)),
            None => _ = PeekMut::pop(first),
        }
    }
    search.finish(end)
}

#[cfg(test)]
mod tests {
    use super::*;
    use WriteEvent::{Began, Failed, Succeeded};

    /// Returns the length, the start and the end of the longest outage, with a timeout of 10 and a run of 1,000.
    fn measure(events: &[(u64, WriteEvent)]) -> Option<[u64; 3]> {
        let mut search = LongestOutage::new(Duration(10));
        for (at, event) in events {
            search.note(Time(*at), *event);
        }
        let outage = search.finish(Time(1_000))?;
        Some([outage.lasted.0, outage.from.0, outage.until.0])
    }

    #[test]
    fn time_in_which_no_client_tries_does_not_count() {
        assert_eq!(measure(&[]), None);
        let idle_after_success = [(1, Began), (3, Succeeded), (500, Began), (501, Succeeded)];
        assert_eq!(measure(&idle_after_success), Some([2, 1, 3]));
        let idle_after_failure = [(0, Began), (10, Failed), (500, Began), (510, Failed)];
        assert_eq!(measure(&idle_after_failure), Some([20, 0, 510]));
    }

    #[test]
    fn a_short_pause_counts_only_between_two_failures() {
        let twice = |second| measure(&[(0, Began), (1, Failed), (9, Began), (10, second)]);
        assert_eq!(twice(Failed), Some([10, 0, 10]));
        assert_eq!(twice(Succeeded), Some([2, 0, 10]));
    }

    #[test]
    fn the_success_of_any_client_ends_an_outage() {
        let one_waits = [(0, Began), (2, Began), (4, Succeeded), (10, Failed)];
        assert_eq!(measure(&one_waits), Some([6, 4, 10]));
    }

    #[test]
    fn a_write_that_is_still_in_flight_counts_until_the_end() {
        assert_eq!(measure(&[(400, Began)]), Some([600, 400, 1_000]));
    }
}
