//! The specification of one key in a string-valued map: read, write, append, compare-and-set, delete.

use super::cell::Domain;
use super::flow::Flow;
use super::{Action, Cell, Compiled, Kind, Model, ModelMismatch};
use crate::history::{Atom, History, Op, Operation, OperationId, Output, TextId, Value};

/// A key-value map of strings. An absent key reads as the empty string, which is equivalent to null.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyValue;

impl KeyValue {
    const NAME: &'static str = "kv";
    const EMPTY: Atom = Atom::Text(TextId::EMPTY);
    const DOMAIN: Domain = Domain {
        name: KeyValue::NAME,
        canonical: |atom| match atom {
            Atom::Null => Ok(KeyValue::EMPTY),
            Atom::Text(_) => Ok(atom),
            Atom::Integer(_) | Atom::Other(_) | Atom::List(_) => Err("values are strings, not integers or lists"),
        },
    };
}

/// Returns `value` as a string, treating null as empty. Returns `None` for other types.
fn text(history: &History, value: Atom) -> Option<&str> {
    match history.value(value) {
        Value::Text(text) => Some(text),
        Value::Null => Some(""),
        Value::Integer(_) | Value::Other(_) | Value::List(_) => None,
    }
}

impl Model for KeyValue {
    fn name(&self) -> &'static str {
        KeyValue::NAME
    }

    type State = String;

    fn initial(&self) -> String {
        String::new()
    }

    fn apply(&self, state: &mut String, history: &History, operation: &Operation) -> bool {
        let set = |state: &mut String, text: &str| {
            state.clear();
            state.push_str(text);
        };
        match operation.op {
            Op::Read { .. } => match operation.output {
                Some(Output::Value(value)) => text(history, value) == Some(state),
                _ => true,
            },
            Op::Write { value, .. } => text(history, value).map(|text| set(state, text)).is_some(),
            Op::Append { value, .. } => text(history, value).map(|text| state.push_str(text)).is_some(),
            Op::Cas { from, to, .. } => {
                let (Some(from), Some(to)) = (text(history, from), text(history, to)) else {
                    return false;
                };
                let done = from == state;
                if done {
                    set(state, to);
                }
                operation.output.is_none_or(|output| output == Output::Done(done))
            }
            Op::Delete { .. } => {
                let found = !std::mem::take(state).is_empty();
                match operation.output {
                    Some(Output::Done(done)) => done == found,
                    _ => true,
                }
            }
            _ => false,
        }
    }

    fn flows<'h>(&self, _: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        // Null is the empty string, which needs no writer.
        match (operation.op, operation.output) {
            (
                Op::Write {
                    value: Atom::Text(text),
                    ..
                }
                | Op::Cas {
                    to: Atom::Text(text), ..
                },
                None,
            ) => flows.push(Flow::Writes(text)),
            (
                Op::Append {
                    value: Atom::Text(text),
                    ..
                },
                None,
            ) => flows.push(Flow::Appends(text)),
            (Op::Read { .. }, Some(Output::Value(Atom::Text(text))))
            | (
                Op::Cas {
                    from: Atom::Text(text), ..
                },
                Some(Output::Done(true)),
            ) => flows.push(Flow::Reads(text)),
            _ => {}
        }
    }

    fn show(&self, state: &String, _: &History) -> String {
        Value::Text(state).to_string()
    }

    fn kind(&self, _: &History) -> Kind {
        Kind::Register {
            initial: Some(KeyValue::EMPTY),
        }
    }

    fn action<'h>(&self, _: &'h History, operation: &Operation) -> Option<Action<'h>> {
        KeyValue::DOMAIN.action(operation)
    }

    type Compact<'h> = Cell<'h>;

    fn compile<'h>(
        &self,
        history: &'h History,
        partition: &[OperationId],
        counts: &dyn Fn(OperationId) -> bool,
    ) -> Result<Compiled<Cell<'h>>, ModelMismatch> {
        KeyValue::DOMAIN.compile(history, partition, counts, Some(KeyValue::EMPTY))
    }
}
