//! Learns when a runtime is idle, and when its next timer is due.
//!
//! An idle runtime parks its thread until that timer. The wait is ended at once, and its timeout is what the simulator
//! needs to know. So all timers are exact, also those that a dependency has made or reset.

use crate::sim::lock;
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};
use std::time::Duration;
use tokio::runtime::Builder;

/// Stands for a runtime that has not parked yet.
const NOT_PARKED: u64 = u64::MAX;

#[derive(Default)]
pub(super) struct Parking {
    /// Whether the next wait is that of the idle runtime, and not that of a task.
    is_parking: AtomicBool,
    parked_until: AtomicU64,
    /// Wakes the future that the runtime blocks on.
    waker: Mutex<Option<Waker>>,
}

impl Parking {
    /// Has the runtime say when it parks, so that its wait can be told from a task's.
    pub(super) fn attach(self: &Arc<Self>, builder: &mut Builder) {
        let parking = Arc::clone(self);
        builder.on_thread_park(move || parking.is_parking.store(true, Relaxed));
        let parking = Arc::clone(self);
        builder.on_thread_unpark(move || parking.is_parking.store(false, Relaxed));
    }

    /// Waits until the runtime parks, and returns until when it wanted to.
    pub(super) async fn wait(&self) -> Option<u64> {
        self.parked_until.store(NOT_PARKED, Relaxed);
        poll_fn(|context| match self.parked_until.load(Relaxed) {
            NOT_PARKED => {
                let mut waker = lock(&self.waker);
                if !waker.as_ref().is_some_and(|known| known.will_wake(context.waker())) {
                    *waker = Some(context.waker().clone());
                }
                Poll::Pending
            }
            until => Poll::Ready(Some(until)),
        })
        .await
    }

    /// Returns whether a wait until `deadline` is that of the idle runtime, which then goes on with
    /// [`wait`](Self::wait).
    pub(super) fn end_park(&self, deadline: Option<u64>) -> bool {
        let Some(deadline) = deadline.filter(|_| self.is_parking.load(Relaxed)) else {
            return false;
        };
        self.parked_until.store(deadline, Relaxed);
        if let Some(waker) = &*lock(&self.waker) {
            waker.wake_by_ref();
        }
        true
    }

    /// Drops the waker, to break a cycle of references: the runtime holds this, and the waker holds the runtime.
    pub(super) fn forget_runtime(&self) {
        let waker = lock(&self.waker).take();
        drop(waker);
    }
}

/// A task that every runtime needs. One without any timer would park without a timeout, and could not be fetched back.
pub(crate) async fn keep_a_timer() {
    loop {
        tokio::time::sleep(Duration::from_secs(365 * 86_400)).await;
    }
}
