//! Carries out Squall's operations with the server's own clients.

use crate::versions::{New, Outcome, Put};
use raft_core::{Members, NodeId};
use raft_server::MachineClient;
use raft_server::protocol::Mode;
use squall::prelude::{Operation, Reply};
use std::io::{self, Error, ErrorKind};

/// A client of the key-value server, or of the store that has two versions.
pub struct Client(Kind);

enum Kind {
    Kv(raft_server::client::Client),
    Versioned(MachineClient<New>),
}

impl Client {
    pub(crate) fn of_kv(client: raft_server::client::Client) -> Self {
        Self(Kind::Kv(client))
    }

    pub(crate) fn of_versions(client: MachineClient<New>) -> Self {
        Self(Kind::Versioned(client))
    }

    pub(crate) async fn call(&mut self, operation: Operation) -> io::Result<Reply> {
        let to_ids = |nodes: Vec<u16>| nodes.into_iter().map(|node| NodeId(node.into())).collect();
        let (key, value, mode) = match operation {
            Operation::Read { key } => {
                let value = self.get(format!("k{key}")).await?.into();
                return Ok(Reply::Value { value });
            }
            Operation::Change { voters, learners } => {
                let members = Members {
                    voters: to_ids(voters),
                    learners: to_ids(learners),
                };
                match &mut self.0 {
                    Kind::Kv(client) => client.set_members(members).await?,
                    Kind::Versioned(client) => client.set_members(members).await?,
                }
                return Ok(Reply::Done);
            }
            Operation::Write { key, value } => (key, value, Mode::Replace),
            Operation::Append { key, value } => (key, value, Mode::Append),
            Operation::Cas { key, from, to } => (key, to, Mode::Expect(from.to_string())),
            _ => return Ok(Reply::Refused),
        };
        let compares = matches!(mode, Mode::Expect(_));
        Ok(match self.put(format!("k{key}"), &value, mode).await? {
            None => Reply::Refused,
            Some(swapped) if compares => Reply::Swapped { swapped },
            Some(_) => Reply::Done,
        })
    }

    async fn get(&mut self, key: String) -> io::Result<String> {
        match &mut self.0 {
            Kind::Kv(client) => client.get(&key).await,
            Kind::Versioned(client) => match client.query(&key).await? {
                Outcome::Value(value) => Ok(value),
                Outcome::Stored(_) => Err(Error::other("a read has got the reply of a write")),
            },
        }
    }

    /// Returns whether the value was stored, or nothing if the command surely has had no effect.
    async fn put(&mut self, key: String, value: &str, mode: Mode) -> io::Result<Option<bool>> {
        let client = match &mut self.0 {
            Kind::Kv(client) => return client.put(&key, value, mode).await.map(Some),
            Kind::Versioned(client) => client,
        };
        let put = Put {
            key,
            value: value.to_owned(),
            append: matches!(mode, Mode::Append),
            expected: match mode {
                Mode::Expect(expected) => Some(expected),
                Mode::Replace | Mode::Append => None,
            },
        };
        match client.command(&put).await {
            Ok(outcome) => Ok(Some(matches!(outcome, Outcome::Stored(true)))),
            Err(error) if error.kind() == ErrorKind::InvalidInput => Ok(None),
            Err(error) => Err(error),
        }
    }
}
