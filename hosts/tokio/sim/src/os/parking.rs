//! Learns when a runtime is idle, and when its next timer is due.
//!
//! An idle runtime parks its thread until that timer. The wait is ended at once, and its timeout is what the simulator
//! needs to know. So all timers are exact, also those that a dependency has made or reset.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::task::Waker;
use std::time::Duration;
use tokio::runtime::Builder;

/// Stands for a runtime that has not parked yet.
const NOT_PARKED: u64 = u64::MAX;

#[derive(Default)]
pub(super) struct Parking {
    /// Whether the next wait is that of the idle runtime, and not that of a task.
    is_parking: Arc<AtomicBool>,
    parked_until: AtomicU64,
    /// Wakes the future that the runtime blocks on. A runtime has the same waker for each of them.
    waker: OnceLock<Waker>,
}

impl Parking {
    /// Has the runtime say when it parks, so that its wait can be told from a task's.
    pub(super) fn attach(&self, builder: &mut Builder) {
        // The runtime gets only the flag. The waker holds the runtime, so sharing that too would make a cycle.
        let is_parking = Arc::clone(&self.is_parking);
        builder.on_thread_park(move || is_parking.store(true, Relaxed));
        let is_parking = Arc::clone(&self.is_parking);
        builder.on_thread_unpark(move || is_parking.store(false, Relaxed));
    }

    /// Has `waker` woken when the runtime next parks.
    #[inline]
    pub(super) fn watch(&self, waker: &Waker) {
        self.parked_until.store(NOT_PARKED, Relaxed);
        self.waker.get_or_init(|| waker.clone());
    }

    /// Returns until when the runtime wanted to sleep, if it has parked since [`watch`](Self::watch).
    pub(super) fn parked_until(&self) -> Option<u64> {
        let until = self.parked_until.load(Relaxed);
        (until != NOT_PARKED).then_some(until)
    }

    /// Returns whether a wait until `deadline` is that of the idle runtime, and if so wakes the watcher.
    #[inline]
    pub(super) fn end_park(&self, deadline: Option<u64>) -> bool {
        let Some(deadline) = deadline.filter(|_| self.is_parking.load(Relaxed)) else {
            return false;
        };
        self.parked_until.store(deadline, Relaxed);
        if let Some(waker) = self.waker.get() {
            waker.wake_by_ref();
        }
        true
    }
}

/// A task that every runtime needs. One without any timer would park without a timeout, and could not be fetched back.
pub(crate) async fn keep_a_timer() {
    loop {
        tokio::time::sleep(Duration::from_secs(365 * 86_400)).await;
    }
}
