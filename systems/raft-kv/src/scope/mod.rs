//! The core alone, with all that may happen to it: what `exhaust` searches. Owns what the bounds are and who judges; a
//! node is in `node`, and what happened to it in `words`.
//!
//! Nothing is modelled here. The nodes run `raft-core`, what they let be seen is told by the observer of the service,
//! and the properties are those of every run. Time is only who may act next: the clock of a node stands still until its
//! timer ends.

mod node;
mod words;

pub use node::{Act, Node, Notes};
pub use words::sentence;

use super::bugs::{self, Mutation};
use super::mutant::restore_core;
use checker::properties::{PROPERTIES, Properties, Timing, Violation};
use exhaust::{QUOTAS, Quota, Step, System};
use raft_core::{Config, DurableState, Message, NodeId, Raft, Time};
use squall::system::PlantedBug;

/// How small a cluster is, and how little may happen to it in one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Scope {
    /// Nodes; all of them vote.
    pub nodes: usize,
    /// The highest term that a node enters.
    pub terms: u64,
    /// How many entries clients propose.
    pub entries: u8,
    /// How often a leader's heartbeat timer ends. It sends heartbeats without that when it is elected.
    pub heartbeats: u8,
    /// How many nodes crash, and start again from their disks.
    pub crashes: u8,
    /// How many writes a node has under way; before there are more, its disk must have done some.
    pub writes: usize,
    /// How many reads clients ask leaders for.
    pub reads: u8,
    /// How often an operator orders a leader to hand over.
    pub transfers: u8,
    /// Whether nodes ask for pre-votes.
    pub pre_vote: bool,
    /// Whether leaders without a quorum quit, and voters with a leader ignore candidates.
    pub check_quorum: bool,
    /// After how many applied entries a node takes a snapshot and compacts its log.
    pub snapshots: Option<u64>,
    /// The planted bug of the core, if there is one.
    pub bug: Option<&'static PlantedBug>,
}

impl Default for Scope {
    fn default() -> Self {
        Self {
            nodes: 2,
            terms: 2,
            entries: 1,
            heartbeats: 0,
            crashes: 1,
            writes: 2,
            reads: 0,
            transfers: 0,
            pre_vote: false,
            check_quorum: false,
            snapshots: None,
            bug: None,
        }
    }
}

const ENTRIES: Quota = 0;
const HEARTBEATS: Quota = 1;
const CRASHES: Quota = 2;
const READS: Quota = 3;
const TRANSFERS: Quota = 4;

/// What counts against each of the quotas of [`Scope::quotas`].
pub const QUOTA_NAMES: [&str; 5] = ["entries", "heartbeats", "crashes", "reads", "transfers"];

/// These ask how long something took, and here nothing takes any time. The last one counts refusals, and would make
/// three states of each.
const NOT_HELD: [&str; 5] = [
    "no-disruption",
    "heartbeat-pause",
    "check-quorum",
    "lease-disjointness",
    "bounded-catch-up",
];

/// Leaders speak so often, in nanoseconds of a clock that nobody looks at.
const HEARTBEAT: u64 = 100;

impl Scope {
    /// What each run may spend.
    pub fn quotas(&self) -> [u8; QUOTAS - 1] {
        let mut quotas = [0; QUOTAS - 1];
        quotas[ENTRIES] = self.entries;
        quotas[HEARTBEATS] = self.heartbeats;
        quotas[CRASHES] = self.crashes;
        quotas[READS] = self.reads;
        quotas[TRANSFERS] = self.transfers;
        quotas
    }

    /// The names of the properties that are held.
    pub fn properties() -> Vec<&'static str> {
        let names = PROPERTIES.iter().map(|property| property.name);
        names.filter(|name| !NOT_HELD.contains(name)).collect()
    }

    /// Whether a planted bug is in the core, and not in the service around it.
    pub fn has(bug: &PlantedBug) -> bool {
        Self::mutation(bug).is_some()
    }

    #[cfg(feature = "bugs")]
    fn mutation(bug: &PlantedBug) -> Option<Mutation> {
        Some(bugs::mutation(bug)).filter(|mutation| matches!(mutation, Mutation::Core(_)))
    }

    #[cfg(not(feature = "bugs"))]
    fn mutation(bug: &PlantedBug) -> Option<Mutation> {
        let _ = bugs::mutation(bug);
        None
    }

    /// Starts the core of a node from what its disk has.
    fn start(&self, node: usize, state: DurableState, now: Time) -> Raft {
        let voters = (0..self.nodes as u64).map(NodeId).collect();
        let mut config = Config::new(NodeId(node as u64), voters, node as u64);
        config.heartbeat_interval = HEARTBEAT;
        // No more than that, or heartbeats to a silent follower would become rarer.
        config.election_timeout_min = 2 * HEARTBEAT;
        config.election_timeout_max = 1_000_000 * HEARTBEAT;
        config.pre_vote = self.pre_vote;
        config.check_quorum = self.check_quorum;
        config.snapshot_threshold = self.snapshots;
        config.snapshot_tail = 0;
        let bug = self.bug.and_then(Self::mutation);
        restore_core(config, state, now, bug).expect("the settings above are valid")
    }
}

impl System for Scope {
    type Node = Node;
    type Message = Message;
    type Act = Act;
    type Notes = Notes;
    type Judge = Properties;
    type Violation = Box<Violation>;

    fn nodes(&self) -> usize {
        self.nodes
    }

    fn boot(&self, node: usize) -> Step<Self> {
        Node::boot(self, node)
    }

    fn acts(&self, node: &Node) -> Vec<(Act, Option<Quota>)> {
        node.acts(self)
    }

    fn act(&self, node: &Node, act: Act) -> Step<Self> {
        node.act(self, act)
    }

    fn deliver(&self, node: &Node, message: &Message) -> Step<Self> {
        node.deliver(message)
    }

    fn is_beyond(&self, node: &Node) -> bool {
        node.raft().term() > self.terms || node.writes().len() > self.writes
    }

    fn judge(&self) -> Properties {
        let timing = Timing {
            election_timeout_min: 2 * HEARTBEAT,
            election_timeout_max: 1_000_000 * HEARTBEAT,
            heartbeat_interval: HEARTBEAT,
            check_quorum: self.check_quorum,
        };
        let voters = u32::try_from(self.nodes).expect("a few nodes");
        let properties = Properties::new(voters).pre_vote(self.pre_vote).timing(timing);
        properties.only(&Self::properties()).expect("names of properties")
    }

    fn hear(&self, judge: &mut Properties, event: u64, node: usize, notes: &Notes) -> Result<(), Box<Violation>> {
        notes.tell(judge, event, node)
    }

    fn is_symmetric(&self) -> bool {
        true
    }
}
