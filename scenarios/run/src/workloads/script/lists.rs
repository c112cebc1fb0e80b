//! Lists and logs. Elements are distinct.

use super::{Ctx, Unique, call, key};
use crate::operation::objects::{Call, CallResult, Datum, ListCall, LogCall};
use crate::operation::{Key, Operation, Reply};

/// Generates operations on lists or logs.
#[derive(Clone, Debug)]
pub struct ListScript {
    keys: u16,
    logs: bool,
    /// The highest offset seen in each log.
    latest: Vec<i64>,
}

impl ListScript {
    pub(super) fn new(keys: u16, logs: bool) -> Self {
        Self {
            keys,
            logs,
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
        // Rewind a little, to check that records read the same every time.
        let back = ctx.range(0, 8) as i64;
        call(
            key,
            match (self.logs, appends) {
                (false, true) => Call::List(ListCall::Append(unique.number())),
                (false, false) => Call::List(ListCall::Read),
                (true, true) => Call::Log(LogCall::Append(unique.number())),
                (true, false) => Call::Log(LogCall::Fetch((self.latest[usize::from(key)] - back).max(0))),
            },
        )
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
        let calls = if self.logs {
            [LogCall::Fetch(0), LogCall::Append(number), LogCall::Fetch(0)].map(Call::Log)
        } else {
            [ListCall::Read, ListCall::Append(number), ListCall::Read].map(Call::List)
        };
        calls.into_iter().map(|asked| call(key, asked)).collect()
    }
}
