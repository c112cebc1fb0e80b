//! Streams a trace to disk during the run, so that memory use does not depend on its length.

use crate::store::draft::{Draft, DraftWriter};
use crate::store::trace::Length;
use simulator::internal::trace::format;
use simulator::trace::HeldLines;
use simulator::trace::format::{TraceFooter, TraceHeader};
use simulator::{EventLine, TraceSink};
use squall_base::file_error::FileError;
use std::io::{self, Write as _};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

/// A trace being written, shared between the run and its caller.
///
/// A write error does not stop the run. [`Recording::finish`] reports it once the verdict is known.
pub struct Recording(Arc<Mutex<Shared>>);

struct Shared {
    state: State,
    /// The number of events recorded. A run can record events without producing a report.
    events: u64,
    /// The total size of the event lines.
    bytes: u64,
    /// The lines of the step under way. Only a run that is stuck leaves any.
    held: HeldLines,
}

enum State {
    Writing(DraftWriter),
    Failed(FileError),
    Over,
}

impl Recording {
    /// Begins a trace with its header.
    pub fn begin(draft: Draft, header: &TraceHeader) -> Self {
        let mut state = State::Writing(draft.begin());
        state.write(|out| format::write_line(out, header));
        Self(Arc::new(Mutex::new(Shared {
            state,
            events: 0,
            bytes: 0,
            held: HeldLines::default(),
        })))
    }

    /// Returns a sink for the run's events.
    pub fn sink(&self) -> Box<dyn TraceSink> {
        Box::new(Sink(Arc::clone(&self.0)))
    }

    /// Returns the length recorded so far.
    pub fn length(&self) -> Length {
        let shared = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Length {
            events: usize::try_from(shared.events).unwrap_or(usize::MAX),
            bytes: usize::try_from(shared.bytes).unwrap_or(usize::MAX),
        }
    }

    /// Writes the footer and returns the file's path.
    pub fn finish(self, footer: &TraceFooter) -> Result<PathBuf, FileError> {
        let mut shared = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // Write the lines that a stuck run has left. The clone is only a second handle, which frees `shared` for use.
        shared.held.clone().release(|event| shared.write_event(event));
        let footer = TraceFooter {
            events: shared.events,
            ..footer.clone()
        };
        shared.state.write(|out| format::write_line(out, &footer));
        match std::mem::replace(&mut shared.state, State::Over) {
            State::Writing(writing) => writing.finish(),
            State::Failed(error) => Err(error),
            State::Over => unreachable!("a recording is finished once"),
        }
    }
}

impl State {
    /// Lets `piece` write to the file. The first error abandons the file and is kept, and later calls do nothing.
    fn write(&mut self, piece: impl FnOnce(&mut DraftWriter) -> io::Result<()>) {
        let Self::Writing(writing) = self else { return };
        // This is the run's thread, but a panic in the writer must not be blamed on the run.
        let written = catch_unwind(AssertUnwindSafe(|| piece(writing)));
        let Err(error) = written.unwrap_or_else(|_| Err(io::Error::other("squall itself panicked"))) else {
            return;
        };
        // `failed` consumes the writer, so `Over` stands in while it is moved out.
        if let Self::Writing(writing) = std::mem::replace(self, Self::Over) {
            *self = Self::Failed(writing.failed(error));
        }
    }
}

impl Shared {
    fn write_event(&mut self, event: EventLine<'_>) {
        self.events += 1;
        self.bytes += event.json.len() as u64;
        self.state.write(|out| {
            out.write_all(event.json.as_bytes())?;
            out.write_all(b"\n")
        });
    }
}

struct Sink(Arc<Mutex<Shared>>);

impl TraceSink for Sink {
    fn record(&mut self, event: EventLine<'_>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).write_event(event);
    }

    fn wants_remarks(&self) -> bool {
        true
    }

    fn share_held(&mut self, held: HeldLines) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).held = held;
    }
}
