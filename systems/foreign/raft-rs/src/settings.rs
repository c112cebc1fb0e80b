//! What a run may vary: the settings, the planted bugs, and the configuration that follows from them.

use super::log::id_of;
use raft::{Config, ReadOnlyOption};
use squall::kit::{self, Options};
use squall::prelude::*;

kit::settings! {
    pub struct Settings {
        /// how reads are served: `ReadOnlyOption::Safe`, by asking a quorum, or `LeaseBased`, by the leader alone
        reads: word(&["index", "lease"]);
        snapshot_every: count = kit::SNAPSHOT_EVERY;
        /// entries that are kept before a snapshot
        snapshot_tail: count(5, (0, 1_000_000)), drawn [0, 5];
        /// `Config::max_size_per_msg`: maximum bytes of entries in one message, 0 for one entry
        max_size_per_msg: size(65_536, (0, 16 << 20)), drawn [0, 65_536];
        /// `Config::max_inflight_msgs`: unanswered messages with entries to one follower
        max_inflight_msgs: count(16, (1, 4_096)), drawn [1, 16];
        /// whether a sole voter enters a new term at each restart; otherwise the library may let it win a term twice
        only_voter_begins_anew: flag(true);
        /// whether the driver makes a removed leader step down; the library lets it keep leading
        removed_leader_quits: flag(true);
        /// whether the driver holds an election back until a received snapshot is durable; the library panics
        waits_for_snapshot: flag(true);
        /// whether the driver refuses a campaign at a server that is no voter; the library panics if a stranger wins
        only_voters_campaign: flag(true);
        /// whether a refused pre-vote of a lower term may commit a change of members; the library drops it
        heeds_old_refusals: flag(true);
        /// whether a leader steps down once another server is the sole voter; the library serves stale reads
        demoted_leader_quits: flag(true);
        /// whether the driver holds a sole voter's election back until its entries are durable; the library panics
        waits_for_entries: flag(true);
        /// `Config::batch_append`: entries join a message that has not left yet
        batch_append: flag(false), drawn [false, true];
        /// whether a `Ready` is synced only if its `must_sync` says so
        skips_syncs: flag(false), drawn [false, true];
        /// `Config::heartbeat_tick`: ticks of one heartbeat interval
        heartbeat_ticks: count(5, (1, 100));
    }
}

squall::planted_bugs! {
    /// A mistake in driving this library in particular. The usual ones are planted in the kit.
    pub enum Mutant {
        ReadyOutOfOrder = "ready-out-of-order", "a `Ready` that needs no sync overtakes one before it that does", breaks "committed-durable";
        AppliedIsCommitted = "applied-is-committed", "a restarted server claims to have applied all committed entries, but has only its snapshot", breaks "apply-order";
        EmptyEntriesSkipped = "empty-entries-skipped", "entries without data are skipped, as in the loop that the documentation shows: a joint configuration is never left", breaks "recovers";
        SnapshotOfFounders = "snapshot-of-founders", "a snapshot lists the founding members", breaks "panic";
        AnySnapshotSent = "any-snapshot-sent", "the last snapshot is sent to any node that needs one, even if it does not list that node", breaks "recovers";
        SnapshotUnreported = "snapshot-unreported", "the library is not told the outcome of a snapshot that it sent", breaks "recovers";
    }
}

/// The configuration passed to each boot.
#[derive(Clone)]
pub struct ServerConfig {
    pub raft: Config,
    /// How often the library is ticked.
    pub tick: Duration,
    pub kit: Options,
    pub settings: Settings,
    pub mutant: Option<Mutant>,
}

impl ServerConfig {
    pub fn new(cluster: &Cluster<'_>, node: NodeId) -> Self {
        let (kit, settings) = (Options::of(cluster), Settings::of(cluster));
        let tick = Duration(kit.heartbeat.0 / settings.heartbeat_ticks);
        let ticks = |time: Duration| time.0.div_ceil(tick.0) as usize;
        let raft = Config {
            id: id_of(node),
            heartbeat_tick: settings.heartbeat_ticks as usize,
            election_tick: ticks(kit.election_min),
            max_election_tick: ticks(kit.election_max).max(ticks(kit.election_min) + 1),
            max_size_per_msg: settings.max_size_per_msg,
            max_inflight_msgs: settings.max_inflight_msgs as usize,
            check_quorum: true,
            pre_vote: true,
            batch_append: settings.batch_append,
            read_only_option: match settings.reads {
                "lease" => ReadOnlyOption::LeaseBased,
                _ => ReadOnlyOption::Safe,
            },
            ..Config::default()
        };
        Self {
            raft,
            tick,
            kit,
            settings,
            mutant: Mutant::of(cluster),
        }
    }
}
