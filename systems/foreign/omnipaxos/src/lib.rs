//! omnipaxos 0.2 under Squall: a key-value service with sessions on a third-party replicated log that is not Raft.
//! `node` drives the library, `disk` is its storage, and this file is the adapter to Squall.

mod apply;
mod disk;
mod durable;
mod held;
mod members;
mod message;
mod node;
mod settings;
mod unicache;
mod workarounds;

pub use disk::Snapshot;
pub use node::Server;
pub use unicache::Entry;

use durable::{DecidedDurable, PromiseKept};
use held::DecidedHeld;
use settings::{Mutant, ServerConfig, Settings};
use squall::decided::DecidedAgrees;
use squall::kit;
use squall::prelude::*;
use std::collections::BTreeSet;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct OmniPaxosKv;

/// Registers the system. Doing this here compiles the code that runs it once, for the binary and all tests.
pub fn register() -> squall::Registered {
    OmniPaxosKv.into()
}

impl System for OmniPaxosKv {
    type Process = Server;

    kit::defaults! {
        service(members, campaign),
        inspect(service),
        bugs(
            SentBeforeSync,
            AnsweredBeforeCommit = "answered-at-once",
            ReadOnLeadersWord = "reads-locally";
            Mutant::PLANTED
        ),
    }

    fn name(&self) -> &'static str {
        "omnipaxos"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on omnipaxos 0.2"
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        let own = [
            ("compaction", include_str!("../scenarios/compaction.toml")),
            ("members", include_str!("../scenarios/members.toml")),
        ];
        [&kit::scenarios_with_peers()[..], &own].concat()
    }

    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        kit::assume_peers(cluster)
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> ServerConfig {
        ServerConfig::new(cluster, node)
    }

    fn settings(&self) -> &'static [Setting] {
        Settings::ALL
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &message::KINDS
    }

    fn status(&self, server: &Server) -> Option<NodeStatus> {
        let leads = server.is_primary();
        Some(NodeStatus {
            word: if leads { "leader" } else { "follower" },
            epoch: server.ballot(),
            is_primary: Some(leads),
        })
    }

    fn properties(&self) -> Vec<OwnProperty<Server>> {
        vec![
            OwnProperty::new::<DecidedAgrees>(DecidedAgrees::NAME, DecidedAgrees::ABOUT),
            OwnProperty::new::<DecidedHeld>(DecidedHeld::NAME, DecidedHeld::ABOUT),
            OwnProperty::new::<DecidedDurable>(DecidedDurable::NAME, DecidedDurable::ABOUT),
            OwnProperty::new::<PromiseKept>(PromiseKept::NAME, PromiseKept::ABOUT),
        ]
    }

    /// Requires every surviving member to have applied the leader's decided entries.
    fn obstacle(&self, survivors: &Survivors<'_, Server>) -> Option<Obstacle> {
        let leaders = survivors.up().filter(|(_, server)| server.is_primary());
        let (leader, leads) = leaders.max_by_key(|(_, server)| (server.configuration(), server.ballot()))?;
        let applied = |server: &Server| server.service.applied();
        let decided = (leader, leads.progress().decided);
        // The limitation in the README gets a signature of its own, so that it hides no other member that is behind.
        let outranks = |node: &NodeId| survivors.process(*node).is_some_and(|server| server.outranks(leads));
        let (higher, others): (Vec<_>, Vec<_>) = leads.members().partition(outranks);
        survivors
            .member_behind(decided, others.into_iter(), applied)
            .or_else(|| {
                let mut obstacle = survivors.member_behind(decided, higher.into_iter(), applied)?;
                obstacle.place = "higher-ballot";
                obstacle.sentence += ", and has promised a higher ballot";
                Some(obstacle)
            })
    }

    fn progress(&self, server: &Server) -> NodeProgress {
        server.progress()
    }

    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, Server>,
        (asked, scripted): (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        !scripted.iter().any(Operation::changes_members) && members::survive(lost, all, asked)
    }
}
