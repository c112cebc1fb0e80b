//! Tells what a restart has lost from what is wrong whatever it has lost.
//!
//! This begins with a history that has failed its check, and the restarts that `system.durable` does not cover. Those
//! cut the run into *lives*. Two things must hold all the same:
//!
//! - No read returns a value that nobody wrote.
//! - Each life is right by itself, whichever of the earlier writes it began with.
//!
//! If only a part of the system restarts, the others remember what it has forgotten, such as a vote or its share of a
//! counter. That can cost a write while the faults last. So after such a restart, only the life that follows the faults
//! and the last restart is checked.

use super::judge::{DUPLICATED, STALE_READ};
use super::refusals::{Item, list_seen, list_written, to_item};
use super::{Durability, Service, Workload, effects, list_items, to_body, to_operation, to_reply, to_response};
use checker::history::History;
use checker::internal::sort;
use serde_json::Value;
use simulator::internal::supervisor::{Restart, Shutdown};
use simulator::{Duration, Time};
use squall_run::operation::{Operation, Reply};
use squall_run::system::own_workload::{Loss, OperationRecord};
use squall_run::verdict::{Failure, FailureKind, LINEARIZABLE};
use std::collections::{BTreeMap, BTreeSet};

/// Checks some operations by the rule of the workload.
type Judge<'a> = &'a dyn Fn(&[OperationRecord]) -> Option<Failure>;

/// The findings of `kafka` that need the last polls, which read each log from its start.
const OF_LAST_POLLS: [&str; 2] = ["lost-write", "unseen"];

const CHOICES: &str = "\
Say what confirmed writes survive, with `system.durable`:
  true    power cuts
  \"kill\"  SIGKILL, while the machine stays up
  \"stop\"  a gentle stop with SIGTERM
  false   no restart, as in a store in memory";

/// See [`OwnWorkload::excuse`](squall_run::system::own_workload::OwnWorkload::excuse).
pub(super) fn excuse(
    workload: &Workload,
    failure: &Failure,
    records: &[OperationRecord],
    restarts: &[Restart],
    judge: Judge<'_>,
) -> Option<Loss> {
    let service = workload.settings.service;
    let is_unstated = workload.durability == Durability::Unstated;
    // An echo has no state to lose. And a check that was undecided has shown no loss to ask about.
    if ![LINEARIZABLE, service.name_property()].contains(&failure.property.as_str())
        || service == Service::Echo
        || is_unstated && failure.kind != FailureKind::Safety
    {
        return None;
    }
    let unclaimed = list_unclaimed(workload, records, restarts);
    let first = unclaimed.first()?;
    let unexplained = if service == Service::Effects {
        let history = record_effects(workload, records, &unclaimed);
        effects::judge::judge(workload, &Vec::from_iter(records), &history)
    } else {
        let other =
            find_invention(service, records, judge).or_else(|| check_lives(workload, records, &unclaimed, judge));
        if service.is_set() {
            add_duplicates(other, failure)
        } else {
            other
        }
    };
    Some(match unexplained {
        Some(other) => Loss::Unexplained(other),
        None if is_unstated => Loss::Unclaimed(ask_for_claim(failure, first)),
        None => Loss::Allowed,
    })
}

/// Returns the restarts that `system.durable` does not cover, and that a result can show.
pub(super) fn list_unclaimed<'r>(
    workload: &Workload,
    records: &[OperationRecord],
    restarts: &'r [Restart],
) -> Vec<&'r Restart> {
    let last_result = records.iter().filter_map(find_return).max();
    let unclaimed = restarts
        .iter()
        .filter(|restart| !workload.durability.survives(restart.shutdown))
        .filter(|restart| !workload.lossless_nodes.contains(&restart.node));
    unclaimed.filter(|restart| Some(restart.at) <= last_result).collect()
}

/// Returns a history of effects in which those may be missing whose requests began before the last of `restarts`.
///
/// A duplicate is no loss, even if a lost key of idempotency has caused it.
pub(super) fn record_effects(workload: &Workload, records: &[OperationRecord], restarts: &[&Restart]) -> History {
    let lost_until = restarts.last().map(|restart| restart.at);
    effects::judge::record(&workload.settings, &Vec::from_iter(records), lost_until)
}

/// Adds the duplicates of a set, which are among the findings of `failure`, to what else no loss explains.
fn add_duplicates(unexplained: Option<Failure>, failure: &Failure) -> Option<Failure> {
    let is_of_duplicates = |it: &&Failure| it.rule() == DUPLICATED;
    let Some(duplicates) = failure.others.iter().chain([failure]).find(is_of_duplicates) else {
        return unexplained;
    };
    let duplicates = Failure {
        others: Vec::new(),
        ..duplicates.clone()
    };
    let mut unexplained = unexplained.unwrap_or_else(|| duplicates.clone());
    if !unexplained
        .others
        .iter()
        .chain([&unexplained])
        .any(|it| is_of_duplicates(&it))
    {
        unexplained.others.push(duplicates);
    }
    Some(unexplained)
}

fn ask_for_claim(failure: &Failure, first: &Restart) -> Failure {
    let how = match first.shutdown {
        Shutdown::Gentle | Shutdown::Overdue => "was stopped",
        Shutdown::Kill => "was killed",
        Shutdown::PowerCut => "lost its power",
    };
    let message = format!(
        "the history is wrong unless a restart may lose confirmed writes, and {} {how} at t={}. Set `system.durable` \
         to true, \"kill\", \"stop\" or false",
        first.node,
        Duration(first.at.0)
    );
    Failure {
        kind: FailureKind::Inconclusive,
        property: "durable".to_owned(),
        signature: "durable/unstated".to_owned(),
        message,
        details: format!(
            "{CHOICES}\nIf they must survive, this is {}: {}",
            failure.signature, failure.message
        ),
        ..failure.clone()
    }
}

fn find_return(record: &OperationRecord) -> Option<Time> {
    record.returned.as_ref().map(|(time, _)| *time)
}

/// Returns the operation with an unknown outcome, so that it may have taken effect or not. A refusal stays one.
fn doubt(record: &OperationRecord) -> OperationRecord {
    let mut doubted = record.clone();
    doubted.returned.take_if(|_| !record.is_refused());
    doubted
}

fn is_read(record: &OperationRecord) -> bool {
    to_body(&record.operation).is_some_and(|body| body["type"] == "read" || body["type"] == "poll")
}

fn is_violation(failure: &Failure) -> bool {
    failure.kind == FailureKind::Safety
}

/// Finds a read that no loss explains, since it has more than was written.
fn find_invention(service: Service, records: &[OperationRecord], judge: Judge<'_>) -> Option<Failure> {
    if service.is_counter() {
        // Each total must be the sum of some of the adds.
        let doubt_add = |record: &OperationRecord| if is_read(record) { record.clone() } else { doubt(record) };
        // A total that is lower than one before it may be a loss.
        let is_invention = |it: &Failure| is_violation(it) && it.rule() != STALE_READ;
        return judge(&Vec::from_iter(records.iter().map(doubt_add))).filter(is_invention);
    }
    // The event in which each value was first sent to be written.
    let mut first_writes: BTreeMap<Item, u64> = BTreeMap::new();
    for record in records.iter().filter(|record| !record.is_refused()) {
        for item in list_written(record) {
            first_writes.entry(item).or_insert(record.event);
        }
    }
    for read in records.iter().filter(|it| it.returned.is_some() && !it.is_refused()) {
        let seen = list_seen(service, read);
        // A missing key reads as null.
        let is_invented =
            |item: &Item| item.1 != "null" && first_writes.get(item).is_none_or(|at| Some(*at) > read.end);
        if !seen.iter().any(is_invented) && !has_repeated_element(read) {
            continue;
        }
        // The check words the failure. It gets the read and its sources alone, so that no loss comes first.
        let mut excerpt = Vec::new();
        for record in records.iter().filter(|record| Some(record.event) < read.end) {
            if record.event == read.event {
                excerpt.push(read.clone());
            } else if list_written(record).iter().any(|item| seen.contains(item)) {
                excerpt.push(doubt(record));
            }
        }
        if let Some(failure) = judge(&excerpt).filter(is_violation) {
            return Some(failure);
        }
    }
    None
}

/// Returns whether a transaction has read a list with an element twice. Each is appended only once.
fn has_repeated_element(read: &OperationRecord) -> bool {
    let response = read.returned.as_ref().map(|(_, reply)| to_response(reply));
    let response = response.unwrap_or_default();
    let mut lists = list_items(&response["txn"]).iter().map(|step| list_items(&step[2]));
    lists.any(|list| sort::distinct(list.iter().map(Value::to_string)).len() < list.len())
}

/// Returns the start and the end of each life that must be right by itself.
fn list_lives(workload: &Workload, restarts: &[&Restart]) -> Vec<(Option<Time>, Option<Time>)> {
    let mut lives = Vec::new();
    let mut start = None;
    for restart in restarts {
        lives.push((start, Some(restart.at)));
        start = Some(restart.at);
        if !workload.is_one_process || restart.is_of_child {
            start = restarts.last().map(|last| last.at.max(workload.settings.faults_end));
            break;
        }
    }
    lives.push((start, None));
    lives
}

fn check_lives(
    workload: &Workload,
    records: &[OperationRecord],
    restarts: &[&Restart],
    judge: Judge<'_>,
) -> Option<Failure> {
    let service = workload.settings.service;
    let is_last_read = |record: &&OperationRecord| record.call >= workload.settings.faults_end && is_read(record);
    let last_reads_begin = records.iter().find(is_last_read).map(|record| record.call);
    for (start, end) in list_lives(workload, restarts) {
        let has_last_reads = end.is_none() && start < last_reads_begin;
        // Until the last reads, a set or a counter may lag by any amount, unless its reads must be current.
        let can_converge = has_last_reads || !(service.is_set() || service.is_counter());
        if can_converge || workload.settings.has_current_reads {
            let life = Life::new(service, records, start, end);
            let counts = |it: &Failure| {
                it.is_undecided() && can_converge
                    || is_violation(it) && (has_last_reads || !OF_LAST_POLLS.contains(&it.rule()))
            };
            if let Some(mut failure) = judge(&life.list_operations()).filter(counts) {
                failure.details = format!("{}\n{}", life.describe(), failure.details);
                return Some(failure);
            }
        }
    }
    None
}

/// The time between two restarts. The first life has no start, and the last has no end.
struct Life<'a> {
    service: Service,
    records: &'a [OperationRecord],
    start: Option<Time>,
    end: Option<Time>,
    /// What the operations that began before the start have written, or may have.
    old: BTreeSet<Item>,
    /// Those of them that no operation can have written since. They stand for the value that a key began with.
    initial: BTreeSet<Item>,
}

impl<'a> Life<'a> {
    fn new(service: Service, records: &'a [OperationRecord], start: Option<Time>, end: Option<Time>) -> Self {
        let mut old = BTreeSet::new();
        let mut recent = BTreeSet::new();
        for record in records.iter().filter(|record| !record.is_refused()) {
            if Some(record.call) <= start {
                old.extend(list_written(record));
            }
            // A request without a result may have been held up, and arrive after the restart.
            if find_return(record).is_none_or(|time| Some(time) >= start) {
                recent.extend(list_written(record));
            }
        }
        let initial = old.difference(&recent).cloned().collect();
        Self {
            service,
            records,
            start,
            end,
            old,
            initial,
        }
    }

    fn describe(&self) -> String {
        match self.start {
            None => "This was before any restart that may lose writes.".to_owned(),
            Some(start) => format!(
                "No restart explains this. What was written until t={} counts as missing here.",
                Duration(start.0)
            ),
        }
    }

    /// Returns the history of a system that began empty at the start, and is right if this life is.
    fn list_operations(&self) -> Vec<OperationRecord> {
        let is_before_end = |time: Time| self.end.is_none_or(|end| time < end);
        let mut operations = Vec::new();
        for record in self.records.iter().filter(|record| is_before_end(record.call)) {
            if Some(record.call) <= self.start {
                // A total does not show which adds it has, so the old ones cannot be taken out of it.
                operations.extend((self.service.is_counter() && !is_read(record)).then(|| doubt(record)));
            } else if find_return(record).is_some_and(is_before_end) {
                operations.extend(self.remove_old_values(record.clone()));
            } else {
                operations.extend(self.remove_old_values(doubt(record)));
            }
        }
        operations
    }

    /// Returns the operation without what it has seen of earlier lives, or `None` if it then says nothing.
    fn remove_old_values(&self, mut record: OperationRecord) -> Option<OperationRecord> {
        if self.start.is_none() || record.is_refused() {
            return Some(record);
        }
        let mut request = to_body(&record.operation)?;
        let repeats_old_value = list_written(&record).iter().any(|item| self.old.contains(item));
        match (&record.operation, &mut record.returned) {
            (Operation::Read { .. }, Some((_, reply))) => {
                let item = to_item(&request["key"], &to_response(reply));
                if self.initial.contains(&item) {
                    *reply = Reply::Value { value: "".into() };
                } else if self.old.contains(&item) {
                    return None;
                }
            }
            // It does not say which value it has found, and that may be an old one.
            (Operation::Cas { .. }, Some((_, Reply::Swapped { swapped: false }))) => return None,
            (Operation::Cas { key, to, .. }, returned) if self.is_old(&request["key"], &request["from"]) => {
                if let Some((_, reply)) = returned {
                    *reply = Reply::Done;
                }
                record.operation = Operation::Write {
                    key: *key,
                    value: to.clone(),
                };
            }
            // An element may be added twice, and no read of this life will have it.
            _ if self.service.is_set() && repeats_old_value => return None,
            (Operation::Append { .. }, Some((_, reply))) => {
                let mut response = to_response(reply);
                self.remove_old_elements(&mut response);
                if self.service == Service::TxnRegister {
                    self.remove_old_registers(&mut request, &mut response);
                }
                *reply = to_reply(response);
                record.operation = to_operation(&request);
            }
            _ => {}
        }
        Some(record)
    }

    fn is_old(&self, key: &Value, value: &Value) -> bool {
        self.old.contains(&to_item(key, value))
    }

    /// Takes the old elements out of the sets, logs and lists of a response.
    fn remove_old_elements(&self, response: &mut Value) {
        let Value::Object(fields) = response else { return };
        for (name, field) in fields {
            match (name.as_str(), field) {
                ("value" | "messages", Value::Array(set)) => set.retain(|element| !self.is_old(&Value::Null, element)),
                ("msgs", Value::Object(logs)) => {
                    for (key, log) in logs {
                        if let Value::Array(log) = log {
                            log.retain(|pair| !self.is_old(&key.as_str().into(), &pair[1]));
                        }
                    }
                }
                ("txn", Value::Array(steps)) if self.service == Service::TxnList => {
                    for step in steps.iter_mut().filter_map(Value::as_array_mut) {
                        if let [_, key, Value::Array(list)] = &mut step[..] {
                            list.retain(|element| !self.is_old(key, element));
                        }
                    }
                }
                _ => {}
            }
        }
    }

    /// Does to the reads of a transaction what [`Self::remove_old_values`] does to a read of `lin-kv`.
    fn remove_old_registers(&self, request: &mut Value, response: &mut Value) {
        let mut asked_steps = Vec::new();
        let mut done_steps = Vec::new();
        for (asked, done) in list_items(&request["txn"]).iter().zip(list_items(&response["txn"])) {
            let item = to_item(&done[1], &done[2]);
            if done[0] != "r" || !self.old.contains(&item) {
                done_steps.push(done.clone());
            } else if self.initial.contains(&item) {
                // The request has null in the place of the result.
                done_steps.push(asked.clone());
            } else {
                continue;
            }
            asked_steps.push(asked.clone());
        }
        request["txn"] = asked_steps.into();
        response["txn"] = done_steps.into();
    }
}
