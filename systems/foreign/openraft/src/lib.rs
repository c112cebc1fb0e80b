//! openraft 0.10 under Squall: a key-value service with sessions on an asynchronous Raft. `runtime` turns its tasks
//! into a state machine, `log`, `machine` and `network` implement its traits, and this file is the adapter to Squall.

mod host;
mod log;
mod machine;
mod network;
mod node;
mod observer;
mod runtime;
mod service;
mod settings;
mod types;
mod workarounds;

pub use runtime::Runtime;

use node::{Server, ServerConfig};
use settings::{Mutant, Settings};
use squall::kit;
use squall::prelude::*;
use std::collections::BTreeSet;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct OpenraftKv;

/// Registers the system. Doing this here compiles the code that runs it once, for the binary and all tests.
pub fn register() -> squall::Registered {
    OpenraftKv.into()
}

impl System for OpenraftKv {
    type Process = Server;

    kit::defaults! {
        service(members, transfer, campaign),
        logbook(io.book),
        // `election-safety` holds by construction, because a reported term names its leader. `commit-own-term` is not
        // this library's rule: a new leader also takes the commit index from a late message of its predecessor.
        properties("one-durable-vote", "acknowledged-durable"; except "election-safety", "commit-own-term"),
        assumptions,
        bugs(SnapshotWithoutSessions, ReadOnLeadersWord, ReadBeforeApplied; Mutant::PLANTED),
    }

    fn name(&self) -> &'static str {
        "openraft"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on openraft 0.10"
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        let own = [
            ("operator", include_str!("../scenarios/operator.toml")),
            ("swarm", include_str!("../scenarios/swarm.toml")),
        ];
        [squall::scenario::FOR_ANY_SYSTEM, &own].concat()
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> ServerConfig {
        settings::config(cluster)
    }

    fn settings(&self) -> &'static [Setting] {
        Settings::ALL
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &network::KINDS
    }

    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, Server>,
        commands: (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        let held = |server: &Server| observer::list_configurations(&server.host.stored.borrow());
        kit::can_lose(lost, all, commands, held)
    }
}
