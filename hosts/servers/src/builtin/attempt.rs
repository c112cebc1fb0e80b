//! One request on one connection, from the connect to the answer.

use super::connections::{Caller, Connections, Destination};
use crate::protocols::{Answer, Exchange, Input, Step};
use simulator::FaultClass;
use squall_net::sockets::Key;
use std::io::{self, ErrorKind};

/// The longest answer, as for the reply of a client program.
const ANSWER_BYTES_MAX: usize = 8 << 20;

pub(super) struct Attempt {
    pub destination: Destination,
    pub key: Key,
    exchange: Box<dyn Exchange>,
    unsent: Vec<u8>,
    input: Input,
    received: usize,
    /// How many servers had ended when it began.
    endings: u64,
}

/// Why an attempt has no answer.
pub(super) enum Trouble {
    /// Nobody listens, so nothing was sent.
    Refused,
    Broken(io::Error),
    TooLong,
}

impl From<io::Error> for Trouble {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::ConnectionRefused => Self::Refused,
            _ => Self::Broken(error),
        }
    }
}

impl Attempt {
    pub(super) fn new(destination: Destination, key: Key, exchange: Box<dyn Exchange>, caller: &Caller<'_>) -> Self {
        Self {
            destination,
            key,
            exchange,
            unsent: Vec::new(),
            input: Input::default(),
            received: 0,
            endings: count_endings(caller),
        }
    }

    /// Sends and reads what it can. Returns the answer once that is complete.
    pub(super) fn advance(
        &mut self,
        connections: &mut Connections,
        caller: &mut Caller<'_>,
    ) -> Result<Option<Box<Answer>>, Trouble> {
        if !connections.is_connected(self.key)? {
            return Ok(None);
        }
        loop {
            connections.write(self.key, &mut self.unsent)?;
            match self.exchange.advance(&mut self.input) {
                Step::Send(bytes) => {
                    connections.announce(self.key, &bytes, caller);
                    self.unsent.extend(bytes);
                    continue;
                }
                Step::Done(mut answer) => {
                    // Anything that is left would get mixed up with the next request.
                    answer.keeps_connection &= self.input.bytes.is_empty() && self.unsent.is_empty();
                    return Ok(Some(answer));
                }
                Step::Wait => {}
            }
            match connections.read(self.key, &mut self.input, caller) {
                // The end of the stream can end a body of HTTP, but a server that dies ends its stream too.
                Ok(0) if !self.input.has_ended && count_endings(caller) == self.endings => self.input.has_ended = true,
                Ok(0) => return Err(io::Error::other("it was closed before the end of the answer").into()),
                Ok(length) => self.received += length,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(None),
                Err(error) => return Err(Trouble::Broken(error)),
            }
            if self.received > ANSWER_BYTES_MAX {
                return Err(Trouble::TooLong);
            }
        }
    }
}

/// Returns how often a server's process or machine has ended in this run.
fn count_endings(caller: &Caller<'_>) -> u64 {
    let crashes = caller.context.exposure().map_or(0, |it| it.count(FaultClass::Crash));
    crashes + caller.machine.setup.restarts.borrow().len() as u64
}
