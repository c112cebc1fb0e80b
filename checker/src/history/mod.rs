//! Histories: the invocations and responses that a system's clients observed, with their times.
//!
//! A history stores operations and their values, and is independent of the model it is checked against. With the
//! feature `formats`, [`jsonl`], [`edn`] and [`jepsen`] implement the file formats, and [`History::read`] detects which
//! one to use.

mod clock;
mod disturbance;
#[cfg(feature = "formats")]
mod formats;
mod import;
mod interned;
mod op;
mod operation;
mod record;
mod value;

#[cfg(test)]
mod tests;

pub use clock::Clock;
pub use disturbance::{DISTURBANCES_MAX, Disturbance};
#[cfg(feature = "formats")]
pub use formats::{Format, HistoryError, Keys, NotAValue, Place, edn, jepsen, jsonl};
pub use import::Import;
pub use interned::{ListId, TextId};
pub use op::{OPERATIONS, Op, OpInfo, Output};
pub use operation::{Operation, OperationId};
pub use value::{Atom, LIST_DEPTH_MAX, List, OwnedValue, SHOWN_CHARS_MAX, SHOWN_ITEMS_MAX, Value};

use interned::Interned;
pub(crate) use record::PackedAtom;
use record::{KeyTable, Record, Run};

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
}

impl Default for History {
    fn default() -> Self {
        Self::new()
    }
}

impl History {
    /// Creates an empty history.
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
    /// When `id` belongs to a different history, is already complete, or returns before its call, or when the history
    /// exceeds 4 GiB of distinct text.
    pub fn complete(&mut self, id: OperationId, time: u64, output: Output<Value<'_>>) {
        self.try_complete(id, time, output)
            .expect("a history holds at most 4 GiB of text");
    }

    /// Like [`invoke`](Self::invoke), but returns `None` if the history is full.
    fn try_invoke(&mut self, client: u32, time: u64, op: Op<Value<'_>>) -> Option<OperationId> {
        let id = OperationId::new(self.records.len())?;
        let record = self.record(client, time, op)?;
        self.records.push(record);
        Some(id)
    }

    /// Interns the values of `op` and builds a pending record. Returns `None` if the history is full.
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

    /// Like [`complete`](Self::complete), but returns `None` if the history is full.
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

    /// Interns the values of `op`. Returns `None` if the history is full.
    pub(crate) fn intern_op(&mut self, op: Op<Value<'_>>) -> Option<Op<Atom>> {
        op.try_map(|value| self.values.intern(value))
    }

    /// Interns the value of `output`. Returns `None` if the history is full.
    pub(crate) fn intern_output(&mut self, output: Output<Value<'_>>) -> Option<Output<Atom>> {
        output.try_map(|value| self.values.intern(value))
    }

    /// Returns whether this history's times are event positions for which nanosecond timestamps are also known.
    pub fn has_event_times(&self) -> bool {
        let times = &self.import.times;
        !times.is_empty() && times.is_sorted_by_key(|(_, time)| *time)
    }

    /// Moves the invocation of `id` earlier by up to `by`, measured in event timestamps if known and in history time
    /// otherwise.
    #[cfg(feature = "consistency")]
    pub(crate) fn call_earlier(&mut self, id: OperationId, by: u64, has_event_times: bool) {
        let call = &mut self.records[id.index()].call;
        let times = &self.import.times;
        let at = times.partition_point(|(place, _)| place < call);
        *call = match times.get(at).filter(|_| has_event_times) {
            // Operations that returned before the new time still precede this one.
            Some((_, time)) => {
                let since = times.partition_point(|(_, other)| *other < time.saturating_sub(by));
                times[since].0.min(*call)
            }
            None => call.saturating_sub(by),
        };
    }

    /// Returns a copy in which register reads return `[version, value]` wherever the source file recorded a version.
    /// Reads of nil that have a version are restored.
    #[must_use]
    pub fn with_versions(&self) -> History {
        let mut import = self.import.clone();
        let reads = std::mem::take(&mut import.read_versions);
        import.versions -= reads.len();
        import.nil_reads -= reads.iter().filter(|read| read.nil.is_some()).count();
        let mut history = History {
            // The failed operations in `import` refer to these values.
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

    /// Restores the reads of nil dropped from a Jepsen file, appending them as reads of null. Knossos lets nil match
    /// any value, but many tests use it to record an absent key.
    pub fn keep_nil_reads(&mut self) {
        self.import.nil_reads = 0;
        self.import.read_versions.retain(|read| read.nil.is_none());
        for read in std::mem::take(&mut self.import.nil) {
            let key = OwnedValue::from(self.value(read.op.key()));
            let id = self.invoke(read.client, read.call, Op::Read { key: key.as_value() });
            self.complete(id, read.returned.unwrap_or(read.call), Output::Value(Value::Null));
        }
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
    #[inline]
    pub fn operation(&self, id: OperationId) -> Operation {
        self.whole(&self.records[id.index()])
    }

    /// Gathers the operations `ids` for sequential access.
    pub(crate) fn run(&self, ids: &[OperationId]) -> Run<'_> {
        Run::new(self, &self.records, ids)
    }

    /// Returns the minimum and maximum integer argument of any operation.
    pub(crate) fn integers(&self) -> Option<(i64, i64)> {
        self.integers
    }

    /// Like [`operation`](Self::operation), but always inlined, for the hottest loops.
    #[inline(always)]
    pub(crate) fn at_hand(&self, id: OperationId) -> Operation {
        self.whole(&self.records[id.index()])
    }

    #[inline(always)]
    fn whole(&self, record: &Record) -> Operation {
        record.operation(self.keys.atoms(), &self.elsewhere)
    }

    /// Returns the invocation time of `id`.
    #[inline]
    pub(crate) fn call(&self, id: OperationId) -> u64 {
        self.records[id.index()].call
    }

    /// Returns the response time of `id`, if it completed.
    #[inline]
    pub(crate) fn returned(&self, id: OperationId) -> Option<u64> {
        self.records[id.index()].returned()
    }

    /// Returns the number of operations.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Iterates over the index of each operation's key in [`keys`](Self::keys).
    pub(crate) fn key_places(&self) -> impl Iterator<Item = u32> + use<'_> {
        self.records.iter().map(|record| record.key)
    }

    /// Index of the operation `id` in [`OPERATIONS`].
    pub(crate) fn row(&self, id: OperationId) -> usize {
        self.records[id.index()].row()
    }

    /// Returns `false` only if `value` is neither an argument nor the response of `id`.
    pub(crate) fn mentions(&self, id: OperationId, value: Atom) -> bool {
        self.records[id.index()].mentions(value, &self.elsewhere)
    }

    /// Iterates over the invocation and response times of each operation in turn.
    pub(crate) fn events(&self) -> impl Iterator<Item = u64> + use<'_> {
        let moments = |record: &Record| [Some(record.call), record.returned()].into_iter().flatten();
        self.records.iter().flat_map(moments)
    }

    /// Returns the index of the key of `id` in [`keys`](Self::keys).
    pub(crate) fn key_place(&self, id: OperationId) -> u32 {
        self.records[id.index()].key
    }

    /// Returns all keys, possibly including those of dropped operations.
    pub(crate) fn keys(&self) -> &[Atom] {
        self.keys.atoms()
    }

    /// Iterates over all operation IDs in order.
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

    /// Returns the number of operations with an unknown outcome.
    pub fn unknown_outcomes(&self) -> usize {
        self.records.iter().filter(|record| record.returned().is_none()).count()
    }

    /// Returns the number of operations with an unknown outcome, and the number that succeeded. A `contains` that
    /// returned `false` counts as a success.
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

    /// Returns the interned string `id`.
    pub fn text(&self, id: TextId) -> &str {
        self.values.text(id)
    }

    /// Returns the items of the interned list `id`.
    pub fn list(&self, id: ListId) -> &[Atom] {
        self.values.list(id)
    }

    /// Returns the number of distinct strings.
    pub(crate) fn texts(&self) -> usize {
        self.values.texts()
    }

    /// Resolves `atom` to its value.
    pub fn value(&self, atom: Atom) -> Value<'_> {
        self.values.value(atom)
    }

    /// The atom of `value`, or `None` for a text or a list that the history does not contain.
    pub fn atom(&self, value: Value<'_>) -> Option<Atom> {
        self.values.find(value)
    }

    /// Formats an operation without its client and times: `append "x" "b"`, `read "x" -> "ab"`, `cas "x" 1 -> 2: ok`.
    pub fn describe(&self, id: OperationId) -> String {
        self.describe_as(&self.operation(id))
    }

    /// Like [`describe`](Self::describe), but for a snapshot of an operation, such as before it completed.
    pub(crate) fn describe_as(&self, operation: &Operation) -> String {
        operation::describe(self, operation)
    }
}
