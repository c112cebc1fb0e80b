//! The monotonic clock, published so that reading it needs no call of the kernel, as in Linux's vDSO.
//!
//! Tokio reads that clock about ten times whenever its runtime runs.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// What the monotonic clock shows. Only one thread may use it at a time, or it may show a mix of two times.
#[derive(Debug, Default)]
pub struct ClockPage {
    seconds: AtomicU64,
    nanoseconds: AtomicU32,
    readings_left: AtomicU32,
}

impl ClockPage {
    /// Sets the time since the clock's origin.
    #[inline]
    pub fn show(&self, time: Duration) {
        self.seconds.store(time.as_secs(), Relaxed);
        self.nanoseconds.store(time.subsec_nanos(), Relaxed);
    }

    /// Sets how often the page may be read. After that the kernel is asked, and so learns of code that spins.
    #[inline]
    pub fn allow(&self, readings: u32) {
        self.readings_left.store(readings, Relaxed);
    }

    /// Returns the seconds and nanoseconds, unless the allowed readings are used up.
    #[inline]
    pub fn read(&self) -> Option<(u64, u32)> {
        self.allow(self.readings_left.load(Relaxed).checked_sub(1)?);
        Some((self.seconds.load(Relaxed), self.nanoseconds.load(Relaxed)))
    }
}
