//! Says when a wrong history shows the effect of an operation that was answered with a definite error.
//!
//! Such an error promises that the operation has had no effect, so the checks leave it out. A client that answers a
//! timeout with one makes a correct server look wrong. Only the text of a failure changes here, never its signature.

use super::{Service, Workload, history, judge, list_items, to_body, to_response};
use serde_json::Value;
use simulator::trace::format_value;
use squall_base::plain;
use squall_run::operation::{Operation, Reply};
use squall_run::system::own_workload::{OperationRecord, OwnWorkload};
use squall_run::verdict::{Failure, FailureKind};
use std::collections::BTreeSet;

/// A key and a value in it, as JSON. A set has the key `null`.
pub(super) type Item = (String, String);

/// Adds to the failure of a history which refused operation has taken effect, if one has. `records` are all operations.
pub(super) fn explain(
    workload: &Workload,
    records: &[OperationRecord],
    find_code: &dyn Fn(&OperationRecord) -> Option<u64>,
    failure: &mut Failure,
) {
    // The failure of an effect says so itself.
    if failure.kind != FailureKind::Safety || workload.settings.service == Service::Effects {
        return;
    }
    let service = workload.settings.service;
    // A read of a set may hold many unexpected elements, and the failure is about one.
    let mut element = None;
    if service.is_set() && failure.rule() == "unexpected" {
        let judged: Vec<&OperationRecord> = records.iter().filter(|record| !record.is_refused()).collect();
        element = judge::find_unexpected_element(&history::record(&workload.settings, &judged));
    }
    let found = if service.is_counter() {
        find_counted(workload, records)
    } else {
        find_seen(service, records, failure, element.as_ref())
    };
    let Some(refused) = found else { return };
    let request = to_body(&refused.operation).unwrap_or_default();
    let error = find_code(refused).map_or_else(|| "a definite error".to_owned(), |code| format!("error {code}"));
    if let Some(element) = element {
        let element = plain::line(&element);
        failure.message = format!("{element} is in a read of the set, but its add was answered with {error}.");
    }
    let sent = format!(
        "c{} sent {} at t={},\nwhich was answered with {error}. That means that it has certainly failed,",
        refused.client(),
        plain::line(&format_value(&request, 120)),
        simulator::Duration(refused.call.0)
    );
    let effect = if service.is_counter() {
        "but the total that was read may include it, or others like it."
    } else {
        "but a read shows its effect."
    };
    // Only the clients of a system file are the user's own. A program gives the answers itself.
    let doubt = if !workload.is_for_program {
        "The client may be wrong, and not the servers. After a timeout or a lost connection,\n\
         it must answer with error 13, which leaves the outcome unknown."
    } else {
        "A node that cannot be sure must answer with error 13, which leaves the outcome unknown."
    };
    failure.details.insert_str(0, &format!("{sent}\n{effect}\n{doubt}\n"));
}

/// Finds a refused add, if no total of a counter is wrong once the outcomes of all such adds count as unknown.
fn find_counted<'a>(workload: &Workload, records: &'a [OperationRecord]) -> Option<&'a OperationRecord> {
    let is_add = |record: &&OperationRecord| to_body(&record.operation).is_some_and(|body| body["type"] == "add");
    let refused = records.iter().filter(is_add).find(|record| record.is_refused())?;
    let mut doubted = records.to_vec();
    for record in doubted.iter_mut().filter(|record| record.is_refused()) {
        record.returned = None;
    }
    let doubted: Vec<&OperationRecord> = doubted.iter().collect();
    let history = history::record(&workload.settings, &doubted);
    // It is undecided if no add was acknowledged, which is no violation either.
    let is_wrong = workload
        .judge(&doubted, &history)
        .is_some_and(|it| it.kind == FailureKind::Safety);
    (!is_wrong).then_some(refused)
}

/// Finds a refused operation that is the only source of something that an operation of the failure has seen. Of a
/// set, only `element` counts.
fn find_seen<'a>(
    service: Service,
    records: &'a [OperationRecord],
    failure: &Failure,
    element: Option<&String>,
) -> Option<&'a OperationRecord> {
    let cited = records.iter().filter(|it| failure.operations.contains(&it.event));
    for read in cited.filter(|record| !record.is_refused()) {
        let Some(end) = read.end else { continue };
        let mut unexplained = list_seen(service, read);
        if service.is_set() {
            unexplained.retain(|(_, seen)| Some(seen) == element);
        }
        let earlier = records.iter().filter(|record| record.event < end);
        for record in earlier.clone().filter(|record| !record.is_refused()) {
            for item in list_written(record) {
                unexplained.remove(&item);
            }
        }
        let mut refused = earlier.filter(|record| record.is_refused());
        if let Some(source) = refused.find(|it| list_written(it).iter().any(|item| unexplained.contains(item))) {
            return Some(source);
        }
    }
    None
}

pub(super) fn to_item(key: &Value, value: &Value) -> Item {
    (key.to_string(), value.to_string())
}

/// Returns what an operation has stored, if it has taken effect.
pub(super) fn list_written(record: &OperationRecord) -> Vec<Item> {
    let request = to_body(&record.operation).unwrap_or_default();
    let field = match request["type"].as_str().unwrap_or_default() {
        "add" => "element",
        "broadcast" => "message",
        "write" => "value",
        "cas" if !matches!(record.returned, Some((_, Reply::Swapped { swapped: false }))) => "to",
        "send" => "msg",
        "txn" => {
            let writes = list_items(&request["txn"]).iter().filter(|step| step[0] != "r");
            return writes.map(|step| to_item(&step[1], &step[2])).collect();
        }
        _ => return Vec::new(),
    };
    vec![to_item(&request["key"], &request[field])]
}

/// Returns what the answer to an operation shows to be stored.
pub(super) fn list_seen(service: Service, record: &OperationRecord) -> BTreeSet<Item> {
    let mut seen = BTreeSet::new();
    let Some((_, reply)) = &record.returned else {
        return seen;
    };
    let response = to_response(reply);
    match (&record.operation, reply) {
        (Operation::Read { key }, _) => _ = seen.insert(to_item(&(*key).into(), &response)),
        (Operation::Cas { key, from, .. }, Reply::Swapped { swapped: true }) => {
            seen.insert((key.to_string(), from.to_string()));
        }
        _ if service.is_set() => {
            let elements = [&response["value"], &response["messages"]].map(list_items).concat();
            seen.extend(elements.iter().map(|element| to_item(&Value::Null, element)));
        }
        _ => {
            for step in list_items(&response["txn"]).iter().filter(|step| step[0] == "r") {
                // A register has one value, and a list many.
                let values = step[2].as_array().map_or(std::slice::from_ref(&step[2]), Vec::as_slice);
                seen.extend(values.iter().map(|value| to_item(&step[1], value)));
            }
            for (key, log) in response["msgs"].as_object().into_iter().flatten() {
                let key = Value::from(key.as_str());
                seen.extend(list_items(log).iter().map(|pair| to_item(&key, &pair[1])));
            }
        }
    }
    seen
}
