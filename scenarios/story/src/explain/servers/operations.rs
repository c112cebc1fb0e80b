//! Tells the operations of the clients of real servers, with the write that a stale read has missed.

use super::clues::split_words;
use super::{FAULT, FEW, Fact, OPERATION, Teller, WITNESS, deed};
use crate::explain::past::Past;
use crate::explain::witnesses::read_written;
use crate::explain::{is_liveness, phrases};
use crate::timeline::operations::{OperationStatus, TracedOperation, is_refusal};
use crate::timeline::{Row, seconds};
use crate::values::has_text;
use checker::internal::sort;
use serde_json::Value;
use squall_base::text::counted;

/// The rank of a bystander, and the most that are told.
const BYSTANDER: u32 = FAULT - 2;
const BYSTANDERS_MAX: usize = 3;

/// An operation that has touched keys of the failure's operations meanwhile. The contradiction does not need it, but
/// the bug may.
pub(super) struct Bystander<'s> {
    pub operation: &'s TracedOperation,
    pub keys: Vec<String>,
}

/// Returns the bystanders of the `involved` operations, those that write first.
pub(super) fn list_bystanders<'s>(past: Past<'s>, involved: &[&TracedOperation]) -> Vec<Bystander<'s>> {
    let end_of = |operation: &TracedOperation| operation.returned.unwrap_or(past.focus);
    let begin = involved.iter().map(|it| it.call).min().unwrap_or(Row::MAX);
    let end = involved.iter().map(|it| end_of(it)).max().unwrap_or(0);
    let accesses = involved.iter().flat_map(|it| list_accesses(past, it));
    let at_fault: Vec<String> = accesses.map(|(key, _)| key).collect();
    let mut found = Vec::new();
    for operation in &past.scene.operations.list {
        if operation.call >= end || end_of(operation) <= begin || involved.contains(&operation) {
            continue;
        }
        let mut shared = list_accesses(past, operation);
        shared.retain(|(key, _)| at_fault.contains(key));
        if !shared.is_empty() {
            let only_reads = shared.iter().all(|(_, is_read)| *is_read);
            let keys = shared.into_iter().map(|(key, _)| key).collect();
            found.push((only_reads, Bystander { operation, keys }));
        }
    }
    sort::by_any_key(&mut found, |(only_reads, it)| (*only_reads, it.operation.call));
    found.into_iter().map(|(_, it)| it).take(BYSTANDERS_MAX).collect()
}

/// Returns the keys of an operation or of the steps of a transaction, each with whether it is only read.
fn list_accesses(past: Past<'_>, operation: &TracedOperation) -> Vec<(String, bool)> {
    let request = read_request(past, operation);
    let mut accesses = vec![(&request["key"], request["op"] == "read")];
    if let Some(steps) = request["value"].as_array().filter(|_| request["op"] == "txn") {
        accesses.extend(steps.iter().map(|step| (&step[1], step[0] == "r")));
    }
    accesses.retain(|(key, _)| !key.is_null());
    let to_text = |key: &Value| key.as_str().map_or_else(|| key.to_string(), str::to_owned);
    accesses
        .into_iter()
        .map(|(key, is_read)| (to_text(key), is_read))
        .collect()
}

/// Adds all operations. Those that are `involved` in the failure are always told.
pub(super) fn add(teller: &mut Teller<'_>, involved: &[&TracedOperation], bystanders: &[Bystander<'_>]) {
    let past = teller.past;
    let mut named = involved.to_vec();
    let stale = find_stale_read(past, involved);
    if let Some((read, write)) = stale {
        teller.facts.extend(describe_stale_answer(past, read, write));
        named.extend(Some(write).filter(|write| !involved.contains(write)));
    }
    let healed = past.scene.find_end_of_faults(past.focus);
    let mut others = Vec::new();
    for operation in past.scene.operations.list.iter().filter(|it| it.call <= past.focus) {
        if named.contains(&operation) {
            teller.facts.push(Fact {
                rank: WITNESS,
                // The lead of a stale read is its answer.
                is_lead: stale.is_none_or(|(read, _)| read != operation),
                ..deed(operation.call, describe(past, operation))
            });
            point_to_losses(teller, operation);
        } else if bystanders.iter().any(|it| it.operation == operation) {
            teller.facts.push(Fact {
                rank: BYSTANDER,
                ..deed(operation.call, describe(past, operation))
            });
        } else if healed.is_none_or(|healed| operation.call < healed) {
            others.push(deed(operation.call, describe(past, operation)));
        }
    }
    let first = if others.len() <= FEW { FAULT } else { OPERATION };
    teller.add_by_distance(first, 4, others);
    if let Some(healed) = healed.filter(|_| is_liveness(&past.scene.timeline.footer.verdict)) {
        let since = past.scene.operations.list.iter().filter(|it| it.call > healed);
        let answered = since.clone().filter(|it| find_end(it).is_some()).count();
        let begun = counted(since.count() as u64, "operation");
        let lead = format!("the faults end. Of {begun} since, {answered} got an answer");
        teller.leads.insert(healed, lead);
    }
}

/// Returns the events at which the operations of the failure were answered and have begun, the impossible one first.
pub(super) fn list_moments(past: Past<'_>, involved: &[&TracedOperation]) -> Vec<Row> {
    let both = involved.iter().map(|it| [find_answer(past, it), Some(it.call)]);
    both.flatten().flatten().collect()
}

/// Returns the event in which an operation has got its result.
fn find_end(operation: &TracedOperation) -> Option<Row> {
    let is_answered = operation.outcome == OperationStatus::Answered;
    operation.returned.filter(|_| is_answered)
}

pub(super) fn describe(past: Past<'_>, operation: &TracedOperation) -> String {
    let asked = phrases::plain(&operation.asked);
    let Some(end) = find_end(operation) else {
        return format!("asks for {asked}, and gets no result");
    };
    let server = find_answer(past, operation).and_then(|row| past.node_of(row));
    let server = server.map_or_else(String::new, |node| format!(" from {}", past.name(node)));
    let took = phrases::span(past.event(end).t - past.event(operation.call).t);
    let answer = phrases::plain(&operation.answer);
    format!("asks for {asked}, and {took} later gets{server}: {answer}")
}

/// Returns the send of the last data that the client has received during an operation, from the server that it asked.
fn find_answer(past: Past<'_>, operation: &TracedOperation) -> Option<Row> {
    let timeline = past.scene.timeline;
    let is_data = |row: &Row| {
        let event = past.event(*row);
        matches!(&*event.kind, "send" | "response")
            && timeline.lane_of(event) == Some(operation.lane)
            && event.fields.text("type").is_some_and(|kind| kind == "data")
    };
    let packets = Vec::from_iter((operation.call..operation.returned?).filter(is_data));
    let find_server = |row: Row| {
        let event = past.event(row);
        event.fields.text(if event.kind == "send" { "to" } else { "from" })
    };
    // Afterwards a client may call another server, as to release a lock. Keys and values are the words with digits.
    let words = split_words(&operation.asked).chain(split_words(&operation.answer));
    let words = Vec::from_iter(words.filter(|word| word.contains(|it: char| it.is_ascii_digit())));
    let names_operation = |row: &&Row| {
        let message = past.event(**row).fields.value("message").unwrap_or_default();
        split_words(message["text"].as_str().unwrap_or_default()).any(|word| words.contains(&word))
    };
    let asked = packets.iter().rfind(names_operation).and_then(|row| find_server(*row));
    let mut responses = packets.into_iter().filter(|row| past.event(*row).kind == "response");
    timeline.cause(responses.rfind(|row| asked.is_none() || find_server(*row) == asked)?)
}

fn read_request(past: Past<'_>, operation: &TracedOperation) -> Value {
    past.event(operation.call).fields.value("operation").unwrap_or_default()
}

fn read_reply(past: Past<'_>, operation: &TracedOperation) -> Option<Value> {
    past.event(find_end(operation)?).fields.value("reply")
}

/// Finds a read of the failure whose result lacks a write that was known to have happened before the read began.
fn find_stale_read<'s>(
    past: Past<'s>,
    involved: &[&'s TracedOperation],
) -> Option<(&'s TracedOperation, &'s TracedOperation)> {
    let read = *involved.iter().find(|it| read_request(past, it)["op"] == "read")?;
    let key = read_request(past, read)["key"].take();
    let result = read_reply(past, read)?;
    let mut writes = Vec::new();
    for operation in past
        .scene
        .operations
        .list
        .iter()
        .filter(|it| Some(it.call) < read.returned)
    {
        let request = read_request(past, operation);
        let has_failed =
            read_reply(past, operation).is_some_and(|it| is_refusal(&it) || it["swapped"]["swapped"] == false);
        if let Some(value) = read_written(&request).filter(|_| request["key"] == key && !has_failed) {
            writes.push((operation, value));
        }
    }
    // A write is known from its own result, or from an earlier read that has seen it.
    let is_known = |write: &TracedOperation, value: &str| {
        let mut earlier = involved
            .iter()
            .filter(|it| find_end(it).is_some_and(|end| end < read.call));
        earlier.any(|it| {
            let is_read = read_request(past, it)["op"] == "read" && Some(write.call) < it.returned;
            *it == write || is_read && read_reply(past, it).is_some_and(|reply| has_text(&reply, value))
        })
    };
    let mut missed = writes.iter().filter(|(_, value)| !has_text(&result, value));
    let (write, _) = missed.rfind(|(write, value)| is_known(write, value))?;
    // A register may have been overwritten since, and then the read is wrong for another reason.
    let mut later = writes
        .iter()
        .filter(|(other, _)| other.call > write.call && other.call < read.call);
    let is_overwritten =
        !result.is_array() && later.any(|(other, value)| has_text(&result, value) && involved.contains(other));
    (!is_overwritten).then_some((read, write))
}

/// Tells the moment at which a server has answered a stale read.
fn describe_stale_answer(past: Past<'_>, read: &TracedOperation, write: &TracedOperation) -> Option<Fact> {
    let row = find_answer(past, read).or(read.returned)?;
    let known = match find_end(write).filter(|end| *end < read.call) {
        Some(end) => format!("was confirmed at {}", seconds(past.event(end).t)),
        None => "an earlier read has seen".to_owned(),
    };
    let words = format!(
        "answers `{}` from {}, and misses `{}` from {} (#{}), which {known}",
        phrases::plain(&read.asked),
        past.name(read.lane),
        phrases::plain(&write.asked),
        past.name(write.lane),
        past.event(past.scene.steps.root(write.call)).seq,
    );
    Some(Fact {
        rank: WITNESS,
        is_lead: true,
        ..deed(row, words)
    })
}

/// Points to each crash or failed sync that has lost or torn what was written during an operation.
fn point_to_losses(teller: &mut Teller<'_>, operation: &TracedOperation) {
    let past = teller.past;
    // What a server writes during a read belongs to other operations.
    let Some(end) = find_end(operation).filter(|_| read_request(past, operation)["op"] != "read") else {
        return;
    };
    let during = past.event(operation.call).seq..past.event(end).seq;
    for row in operation.call..=past.focus {
        let lost = past.event(row);
        if matches!(&*lost.kind, "lost" | "torn")
            && lost.fields.number("write").is_some_and(|it| during.contains(&it))
            && let Some(node) = past.node_of(row)
        {
            let file = phrases::name_file(&lost.restore()).unwrap_or_else(|| "its disk".to_owned());
            let is_of_sync = past
                .scene
                .timeline
                .cause(row)
                .is_some_and(|it| past.event(it).kind == "sync-fails");
            let fault = if is_of_sync { "a failed sync" } else { "the crash" };
            let lead = format!(
                "{fault} of {} at {} loses what it wrote to {file} during `{}` from {}, which was answered at {}",
                past.name(node),
                seconds(lost.t),
                phrases::plain(&operation.asked),
                past.name(operation.lane),
                seconds(past.event(end).t)
            );
            teller.leads.entry(past.scene.steps.root(row)).or_insert(lead);
        }
    }
}
