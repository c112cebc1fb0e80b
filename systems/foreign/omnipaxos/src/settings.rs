//! What a run may vary: the settings, the planted bugs, and the configuration that follows from them.

use super::disk::Log;
use super::members;
use super::node::Paxos;
use omnipaxos::ClusterConfig;
use squall::kit::{self, Options};
use squall::prelude::*;

kit::settings! {
    pub struct Settings {
        /// entries between snapshots, or between trims without `sends_snapshots`; 0: never
        snapshot_every: count(50, (0, 1_000_000)), drawn [0, 5, 50];
        /// `Snapshot::use_snapshots`: followers that are behind get snapshots and not entries
        sends_snapshots: flag(false), drawn [false, true];
        /// whether the driver sends complete snapshots; with the library's deltas, entries are lost
        whole_snapshots: flag(true);
        /// whether only entries that all members know to be decided are trimmed; `trim(None)` loses entries
        trims_decided: flag(true);
        /// whether the driver keeps a follower that is synchronized again from counting a stop sign twice
        stop_sign_once: flag(true);
        /// whether a follower that is sent its stop sign again asks to be synchronized; the library stays silent
        answers_stop_sign: flag(true);
        /// whether a preparing leader ignores the `PrepareReq` of a server whose snapshot it may adopt; otherwise logs
        /// diverge
        keeps_promises: flag(true);
        /// sessions in the LRU UniCache; 0: none. With batches, the library garbles entries
        unicache: count(0, (0, 255));
        /// `ServerConfig::election_tick_timeout`: ticks of one election timeout
        election_ticks: count(10, (1, 1_000));
        /// `ServerConfig::batch_size`: entries that are written and sent together
        batch_size: count(1, (1, 1_000)), drawn [1, 5];
        /// `FlexibleQuorum::write_quorum_size`, kept between 2 and the read quorum; 0: majorities
        write_quorum: count(0, (0, 10)), drawn [0, 2];
    }
}

squall::planted_bugs! {
    /// A mistake in driving this library in particular. The usual ones are planted in the kit.
    pub enum Mutant {
        NotAtomic = "not-atomic", "a crash may keep only a prefix of an atomic batch", breaks "decided-agrees";
        PromiseForgotten = "promise-forgotten", "the ballot that was promised is not written", breaks "decided-agrees";
        RoundForgotten = "round-forgotten", "the ballot in which entries were accepted is not written", breaks "decided-agrees";
        OrderIgnored = "order-ignored", "messages are handled in arrival order, including duplicates", breaks "decided-agrees";
        SyncForgotten = "sync-forgotten", "entries that replace the end of the log are not written", breaks "decided-agrees";
        AppliedWhenAccepted = "applied-when-accepted", "entries are applied whether or not they are decided", breaks "decided-held";
        TrimmedWithoutState = "trimmed-without-state", "the log is trimmed, and the state that it led to is not written", breaks "panic";
        ConfigurationsMixed = "configurations-mixed", "messages of an earlier configuration reach the new instance", breaks "decided-agrees";
        StartForgotten = "start-forgotten", "the beginning of a new configuration is not written", breaks "decided-agrees";
        StartWithoutSessions = "start-without-sessions", "a new configuration gets the values but not the client sessions", breaks "linearizable";
    }
}

/// The configuration passed to each boot.
#[derive(Clone)]
pub struct ServerConfig {
    pub paxos: omnipaxos::ServerConfig,
    pub kit: Options,
    pub settings: Settings,
    pub mutant: Option<Mutant>,
}

impl ServerConfig {
    pub fn new(cluster: &Cluster<'_>, node: NodeId) -> Self {
        let settings = Settings::of(cluster);
        Self {
            paxos: omnipaxos::ServerConfig {
                pid: members::pid_of(node),
                election_tick_timeout: settings.election_ticks,
                resend_message_tick_timeout: settings.election_ticks,
                flush_batch_tick_timeout: 1,
                batch_size: settings.batch_size as usize,
                buffer_size: 8,
                ..omnipaxos::ServerConfig::default()
            },
            kit: Options::of(cluster),
            settings,
            mutant: Mutant::of(cluster),
        }
    }

    /// Returns how often the library is ticked.
    pub fn tick(&self) -> Duration {
        Duration(self.kit.election_min.0 / self.settings.election_ticks)
    }

    /// Starts the library, if this server is one of `members`.
    pub(super) fn instance(&self, members: &ClusterConfig, log: Log) -> Option<Paxos> {
        let build = || members.clone().build_for_server(self.paxos.clone(), log);
        let is_member = members.nodes.contains(&self.paxos.pid);
        is_member.then(|| kit::require(build(), "the library refuses its settings"))
    }
}
