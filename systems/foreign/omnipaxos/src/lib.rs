//! omnipaxos 0.2 under Squall: a key-value service with sessions on a third-party replicated log that is not Raft.
//! `node` drives the library, `disk` is its storage, and this file is the adapter to Squall.

mod apply;
mod disk;
mod durable;
mod held;
mod info;
mod members;
mod message;
mod mutants;
mod node;
mod unicache;
mod workarounds;

pub use disk::Snapshot;
pub use info::info;
pub use message::{PaxosMessage, Request, Response};
pub use mutants::Mutant;
pub use node::{Server, ServerConfig};
pub use unicache::Entry;

use durable::{DecidedDurable, PromiseKept};
use held::DecidedHeld;
use squall::decided::DecidedAgrees;
use squall::prelude::*;
use std::collections::BTreeSet;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct OmniPaxosKv;

impl System for OmniPaxosKv {
    type Process = Server;

    fn name(&self) -> &'static str {
        "omnipaxos"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on omnipaxos 0.2"
    }

    fn models(&self) -> &'static [Model] {
        Model::EVERY
    }

    /// Returns the generic scenarios, adjusted because this library needs at least two nodes, and its own.
    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        let with_two = |text: &str| text.replace("nodes = [1, 2, 3, 4, 5]", "nodes = [2, 3, 4, 5]");
        let all = squall::scenario::FOR_ANY_SYSTEM.iter();
        let own = [
            ("compaction", include_str!("../scenarios/compaction.toml")),
            ("members", include_str!("../scenarios/members.toml")),
        ];
        all.map(|(name, text)| (*name, &*with_two(text).leak()))
            .chain(own)
            .collect()
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> ServerConfig {
        let (ticks, write_quorum) = (
            cluster.number("election_ticks"),
            cluster.number("write_quorum") as usize,
        );
        ServerConfig {
            paxos: omnipaxos::ServerConfig {
                pid: members::pid_of(node),
                election_tick_timeout: ticks,
                resend_message_tick_timeout: ticks,
                flush_batch_tick_timeout: 1,
                batch_size: cluster.number("batch_size") as usize,
                buffer_size: 8,
                ..omnipaxos::ServerConfig::default()
            },
            founders: members::configuration(1, 0..cluster.founders(), write_quorum),
            write_quorum,
            tick: Duration(cluster.scenario.cluster.election.min_ns / ticks),
            snapshot_every: cluster.number("snapshot_every") as usize,
            sends_snapshots: cluster.flag("sends_snapshots"),
            whole_snapshots: cluster.flag("whole_snapshots"),
            trims_decided: cluster.flag("trims_decided"),
            stop_sign_once: cluster.flag("stop_sign_once"),
            answers_stop_sign: cluster.flag("answers_stop_sign"),
            keeps_promises: cluster.flag("keeps_promises"),
            unicache: cluster.number("unicache") as usize,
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
        survivors.member_behind((leader, leads.progress().decided), leads.members(), |server| {
            server.decided.len()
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

    fn bugs(&self) -> &'static [PlantedBug] {
        Mutant::PLANTED
    }
}

const SETTINGS: [Setting; 11] = [
    Setting::count(
        "snapshot_every",
        50,
        (0, 1_000_000),
        "entries between snapshots, or between trims without `sends_snapshots`; 0: never",
    )
    .drawn(&[
        SettingValue::Number(0),
        SettingValue::Number(5),
        SettingValue::Number(50),
    ]),
    Setting::flag(
        "sends_snapshots",
        false,
        "`Snapshot::use_snapshots`: followers that are behind get snapshots and not entries",
    )
    .drawn(&[SettingValue::Flag(false), SettingValue::Flag(true)]),
    Setting::flag(
        "whole_snapshots",
        true,
        "whether the driver sends complete snapshots; with the library's deltas, entries are lost",
    ),
    Setting::flag(
        "trims_decided",
        true,
        "whether only entries that all members know to be decided are trimmed; `trim(None)` loses entries",
    ),
    Setting::flag(
        "stop_sign_once",
        true,
        "whether the driver keeps a follower that is synchronized again from counting a stop sign twice",
    ),
    Setting::flag(
        "answers_stop_sign",
        true,
        "whether a follower that is sent its stop sign again asks to be synchronized; the library stays silent",
    ),
    Setting::flag(
        "keeps_promises",
        true,
        "whether a leader that may adopt a snapshot ignores `PrepareReq` until it has a quorum; otherwise logs diverge",
    ),
    Setting::count(
        "unicache",
        0,
        (0, 255),
        "sessions in the LRU UniCache; 0: none. With batches, the library garbles entries",
    ),
    Setting::count(
        "election_ticks",
        10,
        (1, 1_000),
        "`ServerConfig::election_tick_timeout`: ticks of one election timeout",
    ),
    Setting::count(
        "batch_size",
        1,
        (1, 1_000),
        "`ServerConfig::batch_size`: entries that are written and sent together",
    )
    .drawn(&[SettingValue::Number(1), SettingValue::Number(5)]),
    Setting::count(
        "write_quorum",
        0,
        (0, 10),
        "`FlexibleQuorum::write_quorum_size`, kept between 2 and the read quorum; 0: majorities",
    )
    .drawn(&[SettingValue::Number(0), SettingValue::Number(2)]),
];
