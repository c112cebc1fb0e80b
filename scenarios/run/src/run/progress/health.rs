//! Since when each node and each link has worked without a break.
//!
//! The world says what state they are in, and this module decides what is good enough. Whatever makes a state worse is
//! a step, after which the run looks again. Backlogs, and faults that end by themselves, are seen at the next regular
//! look.
//!
//! - A node is healthy if it runs, its disk has no fault and has never lost data, its clock is neither frozen nor set
//!   back, and it is not catching up.
//! - A link is healthy if it is open in both directions, no `impair` limits its bandwidth, and it loses, damages or
//!   reorders at most 5 % of the messages. It adds at most an eighth of the shortest election timeout to the latency,
//!   and queues for at most half of it.
//! - A majority is healthy if its members are healthy voters with healthy links to each other, and the system claims to
//!   work without the other nodes.

use super::majority::list_nodes;
use crate::situations::{MemberMasks, NodeMask, bit};
use crate::system::NodeProgress;
use simulator::internal::condition::{LinkCondition, NodeCondition};
use simulator::{ClientId, Duration, Endpoint, NodeId, Time};
use squall_scenario::scenario::WORKING_LOSS_MAX_PPM;

/// A moment, by three clocks that never run backwards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Stamp {
    pub time: Time,
    /// How long clients had tried to write by then.
    pub tried: Duration,
    /// How long writes had had to wait for an operator's change of leader.
    pub excused: Duration,
}

/// Since when something has held, or `None` if it does not hold now.
pub(super) type Since = Option<Stamp>;

fn update(since: &mut Since, holds: bool, now: Stamp) {
    *since = holds.then(|| since.unwrap_or(now));
}

/// What a run sees of one node.
#[derive(Clone, Copy, Debug)]
pub(super) struct NodeSight {
    pub condition: NodeCondition,
    /// Whether it leads or, in a system that does not say, might.
    pub may_lead: bool,
    pub members: MemberMasks,
    pub progress: NodeProgress,
}

/// What a run sees of the world at one moment.
pub(super) struct Sight<'a> {
    pub nodes: &'a [NodeSight],
    pub link: &'a dyn Fn(Endpoint, Endpoint) -> LinkCondition,
    /// The configuration of the latest leader.
    pub members: MemberMasks,
}

/// How much a working link or disk may fall behind its usual pace.
#[derive(Clone, Copy, Debug)]
pub(in crate::run) struct Tolerance {
    /// For each message. An election takes four in a row, and must still fit well into its timeout.
    latency: Duration,
    /// For a queue, which passes. No follower times out because of it.
    backlog: Duration,
    sync_backlog: Duration,
}

impl Tolerance {
    pub(in crate::run) fn new(shortest_election: Duration, longest_sync: Duration) -> Self {
        let backlog = Duration(shortest_election.0 / 2);
        Self {
            latency: Duration(shortest_election.0 / 8),
            backlog,
            sync_backlog: backlog + longest_sync,
        }
    }

    fn admits_link(&self, link: LinkCondition) -> bool {
        !link.is_blocked
            && !link.is_restricted
            && link.loss_ppm <= WORKING_LOSS_MAX_PPM
            && link.extra_latency <= self.latency
            && link.backlog <= self.backlog
    }

    pub(in crate::run) fn admits_node(&self, node: NodeCondition) -> bool {
        node.is_running && !node.has_disk_fault && !node.has_clock_fault && node.sync_backlog <= self.sync_backlog
    }
}

#[derive(Clone, Debug)]
pub(super) struct NodeHealth {
    pub healthy: Since,
    /// For each other node, since when their link has worked in both directions.
    pub linked: Vec<Since>,
    pub members: MemberMasks,
}

#[derive(Clone, Debug)]
pub(super) struct ClientHealth {
    /// For each node, since when their link has worked in both directions.
    pub linked: Vec<Since>,
    /// Since when no leader has held office that is out of this client's reach, or has only poor links.
    pub unhindered: Since,
}

/// The history of the nodes and links of one run.
#[derive(Clone, Debug)]
pub(super) struct Health {
    tolerance: Tolerance,
    pub nodes: Vec<NodeHealth>,
    pub clients: Vec<ClientHealth>,
    pub members: MemberMasks,
    /// The nodes that have lost data. They may never vote again, and so never count as healthy.
    pub damaged: NodeMask,
    /// The leaders that get messages to and from a quorum, however badly, and so may rightly stay in office.
    pub leaders: NodeMask,
}

impl Health {
    pub(super) fn new(nodes: usize, clients: usize, tolerance: Tolerance) -> Self {
        let node = NodeHealth {
            healthy: None,
            linked: vec![None; nodes],
            members: MemberMasks::default(),
        };
        let client = ClientHealth {
            linked: vec![None; nodes],
            unhindered: None,
        };
        Self {
            tolerance,
            nodes: vec![node; nodes],
            clients: vec![client; clients],
            members: MemberMasks::default(),
            damaged: 0,
            leaders: 0,
        }
    }

    /// Records a break in the health of all nodes.
    pub(super) fn interrupt_all(&mut self) {
        for node in &mut self.nodes {
            node.healthy = None;
        }
    }

    pub(super) fn look(&mut self, sight: &Sight<'_>, now: Stamp) {
        self.look_at_nodes(sight, now);
        let is_any_leader_limping = self.look_at_links(sight, now);
        for (id, client) in (0..).map(ClientId).zip(&mut self.clients) {
            for (node, linked) in (0..).map(NodeId).zip(&mut client.linked) {
                let ways = [
                    (sight.link)(id.into(), node.into()),
                    (sight.link)(node.into(), id.into()),
                ];
                update(linked, ways.iter().all(|way| self.tolerance.admits_link(*way)), now);
            }
            // Nothing tells a leader that its clients cannot reach it, or that another node would be faster.
            let reaches_leaders = list_nodes(self.leaders).all(|leader| client.linked[leader].is_some());
            update(&mut client.unhindered, reaches_leaders && !is_any_leader_limping, now);
        }
    }

    fn look_at_nodes(&mut self, sight: &Sight<'_>, now: Stamp) {
        self.members = sight.members;
        for (index, (node, seen)) in self.nodes.iter_mut().zip(sight.nodes).enumerate() {
            node.members = seen.members;
            if seen.condition.has_lost_data {
                self.damaged |= bit(index);
            }
            let is_healthy = self.damaged & bit(index) == 0 && self.tolerance.admits_node(seen.condition);
            update(&mut node.healthy, is_healthy, now);
        }
    }

    /// Updates the links between nodes, and `leaders`. Returns whether one of those needs a poor link for its quorum.
    fn look_at_links(&mut self, sight: &Sight<'_>, now: Stamp) -> bool {
        let mut is_any_leader_limping = false;
        self.leaders = 0;
        for (index, node) in self.nodes.iter_mut().enumerate() {
            let mut heard = bit(index);
            let mut heard_well = bit(index);
            for (peer, linked) in node.linked.iter_mut().enumerate().filter(|(peer, _)| *peer != index) {
                let one = Endpoint::Node(NodeId(index as u16));
                let other = Endpoint::Node(NodeId(peer as u16));
                let ways = [(sight.link)(one, other), (sight.link)(other, one)];
                update(linked, ways.iter().all(|way| self.tolerance.admits_link(*way)), now);
                if sight.nodes[peer].condition.is_running && ways.iter().all(|way| !way.is_blocked) {
                    heard |= bit(peer);
                    heard_well |= if linked.is_some() { bit(peer) } else { 0 };
                }
            }
            let seen = &sight.nodes[index];
            if seen.may_lead && seen.condition.is_running && seen.members.is_quorum(heard) {
                self.leaders |= bit(index);
                is_any_leader_limping |= !seen.members.is_quorum(heard_well);
            }
        }
        is_any_leader_limping
    }
}
