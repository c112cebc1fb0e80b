//! Reconfiguration. A decided stop sign ends an instance of the library; the rest is left to its user, who "must notify
//! and start these new nodes" and give them "the application state or log up to the stopsign".
//!
//! Each message names its sender's configuration. A server that hears from an older one replies with the checkpoint at
//! which its own began. Servers outside their configuration keep greeting its members, so the news spreads even if no
//! old member is a new one.

use super::disk::{Change, Checkpoint, Log};
use super::message::Body;
use super::node::Server;
use super::settings::Mutant;
use omnipaxos::ClusterConfig;
use omnipaxos::util::{FlexibleQuorum, NodeId as Pid};
use squall::kit::{self, Request};
use squall::prelude::*;
use std::collections::BTreeSet;

/// The library counts servers from 1.
pub(crate) fn pid_of(node: NodeId) -> Pid {
    Pid::from(node.0) + 1
}

pub(crate) fn node_of(pid: Pid) -> NodeId {
    NodeId(pid as u16 - 1)
}

/// Returns a configuration with the nearest write quorum that the library allows; 0 means majorities.
pub(crate) fn configuration(id: u32, nodes: impl IntoIterator<Item = u16>, write_quorum: u64) -> ClusterConfig {
    let nodes: Vec<Pid> = nodes.into_iter().map(NodeId).map(pid_of).collect();
    let flexible_quorum = (write_quorum > 0 && nodes.len() > 2).then(|| {
        let write_quorum_size = (write_quorum as usize).clamp(2, nodes.len().div_ceil(2));
        FlexibleQuorum {
            read_quorum_size: nodes.len() - write_quorum_size + 1,
            write_quorum_size,
        }
    });
    ClusterConfig {
        configuration_id: id,
        nodes,
        flexible_quorum,
    }
}

impl Server {
    /// Iterates over the members of the latest configuration that this server knows.
    pub fn members(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.start.members.nodes.iter().copied().map(node_of)
    }

    /// Returns the number of that configuration.
    pub fn configuration(&self) -> u32 {
        self.start.members.configuration_id
    }

    pub(super) fn write_quorum(&self) -> usize {
        let members = &self.start.members;
        members
            .flexible_quorum
            .map_or(members.nodes.len() / 2 + 1, |quorum| quorum.write_quorum_size)
    }

    /// Proposes the voters that an operator asks for; the library has no learners. Returns whether it accepted.
    pub(super) fn reconfigure(&mut self, request: &Request) -> bool {
        let now: Vec<u16> = self.members().map(|node| node.0).collect();
        let (voters, _) = request.operation.members_after(&now, &[]).expect("it changes members");
        let next = configuration(self.configuration() + 1, voters, self.config.settings.write_quorum);
        let by = kit::encode(&(request.session, request.sequence));
        self.paxos
            .as_mut()
            .is_some_and(|paxos| paxos.reconfigure(next, Some(by)).is_ok())
    }

    /// Enters the configuration that begins at `start`, with an empty log.
    pub(super) fn begin(&mut self, mut start: Checkpoint) {
        if self.has(Mutant::StartWithoutSessions) {
            start.store.forget_sessions();
        }
        self.changes.borrow_mut().push(Change::Begin(start.clone()));
        self.paxos = self.config.instance(&start.members, Log::new(&self.changes));
        self.restore(start.clone());
        self.peers_decided.clear();
        self.start = start;
    }

    /// Handles a message from a server in another configuration.
    pub(super) fn reconcile(&mut self, from: NodeId, configuration: u32, body: Body) {
        match body {
            _ if configuration < self.configuration() => self.queue(from, Body::Start(self.start.clone())),
            Body::Start(start) => self.begin(start),
            _ => self.queue(from, Body::Hello),
        }
    }

    pub(super) fn greet_members(&mut self) {
        for member in self.members().collect::<Vec<_>>() {
            self.queue(member, Body::Hello);
        }
    }
}

/// Returns whether every voter set that a server holds or an operator has `asked` for keeps a quorum without `lost`.
pub(crate) fn survive(lost: &BTreeSet<NodeId>, all: &Survivors<'_, Server>, asked: &BTreeSet<Vec<u16>>) -> bool {
    all.up().all(|(_, server)| {
        let asked = asked
            .iter()
            .map(|voters| configuration(0, voters.clone(), server.config.settings.write_quorum));
        asked.chain([server.start.members.clone()]).all(|members| {
            let left = members
                .nodes
                .iter()
                .filter(|pid| !lost.contains(&node_of(**pid)))
                .count();
            left >= members
                .flexible_quorum
                .map_or(members.nodes.len() / 2 + 1, |quorum| quorum.read_quorum_size)
        })
    })
}
