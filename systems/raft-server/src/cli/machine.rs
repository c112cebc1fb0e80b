//! The command line of any machine. Commands, queries and replies are written in JSON there.

use super::shared::{self, Nodes, Operate, execute, try_to_close, wait};
use crate::dialect::Line;
use crate::machine_client::MachineClient;
use crate::options::Addresses;
use clap::{Parser, Subcommand};
use raft_core::replica::decode_request;
use raft_core::{Machine, NodeId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io::{self, Error, Write};
use std::marker::PhantomData;
use std::process::ExitCode;

/// A replicated state machine on raft-core. It has no authentication: keep it on loopback or a trusted network.
#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    nodes: Nodes,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    #[command(flatten)]
    Operate(Operate),
    /// Executes a command, given in JSON, and prints the reply.
    Command { json: String },
    /// Answers a query, given in JSON.
    Query { json: String },
}

/// The whole `main` of a binary that serves `M`, with the commands `serve`, `command`, `query`, `members`, `status`
/// and `recover`.
pub fn main<M: Machine>() -> ExitCode {
    let Arguments { nodes, action } = shared::parse::<Arguments, M>();
    execute(run::<M>(nodes.into_addresses(), action))
}

async fn run<M: Machine>(addresses: Addresses, action: Action) -> io::Result<()> {
    let mut client = MachineClient::<M>::new(addresses.clone(), NodeId(1));
    let reply = match action {
        Action::Operate(operate) => return operate.run::<M, Line>(addresses).await,
        Action::Command { json } => {
            let reply = wait(client.command(&parse::<M, _>(&json, "command")?)).await;
            try_to_close(client.close()).await;
            reply?
        }
        Action::Query { json } => wait(client.query(&parse::<M, _>(&json, "query")?)).await?,
    };
    let text = serde_json::to_string(&reply).map_err(|error| {
        Error::other(format!(
            "the request was executed, but JSON cannot hold its reply: {error}"
        ))
    })?;
    writeln!(io::stdout(), "{text}")
}

fn parse<M: Machine, T: Serialize + DeserializeOwned>(json: &str, noun: &str) -> io::Result<T> {
    let parsed = decode_request::<Json<M>, T>(json.as_bytes());
    parsed.map_err(|why| Error::other(format!("`{json}` is no {noun} in JSON: {why}")))
}

/// Stands for `M` with JSON as its encoding. So a field that this build does not know is refused, and not dropped.
#[derive(Default, Serialize, Deserialize)]
#[serde(bound = "")]
struct Json<M: Machine>(PhantomData<M>);

impl<M: Machine> Machine for Json<M> {
    type Command = ();
    type Query = ();
    type Reply = ();

    const RETIRED_FIELDS: &'static [&'static str] = M::RETIRED_FIELDS;

    fn apply(&mut self, (): ()) {}

    fn query(&self, (): ()) {}

    fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, String> {
        // A value that JSON can read but not write is not compared.
        Ok(serde_json::to_vec(value).unwrap_or_else(|_| b"null".to_vec()))
    }

    fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
        serde_json::from_slice(bytes).map_err(|error| error.to_string())
    }
}
