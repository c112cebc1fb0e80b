//! Suggests an order for the operations on an event log, from the offsets in their answers.
//!
//! This is for a system that reports no order of its own. Without it, the search would try the appends of unknown
//! outcome in every order. The checker replays the suggestion, so a wrong one costs only time.

use crate::operation::objects::{Call, CallResult, Datum, LogCall};
use crate::operation::record::OperationRecord;
use crate::operation::{Key, Operation, Reply};
use std::collections::BTreeMap;

/// Where an operation stands in a suggested order. A query sorts after the entry of the same index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    /// The index of a log entry, counting from 1.
    index: u64,
    is_query: bool,
}

impl Place {
    /// Returns the place of the operation that made the entry at `index`.
    pub(super) fn entry(index: u64) -> Self {
        Self { index, is_query: false }
    }

    /// Returns the place of a query that saw the entries up to `index`.
    pub(super) fn query_after(index: u64) -> Self {
        Self { index, is_query: true }
    }

    /// Returns numbers that are in the same order as the places.
    pub(super) fn to_key(self) -> (u64, u64) {
        (self.index, self.is_query.into())
    }
}

/// What the answers show of one log.
#[derive(Default)]
struct Shown {
    /// The offset of each record that was acknowledged or fetched.
    offsets: BTreeMap<i64, u64>,
    /// The length that each answer proves, with the time of the answer.
    lengths: Vec<(u64, u64)>,
}

/// Returns the place of each operation in `recorded`, which is in the order of the calls, or `None` to leave it out.
pub(super) fn find_places(recorded: &[&OperationRecord]) -> Vec<Option<Place>> {
    let mut logs = BTreeMap::<Key, Shown>::new();
    for record in recorded {
        if let (Some((key, call)), Some((time, answer))) = (as_call(record), as_answer(record)) {
            logs.entry(key).or_default().add(call, answer, time);
        }
    }
    let mut gaps = BTreeMap::new();
    gaps.extend(logs.iter().map(|(key, log)| (*key, log.list_gaps().into_iter())));
    let places = recorded.iter().map(|record| {
        let (key, call) = as_call(record)?;
        let log = logs.get(&key)?;
        match call {
            LogCall::Append(value) => {
                // If no answer shows this record, it may fill a gap: an offset whose record nobody has seen. Such an
                // append can take effect at any time after its call, so the earliest calls get the first gaps.
                let offset = log.offsets.get(value).copied().or_else(|| gaps.get_mut(&key)?.next())?;
                // Offsets count from 0, and indexes from 1.
                Some(Place::entry(offset + 1))
            }
            LogCall::Fetch(from) => log.find_length_at_fetch(*from, record).map(Place::query_after),
        }
    });
    places.collect()
}

impl Shown {
    /// Learns offsets and a length from one answer, which arrived at `time`.
    fn add(&mut self, call: &LogCall, answer: &Datum, time: u64) {
        // Both kinds of answer show consecutive records from the offset `first` on. An ill-formed one shows nothing.
        let (first, records) = match (call, answer) {
            (LogCall::Append(value), Datum::Number(offset)) => (*offset, &[Datum::Number(*value)][..]),
            (LogCall::Fetch(from), Datum::List(records)) => (*from, &records[..]),
            _ => return,
        };
        // An offset outside `u32` is a wrong answer, since no run has that many operations. Believing it would leave
        // billions of gaps before it.
        let Ok(first) = u32::try_from(first).map(u64::from) else {
            return;
        };
        for (record, offset) in records.iter().zip(first..) {
            if let Datum::Number(value) = record {
                self.offsets.insert(*value, offset);
            }
        }
        if !records.is_empty() {
            self.lengths.push((first + records.len() as u64, time));
        }
    }

    /// Returns how long the log presumably was when `fetch` read it from the offset `from`, unless it got no answer.
    fn find_length_at_fetch(&self, from: i64, fetch: &OperationRecord) -> Option<u64> {
        let (_, answer) = as_answer(fetch)?;
        if let Datum::List(records) = answer
            && !records.is_empty()
        {
            return Some(from.unsigned_abs() + records.len() as u64);
        }
        // An empty answer shows only that the log ended before `from`. Take the shortest log possible, which is the
        // longest that any answer had proved before this call.
        let proved_before = self.lengths.iter().filter(|(_, time)| *time < fetch.call.0);
        Some(proved_before.map(|(length, _)| *length).max().unwrap_or(0))
    }

    /// Returns the first offsets below the end whose records nobody has seen.
    fn list_gaps(&self) -> Vec<u64> {
        const GAPS_MAX: usize = 1 << 16;
        let taken = checker::internal::sort::distinct(self.offsets.values().copied());
        let all = 0..taken.last().copied().unwrap_or(0);
        all.filter(|offset| taken.binary_search(offset).is_err())
            .take(GAPS_MAX)
            .collect()
    }
}

/// Returns the key and the call, if the operation is one on an event log.
fn as_call(record: &OperationRecord) -> Option<(Key, &LogCall)> {
    match &record.operation {
        Operation::Call {
            key,
            call: Call::Log(call),
        } => Some((*key, call)),
        _ => None,
    }
}

/// Returns the time and the value of the operation's answer, if it has one.
fn as_answer(record: &OperationRecord) -> Option<(u64, &Datum)> {
    match &record.returned {
        Some((
            time,
            Reply::Answer {
                answer: CallResult::Value(datum),
            },
        )) => Some((time.0, datum)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::super::history::{EffectIndexes, history, judge};
    use super::*;
    use checker::linearizability::Options;
    use simulator::Time;
    use squall_scenario::scenario::Model;

    fn record(at: u64, call: LogCall, answer: Option<Datum>) -> OperationRecord {
        let reply = |datum| Reply::Answer {
            answer: CallResult::Value(datum),
        };
        OperationRecord {
            process: at as u32,
            call: Time(10 * at),
            event: at,
            operation: Operation::Call {
                key: 0,
                call: Call::Log(call),
            },
            returned: answer.map(|datum| (Time(10 * at + 1), reply(datum))),
            end: None,
            command: (0, at),
            applied: None,
        }
    }

    #[test]
    fn many_appends_of_unknown_outcome_are_placed_by_what_was_seen_of_them() {
        let mut all: Vec<_> = (0..30).map(|at| record(at, LogCall::Append(at as i64), None)).collect();
        let list = |values: &[i64]| Some(Datum::List(values.iter().copied().map(Datum::Number).collect()));
        all.push(record(30, LogCall::Fetch(12), list(&[29, 17, 3])));
        all.push(record(31, LogCall::Fetch(15), list(&[])));
        all.push(record(32, LogCall::Append(99), Some(Datum::Number(20))));
        let seen = history(all.iter().collect(), &EffectIndexes::default(), 1);
        assert_eq!(seen.order.len(), 23);
        let report = judge(Model::EventLog, &seen, &Options::default()).unwrap();
        assert!(report.is_linearizable(), "{report:?}");
    }
}
