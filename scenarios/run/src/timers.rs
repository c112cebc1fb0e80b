//! Multiplexes a node's single timer. `squall::timers` has an example.

use litemap::LiteMap;
use simulator::{Context, LocalTime, Process};

/// A set of timers and their deadlines, in the node's local time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timers<K> {
    due: LiteMap<K, LocalTime>,
}

/// For [`System::inspect`](crate::system::System::inspect): each timer's deadline, as in `1.250000 s`.
impl<K: serde::Serialize> serde::Serialize for Timers<K> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let show = |due: &LocalTime| format!("{}.{:06} s", due.0 / 1_000_000_000, due.0 / 1_000 % 1_000_000);
        serializer.collect_map(self.due.iter().map(|(timer, due)| (timer, show(due))))
    }
}

impl<K: Ord> Default for Timers<K> {
    fn default() -> Self {
        Self { due: LiteMap::new() }
    }
}

impl<K: Ord + Copy> Timers<K> {
    /// Sets or reschedules a timer. Call [`arm`](Self::arm) to apply the change to the node.
    pub fn set(&mut self, timer: K, at: LocalTime) {
        self.due.insert(timer, at);
    }

    /// Clears a timer.
    pub fn clear(&mut self, timer: K) {
        self.due.remove(&timer);
    }

    /// Whether a timer is set.
    pub fn is_set(&self, timer: K) -> bool {
        self.due.contains_key(&timer)
    }

    /// Returns the earliest deadline.
    pub fn next(&self) -> Option<LocalTime> {
        // A loop, because `Iterator::min` is several calls in a development build, and this follows every event.
        let mut earliest = None;
        for (_, at) in self.due.as_slice() {
            if earliest.is_none_or(|earliest: LocalTime| at.0 < earliest.0) {
                earliest = Some(*at);
            }
        }
        earliest
    }

    /// Removes and returns the earliest timer that is due at `now`. Ties are broken by key order.
    pub fn take_due(&mut self, now: LocalTime) -> Option<K> {
        let due = self
            .due
            .iter()
            .filter(|(_, at)| **at <= now)
            .min_by_key(|(timer, at)| (**at, **timer));
        let timer = due.map(|(timer, _)| *timer)?;
        self.due.remove(&timer);
        Some(timer)
    }

    /// Sets the node's timer to the earliest deadline. Call this at the end of each event handler.
    pub fn arm<P: Process>(&self, ctx: &mut Context<'_, P>) {
        ctx.set_timer(self.next());
    }
}
