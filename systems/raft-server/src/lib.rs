//! A replicated server on `raft-core` and Tokio, for any [`Machine`] and for a key-value store. The same source runs
//! for real and in Squall's simulation.
//!
//! [`cli::main`] is a whole binary for your machine. [`serve_machine`] and [`MachineClient`] are its two halves, and
//! [`drill`] tests it with real processes. [`serve`] and [`client::Client`] are those of the key-value store.
//!
//! A request takes this path, and the modules are best read in its order:
//!
//! | module | owns |
//! |---|---|
//! | [`protocol`], [`client`] | lines of JSON, and a client that finds the leader and retries in a session |
//! | `dialect`, `machine_client` | the lines and the client for any machine |
//! | `listener`, `places` | the port, its limits, and the connections of clients and peers that come in |
//! | `event`, `driver` | the one task that owns the replica: it feeds it inputs and carries out its outputs |
//! | `peers`, `notes` | the connections that go out, and what peers say beside Raft |
//! | `disk` | the files that hold term, vote, entries and snapshot, and their damage |
//! | `store` | the key-value machine |
//!
//! These are about a node's place in its cluster:
//!
//! | module | owns |
//! |---|---|
//! | `options`, `node` | the settings, and the start of the tasks |
//! | `greeting`, `roster` | how nodes learn each other's addresses and versions, and who belongs to the cluster |
//! | `founding` | when nodes with empty directories may become a cluster |
//! | `version`, `report` | the name of a build, and what a node tells `status` |
//! | `refusal` | the refusal of a member whose address the leader lacks |
//! | `recover` | a new cluster from one node's files |
//!
//! The server has no authentication and no encryption. Whoever reaches its port can read, write, and pose as a peer.

pub mod cli;
pub mod client;
mod dialect;
mod directories;
mod disk;
pub mod drill;
mod driver;
mod event;
mod founding;
mod greeting;
mod listener;
mod machine_client;
mod node;
mod notes;
mod options;
mod peers;
mod places;
pub mod protocol;
mod recover;
mod refusal;
mod report;
mod roster;
mod store;
mod version;

pub use machine_client::MachineClient;
pub use options::{Addresses, Mistake, Options};
pub use raft_core::{self, Machine};

use raft_core::Status;
use std::io;

/// Runs a key-value server, and tells `observe` its status whenever that changes.
///
/// # Errors
/// Returns if the server cannot start, or when its disk fails. Nothing that it has acknowledged is lost then: start it
/// again once the cause is gone. It also returns when a peer shows that this node must not serve, because it has lost
/// its data or has founded a second cluster.
pub async fn serve(options: Options, observe: impl FnMut(&Status)) -> io::Result<()> {
    node::run::<store::Store, protocol::Request>(options, observe).await
}

/// Runs a server of the machine `M`, and tells `observe` its status whenever that changes.
///
/// # Errors
/// As [`serve`]. It cannot start on files that have an entry or a snapshot which `M` does not read in full.
pub async fn serve_machine<M: Machine>(options: Options, observe: impl FnMut(&Status)) -> io::Result<()> {
    node::run::<M, dialect::Line>(options, observe).await
}
