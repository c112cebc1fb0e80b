//! Tokio's tasks.

pub use tokio::task::*;

/// [Tokio's `spawn_blocking`](tokio::task::spawn_blocking). A simulation has no threads, so there `work` runs as an
/// ordinary task, takes no time, and must not wait for other tasks.
#[track_caller]
pub fn spawn_blocking<F, R>(work: F) -> JoinHandle<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    match crate::machine::find_current() {
        Some(_) => spawn(async move { work() }),
        None => tokio::task::spawn_blocking(work),
    }
}
