//! openraft 0.10 under Squall: a key-value service with sessions on an asynchronous Raft. `runtime` turns its tasks
//! into a state machine, `log`, `machine` and `network` implement its traits, and this file is the adapter to Squall.

mod host;
mod info;
mod log;
mod machine;
mod mutants;
mod network;
mod node;
mod observer;
mod quorums;
mod runtime;
mod service;
mod settings;
mod types;
mod workarounds;

pub use info::info;
pub use mutants::Mutant;
pub use runtime::Runtime;

use node::{Server, ServerConfig};
use openraft::{LogIdOptionExt, ServerState};
use service::{Request, Response};
use squall::prelude::*;
use std::collections::BTreeSet;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct OpenraftKv;

/// The properties that can be judged from what the library stores and applies. `election-safety` holds by construction,
/// because a reported term names its leader. `commit-own-term` is not this library's rule: a new leader also takes the
/// commit index from a late message of its predecessor, which is safe.
const PROPERTIES: [&str; 12] = [
    "leader-append-only",
    "log-matching",
    "leader-completeness",
    "state-machine-safety",
    "committed-durable",
    "one-durable-vote",
    "monotonic-term",
    "monotonic-commit",
    "index-order",
    "committed-immutable",
    "apply-order",
    "state-determinism",
];

impl System for OpenraftKv {
    type Process = Server;

    fn name(&self) -> &'static str {
        "openraft"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on openraft 0.10"
    }

    fn models(&self) -> &'static [Model] {
        Model::EVERY
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        let own = [
            ("operator", include_str!("../scenarios/operator.toml")),
            ("swarm", include_str!("../scenarios/swarm.toml")),
        ];
        [squall::scenario::FOR_ANY_SYSTEM, &own].concat()
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> ServerConfig {
        settings::config(cluster, node)
    }

    fn request(&self, operation: Operation, Attempt { session, sequence }: Attempt) -> Option<Request> {
        Some(Request(session, sequence, operation))
    }

    fn answer(&self, Response(sequence, reply, applied): Response) -> Answer {
        Answer {
            sequence,
            reply,
            applied: Some(applied),
        }
    }

    fn settings(&self) -> &'static [Setting] {
        &settings::SETTINGS
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &network::KINDS
    }

    fn status(&self, server: &Server) -> Option<NodeStatus> {
        let word = match server.metrics(|metrics| metrics.state) {
            Some(ServerState::Leader) => "leader",
            Some(ServerState::Candidate) => "candidate",
            Some(ServerState::Learner) => "learner",
            _ => "follower",
        };
        Some(NodeStatus {
            word,
            epoch: server.io.book.term(),
            is_primary: Some(server.is_primary()),
        })
    }

    fn log_properties(&self) -> Vec<&'static str> {
        PROPERTIES.to_vec()
    }

    fn situations(&self) -> Vec<Situation> {
        Situation::ALL.to_vec()
    }

    fn observe<T: Reporter>(&self, server: &mut Server, tell: &mut T) -> Result<(), T::Stop> {
        server.io.book.tell(tell)
    }

    /// Requires every surviving member to have applied the leader's committed entries.
    fn obstacle(&self, survivors: &Survivors<'_, Server>) -> Option<Obstacle> {
        let leaders = survivors.up().filter(|(_, server)| server.is_primary());
        let (leader, leads) = leaders.max_by_key(|(_, server)| server.io.book.term())?;
        let members = leads.metrics(|metrics| metrics.membership_config.clone())?;
        let members = members.nodes().map(|(node, _)| NodeId(*node));
        survivors.member_behind((leader, self.progress(leads).decided), members, |server| {
            self.progress(server).applied
        })
    }

    fn progress(&self, server: &Server) -> NodeProgress {
        let (stored, applied) = (server.host.stored.borrow(), server.host.state.borrow().applied);
        NodeProgress {
            has: stored.last().next_index(),
            applied: applied.next_index(),
            decided: stored.committed.max(applied).next_index(),
            receiving: (0, 0),
        }
    }

    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, Server>,
        (asked, scripted): (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        !scripted.iter().any(Operation::changes_members) && quorums::survive(lost, all, asked)
    }

    fn bugs(&self) -> &'static [PlantedBug] {
        Mutant::PLANTED
    }
}
