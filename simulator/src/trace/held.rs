//! Holds back the lines of a step until it is over, so that the event that began it can carry its remarks.

use super::line::Head;
use super::{EventLine, LogLevel, LogRecord};
use simulator_trace::format::LINE_LIMIT;
use simulator_trace::internal::{LOG, STATE, abbreviated, make_log_record};
use std::borrow::Cow;
use std::fmt::Write as _;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The most log records kept for one event.
pub(super) const RECORDS_MAX: usize = 200;
/// The most bytes kept of a record's target and of its text.
const RECORD_BYTES_MAX: usize = 2_000;
/// A larger buffer is freed after its step.
const KEPT_BYTES_MAX: usize = 1 << 20;

/// The lines that a world has not yet given to its sink.
///
/// They are shared because a handler that never ends never releases them, and they are the most telling of its trace.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct HeldLines(Arc<Mutex<Held>>);

#[derive(Debug, Default)]
struct Held {
    lines: Vec<HeldLine>,
    /// The JSON of all lines, end to end.
    text: String,
    /// Present during a poll, whose records belong to no line yet.
    early: Option<Vec<LogRecord>>,
}

#[derive(Debug)]
struct HeldLine {
    head: Head,
    /// Its place in [`Held::text`].
    json: Range<usize>,
    /// Whether a process or a client handles this event.
    is_handled: bool,
    /// Whether the node's state after the event was looked at, and the update if there is one.
    is_inspected: bool,
    state: Option<String>,
    records: Vec<LogRecord>,
    records_left_out: u64,
}

impl HeldLines {
    /// No code under test runs under this lock.
    fn lock(&self) -> MutexGuard<'_, Held> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Passes the lines to `take`, in order and with their remarks so far, and forgets them.
    pub fn release(&self, mut take: impl FnMut(EventLine<'_>)) {
        self.drain(|Head { seq, kind, .. }, json| take(EventLine { seq, kind, json }));
    }

    pub(super) fn drain(&self, mut take: impl FnMut(Head, &str)) {
        // A sink may log, so it is not called under the lock.
        let Held {
            mut lines, mut text, ..
        } = std::mem::take(&mut *self.lock());
        for line in &mut lines {
            take(line.head, &line.finish(&text));
        }
        // The buffers serve the next step too.
        let mut held = self.lock();
        if held.lines.is_empty() && text.capacity() <= KEPT_BYTES_MAX {
            lines.clear();
            text.clear();
            (held.lines, held.text) = (lines, text);
        }
    }

    /// Adds a line, and returns the bytes held.
    pub(super) fn push(&self, head: Head, json: &str, is_handled: bool) -> usize {
        let mut held = self.lock();
        let start = held.text.len();
        held.text.push_str(json);
        held.lines.push(HeldLine {
            head,
            json: start..start + json.len(),
            is_handled,
            is_inspected: false,
            state: None,
            records: Vec::new(),
            records_left_out: 0,
        });
        held.text.len()
    }

    /// Returns whether `node` has handled an event after which its state was not looked at.
    pub(super) fn awaits_state(&self, node: u16) -> bool {
        self.lock().find_uninspected(node).is_some()
    }

    pub(super) fn set_state(&self, node: u16, update: Option<String>) {
        if let Some(line) = self.lock().find_uninspected(node) {
            (line.is_inspected, line.state) = (true, update);
        }
    }

    /// Begins or ends a poll, and returns the records of the one that ends.
    pub(super) fn set_polling(&self, is_polling: bool) -> Vec<LogRecord> {
        std::mem::replace(&mut self.lock().early, is_polling.then(Vec::new)).unwrap_or_default()
    }

    /// Attaches a record to the event being handled.
    pub(crate) fn add_record(&self, level: LogLevel, target: &str, text: &str) {
        let mut held = self.lock();
        if let Some(early) = &mut held.early {
            // One more than fit, so that the event says that some are left out.
            return early.extend((early.len() <= RECORDS_MAX).then(|| make_record(level, target, text)));
        }
        match held.lines.iter_mut().rfind(|line| line.is_handled) {
            Some(line) if line.records.len() < RECORDS_MAX => line.records.push(make_record(level, target, text)),
            Some(line) => line.records_left_out += 1,
            None => {}
        }
    }
}

impl Held {
    fn find_uninspected(&mut self, node: u16) -> Option<&mut HeldLine> {
        let mut handled = self.lines.iter_mut().filter(|line| line.is_handled);
        let last = handled.rfind(|line| line.head.node == Some(node));
        last.filter(|line| !line.is_inspected)
    }
}

impl HeldLine {
    /// Returns the line with its remarks. `text` is that of all held lines.
    fn finish<'a>(&mut self, text: &'a str) -> Cow<'a, str> {
        let json = &text[self.json.clone()];
        if self.state.is_none() && self.records.is_empty() {
            return Cow::Borrowed(json);
        }
        if self.records_left_out > 0 {
            let text = format!(
                "{} records after the first {RECORDS_MAX} are left out",
                self.records_left_out
            );
            self.records.push(make_record(LogLevel::Warn, "squall", &text));
        }
        let mut remarks = String::new();
        if let Some(state) = &self.state {
            let _ = write!(remarks, ",\"{STATE}\":{state}");
        }
        if !self.records.is_empty() {
            let records = serde_json::to_string(&self.records).expect("texts are JSON");
            let _ = write!(remarks, ",\"{LOG}\":{records}");
        }
        // Readers refuse a longer line, so the message gives way.
        let is_too_long = json.len() + remarks.len() > LINE_LIMIT;
        let short = is_too_long.then(|| abbreviated(json).ok()).flatten();
        let json = short.as_deref().unwrap_or(json);
        Cow::Owned([&json[..json.len() - 1], &remarks, "}"].concat())
    }
}

fn make_record(level: LogLevel, target: &str, text: &str) -> LogRecord {
    let bound = |text: &str| match text.split_at(text.floor_char_boundary(RECORD_BYTES_MAX)) {
        (whole, "") => whole.to_owned(),
        (start, rest) => format!("{start}… ({} bytes more)", rest.len()),
    };
    make_log_record(level, bound(target), bound(text))
}
