//! The transactions of a history, indexed for checking isolation levels.
//!
//! Keys and values get small numbers, and each version is mapped to its writer. A failed transaction is kept as an
//! empty one, but its attempted writes are remembered. A transaction of unknown outcome counts once one of its writes
//! has been read; otherwise it need not have happened.

use std::borrow::Cow;
use std::hash::BuildHasher;
use std::ops::Range;

use hashbrown::{HashMap, HashTable};
use rustc_hash::FxBuildHasher;

use crate::history::{Atom, History, Op, Operation, OperationId, Output, OwnedValue, Value};
use crate::sort;
use checker_core::internal::{Access, Hint, PackedAtom, access, accesses};

/// The virtual transaction that wrote the initial state.
pub(super) const START: u32 = 0;

/// The most steps of a transaction that are searched one by one. A longer one gets an index of its writes.
const SCANNED_MAX: usize = 32;

/// One step of a transaction, with its key as an index.
#[derive(Clone, Copy, Debug)]
pub(super) enum MicroOp {
    Read(u32, Atom),
    Write(u32, Atom),
    Append(u32),
}

/// A [`MicroOp`] packed into two thirds of the space.
#[derive(Clone, Copy)]
struct PackedStep {
    key: u32,
    verb: Verb,
    /// For a write or append, whether it is the transaction's last one to this key.
    is_last: bool,
    value: PackedAtom,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verb {
    Read,
    Write,
    Append,
}

/// The step that wrote a value to a key.
#[derive(Clone, Copy)]
struct WriteSite {
    step: u32,
    /// The writing transaction, or [`SEVERAL`] if other steps wrote the same value.
    txn: u32,
}

const SEVERAL: u32 = u32::MAX;

/// A hint on a write that is known to have taken effect.
#[derive(Clone, Copy)]
pub(super) struct WriteHint {
    pub(super) txn: u32,
    pub(super) key: u32,
    pub(super) step: usize,
    pub(super) hint: Hint,
}

/// A transaction that took effect, or may have.
#[derive(Clone, Copy, Debug)]
pub(super) struct Txn {
    /// `None` for [`START`].
    pub(super) id: Option<OperationId>,
    pub(super) client: u32,
    pub(super) call: u64,
    /// The response time, or `None` if the outcome is unknown.
    pub(super) returned: Option<u64>,
    /// Whether the transaction certainly took effect. An uncertain one that has returned cannot take effect later.
    pub(super) is_certain: bool,
    steps: (u32, u32),
}

/// The writer of a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Writer {
    /// A transaction, the global index of its step, and whether that was its last write to the key.
    Txn { txn: u32, step: usize, is_last: bool },
    /// A failed transaction.
    Failed(OperationSource),
    /// The value was written more than once, so the writer is ambiguous.
    Several,
}

/// Locates a failed operation, either in the history or among those dropped on import.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OperationSource {
    History(OperationId),
    Dropped(usize),
}

pub(super) struct Database<'h> {
    pub(super) history: &'h History,
    pub(super) txns: Vec<Txn>,
    steps: Vec<PackedStep>,
    /// The object and the register of each key.
    pub(super) keys: Vec<(Atom, Atom)>,
    pub(super) is_list: Vec<bool>,
    /// The initial value of each key.
    initial: Vec<OwnedValue>,
    /// One table per key, hashed by value. The tables of the active keys stay in cache, whereas a single table would
    /// not.
    written: Vec<HashTable<WriteSite>>,
    /// For each transaction of more than [`SCANNED_MAX`] steps: its writes and appends as `(key, step)`, ascending.
    indexed: HashMap<u32, Vec<(u64, u32)>, FxBuildHasher>,
    aborted: HashMap<(u32, Atom), OperationSource, FxBuildHasher>,
    pub(super) hints: Vec<WriteHint>,
}

/// The reason that a history cannot be analyzed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Unanalyzable(pub(super) String);

impl<'h> Database<'h> {
    /// Indexes the operations yielded by `ids`, along with the failed operations dropped on import.
    pub(super) fn new(
        history: &'h History,
        initial: &[(OwnedValue, OwnedValue)],
        ids: impl Iterator<Item = (OperationId, Operation)>,
    ) -> Self {
        let mut database = Database {
            history,
            txns: vec![Txn {
                id: None,
                client: u32::MAX,
                call: 0,
                returned: Some(0),
                is_certain: true,
                steps: (0, 0),
            }],
            steps: Vec::new(),
            keys: Vec::new(),
            is_list: Vec::new(),
            initial: Vec::new(),
            written: Vec::new(),
            indexed: HashMap::default(),
            aborted: HashMap::default(),
            hints: Vec::new(),
        };
        // `key` searches by bisection, since every register may have an initial value.
        let mut initial = Cow::Borrowed(initial);
        if !initial.is_sorted_by(|one, other| one.0 <= other.0) {
            sort::by(initial.to_mut(), &|one, other| one.0.cmp(&other.0));
        }
        let initial = &*initial;
        let mut places = HashMap::default();
        for (id, operation) in ids {
            database.add(id, &operation, &mut places, initial);
        }
        for (place, failed) in history.import().failed.iter().enumerate() {
            database.fail(OperationSource::Dropped(place), failed, &mut places, initial);
        }
        database
    }

    fn key(
        &mut self,
        object: Atom,
        register: Atom,
        places: &mut HashMap<(Atom, Atom), u32, FxBuildHasher>,
        initial: &[(OwnedValue, OwnedValue)],
    ) -> u32 {
        *places.entry((object, register)).or_insert_with(|| {
            self.keys.push((object, register));
            self.is_list.push(false);
            self.written.push(HashTable::new());
            let held = if initial.is_empty() {
                None
            } else {
                let register = OwnedValue::from(self.history.value(register));
                let place = initial.partition_point(|(name, _)| *name < register);
                initial.get(place).filter(|(name, _)| *name == register)
            };
            self.initial
                .push(held.map_or(OwnedValue::Null, |(_, value)| value.clone()));
            self.keys.len() as u32 - 1
        })
    }

    fn add(
        &mut self,
        id: OperationId,
        operation: &Operation,
        places: &mut HashMap<(Atom, Atom), u32, FxBuildHasher>,
        initial: &[(OwnedValue, OwnedValue)],
    ) {
        if operation.output == Some(Output::Done(false)) {
            self.fail(OperationSource::History(id), operation, places, initial);
            let end = self.steps.len() as u32;
            self.txns.push(Txn {
                id: Some(id),
                client: operation.client,
                call: operation.call,
                returned: operation.returned,
                is_certain: true,
                steps: (end, end),
            });
            return;
        }
        let Op::Txn {
            key: object,
            value: Atom::List(items),
        } = operation.op
        else {
            return;
        };
        let mut read = match operation.output {
            Some(Output::Value(Atom::List(list))) => Some(self.history.list(list).iter()),
            _ => None,
        };
        let (txn, start) = (self.txns.len() as u32, self.steps.len() as u32);
        for &item in self.history.list(items) {
            let mut hints = Vec::new();
            let (verb, register, value) = match access(self.history, item, |hint| hints.push(hint)) {
                Some(Access::Read(register)) => (Verb::Read, register, read.as_mut().and_then(Iterator::next).copied()),
                Some(Access::Write(register, value)) => (Verb::Write, register, Some(value)),
                Some(Access::Append(register, value)) => (Verb::Append, register, Some(value)),
                None => continue,
            };
            let key = self.key(object, register, places, initial);
            let Some(value) = value else { continue };
            // A register that holds the empty list reads like one that holds nothing.
            let is_empty =
                verb != Verb::Append && matches!(value, Atom::List(list) if self.history.list(list).is_empty());
            let value = if is_empty { Atom::Null } else { value };
            self.is_list[key as usize] |= verb == Verb::Append;
            if verb != Verb::Read {
                self.wrote(txn, start, key, value);
            }
            self.steps.push(PackedStep {
                key,
                verb,
                is_last: true,
                value: PackedAtom::new(value),
            });
            if operation.output.is_some() {
                self.hints.extend(hints.into_iter().map(|hint| WriteHint {
                    txn,
                    key,
                    step: self.steps.len() - 1,
                    hint,
                }));
            }
        }
        self.txns.push(Txn {
            id: Some(id),
            client: operation.client,
            call: operation.call,
            returned: operation.returned,
            is_certain: operation.output.is_some(),
            steps: (start, self.steps.len() as u32),
        });
        if self.range(txn).len() > SCANNED_MAX {
            self.index_writes(txn);
        }
    }

    /// Indexes the writes of a long transaction, and marks the last one to each key.
    fn index_writes(&mut self, txn: u32) {
        let steps = self.range(txn).filter(|&step| self.steps[step].verb != Verb::Read);
        let mut writes: Vec<(u64, u32)> = steps.map(|step| (self.steps[step].key.into(), step as u32)).collect();
        writes.sort_unstable();
        for pair in writes.windows(2) {
            self.steps[pair[0].1 as usize].is_last = pair[0].0 != pair[1].0;
        }
        self.indexed.insert(txn, writes);
    }

    /// Notes the write that will be the next step of `txn`, whose first step is `start`.
    fn wrote(&mut self, txn: u32, start: u32, key: u32, value: Atom) {
        for earlier in self.steps[start as usize..].iter_mut().take(SCANNED_MAX) {
            earlier.is_last &= earlier.key != key;
        }
        let value_of = |written: &WriteSite| self.steps[written.step as usize].value.get();
        let new = WriteSite {
            step: self.steps.len() as u32,
            txn,
        };
        self.written[key as usize]
            .entry(
                hash(value),
                |known| value_of(known) == value,
                |known| hash(value_of(known)),
            )
            .and_modify(|known| {
                // A register may be set to one value twice by one transaction.
                let is_own = !self.is_list[key as usize] && known.txn == txn;
                *known = WriteSite {
                    txn: if is_own { txn } else { SEVERAL },
                    ..new
                };
            })
            .or_insert(new);
    }

    fn fail(
        &mut self,
        source: OperationSource,
        operation: &Operation,
        places: &mut HashMap<(Atom, Atom), u32, FxBuildHasher>,
        initial: &[(OwnedValue, OwnedValue)],
    ) {
        let Op::Txn { key: object, value } = operation.op else {
            return;
        };
        for access in accesses(self.history, value).unwrap_or_default() {
            let (register, value) = match access {
                Access::Read(_) => continue,
                Access::Write(register, value) | Access::Append(register, value) => (register, value),
            };
            let key = self.key(object, register, places, initial);
            self.is_list[key as usize] |= matches!(access, Access::Append(..));
            self.aborted.entry((key, value)).or_insert(source);
        }
    }

    /// Returns the total number of steps in all transactions.
    pub(super) fn step_count(&self) -> usize {
        self.steps.len()
    }

    /// Returns the global indices of the steps of `txn`.
    pub(super) fn range(&self, txn: u32) -> Range<usize> {
        let (start, end) = self.txns[txn as usize].steps;
        start as usize..end as usize
    }

    pub(super) fn steps(&self, txn: u32) -> impl Iterator<Item = MicroOp> {
        self.steps[self.range(txn)].iter().map(|step| match step.verb {
            Verb::Read => MicroOp::Read(step.key, step.value.get()),
            Verb::Write => MicroOp::Write(step.key, step.value.get()),
            Verb::Append => MicroOp::Append(step.key),
        })
    }

    /// The steps in which `txn` wrote or appended to `key`, with their values.
    pub(super) fn writes(&self, txn: u32, key: u32) -> impl DoubleEndedIterator<Item = (usize, Atom)> {
        self.writes_before(txn, key, self.range(txn).end)
    }

    /// Like [`writes`](Self::writes), but only those before the step `end`.
    pub(super) fn writes_before(
        &self,
        txn: u32,
        key: u32,
        end: usize,
    ) -> impl DoubleEndedIterator<Item = (usize, Atom)> {
        let range = self.range(txn);
        let (scanned, indexed) = if range.len() <= SCANNED_MAX {
            (range.start..end, &[][..])
        } else {
            let writes = &self.indexed[&txn];
            let find = |step: usize| writes.partition_point(|&write| write < (key.into(), step as u32));
            (0..0, &writes[find(0)..find(end)])
        };
        let places = scanned.chain(indexed.iter().map(|&(_, step)| step as usize));
        places.filter_map(move |place| {
            let step = &self.steps[place];
            (step.key == key && step.verb != Verb::Read).then(|| (place, step.value.get()))
        })
    }

    /// The keys that `txn` wrote or appended to, each once.
    pub(super) fn keys_written(&self, txn: u32) -> impl Iterator<Item = u32> {
        let steps = self.steps[self.range(txn)].iter();
        steps
            .filter(|step| step.verb != Verb::Read && step.is_last)
            .map(|step| step.key)
    }

    /// Returns the writer of `value` to `key`. A failed transaction is returned only if there is no other writer.
    pub(super) fn writer(&self, key: u32, value: Atom) -> Option<Writer> {
        let is_it = |written: &WriteSite| self.steps[written.step as usize].value.get() == value;
        match self.written[key as usize].find(hash(value), is_it) {
            None => self.aborted.get(&(key, value)).copied().map(Writer::Failed),
            Some(WriteSite { txn: SEVERAL, .. }) => Some(Writer::Several),
            Some(&WriteSite { step, txn }) => Some(Writer::Txn {
                txn,
                step: step as usize,
                is_last: self.steps[step as usize].is_last,
            }),
        }
    }

    /// Returns whether `value` is the register's initial value. Null and the empty list are equivalent.
    pub(super) fn is_initial(&self, key: u32, value: Atom) -> bool {
        let initial = self.initial[key as usize].as_value();
        let is_empty = |value: Value<'_>| match value {
            Value::Null => true,
            Value::List(items) => items.is_empty(),
            Value::Integer(_) | Value::Text(_) | Value::Other(_) => false,
        };
        let value = self.history.value(value);
        initial == value || is_empty(initial) && is_empty(value)
    }

    /// Returns the initial length of a list.
    pub(super) fn initial_items(&self, key: u32) -> usize {
        match &self.initial[key as usize] {
            OwnedValue::List(items) => items.len(),
            _ => 0,
        }
    }

    /// Returns whether the list initially held `item` at index `place`.
    pub(super) fn is_initial_item(&self, key: u32, place: usize, item: Atom) -> bool {
        match &self.initial[key as usize] {
            OwnedValue::List(items) => items
                .get(place)
                .is_some_and(|held| held.as_value() == self.history.value(item)),
            _ => false,
        }
    }

    /// Formats a key for messages.
    pub(super) fn name(&self, key: u32) -> String {
        let (object, register) = self.keys[key as usize];
        match self.history.value(object) {
            Value::Null => self.history.value(register).to_string(),
            object => format!("{} of {object}", self.history.value(register)),
        }
    }

    /// Looks up a failed operation.
    pub(super) fn failed(&self, source: OperationSource) -> Operation {
        match source {
            OperationSource::History(id) => self.history.operation(id),
            OperationSource::Dropped(place) => self.history.import().failed[place],
        }
    }
}

fn hash(value: Atom) -> u64 {
    FxBuildHasher.hash_one(value)
}
