//! A lock with fencing tokens (Kleppmann 2016, "How to do distributed locking"). A holder that was presumed dead finds
//! its token stale when it returns.

use super::Sequential;
use super::flow::{Flow, Token, push_permit};
use super::mutex::held_by_another;
use crate::history::{Atom, History, Op, Operation, Output};

/// A lock, initially free. The n-th grant has token n. Anyone can free the lock by releasing the current token, so
/// lease expiry is a release by the service. The protected resource refuses any token older than one it has seen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lock;

/// The state of a [`Lock`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct LockState {
    /// The number of grants so far, which is also the latest token.
    pub granted: i64,
    /// Whether the latest token holds the lock.
    pub is_held: bool,
    /// The latest token that has been used, at most `granted`.
    pub used: i64,
}

impl Sequential for Lock {
    type State = LockState;

    fn name(&self) -> &'static str {
        "lock"
    }

    fn initial(&self) -> LockState {
        LockState::default()
    }

    #[expect(
        clippy::match_same_arms,
        reason = "an arm for each operation reads like the specification"
    )]
    fn mismatch(&self, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (op, output) {
            (Op::Acquire { .. }, None | Some(Output::Value(Atom::Integer(_) | Atom::Null))) => None,
            (
                Op::Release {
                    value: Atom::Integer(_),
                    ..
                }
                | Op::Guard {
                    value: Atom::Integer(_),
                    ..
                },
                None | Some(Output::Done(_)),
            ) => None,
            (Op::Acquire { .. }, _) => {
                Some("an acquire answers with a token, an integer, or with null; `mutex` has no tokens")
            }
            (Op::Release { .. } | Op::Guard { .. }, _) => Some("a token is an integer, and the answer is yes or no"),
            _ => Some("a lock has acquire, release and guard"),
        }
    }

    fn apply(&self, state: &mut LockState, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        let answer = match op {
            Op::Acquire { .. } if state.is_held => Output::Value(Atom::Null),
            Op::Acquire { .. } => {
                state.granted += 1;
                state.is_held = true;
                Output::Value(Atom::Integer(state.granted))
            }
            Op::Release {
                value: Atom::Integer(token),
                ..
            } => {
                let is_holder = state.is_held && token == state.granted;
                state.is_held &= !is_holder;
                Output::Done(is_holder)
            }
            Op::Guard {
                value: Atom::Integer(token),
                ..
            } => {
                let is_valid = (1..=state.granted).contains(&token) && token >= state.used;
                if is_valid {
                    state.used = token;
                }
                Output::Done(is_valid)
            }
            _ => return false,
        };
        output.is_none_or(|output| output == answer)
    }

    fn is_read_only(&self, _: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        matches!(output, Some(Output::Done(false) | Output::Value(Atom::Null)))
    }

    fn flows<'h>(&self, _: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        // `Size` and `Room` count the lock as one permit, and the null value counts its grants.
        let grants = Token::value(Atom::Null);
        match (operation.op, operation.output) {
            (Op::Acquire { .. }, Some(Output::Value(Atom::Null))) => push_permit(flows, 1, true, Some(false)),
            (Op::Acquire { .. }, output) => {
                flows.push(Flow::Gives(grants, 1));
                push_permit(flows, 1, true, output.map(|_| true));
                if let Some(Output::Value(given @ Atom::Integer(token))) = output {
                    let unused = Token::Gap(given);
                    flows.extend([
                        Flow::Shows(grants, token.into()),
                        Flow::Takes(unused, 1),
                        Flow::Floor(unused, -1),
                    ]);
                }
            }
            (Op::Release { .. }, None) => push_permit(flows, 1, false, None),
            (
                Op::Release {
                    value: Atom::Integer(token),
                    ..
                },
                Some(Output::Done(true)),
            ) => {
                flows.push(Flow::Shows(grants, token.into()));
                push_permit(flows, 1, false, Some(true));
            }
            (
                Op::Guard {
                    value: Atom::Integer(token),
                    ..
                },
                Some(Output::Done(true)),
            ) => flows.push(Flow::Shows(grants, token.into())),
            // A refusal may only mean that the token is old.
            _ => {}
        }
    }

    fn show(&self, state: &LockState, _: &History) -> String {
        let LockState { granted, is_held, used } = state;
        let held = if *is_held {
            format!("held by token {granted}")
        } else {
            format!("free after {granted} grants")
        };
        format!("{held}, latest token used {used}")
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
