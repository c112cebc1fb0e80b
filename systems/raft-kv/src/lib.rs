//! A key-value service with client sessions on `raft-core`.
//!
//! Requests enter the core through [`node`]. Committed entries go to [`store`], the state machine. Writes go through
//! [`storage`] into the [`log_file`] on disk, and [`observe`] reports events to the checkers. [`system`](mod@system)
//! connects all this to Squall's engine, as the system [`RaftKv`].

mod assumptions;
mod backlog;
mod benefits;
mod bugs;
mod config;
mod contract;
mod footprint;
pub mod frame;
mod heard_from_leader;
mod limits;
pub mod log_file;
mod members;
mod mutant;
pub mod node;
pub mod observe;
mod properties;
pub mod protocol;
mod recovery;
mod scenarios;
pub mod scope;
mod sound;
pub mod storage;
pub mod store;
pub mod system;
mod traced;
mod tracker;

pub use config::{Codec, Driving, NodeConfig};
pub use node::KvNode;
pub use protocol::{RaftMessage, Request, Response};
pub use system::{MESSAGE_KINDS, RaftKv};

use squall::scenario::{Builtin, KnownNames, UnknownScenario};
use squall::system::{Info, PlantedBug, UnknownBug};
use std::sync::OnceLock;

/// Returns the service's entry in the system registry, registering it on first use.
pub fn info() -> &'static Info {
    static INFO: OnceLock<&'static Info> = OnceLock::new();
    INFO.get_or_init(|| squall::register(RaftKv))
}

/// Returns the names that the service's scenarios may use.
pub fn known() -> KnownNames {
    info().known
}

/// Returns the built-in scenarios, from the gentlest to the harshest.
pub fn builtin() -> &'static [Builtin] {
    &info().scenarios
}

/// Looks up a built-in scenario by name.
///
/// # Errors
/// If there is no such scenario. The error suggests the closest name.
pub fn find(name: &str) -> Result<&'static Builtin, UnknownScenario> {
    info().scenario(name)
}

/// Looks up a planted bug by id or name.
///
/// # Errors
/// If this build has no such bug.
pub fn bug(name: &str) -> Result<&'static PlantedBug, UnknownBug> {
    info().bug(name)
}
