//! The client of any machine. Finding the leader, sessions and retries are those of the key-value client.

use crate::client::{Client, to_error};
use crate::dialect::{Line, Proposal, from_text, to_text};
use crate::options::Addresses;
use crate::protocol::Answer;
use raft_core::{Machine, Members, NodeId};
use std::io::{self, Error, ErrorKind};
use std::marker::PhantomData;

/// A client of a cluster that [serves the machine](crate::serve_machine) `M`.
///
/// It never gives up, so put a timeout around each call. That is safe: a call that is cancelled may or may not take
/// effect, and the client can be used again.
#[derive(Debug)]
pub struct MachineClient<M> {
    client: Client,
    machine: PhantomData<fn() -> M>,
}

impl<M: Machine> MachineClient<M> {
    /// Creates a client that first asks `node`. It can reach only a leader that is among the `addresses`.
    pub fn new(addresses: Addresses, node: NodeId) -> Self {
        Self {
            client: Client::new(addresses, node),
            machine: PhantomData,
        }
    }

    /// Executes a command once, however often it has to be sent.
    ///
    /// # Errors
    /// `InvalidInput` if a server refuses the command, as too large or as unknown to some member's version of the
    /// machine. Any other error says whether the command has taken effect, or that this is unknown.
    pub async fn command(&mut self, command: &M::Command) -> io::Result<M::Reply> {
        let body = to_text::<M, _>(command).map_err(|why| Error::new(ErrorKind::InvalidInput, why))?;
        let (session, sequence) = self.client.take_number().await?;
        let proposal = Proposal::Command {
            session,
            sequence,
            body,
        };
        match self.client.ask(&Line::Propose(proposal)).await? {
            refusal @ Answer::Plain(_) => Err(self.client.explain_command(refusal)),
            answer => read_reply::<M>(answer),
        }
    }

    /// Answers a query, linearizably.
    ///
    /// # Errors
    /// If the query or its reply is too large or does not decode, or if the machine panics on it.
    pub async fn query(&mut self, query: &M::Query) -> io::Result<M::Reply> {
        let body = to_text::<M, _>(query).map_err(|why| Error::new(ErrorKind::InvalidInput, why))?;
        read_reply::<M>(self.client.ask(&Line::Query(body)).await?)
    }

    /// Closes the session, so that the servers forget its last reply. The next command opens another. A client that is
    /// dropped asks for this too, but only once and without waiting.
    ///
    /// # Errors
    /// If the leader refuses it. The session then expires in time.
    pub async fn close(&mut self) -> io::Result<()> {
        self.client.close().await
    }

    /// Replaces the members of the cluster. New voters first catch up as learners.
    ///
    /// # Errors
    /// If they include no voter, a node twice, or one whose address the cluster does not know. Also if a new
    /// voter, or half of the voters, stay silent for five seconds.
    pub async fn set_members(&mut self, members: Members) -> io::Result<()> {
        self.client.set_members(members).await
    }
}

fn read_reply<M: Machine>(answer: Answer) -> io::Result<M::Reply> {
    let reply = match answer {
        Answer::Reply(text) => from_text::<M, _>(&text),
        Answer::Unsendable(why) => Err(why),
        other => return Err(to_error(other)),
    };
    reply.map_err(|why| {
        let why = format!("the request was executed, but its reply cannot be read: {why}");
        Error::new(ErrorKind::InvalidData, why)
    })
}
