//! The state machine: keys and values, and the sessions that make a repeated command take effect once.

use crate::protocol::{Command, Mode, Response};
use raft_core::Index;
use raft_core::sessions::{Admission, Sessions};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;

/// A session expires once it has been unused for this many entries.
const SESSION_LIFETIME: u64 = 1_000_000;
/// Such a value fits into a line, however many of its bytes must be escaped.
const APPENDED_BYTES_MAX: usize = 128 << 10;

#[derive(Serialize, Deserialize)]
pub(crate) struct Store {
    values: BTreeMap<String, String>,
    sessions: Sessions<Response>,
}

impl Default for Store {
    fn default() -> Self {
        Self {
            values: BTreeMap::new(),
            sessions: Sessions::new(Some(SESSION_LIFETIME)),
        }
    }
}

impl Store {
    pub(crate) fn get(&self, key: &str) -> &str {
        self.values.get(key).map_or("", String::as_str)
    }

    /// Applies the entry at `index`. What it does must depend on nothing but the entries.
    pub(crate) fn apply(&mut self, index: Index, command: &[u8]) -> Response {
        match postcard::from_bytes(command) {
            Err(error) => Response::Refused(format!("entry {index} is no command: {error}")),
            // The index is the one name that no other session can have.
            Ok(Command::Open {}) => {
                self.sessions.expire(index);
                self.sessions.open(index, index);
                Response::Opened(index)
            }
            Ok(Command::Put {
                session,
                sequence,
                key,
                value,
                mode,
            }) => {
                match self.sessions.admit(session, sequence, index) {
                    Admission::New => {}
                    Admission::Repeated(response) => return response.clone(),
                    Admission::Stale | Admission::Unknown => return Response::Expired,
                }
                let response = self.put(key, value, mode);
                self.sessions.record(session, sequence, response.clone(), index);
                response
            }
        }
    }

    fn put(&mut self, key: String, value: String, mode: Mode) -> Response {
        match mode {
            Mode::Expect(expected) if expected != self.get(&key) => return Response::Differs,
            Mode::Append if self.get(&key).len() + value.len() > APPENDED_BYTES_MAX => {
                return Response::Refused("a value may grow to at most 128 KiB".to_owned());
            }
            Mode::Append => *self.values.entry(key).or_default() += &value,
            Mode::Replace | Mode::Expect(_) => _ = self.values.insert(key, value),
        }
        Response::Done
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        postcard::to_allocvec(self).expect("a store is plain data")
    }

    pub(crate) fn decode(snapshot: &[u8]) -> io::Result<Self> {
        postcard::from_bytes(snapshot).map_err(|error| io::Error::other(format!("a snapshot is no store: {error}")))
    }
}
