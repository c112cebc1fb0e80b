//! Parses the transactions of a history into sends, polls and changes of assignment.

use crate::history::{Atom, History, Op, Operation, OperationId, Output, Value};
use crate::models::ModelMismatch;
use crate::sort;

const SHAPES: &str =
    r#"an operation is a list of ["send", key, value], ["poll"], ["assign", keys], ["subscribe", keys] and ["crash"]"#;

/// A message at its place in a log.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Record {
    pub(super) key: Atom,
    pub(super) offset: i64,
    pub(super) value: Atom,
}

pub(super) enum Action<'h> {
    Send {
        key: Atom,
        value: Atom,
        offset: Option<i64>,
    },
    /// The records are sorted by key, and those of one key are in the order of the response.
    Poll {
        records: Vec<Record>,
    },
    Assign {
        keys: &'h [Atom],
        rewinds: bool,
    },
    Subscribe {
        keys: &'h [Atom],
    },
    Crash,
}

pub(super) struct Access<'h> {
    pub(super) id: OperationId,
    pub(super) client: u32,
    /// False if the outcome is unknown.
    pub(super) is_completed: bool,
    pub(super) action: Action<'h>,
}

/// A send that did not happen.
pub(super) struct FailedSend {
    pub(super) key: Atom,
    pub(super) value: Atom,
    pub(super) operation: Operation,
}

pub(super) struct Accesses<'h> {
    /// Of the operations that did not fail, in the order of their calls.
    pub(super) all: Vec<Access<'h>>,
    pub(super) failed: Vec<FailedSend>,
    /// The first poll that completed, but whose result was not recorded.
    pub(super) unrecorded: Option<OperationId>,
}

impl<'h> Accesses<'h> {
    pub(super) fn parse(history: &'h History) -> Result<Self, ModelMismatch> {
        let mut accesses = Accesses {
            all: Vec::new(),
            failed: Vec::new(),
            unrecorded: None,
        };
        let mut ids: Vec<_> = history.ids().collect();
        sort::by_key(&mut ids, |&id| history.call(id));
        for id in ids {
            let parsed = accesses.parse_operation(history, id);
            parsed.map_err(|what| ModelMismatch::new(history, id, "kafka", what))?;
        }
        for operation in &history.import().failed {
            accesses.note_failed(history, operation);
        }
        Ok(accesses)
    }

    fn parse_operation(&mut self, history: &'h History, id: OperationId) -> Result<(), &'static str> {
        let operation = history.operation(id);
        let requests = list_requests(history, &operation).ok_or(SHAPES)?;
        if operation.op.key() != Atom::Null {
            return Err("the keys of logs are named in the accesses, and the operation itself has none");
        }
        let is_aborted = operation.output == Some(Output::Done(false));
        let answers = match operation.output {
            None | Some(Output::Done(false)) => None,
            Some(Output::Value(Atom::List(list))) if history.list(list).len() == requests.len() => {
                Some(history.list(list))
            }
            Some(_) => return Err("the output is a list with one item for each access"),
        };
        for (index, &request) in requests.iter().enumerate() {
            let action = parse_action(history, request, answers.map_or(Atom::Null, |answers| answers[index]))?;
            let is_unrecorded =
                matches!(action, Action::Poll { .. }) && answers.is_some_and(|answers| answers[index] == Atom::Null);
            if is_unrecorded {
                self.unrecorded.get_or_insert(id);
            }
            if !is_aborted {
                self.all.push(Access {
                    id,
                    client: operation.client,
                    is_completed: answers.is_some() && !is_unrecorded,
                    action,
                });
            }
        }
        if is_aborted {
            self.note_failed(history, &operation);
        }
        Ok(())
    }

    /// Keeps the sends of a failed operation. Whatever else it asked for did not happen, and nobody can have seen it.
    fn note_failed(&mut self, history: &History, operation: &Operation) {
        for &request in list_requests(history, operation).unwrap_or_default() {
            if let Ok(Action::Send { key, value, .. }) = parse_action(history, request, Atom::Null) {
                let operation = *operation;
                self.failed.push(FailedSend { key, value, operation });
            }
        }
    }
}

/// Returns whether `operation` has an access of one of the five names.
pub(super) fn has_any(history: &History, operation: &Operation) -> bool {
    let requests = list_requests(history, operation).unwrap_or_default();
    let mut names = requests.iter().filter_map(|&request| split_name(history, request));
    names.any(|(name, _)| matches!(name, "send" | "poll" | "assign" | "subscribe" | "crash"))
}

/// Returns the name and the answer of each access of `operation`, which has none unless it completed.
pub(super) fn list_answers<'h>(
    history: &'h History,
    operation: &Operation,
) -> impl Iterator<Item = (&'h str, Option<Atom>)> + use<'h> {
    let answers = match operation.output {
        Some(Output::Value(answers)) => list_items(history, answers),
        _ => None,
    };
    let requests = list_requests(history, operation).unwrap_or_default().iter().enumerate();
    requests.filter_map(move |(index, &request)| {
        Some((
            split_name(history, request)?.0,
            answers.and_then(|answers| answers.get(index).copied()),
        ))
    })
}

/// Returns the number of messages in the answer of a poll.
pub(super) fn count_records(history: &History, answer: Atom) -> usize {
    let batches = list_items(history, answer).unwrap_or_default().iter();
    batches
        .filter_map(|&batch| list_items(history, *list_items(history, batch)?.get(1)?))
        .map(<[Atom]>::len)
        .sum()
}

fn list_requests<'h>(history: &'h History, operation: &Operation) -> Option<&'h [Atom]> {
    match operation.op {
        Op::Txn { value, .. } => list_items(history, value),
        _ => None,
    }
}

fn list_items(history: &History, atom: Atom) -> Option<&[Atom]> {
    match atom {
        Atom::List(list) => Some(history.list(list)),
        _ => None,
    }
}

/// Splits an access into its name and its arguments.
fn split_name(history: &History, request: Atom) -> Option<(&str, &[Atom])> {
    match list_items(history, request)? {
        [Atom::Text(name), arguments @ ..] => Some((history.text(*name), arguments)),
        _ => None,
    }
}

/// Parses an access. `answer` is null if there is none.
fn parse_action(history: &History, request: Atom, answer: Atom) -> Result<Action<'_>, &'static str> {
    let (name, arguments) = split_name(history, request).ok_or(SHAPES)?;
    match (name, arguments, history.value(answer)) {
        ("send", &[key, value], Value::Null) => Ok(Action::Send {
            key,
            value,
            offset: None,
        }),
        ("send", &[key, value], Value::Integer(offset)) => Ok(Action::Send {
            key,
            value,
            offset: Some(offset),
        }),
        ("send", [_, _], _) => Err("a send returns its offset, which is an integer, or null"),
        ("poll", [], _) => match parse_records(history, answer) {
            Some(records) => Ok(Action::Poll { records }),
            None => Err("a poll returns a list of [key, [[offset, value], …]], in which each offset is an integer"),
        },
        ("assign", &[Atom::List(keys)], Value::Null | Value::Text("seek-to-beginning")) => Ok(Action::Assign {
            keys: history.list(keys),
            rewinds: answer != Atom::Null,
        }),
        ("assign", [Atom::List(_)], _) => Err(r#"an assign returns null or "seek-to-beginning""#),
        ("subscribe", &[Atom::List(keys)], Value::Null) => Ok(Action::Subscribe {
            keys: history.list(keys),
        }),
        ("crash", [], Value::Null) => Ok(Action::Crash),
        ("subscribe", [Atom::List(_)], _) | ("crash", [], _) => Err("a subscribe or a crash returns null"),
        _ => Err(SHAPES),
    }
}

fn parse_records(history: &History, answer: Atom) -> Option<Vec<Record>> {
    let mut records = Vec::new();
    if answer == Atom::Null {
        return Some(records);
    }
    for &batch in list_items(history, answer)? {
        let &[key, pairs] = list_items(history, batch)? else {
            return None;
        };
        for &pair in list_items(history, pairs)? {
            let &[Atom::Integer(offset), value] = list_items(history, pair)? else {
                return None;
            };
            records.push(Record { key, offset, value });
        }
    }
    sort::by_any_key(&mut records, |record| record.key);
    records.shrink_to_fit();
    Some(records)
}
