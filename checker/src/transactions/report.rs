//! Names each anomaly that a transaction check finds, and explains it in a sentence or two.

use super::database::{Database, MicroOp, OperationSource, START, Writer};
use super::graph::Edge;
use super::level::Level;
use crate::history::{Atom, OperationId};

/// An anomaly that a single transaction reveals, without a cycle.
#[derive(Clone, Debug)]
pub(super) struct DirectAnomaly {
    pub(super) kind: DirectKind,
    pub(super) txn: u32,
    pub(super) key: u32,
    pub(super) value: Option<Atom>,
    pub(super) other: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DirectKind {
    Aborted(OperationSource),
    Intermediate,
    Unwritten,
    Future,
    Duplicate,
    Missing,
    Orders,
    /// A transaction did not read its own latest write.
    Internal,
    /// A transaction read a key twice, and the key had changed.
    Changed,
    /// A transaction read its own overwritten write. This is also [`Internal`](Self::Internal), but the value was never
    /// committed.
    OwnOverwritten,
    InitialMissing,
    ReplacedTwice,
    ReplacedUncommitted,
}

impl DirectKind {
    /// Returns whether `level` forbids this anomaly.
    pub(super) fn is_forbidden(self, level: Level) -> bool {
        let is_dirty_forbidden = level >= Level::ReadCommitted;
        let is_internal_forbidden = level >= Level::MonotonicReadCommitted;
        match self {
            DirectKind::Aborted(_)
            | DirectKind::Intermediate
            | DirectKind::Future
            | DirectKind::ReplacedUncommitted => is_dirty_forbidden,
            DirectKind::Internal => is_internal_forbidden,
            DirectKind::Changed => level >= Level::ReadAtomic,
            // Stronger levels report it as `Internal`.
            DirectKind::OwnOverwritten => is_dirty_forbidden && !is_internal_forbidden,
            DirectKind::Unwritten
            | DirectKind::Duplicate
            | DirectKind::Missing
            | DirectKind::Orders
            | DirectKind::InitialMissing
            | DirectKind::ReplacedTwice => true,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            DirectKind::Aborted(_) => "G1a",
            DirectKind::Intermediate => "G1b",
            DirectKind::Unwritten => "unwritten-read",
            DirectKind::Future => "future-read",
            DirectKind::Duplicate => "duplicate-elements",
            DirectKind::Missing => "missing-element",
            DirectKind::Orders | DirectKind::InitialMissing | DirectKind::ReplacedTwice => "incompatible-order",
            DirectKind::ReplacedUncommitted => "dirty-update",
            DirectKind::Internal | DirectKind::Changed | DirectKind::OwnOverwritten => "internal",
        }
    }

    fn about(self) -> &'static str {
        match self {
            DirectKind::Aborted(_) => "aborted read",
            DirectKind::Intermediate => "intermediate read",
            DirectKind::Unwritten => "a value that nobody wrote",
            DirectKind::Future => "a read of its own later write",
            DirectKind::Duplicate => "an item that is there twice",
            DirectKind::Missing => "an item that is not there",
            DirectKind::Orders => "two orders of one list",
            DirectKind::Internal | DirectKind::Changed | DirectKind::OwnOverwritten => {
                "a transaction contradicts itself"
            }
            DirectKind::InitialMissing => "a list without its initial items",
            DirectKind::ReplacedTwice => "two writes replaced one version",
            DirectKind::ReplacedUncommitted => "a write replaced what was never committed",
        }
    }
}

/// A violation of an isolation level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anomaly {
    /// The name in the literature: `G0`, `G1a`, `G1b`, `G1c`, `G-single` or `G2-item`, with `-process` or `-realtime`
    /// if session order or real time is involved. Other names, such as `internal` and `incompatible-order`, follow
    /// Elle.
    pub name: &'static str,
    /// A descriptive name, such as `dirty write`, `lost update` or `write skew`.
    pub about: &'static str,
    /// The transactions, in the order of the cycle.
    pub transactions: Vec<OperationId>,
    /// Why each transaction precedes the next, and the last precedes the first. Empty if the anomaly is not a cycle.
    pub cycle: Vec<Link>,
    /// Whether the cycle is known to be the shortest of its kind in its strongly connected component.
    pub is_shortest: bool,
    /// A human-readable explanation.
    pub sentence: String,
}

/// A transaction of a cycle, and why it comes before the next. The first of a cycle is called T1, and so on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// A description of the transaction's accesses, results, client and times.
    pub transaction: String,
    /// The kind of dependency: `ww`, `wr`, `rw`, `process`, `realtime`, `seen`, or `start` from the initial state.
    pub edge: &'static str,
    /// The key involved in the dependency, if any.
    pub key: Option<String>,
    /// The reason, as a clause.
    pub because: String,
}

impl DirectAnomaly {
    pub(super) fn anomaly(&self, database: &Database<'_>) -> Anomaly {
        let history = database.history;
        let txn = describe_txn(database, self.txn);
        let key = database.name(self.key);
        let value = self
            .value
            .map_or_else(String::new, |value| history.value(value).to_string());
        let other = self
            .other
            .map(|other| describe_txn(database, other))
            .unwrap_or_default();
        let sentence = match self.kind {
            DirectKind::Aborted(source) => {
                let failed = database.failed(source);
                let interval = history.clock().interval(failed.call, failed.returned);
                format!(
                    "{txn} read {value} at key {key}, which was written only by a failed transaction of {} {interval}.",
                    history.name_client(failed.client)
                )
            }
            DirectKind::Intermediate if database.is_list[self.key as usize] => format!(
                "{txn} read the list at key {key} up to {value}, to which {other} appended more before it ended."
            ),
            DirectKind::Intermediate => {
                format!("{txn} read {value} at key {key}, which {other} overwrote itself before it ended.")
            }
            DirectKind::Unwritten => format!("{txn} read {value} at key {key}, which no transaction wrote."),
            DirectKind::Future => format!("{txn} read {value} at key {key} before it wrote that itself."),
            DirectKind::Duplicate => format!("{txn} read {value} twice in the list at key {key}."),
            DirectKind::Missing => format!(
                "{txn} read the list at key {key} without {value}, which {other} appended to it before something that is there."
            ),
            DirectKind::Orders if self.other == Some(self.txn) && self.value.is_none() => {
                format!("{txn} read two lists at key {key}, neither of which is the beginning of the other.")
            }
            DirectKind::Orders if self.value.is_some() => {
                format!(
                    "{txn} read the items that {other} appended to key {key} in a different order than it appended them."
                )
            }
            DirectKind::Orders => format!(
                "{txn} and {other} read two lists at key {key}, neither of which is the beginning of the other; items of a list never move."
            ),
            DirectKind::InitialMissing => {
                format!("{txn} read a list at key {key} that does not begin with its initial items.")
            }
            DirectKind::ReplacedTwice => format!("{txn} and {other} both replaced {value} at key {key}."),
            DirectKind::ReplacedUncommitted => {
                format!(
                    "{txn} replaced {value} at key {key}, which was neither a committed version nor its own latest write."
                )
            }
            DirectKind::Internal | DirectKind::Changed | DirectKind::OwnOverwritten => format!(
                "{txn} read something at key {key} that contradicts what it had read or written there itself before."
            ),
        };
        let transactions = [Some(self.txn), self.other].into_iter().flatten();
        let transactions = transactions.filter_map(|txn| database.txns[txn as usize].id);
        Anomaly {
            name: self.kind.name(),
            about: self.kind.about(),
            transactions: transactions.collect(),
            cycle: Vec::new(),
            is_shortest: false,
            sentence,
        }
    }
}

/// Describes a transaction, as in `` `txn …` by client 3 [1, 4] ``.
fn describe_txn(database: &Database<'_>, txn: u32) -> String {
    let history = database.history;
    match database.txns[txn as usize].id {
        None => "the start".to_owned(),
        Some(id) => {
            let operation = history.operation(id);
            let interval = match operation.returned {
                Some(_) => history.clock().interval(operation.call, operation.returned),
                None => format!("[{}, …]", history.clock().time(operation.call)),
            };
            format!(
                "`{}` by {} {interval}",
                history.describe(id),
                history.name_client(operation.client)
            )
        }
    }
}

/// A cycle of transactions, each with the edge to the next.
pub(super) type Cycle = Vec<(u32, Edge)>;

/// Whether `reader` has read something that `writer` wrote.
fn has_read_from(database: &Database<'_>, reader: u32, writer: u32) -> bool {
    database.steps(reader).any(|micro_op| {
        let MicroOp::Read(key, value) = micro_op else {
            return false;
        };
        let items = match value {
            Atom::List(items) if database.is_list[key as usize] => database.history.list(items),
            _ => &[value],
        };
        let is_of_writer =
            |&item: &Atom| matches!(database.writer(key, item), Some(Writer::Txn { txn, .. }) if txn == writer);
        items.iter().any(is_of_writer)
    })
}

/// Returns whether the cycle has two consecutive anti-dependencies. Snapshot isolation allows only such cycles (Fekete
/// et al. 2005).
fn has_adjacent_reads(cycle: &Cycle) -> bool {
    let is_anti = |place: usize| matches!(cycle[place % cycle.len()].1, Edge::ReadWrite(_));
    (0..cycle.len()).any(|place| is_anti(place) && is_anti(place + 1))
}

/// Returns the name of a cycle in the literature, and a descriptive one.
pub(super) fn name_of(database: &Database<'_>, level: Level, cycle: &Cycle) -> (&'static str, &'static str) {
    let count = |is: fn(&Edge) -> bool| cycle.iter().filter(|(_, edge)| is(edge)).count();
    let rw = count(|edge| matches!(edge, Edge::ReadWrite(_)));
    let wr = count(|edge| matches!(edge, Edge::WriteRead(_)));
    let is_seen = count(|edge| matches!(edge, Edge::Seen(..))) > 0;
    let (is_session, is_real) = (
        count(|edge| *edge == Edge::Session) > 0,
        count(|edge| *edge == Edge::RealTime) > 0,
    );
    let of = |plain, session, real| match (is_session, is_real) {
        (_, true) => real,
        (true, false) => session,
        (false, false) => plain,
    };
    if is_seen {
        // A reader that read nothing else from the transaction saw it through other transactions or its own session.
        let is_part = |&(txn, edge): &(u32, Edge)| match edge {
            Edge::Seen(_, reader) => has_read_from(database, reader, txn),
            _ => true,
        };
        return if level == Level::MonotonicReadCommitted {
            ("non-monotonic-read", "a read older than what its transaction had seen")
        } else if level == Level::StrongSessionReadAtomic && !cycle.iter().all(is_part) {
            ("missed-own-write", "a client did not see its own earlier write")
        } else if level == Level::Causal && (is_session || !cycle.iter().all(is_part)) {
            ("causal", "a causal dependency that was not seen")
        } else {
            ("fractured-read", "part of a transaction was seen, and part not")
        };
    }
    let is_deduced = cycle.iter().any(|(_, edge)| matches!(edge, Edge::DeducedWrite(_)));
    match (rw, wr) {
        (0, 0) if is_deduced => ("write-order", "writes that can have no order"),
        (0, 0) => (of("G0", "G0-process", "G0-realtime"), "dirty write"),
        (0, _) => (of("G1c", "G1c-process", "G1c-realtime"), "circular information flow"),
        (1, _) => {
            let keys = cycle.iter().filter_map(|(_, edge)| match edge {
                Edge::ReadWrite(key) | Edge::WriteWrite(key) | Edge::DeducedWrite(key) => Some(*key),
                _ => None,
            });
            let mut keys: Vec<u32> = keys.collect();
            keys.dedup();
            let is_lost = cycle.len() == 2 && wr == 0 && keys.len() == 1 && !is_session && !is_real;
            let about = match (is_lost, is_session || is_real) {
                (true, _) => "lost update",
                (false, true) => "stale read",
                (false, false) => "read skew",
            };
            (of("G-single", "G-single-process", "G-single-realtime"), about)
        }
        _ if !has_adjacent_reads(cycle) => {
            // Two readers saw two writes in opposite orders.
            let is_fork = (cycle.len(), rw, wr) == (4, 2, 2);
            let about = if is_fork {
                "long fork"
            } else {
                "anti-dependencies that stand apart"
            };
            (
                of("G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"),
                about,
            )
        }
        _ => {
            let keys = cycle.iter().filter_map(|(_, edge)| match edge {
                Edge::ReadWrite(key) => Some(*key),
                _ => None,
            });
            let mut keys: Vec<u32> = keys.collect();
            keys.sort_unstable();
            keys.dedup();
            let about = match (cycle.len(), keys.len(), is_session || is_real) {
                (2, 1, false) => "lost update",
                (2, _, false) => "write skew",
                _ => "anti-dependency cycle",
            };
            (of("G2-item", "G2-item-process", "G2-item-realtime"), about)
        }
    }
}

/// Classifies and explains a cycle.
pub(super) fn anomaly_of(database: &Database<'_>, level: Level, cycle: &Cycle, is_shortest: bool) -> Anomaly {
    let (name, about) = name_of(database, level, cycle);
    let label = |place: usize| format!("T{}", place + 1);
    let mut sentence = String::new();
    for (place, &(txn, _)) in cycle.iter().enumerate() {
        sentence += &format!("{} is {}. ", label(place), describe_txn(database, txn));
    }
    let (mut whys, mut links, mut last_reader) = (Vec::new(), Vec::new(), None);
    for (place, &(txn, edge)) in cycle.iter().enumerate() {
        let (from, to) = (label(place), label((place + 1) % cycle.len()));
        let why = match edge {
            Edge::WriteWrite(key) => format!("{to} wrote key {} after it", database.name(key)),
            Edge::DeducedWrite(key) => format!(
                "{to} must have written key {} after it (the other way round contradicts what was read, too)",
                database.name(key)
            ),
            Edge::WriteRead(key) => format!("{to} read at key {} what it wrote", database.name(key)),
            Edge::ReadWrite(key) => format!("it read key {} without what {to} wrote there", database.name(key)),
            Edge::Session => format!("{to} came later from the same client"),
            Edge::RealTime => format!("it had returned before {to} began"),
            // One long reader can be the reason for every edge of a long cycle, so it is described only once.
            Edge::Seen(key, reader) if last_reader.replace(reader) == Some(reader) && cycle.len() > 2 => format!(
                "the same reader had seen {from} and still read key {} as {to} left it",
                database.name(key)
            ),
            Edge::Seen(key, reader) => format!(
                "{} had seen {from} and still read key {} as {to} left it",
                describe_txn(database, reader),
                database.name(key)
            ),
            Edge::Step => "it is the start".to_owned(),
        };
        whys.push(format!("{from} is before {to}, because {why}"));
        let (edge, key) = match edge {
            Edge::WriteWrite(key) | Edge::DeducedWrite(key) => ("ww", Some(key)),
            Edge::WriteRead(key) => ("wr", Some(key)),
            Edge::ReadWrite(key) => ("rw", Some(key)),
            Edge::Seen(key, _) => ("seen", Some(key)),
            Edge::Session => ("process", None),
            Edge::RealTime => ("realtime", None),
            Edge::Step => ("start", None),
        };
        links.push(Link {
            transaction: describe_txn(database, txn),
            edge,
            key: key.map(|key| database.name(key)),
            because: why,
        });
    }
    sentence += &whys.join("; ");
    sentence += ": a contradiction.";
    let ids = cycle.iter().filter(|(txn, _)| *txn != START);
    Anomaly {
        name,
        about,
        transactions: ids.filter_map(|&(txn, _)| database.txns[txn as usize].id).collect(),
        cycle: links,
        is_shortest,
        sentence,
    }
}

/// Returns the anomaly for a search that tried every write order without success.
pub(super) fn no_order() -> Anomaly {
    Anomaly {
        name: "no-order",
        about: "no order of the writes",
        transactions: Vec::new(),
        cycle: Vec::new(),
        is_shortest: false,
        sentence: "Every order of the transactions that wrote one register was tried, and none explains their answers."
            .to_owned(),
    }
}
