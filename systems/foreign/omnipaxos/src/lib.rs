//! omnipaxos 0.2 under Squall: a key-value service with sessions on a third-party replicated log that is not Raft.
//! `node` drives the library, `disk` is its storage, and this file is the adapter to Squall.

mod disk;
mod info;
mod mutants;
mod node;

pub use disk::Snapshot;
pub use info::info;
pub use mutants::Mutant;
pub use node::{Entry, PaxosMessage, Response, Server, ServerConfig};

use omnipaxos::{ClusterConfig, OmniPaxosConfig, util::FlexibleQuorum};
use squall::decided::DecidedAgrees;
use squall::prelude::*;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct OmniPaxosKv;

/// Ticks of one election timeout.
const TICKS: u64 = 10;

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

    /// Returns the generic scenarios, adjusted because this library needs at least two nodes.
    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        let with_two = |text: &str| text.replace("nodes = [1, 2, 3, 4, 5]", "nodes = [2, 3, 4, 5]");
        let all = squall::scenario::FOR_ANY_SYSTEM.iter();
        all.map(|(name, text)| (*name, &*with_two(text).leak())).collect()
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> ServerConfig {
        let nodes: Vec<u64> = (1..=u64::from(cluster.founders())).collect();
        let (all, writes) = (nodes.len(), cluster.number("write_quorum") as usize);
        let flexible_quorum = (writes > 0 && all > 2).then(|| {
            let write_quorum_size = writes.min(all / 2 + 1);
            let read_quorum_size = all - write_quorum_size + 1;
            FlexibleQuorum {
                read_quorum_size,
                write_quorum_size,
            }
        });
        ServerConfig {
            paxos: OmniPaxosConfig {
                cluster_config: ClusterConfig {
                    configuration_id: 1,
                    nodes,
                    flexible_quorum,
                },
                server_config: omnipaxos::ServerConfig {
                    pid: u64::from(node.0) + 1,
                    election_tick_timeout: TICKS,
                    resend_message_tick_timeout: TICKS,
                    flush_batch_tick_timeout: 1,
                    batch_size: cluster.number("batch_size") as usize,
                    ..omnipaxos::ServerConfig::default()
                },
            },
            tick: Duration(cluster.scenario.cluster.election.min_ns / TICKS),
            snapshot_every: cluster.number("snapshot_every") as usize,
            sends_snapshots: cluster.flag("sends_snapshots"),
            mutant: Mutant::of(cluster),
        }
    }

    fn request(&self, operation: Operation, Attempt { session, sequence }: Attempt) -> Option<Command> {
        Command::new(session, sequence, operation)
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
        &node::KINDS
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
        vec![OwnProperty::new::<DecidedAgrees>(
            DecidedAgrees::NAME,
            DecidedAgrees::ABOUT,
        )]
    }

    fn progress(&self, server: &Server) -> NodeProgress {
        let (accepted, decided, applied) = server.progress();
        NodeProgress {
            has: accepted as u64,
            applied: applied as u64,
            decided: decided as u64,
            receiving: (0, 0),
        }
    }

    fn bugs(&self) -> &'static [PlantedBug] {
        Mutant::PLANTED
    }
}

const SETTINGS: [Setting; 4] = [
    Setting::count(
        "snapshot_every",
        50,
        (0, 1_000_000),
        "with `sends_snapshots`: entries between snapshots; 0: never",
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
        "`FlexibleQuorum::write_quorum_size`, at most a majority; 0: majorities",
    )
    .drawn(&[SettingValue::Number(0), SettingValue::Number(2)]),
];
