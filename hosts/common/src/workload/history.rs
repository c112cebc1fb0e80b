//! Writes the clients' requests and responses as a history in the checker's terms.

use super::{Service, Settings, list_items, to_body, to_response};
use checker::history::{Clock, History, Op, Output, OwnedValue, Value as Atom};
use serde_json::{Value, json};
use squall_run::system::own_workload::OperationRecord;

/// A request with its response, which is null if the outcome is unknown.
pub(super) struct Exchange {
    pub request: Value,
    pub response: Value,
}

impl Exchange {
    pub(super) fn read(record: &OperationRecord) -> Self {
        Self {
            request: to_body(&record.operation).unwrap_or_default(),
            response: record
                .returned
                .as_ref()
                .map(|(_, reply)| to_response(reply))
                .unwrap_or_default(),
        }
    }
}

/// Returns a history with one operation for each record. The reads of a set or a counter after the faults are marked as
/// final, which tells the checker that they must have converged.
pub(super) fn record(settings: &Settings, records: &[&OperationRecord]) -> History {
    let service = settings.service;
    let mut history = History::new();
    history.set_clock(Clock::Nanoseconds);
    for record in records {
        let exchange = Exchange::read(record);
        let (name, argument, result) = translate(service, &exchange);
        let argument = to_owned(&argument);
        let result = result.as_ref().map(to_owned);
        // The key is null: there is only one set or counter, and a transaction has its keys in its steps.
        let op = match name {
            Name::Read => Op::read(Atom::Null),
            Name::Add => Op::add(Atom::Null, argument.as_value()),
            Name::Txn => Op::txn(Atom::Null, argument.as_value()),
        };
        // The checks of transactions and logs rely on the order within a session. As in Maelstrom, a timeout ends the
        // session, since the client may go on at another node.
        let client = match name {
            Name::Txn => record.process,
            Name::Read | Name::Add => record.client(),
        };
        let id = history.invoke(client, record.call.0, op);
        let is_of_total = (service.is_set() || service.is_counter()) && matches!(name, Name::Read);
        if is_of_total && record.call >= settings.faults_end {
            history.mark_last_as_final();
        }
        if let Some((time, _)) = record.returned {
            let output = match &result {
                // This is how a history says that an operation has failed and had no effect.
                _ if record.is_refused() => Output::Done(false),
                Some(result) => Output::Value(result.as_value()),
                None => Output::Ok,
            };
            history.complete(id, time.0, output);
        }
    }
    history
}

enum Name {
    Read,
    Add,
    Txn,
}

/// Returns the checker's operation for an exchange, its argument and its result. The requests of `kafka` become
/// transactions, as in Jepsen's histories.
fn translate(service: Service, Exchange { request, response }: &Exchange) -> (Name, Value, Option<Value>) {
    let add = |field: &str| (Name::Add, request[field].clone(), None);
    let read = |result: Value| (Name::Read, Value::Null, Some(result));
    match (request["type"].as_str().unwrap_or_default(), service) {
        ("echo", _) => read(response["echo"].clone()),
        ("generate", _) => read(response["id"].clone()),
        ("broadcast", _) => add("message"),
        ("add", Service::GSet) => add("element"),
        ("add", _) => add("delta"),
        ("read", Service::Broadcast) => read(list_items(&response["messages"]).into()),
        ("read", Service::GSet) => read(list_items(&response["value"]).into()),
        ("read", _) => read(response["value"].clone()),
        ("txn", _) => (
            Name::Txn,
            list_steps(request),
            Some(list_read_results(service, response)),
        ),
        ("send", _) => (
            Name::Txn,
            json!([["send", request["key"], request["msg"]]]),
            Some(json!([response["offset"]])),
        ),
        // The checker expects a client's poll to go on where its last one ended. Ours name their own offsets, so each
        // is preceded by an `assign` that rewinds its keys.
        ("poll", _) => {
            let keys: Vec<&String> = request["offsets"]
                .as_object()
                .into_iter()
                .flat_map(|it| it.keys())
                .collect();
            let logs = response["msgs"].as_object().into_iter().flatten();
            let logs: Value = logs.map(|(key, log)| json!([key, list_items(log)])).collect();
            (
                Name::Txn,
                json!([["assign", keys], ["poll"]]),
                Some(json!(["seek-to-beginning", logs])),
            )
        }
        // The checker has no rule for committed offsets, so those requests become an `assign` of no keys.
        _ => (Name::Txn, json!([["assign", []]]), Some(json!([null]))),
    }
}

/// Returns the steps of a transaction as the checker takes them: a read has no slot for its result.
fn list_steps(request: &Value) -> Value {
    list_items(&request["txn"])
        .iter()
        .map(|step| {
            if step[0] == "r" {
                json!(["r", step[1]])
            } else {
                step.clone()
            }
        })
        .collect()
}

/// Returns what each read of a transaction has found. A step is `[kind, key, value]`.
fn list_read_results(service: Service, response: &Value) -> Value {
    let reads = list_items(&response["txn"]).iter().filter(|step| step[0] == "r");
    reads
        .map(|step| match service {
            // This turns null into the empty list.
            Service::TxnList => list_items(&step[2]).into(),
            _ => step[2].clone(),
        })
        .collect()
}

pub(super) fn to_owned(value: &Value) -> OwnedValue {
    match value {
        Value::Null => OwnedValue::Null,
        Value::String(text) => OwnedValue::Text(text.clone()),
        Value::Array(items) => OwnedValue::List(items.iter().map(to_owned).collect()),
        other => other
            .as_i64()
            .map_or_else(|| OwnedValue::Other(other.to_string()), OwnedValue::Integer),
    }
}
