//! The command line: a server, and the clients of a cluster.

mod directories;
mod load;

use clap::{Parser, Subcommand};
use kv_server::client::Client;
use kv_server::protocol::Mode;
use kv_server::{Addresses, Options};
use raft_core::{Members, NodeId};
use std::io::{self, Error, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use tokio::time::{Duration, timeout};

/// A replicated key-value server on raft-core. It has no authentication: keep it on loopback or a trusted network.
#[derive(Parser)]
struct Arguments {
    /// Where the nodes 1, 2, … listen: ports on 127.0.0.1, or IP:PORT. Name those that may join later, too.
    #[arg(long, global = true, env = "KV_NODES", value_delimiter = ',', value_parser = parse_address, default_value = "7001,7002,7003")]
    nodes: Vec<SocketAddr>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Runs a node.
    Serve {
        /// Which of the nodes this is.
        #[arg(long)]
        id: u64,
        /// The directory of its log.
        #[arg(long)]
        data: PathBuf,
        /// How many of the nodes found the cluster, the same on each. The others wait to be added [default: all].
        #[arg(long)]
        founders: Option<u64>,
        /// The entries between two snapshots.
        #[arg(long, default_value_t = 10_000)]
        snapshot_every: u64,
    },
    /// Prints the value of a key.
    Get { key: String },
    /// Sets a key.
    Put { key: String, value: String },
    /// Makes these nodes the voters.
    Members { voters: Vec<u64> },
    /// Reads and writes for a while, and prints the history for `squall check --model kv`.
    Load(load::Load),
}

fn parse_address(text: &str) -> Result<SocketAddr, String> {
    let port = text.parse().map(|port: u16| (Ipv4Addr::LOCALHOST, port).into());
    port.or_else(|_| text.parse())
        .map_err(|_| "write a port or IP:PORT, such as 7001 or 10.0.0.1:7001".to_owned())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    _ = log::set_logger(&StandardError).map(|()| log::set_max_level(log::LevelFilter::Info));
    let Arguments { nodes, command } = Arguments::parse();
    let Err(error) = run((1..).map(NodeId).zip(nodes).collect(), command).await else {
        return ExitCode::SUCCESS;
    };
    log::error!("{error}");
    ExitCode::FAILURE
}

async fn run(addresses: Addresses, command: Command) -> io::Result<()> {
    let mut client = Client::new(addresses.clone(), NodeId(1));
    match command {
        Command::Serve {
            id,
            data,
            founders,
            snapshot_every,
        } => {
            let count = addresses.len() as u64;
            if [id, founders.unwrap_or(1)]
                .iter()
                .any(|number| !(1..=count).contains(number))
            {
                return Err(Error::other(format!(
                    "`--id` and `--founders` must be from 1 to {count}, as `--nodes` has it"
                )));
            }
            let _lock = lock(&data)?;
            let founders = (1..=founders.unwrap_or(count)).map(NodeId).collect();
            let mut options = Options::new(NodeId(id), founders, addresses, data);
            options.raft.snapshot_threshold = Some(snapshot_every);
            let mut known = None;
            kv_server::serve(options, |status| match status.leader {
                Some(leader) if known.replace(leader) != Some(leader) => {
                    log::info!("{leader} leads term {}", status.term);
                }
                _ => {}
            })
            .await
        }
        Command::Get { key } => writeln!(io::stdout(), "{}", wait(client.get(&key)).await?),
        Command::Put { key, value } => wait(client.put(&key, &value, Mode::Replace)).await.map(drop),
        Command::Members { voters } => {
            let (voters, learners) = (voters.into_iter().map(NodeId).collect(), Vec::new());
            wait(client.set_members(Members { voters, learners })).await
        }
        Command::Load(load) => load.run(addresses).await,
    }
}

async fn wait<T>(call: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let why = "no answer in 10 s: does a majority of `--nodes` run? If this was a change, it may still take effect";
    timeout(Duration::from_secs(10), call)
        .await
        .map_err(|_| Error::other(why))?
}

/// Keeps a second server out of the directory.
fn lock(directory: &Path) -> io::Result<std::fs::File> {
    let explain = |why: String| Error::other(format!("{}: {why}", directory.display()));
    let file = directories::create(directory).and_then(|()| std::fs::File::create(directory.join("lock")));
    let file = file.map_err(|error| explain(format!("cannot be used as a directory: {error}")))?;
    file.try_lock()
        .map_err(|_| explain("another server uses it; give each its own `--data`".to_owned()))?;
    Ok(file)
}

struct StandardError;

impl log::Log for StandardError {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        let line = format!("{}: {}\n", record.level().as_str().to_lowercase(), record.args());
        _ = io::stderr().write_all(line.as_bytes());
    }

    fn flush(&self) {}
}
