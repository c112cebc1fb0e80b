//! The key-value server and its client as a system under Squall. Neither knows that it is simulated.

mod bugs;
mod client;
mod operator;
mod versions;
mod words;

pub use client::Client;

use bugs::Bug;
use operator::{DAMAGES_LOG, OMITS_FOUNDERS, OMITS_VOLUMES, UPGRADES};
use raft_core::{NodeId as RaftId, Role, Status};
use raft_server::{Addresses, MachineClient, Options};
use squall::prelude::*;
use squall::scenario::log::{SNAPSHOT_CHUNK, SNAPSHOT_TAIL, SNAPSHOT_THRESHOLD};
use squall_tokio::sim::{Description, Error, Host, Node, Service};

/// Capsules of earlier servers name this.
const EDITION: Setting = Setting::edition(
    "server_edition",
    3,
    "1 runs the server without the options of raft-core, as release 4 (ea309e0) did, whose capsules imply it",
);

/// The adapter.
#[derive(Clone, Copy, Debug)]
pub struct KvServer;

fn list_addresses(host: &Host) -> Addresses {
    (0..).map(RaftId).zip(host.addresses(7000)).collect()
}

impl Service for KvServer {
    type Client = Client;

    fn name(&self) -> &'static str {
        "kv-server"
    }

    fn about(&self) -> &'static str {
        "the key-value server on raft-core and Tokio, with its own client"
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Kv, Model::Register]
    }

    async fn serve(&self, host: Host) -> Result<(), Error> {
        let cluster = host.cluster();
        let founders = (0..cluster.founders().into()).map(RaftId).collect();
        let mut options = Options::new(RaftId(host.id().into()), founders, list_addresses(&host), "data".into());
        let (raft, timers) = (&mut options.raft, &cluster.scenario.cluster);
        (raft.election_timeout_min, raft.election_timeout_max) = (timers.election.min_ns, timers.election.max_ns);
        raft.heartbeat_interval = timers.heartbeat_ns;
        // So that a run of seconds compacts its log, whatever the scenario says.
        raft.snapshot_threshold = Some(cluster.number(SNAPSHOT_THRESHOLD.name))
            .filter(|it| *it > 0)
            .or(Some(100));
        raft.snapshot_tail = cluster.number(SNAPSHOT_TAIL.name);
        raft.snapshot_chunk_bytes = cluster.number(SNAPSHOT_CHUNK.name) as usize;
        if cluster.number(EDITION.name) == 1 {
            options.core = raft_core::Options::none();
        }
        options.mistake = Bug::of(&cluster).and_then(Bug::to_mistake);
        Ok(operator::run_node(&host, options, |status| report(&host, status)).await?)
    }

    async fn connect(&self, host: Host, node: NodeId) -> Result<Client, Error> {
        let (addresses, node) = (list_addresses(&host), RaftId(node.0.into()));
        if host.cluster().flag(UPGRADES.name) {
            return Ok(Client::of_versions(MachineClient::new(addresses, node)));
        }
        let mut client = raft_server::client::Client::new(addresses, node);
        client.mistake = Bug::of(&host.cluster()).and_then(Bug::to_mistake);
        Ok(Client::of_kv(client))
    }

    async fn call(&self, client: &mut Client, operation: Operation, _: Attempt) -> Result<Reply, Error> {
        Ok(client.call(operation).await?)
    }

    fn survives_minority(&self) -> bool {
        true
    }

    /// The client claims to be safe to cancel.
    fn keeps_clients(&self) -> bool {
        true
    }

    /// The client retries by itself.
    fn is_idempotent(&self, _: &Operation) -> bool {
        false
    }

    fn takes_command(&self, command: &Operation) -> bool {
        matches!(command, Operation::Change { .. })
    }

    fn describe(bytes: &[u8]) -> Option<Description> {
        words::describe(bytes)
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        vec![
            ("changing-members", include_str!("../scenarios/changing-members.toml")),
            ("omitted-founders", include_str!("../scenarios/omitted-founders.toml")),
            ("omitted-volumes", include_str!("../scenarios/omitted-volumes.toml")),
            ("damaged-log", include_str!("../scenarios/damaged-log.toml")),
            ("two-versions", include_str!("../scenarios/two-versions.toml")),
        ]
    }

    fn sometimes(&self) -> &'static [Sometimes] {
        &operator::SITUATIONS
    }

    fn settings(&self) -> &'static [Setting] {
        &[
            SNAPSHOT_THRESHOLD,
            SNAPSHOT_TAIL,
            SNAPSHOT_CHUNK,
            EDITION,
            OMITS_FOUNDERS,
            OMITS_VOLUMES,
            DAMAGES_LOG,
            UPGRADES,
        ]
    }

    /// A node waits half a second for a connection, and a client a third of one at each node that is silent. An old
    /// version may not be able to catch up until it is upgraded, nor a node without its volume until it has that.
    fn catch_up(&self, cluster: &Cluster<'_>) -> Duration {
        let upgrade = u64::from(cluster.flag(UPGRADES.name)) * operator::OLD_VERSION_MAX;
        let unmounted = u64::from(cluster.flag(OMITS_VOLUMES.name)) * operator::UNMOUNTED_MAX;
        Duration::from_millis(upgrade + unmounted + 500 + 300 * u64::from(cluster.nodes()))
    }

    fn properties(&self) -> Vec<OwnProperty<Node>> {
        vec![OwnProperty::new::<words::OneLeader>(
            "one-leader",
            "no term has two leaders",
        )]
    }

    fn bugs(&self) -> &'static [PlantedBug] {
        Bug::PLANTED
    }
}

fn report(host: &Host, status: &Status) {
    if status.fenced {
        host.sometimes("fenced");
    }
    host.set_status(NodeStatus {
        word: match status.role {
            Role::Follower => "follower",
            Role::PreCandidate => "pre-candidate",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        },
        epoch: status.term,
        is_primary: Some(status.role == Role::Leader),
    });
    host.set_progress(NodeProgress {
        has: status.last_index,
        applied: status.applied,
        decided: status.commit,
        ..NodeProgress::default()
    });
    host.set_state(words::State::from(status));
}
