//! Readings of what the object is, where operations of different objects have the same names.

use super::edits::Edits;
use super::survey::{INTEGER, Map, NULL, Survey};
use super::{Outcome, Reading};
use checker_core::history::{Atom, History, Op, OperationId, Output, Value};
use checker_core::sort;

/// Many queues call their operations push and pop, as stacks do, or put and get, as maps do.
pub(super) fn list_collections(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let has_pushes = survey.shapes.arguments("push") != 0;
    if !has_pushes && !history.import().evidence.has_puts {
        return Vec::new();
    }
    let is_chosen = survey.context.model.as_deref() == Some("queue");
    let is_open = survey.context.model.is_none() && survey.has_failed();
    if !is_chosen && !is_open
        || history
            .operations()
            .any(|it| as_of_queue(it.op) == it.op && !matches!(it.op, Op::Fetch { .. }))
    {
        return Vec::new();
    }
    // One stale read of a register is what a queue would answer too.
    let is_shown = is_chosen || has_pushes || survey.flows().reads.len() > history.keys().len();
    let Some(first) = history.id(0).filter(|_| is_shown) else {
        return Vec::new();
    };
    let mut reading = Reading::new(if has_pushes { "pops" } else { "gets" }, "oldest", |history| {
        history.keep_nil_reads();
        history.edit_with_failed(&|it| it.op = as_of_queue(it.op));
    });
    reading = if has_pushes {
        reading
            .worded("it is of a stack", "push and pop are those of a queue")
            .chosen_by("--model stack", "--model queue")
    } else {
        reading.worded("a put replaces the value", "put and get are those of a queue")
    };
    reading.is_last = !has_pushes;
    vec![reading.at(history, first).certain_if(is_chosen)]
}

fn as_of_queue(op: Op<Atom>) -> Op<Atom> {
    match op {
        Op::Write { key, value } | Op::Push { key, value } => Op::Enqueue { key, value },
        Op::Read { key } | Op::Pop { key } => Op::Dequeue { key },
        op => op,
    }
}

/// The operations of a mutex whose meaning depends on who holds it, which the model does not know.
#[derive(Default)]
struct Holders {
    /// The releases by a client that did not hold it.
    refused: Vec<OperationId>,
    stolen: Vec<OperationId>,
    /// The acquires by a client that held it already, and their releases.
    nested: Vec<OperationId>,
    has_nested_release: bool,
}

impl Holders {
    fn of(survey: &Survey<'_>) -> Self {
        let history = survey.history;
        let mut holders = Holders::default();
        let is_mutex = survey.shapes.arguments("release") == NULL && survey.shapes.answers("acquire") & INTEGER == 0;
        if !is_mutex
            || survey.context.model.is_some()
            || survey.context.initial.is_some()
            || history.import().evidence.is_of_jepsen()
        {
            return holders;
        }
        let mut ids: Vec<_> = history.ids().collect();
        sort::by_key(&mut ids, |&id| history.call(id));
        let mut depths: Map<(u32, Atom), usize> = Map::default();
        let mut has_unknowns = false;
        let mut known: Map<(u32, Atom), bool> = Map::default();
        for id in ids {
            let operation = history.operation(id);
            let depth = depths.entry((operation.client, operation.op.key())).or_default();
            // A client that appears after an unknown outcome may be the same one under another number.
            let is_known = known
                .entry((operation.client, operation.op.key()))
                .or_insert(!has_unknowns);
            match (operation.op, operation.output) {
                (Op::Acquire { .. }, Some(Output::Done(true))) => {
                    holders.nested.extend((*depth > 0).then_some(id));
                    *depth += 1;
                }
                (Op::Release { .. }, Some(Output::Done(false))) if *depth == 0 => holders.refused.push(id),
                (Op::Release { .. }, Some(Output::Done(true))) if *depth == 0 => {
                    holders.stolen.extend(is_known.then_some(id));
                }
                (Op::Release { .. }, Some(Output::Done(true))) => {
                    *depth -= 1;
                    *is_known = true;
                    holders.nested.extend((*depth > 0).then_some(id));
                    holders.has_nested_release |= *depth > 0;
                }
                // After this a client may hold the lock without a record of it.
                (_, None) => {
                    *is_known = false;
                    has_unknowns = true;
                }
                _ => {}
            }
        }
        holders
    }
}

/// A lock may refuse to be released by a client that does not hold it.
pub(super) fn list_strangers(survey: &Survey<'_>) -> Vec<Reading> {
    // Sharers count as one holder, so the last of them releases what the first has acquired.
    if survey
        .context
        .assumed
        .iter()
        .any(|(_, meaning)| meaning.ends_with("switch"))
    {
        return Vec::new();
    }
    let Holders { refused, stolen, .. } = Holders::of(survey);
    // Some locks, such as Go's, may be released by anybody.
    let is_certain = stolen.is_empty();
    let ids = [stolen, refused].concat();
    let Some(&first) = ids.first().filter(|_| survey.is_checked() || survey.has_failed()) else {
        return Vec::new();
    };
    let reading = Reading::new("releases", "owned", move |history| {
        // To a stranger the lock is one that nobody ever acquired.
        let mark = history
            .intern_value(Value::Text("not held by this client"))
            .unwrap_or(Atom::Null);
        for &id in &ids {
            let key = history.operation(id).op.key();
            let key = history.intern_list(&[key, mark]).unwrap_or(key);
            history.set_key(id, key);
        }
    });
    vec![
        reading
            .worded("any client may release a lock", "only its holder may release a lock")
            .at(survey.history, first)
            .certain_if(is_certain),
    ]
}

/// A lock may let its holder acquire it again.
pub(super) fn list_holders(survey: &Survey<'_>) -> Vec<Reading> {
    let holders = Holders::of(survey);
    let Some(&first) = holders.nested.first().filter(|_| holders.has_nested_release) else {
        return Vec::new();
    };
    let mut reading = Reading::new("locks", "reentrant", move |history: &mut History| {
        history.leave_out(&holders.nested);
    });
    reading.is_last = true;
    vec![
        reading
            .worded("a lock is acquired once", "its holder may acquire it again")
            .at(survey.history, first)
            .against(Outcome::Fails),
    ]
}
