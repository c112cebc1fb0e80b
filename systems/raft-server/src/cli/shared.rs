//! What both command lines have: the addresses, the operator's commands, and how they end.

use super::serve::{Node, Serve};
use super::{logger, status};
use crate::client::Client;
use crate::dialect::Dialect;
use crate::options::Addresses;
use crate::refusal::UnknownAddress;
use crate::version;
use raft_core::{Machine, Members, NodeId};
use std::io::{self, Error, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::process::ExitCode;
use tokio::time::{Duration, sleep, timeout};

const PATIENCE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(100);

#[derive(clap::Args)]
pub(super) struct Nodes {
    /// Where the nodes 1, 2, … listen: ports on 127.0.0.1, or IP:PORT. A new node tells the others its own.
    #[arg(long, global = true, env = "KV_NODES", value_delimiter = ',', value_parser = parse_address)]
    #[arg(default_value = "7001,7002,7003")]
    nodes: Vec<SocketAddr>,
}

impl Nodes {
    pub(super) fn into_addresses(self) -> Addresses {
        (1..).map(NodeId).zip(self.nodes).collect()
    }
}

fn parse_address(text: &str) -> Result<SocketAddr, String> {
    let port = text.parse().map(|port: u16| (Ipv4Addr::LOCALHOST, port).into());
    port.or_else(|_| text.parse())
        .map_err(|_| "write a port or IP:PORT, such as 7001 or 10.0.0.1:7001".to_owned())
}

/// The commands that are the same for every machine.
#[derive(clap::Subcommand)]
pub(super) enum Operate {
    /// Runs a node.
    Serve(Serve),
    /// Makes these nodes the voters. New ones first catch up as learners, and all others leave.
    Members { voters: Vec<u64> },
    /// Prints each member's role, term, lag and version.
    Status {
        /// Print JSON.
        #[arg(long)]
        json: bool,
    },
    /// Makes a stopped node the only member of a new cluster: after the loss of a majority, or from a backup. What
    /// only other nodes had is lost.
    Recover(Node),
}

impl Operate {
    pub(super) async fn run<M: Machine, L: Dialect<M>>(self, addresses: Addresses) -> io::Result<()> {
        match self {
            Self::Serve(serve) => serve.run::<M, L>(addresses).await,
            Self::Members { voters } => set_voters(addresses, voters).await,
            Self::Status { json } => status::print(addresses, json).await,
            Self::Recover(node) => node.recover::<M>(&addresses).await,
        }
    }
}

/// Parses the command line. `--version` prints what `status` shows for this build.
pub(super) fn parse<A: clap::Parser, M>() -> A {
    let about = "Print the version that `status` shows for this build";
    let flag = clap::Arg::new("version").long("version").short('V').help(about);
    let mut command = A::command().arg(flag.action(clap::ArgAction::SetTrue));
    if std::env::args_os()
        .nth(1)
        .is_some_and(|it| it == "--version" || it == "-V")
    {
        _ = writeln!(io::stdout(), "{}", version::identify::<M>());
        std::process::exit(0);
    }
    A::from_arg_matches(&command.get_matches_mut()).unwrap_or_else(|error| error.format(&mut command).exit())
}

async fn set_voters(addresses: Addresses, voters: Vec<u64>) -> io::Result<()> {
    let members = Members {
        voters: voters.into_iter().map(NodeId).collect(),
        learners: Vec::new(),
    };
    let mut named = addresses.clone();
    named.retain(|id, _| members.voters.contains(id));
    status::check_one_cluster(&named).await?;
    let why = "no answer in 10 s: does a majority of `--nodes` run? A new voter may also still be catching up. See \
               `status`, and repeat the command";
    let mut client = Client::new(addresses, NodeId(1));
    let change = async {
        // A node that was started a moment ago has not yet told the others its address.
        for _ in 0..20 {
            match client.set_members(members.clone()).await {
                Err(error) if UnknownAddress::has_caused(&error) => sleep(PAUSE).await,
                ended => return ended,
            }
        }
        client.set_members(members).await
    };
    let changed = timeout(PATIENCE, change).await;
    changed.map_err(|_| Error::other(why))?
}

pub(super) async fn wait<T>(call: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let why = "no answer in 10 s: see `status` for whether there is a leader, and whether `--nodes` has it. If this \
               was a change, it may still take effect";
    timeout(PATIENCE, call).await.map_err(|_| Error::other(why))?
}

/// Closes a command's session if that is quick. Otherwise it expires in time.
pub(super) async fn try_to_close(close: impl Future<Output = io::Result<()>>) {
    _ = timeout(Duration::from_secs(1), close).await;
}

/// Runs a command on one thread.
#[tokio::main(flavor = "current_thread")]
pub(super) async fn execute(command: impl Future<Output = io::Result<()>>) -> ExitCode {
    logger::install();
    let Err(error) = command.await else {
        return ExitCode::SUCCESS;
    };
    log::error!("{error}");
    ExitCode::FAILURE
}
