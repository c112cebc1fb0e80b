//! noraft 0.7 under Squall: a key-value service with sessions on a third-party Raft, which is a state machine without
//! storage, time or randomness. `node` drives the library as documented, and this file is the adapter to Squall.

mod info;
mod log;
mod members;
mod message;
mod mutants;
mod node;
mod observer;

pub use info::info;
pub use log::{Configuration, Entries, Entry};
pub use message::{Message, Request, Response};
pub use mutants::Mutant;
pub use node::{Server, ServerConfig, Snapshot};

use squall::prelude::*;
use std::collections::BTreeSet;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct NoraftKv;

impl System for NoraftKv {
    type Process = Server;

    fn name(&self) -> &'static str {
        "noraft"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on noraft 0.7"
    }

    fn models(&self) -> &'static [Model] {
        Model::EVERY
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        let own = [("members", include_str!("../scenarios/members.toml"))];
        [squall::scenario::FOR_ANY_SYSTEM, &own].concat()
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> ServerConfig {
        let times = &cluster.scenario.cluster;
        let founders = (0..cluster.founders()).map(|node| noraft::NodeId::new(node.into()));
        ServerConfig {
            creates: (node.0 == 0).then(|| founders.collect()),
            heartbeat: Duration(times.heartbeat_ns),
            election: (times.election.min_ns, times.election.max_ns),
            snapshot_every: cluster.number("snapshot_every"),
            merges_messages: cluster.flag("merges_messages"),
            broadcasts_early: cluster.flag("broadcasts_early"),
            reads_after_own_entry: cluster.flag("reads_after_own_entry"),
            ignores_disruption: cluster.flag("ignores_disruption"),
            non_voters_vote: cluster.flag("non_voters_vote"),
            mutant: Mutant::of(cluster),
        }
    }

    fn request(&self, operation: Operation, Attempt { session, sequence }: Attempt) -> Option<Request> {
        let is_known = !matches!(operation, Operation::Transfer { .. });
        is_known.then_some(Request(session, sequence, operation))
    }

    fn answer(&self, Response(sequence, reply, applied): Response) -> Answer {
        Answer {
            sequence,
            reply,
            applied: Some(applied),
        }
    }

    fn settings(&self) -> &'static [Setting] {
        &SETTINGS
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &message::KINDS
    }

    fn status(&self, server: &Server) -> Option<NodeStatus> {
        let word = match server.raft.role() {
            noraft::Role::Follower => "follower",
            noraft::Role::Candidate => "candidate",
            noraft::Role::Leader => "leader",
        };
        Some(NodeStatus {
            word,
            epoch: server.raft.current_term().get(),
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
        server.told.book.tell(tell)
    }

    /// Requires every surviving member to have applied the leader's committed entries.
    fn obstacle(&self, survivors: &Survivors<'_, Server>) -> Option<Obstacle> {
        let leaders = survivors.up().filter(|(_, server)| server.is_primary());
        let (leader, leads) = leaders.max_by_key(|(_, server)| server.raft.current_term())?;
        let members = leads.raft.peers().map(|peer| NodeId(peer.get() as u16));
        survivors.member_behind((leader, leads.raft.commit_index().get()), members, |server| {
            server.applied
        })
    }

    fn progress(&self, server: &Server) -> NodeProgress {
        NodeProgress {
            has: server.raft.log().last_position().index.get(),
            applied: server.applied,
            decided: server.raft.commit_index().get(),
            receiving: (0, 0),
        }
    }

    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, Server>,
        (asked, scripted): (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        !scripted.iter().any(Operation::changes_members) && members::survive(lost, all, asked)
    }

    fn bugs(&self) -> &'static [PlantedBug] {
        Mutant::PLANTED
    }
}

/// The properties that the observations can violate. `one-durable-vote` and `elected-by-quorum` are omitted because the
/// library overwrites its vote with the presumed leader. Properties about leases, sessions and a leader's handling of
/// its members are omitted because the driver does not report those.
const PROPERTIES: [&str; 16] = [
    "election-safety",
    "leader-append-only",
    "log-matching",
    "leader-completeness",
    "state-machine-safety",
    "committed-durable",
    "commit-own-term",
    "monotonic-term",
    "monotonic-commit",
    "index-order",
    "committed-immutable",
    "legal-roles",
    "apply-order",
    "state-determinism",
    "configuration-of-log",
    "quorum-overlap",
];

const SETTINGS: [Setting; 6] = [
    Setting::count(
        "snapshot_every",
        50,
        (0, 1_000_000),
        "entries between snapshots; 0: never",
    )
    .drawn(&[
        SettingValue::Number(0),
        SettingValue::Number(5),
        SettingValue::Number(50),
    ]),
    Setting::flag(
        "merges_messages",
        false,
        "messages that arrive during a sync are all handled before any action is executed, as in the documentation's loop",
    ),
    Setting::flag(
        "broadcasts_early",
        false,
        "entries are sent to peers before they are durable on the leader",
    )
    .drawn(&[SettingValue::Flag(false), SettingValue::Flag(true)]),
    Setting::flag(
        "reads_after_own_entry",
        true,
        "a read waits until the leader has committed an entry of its own term; the documentation of `Node::heartbeat` omits this",
    ),
    Setting::flag(
        "ignores_disruption",
        true,
        "vote requests flagged by `could_be_disruptive_request_vote` are ignored",
    ),
    Setting::flag(
        "non_voters_vote",
        true,
        "a non-voter ignores no vote request; otherwise one that missed its promotion never votes",
    ),
];
