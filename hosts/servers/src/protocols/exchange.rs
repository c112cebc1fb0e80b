//! One request on one connection, in any protocol.

use super::answer::Answer;
use bytes::BytesMut;

/// The state of a connection when a request gets it.
#[derive(Clone, Copy)]
pub(crate) enum Session {
    /// The client must log in first, and can use this random number for that.
    New {
        nonce: u64,
    },
    Open,
}

/// What has arrived on a connection, and has not been read yet.
#[derive(Default)]
pub(crate) struct Input {
    pub bytes: BytesMut,
    /// Whether the server has closed the connection after these bytes, and was not killed.
    pub has_ended: bool,
}

pub(crate) enum Step {
    /// More input is needed. If none can come, the outcome is unknown.
    Wait,
    Send(Vec<u8>),
    Done(Box<Answer>),
}

impl From<Answer> for Step {
    fn from(answer: Answer) -> Self {
        Self::Done(Box::new(answer))
    }
}

pub(crate) trait Exchange {
    /// Takes what it can from `input`. Call it again after a [`Step::Send`], and never after a [`Step::Done`].
    fn advance(&mut self, input: &mut Input) -> Step;
}
