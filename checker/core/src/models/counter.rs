//! A counter: additions commute, and a read returns their sum.

use super::flow::{Flow, Token, show_size};
use super::{Accounts, Entry, Kind, Sequential};
use crate::history::{Atom, History, Op, Operation, Output};

/// A counter that starts at zero. An addition may be negative, and may return the new total.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counter;

impl Sequential for Counter {
    /// Wide enough for 2^32 additions of any size.
    type State = i128;

    fn name(&self) -> &'static str {
        "counter"
    }

    fn initial(&self) -> i128 {
        0
    }

    #[expect(
        clippy::match_same_arms,
        reason = "an arm for each operation reads like the specification"
    )]
    fn mismatch(&self, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (op, output) {
            (
                Op::Add {
                    value: Atom::Integer(_),
                    ..
                },
                None | Some(Output::Ok | Output::Value(Atom::Integer(_))),
            ) => None,
            (Op::Read { .. }, None | Some(Output::Value(Atom::Integer(_)))) => None,
            (Op::Add { .. }, _) => Some("an integer is added to a counter, and the answer, if any, is the new total"),
            (Op::Read { .. }, _) => Some("a counter is read as an integer"),
            _ => Some("a counter has add and read"),
        }
    }

    fn apply(&self, state: &mut i128, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        match op {
            Op::Add {
                value: Atom::Integer(amount),
                ..
            } => *state += i128::from(amount),
            Op::Read { .. } => {}
            _ => return false,
        }
        match output {
            Some(Output::Value(Atom::Integer(total))) => i128::from(total) == *state,
            _ => true,
        }
    }

    fn flows<'h>(&self, _: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        if let Op::Add {
            value: Atom::Integer(amount),
            ..
        } = operation.op
        {
            let (gained, spent) = if amount < 0 {
                (Token::Room, Token::Size)
            } else {
                (Token::Size, Token::Room)
            };
            let amount = i128::from(amount).abs();
            flows.extend([Flow::Gives(gained, amount), Flow::Takes(spent, amount)]);
        }
        if let Some(Output::Value(Atom::Integer(total))) = operation.output {
            flows.extend(show_size(total.into()));
        }
    }

    fn show(&self, state: &i128, _: &History) -> String {
        state.to_string()
    }

    fn kind(&self) -> Kind {
        Kind::Ledger
    }

    fn accounts(&self) -> Accounts {
        Accounts {
            balances: vec![0],
            may_overdraw: true,
        }
    }

    fn entry(&self, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<Entry> {
        let told = match output {
            Some(Output::Value(Atom::Integer(total))) => Some(total),
            None | Some(Output::Ok) => None,
            _ => return None,
        };
        match (op, told) {
            (
                Op::Add {
                    value: Atom::Integer(amount),
                    ..
                },
                told,
            ) => Some(Entry::Add(0, amount, told)),
            (Op::Read { .. }, Some(total)) => Some(Entry::Balances(vec![total])),
            (Op::Read { .. }, None) if output.is_none() => Some(Entry::Nothing),
            _ => None,
        }
    }
}
