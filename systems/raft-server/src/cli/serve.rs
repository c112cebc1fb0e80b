//! The commands that work on a node's directory: `serve` and `recover`.

use super::logger;
use crate::dialect::Dialect;
use crate::disk::Folder;
use crate::options::{Addresses, Options, SNAPSHOT_BYTES};
use crate::{directories, node, recover};
use raft_core::{Machine, NodeId, Status};
use std::fs::File;
use std::io::{self, Error, Write};
use std::net::SocketAddr;
use std::path::PathBuf;

#[derive(clap::Args)]
pub(super) struct Node {
    /// Which of the nodes this is.
    #[arg(long)]
    id: u64,
    /// The directory of its files.
    #[arg(long)]
    data: PathBuf,
}

#[derive(clap::Args)]
pub(super) struct Serve {
    #[command(flatten)]
    node: Node,
    /// Found no cluster, and wait to be added with `members`. Give this to every node that comes later.
    #[arg(long, conflicts_with = "founders")]
    join: bool,
    /// How many of the nodes found the cluster, the same on each. The others wait to be added [default: all].
    #[arg(long)]
    founders: Option<u64>,
    /// The entries between two snapshots.
    #[arg(long, value_name = "ENTRIES", default_value_t = 10_000)]
    snapshot_every: u64,
    /// A snapshot is also due after this many bytes of entries.
    #[arg(long, value_name = "BYTES", default_value_t = SNAPSHOT_BYTES)]
    snapshot_bytes: u64,
    /// How long a node waits for its leader before it seeks another: from this time to twice as long.
    #[arg(long, value_name = "TIME", value_parser = parse_time, default_value = "150ms")]
    election_timeout: u64,
    /// The time between a leader's heartbeats [default: a third of the election timeout].
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    heartbeat: Option<u64>,
}

/// Returns nanoseconds.
fn parse_time(text: &str) -> Result<u64, String> {
    let (number, unit) = match text.strip_suffix("ms") {
        None if text.ends_with('s') => (&text[..text.len() - 1], 1_000),
        stripped => (stripped.unwrap_or(text), 1),
    };
    let milliseconds = number.parse::<u32>().ok().map(|number| u64::from(number) * unit);
    let milliseconds = milliseconds.filter(|it| (1..=3_600_000).contains(it));
    let why = "write whole milliseconds or seconds, from 1ms to 3600s, such as 500ms or 2s";
    Ok(milliseconds.ok_or(why)? * 1_000_000)
}

impl Serve {
    pub(super) async fn run<M: Machine, L: Dialect<M>>(self, addresses: Addresses) -> io::Result<()> {
        logger::add_times();
        self.node.find_address(&addresses)?;
        let count = addresses.len() as u64;
        let founders = self.founders.unwrap_or(count);
        if !(1..=count).contains(&founders) {
            return Err(Error::other(format!(
                "`--founders` must be from 1 to {count}, as `--nodes` has it"
            )));
        }
        let heartbeat = self.heartbeat.unwrap_or(self.election_timeout / 3);
        // A leader may leave out a heartbeat after other messages, so the longest pause is nearly two intervals.
        if 2 * heartbeat > self.election_timeout {
            return Err(Error::other(
                "`--heartbeat` must be at most half of `--election-timeout`",
            ));
        }
        let _lock = self.node.lock()?;
        let founders = (1..=founders).filter(|_| !self.join).map(NodeId).collect();
        let mut options = Options::new(NodeId(self.node.id), founders, addresses, self.node.data);
        options.snapshot_bytes = self.snapshot_bytes;
        options.raft.snapshot_threshold = Some(self.snapshot_every);
        options.raft.election_timeout_min = self.election_timeout;
        options.raft.election_timeout_max = 2 * self.election_timeout;
        options.raft.heartbeat_interval = heartbeat;
        node::run::<M, L>(options, log_changes()).await
    }
}

impl Node {
    pub(super) async fn recover<M: Machine>(self, addresses: &Addresses) -> io::Result<()> {
        let address = self.find_address(addresses)?;
        if !self.data.is_dir() {
            let path = self.data.display();
            return Err(Error::other(format!("{path} is no directory; check `--data`")));
        }
        let _lock = self.lock()?;
        let folder = Folder {
            path: self.data,
            mistake: None,
        };
        let report = recover::recover::<M>(&folder, NodeId(self.id), address).await?;
        writeln!(io::stdout(), "{report}")
    }

    fn find_address(&self, addresses: &Addresses) -> io::Result<SocketAddr> {
        let why = format!("`--id` must be from 1 to {}, as `--nodes` has it", addresses.len());
        addresses.get(&NodeId(self.id)).copied().ok_or(Error::other(why))
    }

    /// Keeps a second server out of the directory, for as long as the file is open.
    fn lock(&self) -> io::Result<File> {
        let explain = |why: String| Error::other(format!("{}: {why}", self.data.display()));
        let file = directories::create(&self.data).and_then(|()| File::create(self.data.join("lock")));
        let file = file.map_err(|error| explain(format!("cannot be used as a directory: {error}")))?;
        file.try_lock()
            .map_err(|_| explain("another server uses it; stop that, or give each its own `--data`".to_owned()))?;
        Ok(file)
    }
}

/// Returns an observer that logs the leader of each term, and when the node gains or loses its vote.
fn log_changes() -> impl FnMut(&Status) {
    let mut known = None;
    let mut was_voter = None;
    move |status| {
        if was_voter.replace(status.voter) == Some(!status.voter) {
            let now = if status.voter { "now" } else { "no longer" };
            log::info!("{} is {now} a voter", status.id);
        }
        if let Some(leader) = status.leader
            && known.replace(status.term) != Some(status.term)
        {
            log::info!("{leader} leads term {}", status.term);
        }
    }
}
