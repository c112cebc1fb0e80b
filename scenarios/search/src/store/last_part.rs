//! The last part of a trace that is too long to hold in memory, from which a failure is explained and displayed.
//!
//! The events just before the failure are all kept. Of the earlier ones, only those stay that say in which state the
//! nodes and the network enter that part. Otherwise a node that booted long ago would count as absent.

use crate::error::LoadError;
use crate::store::files;
use crate::store::rerun::{open_run, record_capsule};
use crate::store::trace::{Length, TraceReader};
use simulator::TraceEvent;
use simulator::internal::trace::events::Append;
use simulator::internal::trace::format::Trace;
use simulator::trace::events::TypedEvent as _;
use squall_base::names;
use squall_base::recorded_scenario::RecordedScenario;
use squall_engine::checker::internal::sort;
use squall_run::run::RunOptions;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;

/// The size of the part that is kept whole.
const RECENT_MAX: Length = Length {
    events: 20_000,
    bytes: 5 << 20,
};

/// The most events that are kept from before that part.
const EARLIER_MAX: usize = 20_000;

/// The events that are kept after the failing one, among which are its effects.
const AFTERMATH: u64 = 1_000;

/// The kinds that leave no state behind.
const STATELESS_KINDS: [&str; 18] = [
    names::BOOT_EVENT,
    "send",
    "deliver",
    "request",
    "response",
    "drop",
    "duplicate",
    "timer",
    "discard",
    "squall:change",
    "sync-start",
    "sync",
    "work",
    "worked",
    "kept",
    "lost",
    "torn",
    "skip",
];

/// The kinds of which each event counts, as does each fault. Of any other kind, a node's latest event says all.
const CUMULATIVE_KINDS: [&str; 12] = [
    "boot",
    "process-restarts",
    "restart",
    "exit",
    "resume",
    "recovered",
    "role",
    "stand",
    "vote",
    "truncate",
    "install",
    "configuration",
];

/// What the story of real servers needs from the whole run, beside the lines that they have printed.
const KINDS_OF_SERVERS: [&str; 6] = ["invoke", "return", "response", "lost", "torn", "sync-failed"];

/// The kinds with which a run states its verdict, at its end.
const VERDICTS: [&str; 3] = ["history", "violation", "verdict"];

/// The most such events that are kept outside the window, so that no trace can fill the memory with them.
const VERDICTS_MAX: usize = 16;

/// A trace, or its last part.
pub struct TracePart {
    /// The events that are kept. If some are not, the scenario's name says so.
    pub trace: Trace,
    /// The event from which on none is missing before the failure, or `None` for a whole trace.
    pub whole_from: Option<u64>,
}

impl TracePart {
    /// Wraps a whole trace.
    pub fn whole(trace: Trace) -> Self {
        Self {
            trace,
            whole_from: None,
        }
    }

    /// Reads the part that leads up to the event `failed_at`, or else to the end.
    pub fn read_last(reader: TraceReader, failed_at: Option<u64>) -> Result<Self, LoadError> {
        let mut reader = reader.abbreviating();
        let end = failed_at.map_or(u64::MAX, |event| event.saturating_add(AFTERMATH));
        let mut window = Window::new(RECENT_MAX);
        let scenario = reader.header().run.as_ref().and_then(|run| run["toml"].as_str());
        window.is_of_servers = scenario.is_some_and(|text| RecordedScenario::read(text).is_of_servers());
        let mut verdicts = Vec::new();
        while let Some(event) = reader.next_event()? {
            // Verdicts are kept apart, since one may come after `end` or be larger than the whole window. They come
            // from the run itself, never from a client.
            let is_verdict = VERDICTS.contains(&&*event.kind) && event.client.is_none();
            if is_verdict && verdicts.len() < VERDICTS_MAX {
                verdicts.push(event);
            } else if event.seq <= end {
                window.push(event);
            }
        }
        let (mut header, footer) = reader.ends()?;
        let first = window.recent.front().map_or(0, |event| event.seq);
        header.scenario += &format!(" (the last part, from event {first})");
        let mut events = window.into_events();
        events.extend(verdicts);
        sort::by_any_key(&mut events, |event| event.seq);
        Ok(Self {
            trace: Trace { header, events, footer },
            whole_from: Some(first),
        })
    }

    /// Runs a capsule, a file with all inputs of a run, and returns the part that leads up to its failure.
    pub fn run_capsule(path: &Path) -> Result<Self, LoadError> {
        // The first run finds the failing event, and the second records the trace.
        let capsule = files::parse_capsule(open_run(path)?)?;
        let report = capsule.run(RunOptions::default());
        let failed_at = report.failure.and_then(|failure| failure.event);
        let (reader, _) = record_capsule(&capsule, path)?;
        Self::read_last(reader, failed_at)
    }
}

/// A node or a client, or neither.
type Place = (Option<u16>, Option<u16>);

/// A kind of event and, for an append, the first and the last term of its entries.
type Topic = (String, Option<(u64, u64)>);

/// The latest events, and what is kept of those before them.
struct Window {
    limit: Length,
    is_of_servers: bool,
    recent: VecDeque<TraceEvent>,
    /// The size of `recent`.
    bytes: usize,
    /// What is kept of the events before `recent`, by sequence number.
    earlier: BTreeMap<u64, TraceEvent>,
    /// The events in `earlier` that the next one of their place and topic replaces.
    replaceable: BTreeMap<Place, BTreeMap<Topic, u64>>,
}

/// Returns the length of an event's line, in bytes.
fn size(event: &TraceEvent) -> usize {
    event.fields.line().map_or(0, str::len)
}

impl Window {
    fn new(limit: Length) -> Self {
        Self {
            limit,
            is_of_servers: false,
            recent: VecDeque::new(),
            bytes: 0,
            earlier: BTreeMap::new(),
            replaceable: BTreeMap::new(),
        }
    }

    /// Adds the newest event, and retires the oldest until the rest fit. The newest stays, however large it is.
    fn push(&mut self, event: TraceEvent) {
        self.bytes += size(&event);
        self.recent.push_back(event);
        while self.recent.len() > self.limit.events || (self.bytes > self.limit.bytes && self.recent.len() > 1) {
            let oldest = self.recent.pop_front().expect("it is not empty");
            self.bytes -= size(&oldest);
            self.retire(oldest);
        }
    }

    /// Moves an event that is no longer recent to `earlier`, if it says something about the state that follows.
    fn retire(&mut self, mut event: TraceEvent) {
        let is_told =
            self.is_of_servers && (KINDS_OF_SERVERS.contains(&&*event.kind) || !event.log_records().is_empty());
        if STATELESS_KINDS.contains(&&*event.kind) && !is_told {
            return;
        }
        // An event's line may carry an update of its node's state. Later updates get dropped, so this one would seem to
        // hold forever. The update is not among the fields, so rebuilding the event from those removes it.
        if event.state_update().is_some() {
            event.fields = event.fields.to_map().into();
        }
        let replaceable = self.replaceable.entry((event.node, event.client)).or_default();
        // Faults are injected from outside, so no other event causes them.
        let is_fault = event.cause.is_none() && event.client.is_none();
        if is_told {
            // It replaces nothing, and nothing replaces it.
        } else if is_fault || CUMULATIVE_KINDS.contains(&&*event.kind) {
            // No later event replaces this one, nor the earlier ones of its place. For example, a truncation makes
            // sense only with the appends before it.
            replaceable.clear();
        } else {
            // This event replaces the last one of its kind. Appends to a node's log replace each other only if their
            // entries have the same election terms, so that the terms of the log can still be reconstructed.
            let terms = Append::read(&event).and_then(|append| Some((append.terms.first()?.0, append.terms.last()?.0)));
            if let Some(replaced) = replaceable.insert((event.kind.to_string(), terms), event.seq) {
                self.earlier.remove(&replaced);
            }
        }
        self.earlier.insert(event.seq, event);
        if self.earlier.len() > EARLIER_MAX {
            self.thin_out();
        }
    }

    /// Drops the older half of the earlier events, except that each place keeps its latest event of each kind.
    fn thin_out(&mut self) {
        let mut seen = BTreeSet::new();
        let newest_first = std::mem::take(&mut self.earlier).into_values().rev();
        for (age, event) in newest_first.enumerate() {
            let is_latest = seen.insert((event.node, event.client, event.kind.clone()));
            if is_latest || age < EARLIER_MAX / 2 {
                self.earlier.insert(event.seq, event);
            }
        }
    }

    fn into_events(self) -> Vec<TraceEvent> {
        self.earlier.into_values().chain(self.recent).collect()
    }
}
