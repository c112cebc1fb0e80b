//! Turns requests to etcd into operations on values.
//!
//! If every request touches a single key, they become reads, writes and compare-and-sets; otherwise they become
//! transactions. etcd speaks of revisions and leases, which no model has. They are translated where the file ties them
//! to a value or a key. Elsewhere the operation claims less than etcd did, so a correct history never fails, and a note
//! says how often.
//!
//! Requests become reads, writes and compare-and-sets if each is about one key, and transactions otherwise. A condition
//! is checked if some response shows which value belongs to its revision. Revoking a lease deletes the keys whose last
//! put had that lease.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::etcd::{Condition, Found, Range, Step};
use super::{Call, Request, etcd};
use crate::History;
use crate::formats::builder::Builder;
use crate::formats::builder::times::Scale;
use crate::formats::error::{HistoryError, Place};
use crate::formats::records::problem::Problem;
use crate::import::Note;
use crate::op::{Op, Output};
use crate::operation::Operation;
use crate::value::{Atom, Value};

/// Adds the operations of `calls`, which hold `bytes` of memory. Returns the place of each operation.
pub(super) fn translate(
    builder: &mut Builder<'_>,
    calls: &[Call],
    scale: Scale,
    bytes: usize,
) -> Result<Vec<Place>, HistoryError> {
    let facts = Facts::gather(builder, calls);
    let mut translator = Translator {
        builder,
        facts,
        scale,
        places: Vec::new(),
        weakened: 0,
        reads: 0,
    };
    for call in calls {
        let added = match &call.request {
            Request::Store(request) if request.refusal.is_some() => {
                translator.builder.history.import.failed.push(Operation {
                    client: call.client,
                    call: scale.apply(call.call),
                    returned: call.returned.map(|returned| scale.apply(returned)),
                    op: request.op,
                    output: None,
                });
                Ok(())
            }
            Request::Store(request) => translator.add(call, request.op, Some(request.output)),
            Request::Etcd(request) => translator.translate(call, request),
        };
        added.map_err(|problem| call.place.refuse(problem.what))?;
        // A range reads every key that it covers. Equal ranges share their lists here, but not in a check.
        let own = size_of_val(&translator.places[..]) + 32 * translator.reads;
        translator.builder.limit(bytes + own, call.place)?;
    }
    if calls.iter().any(|call| matches!(call.request, Request::Etcd(_))) {
        let mut text = "etcd's revisions, versions and counts, which only serve to find values".to_owned();
        if translator.weakened > 0 {
            text += &format!(
                "; conditions, keys and leases whose values the file does not show: {}",
                translator.weakened
            );
        }
        translator.builder.note(Note::new("not checked", text));
    }
    Ok(translator.places)
}

/// A put that happened or may have.
struct Put<'c> {
    call: &'c Call,
    revision: i64,
    lease: i64,
}

/// What the whole file says about its keys.
#[derive(Default)]
struct Facts<'c> {
    /// Whether every request touches a single key.
    is_single: bool,
    /// Every key, in ascending order.
    keys: Vec<Atom>,
    /// The value of each key at each known revision.
    values: HashMap<(Atom, i64), Atom, FxBuildHasher>,
    /// How often each value was put to a key.
    written: HashMap<(Atom, Atom), u32, FxBuildHasher>,
    puts: HashMap<Atom, Vec<Put<'c>>, FxBuildHasher>,
    /// The keys that were put with each lease.
    leased: HashMap<i64, Vec<Atom>, FxBuildHasher>,
}

/// Returns the branches of `request` that ran or may have.
fn branches<'r>(call: &Call, request: &'r etcd::Request) -> Vec<&'r [Step]> {
    match call.returned {
        Some(_) if request.is_refused => vec![&request.on_failure],
        Some(_) => vec![&request.on_success],
        None => vec![&request.on_success, &request.on_failure],
    }
}

/// Returns a value as reads show it. The recorder hashes a long one, except where a transaction puts it.
fn as_read(history: &History, value: Atom) -> Atom {
    let Value::Text(text) = history.value(value) else {
        return value;
    };
    // FNV-1a.
    let mix = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    let hashed = || history.atom(Value::Text(&format!("hash {}", text.bytes().fold(0x811c_9dc5, mix))));
    if text.len() < 20 {
        value
    } else {
        hashed().unwrap_or(value)
    }
}

impl<'c> Facts<'c> {
    fn gather(builder: &Builder<'_>, calls: &'c [Call]) -> Self {
        let mut facts = Facts {
            is_single: true,
            ..Facts::default()
        };
        for call in calls {
            let Request::Etcd(request) = &call.request else {
                continue;
            };
            let branches = branches(call, request);
            let steps = || branches.iter().copied().flatten();
            let conditioned = request.conditions.iter().map(|condition| Some(condition.key));
            // A refused compare-and-set is about the key that it would have written.
            let mut keys: Vec<_> = steps()
                .chain(request.on_success.first())
                .map(Step::key)
                .chain(conditioned)
                .collect();
            keys.dedup();
            facts.is_single &= matches!(keys[..], [] | [Some(_)]) && branches.iter().all(|steps| steps.len() <= 1);
            facts.keys.extend(keys.into_iter().flatten());
            steps().for_each(|step| facts.learn(&builder.history, call, request.revision, step));
        }
        facts.keys.sort_unstable();
        facts.keys.dedup();
        builder.sort(&mut facts.keys);
        for keys in facts.leased.values_mut() {
            keys.sort_unstable();
            keys.dedup();
        }
        facts
    }

    fn learn(&mut self, history: &History, call: &'c Call, revision: i64, step: &Step) {
        match *step {
            Step::Range(ref range) => {
                for found in &range.found {
                    self.keys.push(found.key);
                    self.values
                        .extend(found.value.map(|value| ((found.key, found.revision), value)));
                }
            }
            Step::Put { key, value, lease } => {
                let value = as_read(history, value);
                if call.returned.is_some() {
                    self.values.insert((key, revision), value);
                }
                *self.written.entry((key, value)).or_default() += 1;
                self.puts.entry(key).or_default().push(Put { call, revision, lease });
                if lease != 0 {
                    self.leased.entry(lease).or_default().push(key);
                }
            }
            Step::Delete { .. } => {}
        }
    }

    /// Returns the value that a key must have for `condition` to hold, if any response revealed it.
    fn expect(&self, condition: &Condition) -> Option<Atom> {
        match condition.revision? {
            0 => Some(Atom::Null),
            revision => self.values.get(&(condition.key, revision)).copied(),
        }
    }

    /// Returns the value that a range found, if the file shows it. Revision 0 stands for none that was recorded.
    fn find_value(&self, found: &Found) -> Option<Atom> {
        let by_revision = || {
            self.values
                .get(&(found.key, found.revision))
                .filter(|_| found.revision != 0)
        };
        found.value.or_else(|| by_revision().copied())
    }

    /// Returns whether `key` had `lease` when `call` revoked it at `revision`, or `None` if the file leaves that open.
    /// A key that was deleted meanwhile counts as having it, since deleting it again changes nothing.
    fn has_lease(&self, key: Atom, lease: i64, call: &Call, revision: i64) -> Option<bool> {
        let returned = call.returned?;
        let puts = self.puts[&key].iter().filter(|put| put.call.call <= returned);
        let is_before = |put: &&Put<'_>| {
            put.call
                .returned
                .is_some_and(|end| end < call.call || put.revision <= revision)
        };
        let last = puts
            .clone()
            .filter(is_before)
            .max_by_key(|put| (put.revision, put.call.call));
        let has_lease = last.is_some_and(|put| put.lease == lease);
        let mut unknown = puts.filter(|put| put.call.returned.is_none());
        unknown
            .all(|put| (put.lease == lease) == has_lease)
            .then_some(has_lease)
    }
}

struct Translator<'t, 'o> {
    builder: &'t mut Builder<'o>,
    facts: Facts<'t>,
    scale: Scale,
    places: Vec<Place>,
    /// How often an operation claims less than etcd did.
    weakened: usize,
    /// The number of reads in transactions.
    reads: usize,
}

/// The accesses of a transaction and the results of its reads.
#[derive(Default)]
struct Transaction {
    accesses: Vec<Atom>,
    results: Vec<Atom>,
}

impl Translator<'_, '_> {
    /// Adds an operation of `call`, whose outcome is unknown if that of the call is or if there is no `output`.
    fn add(&mut self, call: &Call, op: Op<Atom>, output: Option<Output<Atom>>) -> Result<(), Problem> {
        let id = self.builder.invoke(call.client, self.scale.apply(call.call), op)?;
        if let Some((returned, output)) = call.returned.zip(output) {
            self.builder.complete(id, self.scale.apply(returned), output);
        }
        self.places.push(call.place);
        Ok(())
    }

    fn translate(&mut self, call: &Call, request: &etcd::Request) -> Result<(), Problem> {
        let before = self.places.len();
        if let Some(lease) = request.revoked {
            self.revoke(call, lease, request.revision)?;
        }
        for (branch, steps) in branches(call, request).into_iter().enumerate() {
            // A refusal does not say which condition failed.
            let conditions = if request.is_refused || branch == 1 {
                &[]
            } else {
                &request.conditions[..]
            };
            match steps {
                [] if request.is_refused && self.facts.is_single => self.add_refusal(call, request)?,
                [step] if self.facts.is_single => self.add_step(call, conditions, step)?,
                _ if self.facts.is_single => {}
                _ => self.add_transaction(call, conditions, steps)?,
            }
        }
        self.builder.history.import.other_requests += usize::from(self.places.len() == before);
        Ok(())
    }

    /// Deletes the keys that have `lease`, and perhaps those that may have it.
    fn revoke(&mut self, call: &Call, lease: i64, revision: i64) -> Result<(), Problem> {
        let mut together = Transaction::default();
        for key in self.facts.leased.get(&lease).cloned().unwrap_or_default() {
            let has_lease = self.facts.has_lease(key, lease, call, revision);
            self.weakened += usize::from(has_lease.is_none() && call.returned.is_some());
            let value = Atom::Null;
            match has_lease {
                Some(false) => {}
                _ if self.facts.is_single => self.add(call, Op::Write { key, value }, has_lease.map(|_| Output::Ok))?,
                Some(true) => self.write(&mut together, key, value)?,
                None => {
                    let mut alone = Transaction::default();
                    self.write(&mut alone, key, value)?;
                    let (key, value) = (Atom::Null, self.builder.intern_list(&alone.accesses)?);
                    self.add(call, Op::Txn { key, value }, None)?;
                }
            }
        }
        self.commit(call, &together)
    }

    /// Returns the value that `step` leaves.
    fn written(&self, step: &Step) -> Atom {
        match step {
            Step::Put { value, .. } => as_read(&self.builder.history, *value),
            Step::Delete { .. } | Step::Range(_) => Atom::Null,
        }
    }

    fn add_step(&mut self, call: &Call, conditions: &[Condition], step: &Step) -> Result<(), Problem> {
        let key = step.key().expect("each request is about one key");
        let from = conditions.iter().find_map(|condition| self.facts.expect(condition));
        self.weakened += usize::from(from.is_none() && !conditions.is_empty());
        let found = match step {
            Step::Range(range) => range
                .found
                .first()
                .map_or(Some(Atom::Null), |found| self.facts.find_value(found)),
            Step::Delete {
                found_nothing: true, ..
            } => Some(Atom::Null),
            Step::Put { .. } | Step::Delete { .. } => {
                let to = self.written(step);
                return match from {
                    Some(from) => self.add(call, Op::Cas { key, from, to }, Some(Output::Done(true))),
                    None => self.add(call, Op::Write { key, value: to }, Some(Output::Ok)),
                };
            }
        };
        self.weakened += usize::from(found.is_none());
        let found = found.filter(|_| call.returned.is_some());
        found.map_or(Ok(()), |value| {
            self.add(call, Op::Read { key }, Some(Output::Value(value)))
        })
    }

    /// Adds a compare-and-set that was refused. Another revision means another value only if that was put once.
    fn add_refusal(&mut self, call: &Call, request: &etcd::Request) -> Result<(), Problem> {
        if let ([condition], [step, ..]) = (&request.conditions[..], &request.on_success[..])
            && let Some(from) = self.facts.expect(condition)
            && (from == Atom::Null || self.facts.written.get(&(condition.key, from)) == Some(&1))
        {
            let (key, to) = (condition.key, self.written(step));
            return self.add(call, Op::Cas { key, from, to }, Some(Output::Done(false)));
        }
        self.weakened += 1;
        Ok(())
    }

    fn add_transaction(&mut self, call: &Call, conditions: &[Condition], steps: &[Step]) -> Result<(), Problem> {
        let mut transaction = Transaction::default();
        for condition in conditions {
            self.read(&mut transaction, condition.key, self.facts.expect(condition))?;
        }
        for step in steps {
            match *step {
                Step::Range(_) if call.returned.is_none() => {}
                Step::Range(ref range) => self.read_range(&mut transaction, range)?,
                Step::Delete {
                    key,
                    found_nothing: true,
                } => self.read(&mut transaction, key, Some(Atom::Null))?,
                Step::Put { key, .. } | Step::Delete { key, .. } => {
                    self.write(&mut transaction, key, self.written(step))?;
                }
            }
        }
        self.commit(call, &transaction)
    }

    /// Reads what a range found, and null from each other key that it covers.
    fn read_range(&mut self, transaction: &mut Transaction, range: &Range) -> Result<(), Problem> {
        let history = &self.builder.history;
        let is_covered = |key: &Atom| match &*range.end {
            _ if range.is_cut => range
                .found
                .last()
                .is_some_and(|last| history.value(*key) <= history.value(last.key)),
            "" => *key == range.start,
            "\0" => true,
            end => history.value(*key) < Value::Text(end),
        };
        let first = self
            .facts
            .keys
            .partition_point(|key| history.value(*key) < history.value(range.start));
        let covered = self.facts.keys[first..].iter().copied().take_while(is_covered);
        let mut found: HashMap<Atom, &Found, FxBuildHasher> =
            range.found.iter().map(|found| (found.key, found)).collect();
        let mut reads: Vec<_> = covered.map(|key| (key, found.remove(&key))).collect();
        // A key outside the range was read all the same.
        reads.extend(
            range
                .found
                .iter()
                .filter(|one| found.contains_key(&one.key))
                .map(|one| (one.key, Some(one))),
        );
        for (key, found) in reads {
            self.read(
                transaction,
                key,
                found.map_or(Some(Atom::Null), |found| self.facts.find_value(found)),
            )?;
        }
        Ok(())
    }

    /// Adds a read of `key`, if its `value` is known.
    fn read(&mut self, transaction: &mut Transaction, key: Atom, value: Option<Atom>) -> Result<(), Problem> {
        let Some(value) = value else {
            self.weakened += 1;
            return Ok(());
        };
        let parts = [self.builder.intern_value(Value::Text("r"))?, key];
        transaction.accesses.push(self.builder.intern_list(&parts)?);
        transaction.results.push(value);
        self.reads += 1;
        Ok(())
    }

    fn write(&mut self, transaction: &mut Transaction, key: Atom, value: Atom) -> Result<(), Problem> {
        let parts = [self.builder.intern_value(Value::Text("w"))?, key, value];
        transaction.accesses.push(self.builder.intern_list(&parts)?);
        Ok(())
    }

    fn commit(&mut self, call: &Call, transaction: &Transaction) -> Result<(), Problem> {
        if transaction.accesses.is_empty() {
            return Ok(());
        }
        let (key, value) = (Atom::Null, self.builder.intern_list(&transaction.accesses)?);
        let results = self.builder.intern_list(&transaction.results)?;
        self.add(call, Op::Txn { key, value }, Some(Output::Value(results)))
    }
}
