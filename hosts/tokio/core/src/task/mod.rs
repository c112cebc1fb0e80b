//! Tokio's tasks. In a simulation the seed can delay them, and interrupt them at any of Tokio's operations.
//!
//! A task is delayed when it is woken or at any of Tokio's operations, even just before it takes a free lock.
//!
//! A task of a `Binary`, or from `Handle::spawn`, cannot be delayed alone.

// Without the patch, a program may hand its set to a dependency, which needs Tokio's own type.
#[cfg_attr(not(feature = "patch"), expect(dead_code, reason = "it is still to be checked"))]
mod set;

#[cfg(feature = "patch")]
pub use set::JoinSet;
pub use tokio::task::*;

use crate::machine::late_tasks::Delayable;
use crate::machine::task_name::TaskName;
use crate::machine::{find_current, task_panics};
use std::panic::Location;
use std::time::Duration;

/// The least time that it takes to hand work to another thread, and to get its result.
const HANDOVER: Duration = Duration::from_micros(10);

/// [Tokio's `spawn`](tokio::task::spawn).
#[track_caller]
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    tokio::task::spawn(Delayable::new(future, TaskName::SpawnedAt(Location::caller())))
}

/// [Tokio's `spawn_local`](tokio::task::spawn_local).
#[track_caller]
pub fn spawn_local<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + 'static,
    F::Output: 'static,
{
    tokio::task::spawn_local(Delayable::new(future, TaskName::SpawnedAt(Location::caller())))
}

/// [Tokio's `spawn_blocking`](tokio::task::spawn_blocking). In a simulation, only one thread runs at a time.
#[track_caller]
pub fn spawn_blocking<F, R>(work: F) -> JoinHandle<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    match find_current() {
        None => tokio::task::spawn_blocking(work),
        Some(machine) if machine.sees_waits() => tokio::task::spawn_blocking(hand_over(work)),
        Some(_) => spawn(async move { work() }),
    }
}

/// A simulated thread may be late whenever it wakes. So one piece of work can overtake another, and so can its result.
#[expect(clippy::disallowed_methods, reason = "the sleeps are simulated")]
#[track_caller]
fn hand_over<R>(work: impl FnOnce() -> R) -> impl FnOnce() -> R {
    let name = TaskName::SpawnedAt(Location::caller());
    move || {
        std::thread::sleep(HANDOVER);
        let result = task_panics::watch(name, work);
        std::thread::sleep(HANDOVER);
        result
    }
}

/// [Tokio's `block_in_place`](tokio::task::block_in_place). In a simulation the other tasks wait for `work`.
#[cfg(feature = "rt-multi-thread")]
#[track_caller]
pub fn block_in_place<F: FnOnce() -> R, R>(work: F) -> R {
    use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
    if find_current().is_none() {
        return tokio::task::block_in_place(work);
    }
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        // Tokio refuses `block_on` and `blocking_send` on this thread, but would allow them in production.
        if task_panics::read_message(&*panic).contains("from within a runtime") {
            let advice =
                "a simulated runtime has one thread, so that work cannot wait for a task. Use `spawn_blocking`";
            crate::machine::refuse_call("block_in_place", advice);
        }
        resume_unwind(panic)
    })
}
