//! What the boot on a thread waits for, so that the line of progress can name it.

use simulator::Endpoint;
use squall_base::names::intern;
use std::sync::{Arc, Mutex, PoisonError};

thread_local! {
    static OF_THIS_THREAD: Progress = Progress::default();
}

#[derive(Clone, Copy)]
pub(super) enum Awaited {
    /// A process of this name is not ready.
    Process(&'static str, Endpoint),
    /// A test of `setup` has not ended.
    Test(&'static str),
    /// Processes that need no wait are starting, such as those of the clients.
    Start,
}

/// A view of one thread's boots.
#[derive(Clone, Default)]
pub(crate) struct Progress(Arc<Mutex<Option<Awaited>>>);

impl Progress {
    pub(crate) fn of_this_thread() -> Self {
        OF_THIS_THREAD.with(Self::clone)
    }

    /// Returns a phrase that can follow "waiting for", or `None` if the thread does not boot.
    pub(crate) fn describe(&self) -> Option<&'static str> {
        let awaited = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Some(match awaited? {
            Awaited::Process(name, node) => intern(&format!("{name} on {node}")),
            Awaited::Test(name) => intern(&format!("the test {name}")),
            Awaited::Start => "its processes to start",
        })
    }
}

pub(super) fn show(awaited: Option<Awaited>) {
    OF_THIS_THREAD.with(|progress| *progress.0.lock().unwrap_or_else(PoisonError::into_inner) = awaited);
}
