//! Attaches records of the `log` and `tracing` crates to the event during which they were written.
//!
//! Turn on the feature `log` or `tracing`; there is nothing to call. Records are taken only while a node or a client
//! handles an event of a run whose trace keeps remarks, and only from that run's thread. They are not in the digest.
//!
//! | | without such a run | with your own logger or subscriber |
//! |---|---|---|
//! | `log` | the maximum level is off, so a macro does not evaluate its arguments | pass it to `forward_to`; one that is installed directly gets all records, and the trace says so |
//! | `tracing` | no subscriber of Squall's is interested | it gets everything but the records that go into a trace |
//!
//! While another thread of the process is traced, the macros of `log` evaluate their arguments on all threads, but
//! nothing is formatted.

#[cfg(any(test, feature = "log"))]
mod log;
#[cfg(test)]
mod tests;
#[cfg(any(test, feature = "tracing"))]
mod tracing;

#[cfg(any(test, feature = "log"))]
pub use self::log::{LoggerTaken, forward_to};

use crate::trace::{HeldLines, LogLevel};
use std::sync::OnceLock;

static READ_OUTPUT: OnceLock<fn() -> String> = OnceLock::new();

/// Makes records of what this process prints. `read` returns the lines since its last call. The process must make only
/// one run.
#[doc(hidden)]
pub fn read_output_with(read: fn() -> String) {
    READ_OUTPUT.get_or_init(|| read);
}

/// Takes the records that are written during the events of one world. It does nothing until its first event.
#[derive(Default)]
pub(crate) struct Listener {
    /// Where printed lines go, during an event.
    printed_to: Option<HeldLines>,
    #[cfg(any(test, feature = "log"))]
    log: Option<log::Listener>,
    #[cfg(any(test, feature = "tracing"))]
    tracing: Option<tracing::Listener>,
}

impl Listener {
    /// Attaches this thread's records to the last event in `held` that is handled, until [`stop`](Self::stop).
    pub fn start(&mut self, held: &HeldLines) {
        self.printed_to = READ_OUTPUT.get().map(|_| held.clone());
        #[cfg(any(test, feature = "log"))]
        self.log.get_or_insert_with(|| log::Listener::new(held)).start();
        #[cfg(any(test, feature = "tracing"))]
        self.tracing.get_or_insert_with(|| tracing::Listener::new(held)).start();
    }

    #[cold]
    pub fn stop(&mut self) {
        if let (Some(held), Some(read)) = (self.printed_to.take(), READ_OUTPUT.get()) {
            for line in read().lines() {
                held.add_record(LogLevel::Info, "printed", line);
            }
        }
        #[cfg(any(test, feature = "log"))]
        self.log.iter_mut().for_each(log::Listener::stop);
        #[cfg(any(test, feature = "tracing"))]
        self.tracing.iter_mut().for_each(tracing::Listener::stop);
    }
}

/// Where a thread's records go. It lets another thread, which works for the same event, send its own there.
#[doc(hidden)]
pub struct Destination {
    #[cfg(any(test, feature = "log"))]
    log: Option<HeldLines>,
    #[cfg(any(test, feature = "tracing"))]
    tracing: tracing_core::Dispatch,
}

impl Destination {
    /// Returns the calling thread's destination.
    pub fn current() -> Self {
        Self {
            #[cfg(any(test, feature = "log"))]
            log: log::find_current(),
            #[cfg(any(test, feature = "tracing"))]
            tracing: tracing_core::dispatcher::get_default(Clone::clone),
        }
    }

    /// Sends the records of the calling thread here, for as long as it lives.
    pub fn adopt(self) {
        #[cfg(any(test, feature = "log"))]
        log::CURRENT.set(self.log);
        #[cfg(any(test, feature = "tracing"))]
        tracing::GUARD.set(Some(tracing_core::dispatcher::set_default(&self.tracing)));
    }
}
