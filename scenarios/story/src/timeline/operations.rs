//! Client operations, their responses, and their linearization points.
//!
//! Pairs invocations with returns and annotates them with the verdict in the trace: a linearization, or the operation
//! that cannot be placed. Nothing is checked again here, so the result matches the run's verdict for every model.

use super::Row;
use crate::chronicle::{Chronicle, Event};
use crate::lookup::LookupMap;
use crate::values::operations::{answered, asked};
use checker::history::{self, Op, Output};
use checker::internal::sort;
use serde_json::Value;
use simulator::TraceEvent;
use simulator::internal::trace::events::{HistoryChecked, HistoryVerdict};
use squall_base::text::plural;

/// The status of an operation at the end of the trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OperationStatus {
    /// The client received a response.
    Answered,
    /// The client gave up. The operation may have taken effect at any time after its invocation.
    Unknown,
    /// The operation was still in flight.
    Open,
}

/// An operation's role in a *refusal*: the checker's account of why a history has no linearization.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum RefusalRole {
    /// The operation is not involved.
    #[default]
    None,
    /// The first operation that cannot be linearized.
    Stuck,
    /// One of the operations that contradict each other.
    Core,
    /// An operation that is needed to understand the contradiction.
    Context,
}

/// One operation of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TracedOperation {
    /// The client's lane, which is its index among the trace's nodes and clients.
    pub lane: usize,
    /// The client's process ID, as Jepsen counts them. It changes after an unknown outcome.
    pub process: u32,
    /// The invocation event.
    pub call: Row,
    /// The return event, or the event at which the client gave up.
    pub returned: Option<Row>,
    /// A description of the request.
    pub asked: String,
    /// A description of the response.
    pub answer: String,
    /// Whether the operation was answered, abandoned or still in flight.
    pub outcome: OperationStatus,
    /// The linearization point: a 1-based position within the key, and a true time in nanoseconds.
    pub point: Option<(u32, u64)>,
    /// The operation's role in a refusal.
    pub part: RefusalRole,
}

/// All operations of a trace, and the verdict on them.
#[derive(Clone, Debug, Default)]
pub struct Operations {
    /// The operations, in invocation order.
    pub list: Vec<TracedOperation>,
    /// A summary of the run's verdict, or empty if the run did not check the history.
    pub verdict: String,
    /// Why there is no linearization: a short summary, and a full account with the operations.
    pub refusal: Option<(String, String)>,
}

/// Returns all operations, with what the run's check of its history said of them.
pub fn list_operations(chronicle: &Chronicle) -> Operations {
    let mut found = Operations {
        list: pair_calls_with_returns(chronicle),
        ..Operations::default()
    };
    add_verdict(chronicle, &mut found);
    found
}

/// A client returns a refusal only if it takes it as final, and the operation is then no part of the history.
pub(crate) fn is_refusal(reply: &Value) -> bool {
    reply == "refused" || reply.get("not-leader").is_some()
}

/// Returns the operations of clients (`invoke`, `return`) and of the operator (`order`, `ordered`), in the order in
/// which the run's history has them.
fn pair_calls_with_returns(chronicle: &Chronicle) -> Vec<TracedOperation> {
    let mut list: Vec<TracedOperation> = Vec::new();
    // For each client's lane, the index of its operation in flight.
    let mut open: LookupMap<usize, usize> = LookupMap::default();
    for (row, event) in chronicle.events.iter().enumerate() {
        let Some(lane) = chronicle.lane_of(event) else { continue };
        match &*event.kind {
            "invoke" | "order" => {
                // A client has one operation at a time, so a new call means that it has given up on the last.
                if let Some(given_up) = open.insert(lane, list.len()) {
                    list[given_up].returned = Some(row);
                    list[given_up].outcome = OperationStatus::Unknown;
                }
                let process = event
                    .fields
                    .number("process")
                    .and_then(|process| u32::try_from(process).ok());
                list.push(TracedOperation {
                    lane,
                    process: process.unwrap_or(u32::MAX),
                    call: row,
                    returned: None,
                    asked: event.fields.get("operation").as_ref().map_or_else(String::new, asked),
                    answer: String::new(),
                    outcome: OperationStatus::Open,
                    point: None,
                    part: RefusalRole::None,
                });
            }
            "return" | "ordered" => {
                let Some(operation) = open.remove(&lane).map(|index| &mut list[index]) else {
                    continue;
                };
                let reply = &event.fields.get("reply").unwrap_or_default();
                operation.returned = Some(row);
                operation.answer = answered(reply);
                operation.outcome = match reply {
                    Value::String(unknown) if unknown == "unknown" => OperationStatus::Unknown,
                    Value::Null => OperationStatus::Unknown,
                    _ => OperationStatus::Answered,
                };
            }
            _ => {}
        }
    }
    sort::by_any_key(&mut list, |operation| {
        (chronicle.events[operation.call].t, operation.process, operation.call)
    });
    list
}

/// Converts an invocation to the checker's form.
pub(crate) fn read_op<'a>(event: &'a TraceEvent, key: &'a str) -> Option<Op<history::Value<'a>>> {
    let operation = event.fields.get("operation")?;
    Some(match operation["op"].as_str()? {
        "read" => Op::read(key),
        "write" => Op::write(key, operation["value"].as_str()?),
        "cas" => Op::cas(key, operation["from"].as_str()?, operation["to"].as_str()?),
        "append" => Op::append(key, operation["value"].as_str()?),
        _ => return None,
    })
}

/// Returns the name of the key that an invocation is for, such as `k3`.
pub(crate) fn read_key(event: &TraceEvent) -> Option<String> {
    event
        .fields
        .get("operation")?
        .get("key")?
        .as_u64()
        .map(|key| format!("k{key}"))
}

/// Returns whether the output has the right type for the operation, since traces are untrusted.
pub(crate) fn fits(op: &Op<history::Value<'_>>, output: &Output<history::Value<'_>>) -> bool {
    let info = op.info();
    match output {
        Output::Value(_) => info.answers_value,
        Output::Ok => info.answers_ok,
        Output::Done(_) => info.answers_done,
    }
}

/// Annotates the operations with the run's verdict.
fn add_verdict(chronicle: &Chronicle, found: &mut Operations) {
    let Some(judged) = chronicle.events.iter().rev().find_map(Event::read::<HistoryChecked>) else {
        return;
    };
    // The verdict names each operation by the sequence number of its call.
    let calls = found.list.iter().enumerate();
    let places: LookupMap<u64, usize> = calls
        .map(|(index, operation)| (chronicle.events[operation.call].seq, index))
        .collect();
    // There is one linearization for each object.
    for order in &judged.orders {
        let indices = order.iter().filter_map(|call| places.get(call).copied());
        add_points(chronicle, &mut found.list, indices);
    }
    // An operation may be in several of these lists. The most important comes last, and overwrites the others.
    let parts = [
        (RefusalRole::Context, &judged.context[..]),
        (RefusalRole::Core, &judged.core[..]),
        (RefusalRole::Stuck, judged.stuck.as_slice()),
    ];
    for (part, calls) in parts {
        for &index in calls.iter().filter_map(|call| places.get(call)) {
            found.list[index].part = part;
        }
    }
    let verdict = match judged.verdict {
        HistoryVerdict::Linearizable => "linearizable",
        HistoryVerdict::NotLinearizable => "not linearizable",
        HistoryVerdict::Undecided => "not decided within the budget",
    };
    found.verdict = format!(
        "{} operation{} on {} object{}, by the model {}: {verdict}",
        judged.operations,
        plural(judged.operations),
        judged.objects,
        plural(judged.objects),
        judged.model
    );
    if judged.verdict == HistoryVerdict::NotLinearizable {
        found.refusal = Some((judged.sentence, judged.details));
    }
}

/// Numbers the operations of a linearization and gives each the earliest possible time.
fn add_points(chronicle: &Chronicle, list: &mut [TracedOperation], order: impl Iterator<Item = usize>) {
    let mut latest = 0;
    for (number, index) in (1..).zip(order) {
        latest = latest.max(chronicle.events[list[index].call].t);
        list[index].point = Some((number, latest));
    }
}
