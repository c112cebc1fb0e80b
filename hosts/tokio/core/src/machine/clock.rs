//! A machine's time, and when to look at a runtime whose waits the simulator cannot see.
//!
//! Such a runtime is paused. Tokio does not tell when its next timer is due, and a clock that was advanced to find out
//! cannot go back. So there are two ways to learn of a timer:
//!
//! - The functions of `crate::time` *announce* their deadlines.
//! - For all others, such as those of a dependency, the runtime is polled at growing intervals: a thirty-second of the
//!   time for which it has been quiet, and at least Tokio's tick. Tasks still see such a timer fire on time, but what
//!   they then send leaves with the next poll, as if the process had been slow.
//!
//! Timers of the second kind are called *hidden*. Until one has had an effect, activity does not shorten the intervals
//! again: they grow from the start of the process, and tasks too may see a hidden timer late.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use tokio::time::{Duration, Instant};

/// The resolution of Tokio's timers, in nanoseconds like all times here.
pub const TICK: u64 = 1_000_000;
const QUIET_PER_POLL: u64 = 32;
/// Nothing that is due after ten years can matter, and sums must not overflow.
pub const HORIZON: u64 = 10 * 365 * 86_400 * 1_000 * TICK;
/// The default of `system.date`. The patch is built with the date of its simulation, if that has one. Released tests
/// have none, and expect this one.
pub const DATE: &str = match option_env!("SQUALL_DATE_OF_PATCH") {
    Some(date) => date,
    None => "2025-01-01",
};
/// Nobody says when an interval is dropped, so only this many are followed. The polls find the others.
const INTERVALS_MAX: usize = 32;

#[derive(Debug)]
pub struct Clock {
    /// Tokio's clock when the process started.
    pub origin: Instant,
    /// The monotonic time since then.
    pub now: u64,
    /// What the wall clock reads when the run begins, since 1970.
    pub epoch: Duration,
    /// The reading of the simulator's clock that `now` stands for.
    local: u64,
    /// The announced deadlines, each with its period or 0.
    announced: BTreeSet<(u64, u64)>,
    intervals: usize,
    /// When the machine last did or got something.
    active_at: u64,
    /// Whether an unannounced timer has had an effect, on any machine of this kind.
    has_hidden_timers: Arc<AtomicBool>,
}

impl Clock {
    pub fn new(origin: Instant, epoch: Duration, local: u64, has_hidden_timers: Arc<AtomicBool>) -> Self {
        Self {
            origin,
            now: 0,
            epoch,
            local,
            announced: BTreeSet::new(),
            intervals: 0,
            active_at: 0,
            has_hidden_timers,
        }
    }

    /// Follows the simulator's clock. A step back counts as no time.
    pub fn follow(&mut self, local: u64) {
        self.now += local.saturating_sub(std::mem::replace(&mut self.local, local));
    }

    pub fn to_local(&self, at: u64) -> u64 {
        self.local.saturating_add(at.saturating_sub(self.now))
    }

    /// Returns the time since 1970 for a task, which may still be catching up with `now`.
    pub fn read_wall(&self) -> Duration {
        self.epoch + Duration::from_nanos(self.local) + self.origin.elapsed() - Duration::from_nanos(self.now)
    }

    /// Notes that a timer is due at `deadline` and, if it has a `period`, again and again after that.
    pub fn announce(&mut self, deadline: Instant, period: Option<Duration>) {
        let to_nanos = |span: Duration| u64::try_from(span.as_nanos()).ok().filter(|span| *span < HORIZON);
        let Some(at) = to_nanos(deadline.saturating_duration_since(self.origin)) else {
            return;
        };
        match period.and_then(to_nanos).filter(|_| self.intervals < INTERVALS_MAX) {
            Some(period @ 1..) => self.intervals += usize::from(self.announced.insert((at, period))),
            // A one-shot timer, or an interval of which only the first deadline is followed.
            _ => _ = self.announced.insert((at.next_multiple_of(TICK), 0)),
        }
    }

    /// Returns whether an announced deadline has passed.
    pub fn is_due(&self) -> bool {
        self.announced
            .first()
            .is_some_and(|(at, _)| *at <= self.now - self.now % TICK)
    }

    /// Forgets the announced deadlines that have passed, and returns whether there were any.
    pub fn pass_deadlines(&mut self) -> bool {
        let tick = self.now - self.now % TICK;
        let mut has_passed = false;
        while let Some((at, period)) = self.announced.first().copied().filter(|(at, _)| *at <= tick) {
            self.announced.pop_first();
            // An interval comes back at its first deadline that is still ahead. Any other timer has the period 0.
            if let Some(missed) = (tick - at).checked_div(period) {
                self.announced.insert((at + (missed + 1) * period, period));
            }
            has_passed = true;
        }
        has_passed
    }

    pub fn note_activity(&mut self) {
        self.active_at = self.now;
    }

    pub fn has_hidden_timers(&self) -> bool {
        self.has_hidden_timers.load(Relaxed)
    }

    pub fn note_hidden_timer(&self) {
        self.has_hidden_timers.store(true, Relaxed);
    }

    /// Returns when the runtime must next run, if nothing arrives.
    pub fn plan(&self) -> Option<u64> {
        let quiet_since = if self.has_hidden_timers() { self.active_at } else { 0 };
        let pause = ((self.now - quiet_since) / QUIET_PER_POLL).max(TICK);
        let poll = (self.now + pause) / TICK * TICK;
        let announced = self.announced.first().map(|(at, _)| at.next_multiple_of(TICK));
        Some(announced.map_or(poll, |at| at.min(poll))).filter(|at| *at < HORIZON)
    }
}
