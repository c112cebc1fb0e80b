//! Tokio's timers. Where the simulator cannot see how long a runtime waits, these functions tell it their deadlines.

pub use tokio::time::*;

use crate::machine::{Machine, with_current};

fn is_wanted() -> bool {
    with_current(Machine::sees_waits) == Some(false)
}

fn announce(deadline: Instant, period: Option<Duration>) {
    if is_wanted() {
        with_current(|machine| machine.lock().clock.announce(deadline, period));
    }
}

fn announce_after(duration: Duration) {
    if is_wanted()
        && let Some(deadline) = Instant::now().checked_add(duration)
    {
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
