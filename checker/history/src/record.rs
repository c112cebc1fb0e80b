//! The compact storage of operations. A record takes 48 bytes, less than half the size of an [`Operation`], which is
//! built from it on demand.
//!
//! Also holds the table of keys.

use std::borrow::Cow;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::interned::{ListId, TextId};
use super::op::ARGUMENTS_MAX;
use super::{Atom, History, Op, Operation, OperationId, Output};

/// A packed operation, with the payloads and type tags of its values stored separately.
#[derive(Clone, Copy, Debug)]
pub struct Record {
    pub call: u64,
    /// Meaningful only if the operation completed.
    returned: u64,
    /// The arguments, followed by the response value if it fits.
    words: [u64; ARGUMENTS_MAX],
    pub client: u32,
    /// The index of the key in [`KeyTable`].
    pub key: u32,
    /// The index of the response value in the overflow list, if it does not fit in `words`.
    elsewhere: u32,
    /// Index in [`OPERATIONS`](super::OPERATIONS).
    row: u8,
    answer: OutputTag,
    kinds: [AtomTag; ARGUMENTS_MAX],
}

/// The kind of an operation's response, without its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum OutputTag {
    /// The outcome is unknown.
    None,
    Ok,
    Refused,
    Done,
    Value,
    /// A value stored in the overflow list.
    ValueElsewhere,
}

/// The type tag of a packed value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AtomTag {
    Null,
    Integer,
    Text,
    Other,
    List,
}

impl AtomTag {
    #[inline]
    fn split(value: Atom) -> (Self, u64) {
        match value {
            Atom::Null => (AtomTag::Null, 0),
            Atom::Integer(integer) => (AtomTag::Integer, integer as u64),
            Atom::Text(text) => (AtomTag::Text, text.index() as u64),
            Atom::Other(text) => (AtomTag::Other, text.index() as u64),
            Atom::List(list) => (AtomTag::List, list.index() as u64),
        }
    }

    #[inline(always)]
    fn join(self, word: u64) -> Atom {
        match self {
            AtomTag::Null => Atom::Null,
            AtomTag::Integer => Atom::Integer(word as i64),
            AtomTag::Text => Atom::Text(TextId::at(word as u32)),
            AtomTag::Other => Atom::Other(TextId::at(word as u32)),
            AtomTag::List => Atom::List(ListId::at(word as u32)),
        }
    }
}

/// An [`Atom`] packed into nine bytes instead of sixteen, for tables with millions of rows.
#[derive(Clone, Copy, Debug)]
pub struct PackedAtom(AtomTag, [u8; 8]);

impl PackedAtom {
    /// Packs `value`.
    #[inline]
    pub fn new(value: Atom) -> Self {
        let (kind, word) = AtomTag::split(value);
        Self(kind, word.to_le_bytes())
    }

    /// Returns the value that was packed.
    #[inline]
    pub fn get(self) -> Atom {
        self.0.join(u64::from_le_bytes(self.1))
    }
}

/// A selection of operations, contiguous in memory.
pub struct Run<'h> {
    history: &'h History,
    records: Cow<'h, [Record]>,
}

impl<'h> Run<'h> {
    /// Selects `ids` from `records`, borrowing them if they are already contiguous and copying them otherwise.
    #[inline]
    pub(super) fn new(history: &'h History, records: &'h [Record], ids: &[OperationId]) -> Self {
        let records = match ids {
            [first, .., last] if last.index().checked_sub(first.index()) == Some(ids.len() - 1) && ids.is_sorted() => {
                Cow::Borrowed(&records[first.index()..=last.index()])
            }
            _ => ids.iter().map(|&id| records[id.index()]).collect(),
        };
        Run { history, records }
    }

    /// Returns the operation at `index` in the selection.
    #[inline(always)]
    pub fn get(&self, index: usize) -> Operation {
        self.history.whole(&self.records[index])
    }
}

impl Record {
    /// Creates a pending operation on the key with index `key`.
    #[inline]
    pub(super) fn new(client: u32, call: u64, key: u32, op: Op<Atom>) -> Self {
        let mut record = Record {
            call,
            returned: 0,
            words: [0; ARGUMENTS_MAX],
            client,
            key,
            elsewhere: 0,
            row: op.index() as u8,
            answer: OutputTag::None,
            kinds: [AtomTag::Null; ARGUMENTS_MAX],
        };
        for (place, argument) in op.arguments().enumerate() {
            record.put(place, argument);
        }
        record
    }

    /// Returns the response time, if the operation completed.
    #[inline]
    pub fn returned(&self) -> Option<u64> {
        (self.answer != OutputTag::None).then_some(self.returned)
    }

    /// Moves the operation in time. `returned` means nothing unless it completed.
    pub fn set_times(&mut self, call: u64, returned: u64) {
        (self.call, self.returned) = (call, returned);
    }

    /// Returns `false` if the operation was refused, or `None` if it has not completed.
    #[inline]
    pub(super) fn has_succeeded(&self) -> Option<bool> {
        match self.answer {
            OutputTag::None => None,
            OutputTag::Refused => Some(false),
            OutputTag::Ok | OutputTag::Done | OutputTag::Value | OutputTag::ValueElsewhere => Some(true),
        }
    }

    /// Records the response. A value that does not fit in the record is pushed onto `elsewhere`.
    #[inline]
    pub(super) fn complete(&mut self, returned: u64, output: Output<Atom>, elsewhere: &mut Vec<Atom>) {
        self.returned = returned;
        self.answer = match output {
            Output::Ok => OutputTag::Ok,
            Output::Done(false) => OutputTag::Refused,
            Output::Done(true) => OutputTag::Done,
            Output::Value(value) if self.arguments() < ARGUMENTS_MAX => {
                self.put(self.arguments(), value);
                OutputTag::Value
            }
            Output::Value(value) => {
                self.elsewhere = elsewhere.len() as u32;
                elsewhere.push(value);
                OutputTag::ValueElsewhere
            }
        };
    }

    /// Unpacks the operation. Always inlined, because most callers use only a few fields.
    #[inline(always)]
    pub(super) fn operation(&self, keys: &[Atom], elsewhere: &[Atom]) -> Operation {
        let values = [self.value(0), self.value(1)];
        let output = match self.answer {
            OutputTag::None => None,
            OutputTag::Ok => Some(Output::Ok),
            OutputTag::Refused => Some(Output::Done(false)),
            OutputTag::Done => Some(Output::Done(true)),
            OutputTag::Value => Some(Output::Value(values[self.arguments()])),
            OutputTag::ValueElsewhere => Some(Output::Value(elsewhere[self.elsewhere as usize])),
        };
        Operation {
            client: self.client,
            call: self.call,
            returned: self.returned(),
            op: Op::of(self.row as usize, keys[self.key as usize], values),
            output,
        }
    }

    /// Index in [`OPERATIONS`](super::OPERATIONS).
    #[inline]
    pub fn row(&self) -> usize {
        self.row as usize
    }

    /// Whether `value` is among the arguments, or is the answer.
    #[inline]
    pub(super) fn mentions(&self, value: Atom, elsewhere: &[Atom]) -> bool {
        (0..ARGUMENTS_MAX).any(|place| self.value(place) == value)
            || self.answer == OutputTag::ValueElsewhere && elsewhere[self.elsewhere as usize] == value
    }

    /// Returns the last argument and the value that was answered, at less cost than the whole operation.
    #[cfg(feature = "formats")]
    #[inline]
    pub fn last_argument_and_answer(&self) -> (Option<Atom>, Option<Atom>) {
        let count = self.arguments();
        let argument = count.checked_sub(1).map(|last| self.value(last));
        (argument, (self.answer == OutputTag::Value).then(|| self.value(count)))
    }

    #[inline]
    fn arguments(&self) -> usize {
        super::OPERATIONS[self.row as usize].arguments.len()
    }

    #[inline]
    fn put(&mut self, place: usize, value: Atom) {
        (self.kinds[place], self.words[place]) = AtomTag::split(value);
    }

    #[inline(always)]
    fn value(&self, place: usize) -> Atom {
        self.kinds[place].join(self.words[place])
    }
}

/// The distinct keys of a history, in order of first appearance.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyTable {
    atoms: Vec<Atom>,
    places: HashMap<Atom, u32, FxBuildHasher>,
}

impl KeyTable {
    /// Returns the index of `key`, adding it if new. It fits in 32 bits because there are no more keys than operations.
    #[inline]
    pub(super) fn place(&mut self, key: Atom) -> u32 {
        let KeyTable { atoms, places } = self;
        if let [only] = atoms[..]
            && only == key
        {
            return 0;
        }
        *places.entry(key).or_insert_with(|| {
            atoms.push(key);
            atoms.len() as u32 - 1
        })
    }

    #[inline]
    pub(super) fn atoms(&self) -> &[Atom] {
        &self.atoms
    }
}
