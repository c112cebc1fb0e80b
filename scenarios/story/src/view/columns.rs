//! Encodes events as columns of small numbers, which compress well and load quickly in a browser.
//!
//! Lanes, kinds and types are table indices. Times and sequence numbers are deltas from the previous row, and a cause
//! is a row offset. The remaining fields are JSON text that is parsed on demand. An arrival omits the fields that it
//! shares with its send.

use super::remarks::{Remarks, list_remarks};
use crate::timeline::faults::{self, Band};
use crate::timeline::operations::{self, OperationStatus, Operations, RefusalRole};
use crate::timeline::state::DisplayStatus;
use crate::timeline::state::{self, NodeLife, NodeState, ReportedState};
use crate::timeline::{Row, Timeline, seconds};
use serde::Serialize;
use serde_json::{Value, json};
use simulator::TraceEvent;
use simulator::trace::events::TracedRole;
use simulator::trace::events::{LogMark, RetainedLog};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The maximum size of an event's detail, in bytes.
const DETAIL_MAX: usize = 16 << 10;
/// The maximum size of a fault or operation label, in bytes.
const LABEL_MAX: usize = 200;
/// The maximum number of distinct kind and type names.
const NAMES_MAX: usize = 1000;

/// The event fields that hold nanoseconds, as (kind, field).
const TIMES: [(&str, &str); 5] = [
    ("violation", "at"),
    ("timer", "local"),
    ("crash", "restart_after"),
    ("pause", "resume_after"),
    ("clock", "by"),
];

/// Everything that a page can show about a trace.
#[derive(Debug)]
pub(crate) struct Contents<'a> {
    pub timeline: &'a Timeline<'a>,
    /// Each node's state changes, indexed by lane.
    pub lives: Vec<NodeLife>,
    /// The kinds of state that the nodes report.
    pub tells: ReportedState,
    /// The fault intervals.
    pub bands: Vec<Band>,
    /// The client operations.
    pub operations: Operations,
}

impl<'a> Contents<'a> {
    /// Derives the contents from a timeline.
    pub(crate) fn new(timeline: &'a Timeline<'a>) -> Self {
        Self {
            timeline,
            lives: state::lives(timeline),
            tells: ReportedState::of(timeline),
            bands: faults::bands(timeline),
            operations: operations::operations(timeline),
        }
    }

    /// Returns the event that the page opens at: the violation, the operation that cannot be linearized, or else the
    /// end.
    pub(crate) fn focus(&self) -> Option<Row> {
        let stuck = || {
            let stuck = self
                .operations
                .list
                .iter()
                .find(|operation| operation.part == RefusalRole::Stuck)?;
            stuck.returned
        };
        let is_told = |event: &&TraceEvent| !matches!(&*event.kind, "verdict" | "history" | "violation");
        let last = || self.timeline.events.iter().rposition(is_told);
        let failed = || (!self.timeline.passed()).then(last).flatten();
        // Prefer a node's violation event if it directly follows the violating step or has the same time.
        let judged = self.timeline.failing().map(|row| {
            let events = &self.timeline.events;
            (row..events.len())
                .take_while(|next| *next == row + 1 || events[*next].t == events[row].t)
                .find(|next| events[*next].kind == "violation" && events[*next].node.is_some())
                .unwrap_or(row)
        });
        judged.or_else(stuck).or_else(failed)
    }

    /// Returns the page's trace data, limited to the events flagged in `keep`.
    pub(crate) fn data(&self, keep: &[bool]) -> Value {
        let rows = Rows::new(keep);
        json!({
            "lanes": self.timeline.lanes.iter().map(ToString::to_string).collect::<Vec<_>>(),
            "nodes": self.timeline.nodes(),
            "end": self.timeline.end(),
            "total": keep.len(),
            "focus": self.focus().map(|row| rows.at(row)),
            "passed": !self.timeline.failed(),
            "tells": self.tells,
            "events": self.events(&rows),
            "lives": self.lives.iter().map(|life| packed(life, &rows)).collect::<Vec<_>>(),
            "bands": self.bands.iter().filter(|band| rows.exactly(band.row).is_some()).map(|band| json!([
                band.kind, shortened(band.label.clone(), LABEL_MAX), rows.at(band.row), band.from, band.to,
                band.lanes.iter().take(LABEL_MAX).collect::<Vec<_>>(),
            ])).collect::<Vec<_>>(),
            "operations": self.operations(&rows),
            "refusal": self.operations.refusal.as_ref().map(|(_, whole)| shortened(whole.clone(), DETAIL_MAX)),
            "linearizability": self.operations.verdict,
        })
    }

    fn events(&self, rows: &Rows) -> EventColumns {
        let (mut names, mut events) = (Names::default(), EventColumns::default());
        let (mut seq, mut time) = (0, 0);
        let number = |lane: Option<usize>| lane.map_or(-1, |lane| lane as i64);
        for (place, &row) in rows.kept.iter().enumerate() {
            let event = self.timeline.events[row];
            events.seq.push(i128::from(event.seq) - seq);
            events.t.push(i128::from(event.t) - time);
            (seq, time) = (event.seq.into(), event.t.into());
            events.lane.push(number(self.timeline.lane_of(event)));
            events.peer.push(number(self.timeline.peer_of(event)));
            events.kind.push(names.of(&event.kind));
            let sort = event.fields.text("type").filter(|_| !event.is_own());
            events.sort.push(sort.map_or(-1, |sort| names.of(&sort)));
            let cause = self.timeline.causes[row].and_then(|cause| rows.exactly(cause));
            events.cause.push(cause.map_or(0, |cause| (place - cause) as u64));
            events.detail.push(self.detail(row, event));
        }
        events.names = names.list;
        events.remarks = list_remarks(self.timeline, rows);
        events
    }

    /// Returns an event's fields that are in neither its columns nor its send, or `None` if there are none.
    fn detail(&self, row: Row, event: &TraceEvent) -> Option<String> {
        let is_end = matches!(&*event.kind, "deliver" | "request" | "response" | "drop");
        let mut said = event.fields.texts();
        let sent = self.timeline.causes[row].map(|cause| self.timeline.events[cause]);
        if let (true, Some(sent)) = (is_end, sent.filter(|sent| sent.kind == "send")) {
            let sent = sent.fields.texts();
            said.retain(|field| !sent.contains(field));
        }
        let has_column = |name: &str| match name {
            "type" => !event.is_own(),
            "from" => event.kind == "send",
            "to" => is_end,
            _ => false,
        };
        said.retain(|(name, _)| !has_column(name));
        let is_time = |name: &str| TIMES.iter().any(|time| *time == (&*event.kind, name));
        let field = |(name, value): &(Cow<'_, str>, Cow<'_, str>)| match value.parse::<i64>() {
            Ok(ns) if is_time(name) => {
                let sign = if ns < 0 { "-" } else { "" };
                format!(r#""{name}":"{sign}{}""#, seconds(ns.unsigned_abs()))
            }
            _ => format!(r#""{name}":{value}"#),
        };
        let fields: Vec<String> = said.iter().map(field).collect();
        (!fields.is_empty()).then(|| shortened(format!("{{{}}}", fields.join(",")), DETAIL_MAX))
    }

    fn operations(&self, rows: &Rows) -> Vec<Value> {
        let inside = |row: Row| rows.exactly(row).is_some();
        let list = self.operations.list.iter();
        let seen = list.filter(|operation| inside(operation.call) || operation.returned.is_some_and(inside));
        let time = |row: Row| self.timeline.events[row].t;
        let packed = seen.map(|operation| {
            let outcome = match operation.outcome {
                OperationStatus::Answered => 0,
                OperationStatus::Unknown => 1,
                OperationStatus::Open => 2,
            };
            let (number, point) = operation.point.map_or((0, 0), |point| point);
            json!([
                operation.lane,
                rows.at(operation.call),
                operation.returned.map(|row| rows.at(row)),
                time(operation.call),
                operation.returned.map(time),
                shortened(operation.asked.clone(), LABEL_MAX),
                shortened(operation.answer.clone(), LABEL_MAX),
                outcome,
                number,
                point,
                operation.part as u8,
            ])
        });
        packed.collect()
    }
}

/// Truncates text to `limit` bytes and appends the number of bytes omitted.
pub(crate) fn shortened(mut text: String, limit: usize) -> String {
    if text.len() > limit {
        let more = text.len() - limit;
        text.truncate(text.floor_char_boundary(limit));
        text.push_str(&format!("… ({more} bytes more)"));
    }
    text
}

/// Maps timeline rows to their positions among the kept events.
#[derive(Debug)]
pub(crate) struct Rows {
    /// The rows that are kept, ascending.
    pub kept: Vec<Row>,
}

impl Rows {
    /// Keeps the rows flagged in `keep`.
    pub(crate) fn new(keep: &[bool]) -> Self {
        let kept = keep.iter().enumerate().filter(|(_, keep)| **keep);
        Self {
            kept: kept.map(|(row, _)| row).collect(),
        }
    }

    /// Returns an event's position, if it is kept.
    fn exactly(&self, row: Row) -> Option<usize> {
        self.kept.binary_search(&row).ok()
    }

    /// Returns the position of an event, or of the next kept one.
    pub(crate) fn at(&self, row: Row) -> usize {
        self.kept
            .binary_search(&row)
            .unwrap_or_else(|next| next.min(self.kept.len().saturating_sub(1)))
    }
}

/// The columns, one value for each event.
#[derive(Debug, Default, Serialize)]
struct EventColumns {
    names: Vec<String>,
    seq: Vec<i128>,
    t: Vec<i128>,
    lane: Vec<i64>,
    peer: Vec<i64>,
    kind: Vec<i64>,
    sort: Vec<i64>,
    cause: Vec<u64>,
    detail: Vec<Option<String>>,
    remarks: Vec<Option<Remarks>>,
}

#[derive(Debug, Default)]
struct Names {
    list: Vec<String>,
    numbers: BTreeMap<String, i64>,
}

impl Names {
    fn of(&mut self, name: &str) -> i64 {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        let name = match self.list.len() {
            0..NAMES_MAX => shortened(name.to_owned(), 100),
            _ => "(other)".to_owned(),
        };
        let number = self.list.len() as i64;
        if self.list.len() <= NAMES_MAX {
            self.list.push(name.clone());
            self.numbers.insert(name, number);
            return number;
        }
        NAMES_MAX as i64
    }
}

/// Encodes a node's state changes as columns. If several precede the same kept event, the last one wins.
fn packed(life: &NodeLife, rows: &Rows) -> Value {
    let states = seen(&life.states, rows);
    let logs = seen(&life.logs, rows);
    let column = |value: &dyn Fn(&NodeState) -> Value| states.values().map(|state| value(state)).collect::<Vec<_>>();
    json!({
        "row": states.keys().collect::<Vec<_>>(),
        "stand": column(&|state| status_index(state.stand).into()),
        "word": column(&|state| state.own.as_ref().map(|own| own.word.as_str()).into()),
        "leads": column(&|state| u8::from(state.leads()).into()),
        "epoch": column(&|state| state.epoch().into()),
        "paused": column(&|state| u8::from(state.paused).into()),
        "term": column(&|state| state.term.into()),
        "vote": column(&|state| state.vote.into()),
        "commit": column(&|state| state.commit.into()),
        "applied": column(&|state| state.applied.into()),
        "last": column(&|state| state.last.into()),
        "snapshot": column(&|state| state.snapshot.into()),
        "logs": changes(&logs),
    })
}

/// Encodes each version of a log as `[row, n, spans]`: the first `n` spans of the previous version, followed by
/// `spans`. Most changes touch only the last span, so this avoids repeating logs with many terms.
fn changes(logs: &BTreeMap<usize, &RetainedLog>) -> Vec<Value> {
    let mut before = Vec::new();
    let change = |(row, log): (&usize, &&RetainedLog)| {
        let now = spans(log);
        let same = now
            .iter()
            .zip(&before)
            .take_while(|(now, before)| now == before)
            .count();
        let change = json!([row, same, &now[same..]]);
        before = now;
        change
    };
    logs.iter().map(change).collect()
}

/// Keys each change by the first kept event at which it is visible. Changes after the last kept event are dropped.
fn seen<'l, T>(noted: &'l [(Row, T)], rows: &Rows) -> BTreeMap<usize, &'l T> {
    let last = rows.kept.last().copied();
    let shown = noted.iter().filter(|(row, _)| last.is_some_and(|last| *row <= last));
    shown.map(|(row, noted)| (rows.at(*row), noted)).collect()
}

/// Returns a log's terms as `[term, last index]`, starting at entry 1. Compacted entries of unknown term get term 0.
fn spans(log: &RetainedLog) -> Vec<(u64, u64)> {
    let LogMark { index, term } = log.start;
    let unknown = (index > 1).then(|| (0, index - 1));
    let start = (index > 0).then_some((term, index));
    unknown
        .into_iter()
        .chain(start)
        .chain(log.terms.iter().copied())
        .collect()
}

/// Returns the position of `status` in the page script's `STANDS`.
fn status_index(status: DisplayStatus) -> u8 {
    match status {
        DisplayStatus::Absent => 0,
        DisplayStatus::Up => 1,
        DisplayStatus::Role(TracedRole::Follower) => 2,
        DisplayStatus::Role(TracedRole::PreCandidate) => 3,
        DisplayStatus::Role(TracedRole::Candidate) => 4,
        DisplayStatus::Role(TracedRole::Leader) => 5,
        DisplayStatus::Crashed => 6,
    }
}
