//! The result of a check: the verdict, its proof, and search statistics.
//!
//! `refusal` gathers the evidence for a "no", and `counted` for one that rests on counting. `sentence` names its cause,
//! and `prose`, `picture` and `page` present it.

pub(super) mod counted;
#[cfg(feature = "pictures")]
pub(super) mod page;
#[cfg(feature = "pictures")]
pub(super) mod picture;
mod prose;
pub(super) mod refusal;
pub(super) mod sentence;

use std::fmt;

use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;

use super::{Method, Refusal, Spent, Witness, WitnessError};
use crate::history::{Atom, History, Import, Op, OperationId, Output, Value};
use checker_core::internal::{Access, accesses};

/// Whether a history is linearizable, with the evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// A valid order exists and was verified by replay.
    Linearizable(Witness),
    /// No valid order exists.
    NotLinearizable(Box<Refusal>),
    /// The budget ran out before a decision.
    Unknown(Unfinished),
}

impl Verdict {
    /// Returns whether more memory might have given a better answer, had it run out.
    pub(crate) fn is_cut_short(&self) -> bool {
        match self {
            Verdict::Linearizable(_) => false,
            Verdict::NotLinearizable(refusal) => !refusal.is_core_minimal || !refusal.is_first,
            Verdict::Unknown(unfinished) => unfinished.spent == Spent::Configurations,
        }
    }
}

/// The progress of a search that gave up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unfinished {
    /// The key as text; empty for a history without keys.
    pub key: String,
    /// The number of the key's completed operations, in return order, that can be explained.
    pub explained: usize,
    /// The total number of the key's completed operations.
    pub completed: usize,
    /// The step limit across all keys: [`Options::steps_max`](super::Options::steps_max).
    pub steps_max: u64,
    /// The resource that ran out.
    pub spent: Spent,
}

impl Unfinished {
    pub(crate) fn new(history: &History, ids: &[OperationId], returns: u32, steps_max: u64, spent: Spent) -> Self {
        let key = match ids.first().map(|&id| history.value(history.operation(id).op.key())) {
            None | Some(Value::Null) => String::new(),
            Some(key) => key.to_string(),
        };
        let completed = ids.iter().filter(|&&id| history.returned(id).is_some()).count();
        Unfinished {
            key,
            explained: returns as usize,
            completed,
            steps_max,
            spent,
        }
    }
}

impl fmt::Display for Unfinished {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.spent {
            Spent::Steps => write!(f, "the budget of {} steps was spent", self.steps_max)?,
            spent => write!(f, "the budget was spent ({spent})")?,
        }
        if !self.key.is_empty() {
            write!(f, " at key {}", self.key)?;
        }
        write!(
            f,
            ": the first {} of {} completed operations can be explained, and the rest are undecided",
            self.explained, self.completed
        )?;
        f.write_str("; a larger budget, fewer operations of unknown outcome or more keys would help")
    }
}

/// Returns whether any operation in `history` got a response. A rejection counts, but an aborted transaction does not,
/// since it carries no information.
pub fn has_answers(history: &History) -> bool {
    let is_answer = |op, output| !matches!((op, output), (_, None) | (Op::Txn { .. }, Some(Output::Done(false))));
    history
        .operations()
        .any(|operation| is_answer(operation.op, operation.output))
}

/// Returns the number of keys that the operations of `history` touch. Each register of a transaction counts, whereas
/// [`Report::keys`] counts a whole database as one.
pub fn count_keys(history: &History) -> usize {
    let mut keys: HashSet<(Atom, Option<Atom>), FxBuildHasher> = HashSet::default();
    for operation in history.operations() {
        let Op::Txn { key, value } = operation.op else {
            keys.insert((operation.op.key(), None));
            continue;
        };
        for access in accesses(history, value).unwrap_or_default() {
            let (Access::Read(register) | Access::Write(register, _) | Access::Append(register, _)) = access;
            keys.insert((key, Some(register)));
        }
    }
    keys.len()
}

/// The result of [`check`](super::check).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The name of the model.
    pub model: &'static str,
    /// Operations in the history.
    pub operations: usize,
    /// Operations without an outcome.
    pub unknown_outcomes: usize,
    /// Operations that took effect as requested or returned a value.
    pub succeeded: usize,
    /// The number of keys, each of which is checked separately. A database of transactions is one; see [`count_keys`].
    pub keys: usize,
    /// A summary of what was omitted when the history was imported.
    pub import: Import,
    /// The number of search steps, each of which tries one operation in one configuration. This is a
    /// machine-independent measure of cost when no fast method decides.
    pub steps: u64,
    /// The number of keys that each method decided. Methods that decided none are omitted.
    pub methods: Vec<(Method, usize)>,
    /// Whether the caller's order explains the history, or `None` if none was given. A wrong order refutes nothing; the
    /// other methods then decide the verdict.
    pub order: Option<Result<(), WitnessError>>,
    /// Whether the history is linearizable.
    pub verdict: Verdict,
    /// Whether more [memory](super::Guide::memory_max) might give a better answer: the verdict is unknown for lack of
    /// it, or it ran out while a refusal was explained whose core may not be minimal or whose return may not be the
    /// first.
    pub is_out_of_memory: bool,
}

impl Report {
    /// Creates the report of a check that has decided no key yet.
    pub(crate) fn new(history: &History, model: &'static str, keys: usize) -> Self {
        let (unknown_outcomes, succeeded) = history.outcomes();
        Report {
            model,
            operations: history.operations().len(),
            unknown_outcomes,
            succeeded,
            import: history.import().clone(),
            keys,
            steps: 0,
            methods: Vec::new(),
            order: None,
            verdict: Verdict::Linearizable(Witness::default()),
            is_out_of_memory: false,
        }
    }

    /// Returns whether the history was proven linearizable.
    pub fn is_linearizable(&self) -> bool {
        matches!(self.verdict, Verdict::Linearizable(_))
    }

    /// Returns the refusal if the history is not linearizable.
    pub fn refusal(&self) -> Option<&Refusal> {
        match &self.verdict {
            Verdict::NotLinearizable(refusal) => Some(refusal),
            Verdict::Linearizable(_) | Verdict::Unknown(_) => None,
        }
    }
}

/// The verdict on the first line, its reason below.
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = match &self.verdict {
            Verdict::Linearizable(_) => "linearizable",
            Verdict::NotLinearizable(_) => "not linearizable",
            Verdict::Unknown(_) => "unknown",
        };
        let plural = if self.operations == 1 { "" } else { "s" };
        write!(f, "{verdict}: {} operation{plural}", self.operations)?;
        if self.unknown_outcomes > 0 {
            write!(f, " ({} of unknown outcome)", self.unknown_outcomes)?;
        }
        write!(
            f,
            ", {} key{}, model {}",
            self.keys,
            if self.keys == 1 { "" } else { "s" },
            self.model
        )?;
        if self.import.leaves_out() {
            write!(f, "\nleft out: {}", self.import)?;
        }
        match &self.verdict {
            Verdict::Linearizable(_) => Ok(()),
            Verdict::NotLinearizable(refusal) => write!(f, "\n{refusal}"),
            Verdict::Unknown(unfinished) => write!(f, "\n{unfinished}"),
        }
    }
}
