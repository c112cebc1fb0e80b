//! The command line of `kv-server`: a server, and the clients of a cluster.

use super::load::Load;
use super::shared::{Nodes, Operate, execute, parse, try_to_close, wait};
use crate::client::Client;
use crate::options::Addresses;
use crate::protocol::{Mode, Request};
use crate::store::Store;
use clap::{Parser, Subcommand};
use raft_core::NodeId;
use std::io::{self, Write};
use std::process::ExitCode;

/// A replicated key-value server on raft-core. It has no authentication: keep it on loopback or a trusted network.
#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    nodes: Nodes,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    #[command(flatten)]
    Operate(Operate),
    /// Prints the value of a key.
    Get { key: String },
    /// Sets a key.
    Put { key: String, value: String },
    /// Reads and writes for a while, and prints the history for `squall check --model kv`.
    Load(Load),
}

/// The `main` of `kv-server`.
pub fn kv_main() -> ExitCode {
    let Arguments { nodes, command } = parse::<Arguments, Store>();
    execute(run(nodes.into_addresses(), command))
}

async fn run(addresses: Addresses, command: Command) -> io::Result<()> {
    let mut client = Client::new(addresses.clone(), NodeId(1));
    match command {
        Command::Operate(operate) => operate.run::<Store, Request>(addresses).await,
        Command::Get { key } => writeln!(io::stdout(), "{}", wait(client.get(&key)).await?),
        Command::Put { key, value } => {
            let put = wait(client.put(&key, &value, Mode::Replace)).await;
            try_to_close(client.close()).await;
            put.map(drop)
        }
        Command::Load(load) => load.run(addresses).await,
    }
}
