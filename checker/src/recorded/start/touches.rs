//! Says what each operation sees of a cell and leaves there. One that does not fit the model is left to the check.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{Atom, History, Op, Operation, OperationId, Output, TextId};
use checker_core::internal::{Access, Hint, access};

/// The name of an object's only cell, and of a versioned register's second one.
pub(super) const VALUE: Atom = Atom::Null;
pub(super) const VERSION: Atom = Atom::Integer(0);

/// The value of an element that is in its set. Whatever is empty or absent is null.
const PRESENT: Atom = Atom::Integer(1);

/// The bytes for a touch, in a vector that may be half empty, and for a cell with its unknown.
const TOUCH_BYTES: u64 = 2 * size_of::<Touch>() as u64;
const CELL_BYTES: u64 = 512;

/// The kinds of object whose start can be solved for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Object {
    Register,
    String,
    Counter,
    Database,
    Set,
    List,
    Order,
    Versioned,
}

impl Object {
    pub(super) fn of(model: &str) -> Option<Self> {
        Some(match model {
            "register" | "cas-register" => Object::Register,
            "kv" => Object::String,
            "counter" => Object::Counter,
            "transactions" => Object::Database,
            "set" => Object::Set,
            "append-list" => Object::List,
            "orders" => Object::Order,
            "versioned-register" => Object::Versioned,
            _ => return None,
        })
    }

    /// Returns null for each spelling of the empty value.
    pub(super) fn canonical(self, history: &History, value: Atom) -> Atom {
        match (self, value) {
            (Object::String, Atom::Text(TextId::EMPTY)) => Atom::Null,
            (Object::Database | Object::List, Atom::List(list)) if history.list(list).is_empty() => Atom::Null,
            _ => value,
        }
    }
}

/// What orders the operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Precedence {
    RealTime,
    /// Each client's own order.
    Program,
    /// The order in which they are listed. All of them happened.
    Witness,
    None,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sees {
    Nothing,
    Value(Atom),
    /// It compares the cell with this value, and is not known to have found it.
    Compared(Atom),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Leaves {
    Same,
    Value(Atom),
    /// It appends or adds this.
    More(Atom),
}

/// Whether an operation had its effect. One that failed still matters, since it may have it once a core sets it free.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    Certain,
    Possible,
    Failed,
}

/// One access to a cell.
#[derive(Clone, Copy, Debug)]
pub(super) struct Touch {
    pub(super) id: OperationId,
    pub(super) call: u64,
    /// `u64::MAX` if it never returned.
    pub(super) returned: u64,
    pub(super) sees: Sees,
    pub(super) leaves: Leaves,
    pub(super) effect: Effect,
}

impl Touch {
    pub(super) fn precedes(&self, other: &Touch) -> bool {
        self.returned < other.call
    }

    pub(super) fn overwrites(&self) -> bool {
        self.effect == Effect::Certain && matches!(self.leaves, Leaves::Value(_))
    }

    /// Returns whether it shows or replaces the value, so that no later touch tells more about the start.
    pub(super) fn settles(&self) -> bool {
        self.overwrites() || matches!(self.sees, Sees::Value(_))
    }
}

/// The touches of each cell of one key.
pub(super) type Cells = BTreeMap<Atom, Vec<Touch>>;

/// A history, with how to understand it.
#[derive(Clone, Copy)]
pub(super) struct Survey<'h> {
    pub(super) history: &'h History,
    pub(super) object: Object,
    pub(super) precedence: Precedence,
    pub(super) memory_max: u64,
}

impl Survey<'_> {
    /// Returns the touches of the operations `ids` of one key, or `None` if they exceed the memory. Of the reads of a
    /// whole set, each of which touches every cell, it takes only the first ones and those in `wanted`.
    pub(super) fn gather(&self, ids: &[OperationId], wanted: &BTreeSet<OperationId>) -> Option<Cells> {
        let mut cells = Cells::new();
        let mut whole_reads = Vec::new();
        let mut accesses = Vec::new();
        let mut count = 0;
        for &id in ids {
            let operation = self.history.operation(id);
            self.list_accesses(&operation, &mut accesses);
            for (cell, sees, leaves) in accesses.drain(..) {
                count += 1;
                let touch = self.touch(id, &operation, count, sees, leaves);
                if self.object == Object::Set && matches!(operation.op, Op::Read { .. }) {
                    whole_reads.push(touch);
                } else {
                    cells.entry(cell).or_default().push(touch);
                }
            }
            self.fit(count, &cells)?;
        }
        let head: BTreeSet<OperationId> = self.head(&whole_reads).iter().map(|read| read.id).collect();
        whole_reads.retain(|read| head.contains(&read.id) || wanted.contains(&read.id));
        for read in &whole_reads {
            for &element in self.elements(read) {
                cells.entry(element).or_default();
            }
        }
        self.fit(count + whole_reads.len() as u64 * cells.len() as u64, &cells)?;
        for read in &whole_reads {
            let elements: BTreeSet<Atom> = self.elements(read).iter().copied().collect();
            for (element, touches) in &mut cells {
                let sees = Sees::Value(membership(elements.contains(element)));
                touches.push(Touch { sees, ..*read });
            }
        }
        Some(cells)
    }

    /// Returns the touches that no settling touch precedes. In any order, the first that settles the cell is among
    /// them, and so are all before it.
    pub(super) fn head(&self, touches: &[Touch]) -> Vec<Touch> {
        let mut ends: BTreeMap<u32, u64> = BTreeMap::new();
        for touch in touches.iter().filter(|touch| touch.settles()) {
            let end = ends.entry(self.timeline(touch)).or_insert(u64::MAX);
            *end = touch.returned.min(*end);
        }
        let all = touches.iter().copied();
        all.filter(|touch| ends.get(&self.timeline(touch)).is_none_or(|&end| touch.call <= end))
            .collect()
    }

    /// Times order only the touches of one timeline.
    pub(super) fn timeline(&self, touch: &Touch) -> u32 {
        if self.precedence == Precedence::Program {
            self.history.operation(touch.id).client
        } else {
            0
        }
    }

    fn fit(&self, touches: u64, cells: &Cells) -> Option<()> {
        (touches * TOUCH_BYTES + cells.len() as u64 * CELL_BYTES <= self.memory_max).then_some(())
    }

    fn elements(&self, read: &Touch) -> &[Atom] {
        match read.sees {
            Sees::Value(list) => self.history.items(list),
            _ => &[],
        }
    }

    fn touch(&self, id: OperationId, operation: &Operation, position: u64, sees: Sees, leaves: Leaves) -> Touch {
        let (call, returned) = match self.precedence {
            Precedence::RealTime | Precedence::Program => (operation.call, operation.returned.unwrap_or(u64::MAX)),
            Precedence::Witness => (position, position),
            Precedence::None => (0, u64::MAX),
        };
        let is_conditional = matches!(operation.op, Op::Cas { .. } | Op::Transition { .. });
        let effect = match operation.output {
            Some(Output::Done(false)) => Effect::Failed,
            Some(Output::Done(true)) => Effect::Certain,
            _ if is_conditional => Effect::Possible,
            None if self.precedence != Precedence::Witness => Effect::Possible,
            _ => Effect::Certain,
        };
        // A witness has no core, so what failed stays without effect.
        let is_void = effect == Effect::Failed && self.precedence == Precedence::Witness;
        let leaves = if is_void { Leaves::Same } else { leaves };
        Touch {
            id,
            call,
            returned,
            sees,
            leaves,
            effect,
        }
    }

    fn sees(&self, value: Option<Atom>) -> Sees {
        value.map_or(Sees::Nothing, |value| {
            Sees::Value(self.object.canonical(self.history, value))
        })
    }

    fn leaves(&self, value: Atom) -> Leaves {
        Leaves::Value(self.object.canonical(self.history, value))
    }

    fn list_accesses(&self, operation: &Operation, accesses: &mut Vec<(Atom, Sees, Leaves)>) {
        let (answer, done) = match operation.output {
            Some(Output::Value(value)) => (Some(value), None),
            Some(Output::Done(done)) => (None, Some(done)),
            _ => (None, None),
        };
        if self.object == Object::Versioned && !matches!(operation.op, Op::Read { .. }) {
            accesses.push((VERSION, Sees::Nothing, Leaves::More(Atom::Integer(1))));
        }
        let access = match (self.object, operation.op) {
            (Object::Database, Op::Txn { value, .. }) => return self.list_steps(value, answer, accesses),
            (Object::Set, Op::Add { value, .. }) => (
                value,
                self.sees(done.map(|is_new| membership(!is_new))),
                Leaves::Value(PRESENT),
            ),
            (Object::Set, Op::Remove { value, .. }) => {
                (value, self.sees(done.map(membership)), Leaves::Value(Atom::Null))
            }
            (Object::Set, Op::Contains { value, .. }) => (value, self.sees(done.map(membership)), Leaves::Same),
            (Object::Versioned, Op::Read { .. }) => {
                let Some(&[version, value]) = answer.map(|pair| self.history.items(pair)) else {
                    return;
                };
                accesses.push((VERSION, Sees::Value(version), Leaves::Same));
                (VALUE, Sees::Value(value), Leaves::Same)
            }
            (_, Op::Read { .. }) if answer.is_some() => (VALUE, self.sees(answer), Leaves::Same),
            (_, Op::Write { value, .. }) => (VALUE, Sees::Nothing, self.leaves(value)),
            (_, Op::Append { value, .. } | Op::Add { value, .. }) => (VALUE, self.sees(answer), Leaves::More(value)),
            (_, Op::Cas { from, to, .. } | Op::Transition { from, to, .. }) => match done {
                Some(true) => (VALUE, self.sees(Some(from)), self.leaves(to)),
                _ => (
                    VALUE,
                    Sees::Compared(self.object.canonical(self.history, from)),
                    self.leaves(to),
                ),
            },
            (_, Op::Delete { .. }) => match done {
                Some(true) => (VALUE, Sees::Compared(Atom::Null), Leaves::Value(Atom::Null)),
                _ => (VALUE, self.sees(done.and(Some(Atom::Null))), Leaves::Value(Atom::Null)),
            },
            _ => return,
        };
        accesses.push(access);
    }

    fn list_steps(&self, steps: Atom, answer: Option<Atom>, accesses: &mut Vec<(Atom, Sees, Leaves)>) {
        let mut answers = self.history.items(answer.unwrap_or(Atom::Null)).iter().copied();
        for &step in self.history.items(steps) {
            let mut replaced = Sees::Nothing;
            let step = access(self.history, step, |hint| {
                if let Hint::Previous(value) = hint
                    && self.precedence != Precedence::Witness
                {
                    replaced = Sees::Compared(self.object.canonical(self.history, value));
                }
            });
            accesses.push(match step {
                Some(Access::Read(cell)) => (cell, self.sees(answers.next()), Leaves::Same),
                Some(Access::Write(cell, value)) => (cell, replaced, self.leaves(value)),
                Some(Access::Append(cell, item)) => (cell, Sees::Nothing, Leaves::More(item)),
                None => continue,
            });
        }
    }
}

fn membership(is_present: bool) -> Atom {
    if is_present { PRESENT } else { Atom::Null }
}
