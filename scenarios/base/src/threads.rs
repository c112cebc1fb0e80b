//! The threads that carry out many runs at once. Each run has one thread to itself.

use std::thread::{Builder, JoinHandle};

/// A worker's stack size in bytes, equal to the main thread's default.
const STACK: usize = 8 << 20;

/// Starts a thread for runs. It borrows nothing, so its caller need not wait for it.
///
/// # Errors
/// Fails if the OS refuses another thread.
pub fn start(number: usize, work: impl FnOnce() + Send + 'static) -> std::io::Result<JoinHandle<()>> {
    start_boxed(number, Box::new(work))
}

/// Not generic, so that the start of a thread is compiled once.
fn start_boxed(number: usize, work: Box<dyn FnOnce() + Send>) -> std::io::Result<JoinHandle<()>> {
    Builder::new()
        .name(format!("sweep-{number}"))
        .stack_size(STACK)
        .spawn(work)
}
