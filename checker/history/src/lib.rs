//! Histories, and the files in which they are stored.
//!
//! Depend on `checker`, which re-exports this crate as `checker::history`. The paths of this crate are no stable
//! interface.
//!
//! Most of this crate reads files, which no simulated run does, so a user's development profile leaves it unoptimised.
//! The few functions that runs call for each operation are `#[inline]`. The optimised crates that call them then
//! compile them.

mod client_name;
mod clock;
mod disturbance;
#[cfg(feature = "formats")]
mod formats;
mod import;
mod imported;
mod interned;
mod op;
mod operation;
mod record;
#[doc(hidden)]
pub mod sort;
mod value;

pub use client_name::ClientName;
pub use clock::Clock;
pub use disturbance::{DISTURBANCES_MAX, Disturbance};

#[cfg(feature = "formats")]
pub use formats::{
    EventOrder, Format, HistoryError, Keys, NotAValue, Place, ReadOptions, TimeUnit, edn, jepsen, jsonl,
};
pub use import::{Import, LineNames, Note};
pub use interned::{ListId, TextId};
pub use op::{OPERATIONS, Op, OpInfo, Output};
pub use operation::{Operation, OperationId};
pub use value::{Atom, LIST_DEPTH_MAX, List, OwnedValue, SHOWN_CHARS_MAX, SHOWN_ITEMS_MAX, Value};

/// The parts that only the algorithms of `checker` use.
pub mod internal {
    #[cfg(feature = "formats")]
    pub use crate::formats::internal as formats;
    pub use crate::record::PackedAtom;
}

use interned::Interned;
use record::{KeyTable, Record, Run};

/// The path of this file, from which the engine tells a panic in this crate from one in the code under test.
pub const SOURCE: &str = file!();

/// The maximum number of operations in a history: one less than the largest 32-bit [`OperationId`].
pub const OPERATIONS_MAX: usize = u32::MAX as usize - 1;

/// The operations of a run, in the order in which they were added.
///
/// Times are unsigned integers on a clock shared by all clients, such as virtual nanoseconds or an event counter. One
/// operation precedes another if it returned *strictly* before the other was invoked. Otherwise they are concurrent,
/// even if the times are equal. A finer clock therefore makes the check stricter, but never wrong.
///
/// An operation that is never completed has an *unknown outcome*: it may take effect at any moment after its call, or
/// never.
///
/// ```
/// use checker::history::{History, Op, Output};
///
/// let mut history = History::new();
/// let write = history.invoke(1, 10, Op::write("x", "a"));
/// let lost = history.invoke(2, 12, Op::append("x", "b"));
/// history.complete(write, 20, Output::Ok);
/// let read = history.invoke(1, 21, Op::read("x"));
/// history.complete(read, 25, Output::value("ab"));
/// assert_eq!(history.operations().len(), 3);
/// assert!(history.operation(lost).returned.is_none());
/// ```
#[derive(Clone, Debug)]
pub struct History {
    records: Vec<Record>,
    keys: KeyTable,
    /// Response values that do not fit in their records.
    elsewhere: Vec<Atom>,
    /// The minimum and maximum integer argument.
    integers: Option<(i64, i64)>,
    values: Interned,
    disturbances: Vec<Disturbance>,
    import: Import,
    clock: Clock,
    simulated_clients: Option<u32>,
}

impl Default for History {
    fn default() -> Self {
        Self::new()
    }
}

impl History {
    /// Creates an empty history.
    #[inline]
    pub fn new() -> Self {
        History {
            records: Vec::new(),
            keys: KeyTable::default(),
            elsewhere: Vec::new(),
            integers: None,
            values: Interned::new(),
            disturbances: Vec::new(),
            import: Import::default(),
            clock: Clock::default(),
            simulated_clients: None,
        }
    }

    /// Records that `client` called `op` at `time`; its outcome is unknown until [`complete`](Self::complete).
    ///
    /// # Panics
    ///
    /// When the history exceeds [`OPERATIONS_MAX`] operations or 4 GiB of distinct text.
    pub fn invoke(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> OperationId {
        self.invoke_inlined(client, time, op)
    }

    /// Records the response to `id`.
    ///
    /// # Panics
    ///
    /// When `id` belongs to a different history, is already complete, or returns before its call, or when the history
    /// exceeds 4 GiB of distinct text.
    pub fn complete(&mut self, id: OperationId, time: u64, output: Output<Value<'_>>) {
        self.complete_inlined(id, time, output);
    }

    /// Like [`invoke`](Self::invoke) for interned values, but returns `None` if the history is full.
    #[inline]
    fn push(&mut self, client: u32, time: u64, op: Op<Atom>) -> Option<OperationId> {
        let id = OperationId::new(self.records.len())?;
        let record = self.record(client, time, op);
        self.records.push(record);
        Some(id)
    }

    /// Builds a pending record.
    #[inline]
    fn record(&mut self, client: u32, time: u64, op: Op<Atom>) -> Record {
        let key = self.keys.place(op.key());
        for argument in op.arguments() {
            if let Atom::Integer(integer) = argument {
                let (least, greatest) = self.integers.unwrap_or((integer, integer));
                self.integers = Some((least.min(integer), greatest.max(integer)));
            }
        }
        Record::new(client, time, key, op)
    }

    /// Like [`complete`](Self::complete), for an interned value.
    #[inline]
    fn end(&mut self, id: OperationId, time: u64, output: Output<Atom>) {
        let record = &mut self.records[id.index()];
        assert!(
            record.returned().is_none(),
            "an operation completes once; {id} did already"
        );
        assert!(
            time >= record.call,
            "{id} returns at {time}, before its call at {}",
            record.call
        );
        record.complete(time, output, &mut self.elsewhere);
    }

    /// Returns the recorded faults in order of their start. Only Jepsen files have any.
    pub fn disturbances(&self) -> &[Disturbance] {
        &self.disturbances
    }

    /// Returns the unit of the timestamps, which defaults to [`Clock::Counter`].
    pub fn clock(&self) -> Clock {
        self.clock
    }

    /// Sets the unit of the timestamps. This only affects how they are displayed.
    pub fn set_clock(&mut self, clock: Clock) {
        self.clock = clock;
    }

    /// Returns about how many bytes of memory the history holds.
    #[inline]
    pub fn bytes(&self) -> u64 {
        let own = size_of_val(&self.records[..]) + size_of_val(&self.elsewhere[..]) + 64 * self.keys.atoms().len();
        (own + self.values.bytes() + self.import.bytes()) as u64
    }

    /// Returns the earliest invocation time, or 0 if the history is empty.
    pub fn earliest(&self) -> u64 {
        self.events().min().unwrap_or(0)
    }

    /// Returns the latest invocation or response time, or 0 if the history is empty.
    pub fn latest(&self) -> u64 {
        self.events().max().unwrap_or(0)
    }

    /// Returns a summary of how the source file was imported.
    pub fn import(&self) -> &Import {
        &self.import
    }

    /// Iterates over all operations in [`OperationId`] order.
    pub fn operations(&self) -> impl DoubleEndedIterator<Item = Operation> + ExactSizeIterator + Clone + use<'_> {
        self.records.iter().map(|record| self.whole(record))
    }

    /// Returns the operation `id`.
    // Each inlined copy would be two kilobytes of code.
    #[inline(never)]
    pub fn operation(&self, id: OperationId) -> Operation {
        self.whole(&self.records[id.index()])
    }

    #[inline(always)]
    fn whole(&self, record: &Record) -> Operation {
        record.operation(self.keys.atoms(), &self.elsewhere)
    }

    /// Returns the number of operations.
    #[inline]
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Iterates over all operation IDs in order.
    pub fn ids(&self) -> impl Iterator<Item = OperationId> + use<> {
        (0..self.records.len()).map(|index| OperationId::new(index).expect("bounded by OPERATIONS_MAX"))
    }

    /// The identifier of the operation at `index`, if there is one.
    #[inline]
    pub fn id(&self, index: usize) -> Option<OperationId> {
        OperationId::new(index).filter(|id| id.index() < self.records.len())
    }

    /// Whether the history is empty.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Returns the number of operations with an unknown outcome.
    #[inline]
    pub fn unknown_outcomes(&self) -> usize {
        self.records.iter().filter(|record| record.returned().is_none()).count()
    }

    /// Returns the interned string `id`.
    #[inline]
    pub fn text(&self, id: TextId) -> &str {
        self.values.text(id)
    }

    /// Returns the items of the interned list `id`.
    #[inline]
    pub fn list(&self, id: ListId) -> &[Atom] {
        self.values.list(id)
    }

    /// Returns the items of `atom`, or none if it is no list.
    #[inline]
    pub fn items(&self, atom: Atom) -> &[Atom] {
        match atom {
            Atom::List(list) => self.list(list),
            _ => &[],
        }
    }

    /// Resolves `atom` to its value.
    #[inline]
    pub fn value(&self, atom: Atom) -> Value<'_> {
        self.values.value(atom)
    }

    /// The atom of `value`, or `None` for a text or a list that the history does not contain.
    #[inline]
    pub fn atom(&self, value: Value<'_>) -> Option<Atom> {
        self.values.find(value)
    }

    /// Formats an operation without its client and times: `append "x" "b"`, `read "x" -> "ab"`, `cas "x" 1 -> 2: ok`.
    pub fn describe(&self, id: OperationId) -> String {
        self.describe_as(&self.operation(id))
    }
}

/// What only the algorithms and the recorders of Squall use.
#[doc(hidden)]
impl History {
    /// Makes room for this many more operations, each with a text of its own, and for the bytes of those texts.
    #[inline]
    pub fn reserve(&mut self, operations: usize, text_bytes: usize) {
        self.records.reserve(operations);
        self.values.reserve_texts(operations, text_bytes);
    }

    /// Like [`invoke`](Self::invoke), but compiled by its caller, which may be optimised where this crate is not.
    #[inline]
    pub fn invoke_inlined(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> OperationId {
        let id = self.intern_op(op).and_then(|op| self.push(client, time, op));
        id.expect("a history holds at most 2^32 - 2 operations and 4 GiB of text")
    }

    /// Like [`complete`](Self::complete), but compiled by its caller.
    #[inline]
    pub fn complete_inlined(&mut self, id: OperationId, time: u64, output: Output<Value<'_>>) {
        let output = self.intern_output(output);
        self.end(id, time, output.expect("a history holds at most 4 GiB of text"));
    }

    /// Marks the latest operation as one of the [final reads](Import::final_reads).
    pub fn mark_last_as_final(&mut self) {
        let last = self.len().checked_sub(1).and_then(|index| self.id(index));
        self.import.final_reads.extend(last);
    }

    /// Interns the values of `op`. Returns `None` if the history is full.
    #[inline]
    pub fn intern_op(&mut self, op: Op<Value<'_>>) -> Option<Op<Atom>> {
        op.try_map(|value| self.values.intern(value))
    }

    /// Interns the value of `output`. Returns `None` if the history is full.
    #[inline]
    pub fn intern_output(&mut self, output: Output<Value<'_>>) -> Option<Output<Atom>> {
        output.try_map(|value| self.values.intern(value))
    }

    /// Gathers the operations `ids` for sequential access.
    #[inline]
    pub fn run(&self, ids: &[OperationId]) -> Run<'_> {
        Run::new(self, &self.records, ids)
    }

    /// Returns the minimum and maximum integer argument of any operation.
    pub fn integers(&self) -> Option<(i64, i64)> {
        self.integers
    }

    /// Like [`operation`](Self::operation), but always inlined, for the hottest loops.
    #[inline(always)]
    pub fn at_hand(&self, id: OperationId) -> Operation {
        self.whole(&self.records[id.index()])
    }

    /// Returns the invocation time of `id`.
    #[inline]
    pub fn call(&self, id: OperationId) -> u64 {
        self.records[id.index()].call
    }

    /// Returns the response time of `id`, if it completed.
    #[inline]
    pub fn returned(&self, id: OperationId) -> Option<u64> {
        self.records[id.index()].returned()
    }

    /// Iterates over the index of each operation's key in [`keys`](Self::keys).
    pub fn key_places(&self) -> impl Iterator<Item = u32> + use<'_> {
        self.records.iter().map(|record| record.key)
    }

    /// Index of the operation `id` in [`OPERATIONS`].
    #[inline]
    pub fn row(&self, id: OperationId) -> usize {
        self.records[id.index()].row()
    }

    /// Returns `false` only if `value` is neither an argument nor the response of `id`.
    #[inline]
    pub fn mentions(&self, id: OperationId, value: Atom) -> bool {
        self.records[id.index()].mentions(value, &self.elsewhere)
    }

    /// Iterates over the invocation and response times of each operation in turn.
    pub fn events(&self) -> impl Iterator<Item = u64> + use<'_> {
        let moments = |record: &Record| [Some(record.call), record.returned()].into_iter().flatten();
        self.records.iter().flat_map(moments)
    }

    /// Returns the index of the key of `id` in [`keys`](Self::keys).
    #[inline]
    pub fn key_place(&self, id: OperationId) -> u32 {
        self.records[id.index()].key
    }

    /// Returns all keys, possibly including those of dropped operations.
    #[inline]
    pub fn keys(&self) -> &[Atom] {
        self.keys.atoms()
    }

    /// Returns the number of operations with an unknown outcome, and the number that succeeded. A `contains` that
    /// returned `false` counts as a success.
    #[inline]
    pub fn outcomes(&self) -> (usize, usize) {
        let asks = OpInfo::find("contains");
        let (mut unknown, mut succeeded) = (0, 0);
        for record in &self.records {
            match record.has_succeeded() {
                None => unknown += 1,
                Some(true) => succeeded += 1,
                Some(false) => succeeded += usize::from(asks == Some(record.row())),
            }
        }
        (unknown, succeeded)
    }

    /// Returns the number of distinct strings.
    #[inline]
    pub fn texts(&self) -> usize {
        self.values.texts()
    }

    /// Like [`describe`](Self::describe), but for a snapshot of an operation, such as before it completed.
    pub fn describe_as(&self, operation: &Operation) -> String {
        operation::describe(self, operation)
    }
}
