//! Exports Chrome trace events for ui.perfetto.dev, with one process per node and client, and one for the faults.
//!
//! The viewer's rules shape the output. Slices on one thread must not overlap, so roles are slices, while faults, syncs
//! and operations are async events. Arrows bind to slices, so a message has a short slice at each end. Slices at the
//! same instant are laid end to end, each a microsecond long. Times are in microseconds with three decimals.
//!
//! The format calls an event's type its *phase*: `M` is metadata, `X` a slice, `C` a counter and `i` an instant. `b`
//! and `e` begin and end an async event, and `s` and `f` an arrow.
//!
//! In the trace, a *row* is the index of an event in time order, and a *lane* is the index of a node or a client.

use crate::chronicle::Chronicle;
use crate::lookup::LookupSet;
use crate::timeline::operations::{self, OperationStatus};
use crate::timeline::state::{self, NodeState, ReportedState};
use crate::timeline::{Row, faults};
use serde_json::{Map, Number, Value, json};
use simulator::Endpoint;
use simulator::trace::events::TypedEvent;
use std::io::{self, Write};

/// The duration of a message's slice, in nanoseconds.
const SHORT: u64 = 1_000;
/// The process id for faults. Nodes have lower ids and clients higher ones.
const FAULTS: u64 = 100_000;
/// The thread ids within a process.
const ROLES: u64 = 0;
const MESSAGES: u64 = 1;
const DISK: u64 = 2;
const OWN: u64 = 3;

/// Writes one document, event by event.
pub fn write(chronicle: &Chronicle, out: &mut dyn Write) -> io::Result<()> {
    let header = &chronicle.header;
    let footer = &chronicle.footer;
    let verdict = chronicle.cut_short().unwrap_or_else(|| footer.verdict.clone());
    let other = json!({
        "tool": header.tool, "scenario": header.scenario, "seed": header.seed, "verdict": verdict, "digest": footer.digest,
    });
    write!(out, r#"{{"displayTimeUnit":"ns","otherData":{other},"traceEvents":["#)?;
    let mut events = EventWriter {
        chronicle,
        out,
        is_first: true,
        error: None,
    };
    events.write_names();
    events.write_roles();
    let slice_starts = events.write_messages();
    events.write_arrows(&slice_starts);
    events.write_remarks();
    events.write_syncs();
    events.write_faults();
    events.write_operations();
    match events.error {
        Some(error) => Err(error),
        None => writeln!(out, "]}}"),
    }
}

/// Returns the process id under which a node or a client is shown.
fn process_id(endpoint: Endpoint) -> u64 {
    match endpoint {
        Endpoint::Node(node) => u64::from(node.0) + 1,
        Endpoint::Client(client) => FAULTS + 1 + u64::from(client.0),
    }
}

/// Converts nanoseconds to microseconds. It goes through text, because this project bans arithmetic on floats.
fn micros(ns: u64) -> Number {
    let text = format!("{}.{:03}", ns / 1_000, ns % 1_000);
    let float = text.parse().expect("digits, a point and digits are a number");
    Number::from_f64(float).expect("it is finite")
}

/// Returns the counters of a node that its system reports, in the order in which their track names them.
fn list_counters(state: &NodeState, reported: ReportedState) -> Vec<(&'static str, u64)> {
    let mut counters = Vec::new();
    if reported.roles {
        counters.push(("term", state.term));
    }
    if reported.epochs {
        counters.push(("epoch", state.own.map_or(0, |own| own.epoch)));
    }
    if reported.log {
        counters.push(("commit", state.commit));
    }
    counters
}

/// Returns whether two states of a node belong to the same slice.
fn is_same_role(one: &NodeState, other: &NodeState) -> bool {
    one.stand == other.stand && one.own == other.own && one.term == other.term
}

/// An async event: an interval that may overlap others on its thread.
struct Span<'a> {
    name: &'a str,
    category: &'a str,
    /// Pairs the beginning with the end.
    id: String,
    process: u64,
    thread: u64,
    from: u64,
    to: u64,
    args: Value,
}

struct EventWriter<'a> {
    chronicle: &'a Chronicle,
    out: &'a mut dyn Write,
    is_first: bool,
    /// The first write error. Nothing is written after it.
    error: Option<io::Error>,
}

impl EventWriter<'_> {
    fn process_of_lane(&self, lane: usize) -> u64 {
        process_id(self.chronicle.lanes[lane])
    }

    /// Writes an event with the fields that all phases have, and those of the object `more`.
    fn push(&mut self, phase: &str, name: &str, process: u64, thread: u64, at: u64, more: Value) {
        let mut event = json!({ "ph": phase, "name": name, "pid": process, "tid": thread, "ts": micros(at) });
        let (Some(event_fields), Value::Object(more)) = (event.as_object_mut(), more) else {
            return;
        };
        event_fields.extend(more);
        self.write(&event);
    }

    /// Appends an element to the array of events, unless an earlier write has failed.
    fn write(&mut self, event: &Value) {
        if self.error.is_some() {
            return;
        }
        let comma = if std::mem::take(&mut self.is_first) { "" } else { "," };
        self.error = write!(self.out, "{comma}{event}").err();
    }

    /// Names the processes and their threads, and puts the faults at the top.
    fn write_names(&mut self) {
        let reported = ReportedState::detect(self.chronicle);
        // The thread is named after the trace's kind of event: `role` for Raft's roles, `stand` for a system's own.
        let roles = if reported.roles && !reported.words {
            "role"
        } else {
            "stand"
        };
        self.name_process(FAULTS, "faults", 0);
        for (order, lane) in self.chronicle.lanes.iter().enumerate() {
            self.name_process(process_id(*lane), &lane.to_string(), order + 1);
            let threads: &[(u64, &str)] = match lane {
                Endpoint::Node(_) => &[(ROLES, roles), (MESSAGES, "messages"), (DISK, "disk")],
                Endpoint::Client(_) => &[(MESSAGES, "messages")],
            };
            for (thread, name) in threads {
                self.name_thread(process_id(*lane), *thread, name);
            }
        }
    }

    fn name_process(&mut self, process: u64, name: &str, order: usize) {
        self.write(&json!({ "ph": "M", "name": "process_name", "pid": process, "args": { "name": name } }));
        let args = json!({ "sort_index": order });
        self.write(&json!({ "ph": "M", "name": "process_sort_index", "pid": process, "args": args }));
    }

    fn name_thread(&mut self, process: u64, thread: u64, name: &str) {
        let args = json!({ "name": name });
        self.write(&json!({ "ph": "M", "name": "thread_name", "pid": process, "tid": thread, "args": args }));
    }

    /// Writes roles as slices, and any reported terms, epochs and commit indices as counters.
    fn write_roles(&mut self) {
        let reported = ReportedState::detect(self.chronicle);
        for (lane, life) in state::list_lives(self.chronicle).iter().enumerate() {
            let process = self.process_of_lane(lane);
            // A slice needs its length, so the current role is written only when the next one begins.
            let mut since: Option<(u64, NodeState)> = None;
            let mut last_counters = Vec::new();
            for (row, now) in life.states_until(Row::MAX) {
                let at = self.chronicle.events[row].t;
                if since.is_none_or(|(_, state)| !is_same_role(&state, &now)) {
                    self.write_role(process, since, at, reported);
                    since = Some((at, now));
                }
                let counters = list_counters(&now, reported);
                if counters != last_counters {
                    let names: Vec<&str> = counters.iter().map(|(name, _)| *name).collect();
                    let values: Value = counters.iter().copied().collect();
                    self.push("C", &names.join(" and "), process, ROLES, at, json!({ "args": values }));
                    last_counters = counters;
                }
            }
            self.write_role(process, since, self.chronicle.end(), reported);
        }
    }

    /// Writes the slice of the role that a node had `since` some time, such as `leader T3`, unless it has no length.
    fn write_role(&mut self, process: u64, since: Option<(u64, NodeState)>, to: u64, reported: ReportedState) {
        let Some((from, state)) = since.filter(|(from, _)| *from < to) else {
            return;
        };
        // A role that the system names itself may have an epoch, where one of Raft's has a term.
        let (name, args) = match state.own {
            Some(own) if reported.epochs => (
                format!("{} E{}", state.name(), own.epoch),
                json!({ "epoch": own.epoch }),
            ),
            None if reported.roles => (
                format!("{} T{}", state.name(), state.term),
                json!({ "term": state.term }),
            ),
            _ => (state.name().to_owned(), json!({})),
        };
        let more = json!({ "dur": micros(to - from), "args": args });
        self.push("X", &name, process, ROLES, from, more);
    }

    /// Writes a short slice for each send, arrival and drop. Returns the start of each event's slice, by row.
    fn write_messages(&mut self) -> Vec<Option<u64>> {
        // For each lane, the end of its last slice, before which the next must not begin.
        let mut free = vec![0; self.chronicle.lanes.len()];
        let mut slices: Vec<Option<u64>> = vec![None; self.chronicle.events.len()];
        for (row, event) in self.chronicle.events.iter().enumerate() {
            let kind = &*event.kind;
            let Some(lane) = self.chronicle.lane_of(event) else {
                continue;
            };
            if !matches!(kind, "send" | "deliver" | "request" | "response" | "drop") {
                continue;
            }
            let at = event.t.max(free[lane]);
            free[lane] = at + SHORT;
            slices[row] = Some(at);
            let message_type = event.fields.text("type").unwrap_or("message".into());
            let name = if kind == "send" {
                message_type
            } else {
                format!("{kind} {message_type}")
            };
            let mut args = Map::from_iter([("seq".to_owned(), event.seq.into())]);
            if kind == "send"
                && let Some(message) = event.fields.value("message")
            {
                args.insert("message".to_owned(), message);
            }
            if let Some(reason) = event.fields.value("reason") {
                args.insert("reason".to_owned(), reason);
            }
            self.push(
                "X",
                &name,
                self.process_of_lane(lane),
                MESSAGES,
                at,
                json!({ "dur": micros(SHORT), "args": args }),
            );
        }
        slices
    }

    /// Writes an arrow from the slice of each send to that of its arrival.
    fn write_arrows(&mut self, slice_starts: &[Option<u64>]) {
        // A duplicated message has several copies. One that was lost or is still in flight gets no arrow.
        let copies = self.chronicle.passages();
        for (id, copy) in copies.iter().enumerate().filter(|(_, copy)| !copy.lost) {
            let Some(ended) = copy.ended else { continue };
            let (Some(from), Some(to)) = (slice_starts[copy.sent], slice_starts[ended]) else {
                continue;
            };
            // Laying slices end to end can push a send past its arrival, and an arrow cannot point back in time.
            if from >= to {
                continue;
            }
            for (phase, row, at) in [("s", copy.sent, from), ("f", ended, to)] {
                let lane = self
                    .chronicle
                    .lane_of(&self.chronicle.events[row])
                    .expect("it has a slice");
                // `bp` binds the arrow to the enclosing slice, not to the next one.
                let more = json!({ "id": id, "cat": "message", "bp": "e" });
                self.push(phase, "message", self.process_of_lane(lane), MESSAGES, at, more);
            }
        }
    }

    /// Writes a system's own events, changes of state and log records as instants, on a thread of their own.
    fn write_remarks(&mut self) {
        let mut named = LookupSet::default();
        for event in &self.chronicle.events {
            let Some(process) = event.place().map(process_id) else {
                continue;
            };
            let mut remarks = Vec::new();
            if let Some(own) = event.to_own() {
                remarks.push(("event", own.name, json!(own.fields)));
            }
            for record in event.log_records() {
                remarks.push(("log", record.to_string(), json!(record)));
            }
            for change in event.state_update().unwrap_or_default().changes {
                let args = json!({ "before": change.before, "after": change.after });
                remarks.push(("state", change.to_string(), args));
            }
            for (category, name, args) in remarks {
                // The thread is named on its first use, so that a process without remarks shows no empty one.
                if named.insert(process) {
                    self.name_thread(process, OWN, "own");
                }
                // The scope (`s`) of the instant is its thread.
                let more = json!({ "s": "t", "cat": category, "args": args });
                self.push("i", &name, process, OWN, event.t, more);
            }
        }
    }

    fn write_span(&mut self, span: &Span<'_>) {
        let begin = json!({ "cat": span.category, "id": span.id, "args": span.args });
        self.push("b", span.name, span.process, span.thread, span.from, begin);
        let end = json!({ "cat": span.category, "id": span.id, "args": {} });
        self.push("e", span.name, span.process, span.thread, span.to, end);
    }

    /// Writes each sync of a disk, from the event that started it to its completion.
    fn write_syncs(&mut self) {
        for (row, event) in self.chronicle.events.iter().enumerate() {
            if event.kind != "sync" {
                continue;
            }
            let (Some(lane), Some(start)) = (self.chronicle.lane_of(event), self.chronicle.cause(row)) else {
                continue;
            };
            self.write_span(&Span {
                name: "sync",
                category: "disk",
                id: format!("sync{row}"),
                process: self.process_of_lane(lane),
                thread: DISK,
                from: self.chronicle.events[start].t,
                to: event.t,
                args: json!({}),
            });
        }
    }

    /// Writes the interval of each fault, and the violation as an instant across all processes.
    fn write_faults(&mut self) {
        for (number, band) in faults::list_bands(self.chronicle).into_iter().enumerate() {
            self.write_span(&Span {
                name: &band.label,
                category: "fault",
                id: format!("fault{number}"),
                process: FAULTS,
                thread: 0,
                from: band.from,
                to: band.to,
                args: json!({ "kind": band.kind }),
            });
        }
        if let (Some(violated), Some(row)) = (self.chronicle.violated(), self.chronicle.failing()) {
            let at = self.chronicle.events[row].t;
            self.push(
                "i",
                "violation",
                FAULTS,
                0,
                at,
                json!({ "s": "g", "args": without_empty_lists(violated.fields()) }),
            );
        }
    }

    /// Writes each client operation from its call to its return, or else to the end of the run.
    fn write_operations(&mut self) {
        for (number, operation) in operations::list_operations(self.chronicle).list.into_iter().enumerate() {
            let from = self.chronicle.events[operation.call].t;
            let to = operation
                .returned
                .map_or(self.chronicle.end(), |row| self.chronicle.events[row].t);
            let outcome = match operation.outcome {
                OperationStatus::Answered => operation.answer,
                OperationStatus::Unknown => "unknown".to_owned(),
                OperationStatus::Open => "under way".to_owned(),
            };
            self.write_span(&Span {
                name: &operation.asked,
                category: "operation",
                id: format!("op{number}"),
                process: self.process_of_lane(operation.lane),
                thread: 0,
                from,
                to,
                args: json!({ "answer": outcome }),
            });
        }
    }
}

/// Removes empty lists from a violation's fields.
fn without_empty_lists(mut fields: Value) -> Value {
    if let Some(fields) = fields.as_object_mut() {
        fields.retain(|_, value| value.as_array().is_none_or(|list| !list.is_empty()));
    }
    fields
}
