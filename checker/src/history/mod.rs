//! Histories: what the clients of a system asked, what they were told, and when.
//!
//! Owns the operations and their text, and nothing of their meaning: a history does not know which model it will be
//! held against. Reading and writing files is in [`jsonl`], [`edn`] and [`jepsen`]; [`History::read`] tells them apart.

mod clock;
mod disturbance;
pub mod edn;
mod error;
mod format;
mod import;
mod independent;
mod interned;
pub mod jepsen;
pub mod jsonl;
mod nearest;
mod objects;
mod op;
mod operation;
mod porcupine;
mod record;
mod stream;
mod value;

#[cfg(test)]
mod tests;

pub use clock::Clock;
pub use disturbance::{DISTURBANCES_MAX, Disturbance};
pub use error::{HistoryError, Place};
pub use format::Format;
pub use import::Import;
pub use independent::Keys;
pub use interned::{ListId, TextId};
pub use op::{OPERATIONS, Op, OpInfo, Output};
pub use operation::{Operation, OperationId};
pub use value::{Atom, LIST_DEPTH_MAX, List, NotAValue, OwnedValue, SHOWN_CHARS_MAX, SHOWN_ITEMS_MAX, Value};

use interned::Interned;
pub(crate) use record::PackedAtom;
use record::{KeyTable, Record, Run};

/// Most operations in one history: what a 32-bit [`OperationId`] can name, less one.
pub const OPERATIONS_MAX: usize = u32::MAX as usize - 1;

/// The operations of a run, in the order in which they were added.
///
/// Times are unsigned integers on one clock that all clients share (virtual nanoseconds, or a counter of events): an
/// operation that returned at a *smaller* time than another was called precedes it; otherwise, equal times included,
/// the two are concurrent. Finer times therefore make a sharper check and never a wrong one.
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
    /// Values of answers that found no room in their records.
    elsewhere: Vec<Atom>,
    /// The least and the greatest integer among the arguments.
    integers: Option<(i64, i64)>,
    values: Interned,
    disturbances: Vec<Disturbance>,
    import: Import,
    clock: Clock,
}

impl Default for History {
    fn default() -> Self {
        Self::new()
    }
}

impl History {
    /// An empty history.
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
        }
    }

    /// Records that `client` called `op` at `time`; its outcome is unknown until [`complete`](Self::complete).
    ///
    /// # Panics
    ///
    /// When the history exceeds [`OPERATIONS_MAX`] operations or 4 GiB of distinct text.
    pub fn invoke(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> OperationId {
        self.try_invoke(client, time, op)
            .expect("a history holds at most 2^32 - 2 operations and 4 GiB of text")
    }

    /// Records the response to `id`.
    ///
    /// # Panics
    ///
    /// When `id` is of another history, is complete already, or returns before its call; or when the history exceeds 4
    /// GiB of distinct text.
    pub fn complete(&mut self, id: OperationId, time: u64, output: Output<Value<'_>>) {
        self.try_complete(id, time, output)
            .expect("a history holds at most 4 GiB of text");
    }

    /// As [`invoke`](Self::invoke); `None` when the history is full.
    fn try_invoke(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> Option<OperationId> {
        let id = OperationId::new(self.records.len())?;
        let record = self.record(client, time, op)?;
        self.records.push(record);
        Some(id)
    }

    /// Says what `id`, which has not returned, was asked in truth; `None` when the history is full.
    fn try_ask_instead(&mut self, id: OperationId, op: Op<Value<'_>>) -> Option<()> {
        let Record { client, call, .. } = self.records[id.index()];
        self.records[id.index()] = self.record(client, call, op)?;
        Some(())
    }

    /// An operation of unknown outcome, its values stored; `None` when there is no room for them.
    fn record(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> Option<Record> {
        let op = self.intern_op(op)?;
        let key = self.keys.place(op.key());
        for argument in op.arguments() {
            if let Atom::Integer(integer) = argument {
                let (least, greatest) = self.integers.unwrap_or((integer, integer));
                self.integers = Some((least.min(integer), greatest.max(integer)));
            }
        }
        Some(Record::new(client, time, key, op))
    }

    /// As [`complete`](Self::complete); `None` when the history is full.
    fn try_complete(&mut self, id: OperationId, time: u64, output: Output<Value<'_>>) -> Option<()> {
        let output = self.intern_output(output)?;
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
        Some(())
    }

    /// `op` with its values stored; `None` when there is no room for them.
    pub(crate) fn intern_op(&mut self, op: Op<Value<'_>>) -> Option<Op<Atom>> {
        op.try_map(|value| self.values.intern(value))
    }

    /// `output` with its value stored; `None` when there is no room for it.
    pub(crate) fn intern_output(&mut self, output: Output<Value<'_>>) -> Option<Output<Atom>> {
        output.try_map(|value| self.values.intern(value))
    }

    /// Whether the times of this history are the places of events whose own times are known, in nanoseconds.
    pub fn has_event_times(&self) -> bool {
        let times = &self.import.times;
        !times.is_empty() && times.is_sorted_by_key(|(_, time)| *time)
    }

    /// Moves the call of `id` to up to `by` earlier: by the times of the events, where these are known, and else by its
    /// own.
    pub(crate) fn call_earlier(&mut self, id: OperationId, by: u64, has_event_times: bool) {
        let call = &mut self.records[id.index()].call;
        let times = &self.import.times;
        let at = times.partition_point(|(place, _)| place < call);
        *call = match times.get(at).filter(|_| has_event_times) {
            // All that had returned before then stays before it.
            Some((_, time)) => {
                let since = times.partition_point(|(_, other)| *other < time.saturating_sub(by));
                times[since].0.min(*call)
            }
            None => call.saturating_sub(by),
        };
    }

    /// Keeps the operations that `keep`, one flag for each; the others get their identifiers.
    fn retain(&mut self, keep: &[bool]) {
        assert_eq!(keep.len(), self.records.len(), "one flag for each operation");
        let mut flags = keep.iter();
        self.records
            .retain(|_| *flags.next().expect("as many flags as operations"));
    }

    /// The same operations, where reads of a register answer with `[version, value]`, as far as the file that this was
    /// read from told the versions; reads of nil that have one are among them.
    #[must_use]
    pub fn with_versions(&self) -> History {
        let mut import = self.import.clone();
        let reads = std::mem::take(&mut import.read_versions);
        import.versions -= reads.len();
        import.nil_reads -= reads.iter().filter(|read| read.nil.is_some()).count();
        let mut history = History {
            // The failed operations among what was left out name them.
            values: self.values.clone(),
            disturbances: self.disturbances.clone(),
            import,
            clock: self.clock,
            ..History::new()
        };
        let mut reads = reads.into_iter().peekable();
        let mut operations = self.operations().enumerate().peekable();
        loop {
            let next = operations.peek().map_or(self.len(), |(place, _)| *place);
            let nil = reads.next_if(|read| read.place == next && read.nil.is_some());
            let (operation, version) = match nil {
                Some(read) => (read.nil.expect("it has one"), Some(read.version)),
                None => {
                    let Some((_, operation)) = operations.next() else { break };
                    (
                        operation,
                        reads.next_if(|read| read.place == next).map(|read| read.version),
                    )
                }
            };
            let id = history.invoke(
                operation.client,
                operation.call,
                operation.op.map(|atom| self.value(atom)),
            );
            let Some((returned, output)) = operation.returned.zip(operation.output) else {
                continue;
            };
            let output = output.map(|atom| self.value(atom));
            match version {
                Some(version) => {
                    let value = match output {
                        Output::Value(value) => value.into(),
                        Output::Ok | Output::Done(_) => OwnedValue::Null,
                    };
                    let read = OwnedValue::List(vec![OwnedValue::Integer(version), value]);
                    history.complete(id, returned, Output::Value(read.as_value()));
                }
                None => history.complete(id, returned, output),
            }
        }
        history
    }

    /// What was done to the system meanwhile, in the order in which it began: nothing, but where a Jepsen file tells.
    pub fn disturbances(&self) -> &[Disturbance] {
        &self.disturbances
    }

    /// What the times count; [`Clock::Counter`] unless somebody has said otherwise.
    pub fn clock(&self) -> Clock {
        self.clock
    }

    /// Says what the times count. It changes how they are shown and nothing else.
    pub fn set_clock(&mut self, clock: Clock) {
        self.clock = clock;
    }

    /// Takes the reads of nil that were left out of a Jepsen file for reads of null, and adds them behind the other
    /// operations. Knossos lets nil match any value, but many tests record a key that is absent that way.
    pub fn keep_nil_reads(&mut self) {
        self.import.nil_reads = 0;
        self.import.read_versions.retain(|read| read.nil.is_none());
        for read in std::mem::take(&mut self.import.nil) {
            let key = OwnedValue::from(self.value(read.op.key()));
            let id = self.invoke(read.client, read.call, Op::Read { key: key.as_value() });
            self.complete(id, read.returned.unwrap_or(read.call), Output::Value(Value::Null));
        }
    }

    /// The earliest call; 0 in an empty history.
    pub fn earliest(&self) -> u64 {
        self.events().min().unwrap_or(0)
    }

    /// The latest call or return; 0 in an empty history.
    pub fn latest(&self) -> u64 {
        self.events().max().unwrap_or(0)
    }

    /// What the file that this was read from has beside the operations.
    pub fn import(&self) -> &Import {
        &self.import
    }

    /// All operations; the index of each is its [`OperationId`].
    pub fn operations(&self) -> impl DoubleEndedIterator<Item = Operation> + ExactSizeIterator + Clone + use<'_> {
        self.records.iter().map(|record| self.whole(record))
    }

    /// One operation.
    #[inline]
    pub fn operation(&self, id: OperationId) -> Operation {
        self.whole(&self.records[id.index()])
    }

    /// The operations `ids`, to be looked at one after another.
    pub(crate) fn run(&self, ids: &[OperationId]) -> Run<'_> {
        Run::new(self, &self.records, ids)
    }

    /// The least and the greatest integer among the arguments of all operations, if there is one.
    pub(crate) fn integers(&self) -> Option<(i64, i64)> {
        self.integers
    }

    /// As [`operation`](Self::operation), for the few places where nothing takes longer.
    #[inline(always)]
    pub(crate) fn at_hand(&self, id: OperationId) -> Operation {
        self.whole(&self.records[id.index()])
    }

    #[inline(always)]
    fn whole(&self, record: &Record) -> Operation {
        record.operation(self.keys.atoms(), &self.elsewhere)
    }

    /// When `id` was called.
    #[inline]
    pub(crate) fn call(&self, id: OperationId) -> u64 {
        self.records[id.index()].call
    }

    /// When `id` returned, if it did.
    #[inline]
    pub(crate) fn returned(&self, id: OperationId) -> Option<u64> {
        self.records[id.index()].returned()
    }

    /// How many operations there are.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// For each operation the place of its key among [`keys`](Self::keys).
    pub(crate) fn key_places(&self) -> impl Iterator<Item = u32> + use<'_> {
        self.records.iter().map(|record| record.key)
    }

    /// Index of the operation `id` in [`OPERATIONS`].
    pub(crate) fn row(&self, id: OperationId) -> usize {
        self.records[id.index()].row()
    }

    /// Whether `value` may be one of the arguments or the answer of `id`; not when it is another.
    pub(crate) fn mentions(&self, id: OperationId, value: Atom) -> bool {
        self.records[id.index()].mentions(value, &self.elsewhere)
    }

    /// When `id` was called and when it returned, in turn for all operations.
    pub(crate) fn events(&self) -> impl Iterator<Item = u64> + use<'_> {
        let moments = |record: &Record| [Some(record.call), record.returned()].into_iter().flatten();
        self.records.iter().flat_map(moments)
    }

    /// The place of the key of `id` among [`keys`](Self::keys).
    pub(crate) fn key_place(&self, id: OperationId) -> u32 {
        self.records[id.index()].key
    }

    /// All keys of operations, and perhaps of some that were dropped.
    pub(crate) fn keys(&self) -> &[Atom] {
        self.keys.atoms()
    }

    /// All identifiers, in order.
    pub fn ids(&self) -> impl Iterator<Item = OperationId> + use<> {
        (0..self.records.len()).map(|index| OperationId::new(index).expect("bounded by OPERATIONS_MAX"))
    }

    /// The identifier of the operation at `index`, if there is one.
    pub fn id(&self, index: usize) -> Option<OperationId> {
        OperationId::new(index).filter(|id| id.index() < self.records.len())
    }

    /// Whether the history is empty.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// How many operations have an unknown outcome.
    pub fn unknown_outcomes(&self) -> usize {
        self.records.iter().filter(|record| record.returned().is_none()).count()
    }

    /// How many operations have an unknown outcome, and how many have done what they were asked, or have answered a
    /// question: all that returned and were not refused.
    pub(crate) fn outcomes(&self) -> (usize, usize) {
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

    /// The text that `id` names.
    pub fn text(&self, id: TextId) -> &str {
        self.values.text(id)
    }

    /// The items of the list that `id` names.
    pub fn list(&self, id: ListId) -> &[Atom] {
        self.values.list(id)
    }

    /// How many different texts there are.
    pub(crate) fn texts(&self) -> usize {
        self.values.texts()
    }

    /// The value that `atom` stands for.
    pub fn value(&self, atom: Atom) -> Value<'_> {
        self.values.value(atom)
    }

    /// The atom of `value`, or `None` for a text or a list that the history does not contain.
    pub fn atom(&self, value: Value<'_>) -> Option<Atom> {
        self.values.find(value)
    }

    /// One operation in words, without client and times: `append "x" "b"`, `read "x" -> "ab"`, `cas "x" 1 -> 2: ok`.
    pub fn describe(&self, id: OperationId) -> String {
        self.describe_as(&self.operation(id))
    }

    /// As [`describe`](Self::describe), of an operation as it was known at some moment.
    pub(crate) fn describe_as(&self, operation: &Operation) -> String {
        operation::describe(self, operation)
    }
}
