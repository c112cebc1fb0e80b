//! The bare core as a system for `exhaust` to search. This module defines the bounds and the judge; `act` lists what
//! can happen to a node, `node` implements one, and `phrases` describes its steps.
//!
//! Nothing is modelled here. The nodes run `raft-core`, the service's observer reports on them, and the properties are
//! the same as in any run. Time is reduced to which node may act next: a node's clock stands still until its timer
//! fires.

mod act;
mod node;
mod phrases;

pub use act::Act;
pub use node::{Node, Notes};
pub use phrases::sentences;

use super::bugs::{self, Mutation};
use super::mutant::restore_core;
use checker::properties::{PROPERTIES, Properties, Timing, Violation};
use exhaust::{QUOTAS, Quota, Step, System};
use raft_core::{Config, DurableState, Message, NodeId, Options, Raft, Time};
use squall_run::system::PlantedBug;

/// The bounds on the size of a cluster and on the events in one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Scope {
    /// The number of nodes, all of which are voters at first.
    pub nodes: usize,
    /// The highest term that a node enters.
    pub terms: u64,
    /// How many entries clients propose.
    pub entries: u8,
    /// How many times a leader's heartbeat timer fires. Heartbeats sent on election do not count.
    pub heartbeats: u8,
    /// How many times a node crashes and restarts from its disk.
    pub crashes: u8,
    /// The maximum number of in-flight writes per node.
    pub writes: usize,
    /// How many reads clients send to leaders.
    pub reads: u8,
    /// How many leadership transfers an operator requests.
    pub transfers: u8,
    /// How many membership changes an operator requests. Each makes any nodes voters, learners or strangers.
    pub changes: u8,
    /// How many times a write fails. It stays in flight, as if the driver retried it.
    pub write_errors: u8,
    /// The most entries in one message, or `None` for the core's default.
    pub batch: Option<usize>,
    /// Whether nodes ask for pre-votes.
    pub pre_vote: bool,
    /// Whether leaders without a quorum step down, and voters with a leader ignore candidates.
    pub check_quorum: bool,
    /// The number of applied entries after which a node takes a snapshot and compacts its log.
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
            changes: 0,
            write_errors: 0,
            batch: None,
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
const CHANGES: Quota = 5;
const WRITE_ERRORS: Quota = 6;

/// The names of the quotas in [`Scope::quotas`].
pub const QUOTA_NAMES: [&str; 7] = [
    "entries",
    "heartbeats",
    "crashes",
    "reads",
    "transfers",
    "changes",
    "write errors",
];

/// Properties that are not checked. They measure durations, and nothing takes time here. `bounded-catch-up` counts
/// rejections, which would triple the number of states. Those after it need facts, which are not reported here.
const UNCHECKED: [&str; 10] = [
    "no-disruption",
    "heartbeat-pause",
    "check-quorum",
    "lease-disjointness",
    "bounded-catch-up",
    "acknowledged-durable",
    "committed-acknowledged",
    "proposal-outcome",
    "lease-promise",
    "fit-after-loss",
];

/// The heartbeat interval, in nanoseconds. The value is arbitrary.
const HEARTBEAT: u64 = 100;

impl Scope {
    /// Returns the quotas for each run.
    pub fn quotas(&self) -> [u8; QUOTAS - 1] {
        let mut quotas = [0; QUOTAS - 1];
        quotas[ENTRIES] = self.entries;
        quotas[HEARTBEATS] = self.heartbeats;
        quotas[CRASHES] = self.crashes;
        quotas[READS] = self.reads;
        quotas[TRANSFERS] = self.transfers;
        quotas[CHANGES] = self.changes;
        quotas[WRITE_ERRORS] = self.write_errors;
        quotas
    }

    /// Returns the names of the properties that are checked.
    pub fn properties() -> Vec<&'static str> {
        let names = PROPERTIES.iter().map(|property| property.name);
        names.filter(|name| !UNCHECKED.contains(name)).collect()
    }

    /// Whether a planted bug is in the core, and not in the service around it.
    pub fn has(bug: &PlantedBug) -> bool {
        !bug.is_gated() && Self::mutation(bug).is_some()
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

    /// Starts a node's core from its durable state.
    fn start(&self, node: usize, state: DurableState, now: Time) -> Raft {
        let voters = (0..self.nodes as u64).map(NodeId).collect();
        let mut config = Config::new(NodeId(node as u64), voters, node as u64);
        config.heartbeat_interval = HEARTBEAT;
        // With a longer timeout, heartbeats to a silent follower would back off.
        config.election_timeout_min = 2 * HEARTBEAT;
        config.election_timeout_max = 1_000_000 * HEARTBEAT;
        config.pre_vote = self.pre_vote;
        config.check_quorum = self.check_quorum;
        config.max_entries_per_append = self.batch.unwrap_or(config.max_entries_per_append);
        config.snapshot_threshold = self.snapshots;
        config.snapshot_tail = 0;
        let bug = self.bug.and_then(Self::mutation);
        let raft = restore_core(config, state, now, bug).expect("the settings above are valid");
        // The search compares states regardless of time, so no message may depend on the clock. Pacing does, and
        // the other options would only add states.
        raft.with_fresh_seed().with_options(Options::none())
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

    fn observe(&self, judge: &mut Properties, event: u64, node: usize, notes: &Notes) -> Result<(), Box<Violation>> {
        notes.tell(judge, event, node)
    }

    fn is_symmetric(&self) -> bool {
        true
    }
}
