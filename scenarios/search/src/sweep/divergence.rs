//! Finds where a run diverges from another run or a recorded trace. Both sides are streamed, and neither is stored.

use simulator::{EventLine, TraceEvent, TraceSink};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};

/// How many events one of two runs may be ahead of the other.
const AHEAD: usize = 64;

/// Describes the first differing events of two runs, or returns `None` if they match. Each closure must send its trace
/// to the given sink. The first runs on a separate thread.
pub fn of_runs(one: impl FnOnce(Box<dyn TraceSink>) + Send, other: impl FnOnce(Box<dyn TraceSink>)) -> Option<String> {
    let (sender, receiver) = sync_channel(AHEAD);
    #[expect(
        clippy::disallowed_methods,
        reason = "two runs of one seed, which know nothing of each other"
    )]
    std::thread::scope(|scope| {
        scope.spawn(move || one(Box::new(ForwardingSink(Some(sender)))));
        of_run(move || receiver.recv().ok(), other)
    })
}

/// Like [`of_runs`], but compares a run with the trace lines that `expected` yields.
pub fn of_run(
    expected: impl FnMut() -> Option<String> + Send + 'static,
    run: impl FnOnce(Box<dyn TraceSink>),
) -> Option<String> {
    let comparison = TraceComparison {
        expected: Some(Box::new(expected)),
        equal: 0,
        found: None,
    };
    let comparison = Arc::new(Mutex::new(comparison));
    run(Box::new(ComparingSink(Arc::clone(&comparison))));
    let mut comparison = comparison.lock().unwrap_or_else(PoisonError::into_inner);
    comparison.ends();
    comparison.found.take()
}

/// Forwards events to another thread until the receiver is dropped.
struct ForwardingSink(Option<SyncSender<String>>);

impl TraceSink for ForwardingSink {
    fn record(&mut self, event: EventLine<'_>) {
        self.0.take_if(|sender| sender.send(event.json.to_owned()).is_err());
    }
}

struct ComparingSink(Arc<Mutex<TraceComparison>>);

impl TraceSink for ComparingSink {
    fn record(&mut self, event: EventLine<'_>) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take(Some(event.json));
    }
}

struct TraceComparison {
    /// Yields the other side's events. `None` once the two have diverged.
    expected: Option<Box<dyn FnMut() -> Option<String> + Send>>,
    equal: u64,
    found: Option<String>,
}

impl TraceComparison {
    fn take(&mut self, event: Option<&str>) {
        let Some(expected) = &mut self.expected else { return };
        let other = expected();
        if other.as_deref() == event || is_same(other.as_deref(), event) {
            self.equal += 1;
            return;
        }
        let shown = |line: Option<&str>| line.unwrap_or("(the trace ends)").to_owned();
        let (one, other) = (shown(other.as_deref()), shown(event));
        self.found = Some(format!("after {} equal events:\n  {one}\n  {other}", self.equal));
        self.expected = None;
    }

    /// Checks that the other side ends when the run does.
    fn ends(&mut self) {
        self.take(None);
    }
}

/// Returns whether two lines are the same JSON, ignoring key order, whitespace and remarks.
fn is_same(one: Option<&str>, other: Option<&str>) -> bool {
    let value = |line: &str| TraceEvent::of_line(line).ok();
    match (one.and_then(value), other.and_then(value)) {
        (Some(one), Some(other)) => one == other,
        _ => false,
    }
}
