//! Nodes in one process that call each other directly. Elections happen when a test asks for them.

use crate::store::Store;
use openraft::alias::{SnapshotOf, VoteOf};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse};
use openraft::{Config, EmptyNode, Raft, RaftNetworkFactory, RaftNetworkV2};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

openraft::declare_raft_types!(pub Types: R = (), Node = EmptyNode);

#[derive(Clone, Default)]
pub struct Cluster(Arc<Mutex<State>>);

#[derive(Default)]
pub struct State {
    nodes: BTreeMap<u64, Raft<Types, Store>>,
    stores: BTreeMap<u64, Store>,
    connected: Vec<u64>,
    pub probes_before_snapshot: bool,
}

pub async fn wait(milliseconds: u64) {
    tokio::time::sleep(std::time::Duration::from_millis(milliseconds)).await;
}

impl Cluster {
    /// Starts a cluster that node 0 leads. Nodes other than the voters are learners.
    pub async fn new(nodes: u64, voters: &[u64]) -> Self {
        let cluster = Self::default();
        for id in 0..nodes {
            cluster.restart(id).await;
            cluster.state().connected.push(id);
        }
        let leader = cluster.node(0);
        leader.initialize(BTreeSet::from_iter(voters.to_vec())).await.unwrap();
        wait(200).await;
        for id in (0..nodes).filter(|id| !voters.contains(id)) {
            leader.add_learner(id, EmptyNode {}, true).await.unwrap();
        }
        cluster
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    pub fn node(&self, id: u64) -> Raft<Types, Store> {
        self.state().nodes[&id].clone()
    }

    pub fn store(&self, id: u64) -> Store {
        self.state().stores.entry(id).or_default().clone()
    }

    /// Lets these nodes reach each other, and isolates all others.
    pub fn connect(&self, nodes: &[u64]) {
        self.state().connected = nodes.to_vec();
    }

    pub async fn elect(&self, id: u64) {
        self.node(id).trigger().elect(false).await.unwrap();
        wait(20).await;
    }

    pub async fn restart(&self, id: u64) {
        let old = self.state().nodes.get(&id).cloned();
        if let Some(old) = old {
            old.shutdown().await.unwrap();
        }
        let config = Config {
            enable_elect: false,
            max_in_snapshot_log_to_keep: 0,
            ..Config::default()
        };
        let link = Link(self.clone(), id, id);
        let node = Raft::new(id, config.into(), link, self.store(id), self.store(id)).await;
        self.state().nodes.insert(id, node.unwrap());
        wait(1).await;
    }
}

/// The way from one node to another.
struct Link(Cluster, u64, u64);

fn lost<E>(_: E) -> Unreachable<Types> {
    Unreachable::new(&std::io::Error::other("no response"))
}

impl Link {
    fn target(&self) -> Result<Raft<Types, Store>, Unreachable<Types>> {
        let is_up = [self.1, self.2].iter().all(|id| self.0.state().connected.contains(id));
        is_up.then(|| self.0.node(self.2)).ok_or_else(|| lost(()))
    }
}

impl RaftNetworkFactory<Types> for Link {
    type Network = Self;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Self {
        Self(self.0.clone(), self.1, target)
    }
}

impl RaftNetworkV2<Types> for Link {
    type SnapshotData = ();

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RPCError<Types>> {
        Ok(self.target()?.append_entries(request).await.map_err(lost)?)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        Ok(self.target()?.vote(request).await.map_err(lost)?)
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, ()>,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let target = self.target()?;
        if self.0.state().probes_before_snapshot {
            let probe = AppendEntriesRequest {
                vote,
                prev_log_id: snapshot.meta.last_log_id,
                entries: Vec::new(),
                leader_commit: None,
            };
            target.append_entries(probe).await.map_err(lost)?;
        }
        Ok(target.install_full_snapshot(vote, snapshot).await.map_err(lost)?)
    }
}
