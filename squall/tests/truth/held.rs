//! The ground truth: the world as a probe observed it after each step.

use raft_core::{Raft, Role};
use raft_kv::RaftKv;
use raft_kv::internal::KvNode;
use simulator::{Endpoint, NodeId, Step, StepKind};
use squall::run::{RunOptions, RunReport};
use squall::scenario::Scenario;
use squall::system::PlantedBug;
use squall_run::run::{Probe, RunRequest};
use squall_run::system::StateMachine;
use squall_run::workloads::WorldOf;
use std::collections::BTreeSet;

/// A node's state after one of its steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedNode {
    pub up: bool,
    pub paused: bool,
    /// The core's state, if the process is running.
    pub core: Option<Core>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Core {
    pub role: &'static str,
    pub term: u64,
    pub vote: Option<u64>,
    pub commit: u64,
    pub applied: u64,
    pub snapshot: u64,
    /// Index of the entry that holds the configuration, voters, outgoing voters, all members.
    pub members: (u64, BTreeSet<u64>, BTreeSet<u64>, BTreeSet<u64>),
    /// The entry just before the first.
    pub start: (u64, u64),
    /// The entries after `start`: each run of one term, as that term and its last index.
    pub spans: Vec<(u64, u64)>,
}

impl Core {
    pub fn last(&self) -> u64 {
        self.spans.last().map_or(self.start.0, |(_, last)| *last)
    }

    pub fn term_at(&self, index: u64) -> Option<u64> {
        if index == self.start.0 && index > 0 {
            return Some(self.start.1);
        }
        let span = self.spans.get(self.spans.partition_point(|(_, last)| *last < index))?;
        (index > self.start.0).then_some(span.0)
    }

    fn of(node: &KvNode) -> Self {
        let raft: &Raft = node.raft();
        let (index, configuration) = raft.configuration();
        let ids = |list: &[raft_core::NodeId]| list.iter().map(|id| id.0).collect();
        let start = raft.log().start();
        let mut spans: Vec<(u64, u64)> = Vec::new();
        let mut last = start.index;
        for entry in raft.log().from(start.index + 1) {
            last += 1;
            match spans.last_mut() {
                Some(span) if span.0 == entry.term => span.1 = last,
                _ => spans.push((entry.term, last)),
            }
        }
        Self {
            role: match raft.role() {
                Role::Follower => "follower",
                Role::PreCandidate => "pre-candidate",
                Role::Candidate => "candidate",
                Role::Leader => "leader",
            },
            term: raft.term(),
            vote: raft.hard_state().voted_for.map(|id| id.0),
            commit: raft.commit_index(),
            applied: node.applied(),
            snapshot: raft.snapshot().map_or(0, |snapshot| snapshot.last.index),
            members: (
                index,
                ids(&configuration.voters),
                ids(&configuration.outgoing),
                configuration.members().map(|id| id.0).collect(),
            ),
            start: (start.index, start.term),
            spans,
        }
    }
}

/// The probe's observation after a step.
#[derive(Clone, Debug)]
pub struct Observation {
    /// The sequence number of the step's event. `until` is that of the last event recorded by then.
    pub seq: u64,
    pub until: u64,
    pub time: u64,
    /// The step's node and its state. The state is `None` if no compared field changed since the last observation.
    pub node: Option<(usize, Option<ObservedNode>)>,
    /// Whether power failed during the step, which voids the process's actions.
    pub crashed: bool,
    /// The active faults, if they were sampled.
    pub faults: Option<Faults>,
}

/// The active faults.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    pub down: BTreeSet<usize>,
    pub paused: BTreeSet<usize>,
    /// The cut links between nodes, one entry per direction.
    pub cut: BTreeSet<(usize, usize)>,
    /// Whether the network settings differ from the initial ones.
    pub network: bool,
}

/// All observations of a run.
#[derive(Clone, Debug, Default)]
pub struct GroundTruth {
    pub looks: Vec<Observation>,
}

/// The number of steps between full observations.
const EVERYTHING: usize = 64;

/// Performs a traced run and returns its report and the probe's observations.
pub fn run_with_probe(scenario: &Scenario, seed: u64, bug: Option<&'static PlantedBug>) -> (RunReport, GroundTruth) {
    let mut seen = GroundTruth::default();
    let mut last: Vec<Option<(Brief, usize)>> = Vec::new();
    let mut network = None;
    let look = |world: &WorldOf<StateMachine<RaftKv>>, step: &Step| {
        let usual = *network.get_or_insert_with(|| *world.network());
        last.resize(world.nodes().count(), None);
        let node = step.node.map(|node| {
            let now = (Brief::of(world, node), seen.looks.len());
            let before = &mut last[node.index()];
            let is_known = before
                .as_ref()
                .is_some_and(|(brief, at)| *brief == now.0 && now.1 - at < EVERYTHING);
            let held = (!is_known).then(|| held(world, node));
            if !is_known {
                *before = Some(now);
            }
            (node.index(), held)
        });
        let crashed = step.kind == StepKind::Crashed;
        if crashed
            && let Some(before) = seen
                .looks
                .iter_mut()
                .rev()
                .find(|look| look.node.as_ref().map(|node| node.0) == node.as_ref().map(|node| node.0))
        {
            // An interrupted step does not count. Only a crash at a disk operation has exactly the time of a step.
            before.crashed |= before.time == step.time.0;
        }
        let is_fault = !matches!(
            step.kind,
            StepKind::Delivered { .. }
                | StepKind::Timer
                | StepKind::Synced { .. }
                | StepKind::Worked
                | StepKind::Request { .. }
                | StepKind::Response { .. }
                | StepKind::ClientTimer { .. }
                | StepKind::Dropped { .. }
        );
        let faults = (is_fault || seen.looks.len() % EVERYTHING == 0)
            .then(|| faults(world, ![usual, usual.healed()].contains(world.network())));
        seen.looks.push(Observation {
            seq: step.seq,
            until: world.last_event(),
            time: step.time.0,
            node,
            crashed: false,
            faults,
        });
    };
    let probe = Probe::new::<RaftKv>(look);
    let options = RunOptions {
        bug,
        trace: true,
        ..RunOptions::default()
    };
    let report = RunRequest::new(scenario, seed, options).with_probe(probe).execute();
    (report, seen)
}

/// A summary of a node's state that is cheap to compare.
#[derive(Clone, PartialEq, Eq)]
struct Brief(Option<[u64; 11]>, bool);

impl Brief {
    fn of(world: &WorldOf<StateMachine<RaftKv>>, node: NodeId) -> Self {
        let of = |node: &KvNode| {
            let raft = node.raft();
            let last = raft.log().last();
            [
                raft.role() as u64,
                raft.term(),
                raft.hard_state().voted_for.map_or(u64::MAX, |id| id.0),
                raft.commit_index(),
                node.applied(),
                raft.snapshot().map_or(0, |snapshot| snapshot.last.index),
                raft.configuration().0,
                raft.log().start().index,
                last.index,
                last.term,
                // Uncommitted entries may be replaced without changing the log's length.
                raft.log()
                    .from(raft.log().start().index.max(raft.commit_index().min(last.index)) + 1)
                    .fold(0, |sum: u64, entry| sum.wrapping_mul(31).wrapping_add(entry.term)),
            ]
        };
        Self(world.process(node).map(of), world.is_paused(node))
    }
}

fn held(world: &WorldOf<StateMachine<RaftKv>>, node: NodeId) -> ObservedNode {
    ObservedNode {
        up: world.is_up(node),
        paused: world.is_paused(node),
        core: world.process(node).map(Core::of),
    }
}

fn faults(world: &WorldOf<StateMachine<RaftKv>>, network: bool) -> Faults {
    let nodes = || world.nodes();
    let those = |which: &dyn Fn(NodeId) -> bool| nodes().filter(|node| which(*node)).map(NodeId::index).collect();
    let pairs = nodes().flat_map(|from| nodes().map(move |to| (from, to)));
    let is_cut = |(from, to): &(NodeId, NodeId)| from != to && world.is_cut(Endpoint::Node(*from), Endpoint::Node(*to));
    Faults {
        down: those(&|node| !world.is_up(node)),
        paused: those(&|node| world.is_paused(node)),
        cut: pairs
            .filter(is_cut)
            .map(|(from, to)| (from.index(), to.index()))
            .collect(),
        network,
    }
}
