//! An append-only list that is read as a whole.

use super::flow::{Flow, Token};
use super::{Action, Kind, Sequential};
use crate::history::{Atom, History, Op, Operation, Output};
use crate::memory::vec_bytes;

/// A list, initially empty. A read of null is equivalent to a read of the empty list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AppendList;

/// Returns the items of a read's result, or `None` if it is not a list.
fn items(history: &History, answer: Atom) -> Option<&[Atom]> {
    match answer {
        Atom::Null => Some(&[]),
        Atom::List(list) => Some(history.list(list)),
        Atom::Integer(_) | Atom::Text(_) | Atom::Other(_) => None,
    }
}

impl Sequential for AppendList {
    type State = Vec<Atom>;

    fn name(&self) -> &'static str {
        "append-list"
    }

    fn initial(&self) -> Vec<Atom> {
        Vec::new()
    }

    fn mismatch(&self, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (op, output) {
            (Op::Append { .. }, None | Some(Output::Ok)) | (Op::Read { .. }, None) => None,
            (Op::Read { .. }, Some(Output::Value(answer))) if items(history, answer).is_some() => None,
            (Op::Append { .. }, _) => Some("an append to a list has no output; an `event-log` answers with the offset"),
            (Op::Read { .. }, _) => Some("a list is read as a list"),
            _ => Some("a list has append and read"),
        }
    }

    fn apply(&self, state: &mut Vec<Atom>, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        match (op, output) {
            (Op::Append { value, .. }, _) => {
                state.push(value);
                true
            }
            (Op::Read { .. }, Some(Output::Value(answer))) => items(history, answer) == Some(state),
            (Op::Read { .. }, _) => true,
            _ => false,
        }
    }

    fn heap_bytes(&self, state: &Vec<Atom>) -> usize {
        vec_bytes(state)
    }

    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        match (operation.op, operation.output) {
            (Op::Append { value, .. }, _) => flows.extend([
                Flow::Gives(Token::value(value), 1),
                Flow::Keeps(value),
                Flow::Takes(Token::Room, 1),
            ]),
            (_, Some(Output::Value(answer))) => {
                let items = items(history, answer).unwrap_or_default();
                flows.extend([Flow::ShowsAll(items), Flow::Shows(Token::Room, -(items.len() as i128))]);
            }
            _ => {}
        }
    }

    fn show(&self, state: &Vec<Atom>, history: &History) -> String {
        super::shown(history, state.iter().copied())
    }

    fn kind(&self) -> Kind {
        Kind::List
    }

    fn action<'h>(&self, history: &'h History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<Action<'h>> {
        match (op, output) {
            (Op::Append { value, .. }, None | Some(Output::Ok)) => Some(Action::Insert(value)),
            (Op::Read { .. }, Some(Output::Value(answer))) => items(history, answer).map(Action::ReadAll),
            (Op::Read { .. }, None) => Some(Action::Nothing),
            _ => None,
        }
    }
}
