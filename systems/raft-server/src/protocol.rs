//! What clients and servers say to each other: one line of JSON for a request, and one for its response.
//!
//! Peers use the same port, with the frames of `raft_core::wire`. The first byte of a connection tells which it is.

use crate::report::Report;
use raft_core::{Members, NodeId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io::{self, Error, ErrorKind};
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The longest line, in bytes.
pub const LINE_BYTES_MAX: u64 = 1 << 20;

/// What a client asks.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Request {
    /// Reads a key, linearizably, at any member.
    Get(String),
    /// Changes the store, through the log.
    Propose(Command),
    /// Replaces the members.
    Members(Members),
}

/// An entry of the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Command {
    /// Opens a session.
    Open {},
    /// Sets a key. It takes effect once, however often it is sent.
    Put {
        /// What `open` has returned.
        session: u64,
        /// The number of this operation in its session, from 1.
        sequence: u64,
        /// The key to set.
        key: String,
        /// Its new value.
        value: String,
        /// What becomes of the old one.
        #[serde(default)]
        mode: Mode,
    },
}

/// How a key is set. One that never was has the empty value.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// The old value is replaced.
    #[default]
    Replace,
    /// The old value is replaced if it is this one.
    Expect(String),
    /// The new value is added to the old one.
    Append,
}

/// What a server answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Response {
    /// The value of the key.
    Value(String),
    /// The new session.
    Opened(u64),
    /// The key or the members have been changed.
    Done,
    /// The key has another value than was expected, and keeps it.
    Differs,
    /// Nothing has happened. Try again, at this leader if the node knows one.
    Retry(Option<NodeId>),
    /// The request may or may not take effect.
    Unknown,
    /// The session has expired. An earlier try may have taken effect.
    Expired,
    /// Nothing has happened, for this reason.
    Refused(String),
}

/// What any server may be asked, whatever its machine.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Upkeep {
    Status {},
    /// Closes this session.
    Close(u64),
}

/// A line of a client. `L` is a request to the machine.
pub(crate) enum Asked<L> {
    Machine(L),
    Upkeep(Upkeep),
}

impl<L: DeserializeOwned> Asked<L> {
    pub(crate) fn parse(line: &[u8]) -> io::Result<Self> {
        parse(line)
            .map(Self::Machine)
            .or_else(|error| serde_json::from_slice(line).map(Self::Upkeep).map_err(|_| error))
    }
}

/// What a server of any machine answers. The requests of a key-value server have only `Plain` answers.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Answer {
    /// The machine's reply, as `dialect` writes it.
    Reply(String),
    /// The request was executed, but its reply cannot be sent, for this reason.
    Unsendable(String),
    Status(Box<Report>),
    #[serde(untagged)]
    Plain(Response),
}

fn parse<T: DeserializeOwned>(line: &[u8]) -> io::Result<T> {
    serde_json::from_slice(line).map_err(|error| invalid(format!("not a line of this protocol: {error}")))
}

fn invalid(why: String) -> Error {
    Error::new(ErrorKind::InvalidData, why)
}

/// Reads one line as a `T`, or returns `None` at the end of the stream. If this is cancelled, the stream is lost.
pub(crate) async fn read_line<T: DeserializeOwned>(stream: impl AsyncBufRead + Unpin) -> io::Result<Option<T>> {
    read_bytes(stream).await?.as_deref().map(parse).transpose()
}

/// The same, without parsing it.
pub(crate) async fn read_bytes(stream: impl AsyncBufRead + Unpin) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    stream.take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await?;
    match line.last() {
        None => Ok(None),
        Some(b'\n') => Ok(Some(line)),
        Some(_) if line.len() as u64 == LINE_BYTES_MAX => Err(invalid("a line is longer than 1 MiB".to_owned())),
        Some(_) => Err(Error::new(
            ErrorKind::UnexpectedEof,
            "the connection ended within a line",
        )),
    }
}

pub(crate) async fn write_line(mut stream: impl AsyncWrite + Unpin, value: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    if line.len() as u64 > LINE_BYTES_MAX {
        return Err(Error::new(
            ErrorKind::InvalidInput,
            "the request is too large: it must fit into a line of 1 MiB",
        ));
    }
    stream.write_all(&line).await
}
