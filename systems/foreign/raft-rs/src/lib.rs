//! tikv's raft-rs 0.7 under Squall: a key-value service with sessions on a third-party Raft. `node` drives the library
//! as documented, `log` is its storage, and this file is the adapter to Squall.
//!
//! ```text
//! cd systems/foreign
//! cargo run --release -p raft-rs -- sweep --seeds 0..100
//! cargo run --release -p raft-rs -- sweep crashes --seeds 0..100 --bug sent-before-sync
//! ```

mod info;
mod log;
mod members;
mod message;
mod mutants;
mod node;
mod ready;
mod scenarios;

pub use info::info;
pub use message::{RaftMessage, Request, Response};
pub use mutants::Mutant;
pub use node::{Server, ServerConfig};

use raft::eraftpb::Snapshot;
use raft::{Config, ReadOnlyOption};
use squall::prelude::*;
use std::collections::BTreeSet;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct RaftRs;

/// "We use a non-zero index to force new followers catch up logs by snapshot first" (the library's example
/// `five_mem_node`).
const FOUNDED_AT: (u64, u64) = (1, 1);

/// The properties that the observations can violate.
///
/// `configuration-of-log` and `one-change-at-a-time` are omitted because this library activates a configuration when it
/// is applied, not when it is appended (`eraftpb.proto`, `ConfChangeV2`). `elected-by-quorum` is omitted because a sole
/// voter leads before its vote is durable. `exactly-once` and the properties about leases and a leader's handling of
/// its members are omitted because the driver does not report those.
const PROPERTIES: [&str; 18] = [
    "election-safety",
    "leader-append-only",
    "log-matching",
    "leader-completeness",
    "state-machine-safety",
    "committed-durable",
    "commit-own-term",
    "one-durable-vote",
    "monotonic-term",
    "monotonic-commit",
    "index-order",
    "committed-immutable",
    "legal-roles",
    "apply-order",
    "state-determinism",
    "quorum-overlap",
    "read-freshness",
    "leads-until-removed",
];

impl System for RaftRs {
    type Process = Server;

    fn name(&self) -> &'static str {
        "raft-rs"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on tikv's raft-rs 0.7"
    }

    fn models(&self) -> &'static [Model] {
        Model::EVERY
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        [squall::scenario::FOR_ANY_SYSTEM, &scenarios::FILES].concat()
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> ServerConfig {
        let id = u64::from(node.0) + 1;
        let times = &cluster.scenario.cluster;
        let heartbeat_ticks = cluster.number("heartbeat_ticks");
        let tick = times.heartbeat_ns / heartbeat_ticks;
        let ticks = |ns: u64| ns.div_ceil(tick) as usize;
        let raft = Config {
            id,
            heartbeat_tick: heartbeat_ticks as usize,
            election_tick: ticks(times.election.min_ns),
            max_election_tick: ticks(times.election.max_ns).max(ticks(times.election.min_ns) + 1),
            max_size_per_msg: cluster.number("max_size_per_msg"),
            max_inflight_msgs: cluster.number("max_inflight_msgs") as usize,
            check_quorum: true,
            pre_vote: true,
            batch_append: cluster.flag("batch_append"),
            read_only_option: match cluster.word("reads") {
                "lease" => ReadOnlyOption::LeaseBased,
                _ => ReadOnlyOption::Safe,
            },
            ..Config::default()
        };
        let founders = cluster.founders();
        let founding = (node.0 < founders).then(|| {
            let mut snapshot = Snapshot::default();
            let meta = snapshot.mut_metadata();
            (meta.index, meta.term) = FOUNDED_AT;
            meta.mut_conf_state().voters = (1..=u64::from(founders)).collect();
            snapshot
        });
        ServerConfig {
            raft,
            founding,
            tick: Duration(tick),
            snapshots: (cluster.number("snapshot_every"), cluster.number("snapshot_tail")),
            only_voter_begins_anew: cluster.flag("only_voter_begins_anew"),
            removed_leader_quits: cluster.flag("removed_leader_quits"),
            waits_for_snapshot: cluster.flag("waits_for_snapshot"),
            only_voters_campaign: cluster.flag("only_voters_campaign"),
            heeds_old_refusals: cluster.flag("heeds_old_refusals"),
            demoted_leader_quits: cluster.flag("demoted_leader_quits"),
            waits_for_entries: cluster.flag("waits_for_entries"),
            skips_syncs: cluster.flag("skips_syncs"),
            mutant: Mutant::of(cluster),
        }
    }

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Request> {
        let Attempt { session, sequence } = attempt;
        Some(Request {
            session,
            sequence,
            operation,
        })
    }

    fn answer(&self, response: Response) -> Answer {
        Answer {
            sequence: response.sequence,
            reply: response.reply,
            applied: Some(response.applied),
        }
    }

    fn settings(&self) -> &'static [Setting] {
        &SETTINGS
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &message::KINDS
    }

    fn status(&self, server: &Server) -> Option<NodeStatus> {
        let raft = server.raft();
        let word = match raft.state {
            raft::StateRole::Follower => "follower",
            raft::StateRole::PreCandidate => "pre-candidate",
            raft::StateRole::Candidate => "candidate",
            raft::StateRole::Leader => "leader",
        };
        Some(NodeStatus {
            word,
            epoch: raft.term,
            is_primary: Some(server.is_primary()),
        })
    }

    fn founded_at(&self) -> (u64, u64) {
        FOUNDED_AT
    }

    fn log_properties(&self) -> Vec<&'static str> {
        PROPERTIES.to_vec()
    }

    fn situations(&self) -> Vec<Situation> {
        Situation::ALL.to_vec()
    }

    fn observe<T: Reporter>(&self, server: &mut Server, tell: &mut T) -> Result<(), T::Stop> {
        server.book.tell(tell)
    }

    /// Requires every surviving member to have applied the leader's committed entries.
    fn obstacle(&self, survivors: &Survivors<'_, Server>) -> Option<Obstacle> {
        let leaders = survivors.up().filter(|(_, server)| server.is_primary());
        let (leader, leads) = leaders.max_by_key(|(_, server)| server.raft().term)?;
        let (members, committed) = (leads.members(), leads.raft().raft_log.committed);
        let members = members.voters.iter().chain(&members.learners);
        let members = members.map(|id| NodeId(*id as u16 - 1));
        survivors.member_behind((leader, committed), members, Server::applied)
    }

    fn progress(&self, server: &Server) -> NodeProgress {
        let log = &server.raft().raft_log;
        NodeProgress {
            has: log.last_index(),
            applied: server.applied(),
            decided: log.committed,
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

const SETTINGS: [Setting; 15] = [
    Setting::word(
        "reads",
        &["index", "lease"],
        "how reads are served: `ReadOnlyOption::Safe`, by asking a quorum, or `LeaseBased`, by the leader alone",
    ),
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
    Setting::count(
        "snapshot_tail",
        5,
        (0, 1_000_000),
        "entries that are kept before a snapshot",
    )
    .drawn(&[SettingValue::Number(0), SettingValue::Number(5)]),
    Setting::size(
        "max_size_per_msg",
        65_536,
        (0, 16 << 20),
        "`Config::max_size_per_msg`: maximum bytes of entries in one message, 0 for one entry",
    )
    .drawn(&[SettingValue::Number(0), SettingValue::Number(65_536)]),
    Setting::count(
        "max_inflight_msgs",
        16,
        (1, 4_096),
        "`Config::max_inflight_msgs`: unanswered messages with entries to one follower",
    )
    .drawn(&[SettingValue::Number(1), SettingValue::Number(16)]),
    Setting::flag(
        "only_voter_begins_anew",
        true,
        "whether a sole voter enters a new term at each restart; otherwise the library may let it win a term twice",
    ),
    Setting::flag(
        "removed_leader_quits",
        true,
        "whether the driver makes a removed leader step down; the library lets it keep leading",
    ),
    Setting::flag(
        "waits_for_snapshot",
        true,
        "whether the driver holds an election back until a received snapshot is durable; the library panics",
    ),
    Setting::flag(
        "only_voters_campaign",
        true,
        "whether the driver refuses a campaign at a server that is no voter; the library panics if a stranger wins",
    ),
    Setting::flag(
        "heeds_old_refusals",
        true,
        "whether a refused pre-vote of a lower term may advance the commit index; the library drops it",
    ),
    Setting::flag(
        "demoted_leader_quits",
        true,
        "whether a leader steps down once another server is the sole voter; the library serves stale reads",
    ),
    Setting::flag(
        "waits_for_entries",
        true,
        "whether the driver holds a sole voter's election back until its entries are durable; the library panics",
    ),
    Setting::flag(
        "batch_append",
        false,
        "`Config::batch_append`: entries join a message that has not left yet",
    )
    .drawn(&[SettingValue::Flag(false), SettingValue::Flag(true)]),
    Setting::flag(
        "skips_syncs",
        false,
        "whether a `Ready` is synced only if its `must_sync` says so",
    )
    .drawn(&[SettingValue::Flag(false), SettingValue::Flag(true)]),
    Setting::count(
        "heartbeat_ticks",
        5,
        (1, 100),
        "`Config::heartbeat_tick`: ticks of one heartbeat interval",
    ),
];
