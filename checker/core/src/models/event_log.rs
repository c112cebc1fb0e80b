//! A log of records with offsets, with no gaps, duplicates or reordering.

use super::Sequential;
use super::flow::{Flow, Token, show_size};
use crate::history::{Atom, History, Op, Operation, Output};
use crate::memory::vec_bytes;

/// A log, initially empty. The n-th record has offset n - 1. A fetch returns all records from an offset onward, and a
/// read returns the whole log. A fetch from `[offset]` is of a batch: it may stop anywhere after the first record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EventLog;

/// Whether `answer` lists exactly `records`.
fn lists(history: &History, answer: Atom, records: &[Atom]) -> bool {
    match answer {
        Atom::Null => records.is_empty(),
        Atom::List(list) => history.list(list) == records,
        Atom::Integer(_) | Atom::Text(_) | Atom::Other(_) => false,
    }
}

/// Returns the offset of a fetch `from`, if that is of a batch.
fn find_batch(history: &History, from: Atom) -> Option<usize> {
    let Atom::List(list) = from else { return None };
    let [Atom::Integer(offset)] = *history.list(list) else {
        return None;
    };
    usize::try_from(offset).ok()
}

/// Whether `answer` lists the first of `records`, and perhaps more of them.
fn begins(history: &History, answer: Atom, records: &[Atom]) -> bool {
    match answer {
        Atom::List(list) if !history.list(list).is_empty() => records.starts_with(history.list(list)),
        _ => records.is_empty(),
    }
}

impl Sequential for EventLog {
    type State = Vec<Atom>;

    fn name(&self) -> &'static str {
        "event-log"
    }

    fn initial(&self) -> Vec<Atom> {
        Vec::new()
    }

    #[expect(
        clippy::match_same_arms,
        reason = "an arm for each operation reads like the specification"
    )]
    fn mismatch(&self, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (op, output) {
            (Op::Append { .. }, None | Some(Output::Ok | Output::Value(Atom::Integer(_)))) => None,
            (
                Op::Fetch {
                    from: Atom::Integer(0..),
                    ..
                }
                | Op::Read { .. },
                None,
            ) => None,
            (
                Op::Fetch {
                    from: Atom::Integer(0..),
                    ..
                }
                | Op::Read { .. },
                Some(Output::Value(Atom::Null | Atom::List(_))),
            ) => None,
            (Op::Fetch { from, .. }, None | Some(Output::Value(Atom::Null | Atom::List(_))))
                if find_batch(history, from).is_some() =>
            {
                None
            }
            (Op::Append { .. }, _) => Some("an append answers with the offset, an integer, or not at all"),
            (Op::Fetch { .. } | Op::Read { .. }, _) => {
                Some("a fetch is from an offset, an integer from 0, and answers with a list")
            }
            _ => Some("an event log has append, fetch and read"),
        }
    }

    fn apply(&self, state: &mut Vec<Atom>, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        let answer = match output {
            Some(Output::Value(answer)) => Some(answer),
            _ => None,
        };
        match op {
            Op::Append { value, .. } => {
                let offset = state.len() as i64;
                state.push(value);
                answer.is_none_or(|answer| answer == Atom::Integer(offset))
            }
            Op::Fetch {
                from: Atom::Integer(from),
                ..
            } => {
                let from = usize::try_from(from).unwrap_or(usize::MAX).min(state.len());
                answer.is_none_or(|answer| lists(history, answer, &state[from..]))
            }
            Op::Fetch { from, .. } => find_batch(history, from).is_some_and(|from| {
                answer.is_none_or(|answer| begins(history, answer, &state[from.min(state.len())..]))
            }),
            Op::Read { .. } => answer.is_none_or(|answer| lists(history, answer, state)),
            _ => false,
        }
    }

    fn heap_bytes(&self, state: &Vec<Atom>) -> usize {
        vec_bytes(state)
    }

    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        let from = match operation.op {
            Op::Append { value, .. } => {
                flows.extend([
                    Flow::Gives(Token::value(value), 1),
                    Flow::Gives(Token::Size, 1),
                    Flow::Takes(Token::Room, 1),
                ]);
                if let Some(Output::Value(given @ Atom::Integer(offset))) = operation.output {
                    // An offset is given once. It counts the records before this one.
                    let (unused, offset) = (Token::Gap(given), i128::from(offset));
                    flows.extend([
                        Flow::Shows(Token::Size, offset + 1),
                        Flow::Shows(Token::Room, -offset),
                        Flow::Takes(unused, 1),
                        Flow::Floor(unused, -1),
                    ]);
                }
                return;
            }
            Op::Fetch {
                from: Atom::Integer(from),
                ..
            } => i128::from(from),
            // A batch does not show where the log ends.
            Op::Fetch { .. } => {
                if let Some(Output::Value(Atom::List(list))) = operation.output {
                    flows.push(Flow::ShowsEach(Atom::Null, history.list(list)));
                }
                return;
            }
            _ => 0,
        };
        match operation.output {
            Some(Output::Value(Atom::List(list))) if !history.list(list).is_empty() => {
                let records = history.list(list);
                flows.push(Flow::ShowsEach(Atom::Null, records));
                flows.extend(show_size(from + records.len() as i128));
            }
            // The log ends at or before the offset.
            Some(_) => flows.push(Flow::Shows(Token::Room, -from)),
            None => {}
        }
    }

    fn show(&self, state: &Vec<Atom>, history: &History) -> String {
        super::shown(history, state.iter().copied())
    }
}
