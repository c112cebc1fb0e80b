//! Connects the service to Squall's engine.

use super::config::{Codec, Driving, NodeConfig};
use super::node::KvNode;
use super::protocol::{Request, Response};
use super::storage::VOUCH_AFTER;
use super::{assumptions, benefits, bugs, liberties, limits, properties, recovery, scenarios};
use checker::properties::PROPERTIES;
use raft_core::{Body, Config, Options};
use simulator::{Duration, LocalTime, NodeId};
use squall_run::operation::Operation;
use squall_run::situations::{Situation, Sometimes};
use squall_run::system::hooks::ReplicationSizes;
use squall_run::system::{
    Answer, Assumptions, Attempt, Cluster, Footprint, NodeProgress, NotPlanted, Obstacle, OwnProperty, PlantedBug,
    Reporter, Steadiness, Survivors, System,
};
use squall_scenario::scenario::{Model, Scenario, Setting, log};
use std::collections::{BTreeMap, BTreeSet};

/// A key-value service with client sessions on `raft-core`. It stores strings and eleven types of objects.
#[derive(Clone, Copy, Debug, Default)]
pub struct RaftKv;

/// The kinds of messages between nodes, as named in a `hold`.
pub const MESSAGE_KINDS: [&str; 13] = Body::NAMES;

/// The situations specific to this service, in addition to those of any replicated log.
pub(super) const SITUATIONS: [Sometimes; 32] = [
    limits::UPDATE_OVER_LIMIT,
    limits::PROMOTION_REFUSED,
    benefits::TRANSFERRED,
    benefits::CAMPAIGNED,
    benefits::QUIET,
    benefits::WOKEN,
    benefits::READ_BY_LEASE,
    benefits::FOLLOWER_READ,
    benefits::BATCHED,
    benefits::WINDOW_FILLED,
    benefits::COMPACTED,
    benefits::PRIORITY_YIELDED,
    benefits::DISRUPTION_PREVENTED,
    benefits::CANDIDATE_IGNORED,
    benefits::READS_BATCHED,
    benefits::HEARTBEAT_SAVED,
    benefits::HEARTBEAT_BACKED_OFF,
    benefits::SNAPSHOT_RESUMED,
    benefits::SERVED_FROM_TAIL,
    benefits::WRITE_RETRIED,
    benefits::ENTRIES_REGAINED,
    benefits::VOUCHED,
    limits::COMMAND_TOO_LARGE,
    limits::TOO_MANY_UNAPPLIED,
    limits::MEMBERS_REFUSED,
    limits::TARGET_REFUSED,
    limits::SESSION_EXPIRED,
    limits::RETRY_AFTER_EXPIRY,
    benefits::COMPRESSED,
    benefits::SNAPSHOT_OVERTAKEN,
    benefits::AMNESIA,
    liberties::WRITE_COMPLETED,
];

impl System for RaftKv {
    type Process = KvNode;

    fn name(&self) -> &'static str {
        "raft-kv"
    }

    fn about(&self) -> &'static str {
        "a replicated key-value service with client sessions on raft-core"
    }

    fn models(&self) -> &'static [Model] {
        Model::EVERY
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        scenarios::FILES.to_vec()
    }

    fn shares(&self) -> &'static [(&'static str, u32)] {
        include!("shares.in")
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &MESSAGE_KINDS
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> NodeConfig {
        let Cluster { scenario, draw, .. } = *cluster;
        let id = node.0;
        let founders = if id < draw.nodes { draw.nodes } else { 0 };
        let voters = (0..founders).map(|id| raft_core::NodeId(id.into())).collect();
        let size = |number: u64| usize::try_from(number).expect("bounded by the scenario format");
        let mut raft = Config::new(raft_core::NodeId(id.into()), voters, 0);
        raft.election_timeout_min = scenario.cluster.election.min_ns;
        raft.election_timeout_max = scenario.cluster.election.max_ns;
        raft.heartbeat_interval = scenario.cluster.heartbeat_ns;
        let flag = |setting: &Setting| cluster.flag(setting.name);
        let number = |setting: &Setting| cluster.number(setting.name);
        raft.pre_vote = flag(&log::PRE_VOTE);
        raft.check_quorum = flag(&log::CHECK_QUORUM);
        raft.lease_drift_ppm = cluster.number_or_off(log::LEASE.name).map(|ppm| ppm as u32);
        raft.priority = if flag(&log::PRIORITIES) {
            Config::MAX_PRIORITY - (id as u8).min(Config::MAX_PRIORITY)
        } else {
            Config::MAX_PRIORITY
        };
        raft.quiesce_after = cluster.number_or_off(log::QUIESCE.name);
        raft.max_entries_per_append = size(number(&log::MAX_ENTRIES_PER_APPEND));
        raft.max_bytes_per_append = size(number(&log::MAX_BYTES_PER_APPEND));
        raft.max_inflight = size(number(&log::MAX_INFLIGHT));
        let threshold = number(&log::SNAPSHOT_THRESHOLD);
        raft.snapshot_threshold = (threshold > 0).then_some(threshold);
        raft.snapshot_tail = number(&log::SNAPSHOT_TAIL);
        raft.snapshot_chunk_bytes = size(number(&log::SNAPSHOT_CHUNK));
        raft.max_inflight_bytes = size(number(&limits::MAX_INFLIGHT_BYTES));
        raft.max_uncommitted_bytes = size(number(&limits::MAX_UNCOMMITTED_BYTES));
        raft.max_entry_bytes = size(number(&limits::MAX_ENTRY_BYTES));
        raft.max_unapplied = number(&limits::MAX_UNAPPLIED);
        raft.max_promotion_lag = number(&limits::MAX_PROMOTION_LAG);
        raft.max_snapshot_chunks_inflight = size(number(&limits::SNAPSHOT_CHUNKS_INFLIGHT));
        let mut options = if flag(&limits::CORE_OPTIONS) {
            Options::recommended()
        } else {
            Options::none()
        };
        options.pace_replication = flag(&limits::FLOW_CONTROL);
        options.keep_entries_for_followers = flag(&limits::FLOW_CONTROL);
        NodeConfig {
            raft,
            codec: Codec::named(cluster.word(log::CODEC.name)),
            driving: match cluster.word(limits::DRIVER.name) {
                "background" => Driving::Background,
                _ => Driving::Inline,
            },
            flips: cluster.flips,
            follower_reads: flag(&log::FOLLOWER_READS),
            distrust: scenario.disk.distrust && draw.damageable.contains(id),
            session_lifetime: Some(number(&limits::SESSION_LIFETIME)).filter(|lifetime| *lifetime > 0),
            observe: true,
            contract: properties::needs_contract(cluster),
            options,
            liberties: flag(&limits::LIBERTIES),
            bug: cluster.bug.map(bugs::mutation),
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
        let Response {
            sequence,
            reply,
            applied,
        } = response;
        Answer {
            sequence,
            reply,
            applied: Some(applied),
        }
    }

    fn settings(&self) -> &'static [Setting] {
        &limits::SETTINGS
    }

    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        assumptions::declare(cluster)
    }

    fn sometimes(&self) -> &'static [Sometimes] {
        &SITUATIONS
    }

    fn has_client_connections(&self) -> bool {
        false
    }

    fn copy(&self, process: &KvNode) -> Option<KvNode> {
        Some(process.clone())
    }

    fn log_properties(&self) -> Vec<&'static str> {
        PROPERTIES.iter().map(|property| property.name).collect()
    }

    /// A planted bug then shows the harm that it does, under the signature that stored results have for it.
    fn defers_facts(&self) -> bool {
        true
    }

    fn properties(&self) -> Vec<OwnProperty<KvNode>> {
        properties::all()
    }

    fn situations(&self) -> Vec<Situation> {
        Situation::ALL.to_vec()
    }

    fn state(&self, process: &KvNode) -> BTreeMap<String, String> {
        process.store().describe()
    }

    fn inspect(&self, process: &KvNode) -> impl serde::Serialize {
        process.store().inspect()
    }

    fn observe<T: Reporter>(&self, process: &mut KvNode, tell: &mut T) -> Result<(), T::Stop> {
        process.observer().tell(tell)
    }

    fn bugs(&self) -> &'static [PlantedBug] {
        bugs::planted_bugs()
    }

    #[cfg(feature = "bugs")]
    fn ladder(&self) -> &'static [PlantedBug] {
        bugs::ladder::rungs()
    }

    #[cfg(feature = "bugs")]
    fn plant(&self, process: &mut KvNode, bug: &PlantedBug) {
        process.raft.plant(bugs::ladder::core_bug(bug));
    }

    fn drills(&self) -> &'static [PlantedBug] {
        bugs::drills()
    }

    fn not_planted(&self) -> &'static [NotPlanted] {
        bugs::NOT_PLANTED
    }

    fn footprint(&self, process: &KvNode, _: &Cluster<'_>) -> Footprint {
        process.footprint()
    }

    fn steadiness(&self, cluster: &Cluster<'_>) -> Steadiness {
        let Cluster { scenario, .. } = cluster;
        let is_usual = |setting: &Setting| scenario.setting(setting) == setting.default();
        let modes = [
            log::PRE_VOTE,
            log::CHECK_QUORUM,
            log::LEASE,
            log::QUIESCE,
            log::FOLLOWER_READS,
        ];
        let mut others = self.settings().iter().filter(|setting| !modes.contains(setting));
        // Tighter limits and a slow state machine make requests queue, and a preferred node may take over.
        if !others.all(is_usual) || scenario.cluster.apply.max_ns > 0 || !scenario.apart.is_empty() {
            return Steadiness::default();
        }
        let election = scenario.cluster.election.max_ns;
        // The last write is vouched for by one more, and a follower learns of the last commit with a heartbeat.
        let promised = Steadiness::default()
            .keep_leader()
            .answer_within(5)
            .change_members_on_command()
            .transfer_on_command()
            .stop_syncing_after(VOUCH_AFTER + Duration(2 * election));
        match cluster.number_or_off(log::QUIESCE.name) {
            None => promised,
            Some(after) => promised.stop_sending_after(Duration(after + 2 * election)),
        }
    }

    fn is_led(&self, survivors: &Survivors<'_, KvNode>) -> bool {
        recovery::leader(survivors).is_some()
    }

    fn obstacle(&self, survivors: &Survivors<'_, KvNode>) -> Option<Obstacle> {
        recovery::obstacle(survivors)
    }

    fn is_free_of_obstacles(&self, survivors: &Survivors<'_, KvNode>) -> bool {
        recovery::is_free_of_obstacles(survivors)
    }

    fn progress(&self, process: &KvNode) -> NodeProgress {
        let status = process.raft().status();
        NodeProgress {
            has: status.last_index,
            applied: status.applied,
            decided: status.commit,
            receiving: process.raft().receiving().unwrap_or_default(),
        }
    }

    fn catch_up(&self, survivors: &Survivors<'_, KvNode>, cluster: &Cluster<'_>) -> Duration {
        recovery::catch_up_allowance(survivors, cluster)
    }

    fn waits_until(&self, process: &KvNode) -> Option<LocalTime> {
        process.raft().next_deadline().map(|deadline| LocalTime(deadline.0))
    }

    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, KvNode>,
        (asked, scripted): (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        recovery::can_continue_without(all, lost, asked, scripted)
    }

    fn replication_sizes(&self, leader: &KvNode) -> Option<ReplicationSizes> {
        Some(super::frame::estimate_replication(leader.raft()))
    }

    /// The service claims progress beside a faulty minority only with pre-vote and check-quorum. An override may have
    /// turned them off.
    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        if !scenario.demands_progress() {
            return true;
        }
        let rules = scenario.log_rules();
        rules.pre_vote && rules.check_quorum
    }
}
