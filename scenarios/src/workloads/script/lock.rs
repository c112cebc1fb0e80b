//! Locks with fencing tokens.
//!
//! A client acquires the lock, uses the resource and releases the lock. If the reply is lost, it holds the lock without
//! knowing. A client that waits too long presumes the holder dead and tries to release the lock with the token after
//! the highest it has seen. Clients occasionally use a stale token.

use super::{Ctx, call, key};
use crate::operation::objects::{Call, CallResult, Datum, LockCall};
use crate::operation::{Key, Operation, Reply};

/// The number of failed acquisitions before a client breaks the lock.
const PATIENCE: u32 = 3;

/// Generates lock operations.
#[derive(Clone, Debug)]
pub struct LockScript {
    locks: Vec<LockView>,
}

/// A client's view of one lock.
#[derive(Clone, Copy, Debug, Default)]
struct LockView {
    /// The token that the client believes it holds.
    held: Option<i64>,
    /// The highest token that the client has held or found not to be held.
    latest: i64,
    /// The number of failed acquisitions since the client last held the lock.
    refused: u32,
}

impl LockScript {
    pub(super) fn new(locks: u16) -> Self {
        Self {
            locks: vec![LockView::default(); locks.into()],
        }
    }

    pub(super) fn keys(&self) -> u16 {
        self.locks.len() as u16
    }

    pub(super) fn draw(&mut self, ctx: &mut Ctx<'_>) -> Operation {
        let key = key(self.keys(), ctx);
        let view = self.locks[usize::from(key)];
        let tenth = ctx.range(0, 9);
        let asked = match view.held {
            Some(token) if tenth < 6 => LockCall::Guard(token),
            Some(token) => LockCall::Release(token),
            None if tenth == 0 && view.latest > 0 => LockCall::Guard(view.latest),
            None if view.refused >= PATIENCE => LockCall::Release(view.latest + 1),
            None => LockCall::Acquire,
        };
        call(key, Call::Lock(asked))
    }

    pub(super) fn answered(&mut self, operation: &Operation, reply: &Reply) {
        let (
            Operation::Call {
                key,
                call: Call::Lock(asked),
            },
            Reply::Answer { answer },
        ) = (operation, reply)
        else {
            return;
        };
        let view = &mut self.locks[usize::from(*key)];
        match (asked, answer) {
            (LockCall::Acquire, CallResult::Value(Datum::Number(token))) => {
                *view = LockView {
                    held: Some(*token),
                    latest: *token,
                    refused: 0,
                };
            }
            (LockCall::Acquire, _) => view.refused += 1,
            (LockCall::Release(token), _) => {
                // Either the token has been released, or it was the wrong guess and the next one may be right.
                view.held = None;
                view.latest = view.latest.max(*token);
                view.refused = if *answer == CallResult::Done(true) {
                    0
                } else {
                    view.refused
                };
            }
            (LockCall::Guard(token), CallResult::Done(false)) if view.held == Some(*token) => view.held = None,
            (LockCall::Guard(_), _) => {}
        }
        // Guessing beyond the issued tokens cannot succeed, so go back to acquiring.
        if view.refused > 8 * PATIENCE {
            view.refused = 0;
        }
    }

    pub(super) fn serve(&self, key: Key) -> Vec<Operation> {
        let token = self.locks[usize::from(key)].latest.max(1);
        [LockCall::Acquire, LockCall::Guard(token), LockCall::Release(token)]
            .into_iter()
            .map(|asked| call(key, Call::Lock(asked)))
            .collect()
    }
}
