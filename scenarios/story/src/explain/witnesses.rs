//! Finds the witnesses of a failure: the steps that contradict each other, from which a story is traced back.
//!
//! They all come from data in the trace, never from the words of a message. A property may name events. A check of the
//! history names operations, a property of a log names entries, and a stall leaves operations unanswered.
//!
//! The contradicting steps depend on the failure:
//!
//! - For a wrong answer, those that answered the conflicting operations, and the refusal of a write whose value was
//!   read.
//! - For a property of a replicated log, where the entries at fault were appended, first committed and removed.
//! - For `DecidedAgrees`, both decisions.
//! - For a property of the user, the failing step and the events that it names.
//! - For a cluster that does not recover, the operations that still wait.

use super::past::Past;
use super::phrases;
use crate::chronicle::Chronicle;
use crate::lookup::LookupSet;
use crate::timeline::Row;
use crate::timeline::operations::{OperationStatus, RefusalRole, TracedOperation, is_refusal};
use crate::values::has_text;
use checker::internal::sort;
use serde::{Deserialize, Serialize};
use serde_json::Value;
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
}

impl Witnesses {
    /// Finds the witnesses of the explained step. There are none unless it is the failure.
    pub(crate) fn find(past: Past<'_>) -> Self {
        let mut found = Self::default();
        if !past.is_failure() {
            return found;
        }
        for witness in read_named(past.scene.timeline) {
            if let Ok(row) = past.scene.row_of(witness.seq) {
                found.add(past, row, &witness.about);
            }
        }
        for operation in list_operations(past) {
            found.add_operation(past, operation);
        }
        if let Some(violated) = &past.scene.violated {
            let nodes = violated.nodes.iter().filter_map(|node| u16::try_from(*node).ok());
            let lanes = nodes.filter_map(|node| past.scene.timeline.lane(Endpoint::Node(NodeId(node))));
            found.nodes = lanes.collect();
            for entry in violated.entries.iter().take(FOLLOWED_MAX) {
                found.add_entry(past, *entry);
            }
            // The violation stands at the node that is blamed, if there is one. It need not be that of the step.
            let mut blamed = past.scene.steps.of_kind(past.scene.steps.root(past.focus), "violation");
            let blamed = blamed.find(|row| past.node_of(*row).is_some());
            let place = phrases::at(past.event(blamed.unwrap_or(past.focus)));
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

    /// Adds the step in which a node answered an operation. Without an answer, its invocation is the witness.
    fn add_operation(&mut self, past: Past<'_>, operation: &TracedOperation) {
        let timeline = past.scene.timeline;
        let client = past.name(operation.lane);
        let asked = &operation.asked;
        let Some(end) = operation
            .returned
            .filter(|_| operation.outcome == OperationStatus::Answered)
        else {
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
            let row = if end <= past.focus { end } else { operation.call };
            return self.add(past, row, &format!("{client}'s {asked} returns {}", operation.answer));
        };
        // The story ends at the failure, so it can only point to a later answer.
        if past.scene.steps.root(sent) > past.focus {
            let seq = past.event(past.scene.steps.root(sent)).seq;
            let answer = format!(
                "{} answers after the failure, in #{seq}: {}",
                past.name(server),
                operation.answer
            );
            return self.add(past, operation.call, &format!("{client} asks for {asked}; {answer}"));
        }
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
                // A step that removes an entry and appends another is described by the removal.
                "append" if deeds.last().is_some_and(|(last, _)| *last > past.scene.steps.root(row)) => continue,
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
    let refused = involved.iter().find_map(|reader| find_refused_write(past, reader));
    involved.extend(refused.filter(|write| !involved.contains(write)));
    involved
}

/// Finds a refused write whose value `reader` saw, although no other operation wrote it. A refused operation is no part
/// of the history, so the check cannot name it.
fn find_refused_write<'s>(past: Past<'s>, reader: &TracedOperation) -> Option<&'s TracedOperation> {
    let end = reader.returned?;
    let asked = past.event(reader.call).fields.value("operation")?;
    let reply = past.event(end).fields.value("reply")?;
    // A compare-and-set that succeeds has seen the value that it expected.
    let has_swapped = reply["swapped"]["swapped"] == true;
    let seen = if has_swapped { &asked["from"] } else { &reply };
    let mut refused = Vec::new();
    let mut accepted = LookupSet::default();
    for write in past.scene.operations.list.iter().filter(|one| one.call < end) {
        let operation = past.event(write.call).fields.value("operation").unwrap_or_default();
        if let Some(value) = read_written(&operation).filter(|_| operation["key"] == asked["key"]) {
            let outcome = write.returned.and_then(|row| past.event(row).fields.value("reply"));
            if outcome.is_some_and(|outcome| is_refusal(&outcome)) {
                refused.push((value, write));
            } else {
                accepted.insert(value);
            }
        }
    }
    let (_, write) = refused
        .iter()
        .rfind(|(value, _)| !accepted.contains(value) && has_text(seen, value))?;
    Some(write)
}

/// Returns the value that an operation writes. A long one is abbreviated in messages, so this returns only its
/// beginning, without padding.
pub(crate) fn read_written(operation: &Value) -> Option<String> {
    const FIELDS: [&str; 5] = ["value", "to", "message", "element", "msg"];
    let written = FIELDS.iter().find_map(|field| operation.get(field))?;
    let text = written.as_str().map_or_else(|| written.to_string(), str::to_owned);
    let head: String = text.chars().take(24).collect();
    Some(head.trim_end_matches('-').to_owned()).filter(|head| !head.is_empty())
}

/// Returns the events that the violated property itself names.
fn read_named(timeline: &Chronicle) -> Vec<Witness> {
    let violation = timeline.events.iter().rfind(|event| event.kind == "violation");
    let named = violation.and_then(|event| event.fields.value("witnesses"));
    let named: Vec<Witness> = serde_json::from_value(named.unwrap_or_default()).unwrap_or_default();
    named.into_iter().take(WITNESSES_MAX).collect()
}
