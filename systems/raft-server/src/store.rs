//! The key-value machine. Its entries and snapshots are stored in postcard, so the order of fields must not change.

use crate::dialect::{Ask, Dialect};
use crate::protocol::{Answer, Command, Mode, Request, Response};
use raft_core::Machine;
use raft_core::replica::Proposal;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Such a value fits into a line, however many of its bytes must be escaped.
const APPENDED_BYTES_MAX: usize = 128 << 10;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Store {
    values: BTreeMap<String, String>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Put {
    key: String,
    value: String,
    mode: Mode,
}

impl Store {
    fn get(&self, key: &str) -> &str {
        self.values.get(key).map_or("", String::as_str)
    }
}

impl Machine for Store {
    type Command = Put;
    type Query = String;
    type Reply = Response;

    fn apply(&mut self, Put { key, value, mode }: Put) -> Response {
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

    fn query(&self, key: String) -> Response {
        Response::Value(self.get(&key).to_owned())
    }

    fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, String> {
        // Most entries fit, and so need no second allocation.
        let mut bytes = Vec::with_capacity(256);
        postcard::to_extend(value, &mut bytes).map_err(|error| error.to_string())?;
        Ok(bytes)
    }

    fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
        postcard::from_bytes(bytes).map_err(|error| error.to_string())
    }
}

impl Dialect<Store> for Request {
    fn is_query(&self) -> bool {
        matches!(self, Self::Get(_))
    }

    fn into_ask(self) -> Result<Ask<Store>, String> {
        Ok(match self {
            Self::Get(key) => Ask::Query(key),
            Self::Members(members) => Ask::Members(members),
            Self::Propose(Command::Open {}) => Ask::Open,
            Self::Propose(Command::Put {
                session,
                sequence,
                key,
                value,
                mode,
            }) => Ask::Command(Proposal::command::<Store>(
                session,
                sequence,
                &Put { key, value, mode },
            )?),
        })
    }

    fn spell(reply: Response) -> Answer {
        Answer::Plain(reply)
    }
}
