//! A register that counts its writes, and returns the count with the value.

use super::Sequential;
use super::flow::{Flow, Token, push_register, show_size};
use crate::history::{Atom, History, Op, Operation, Output, Value};

/// A versioned register, initially null at version 0. Each write and successful compare-and-set increments the version.
/// A read returns `[version, value]`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VersionedRegister;

impl Sequential for VersionedRegister {
    /// The version and the value.
    type State = (i64, Atom);

    fn name(&self) -> &'static str {
        "versioned-register"
    }

    fn initial(&self) -> Self::State {
        (0, Atom::Null)
    }

    fn mismatch(&self, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (op, output) {
            (Op::Read { .. }, None) | (Op::Write { .. } | Op::Cas { .. }, _) => None,
            (Op::Read { .. }, Some(Output::Value(read))) if shown(history, read).is_some() => None,
            (Op::Read { .. }, _) => Some("a register with versions is read as [version, value]"),
            _ => Some("a register with versions has read, write and cas"),
        }
    }

    fn apply(&self, state: &mut Self::State, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        let done = match op {
            Op::Read { .. } => {
                return match output {
                    Some(Output::Value(read)) => shown(history, read) == Some((Atom::Integer(state.0), state.1)),
                    _ => true,
                };
            }
            Op::Cas { from, .. } if from != state.1 => false,
            Op::Write { value, .. } | Op::Cas { to: value, .. } => {
                *state = (state.0 + 1, value);
                true
            }
            _ => return false,
        };
        match output {
            Some(Output::Done(said)) => said == done,
            _ => true,
        }
    }

    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        match (operation.op, operation.output) {
            (Op::Read { .. }, Some(Output::Value(read))) => match shown(history, read) {
                Some((Atom::Integer(version), value)) => {
                    flows.extend(show_size(version.into()));
                    flows.extend((value != Atom::Null).then_some(Flow::Shows(Token::value(value), 1)));
                }
                _ => flows.push(Flow::Never),
            },
            (Op::Read { .. }, _) | (_, Some(Output::Done(false))) => {}
            (op, output) => {
                push_register(flows, history, operation, Value::Null);
                flows.push(Flow::Gives(Token::Size, 1));
                if matches!(op, Op::Write { .. }) || output == Some(Output::Done(true)) {
                    flows.push(Flow::Takes(Token::Room, 1));
                }
            }
        }
    }

    fn show(&self, &(version, value): &Self::State, history: &History) -> String {
        format!("{} in version {version}", history.value(value))
    }
}

/// Parses the result of a read, `[version, value]`.
fn shown(history: &History, read: Atom) -> Option<(Atom, Atom)> {
    let Atom::List(list) = read else { return None };
    match *history.list(list) {
        [version, value] => Some((version, value)),
        _ => None,
    }
}
