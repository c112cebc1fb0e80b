//! `system.current_reads`: a read of a set or a counter has all that was known before it began.
//!
//! A write is *known* once it is confirmed, or once a read that has shown it has ended. A write of unknown outcome
//! binds nothing until then, and refused ones are not in the history. That a read has nothing which was not begun
//! before its end holds under eventual consistency too, so the checker's rule for that is not repeated here.
//!
//! This is weaker than linearizability: reads that overlap need not agree on an order of the writes that they overlap.

use super::Service;
use checker::history::{Atom, History, Op, Operation, Output};
use simulator::Duration;
use squall_run::system::own_workload::OperationRecord;
use std::collections::{BTreeMap, BTreeSet};

/// A read that lacks something.
pub(super) struct StaleRead {
    pub message: String,
    /// The indexes in the history of the read, and of the operations that it contradicts.
    pub shown_by: Vec<usize>,
}

/// Returns the first stale read. `history` has one operation for each of `records`.
pub(super) fn find_stale_read(service: Service, records: &[&OperationRecord], history: &History) -> Option<StaleRead> {
    let timeline = Timeline::new(records, history);
    if service.is_set() {
        timeline.find_missing_element()
    } else {
        [Bound::Lower, Bound::Upper]
            .into_iter()
            .find_map(|bound| timeline.find_total_beyond(bound))
    }
}

/// One event may end a client's operation and begin its next, so ends sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Edge {
    End,
    Start,
}

/// A side from which the known adds limit a counter's total.
#[derive(Clone, Copy)]
enum Bound {
    Lower,
    Upper,
}

impl Bound {
    /// Returns the factor that turns this bound into a lower one.
    fn sign(self) -> i128 {
        match self {
            Self::Lower => 1,
            Self::Upper => -1,
        }
    }
}

/// The least that the increments in a counter sum to, by one line of reasoning.
#[derive(Clone, Copy, Default)]
struct Floor {
    sum: i128,
    /// The read that has shown a part of the sum. Without one, all of it is from confirmed adds.
    read: Option<usize>,
    /// The latest confirmed add that is counted on top of that read.
    add: Option<usize>,
}

struct Timeline<'a> {
    records: &'a [&'a OperationRecord],
    history: &'a History,
    operations: Vec<Operation>,
    /// The event, the edge and the index of each start and each end with a result, in order.
    edges: Vec<(u64, Edge, usize)>,
}

impl<'a> Timeline<'a> {
    fn new(records: &'a [&'a OperationRecord], history: &'a History) -> Self {
        let mut edges = Vec::new();
        for (index, record) in records.iter().enumerate().filter(|(_, it)| !it.is_refused()) {
            edges.push((record.event, Edge::Start, index));
            edges.extend(
                record
                    .returned
                    .as_ref()
                    .and(record.end)
                    .map(|end| (end, Edge::End, index)),
            );
        }
        edges.sort_unstable();
        Self {
            records,
            history,
            operations: history.ids().map(|id| history.operation(id)).collect(),
            edges,
        }
    }

    fn find_missing_element(&self) -> Option<StaleRead> {
        // The operation by which each element has become known.
        let mut known: BTreeMap<Atom, usize> = BTreeMap::new();
        for &(_, edge, index) in &self.edges {
            let Operation { op, output, .. } = self.operations[index];
            match (edge, op, output) {
                (Edge::End, Op::Add { value, .. }, _) => _ = known.entry(value).or_insert(index),
                (Edge::End, Op::Read { .. }, Some(Output::Value(Atom::List(list)))) => {
                    for element in self.history.list(list) {
                        known.entry(*element).or_insert(index);
                    }
                }
                (Edge::Start, Op::Read { .. }, Some(Output::Value(Atom::List(list)))) => {
                    let held: BTreeSet<&Atom> = self.history.list(list).iter().collect();
                    let missing = known.iter().filter(|(element, _)| !held.contains(element));
                    // The latest of them leaves the least time between the write and the read to be explained.
                    if let Some((element, witness)) = missing.max_by_key(|(_, it)| self.records[**it].end) {
                        return Some(self.describe_missing(index, *element, *witness));
                    }
                }
                _ => {}
            }
        }
        None
    }

    fn describe_missing(&self, read: usize, element: Atom, witness: usize) -> StaleRead {
        let is_its_add = |it: &Operation| matches!(it.op, Op::Add { value, .. } if value == element);
        let mut shown_by = vec![read, witness];
        let mut reason = self.describe_end(witness);
        if !is_its_add(&self.operations[witness]) {
            reason += " with it";
            if let Some(add) = self.operations.iter().position(is_its_add) {
                let record = self.records[add];
                let (client, at) = (record.client(), Duration(record.call.0));
                reason += &format!(". c{client} had begun to add it at t={at}");
                shown_by.push(add);
            }
        }
        let start = self.describe_start(read);
        let element = self.history.value(element);
        StaleRead {
            message: format!("{start} lacks {element}, although {reason}."),
            shown_by,
        }
    }

    /// A total is the sum of some increments less that of some decrements. It is too low if the increments that it must
    /// have outweigh it even with all decrements that it may have. For the upper bound, the two change places.
    fn find_total_beyond(&self, bound: Bound) -> Option<StaleRead> {
        // In the order of their reads' ends. Each has a larger sum than those before it.
        let mut floors = vec![Floor::default()];
        let mut decrements_begun = 0;
        let mut decrements_confirmed = 0;
        // For each read in flight, the best floor and the confirmed decrements at its start.
        let mut open: BTreeMap<usize, (Floor, i128)> = BTreeMap::new();
        for &(_, edge, index) in &self.edges {
            let Operation { op, output, .. } = self.operations[index];
            let ((Op::Add { value: number, .. }, _) | (Op::Read { .. }, Some(Output::Value(number)))) = (op, output)
            else {
                continue;
            };
            let Atom::Integer(number) = number else { continue };
            let number = bound.sign() * i128::from(number);
            match (edge, op) {
                (Edge::Start, Op::Add { .. }) => decrements_begun += (-number).max(0),
                (Edge::End, Op::Add { .. }) if number <= 0 => decrements_confirmed -= number,
                (Edge::End, Op::Add { .. }) => {
                    // A read that overlaps the add may have counted it already.
                    let start = Some(self.records[index].event);
                    let is_before = |it: &&mut Floor| it.read.is_none_or(|read| self.records[read].end <= start);
                    for floor in floors.iter_mut().take_while(is_before) {
                        floor.sum += number;
                        floor.add = Some(index);
                    }
                }
                (Edge::Start, _) => _ = open.insert(index, (floors[floors.len() - 1], decrements_confirmed)),
                (Edge::End, _) => {
                    let (floor, decrements) = open.remove(&index)?;
                    let least = floor.sum - decrements_begun;
                    if number < least {
                        return Some(self.describe_total(index, bound, least, floor));
                    }
                    floors.push(Floor {
                        sum: number + decrements,
                        read: Some(index),
                        add: None,
                    });
                }
            }
            // An earlier floor gets every add that a later one gets, so a later one that is no higher never will be.
            floors.dedup_by(|later, earlier| later.sum <= earlier.sum);
        }
        None
    }

    fn describe_total(&self, read: usize, bound: Bound, least: i128, floor: Floor) -> StaleRead {
        let witnesses: Vec<usize> = floor.read.into_iter().chain(floor.add).collect();
        let reasons: Vec<String> = witnesses.iter().map(|witness| self.describe_end(*witness)).collect();
        let side = match bound {
            Bound::Lower => "at least",
            Bound::Upper => "at most",
        };
        let mut message = format!(
            "{} returned {}, but the total was {side} {} by then",
            self.describe_start(read),
            self.find_total(read).unwrap_or_default(),
            bound.sign() * least
        );
        if !reasons.is_empty() {
            message += &format!(": {}", reasons.join(", and then "));
        }
        StaleRead {
            message: message + ".",
            shown_by: [&[read], &witnesses[..]].concat(),
        }
    }

    fn find_total(&self, index: usize) -> Option<i64> {
        match self.operations[index].output? {
            Output::Value(Atom::Integer(total)) => Some(total),
            _ => None,
        }
    }

    fn describe_start(&self, read: usize) -> String {
        let record = self.records[read];
        format!(
            "the read that c{} began at t={}",
            record.client(),
            Duration(record.call.0)
        )
    }

    /// Says how an operation with a result has ended.
    fn describe_end(&self, index: usize) -> String {
        let client = self.records[index].client();
        let operation = self.operations[index];
        let at = Duration(operation.returned.unwrap_or_default());
        match (operation.op, self.find_total(index)) {
            (Op::Add { value, .. }, _) => {
                format!(
                    "c{client}'s add of {} was confirmed at t={at}",
                    self.history.value(value)
                )
            }
            (_, Some(total)) => format!("c{client}'s read had returned {total} at t={at}"),
            _ => format!("c{client}'s read had ended at t={at}"),
        }
    }
}
