//! The clocks of a process. They stand still while its code runs. Only one thread runs at a time, so the atomics need
//! no order.

use crate::machine::clock::HORIZON;
use squall_engine::internal::machine::Identity;
use squall_libc::{Clock, ClockPage};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// Code that reads the clock this often in one event is taken to spin until it moves.
const SPIN_READINGS: u32 = 1_000_000;
/// The nanoseconds by which each further reading moves it.
const SPIN_STEP: u64 = 10_000;

pub(crate) struct ProcessTime {
    /// The monotonic clock when the process started.
    origin: u64,
    /// The wall clock when the run began.
    epoch: Duration,
    /// The nanoseconds since then.
    now: AtomicU64,
    /// The simulator's clock minus `now`, wrapping. It changes when that clock steps back.
    wall_offset: AtomicU64,
    /// Shows `origin` plus `now`, and counts the readings of both clocks.
    pub(super) page: ClockPage,
}

impl ProcessTime {
    pub(super) fn new(identity: &Identity, local: u64) -> Self {
        let time = Self {
            origin: identity.uptime.as_nanos() as u64 + local,
            epoch: identity.epoch,
            now: AtomicU64::new(0),
            wall_offset: AtomicU64::new(local),
            page: ClockPage::default(),
        };
        time.set(0, local);
        time
    }

    /// Begins an event, `now` after the start of the process, at which the simulator's clock reads `local`.
    #[inline]
    pub(crate) fn set(&self, now: u64, local: u64) {
        self.run_ahead_to(now);
        self.wall_offset.store(local.wrapping_sub(now), Relaxed);
        self.page.allow(SPIN_READINGS);
    }

    pub(crate) fn now(&self) -> u64 {
        self.now.load(Relaxed)
    }

    /// Returns whether the process has blocked its thread until after the event at `now`.
    pub(crate) fn is_ahead_of(&self, now: u64) -> bool {
        self.now() > now
    }

    #[inline]
    pub(super) fn run_ahead_to(&self, time: u64) {
        let now = self.now().max(time);
        self.now.store(now, Relaxed);
        self.page.show(Duration::from_nanos(self.origin + now));
    }

    #[inline]
    pub(super) fn after(&self, length: Duration) -> u64 {
        let length = u64::try_from(length.as_nanos()).unwrap_or(u64::MAX);
        self.now().saturating_add(length).min(HORIZON)
    }

    /// Reads a clock. Only code that spins on it sees it move within an event.
    pub(super) fn read(&self, clock: Clock) -> Duration {
        if self.page.read().is_none() {
            self.run_ahead_to(self.now() + SPIN_STEP);
        }
        match clock {
            Clock::Monotonic => Duration::from_nanos(self.origin + self.now()),
            Clock::Wall => self.epoch + Duration::from_nanos(self.now().wrapping_add(self.wall_offset.load(Relaxed))),
        }
    }
}
