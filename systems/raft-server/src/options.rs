//! The settings of a server.

use raft_core::{Config, NodeId};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

/// The address of each node that is or may become a member.
pub type Addresses = BTreeMap<NodeId, SocketAddr>;

pub(crate) const SNAPSHOT_BYTES: u64 = 64 << 20;

/// How a server runs.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Options {
    /// The settings of the core, with this node's id and the founders of the cluster. Those count only until the node
    /// belongs to a cluster, and all of them must run to found one.
    pub raft: Config,
    /// The optional behaviour of the core.
    pub core: raft_core::Options,
    /// Where the nodes listen. This one must be among them. Nodes that join later tell it their addresses.
    pub addresses: Addresses,
    /// The directory of its files. It is created if its parent exists.
    pub directory: PathBuf,
    /// The most connections of clients that may be open at once. Peers have places of their own.
    pub connections_max: usize,
    /// A snapshot is due once the entries since the last one have this many bytes, even if they are too few for
    /// `raft.snapshot_threshold`.
    pub snapshot_bytes: u64,
    /// Names this build. Members with the same name are trusted to read each other's commands. By default it is a
    /// checksum of the running program, so set it if the machine's code is elsewhere, as in a shared library.
    pub version: Option<String>,
    /// A planted mistake.
    pub mistake: Option<Mistake>,
}

impl Options {
    /// Returns the defaults for node `id`. A node that is not among the `founders` waits until it is added.
    pub fn new(id: NodeId, founders: Vec<NodeId>, addresses: Addresses, directory: PathBuf) -> Self {
        let founders = if founders.contains(&id) { founders } else { Vec::new() };
        let mut raft = Config::new(id, founders, tokio::random());
        raft.snapshot_threshold = Some(10_000);
        // Under load, even a learner that keeps up lacks one entry for each client.
        raft.max_promotion_lag = 1_024;
        Self {
            raft,
            core: raft_core::Options::default(),
            addresses,
            directory,
            connections_max: 512,
            snapshot_bytes: SNAPSHOT_BYTES,
            version: None,
            mistake: None,
        }
    }
}

/// Mistakes that only code with real I/O can make. The simulation plants them to show that it finds them, and the
/// command line cannot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mistake {
    /// A write is acknowledged while its sync is still under way.
    ReplyBeforeSync,
    /// The directory is not synced after the log file is replaced.
    NoDirectorySync,
    /// One call of `read` is taken to return the whole log file.
    ShortRead,
    /// A connection to a peer that breaks is not made again.
    NoReconnect,
    /// A client goes on with a connection on which a call was cancelled, and takes that call's answer for the next.
    CancelledCall,
    /// The error of a sync is ignored.
    DroppedError,
    /// A log that ends before its mark is taken for one with a torn write.
    DamageAsTorn,
    /// Any node is taken to be of this cluster, whoever its founders are.
    NoIdentity,
    /// Nodes with empty directories found a cluster without the founders that they cannot reach.
    HastyFounding,
}
