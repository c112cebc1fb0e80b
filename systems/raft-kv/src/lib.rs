//! A key-value service with client sessions on `raft-core`.
//!
//! Requests enter the core through `node`. Committed entries go to `store`, the state machine. Writes go through
//! `storage` into the `log_file` on disk, and `observe` reports events to the checkers. `system` connects all this to
//! Squall's engine, as the system [`RaftKv`].
//!
//! | module | owns |
//! |---|---|
//! | `config` | what a node boots with |
//! | `protocol`, `frame` | the messages; their size and corruption on the wire |
//! | `backlog` | the queue of a slow state machine |
//! | `shared` | the hashes and values of commands, which all nodes of a run share |
//! | `liberties` | a driver that does whatever the core's contract allows |
//! | `tracker` | the one `Transition` that both `observe` (for the checkers) and `traced` (for the trace) report |
//! | `heard_from_leader`, `members` | observations of messages from leaders and candidates, and of a leader's view of its members |
//! | `properties`, `contract` | the service's own properties; a conformance check of the core, the driver, its file and the store's hash, one clause a file |
//! | `recovery`, `assumptions`, `footprint` | what recovery is and which nodes may be lost; what the service assumes; how large its log and file may be |
//! | `limits`, `benefits` | the core's limits as settings; when a feature had its intended effect |
//! | `bugs`, `mutant` | the catalogue and the ladder of planted bugs; those of the driver |
//! | `scenarios` | the list of `scenarios/*.toml` |
//! | `scope` | the bare core as a system for `exhaust` |
//!
//! The engine's `situations/view` and the story's `timeline/state` stay separate from `tracker` because they serve any
//! system, one from live observations and the other from a trace file.
//!
//! The log is compacted within the one file, so no crash can leave two half files.

mod assumptions;
mod backlog;
mod benefits;
mod bugs;
mod config;
mod contract;
mod footprint;
mod frame;
mod heard_from_leader;
mod liberties;
mod limits;
mod log_file;
mod members;
mod mutant;
mod node;
mod observe;
mod properties;
mod protocol;
mod recovery;
mod scenarios;
mod scope;
mod shared;
mod sound;
mod storage;
mod store;
mod system;
mod traced;
mod tracker;

pub use system::RaftKv;

/// For Squall's own binary and tests. No stable interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::log_file::LogFile;
    pub use crate::node::KvNode;
    pub use crate::protocol::{RaftMessage, Request, Response};
    pub use crate::scope::{QUOTA_NAMES, Scope, sentences};
    pub use crate::store::{Command, Store};
    pub use crate::system::MESSAGE_KINDS;
}

use squall_run::run::registry::Info;
use squall_run::system::{PlantedBug, UnknownBug};
use squall_scenario::scenario::{Builtin, KnownNames, UnknownScenario};
use std::sync::OnceLock;

/// Returns the system, for `squall::main` and `squall::check!`. Its run loop is compiled here, and an optimised program
/// that registered the system itself would compile that again.
pub fn system() -> squall::Registered {
    RaftKv.into()
}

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
