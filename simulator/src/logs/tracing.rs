//! The subscriber for the `tracing` crate.
//!
//! Each traced world has its own, which is its thread's default only while an event is handled. Other threads never
//! see it, and the user's global subscriber stays in place.

use crate::trace::{HeldLines, LogLevel};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use tracing_core::dispatcher::{self, DefaultGuard, Dispatch};
use tracing_core::field::{Field, Visit};
use tracing_core::span::{Attributes, Current, Id, Record};
use tracing_core::{Event, Interest, Level, LevelFilter, Metadata, Subscriber, callsite};

/// A subscriber that wants nothing and lives for ever. While a process has only one, `tracing` asks the default of
/// whichever thread first reaches a macro, and remembers the answer: an untraced thread would silence it for all.
static SECOND: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(Bridge::default()));

thread_local! {
    pub(super) static GUARD: RefCell<Option<DefaultGuard>> = const { RefCell::new(None) };
}

pub(super) struct Listener {
    dispatch: Dispatch,
    /// Cleared at the end of the run, which spans that are stored in nodes outlive.
    is_open: Arc<AtomicBool>,
    is_started: bool,
}

impl Listener {
    pub fn new(held: &HeldLines) -> Self {
        LazyLock::force(&SECOND);
        let is_open = Arc::new(AtomicBool::new(true));
        let bridge = Bridge {
            held: held.clone(),
            is_open: Arc::clone(&is_open),
            spans: Mutex::default(),
        };
        Self {
            dispatch: Dispatch::new(bridge),
            is_open,
            is_started: false,
        }
    }

    pub fn start(&mut self) {
        // A guard restores the default that it found, so the old one must go first.
        drop(GUARD.take());
        GUARD.set(Some(dispatcher::set_default(&self.dispatch)));
        self.is_started = true;
    }

    pub fn stop(&mut self) {
        if std::mem::take(&mut self.is_started) {
            let _ = GUARD.try_with(RefCell::take);
        }
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.is_open.store(false, SeqCst);
        callsite::rebuild_interest_cache();
    }
}

#[derive(Default)]
struct Bridge {
    held: HeldLines,
    is_open: Arc<AtomicBool>,
    spans: Mutex<Spans>,
}

#[derive(Default)]
struct Spans {
    all: BTreeMap<u64, Span>,
    last_id: u64,
    /// The spans that are entered, outermost first.
    entered: Vec<u64>,
}

struct Span {
    metadata: &'static Metadata<'static>,
    fields: String,
    handles: usize,
}

impl Bridge {
    /// No code under test runs under this lock: fields are formatted before.
    fn lock(&self) -> MutexGuard<'_, Spans> {
        self.spans.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Writes fields as `message name=value`, each after a space.
#[derive(Default)]
struct Words(String);

impl Visit for Words {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let _ = match field.name() {
            "message" => write!(self.0, " {value:?}"),
            name => write!(self.0, " {name}={value:?}"),
        };
    }
}

impl Subscriber for Bridge {
    fn register_callsite(&self, _: &'static Metadata<'static>) -> Interest {
        match self.is_open.load(SeqCst) {
            true => Interest::sometimes(),
            false => Interest::never(),
        }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(self.is_open.load(SeqCst).then_some(Level::TRACE).into())
    }

    fn enabled(&self, _: &Metadata<'_>) -> bool {
        self.is_open.load(SeqCst)
    }

    fn event(&self, event: &Event<'_>) {
        let mut words = Words::default();
        event.record(&mut words);
        let mut text = String::new();
        let spans = self.lock();
        for span in spans.entered.iter().filter_map(|id| spans.all.get(id)) {
            let _ = match span.fields.trim_start() {
                "" => write!(text, "{}: ", span.metadata.name()),
                fields => write!(text, "{}{{{fields}}}: ", span.metadata.name()),
            };
        }
        text.push_str(words.0.trim_start());
        let level = match *event.metadata().level() {
            Level::ERROR => LogLevel::Error,
            Level::WARN => LogLevel::Warn,
            Level::INFO => LogLevel::Info,
            Level::DEBUG => LogLevel::Debug,
            Level::TRACE => LogLevel::Trace,
        };
        self.held.add_record(level, event.metadata().target(), &text);
    }

    fn new_span(&self, attributes: &Attributes<'_>) -> Id {
        let mut words = Words::default();
        attributes.record(&mut words);
        let span = Span {
            metadata: attributes.metadata(),
            fields: words.0,
            handles: 1,
        };
        let mut spans = self.lock();
        spans.last_id += 1;
        let id = spans.last_id;
        spans.all.insert(id, span);
        Id::from_u64(id)
    }

    fn record(&self, id: &Id, values: &Record<'_>) {
        let mut words = Words::default();
        values.record(&mut words);
        if let Some(span) = self.lock().all.get_mut(&id.into_u64()) {
            span.fields += &words.0;
        }
    }

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, id: &Id) {
        self.lock().entered.push(id.into_u64());
    }

    fn exit(&self, id: &Id) {
        let entered = &mut self.lock().entered;
        if let Some(place) = entered.iter().rposition(|other| *other == id.into_u64()) {
            entered.remove(place);
        }
    }

    fn current_span(&self) -> Current {
        let spans = self.lock();
        let current = spans.entered.last().and_then(|id| spans.all.get_key_value(id));
        current.map_or_else(Current::none, |(id, span)| {
            Current::new(Id::from_u64(*id), span.metadata)
        })
    }

    fn clone_span(&self, id: &Id) -> Id {
        if let Some(span) = self.lock().all.get_mut(&id.into_u64()) {
            span.handles += 1;
        }
        id.clone()
    }

    fn try_close(&self, id: Id) -> bool {
        let all = &mut self.lock().all;
        let Some(span) = all.get_mut(&id.into_u64()) else {
            return false;
        };
        span.handles -= 1;
        span.handles == 0 && all.remove(&id.into_u64()).is_some()
    }
}
