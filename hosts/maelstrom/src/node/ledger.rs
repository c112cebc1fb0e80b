//! What the nodes did with the clients' requests, as seen at the nodes.
//!
//! A client that times out cannot tell a node that never answered from a fault that delayed its request, lost the reply
//! or killed the node. Only the first counts against availability.

use crate::text::quote;
use simulator::{Duration, LocalTime, NodeId};
use squall_base::text::{grouped, span};
use std::collections::BTreeMap;

/// The number of a client, and the `msg_id` of its request.
pub(crate) type RequestId = (u32, u64);

/// A node that answers nothing for so many timeouts is taken to be silent, and not just slow.
const SILENT_TIMEOUTS: u64 = 10;

#[derive(Debug, Default)]
pub(crate) struct Ledger {
    /// How long a client waits.
    timeout: Duration,
    /// Filled only if the scenario demands availability.
    requests: BTreeMap<RequestId, Request>,
    /// For each type of reply: what Maelstrom objects to in the first, or `None` once it would have accepted one.
    objections: BTreeMap<&'static str, Option<String>>,
    /// The messages between nodes, by their type.
    messages: BTreeMap<&'static str, u64>,
    /// Sentences on the last error that a client got, and on the first exception that a node logged.
    last_error: Option<String>,
    first_exception: Option<String>,
    has_remarked: bool,
    /// For each node, when the first and the last request since its last reply arrived.
    silences: BTreeMap<NodeId, (LocalTime, LocalTime)>,
}

#[derive(Debug)]
struct Request {
    node: NodeId,
    arrived: LocalTime,
    /// The first answer, if it came in time.
    answer: Option<Answer>,
}

#[derive(Debug)]
pub(crate) enum Answer {
    Result,
    /// The body of an error.
    Error(String),
    /// What Maelstrom objects to.
    Rejected(String),
}

impl Ledger {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            ..Self::default()
        }
    }

    pub(crate) fn extend_silence(&mut self, node: NodeId, now: LocalTime) {
        self.silences.entry(node).or_insert((now, now)).1 = now;
    }

    pub(crate) fn end_silence(&mut self, node: NodeId) {
        self.silences.remove(&node);
    }

    pub(crate) fn note_request(&mut self, id: RequestId, node: NodeId, arrived: LocalTime) {
        self.requests.insert(
            id,
            Request {
                node,
                arrived,
                answer: None,
            },
        );
    }

    /// Records the first answer to a request, unless its client has given up by now.
    pub(crate) fn note_answer(&mut self, id: RequestId, now: LocalTime, answer: Answer) {
        if let Some(request) = self.requests.get_mut(&id)
            && now.0 < request.arrived.0 + self.timeout.0
        {
            request.answer.get_or_insert(answer);
        }
    }

    /// Forgets the requests that a node had not answered when it went down.
    pub(crate) fn note_boot(&mut self, node: NodeId) {
        self.end_silence(node);
        self.requests
            .retain(|_, request| request.node != node || request.answer.is_some());
    }

    /// Keeps the first objection to a type of reply, until one reply of that type draws none.
    pub(crate) fn note_reply(&mut self, kind: &'static str, objection: Option<&String>) {
        let first = self.objections.entry(kind).or_insert_with(|| objection.cloned());
        if objection.is_none() {
            *first = None;
        }
    }

    pub(crate) fn count_message(&mut self, kind: &'static str) {
        *self.messages.entry(kind).or_default() += 1;
    }

    pub(crate) fn note_error(&mut self, node: NodeId, body: &str) {
        self.last_error = Some(format!(
            "The last error that a client got, from {node}: {}\n",
            quote(body)
        ));
    }

    pub(crate) fn note_exception(&mut self, node: NodeId, exception: &str) {
        self.first_exception
            .get_or_insert_with(|| format!("The first exception that was logged, by {node}: {exception}\n"));
    }

    /// Returns hints for the details of a failure. Every node is asked for them, and only the first gets any.
    /// `is_unserved` says that the run has failed because a client got no result after the faults.
    pub(crate) fn take_remarks(&mut self, is_unserved: bool) -> String {
        if std::mem::replace(&mut self.has_remarked, true) {
            return String::new();
        }
        let remarks = self.first_exception.take().unwrap_or_default() + &self.last_error.take().unwrap_or_default();
        if is_unserved {
            for (node, (first, last)) in &self.silences {
                let silence = last.0.saturating_sub(first.0);
                if silence / SILENT_TIMEOUTS >= self.timeout.0 {
                    return format!(
                        "{node} has answered no request for {}.\n{remarks}",
                        span(silence.into())
                    );
                }
            }
        }
        if is_unserved && remarks.is_empty() {
            let timeout = span(self.timeout.0.into());
            return format!(
                "A client gives each request up after {timeout}. If yours take longer, raise `workload.timeout`.\n"
            );
        }
        remarks
    }

    /// Returns a line with the number of messages of each type, or nothing if the nodes sent each other none.
    pub(crate) fn describe_messages(&self) -> String {
        if self.messages.is_empty() {
            return String::new();
        }
        let counts: Vec<String> = self
            .messages
            .iter()
            .map(|(kind, count)| format!("{} {kind}", grouped(*count)))
            .collect();
        format!("Messages between nodes: {}.\n", counts.join(", "))
    }

    /// Says how the program has failed a request, if it has. `has_result` is whether the client got a result.
    pub(crate) fn find_blame(&self, id: RequestId, has_result: bool) -> Option<String> {
        // A request is missing here if it never arrived, or if its node went down before answering.
        let Request { node, answer, .. } = self.requests.get(&id)?;
        match answer {
            Some(Answer::Rejected(objection)) => {
                Some(format!("the reply of {node} {objection}, which Maelstrom rejects"))
            }
            _ if has_result => None,
            // The node answered in time, so the reply was lost or delayed on its way.
            Some(Answer::Result) => None,
            Some(Answer::Error(body)) => Some(format!("{node} answered {}", quote(body))),
            None => Some(format!("{node} did not answer within {}", span(self.timeout.0.into()))),
        }
    }

    /// Describes a type of reply of which Maelstrom would have accepted none.
    pub(crate) fn find_always_rejected(&self) -> Option<String> {
        let (kind, objection) = self
            .objections
            .iter()
            .find_map(|(kind, first)| Some((kind, first.as_ref()?)))?;
        Some(format!(
            "Maelstrom would reject every `{kind}`: the first {objection}. `--set system.strict=false` allows that"
        ))
    }
}
