//! A mutex: an exclusive lock without fencing tokens.

use super::Sequential;
use super::flow::{Flow, push_permit};
use crate::history::{Atom, History, Op, Operation, Output};

/// A mutex, initially free. An acquire succeeds exactly when it is free, and a release succeeds exactly when it is
/// held, by any client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mutex;

impl Sequential for Mutex {
    /// Whether it is held.
    type State = bool;

    fn name(&self) -> &'static str {
        "mutex"
    }

    fn initial(&self) -> bool {
        false
    }

    fn mismatch(&self, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (op, output) {
            (Op::Acquire { .. } | Op::Release { value: Atom::Null, .. }, None | Some(Output::Done(_))) => None,
            (Op::Acquire { .. }, _) => {
                Some("an acquire of a mutex answers yes or no (`\"ok\"`); `lock` has fencing tokens")
            }
            (Op::Release { .. }, _) => Some("a mutex is released without a token (`\"value\":null`); `lock` has them"),
            _ => Some("a mutex has acquire and release"),
        }
    }

    fn apply(&self, is_held: &mut bool, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        let is_acquire = matches!(op, Op::Acquire { .. });
        let done = *is_held != is_acquire;
        if done {
            *is_held = is_acquire;
        }
        output.is_none_or(|output| output == Output::Done(done))
    }

    fn flows<'h>(&self, _: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        let done = operation.output.map(|output| output == Output::Done(true));
        push_permit(flows, 1, matches!(operation.op, Op::Acquire { .. }), done);
    }

    fn show(&self, is_held: &bool, _: &History) -> String {
        if *is_held { "held" } else { "free" }.to_owned()
    }

    #[inline]
    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String> {
        held_by_another(history, operation, called)
    }
}

/// If `operation` acquired the lock, describes another client's acquisition with no release between the two.
pub(super) fn held_by_another(
    history: &History,
    operation: &Operation,
    called: &mut dyn Iterator<Item = Operation>,
) -> Option<String> {
    let acquired = |operation: &Operation| {
        let is_granted = matches!(
            operation.output,
            Some(Output::Done(true) | Output::Value(Atom::Integer(_)))
        );
        is_granted && matches!(operation.op, Op::Acquire { .. })
    };
    if !acquired(operation) {
        return None;
    }
    let (mut holders, mut released) = (Vec::new(), None);
    for other in called {
        if matches!(other.op, Op::Release { .. }) && other.output != Some(Output::Done(false)) {
            released = released.max(Some(other.returned.unwrap_or(u64::MAX)));
        } else if acquired(&other) && (other.client, other.call) != (operation.client, operation.call) {
            holders.push(other);
        }
    }
    let mut holders = holders
        .into_iter()
        .filter(|holder| released < Some(holder.call.min(operation.call)));
    let Operation {
        client, call, returned, ..
    } = holders.next()?;
    let client = history.name_client(client);
    let interval = history.clock().interval(call, returned);
    Some(format!(
        "{client} acquired it {interval}, and nobody has released it since"
    ))
}
