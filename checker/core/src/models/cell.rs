//! The compact form of registers and key-value maps: one cell that is read, written, compared and appended to.
//!
//! This module merges equivalent states. Later operations can only detect whether the cell equals one of the *observed*
//! values: the outputs of reads and the `from` of compare-and-sets. All other values collapse into one state,
//! [`CellState::UNOBSERVED`]. With appends, a value also matters if it is a *prefix* of an observed one; from any other
//! value, only a write can lead back to an observed one. A state is therefore a prefix of an observed string,
//! represented by the range of sorted observed strings that begin with it. Appending is a binary search, and no string
//! is ever built, however long it grows.
//!
//! The models decide beforehand which operations and values are legal.

use super::{Action, Compiled, ModelMismatch, Specification};
use crate::history::{Atom, History, Op, Operation, OperationId, Output, TextId};

/// The value of a deleted key in `kv`, the only model with deletes.
const ABSENT: Atom = Atom::Text(TextId::EMPTY);

/// The value of a cell, up to what the partition's operations can distinguish.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CellState {
    /// `first..end` is the range of sorted observed values that begin with this value or, without appends, equal it.
    first: u32,
    end: u32,
    /// Length in bytes; zero when there are no appends.
    length: u32,
}

impl CellState {
    /// Any value that no operation of the partition observes.
    pub const UNOBSERVED: CellState = CellState {
        first: 0,
        end: 0,
        length: 0,
    };

    fn is_observed(self) -> bool {
        self.first < self.end
    }
}

/// One operation on a cell, with its output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CellStep {
    /// A read that returned this value.
    Read(CellState),
    /// A read without an output.
    ReadUnknown,
    /// A write of this value.
    Write(CellState),
    /// A compare-and-set that succeeded.
    CasDone(CellState, CellState),
    /// A compare-and-set that found a value other than this one.
    CasRefused(CellState),
    /// A compare-and-set without an output.
    CasUnknown(CellState, CellState),
    /// A delete that found a value. The payload is the state of an absent key.
    Deleted(CellState),
    /// An append of this string.
    Append(TextId),
}

/// The cell of one partition.
#[derive(Clone, Debug)]
pub struct Cell<'h> {
    initial: CellState,
    observed: Observed<'h>,
}

/// The observed values of a partition, sorted and without duplicates.
#[derive(Clone, Debug)]
enum Observed<'h> {
    /// Without appends, values are compared as atoms.
    Names(Vec<Atom>),
    /// With appends, strings are compared as bytes. The history resolves the appended strings.
    Bytes(Vec<&'h [u8]>, &'h History),
}

/// Maps a value to the model's canonical form, or explains why the model rejects it.
pub(super) type Canonical = fn(Atom) -> Result<Atom, &'static str>;

/// The set of values that a model accepts.
pub(super) struct Domain {
    /// The model's name.
    pub(super) name: &'static str,
    /// Maps equivalent values to one representative, and rejects values that do not fit the model.
    pub(super) canonical: Canonical,
}

impl Domain {
    /// Implements [`Model::action`](super::Model::action) for operations that read, write or compare a value. Returns
    /// `None` for appends.
    #[inline]
    pub(super) fn action(&self, operation: &Operation) -> Option<Action<'static>> {
        let canonical = |atom| (self.canonical)(atom).ok();
        Some(match (operation.op, operation.output) {
            (Op::Read { .. }, None) => Action::Nothing,
            (Op::Read { .. }, Some(Output::Value(value))) => Action::Read(canonical(value)?),
            (Op::Write { value, .. }, None | Some(Output::Ok)) => Action::Write(canonical(value)?),
            (Op::Delete { .. }, None | Some(Output::Ok)) => Action::Write(ABSENT),
            (Op::Delete { .. }, Some(Output::Done(false))) => Action::Read(ABSENT),
            (Op::Cas { from, to, .. }, output) => Action::Cas {
                from: canonical(from)?,
                to: canonical(to)?,
                done: match output {
                    None => None,
                    Some(Output::Done(done)) => Some(done),
                    Some(_) => return None,
                },
            },
            _ => return None,
        })
    }

    /// Implements [`Model::compile`](super::Model::compile). Without an initial value, the cell starts out unobserved.
    pub(super) fn compile<'h>(
        &self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
        initial: Option<Atom>,
    ) -> Result<Compiled<Cell<'h>>, ModelMismatch> {
        let observed = self.observed(history, partition, counts);
        let mut steps = Vec::with_capacity(partition.len());
        for &id in partition {
            let step = self.step(history, id, counts(id), &observed);
            steps.push(step.map_err(|what| ModelMismatch::new(history, id, self.name, what))?);
        }
        let initial = initial.map_or(CellState::UNOBSERVED, |atom| observed.locate(history, atom));
        Ok(Compiled {
            specification: Cell { initial, observed },
            steps,
        })
    }

    fn step(
        &self,
        history: &History,
        id: OperationId,
        counts: bool,
        observed: &Observed<'_>,
    ) -> Result<CellStep, &'static str> {
        let operation = history.operation(id);
        let locate = |atom| Ok::<_, &'static str>(observed.locate(history, (self.canonical)(atom)?));
        Ok(match (operation.op, operation.output) {
            (Op::Read { .. }, None) => CellStep::ReadUnknown,
            (Op::Read { .. }, Some(Output::Value(_))) if !counts => CellStep::ReadUnknown,
            (Op::Read { .. }, Some(Output::Value(value))) => CellStep::Read(locate(value)?),
            (Op::Write { value, .. }, None | Some(Output::Ok)) => CellStep::Write(locate(value)?),
            (Op::Cas { to, .. }, None | Some(Output::Done(_))) if !counts => CellStep::Write(locate(to)?),
            (Op::Cas { from, to, .. }, None) => CellStep::CasUnknown(locate(from)?, locate(to)?),
            (Op::Cas { from, to, .. }, Some(Output::Done(true))) => CellStep::CasDone(locate(from)?, locate(to)?),
            (Op::Cas { from, .. }, Some(Output::Done(false))) => CellStep::CasRefused(locate(from)?),
            (Op::Delete { .. }, None | Some(Output::Ok)) => CellStep::Write(locate(ABSENT)?),
            (Op::Delete { .. }, Some(Output::Done(_))) if !counts => CellStep::Write(locate(ABSENT)?),
            (Op::Delete { .. }, Some(Output::Done(true))) => CellStep::Deleted(locate(ABSENT)?),
            (Op::Delete { .. }, Some(Output::Done(false))) => CellStep::Read(locate(ABSENT)?),
            (Op::Append { value, .. }, None | Some(Output::Ok)) => match (self.canonical)(value)? {
                Atom::Text(text) => CellStep::Append(text),
                Atom::Null | Atom::Integer(_) | Atom::Other(_) | Atom::List(_) => {
                    return Err("only a string can be appended");
                }
            },
            (Op::Read { .. } | Op::Write { .. } | Op::Cas { .. } | Op::Append { .. } | Op::Delete { .. }, Some(_)) => {
                return Err("its output belongs to a different operation");
            }
            _ => return Err("a map of strings has read, write, cas, append and delete"),
        })
    }

    /// Collects the values observed by the responses that count. [`step`](Self::step) reports values that do not fit.
    fn observed<'h>(
        &self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
    ) -> Observed<'h> {
        let mut appends = false;
        let mut names = Vec::with_capacity(partition.len());
        for &id in partition {
            let operation = history.operation(id);
            match (operation.op, operation.output) {
                (Op::Append { .. }, _) => appends = true,
                (Op::Read { .. }, Some(Output::Value(value))) if counts(id) => names.extend((self.canonical)(value)),
                (Op::Delete { .. }, Some(Output::Done(_))) if counts(id) => names.push(ABSENT),
                (Op::Cas { from, .. }, _) if counts(id) => names.extend((self.canonical)(from)),
                _ => {}
            }
        }
        names.sort_unstable();
        names.dedup();
        if !appends {
            return Observed::Names(names);
        }
        let bytes = |atom| match atom {
            Atom::Text(text) => Some(history.text(text).as_bytes()),
            Atom::Null | Atom::Integer(_) | Atom::Other(_) | Atom::List(_) => None,
        };
        let mut texts: Vec<&[u8]> = names.into_iter().filter_map(bytes).collect();
        texts.sort_unstable();
        Observed::Bytes(texts, history)
    }
}

impl Cell<'_> {
    /// Makes a cell of strings start as `text`, which `history` need not contain. It is no stable interface.
    #[inline]
    pub fn start_as(&mut self, history: &History, text: &str) {
        self.initial = match (&self.observed, history.atom(text.into())) {
            (Observed::Bytes(texts, _), _) => extend(texts, self.observed.everything(), text.as_bytes()),
            (Observed::Names(_), Some(atom)) => self.observed.locate(history, atom),
            (Observed::Names(_), None) => CellState::UNOBSERVED,
        };
    }
}

impl Specification for Cell<'_> {
    type State = CellState;
    type Step = CellStep;

    fn initial(&self) -> CellState {
        self.initial
    }

    fn step(&self, &state: &CellState, step: &CellStep) -> Option<CellState> {
        match *step {
            CellStep::Read(value) => (state == value).then_some(state),
            CellStep::ReadUnknown => Some(state),
            CellStep::Write(value) => Some(value),
            CellStep::CasDone(from, to) => (state == from).then_some(to),
            CellStep::CasRefused(from) => (state != from).then_some(state),
            CellStep::CasUnknown(from, to) => Some(if state == from { to } else { state }),
            CellStep::Deleted(absent) => (state != absent).then_some(absent),
            CellStep::Append(text) => Some(self.observed.append(state, text)),
        }
    }

    fn elsewhere(&self) -> Option<CellState> {
        Some(CellState::UNOBSERVED)
    }

    fn is_read_only(&self, step: &CellStep) -> bool {
        match *step {
            CellStep::Read(_) | CellStep::ReadUnknown | CellStep::CasRefused(_) => true,
            CellStep::CasDone(from, to) | CellStep::CasUnknown(from, to) => from == to,
            CellStep::Write(_) | CellStep::Deleted(_) => false,
            CellStep::Append(text) => text == TextId::EMPTY,
        }
    }
}

impl Observed<'_> {
    /// Returns the state of a cell that holds the canonical `value`.
    fn locate(&self, history: &History, value: Atom) -> CellState {
        match self {
            Observed::Names(names) => match names.binary_search(&value) {
                Ok(index) => CellState {
                    first: index as u32,
                    end: index as u32 + 1,
                    length: 0,
                },
                Err(_) => CellState::UNOBSERVED,
            },
            Observed::Bytes(texts, _) => match value {
                Atom::Text(text) => extend(texts, self.everything(), history.text(text).as_bytes()),
                Atom::Null | Atom::Integer(_) | Atom::Other(_) | Atom::List(_) => CellState::UNOBSERVED,
            },
        }
    }

    /// Returns the state of the empty string, which is a prefix of every string.
    fn everything(&self) -> CellState {
        match self {
            Observed::Names(_) => unreachable!("only a partition with appends compares prefixes"),
            Observed::Bytes(texts, _) => CellState {
                first: 0,
                end: texts.len() as u32,
                length: 0,
            },
        }
    }

    fn append(&self, state: CellState, text: TextId) -> CellState {
        match self {
            Observed::Names(_) => unreachable!("a partition without appends compiles no append"),
            Observed::Bytes(texts, history) => extend(texts, state, history.text(text).as_bytes()),
        }
    }
}

/// Returns the state that results from appending `suffix` to `state`.
fn extend(texts: &[&[u8]], state: CellState, suffix: &[u8]) -> CellState {
    if !state.is_observed() || suffix.is_empty() {
        return state;
    }
    let candidates = &texts[state.first as usize..state.end as usize];
    let tail = |text: &&[u8]| text[state.length as usize..].cmp(suffix);
    let skipped = candidates.partition_point(|text| tail(text).is_lt());
    let matching = candidates[skipped..].partition_point(|text| text[state.length as usize..].starts_with(suffix));
    if matching == 0 {
        return CellState::UNOBSERVED;
    }
    let first = state.first + skipped as u32;
    CellState {
        first,
        end: first + matching as u32,
        length: state.length + suffix.len() as u32,
    }
}
