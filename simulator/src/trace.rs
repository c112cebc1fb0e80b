//! The trace: what happened, event by event, each with the number of the event that caused it.
//!
//! A [`TraceEvent`] becomes a line of JSON, which is either buffered or passed to a
//! [`TraceSink`]. See [`mod@format`] for the header, the footer and the reader. Tracing costs nothing when it is off,
//! and never affects the digest.
//!
//! Event numbers (`seq`) are assigned even when tracing is off, so a [`crate::Step`] of an untraced run has the same
//! number as its event in a traced rerun.
//!
//! | kind | fields | cause |
//! |---|---|---|
//! | `boot`, `restart` | `bytes` on the disk | for a restart, the crash |
//! | `send` | `from`, `to`, `type`, `message` | the event being handled |
//! | `deliver`, `request`, `response` | `from`, `to`, `type`, `message`, `copy` | the send |
//! | `duplicate` | `from`, `to` | the send |
//! | `drop` | `from`, `to`, `type`, `reason` | the send |
//! | `timer` | `local` (the node's clock) | the event that set it |
//! | `write` | `offset`, `len` | the event being handled |
//! | `discard` | `before` (the offset) | the event being handled |
//! | `sync-start`, `sync` | `token` | the event being handled; the `sync-start` |
//! | `kept`, `lost`, `torn` | `offset`, `len`, `survived` | the crash; `write` names the write |
//! | `crash`, `pause`, `resume`, `clock` | `target` and the action's parameters | none: faults are external |
//! | `work`, `worked` | `token` | the event being handled; the `work` |
//! | `cut`, `mend`, `hold-links`, `release`, `network`, `replay-old`, `disk`, `settings`, `heal`, `skip` | the action's parameters | none |
//!
//! `squall schema trace` prints the machine-readable form of this table.
//!
//! `from` and `to` are endpoints such as `"n0"` and `"c0"`. Processes, clients and the harness also emit events
//! about logs, terms, votes, operations and verdicts. Any other kind is a system's [`OwnEvent`].
//!
//! An event that a node or a client handles may carry *remarks*: a [`StateUpdate`] and [`LogRecord`]s.

// Events are written here. What reads them is in `simulator-trace`, which a development profile can leave unoptimised.
mod held;
mod line;
mod object;
mod recorder;
mod sends;
mod states;

pub use held::HeldLines;
pub(crate) use object::object;
pub(crate) use recorder::Recorder;
#[doc(inline)]
pub use simulator_trace::{
    EventLine, Fields, LogLevel, LogRecord, OwnEvent, StateChange, StateUpdate, TraceEvent, format_value,
};

/// Events with typed fields.
pub mod events {
    pub use simulator_trace::events::{LogMark, TypedEvent};
}

/// Reads the file of a trace: a header, a line for each event, and a footer.
pub mod format {
    pub use simulator_trace::format::{Reader, TraceError, TraceFooter, TraceHeader};
}

/// Returns whether the world calls a handler of a node or a client for events of this kind.
fn is_handled(kind: &str) -> bool {
    matches!(
        kind,
        "boot" | "restart" | "deliver" | "request" | "response" | "timer" | "sync" | "sync-failed" | "worked"
    )
}

/// Receives events as they occur, for example to write them to a file, so that a trace of any length needs no memory.
///
/// A sink sees each event once, in order. It must track its own errors: the world continues regardless, because a run
/// must not depend on how it is recorded. Pass the sink to [`crate::World::with_disk_model`].
pub trait TraceSink: Send {
    /// Records one event.
    fn record(&mut self, event: EventLine<'_>);

    /// Returns whether events are to carry their remarks: [`StateUpdate`]s and [`LogRecord`]s. The sink then gets the
    /// events of a step only once the next begins, the trace is taken or the world is dropped. Defaults to `false`,
    /// which suits a sink that compares runs.
    fn wants_remarks(&self) -> bool {
        false
    }

    /// Gives a sink that wants remarks access to the lines that are held back, in case the step never ends.
    #[doc(hidden)]
    fn share_held(&mut self, held: HeldLines) {
        let _ = held;
    }
}

#[cfg(test)]
mod tests;
