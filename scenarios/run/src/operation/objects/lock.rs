//! A lock with fencing tokens, and the resource that it protects.
//!
//! The holder may be partitioned or paused while another client takes over the lock. Each acquisition therefore gets a
//! higher token, and the resource rejects any token lower than one it has already seen.

use super::{CallResult, ObjectState};
use serde::{Deserialize, Serialize};

/// An operation on a lock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LockCall {
    /// Acquire the lock. Returns the fencing token, or nothing if the lock is held.
    Acquire,
    /// Release the lock. Refused unless this token holds it.
    Release(i64),
    /// Use the protected resource. Refused once a higher token has been used.
    Guard(i64),
}

impl LockCall {
    pub(super) fn is_query(&self) -> bool {
        false
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Acquire => "acquire",
            Self::Release(_) => "release",
            Self::Guard(_) => "guard",
        }
    }
}

/// A lock and its resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    /// The most recently issued token, or 0 before the first.
    last: i64,
    /// Whether that token still holds the lock.
    held: bool,
    /// The greatest token that the resource has seen.
    used: i64,
}

impl ObjectState for Lock {
    type Call = LockCall;

    fn apply(&mut self, call: &LockCall) -> CallResult {
        match *call {
            LockCall::Acquire if self.held => None.into(),
            LockCall::Acquire => {
                self.last += 1;
                self.held = true;
                self.last.into()
            }
            LockCall::Release(token) => {
                let holds = self.held && token == self.last;
                if holds {
                    self.held = false;
                }
                CallResult::Done(holds)
            }
            LockCall::Guard(token) => {
                // The token must have been issued, but need not hold the lock: the resource knows only the tokens that
                // it has seen.
                let admitted = (1..=self.last).contains(&token) && token >= self.used;
                if admitted {
                    self.used = token;
                }
                CallResult::Done(admitted)
            }
        }
    }
}
