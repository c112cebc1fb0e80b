//! A set: an element is present from when it is added until it is removed.

mod fate;
mod remark;

use std::collections::BTreeSet;

use super::flow::{Flow, Token};
use super::{Action, Kind, Sequential};
use crate::history::{Atom, History, Op, Operation, Output};
use crate::memory::tree_bytes;

/// A set of values, initially empty. A read lists every element once, in any order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Set;

impl Sequential for Set {
    type State = BTreeSet<Atom>;

    fn name(&self) -> &'static str {
        "set"
    }

    fn initial(&self) -> BTreeSet<Atom> {
        BTreeSet::new()
    }

    fn mismatch(&self, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (op, output) {
            (Op::Add { .. } | Op::Remove { .. }, None | Some(Output::Ok | Output::Done(_)))
            | (Op::Contains { .. }, None | Some(Output::Done(_)))
            | (Op::Read { .. }, None | Some(Output::Value(Atom::Null | Atom::List(_)))) => None,
            (Op::Read { .. }, _) => Some("a set is read as a list of its elements"),
            (Op::Add { .. } | Op::Remove { .. } | Op::Contains { .. }, _) => {
                Some("its output belongs to a different operation")
            }
            _ => Some("a set has add, remove, contains and read"),
        }
    }

    fn apply(&self, state: &mut BTreeSet<Atom>, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        let done = match op {
            Op::Add { value, .. } => state.insert(value),
            Op::Remove { value, .. } => state.remove(&value),
            Op::Contains { value, .. } => state.contains(&value),
            Op::Read { .. } => {
                return match output {
                    Some(Output::Value(Atom::List(list))) => {
                        let mut read = history.list(list).to_vec();
                        read.sort_unstable();
                        read.iter().eq(state.iter())
                    }
                    Some(_) => state.is_empty(),
                    None => true,
                };
            }
            _ => return false,
        };
        match output {
            Some(Output::Done(said)) => said == done,
            _ => true,
        }
    }

    fn heap_bytes(&self, state: &BTreeSet<Atom>) -> usize {
        tree_bytes::<Atom>(state.len())
    }

    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        let (value, is_in) = match (operation.op, operation.output) {
            (Op::Add { value, .. } | Op::Contains { value, .. }, _) => (value, true),
            (Op::Remove { value, .. }, _) => (value, false),
            (_, Some(Output::Value(Atom::List(list)))) => {
                return flows.push(Flow::ShowsAll(history.list(list)));
            }
            (_, Some(_)) => return flows.push(Flow::ShowsAll(&[])),
            _ => return,
        };
        if matches!(operation.op, Op::Add { .. }) {
            flows.push(Flow::Keeps(value));
        }
        // An element starts out absent, so its gaps are counted from -1.
        let floor = |is_in: bool| if is_in { 0 } else { -1 };
        let token = |is_in: bool| if is_in { Token::value(value) } else { Token::Gap(value) };
        let shows = |is_in: bool| Flow::Shows(token(is_in), floor(is_in) + 1);
        match (operation.op, operation.output) {
            (Op::Contains { .. }, Some(Output::Done(is_in))) => flows.push(shows(is_in)),
            (Op::Contains { .. }, _) => {}
            (_, Some(Output::Done(false))) => flows.push(shows(is_in)),
            (_, Some(Output::Done(true))) => flows.extend([
                Flow::Gives(token(is_in), 1),
                Flow::Takes(token(!is_in), 1),
                Flow::Floor(token(!is_in), floor(!is_in)),
            ]),
            _ => flows.push(Flow::Gives(token(is_in), 1)),
        }
    }

    fn show(&self, state: &BTreeSet<Atom>, history: &History) -> String {
        super::shown(history, state.iter().copied())
    }

    #[inline]
    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String> {
        remark::remark(history, operation, called)
    }

    fn kind(&self) -> Kind {
        Kind::Set
    }

    fn action<'h>(&self, history: &'h History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<Action<'h>> {
        if self.mismatch(history, op, output).is_some() {
            return None;
        }
        let done = match output {
            Some(Output::Done(done)) => Some(done),
            _ => None,
        };
        match (op, done) {
            (Op::Add { value, .. }, done) => Some(Action::Add(value, done)),
            (Op::Remove { value, .. }, done) => Some(Action::Delete(value, done)),
            (Op::Contains { value, .. }, Some(done)) => Some(Action::Contains(value, done)),
            (Op::Contains { .. }, None) => Some(Action::Nothing),
            (Op::Read { .. }, _) => Some(match output {
                None => Action::Nothing,
                Some(Output::Value(Atom::List(list))) => Action::ReadAll(history.list(list)),
                Some(_) => Action::ReadAll(&[]),
            }),
            _ => None,
        }
    }
}
