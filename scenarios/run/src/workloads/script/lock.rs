//! Locks with fencing tokens.
//!
//! A client acquires the lock, uses the resource and releases the lock. If the reply is lost, it holds the lock without
//! knowing. A client that waits too long presumes the holder dead and tries to release the lock by guessing a token
//! above the last one it knows. After each wrong guess it tries to acquire the lock again. Clients
//! occasionally use a stale token.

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
    /// The highest token that the client has held or released.
    latest: i64,
    /// The number of failed acquisitions since the client last held the lock.
    refused: u32,
    /// The number of wrong guesses since then.
    guesses: u32,
}

impl LockView {
    /// Guesses the holder's token. The search starts over after 1, 2, 4, … guesses, because a guess that was too high
    /// may have become right since.
    fn guess(self) -> i64 {
        let count = self.guesses + 1;
        self.latest + 1 + i64::from(count - (1 << count.ilog2()))
    }

    /// Records the answer to a release of `token`.
    fn released(&mut self, token: i64, succeeded: bool) {
        // If the release of the client's own token fails, the token no longer holds the lock either.
        if succeeded || self.held.is_some() {
            *self = Self {
                latest: self.latest.max(token),
                ..Self::default()
            };
        } else {
            // A wrong guess. One more failed acquisition leads to the next.
            self.guesses += 1;
            self.refused = PATIENCE - 1;
        }
    }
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

    /// Draws a call that suits what the client believes of a random lock.
    pub(super) fn draw(&mut self, ctx: &mut Ctx<'_>) -> Operation {
        let key = key(self.keys(), ctx);
        let view = self.locks[usize::from(key)];
        // Each of the ten values has a chance of 10%.
        let roll = ctx.range(0, 9);
        let asked = match view.held {
            // `Guard` uses the resource that the lock protects.
            Some(token) if roll < 6 => LockCall::Guard(token),
            Some(token) => LockCall::Release(token),
            // Try a stale token, if the client has ever had one. Tokens count from 1.
            None if roll == 0 && view.latest > 0 => LockCall::Guard(view.latest),
            // Presume the holder dead, and break its lock.
            None if view.refused >= PATIENCE => LockCall::Release(view.guess()),
            None => LockCall::Acquire,
        };
        call(key, Call::Lock(asked))
    }

    /// Updates what the client believes of the lock.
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
                    ..LockView::default()
                };
            }
            (LockCall::Acquire, _) => view.refused += 1,
            (LockCall::Release(token), _) => view.released(*token, *answer == CallResult::Done(true)),
            // The resource has rejected the client's token, so another client has taken the lock since.
            (LockCall::Guard(token), CallResult::Done(false)) if view.held == Some(*token) => view.held = None,
            // An accepted use, or the rejection of a token that was known to be stale, tells nothing new.
            (LockCall::Guard(_), _) => {}
        }
    }

    /// Returns the operations after the faults: one call of each kind. Any of them may rightly be refused.
    pub(super) fn serve(&self, key: Key) -> Vec<Operation> {
        let token = self.locks[usize::from(key)].latest.max(1);
        [LockCall::Acquire, LockCall::Guard(token), LockCall::Release(token)]
            .into_iter()
            .map(|asked| call(key, Call::Lock(asked)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_guesses_alternate_with_acquiring_and_come_back_to_low_tokens() {
        let mut view = LockView {
            latest: 10,
            ..LockView::default()
        };
        let guesses = [(); 8].map(|()| {
            view.refused = PATIENCE;
            let guess = view.guess();
            view.released(guess, false);
            assert!(view.refused < PATIENCE);
            guess
        });
        assert_eq!(guesses, [11, 11, 12, 11, 12, 13, 14, 11]);
    }
}
