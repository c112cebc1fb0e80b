//! Finds the witnesses of a failure: the steps that contradict each other, from which a story is traced back.
//!
//! They all come from data in the trace, never from the words of a message. A property may name events. A check of the
//! history names operations, a property of a log names entries, and a stall leaves operations unanswered.

use super::past::Past;
use super::phrases;
use crate::timeline::Row;
use crate::timeline::operations::{OperationStatus, RefusalRole, TracedOperation};
use checker::sort;
use serde::{Deserialize, Serialize};
use simulator::{Endpoint, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// The most witnesses of each sort.
const WITNESSES_MAX: usize = 6;
/// The most log entries that are followed, and the most clients that wait in vain.
const FOLLOWED_MAX: usize = 2;
/// The most steps between a request and its answer.
const SEQUELS_MAX: usize = 3;

/// A step that shows a failure, such as one of two conflicting decisions.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Witness {
    /// The number of the step's first event.
    pub seq: u64,
    /// What happened in it, as in `n1 decides "x" at index 3`.
    pub about: String,
}

/// All that a failure names.
#[derive(Debug, Default)]
pub(crate) struct Witnesses {
    /// The first event of each witnessing step, and what it shows.
    pub steps: BTreeMap<Row, String>,
    /// The arrivals of the requests that those steps answer, and the work on them.
    pub requests: Vec<Row>,
    /// The invocations of those requests.
    pub calls: Vec<Row>,
    /// The lanes of the nodes.
    pub nodes: BTreeSet<usize>,
    /// The indices of the log entries.
    pub entries: BTreeSet<u64>,
}

impl Witnesses {
    /// Finds the witnesses of the explained step. There are none unless it is the failure.
    pub(crate) fn find(past: Past<'_>) -> Self {
        let mut found = Self::default();
        if !past.is_failure() {
            return found;
        }
        found.add_named_events(past);
        for operation in list_operations(past) {
            found.add_operation(past, operation);
        }
        if let Some(violated) = &past.scene.violated {
            let nodes = violated.nodes.iter().filter_map(|node| u16::try_from(*node).ok());
            let lanes = nodes.filter_map(|node| past.scene.timeline.lane(Endpoint::Node(NodeId(node))));
            found.nodes = lanes.collect();
            found.entries = violated.entries.iter().copied().collect();
            for entry in violated.entries.iter().take(FOLLOWED_MAX) {
                found.add_entry(past, *entry);
            }
            let place = phrases::at(past.event(past.focus));
            found.add(past, past.deciding_step(), &format!("the check fails at {place}"));
        }
        found
    }

    /// Returns the witnessing steps, in order.
    pub(crate) fn list(&self, past: Past<'_>) -> Vec<Witness> {
        let witnesses = self.steps.iter().map(|(root, about)| Witness {
            seq: past.event(*root).seq,
            about: about.clone(),
        });
        witnesses.collect()
    }

    /// Adds the step of an event. If it is a witness already, it keeps its description.
    fn add(&mut self, past: Past<'_>, row: Row, about: &str) {
        let root = past.scene.steps.root(row);
        if root <= past.focus {
            self.steps.entry(root).or_insert_with(|| phrases::plain(about));
        }
    }

    fn add_named_events(&mut self, past: Past<'_>) {
        let events = &past.scene.timeline.events;
        let violation = events.iter().rfind(|event| event.kind == "violation");
        let named = violation.and_then(|event| event.fields.value("witnesses"));
        let named: Vec<Witness> = serde_json::from_value(named.unwrap_or_default()).unwrap_or_default();
        for witness in named.iter().take(WITNESSES_MAX) {
            if let Ok(row) = past.scene.row_of(witness.seq) {
                self.add(past, row, &witness.about);
            }
        }
    }

    /// Adds the step in which a node answered an operation. Without an answer, its invocation is the witness.
    fn add_operation(&mut self, past: Past<'_>, operation: &TracedOperation) {
        let timeline = past.scene.timeline;
        let client = past.name(operation.lane);
        let asked = &operation.asked;
        let end = operation.returned.filter(|row| *row <= past.focus);
        let Some(end) = end.filter(|_| operation.outcome == OperationStatus::Answered) else {
            return self.add(
                past,
                operation.call,
                &format!("{client} asks for {asked}, and has no result"),
            );
        };
        self.calls.push(operation.call);
        let response = (operation.call..end).rfind(|row| {
            past.event(*row).kind == "response" && timeline.lane_of(past.event(*row)) == Some(operation.lane)
        });
        let sent = response.and_then(|row| timeline.cause(row));
        let Some((sent, server)) = sent.zip(sent.and_then(|row| past.node_of(row))) else {
            return self.add(past, end, &format!("{client}'s {asked} returns {}", operation.answer));
        };
        let about = format!("{} answers {client}'s {asked}: {}", past.name(server), operation.answer);
        self.add(past, sent, &about);
        let mut requests = past.until(sent).latest(server, &["request"]);
        let request = requests.find(|row| past.peer_of(*row) == Some(operation.lane) && !past.is_resent(*row));
        // In between, the node may go on with the request after a delay, or on the reply of a service.
        let timers = past
            .until(sent)
            .latest(server, &["timer"])
            .take_while(|row| Some(*row) > request.or(Some(sent)));
        let sequels = timers.filter(|root| past.scene.steps.members(*root).any(|row| past.event(row).is_own()));
        self.requests
            .extend(request.into_iter().chain(sequels.take(SEQUELS_MAX)));
    }

    /// Adds the steps in which the named nodes appended or removed an entry, and the one that first committed it.
    fn add_entry(&mut self, past: Past<'_>, entry: u64) {
        let mut deeds: Vec<(Row, &str)> = Vec::new();
        let mut committed = None;
        for row in 0..=past.focus {
            let event = past.event(row);
            let is_named = past.node_of(row).is_some_and(|node| self.nodes.contains(&node));
            // Each of these events has two fields between which its entries lie.
            let (low, high, deed) = match &*event.kind {
                "commit" if committed.is_none() => ("was", "index", "is the first to commit"),
                "append" if is_named => ("was", "last", "appends"),
                "truncate" if is_named => ("last", "was", "removes"),
                _ => continue,
            };
            let bounds = event.fields.number(low).zip(event.fields.number(high));
            if !bounds.is_some_and(|(low, high)| low < entry && entry <= high) {
                continue;
            }
            if event.kind == "commit" {
                committed = Some((row, deed));
            } else {
                deeds.push((row, deed));
            }
        }
        for (row, deed) in committed.into_iter().chain(deeds.into_iter().rev()).take(WITNESSES_MAX) {
            self.add(
                past,
                row,
                &format!("{} {deed} entry {entry}", phrases::at(past.event(row))),
            );
        }
    }
}

/// Returns the operations that the failure is about, the impossible one first.
pub(crate) fn list_operations(past: Past<'_>) -> Vec<&TracedOperation> {
    let scene = past.scene;
    let all = scene.operations.list.iter();
    if super::is_liveness(&scene.timeline.footer.verdict) {
        // A client that is refused each time may be between two operations when the run ends.
        let waiting = all.clone().filter(|one| one.outcome == OperationStatus::Open);
        let is_unserved = scene.timeline.footer.verdict.ends_with("not-served") && waiting.clone().next().is_none();
        let last = scene.operations.list.last().filter(|_| is_unserved);
        return waiting.chain(last).take(FOLLOWED_MAX).collect();
    }
    let named = scene.violated.as_ref().map_or(&[][..], |violated| &violated.operations);
    let involved = all.filter(|one| one.part != RefusalRole::None || named.contains(&past.event(one.call).seq));
    let mut involved: Vec<&TracedOperation> = involved.rev().collect();
    sort::by_any_key(&mut involved, |one| one.part != RefusalRole::Stuck);
    // The write whose stale value was read contradicts nothing, unless it overlaps those that do.
    let core = involved.iter().filter(|one| one.part != RefusalRole::Context);
    if let Some(begin) = core.map(|one| one.call).min().filter(|_| involved.len() > 2) {
        involved.retain(|one| one.outcome != OperationStatus::Answered || one.returned >= Some(begin));
    }
    involved.truncate(WITNESSES_MAX);
    involved
}
