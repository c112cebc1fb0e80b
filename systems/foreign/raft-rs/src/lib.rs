//! tikv's raft-rs 0.7 under Squall: a key-value service with sessions on a third-party Raft. `node` and `ready` drive
//! the library as documented, `log` is its storage, and this file describes the system to Squall.

mod log;
mod members;
mod message;
mod node;
mod ready;
mod settings;

pub use node::Server;

use settings::{Mutant, ServerConfig, Settings};
use squall::prelude::*;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct RaftRs;

/// Registers the system. Doing this here compiles the code that runs it once, for the binary and all tests.
pub fn register() -> squall::Registered {
    RaftRs.into()
}

impl System for RaftRs {
    type Process = Server;

    squall::kit::defaults! {
        service(members, transfer, campaign),
        inspect(service),
        logbook(log.book),
        members(log.book),
        // The README says why the other properties do not apply.
        properties(
            "one-durable-vote", "elected-by-quorum", "legal-roles", "quorum-overlap", "read-freshness",
            "leads-until-removed", "acknowledged-durable", "committed-acknowledged"
        ),
        assumptions,
        bugs(; Mutant::PLANTED),
    }

    fn name(&self) -> &'static str {
        "raft-rs"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on tikv's raft-rs 0.7"
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        let own = [
            ("members", include_str!("../scenarios/members.toml")),
            ("one-voter", include_str!("../scenarios/one-voter.toml")),
            ("snapshots", include_str!("../scenarios/snapshots.toml")),
            ("transfers", include_str!("../scenarios/transfers.toml")),
        ];
        [squall::scenario::FOR_ANY_SYSTEM, &own].concat()
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> ServerConfig {
        ServerConfig::new(cluster, node)
    }

    fn settings(&self) -> &'static [Setting] {
        Settings::ALL
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        message::list_kinds()
    }

    fn footprint(&self, server: &Server, _: &Cluster<'_>) -> Footprint {
        let (every, tail) = (
            server.config.settings.snapshot_every,
            server.config.settings.snapshot_tail,
        );
        let applied = server.service.applied() + 1 - server.raft.store().memory.first_index();
        Footprint::default().limit_log(applied, if every > 0 { every + tail } else { u64::MAX })
    }

    fn founded_at(&self) -> (u64, u64) {
        log::FOUNDED_AT
    }
}
