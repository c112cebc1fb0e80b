//! Pairs the commands and the replies of Redis or PostgreSQL on one connection. Values are only counted.

use super::pieces::{keep, skip, take_line};
use crate::packets::requests::{self, Dialect};
use std::collections::VecDeque;

/// After these commands of Redis, replies no longer follow commands one to one.
const UNPAIRED: [&str; 9] = [
    "CLIENT REPLY",
    "MONITOR",
    "PSUBSCRIBE",
    "PSYNC",
    "REPLCONF",
    "SHUTDOWN",
    "SSUBSCRIBE",
    "SUBSCRIBE",
    "SYNC",
];

pub(super) struct Commands {
    input: Framing,
    output: Framing,
    /// The beginning of the command that is being read.
    head: Vec<u8>,
    dialect: Dialect,
    /// The commands whose replies are not complete, the oldest first.
    open: VecDeque<String>,
    /// Whether PostgreSQL has sent an error for the oldest. After a fatal one, nothing else follows.
    has_error: bool,
    is_lost: bool,
}

/// How far one direction has come in a message.
#[derive(Clone, Default)]
struct Framing {
    is_redis: bool,
    /// The line or the header that is not complete yet.
    pending: Vec<u8>,
    /// The bytes that are left of a string or of a message's body.
    bytes_left: u64,
    /// The values of RESP, or the one header of PostgreSQL, that the message still needs.
    parts_left: u64,
    /// The first byte of the current message.
    letter: Option<u8>,
}

impl Framing {
    /// Takes what belongs to the current message. Returns its first byte once it is complete.
    fn take(&mut self, bytes: &mut &[u8]) -> Option<u8> {
        if self.letter.is_none() {
            self.letter = Some(*bytes.first()?);
            self.parts_left = 1;
        }
        loop {
            self.bytes_left = skip(bytes, self.bytes_left);
            match (self.bytes_left, self.parts_left) {
                (0, 0) => return self.letter.take(),
                (0, _) if self.is_redis => self.take_value(bytes)?,
                (0, _) => self.take_header(bytes)?,
                _ => return None,
            }
        }
    }

    /// See "Redis serialization protocol specification". A negative length stands for nil.
    fn take_value(&mut self, bytes: &mut &[u8]) -> Option<()> {
        let line = take_line(&mut self.pending, bytes)?;
        let number = str::from_utf8(line[1..].trim_ascii()).ok();
        self.parts_left -= 1;
        match (line[0], number.and_then(|it| it.parse::<u32>().ok()).map(u64::from)) {
            (b'$' | b'!' | b'=', Some(length)) => self.bytes_left = length + 2,
            (b'*' | b'~' | b'>', Some(items)) => self.parts_left += items,
            (b'%', Some(pairs)) => self.parts_left += 2 * pairs,
            // Attributes come before the value that they describe.
            (b'|', Some(pairs)) => self.parts_left += 2 * pairs + 1,
            _ => {}
        }
        Some(())
    }

    /// A message of PostgreSQL begins with a letter, and a length that counts itself.
    fn take_header(&mut self, bytes: &mut &[u8]) -> Option<()> {
        let (part, rest) = bytes.split_at(bytes.len().min(5 - self.pending.len()));
        self.pending.extend(part);
        *bytes = rest;
        let [_, a, b, c, d] = self.pending[..] else { return None };
        self.pending.clear();
        self.bytes_left = u32::from_be_bytes([a, b, c, d]).saturating_sub(4).into();
        self.parts_left = 0;
        Some(())
    }
}

impl Commands {
    /// Begins to follow a connection, if these bytes begin a command.
    pub(super) fn recognize(bytes: &[u8]) -> Option<Self> {
        let is_redis = match bytes {
            [b'*', b'1'..=b'9', ..] => true,
            // No message has 16 MiB, while the second byte of any text would say so.
            [b'Q' | b'P' | b'B', 0, ..] => false,
            _ => return None,
        };
        let framing = Framing {
            is_redis,
            ..Framing::default()
        };
        Some(Self {
            input: framing.clone(),
            output: framing,
            head: Vec::new(),
            dialect: Dialect::default(),
            open: VecDeque::new(),
            has_error: false,
            is_lost: false,
        })
    }

    /// Takes what the server has read.
    pub(super) fn read(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() && !self.is_lost {
            let before = bytes;
            let letter = self.input.take(&mut bytes);
            keep(&mut self.head, &before[..before.len() - bytes.len()]);
            // In the extended protocol of PostgreSQL, nothing is owed before the message Sync.
            if !letter.is_some_and(|letter| self.input.is_redis || matches!(letter, b'Q' | b'S')) {
                continue;
            }
            let head = std::mem::take(&mut self.head);
            match requests::name_command(&head, &mut self.dialect) {
                Some(name) if !UNPAIRED.iter().any(|it| name.starts_with(it)) => self.open.push_back(name),
                None if !self.input.is_redis && !self.open.is_empty() => self.open.push_back("Sync".to_owned()),
                // Its reply, which comes first, finds nothing open.
                None if !self.input.is_redis && letter == Some(b'S') => {}
                // It may also be another protocol that has only begun alike.
                _ => {
                    self.open.clear();
                    self.is_lost = true;
                }
            }
        }
    }

    /// Takes what the server has written.
    pub(super) fn write(&mut self, mut bytes: &[u8]) {
        while let Some(letter) = self.output.take(&mut bytes) {
            let is_reply = match (self.output.is_redis, letter) {
                // A push is no reply.
                (true, letter) => letter != b'>',
                (false, letter) => letter == b'Z',
            };
            self.has_error = !is_reply && (self.has_error || letter == b'E');
            if is_reply {
                self.open.pop_front();
            }
        }
    }

    pub(super) fn list_unanswered(&self) -> impl Iterator<Item = &str> {
        self.open.iter().skip(self.has_error.into()).map(String::as_str)
    }
}
