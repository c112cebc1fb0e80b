//! A generator of unique identifiers.

use std::collections::BTreeSet;

use super::flow::{Flow, Token};
use super::{Action, Kind, Sequential};
use crate::history::{Atom, History, Op, Operation, Output};
use crate::memory::tree_bytes;

/// A generator that never returns the same identifier twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UniqueIds;

impl Sequential for UniqueIds {
    /// The identifiers issued so far.
    type State = BTreeSet<Atom>;

    fn name(&self) -> &'static str {
        "unique-ids"
    }

    fn initial(&self) -> Self::State {
        BTreeSet::new()
    }

    fn mismatch(&self, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (op, output) {
            (Op::Generate { .. }, None | Some(Output::Value(_))) => None,
            (Op::Generate { .. }, _) => Some("the answer of generate is the identifier"),
            _ => Some("a source of identifiers has generate"),
        }
    }

    fn apply(&self, given: &mut Self::State, _: &History, _: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        match output {
            Some(Output::Value(id)) => given.insert(id),
            _ => true,
        }
    }

    fn heap_bytes(&self, state: &BTreeSet<Atom>) -> usize {
        tree_bytes::<Atom>(state.len())
    }

    fn flows<'h>(&self, _: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        if let Some(Output::Value(id)) = operation.output {
            flows.extend([Flow::Takes(Token::Gap(id), 1), Flow::Floor(Token::Gap(id), -1)]);
        }
    }

    fn show(&self, given: &Self::State, history: &History) -> String {
        super::shown(history, given.iter().copied())
    }

    fn is_read_only(&self, _: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        output.is_none()
    }

    #[inline]
    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String> {
        let is_same = |other: &Operation| {
            other.output == operation.output && (other.client, other.call) != (operation.client, operation.call)
        };
        let Operation {
            client, call, returned, ..
        } = called.filter(is_same).min_by_key(|other| other.call)?;
        let client = history.name_client(client);
        let interval = history.clock().interval(call, returned);
        Some(format!("{client} got the same identifier {interval}"))
    }

    /// Modeled as a set in which every addition must be new.
    fn kind(&self) -> Kind {
        Kind::Set
    }

    fn action<'h>(&self, _: &'h History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<Action<'h>> {
        match (op, output) {
            (Op::Generate { .. }, Some(Output::Value(id))) => Some(Action::Add(id, Some(true))),
            (Op::Generate { .. }, None) => Some(Action::Nothing),
            _ => None,
        }
    }
}
