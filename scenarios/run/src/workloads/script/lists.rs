//! Lists and logs. Elements are distinct.

use super::{Ctx, Unique, call, key};
use crate::operation::objects::{Call, CallResult, Datum, ListCall, LogCall};
use crate::operation::{Key, Operation, Reply};

/// Generates operations on lists or logs.
#[derive(Clone, Debug)]
pub struct ListScript {
    keys: u16,
    /// Whether each key is an event log, which is read from an offset, rather than a list, which is read whole.
    is_event_log: bool,
    /// The highest offset seen in each log.
    latest: Vec<i64>,
}

impl ListScript {
    pub(super) fn new(keys: u16, is_event_log: bool) -> Self {
        Self {
            keys,
            is_event_log,
            latest: vec![0; keys.into()],
        }
    }

    pub(super) fn keys(&self) -> u16 {
        self.keys
    }

    /// Draws an append or a read, which are equally likely.
    pub(super) fn draw(&mut self, unique: Unique, ctx: &mut Ctx<'_>) -> Operation {
        let key = key(self.keys, ctx);
        let appends = ctx.range(0, 9) < 5;
        // A fetch starts a little before the highest offset seen, to check that records read the same every time.
        let back = ctx.range(0, 8) as i64;
        let asked = if self.is_event_log {
            Call::Log(if appends {
                LogCall::Append(unique.number())
            } else {
                LogCall::Fetch((self.latest[usize::from(key)] - back).max(0))
            })
        } else if appends {
            Call::List(ListCall::Append(unique.number()))
        } else {
            Call::List(ListCall::Read)
        };
        call(key, asked)
    }

    /// Remembers the highest offset of a log that a reply has shown.
    pub(super) fn answered(&mut self, operation: &Operation, reply: &Reply) {
        let (
            Operation::Call { key, call },
            Reply::Answer {
                answer: CallResult::Value(value),
            },
        ) = (operation, reply)
        else {
            return;
        };
        let latest = match (call, value) {
            (Call::Log(LogCall::Append(_)), Datum::Number(offset)) => *offset,
            (Call::Log(LogCall::Fetch(from)), Datum::List(records)) => from + records.len() as i64 - 1,
            _ => return,
        };
        let known = &mut self.latest[usize::from(*key)];
        *known = latest.max(*known);
    }

    /// Returns the operations after the faults: read everything, append, and read everything again.
    pub(super) fn serve(&self, key: Key, unique: Unique) -> Vec<Operation> {
        let number = unique.number();
        let calls = if self.is_event_log {
            [LogCall::Fetch(0), LogCall::Append(number), LogCall::Fetch(0)].map(Call::Log)
        } else {
            [ListCall::Read, ListCall::Append(number), ListCall::Read].map(Call::List)
        };
        calls.into_iter().map(|asked| call(key, asked)).collect()
    }
}
