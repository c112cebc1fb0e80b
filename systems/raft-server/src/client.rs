//! A client that finds the leader, and repeats a request until it is answered.
//!
//! It never gives up, so put a timeout around each call. That is safe: a call that is cancelled may or may not take
//! effect, and the client can be used again.

use crate::options::{Addresses, Mistake};
use crate::protocol::{Answer, Command, Mode, Request, Response, Upkeep, read_line, write_line};
use crate::refusal;
use raft_core::{Members, NodeId};
use serde::Serialize;
use std::io::{self, Error, ErrorKind};
use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio::time::{Duration, sleep, timeout};

/// How long a node has to answer before the next is asked. It doubles with each silent round of the nodes.
const PATIENCE: Duration = Duration::from_millis(300);
const PAUSE: Duration = Duration::from_millis(10);

/// A client of one cluster.
#[derive(Debug)]
pub struct Client {
    addresses: Addresses,
    /// The node to ask, and the last one that was chosen without a hint.
    node: NodeId,
    tour: NodeId,
    connection: Option<BufReader<TcpStream>>,
    /// Whether a request on that connection has not been answered.
    is_waiting: bool,
    /// How many tries of the last request were sent, and not turned down.
    open_tries: u32,
    session: Option<u64>,
    sequence: u64,
    /// A planted mistake.
    pub mistake: Option<Mistake>,
}

impl Client {
    /// Creates a client that first asks `node`.
    pub fn new(addresses: Addresses, node: NodeId) -> Self {
        Self {
            addresses,
            node,
            tour: node,
            connection: None,
            is_waiting: false,
            open_tries: 0,
            session: None,
            sequence: 0,
            mistake: None,
        }
    }

    /// Returns the value of a key, which is empty if it was never set.
    pub async fn get(&mut self, key: &str) -> io::Result<String> {
        match self.ask(&Request::Get(key.to_owned())).await? {
            Answer::Plain(Response::Value(value)) => Ok(value),
            other => Err(to_error(other)),
        }
    }

    /// Sets a key. Returns false if it has another value than `mode` expects.
    pub async fn put(&mut self, key: &str, value: &str, mode: Mode) -> io::Result<bool> {
        let (session, sequence) = self.take_number().await?;
        let command = Command::Put {
            session,
            sequence,
            key: key.to_owned(),
            value: value.to_owned(),
            mode,
        };
        match self.ask(&Request::Propose(command)).await? {
            Answer::Plain(Response::Done) => Ok(true),
            Answer::Plain(Response::Differs) => Ok(false),
            other => Err(self.explain_command(other)),
        }
    }

    /// Closes the session, so that the servers forget its last reply. The next write opens another. A client that is
    /// dropped asks for this too, but only once and without waiting.
    pub async fn close(&mut self) -> io::Result<()> {
        let Some(session) = self.session.take() else {
            return Ok(());
        };
        match self.ask(&Upkeep::Close(session)).await? {
            Answer::Plain(Response::Done) => Ok(()),
            other => Err(to_error(other)),
        }
    }

    /// Replaces the members of the cluster. New voters first catch up as learners.
    pub async fn set_members(&mut self, members: Members) -> io::Result<()> {
        match self.ask(&Request::Members(members)).await? {
            Answer::Plain(Response::Done) => Ok(()),
            other => Err(to_error(other)),
        }
    }

    /// Returns the session, which is opened if need be, and the number of its next command.
    pub(crate) async fn take_number(&mut self) -> io::Result<(u64, u64)> {
        let session = match self.session {
            Some(session) => session,
            None => match self.ask(&Request::Propose(Command::Open {})).await? {
                Answer::Plain(Response::Opened(session)) => *self.session.insert(session),
                other => return Err(to_error(other)),
            },
        };
        self.sequence += 1;
        Ok((session, self.sequence))
    }

    /// During an upgrade, one try of a command may be refused although an earlier one was not.
    pub(crate) fn explain_command(&self, answer: Answer) -> Error {
        match answer {
            Answer::Plain(Response::Refused(why)) if self.open_tries > 1 => {
                Error::other(format!("{why}; an earlier try may have taken effect"))
            }
            other => to_error(other),
        }
    }

    pub(crate) async fn ask(&mut self, request: &impl Serialize) -> io::Result<Answer> {
        // The answer to a cancelled call may still come, and must not be taken for this one's. Or the node is gone.
        if self.is_waiting && self.mistake != Some(Mistake::CancelledCall) {
            self.move_on(None);
        }
        let (mut silent, mut hints) = (0, 0);
        self.open_tries = 0;
        loop {
            let patience = PATIENCE * (1 << (silent / self.addresses.len().max(1)).min(4));
            match timeout(patience, self.ask_once(request)).await {
                // Former leaders may name each other for a while, so every third hint is ignored.
                Ok(Ok(Answer::Plain(Response::Retry(leader)))) => {
                    hints += 1;
                    self.open_tries -= 1;
                    self.move_on(leader.filter(|_| hints % 3 != 0));
                }
                Ok(Ok(Answer::Plain(Response::Unknown))) => self.move_on(None),
                Ok(Ok(expired @ Answer::Plain(Response::Expired))) => {
                    self.session = None;
                    return Ok(expired);
                }
                Ok(Ok(response)) => return Ok(response),
                Ok(Err(error)) if error.kind() == ErrorKind::InvalidInput => return Err(error),
                Ok(Err(_)) => self.move_on(None),
                Err(_) => {
                    silent += 1;
                    self.move_on(None);
                }
            }
            sleep(PAUSE).await;
        }
    }

    async fn ask_once(&mut self, request: &impl Serialize) -> io::Result<Answer> {
        self.is_waiting = true;
        let connection = match &mut self.connection {
            Some(connection) => connection,
            None => {
                let stream = TcpStream::connect(self.addresses.get(&self.node).ok_or(ErrorKind::NotFound)?).await?;
                stream.set_nodelay(true)?;
                self.connection.insert(BufReader::new(stream))
            }
        };
        self.open_tries += 1;
        write_line(&mut *connection, request).await?;
        let response = read_line(connection).await?.ok_or(ErrorKind::UnexpectedEof)?;
        self.is_waiting = false;
        Ok(response)
    }

    /// Drops the connection, and turns to `leader` or else to the next node.
    fn move_on(&mut self, leader: Option<NodeId>) {
        (self.connection, self.is_waiting) = (None, false);
        self.node = leader.unwrap_or_else(|| {
            let mut later = self.addresses.keys().filter(|node| **node > self.tour);
            self.tour = *later.next().or(self.addresses.keys().next()).unwrap_or(&self.tour);
            self.tour
        });
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        if let (Some(session), Some(connection), false) = (self.session, &self.connection, self.is_waiting)
            && let Ok(line) = serde_json::to_string(&Upkeep::Close(session))
        {
            _ = connection.get_ref().try_write(format!("{line}\n").as_bytes());
        }
    }
}

pub(crate) fn to_error(answer: Answer) -> Error {
    match answer {
        Answer::Plain(Response::Refused(why)) => refusal::decode(why),
        Answer::Plain(Response::Expired) => {
            Error::other("the session has expired, and the write may or may not have taken effect")
        }
        other => Error::other(format!("the answer does not fit the request: {other:?}")),
    }
}
