//! What the sources of readings know about a history. Whatever takes more than one pass is made only when asked for.

use std::cell::OnceCell;

use checker_core::internal::formats::Tone;
use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::{Context, Outcome};
use checker_core::history::{Atom, History, OPERATIONS, Op, OpInfo, Operation, OperationId, Output, TextId, Value};

pub(super) type Map<K, V> = HashMap<K, V, FxBuildHasher>;

/// The bits of a set of types.
pub(super) const NULL: u8 = 1;
pub(super) const INTEGER: u8 = 2;
pub(super) const TEXT: u8 = 4;
pub(super) const OTHER: u8 = 8;
pub(super) const LIST: u8 = 16;

pub(super) const EMPTY: Atom = Atom::Text(TextId::EMPTY);

/// The types of the arguments and of the answers of each kind of operation.
#[derive(Clone, Copy, Default)]
pub(super) struct Shapes {
    arguments: [u8; OPERATIONS.len()],
    answers: [u8; OPERATIONS.len()],
}

pub(super) fn type_of(atom: Atom) -> u8 {
    match atom {
        Atom::Null => NULL,
        Atom::Integer(_) => INTEGER,
        Atom::Text(_) => TEXT,
        Atom::Other(_) => OTHER,
        Atom::List(_) => LIST,
    }
}

impl Shapes {
    pub(super) fn of(history: &History) -> Self {
        let mut shapes = Shapes::default();
        for record in history.packed() {
            let (argument, answer) = record.last_argument_and_answer();
            shapes.arguments[record.row()] |= argument.map_or(0, type_of);
            shapes.answers[record.row()] |= answer.map_or(0, type_of);
        }
        shapes
    }

    pub(super) fn arguments(&self, name: &str) -> u8 {
        self.arguments[OpInfo::find(name).expect("the table has it")]
    }

    pub(super) fn answers(&self, name: &str) -> u8 {
        self.answers[OpInfo::find(name).expect("the table has it")]
    }

    pub(super) fn all_arguments(&self) -> u8 {
        self.arguments.iter().fold(0, |all, types| all | types)
    }

    pub(super) fn all_answers(&self) -> u8 {
        self.answers.iter().fold(0, |all, types| all | types)
    }

    pub(super) fn is_set(&self) -> bool {
        let asks = self.arguments("contains") | self.arguments("remove") != 0;
        self.arguments("add") != 0 && (asks || self.answers("read") & LIST != 0 || self.arguments("add") != INTEGER)
    }

    pub(super) fn is_counter(&self) -> bool {
        self.arguments("add") != 0 && !self.is_set() && self.all_answers() & INTEGER != 0
    }

    pub(super) fn appends_to_strings(&self) -> bool {
        self.arguments("append") != 0 && self.answers("read") & !NULL != 0 && self.all_answers() & LIST == 0
    }
}

/// What the record of an operation says about its end.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Ending {
    Unknown,
    /// It changed something, or may have.
    Effect,
    Refused,
    /// It found null or an empty list.
    Nothing,
    /// It found what a program has in a variable that it never set.
    Blank,
    /// It found a value, which an operation that failed could not have.
    Found,
}

impl Ending {
    fn of(history: &History, operation: &Operation) -> Self {
        match (operation.op, operation.output) {
            (_, None) => Ending::Unknown,
            (_, Some(Output::Done(false))) => Ending::Refused,
            (Op::Contains { .. }, _) => Ending::Found,
            (Op::Txn { value, .. }, Some(Output::Value(results))) => {
                let results = history.items(results);
                if history.items(value).len() > results.len() {
                    Ending::Effect
                } else if results.iter().all(|&result| result == Atom::Null) {
                    Ending::Nothing
                } else {
                    Ending::Found
                }
            }
            (_, Some(Output::Value(value))) => match history.value(value) {
                Value::Null => Ending::Nothing,
                Value::List(items) if items.is_empty() => Ending::Nothing,
                Value::Integer(0 | -1) | Value::Text("") | Value::Other("false") => Ending::Blank,
                _ => Ending::Found,
            },
            _ => Ending::Effect,
        }
    }

    pub(super) fn is_negative(self) -> bool {
        matches!(self, Ending::Refused | Ending::Nothing | Ending::Blank)
    }
}

/// Which operations wrote and found each value.
#[derive(Default)]
pub(super) struct Flows {
    /// A number for each value that was written, by its key or register.
    pub(super) numbers: Map<(Atom, Atom), usize>,
    pub(super) writes: Vec<(OperationId, usize)>,
    pub(super) reads: Vec<(OperationId, usize)>,
    /// For each operation that alone wrote some value, whether that was found.
    pub(super) is_seen: Vec<Option<bool>>,
}

impl Flows {
    /// Of a list that was read, only so many items at the end count.
    const ITEMS_MAX: usize = 8;

    fn of(history: &History) -> Self {
        let mut flows = Flows::default();
        for id in history.ids() {
            visit_writes(history, history.operation(id).op, &mut |key, value| {
                let next = flows.numbers.len();
                flows
                    .writes
                    .push((id, *flows.numbers.entry((key, value)).or_insert(next)));
            });
        }
        let mut is_found = vec![false; flows.numbers.len()];
        for id in history.ids() {
            visit_reads(history, &history.operation(id), &mut |key, value| {
                for (count, &value) in history.items(value).iter().chain([&value]).rev().enumerate() {
                    if let Some(&number) = flows.numbers.get(&(key, value)) {
                        is_found[number] = true;
                        flows.reads.extend((count <= Flows::ITEMS_MAX).then_some((id, number)));
                    }
                }
            });
        }
        let mut writers = vec![0u32; is_found.len()];
        for &(_, number) in &flows.writes {
            writers[number] += 1;
        }
        flows.is_seen = vec![None; history.len()];
        for &(id, number) in flows.writes.iter().filter(|(_, number)| writers[*number] == 1) {
            *flows.is_seen[id.index()].get_or_insert(false) |= is_found[number];
        }
        flows
    }
}

/// Shows `visit` each key or register that `op` writes to, with the value.
pub(super) fn visit_writes(history: &History, op: Op<Atom>, visit: &mut dyn FnMut(Atom, Atom)) {
    if let Op::Txn { value, .. } = op {
        for &access in history.items(value) {
            if let [_, register, value, ..] = *history.items(access) {
                visit(register, value);
            }
        }
    } else if let Some(value) = op.written().filter(|&value| value != Atom::Null) {
        visit(op.key(), value);
    }
}

/// Shows `visit` each key or register in which `operation` found something, with the value.
pub(super) fn visit_reads(history: &History, operation: &Operation, visit: &mut dyn FnMut(Atom, Atom)) {
    match (operation.op, operation.output) {
        (Op::Cas { key, from: value, .. } | Op::Contains { key, value }, Some(Output::Done(true))) => visit(key, value),
        (Op::Txn { value, .. }, Some(Output::Value(results))) => {
            let accesses = history.items(value).iter().map(|&access| history.items(access));
            for (read, &result) in accesses.filter(|parts| parts.len() == 2).zip(history.items(results)) {
                visit(read[1], result);
            }
        }
        (Op::Add { .. } | Op::Append { .. } | Op::Acquire { .. } | Op::Generate { .. }, _) => {}
        (op, Some(Output::Value(value))) => visit(op.key(), value),
        _ => {}
    }
}

pub(super) struct Survey<'h> {
    pub(super) history: &'h History,
    pub(super) context: &'h Context,
    pub(super) shapes: Shapes,
    /// The outcome of the history, once it is checked.
    outcome: Option<Outcome>,
    endings: OnceCell<Vec<Ending>>,
    flows: OnceCell<Flows>,
    first_changes: OnceCell<Vec<u64>>,
}

impl<'h> Survey<'h> {
    pub(super) fn new(history: &'h History, context: &'h Context, shapes: Shapes, outcome: Option<Outcome>) -> Self {
        Survey {
            history,
            context,
            shapes,
            outcome,
            endings: OnceCell::new(),
            flows: OnceCell::new(),
            first_changes: OnceCell::new(),
        }
    }

    /// Returns whether readings against `outcome` are wanted.
    pub(super) fn may_be(&self, outcome: Outcome) -> bool {
        self.outcome.is_none_or(|own| own == outcome)
    }

    /// Returns whether the history has failed, or the user asks for a reading that may be one against a failure.
    pub(super) fn has_failed(&self) -> bool {
        self.outcome
            .map_or(!self.context.assumed.is_empty(), |outcome| outcome == Outcome::Fails)
    }

    pub(super) fn is_checked(&self) -> bool {
        self.outcome.is_some()
    }

    pub(super) fn ending(&self, id: OperationId) -> Ending {
        let history = self.history;
        let endings = self
            .endings
            .get_or_init(|| history.operations().map(|it| Ending::of(history, &it)).collect());
        endings[id.index()]
    }

    pub(super) fn count(&self, ids: &[OperationId], ending: Ending) -> usize {
        ids.iter().filter(|&&id| self.ending(id) == ending).count()
    }

    /// Returns the operations of which some field says that they were undone or refused, in order.
    pub(super) fn list_void(&self) -> Vec<OperationId> {
        let cells = self
            .history
            .import()
            .evidence
            .columns
            .iter()
            .flat_map(|column| &column.cells);
        checker_core::sort::distinct(
            cells
                .filter(|cell| matches!(cell.tone, Tone::Void | Tone::Denial))
                .map(|cell| cell.id),
        )
    }

    /// Returns the operations that found nothing, or were refused, after one of `writes` to their key had returned.
    pub(super) fn list_misses(&self, writes: &[OperationId]) -> Vec<OperationId> {
        let history = self.history;
        let mut since = vec![u64::MAX; history.keys().len()];
        for &id in writes {
            let first = &mut since[history.key_place(id) as usize];
            *first = history.returned(id).unwrap_or(u64::MAX).min(*first);
        }
        history
            .ids()
            .filter(|&id| self.ending(id).is_negative() && history.call(id) > since[history.key_place(id) as usize])
            .collect()
    }

    pub(super) fn flows(&self) -> &Flows {
        // The total of a counter may equal an amount, but does not come from it.
        self.flows.get_or_init(|| match self.shapes.is_counter() {
            true => Flows {
                is_seen: vec![None; self.history.len()],
                ..Flows::default()
            },
            false => Flows::of(self.history),
        })
    }

    /// Returns whether `id` returned before anything was called that could change its key.
    pub(super) fn is_early(&self, id: OperationId) -> bool {
        let history = self.history;
        if history.import().evidence.has_no_times {
            return false;
        }
        let first_changes = self.first_changes.get_or_init(|| {
            let mut calls = vec![u64::MAX; history.keys().len()];
            for record in history
                .packed()
                .iter()
                .filter(|it| !OPERATIONS[it.row()].arguments.is_empty())
            {
                calls[record.key as usize] = record.call.min(calls[record.key as usize]);
            }
            calls
        });
        history
            .returned(id)
            .is_some_and(|end| end < first_changes[history.key_place(id) as usize])
    }

    /// Returns whether null can be an answer. A bank and a source of identifiers always have something to show.
    pub(super) fn may_find_nothing(&self) -> bool {
        self.shapes.answers("generate") == 0
            && (self.shapes.arguments("transfer") == 0 || self.shapes.answers("read") & NULL == 0)
    }

    pub(super) fn find(&self, is_it: &dyn Fn(&Operation) -> bool) -> Option<OperationId> {
        self.history.ids().find(|&id| is_it(&self.history.operation(id)))
    }

    /// Returns the first operation that found `value`.
    pub(super) fn find_reader(&self, value: Atom) -> Option<OperationId> {
        self.find(&|operation| {
            let mut is_found = false;
            visit_reads(self.history, operation, &mut |_, found| is_found |= found == value);
            is_found
        })
    }

    fn writes(&self, operation: &Operation, value: Atom) -> bool {
        let mut is_written = false;
        visit_writes(self.history, operation.op, &mut |_, written| {
            is_written |= written == value;
        });
        is_written
    }

    /// Returns whether any operation tried to write `value`.
    pub(super) fn is_written(&self, value: Atom) -> bool {
        let failed = self.history.import().failed.iter().copied();
        self.history
            .operations()
            .chain(failed)
            .any(|operation| self.writes(&operation, value))
    }
}
