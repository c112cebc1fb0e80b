//! How the lines of clients become requests to a machine, and the lines that serve any machine.
//!
//! Those carry the user's values in the machine's own encoding, as Base64, since JSON cannot hold every type. Opening a
//! session and changing the members are spelled as in [`crate::protocol`].

use crate::protocol::{Answer, LINE_BYTES_MAX};
use base64::prelude::{BASE64_STANDARD, Engine};
use raft_core::replica::{self, decode_request};
use raft_core::sessions::SessionId;
use raft_core::{Machine, Members};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Leaves room in a line for the JSON around a reply.
const REPLY_BYTES_MAX: usize = LINE_BYTES_MAX as usize - 64;

/// What a line asks of the machine `M`.
pub(crate) enum Ask<M: Machine> {
    Query(M::Query),
    Open,
    Close(SessionId),
    Command(replica::Proposal),
    Members(Members),
}

/// A line that a client sends to the machine `M`.
pub(crate) trait Dialect<M: Machine>: DeserializeOwned + Send + 'static {
    /// Whether any member can answer the line.
    fn is_query(&self) -> bool;

    /// Returns what the line asks, or why it is refused.
    fn into_ask(self) -> Result<Ask<M>, String>;

    /// Returns the line that carries a reply of the machine.
    fn spell(reply: M::Reply) -> Answer;
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Line {
    Query(String),
    Propose(Proposal),
    Members(Members),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Proposal {
    Open {},
    Command { session: u64, sequence: u64, body: String },
}

impl<M: Machine> Dialect<M> for Line {
    fn is_query(&self) -> bool {
        matches!(self, Self::Query(_))
    }

    fn into_ask(self) -> Result<Ask<M>, String> {
        let ask = match self {
            Self::Query(body) => to_bytes(&body).and_then(|body| decode_request::<M, _>(&body).map(Ask::Query)),
            Self::Members(members) => Ok(Ask::Members(members)),
            Self::Propose(Proposal::Open {}) => Ok(Ask::Open),
            Self::Propose(Proposal::Command {
                session,
                sequence,
                body,
            }) => to_bytes(&body)
                .and_then(|body| replica::Proposal::encoded_command::<M>(session, sequence, &body))
                .map(Ask::Command),
        };
        ask.map_err(|why| format!("this server's machine does not know the request: {why}"))
    }

    fn spell(reply: M::Reply) -> Answer {
        match to_text::<M, _>(&reply) {
            Ok(text) if text.len() <= REPLY_BYTES_MAX => Answer::Reply(text),
            Ok(_) => Answer::Unsendable("it does not fit into a line of 1 MiB".to_owned()),
            Err(why) => Answer::Unsendable(why),
        }
    }
}

pub(crate) fn to_text<M: Machine, T: Serialize>(value: &T) -> Result<String, String> {
    M::encode(value).map(|bytes| BASE64_STANDARD.encode(bytes))
}

pub(crate) fn from_text<M: Machine, T: DeserializeOwned>(text: &str) -> Result<T, String> {
    M::decode(&to_bytes(text)?)
}

fn to_bytes(text: &str) -> Result<Vec<u8>, String> {
    BASE64_STANDARD.decode(text).map_err(|error| error.to_string())
}
