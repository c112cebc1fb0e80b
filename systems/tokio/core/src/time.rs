//! Tokio's timers. These functions also tell the simulator the deadline, so that it can skip straight to it.

pub use tokio::time::*;

use crate::machine::with_current;

fn announce(deadline: Instant, period: Option<Duration>) {
    with_current(|machine| machine.lock().clock.announce(deadline, period));
}

fn announce_after(duration: Duration) {
    if let Some(deadline) = with_current(|_| Instant::now().checked_add(duration)).flatten() {
        announce(deadline, None);
    }
}

/// [Tokio's `sleep`](tokio::time::sleep).
#[track_caller]
pub fn sleep(duration: Duration) -> Sleep {
    announce_after(duration);
    tokio::time::sleep(duration)
}

/// [Tokio's `sleep_until`](tokio::time::sleep_until).
#[track_caller]
pub fn sleep_until(deadline: Instant) -> Sleep {
    announce(deadline, None);
    tokio::time::sleep_until(deadline)
}

/// [Tokio's `timeout`](tokio::time::timeout).
#[track_caller]
pub fn timeout<F: IntoFuture>(duration: Duration, future: F) -> Timeout<F::IntoFuture> {
    announce_after(duration);
    tokio::time::timeout(duration, future)
}

/// [Tokio's `timeout_at`](tokio::time::timeout_at).
#[track_caller]
pub fn timeout_at<F: IntoFuture>(deadline: Instant, future: F) -> Timeout<F::IntoFuture> {
    announce(deadline, None);
    tokio::time::timeout_at(deadline, future)
}

/// [Tokio's `interval`](tokio::time::interval).
#[track_caller]
pub fn interval(period: Duration) -> Interval {
    interval_at(Instant::now(), period)
}

/// [Tokio's `interval_at`](tokio::time::interval_at).
#[track_caller]
pub fn interval_at(start: Instant, period: Duration) -> Interval {
    announce(start, Some(period));
    tokio::time::interval_at(start, period)
}
