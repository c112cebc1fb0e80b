//! Guesses which built-in model a history was recorded for.

use crate::history::{Atom, History, Op, Operation, OperationId, Output, OwnedValue};
use checker_core::history::OPERATIONS;
use checker_core::models::{Model, ModelInfo, ModelMismatch, Visitor, find, visit};

/// The order in which [`guess`] tries the models, narrowest first, and the operations of each.
const GUESSES: &[(&str, &str)] = &[
    ("register", "read write"),
    ("cas-register", "read write cas"),
    ("kv", "read write cas append delete"),
    ("append-list", "append read"),
    ("event-log", "append fetch read"),
    ("counter", "add read"),
    ("set", "add remove contains read"),
    ("queue", "enqueue dequeue"),
    ("stack", "push pop"),
    ("priority-queue", "insert pop-min"),
    ("transactions", "txn"),
    ("bank", "read transfer reserve confirm cancel"),
    ("lock", "acquire release guard"),
    ("mutex", "acquire release"),
    ("orders", "transition read"),
    ("unique-ids", "generate"),
];

/// Returns the narrowest model that fits every operation of `history`. Reading an empty string that was never written
/// indicates a key-value map. Reading lists when none is written rules out registers.
pub fn guess(history: &History) -> Option<&'static ModelInfo> {
    if shows_balances(history) && fits(history, "bank") {
        return find("bank");
    }
    let is_no_register = reads_empty_unwritten(history) || reads_lists_unwritten(history);
    // Failed operations also reveal what the object supports.
    let failed = failed(history);
    let fits =
        |name: &&str| !(is_no_register && name.ends_with("register")) && fits(history, name) && fits(&failed, name);
    GUESSES
        .iter()
        .map(|(name, _)| *name)
        .find(|name| fits(name))
        .and_then(find)
}

/// Like [`guess`], but prefers a model that accepts the value `initial`.
pub fn guess_with_initial(history: &History, initial: &OwnedValue) -> Option<&'static ModelInfo> {
    struct Any;
    impl Visitor for Any {
        type Output = ();
        fn visit<M: Model>(self, _: &M) {}
    }
    let begins = |name: &str| visit(name, Some(initial), Any).is_ok();
    let guessed = guess(history);
    if guessed.is_some_and(|model| begins(model.name)) {
        return guessed;
    }
    // A mutex takes no initial value, so a permit count suggests a semaphore.
    let is_counted = fits(history, "semaphore") && fits(&failed(history), "semaphore") && begins("semaphore");
    if is_counted { find("semaphore") } else { guessed }
}

/// Builds a history with one failed operation of each kind, all with unknown outcomes.
fn failed(history: &History) -> History {
    let (mut sorts, mut failed) = (Vec::new(), History::new());
    for operation in &history.import().failed {
        if !sorts.contains(&operation.op.index()) {
            sorts.push(operation.op.index());
            failed.invoke(sorts.len() as u32, 0, operation.op.map(|atom| history.value(atom)));
        }
    }
    failed
}

/// For a history that fits no model, returns the first mismatch of the model that knows most of its
/// operations by name, and among those, accepts the longest prefix.
pub fn nearest_mismatch(history: &History) -> Option<ModelMismatch> {
    struct First<'h>(&'h History);
    impl Visitor for First<'_> {
        type Output = Option<ModelMismatch>;
        fn visit<M: Model>(self, model: &M) -> Self::Output {
            let all: Vec<OperationId> = self.0.ids().collect();
            model.compile(self.0, &all, &|_| true).err()
        }
    }
    let mut counts = [0usize; OPERATIONS.len()];
    for id in history.ids() {
        counts[history.row(id)] += 1;
    }
    let mismatches = GUESSES.iter().filter_map(|&(name, operations)| {
        let initial = (name == "bank").then(|| OwnedValue::List(Vec::new()));
        let mismatch = visit(name, initial.as_ref(), First(history)).ok()??;
        let known = OPERATIONS
            .iter()
            .zip(counts)
            .filter(|(info, _)| operations.split(' ').any(|own| own == info.name));
        Some((known.map(|(_, count)| count).sum::<usize>(), mismatch))
    });
    // Ties go to the model that is guessed first.
    let nearest = mismatches.rev().max_by_key(|(known, mismatch)| (*known, mismatch.id));
    nearest.map(|(_, mismatch)| mismatch)
}

/// Returns whether every read returned a list of accounts and balances.
fn shows_balances(history: &History) -> bool {
    let is_account = |atom: &Atom| match atom {
        Atom::List(pair) => matches!(history.list(*pair), [_, Atom::Integer(_)]),
        _ => false,
    };
    let mut shown = history
        .operations()
        .filter_map(|operation| match (operation.op, operation.output?) {
            (Op::Read { .. }, Output::Value(Atom::List(list))) => Some(history.list(list)),
            _ => Some(&[]),
        });
    let mut any = false;
    let is_every = shown.all(|list| {
        any = true;
        !list.is_empty() && list.iter().all(is_account)
    });
    any && is_every
        && history
            .operations()
            .all(|operation| matches!(operation.op, Op::Read { .. }))
}

/// Whether a list was read, and none was written.
fn reads_lists_unwritten(history: &History) -> bool {
    let is_list = |value: Atom| matches!(value, Atom::List(_));
    let mut operations = history.operations();
    operations
        .clone()
        .any(|operation| match (operation.op, operation.output) {
            (Op::Read { .. }, Some(Output::Value(value))) => is_list(value),
            _ => false,
        })
        && !operations.any(|operation| match operation.op {
            Op::Write { value, .. } | Op::Cas { to: value, .. } => is_list(value),
            _ => false,
        })
}

fn reads_empty_unwritten(history: &History) -> bool {
    let empty = history.atom("".into());
    let is_written = |op: Op<Atom>| match op {
        Op::Write { value, .. } | Op::Cas { to: value, .. } => Some(value) == empty,
        _ => false,
    };
    let mut operations = history.operations();
    let shows_empty = |operation: Operation| match (operation.op, operation.output) {
        // The replaced value was the empty string.
        (Op::Cas { from, .. }, Some(Output::Done(true))) => Some(from) == empty,
        (_, Some(Output::Value(value))) => Some(value) == empty,
        _ => false,
    };
    operations.clone().any(shows_empty) && !operations.any(|operation| is_written(operation.op))
}

/// Returns whether the model `name` takes every operation of `history`.
pub fn fits(history: &History, name: &str) -> bool {
    struct Fits<'h>(&'h History);
    impl Visitor for Fits<'_> {
        type Output = bool;
        fn visit<M: Model>(self, model: &M) -> bool {
            let all: Vec<OperationId> = self.0.ids().collect();
            model.compile(self.0, &all, &|_| true).is_ok()
        }
    }
    // The accounts and the number of permits do not affect which operations fit.
    let initial = match name {
        "bank" => Some(OwnedValue::List(Vec::new())),
        "semaphore" => Some(OwnedValue::Integer(1)),
        _ => None,
    };
    visit(name, initial.as_ref(), Fits(history)).is_ok_and(|fits| fits)
}
