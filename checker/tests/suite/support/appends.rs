//! List-append transactions in the style of Elle's generator: a few keys are active at a time, and each is retired
//! after a number of appends.

use checker::history::{History, Op, OperationId, Output, OwnedValue};
use checker::transactions::Level;

use super::draws::Draws;

/// The main isolation levels, at which these histories are measured and anomalies are planted in them.
pub const LEVELS: [Level; 8] = [
    Level::ReadCommitted,
    Level::ReadAtomic,
    Level::Causal,
    Level::SnapshotIsolation,
    Level::StrongSessionSnapshotIsolation,
    Level::Serializable,
    Level::StrongSessionSerializable,
    Level::StrictSerializable,
];

/// The number of active keys, the appends after which a key is retired, and the maximum accesses per transaction.
const KEYS: usize = 10;
const APPENDS_MAX: usize = 32;
const ACCESSES_MAX: u64 = 4;

/// A list's index, and the value appended or `None` for a read.
type Access = (usize, Option<i64>);

enum Flight {
    Called(OperationId, Vec<Access>),
    Done(OperationId, OwnedValue),
}

/// Generates `transactions` transactions by `clients` clients, each of which takes effect atomically between its call
/// and its return.
pub fn history(clients: u32, transactions: usize, seed: u64) -> History {
    let mut draws = Draws::new(seed);
    let mut history = History::new();
    let mut lists: Vec<Vec<OwnedValue>> = vec![Vec::new(); KEYS];
    let mut keys: Vec<usize> = (0..KEYS).collect();
    let mut flights: Vec<Option<Flight>> = (0..clients).map(|_| None).collect();
    let mut time = 0;
    while history.len() < transactions || flights.iter().any(Option::is_some) {
        time += 1;
        let client = draws.below(u64::from(clients)) as usize;
        flights[client] = match flights[client].take() {
            None if history.len() == transactions => None,
            None => {
                let first = history.len() as i64 * ACCESSES_MAX as i64;
                let items = first..=first + draws.below(ACCESSES_MAX) as i64;
                let accesses: Vec<Access> = items
                    .map(|item| {
                        (
                            keys[draws.below(KEYS as u64) as usize],
                            (draws.below(2) == 0).then_some(item),
                        )
                    })
                    .collect();
                let id = history.invoke(
                    client as u32,
                    time,
                    Op::Txn {
                        key: OwnedValue::Null.as_value(),
                        value: OwnedValue::List(accesses.iter().map(asked).collect()).as_value(),
                    },
                );
                Some(Flight::Called(id, accesses))
            }
            Some(Flight::Called(id, accesses)) => {
                let mut read = Vec::new();
                for (list, item) in accesses {
                    match item {
                        None => read.push(OwnedValue::List(lists[list].clone())),
                        Some(item) => lists[list].push(OwnedValue::Integer(item)),
                    }
                    if lists[list].len() == APPENDS_MAX
                        && let Some(key) = keys.iter_mut().find(|key| **key == list)
                    {
                        *key = lists.len();
                        lists.push(Vec::new());
                    }
                }
                Some(Flight::Done(id, OwnedValue::List(read)))
            }
            Some(Flight::Done(id, answer)) => {
                history.complete(id, time, Output::Value(answer.as_value()));
                None
            }
        };
    }
    history
}

fn asked(&(list, item): &Access) -> OwnedValue {
    let (name, key) = (
        if item.is_some() { "append" } else { "r" },
        OwnedValue::Integer(list as i64),
    );
    let parts = [
        Some(OwnedValue::Text(name.to_owned())),
        Some(key),
        item.map(OwnedValue::Integer),
    ];
    OwnedValue::List(parts.into_iter().flatten().collect())
}
