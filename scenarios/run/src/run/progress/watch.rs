//! Decides from the history of a run's nodes, links and writes whether the demand for progress is missed.
//!
//! Each transfer or campaign that an operator orders extends the bound by one election timeout, and the count restarts
//! when the voters change. Raft keeps any leader that has a quorum, so time does not count while such a leader is out
//! of the client's reach, depends on an unhealthy link, or is catching up. A run fails only after the leader and each
//! member of the majority have failed to accept a write.

use super::health::{Health, Sight, Since, Stamp, Tolerance};
use super::majority::{find_linked, list_nodes};
use crate::run::outage::TryingClock;
use crate::situations::{NodeMask, bit};
use crate::system::NodeProgress;
use crate::verdict::{Failure, FailureKind};
use crate::workloads::client::Client;
use crate::workloads::client::writes::{WriteCursor, WriteEvent};
use simulator::{ClientId, Duration, NodeId, Step, Time};
use squall_base::names::PROGRESS;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{DurationRange, ProgressTimes, Scenario};

/// How often the run looks at the world within one bound, besides after each fault.
const LOOKS_PER_BOUND: u64 = 64;

/// Tells whether the system claims to work with only these nodes.
pub(super) type IsEnough<'a> = &'a dyn Fn(NodeMask) -> bool;

/// What a node has been asked and has done since the last successful write.
#[derive(Clone, Copy, Debug, Default)]
struct NodeRecord {
    leads: bool,
    /// The arrival of a write that the node may still be working on.
    asked: Option<Stamp>,
    /// The latest known arrival of a write that should have succeeded by now.
    asked_in_vain: Option<Stamp>,
    progress: NodeProgress,
    /// When it last got or applied entries that were decided before the last successful write, or learnt of other
    /// voters.
    caught_up: Stamp,
    /// When it last became one of [`Health::leaders`].
    took_office: Time,
}

/// What is known of a run that must make progress.
#[derive(Clone, Debug)]
pub(in crate::run) struct ProgressWatch {
    bound: Duration,
    write_time: Duration,
    /// Whether clients wait long enough for a write. If not, its failure says nothing.
    are_clients_patient: bool,
    pub(super) health: Health,
    pub(super) next_look: Time,
    clock: TryingClock,
    election: Duration,
    /// The time that operators' commands excuse in all, and when the last part of it ends.
    excused: Duration,
    excused_until: Time,
    cursors: Vec<WriteCursor>,
    records: Vec<NodeRecord>,
    /// When the first write began that came after the last success, or was in flight then.
    stalled: Since,
    /// The highest index that was decided by the last success, and whether there was one since the last look.
    decided: u64,
    has_succeeded: bool,
    /// Whether any node has said that it leads.
    pub(super) are_leaders_known: bool,
    /// Whether the scenario has faults, of which none has begun yet.
    pub(super) awaits_fault: bool,
    /// How many messages full queues had dropped at the last look.
    pub(super) overflows: u64,
    /// Whether a write has succeeded beside a majority that had stood for the whole bound.
    has_passed: bool,
    /// Whether the bound ran out beside a majority, and the clients had not asked all of it.
    has_doubt: bool,
    has_failed: bool,
}

impl ProgressWatch {
    /// Returns the watch of a run whose system has this election timeout, or `None` if nothing is demanded.
    pub(in crate::run) fn new(scenario: &Scenario, draw: &Parameters, election: DurationRange) -> Option<Box<Self>> {
        // A replay knows only the size that was drawn, and must come to the same bound.
        let times = ProgressTimes::new(&draw.to_fixed(scenario), election);
        let nodes = usize::from(draw.all_nodes());
        let tolerance = Tolerance::new(Duration(election.min_ns), Duration(scenario.disk.sync.max_ns));
        Some(Box::new(Self {
            bound: Duration(times.find_bound(scenario.expect.progress)?),
            write_time: Duration(times.write_ns),
            are_clients_patient: scenario.workload.timeout_ns >= times.write_ns,
            health: Health::new(nodes, draw.clients.into(), tolerance),
            next_look: Time::ZERO,
            clock: TryingClock::new(Duration(scenario.workload.timeout_ns)),
            election: Duration(election.max_ns),
            excused: Duration::ZERO,
            excused_until: Time::ZERO,
            cursors: vec![WriteCursor::default(); draw.clients.into()],
            records: vec![NodeRecord::default(); nodes],
            stalled: None,
            decided: 0,
            has_succeeded: false,
            are_leaders_known: false,
            awaits_fault: !scenario.faults.is_empty(),
            overflows: 0,
            has_passed: false,
            has_doubt: false,
            has_failed: false,
        }))
    }

    /// Returns whether the run has put the demand to the test.
    pub(in crate::run) fn was_tested(&self) -> bool {
        self.has_failed || self.has_passed && !self.has_doubt
    }

    fn stamp(&self, time: Time) -> Stamp {
        let still_to_come = self.excused_until.max(time).since(time);
        Stamp {
            time,
            tried: self.clock.read(time),
            excused: Duration(self.excused.0 - still_to_come.0),
        }
    }

    /// Excuses an election timeout, for which writes may have to wait after an operator has asked for another leader.
    pub(super) fn excuse_election(&mut self, time: Time) {
        self.excused = self.stamp(time).excused + self.election;
        self.excused_until = time + self.election;
    }

    pub(super) fn look(&mut self, sight: &Sight<'_>, time: Time) {
        let now = self.stamp(time);
        self.next_look = time + Duration(self.bound.0 / LOOKS_PER_BOUND);
        self.note_catching_up(sight, now);
        let leaders = self.health.leaders;
        self.health.look(sight, now);
        for node in list_nodes(self.health.leaders & !leaders) {
            self.records[node].took_office = time;
        }
        self.expire_requests(time);
        // Clients that keep to followers may leave a good leader unused for its whole term. Once it is gone, nobody
        // can ask it any more, and the cluster must not be blamed for that time.
        if list_nodes(leaders & !self.health.leaders).any(|node| self.was_left_unused(node, time)) {
            self.stalled = self.stalled.map(|_| now);
        }
    }

    fn was_left_unused(&self, leader: usize, time: Time) -> bool {
        let record = &self.records[leader];
        // Leaders that fall before clients can find them are the cluster's fault.
        let has_lasted = record.took_office + self.write_time + self.write_time <= time;
        let is_recent = |asked: Stamp| asked.time + Duration(self.bound.0 / 2) >= time;
        has_lasted && !record.asked_in_vain.is_some_and(is_recent)
    }

    /// Finds the nodes that have come closer to the others since the last look.
    fn note_catching_up(&mut self, sight: &Sight<'_>, now: Stamp) {
        if std::mem::take(&mut self.has_succeeded) {
            let decided = sight.nodes.iter().map(|node| node.progress.decided);
            self.decided = decided.fold(self.decided, u64::max);
        }
        for (node, (record, seen)) in self.records.iter_mut().zip(sight.nodes).enumerate() {
            let before = std::mem::replace(&mut record.progress, seen.progress);
            let is_fetching = before.has < self.decided
                && (seen.progress.has > before.has || seen.progress.receiving > before.receiving);
            let is_applying = before.applied < self.decided && seen.progress.applied > before.applied;
            // A majority of new voters has not been one for longer than they are voters.
            let has_new_voters =
                self.health.members != sight.members || self.health.nodes[node].members != seen.members;
            if is_fetching || is_applying || has_new_voters {
                record.caught_up = now;
            }
        }
    }

    /// Records whether a node leads. Returns whether that has changed.
    pub(super) fn note_role(&mut self, node: NodeId, leads: bool) -> bool {
        let record = &mut self.records[node.index()];
        let has_changed = std::mem::replace(&mut record.leads, leads) != leads;
        if has_changed && leads {
            // It was right to refuse writes until now.
            record.asked = None;
            record.asked_in_vain = None;
            self.are_leaders_known = true;
        }
        has_changed
    }

    /// Records that a request of a client has reached a node.
    pub(super) fn note_request(&mut self, client: ClientId, node: NodeId, time: Time) {
        let can_answer = self.health.clients[client.index()].linked[node.index()].is_some();
        if can_answer && self.cursors[client.index()].is_open() {
            self.expire_requests(time);
            let now = self.stamp(time);
            self.records[node.index()].asked.get_or_insert(now);
        }
    }

    fn expire_requests(&mut self, time: Time) {
        for record in &mut self.records {
            if let Some(asked) = record.asked.take_if(|asked| asked.time + self.write_time <= time) {
                record.asked_in_vain = Some(asked);
            }
        }
    }

    /// Takes in what a client has done in a step. Returns the failure if it has waited for a write beyond the bound.
    pub(super) fn follow(
        &mut self,
        id: ClientId,
        client: &Client,
        step: &Step,
        is_enough: IsEnough<'_>,
    ) -> Option<Failure> {
        // This comes first, since a success after the bound is too late.
        if self.cursors[id.index()].is_open()
            && let Some(failure) = self.judge(id, step, is_enough)
        {
            return Some(failure);
        }
        while let Some((_, event)) = self.cursors[id.index()].advance(client) {
            self.clock.note(step.time, event);
            if event == WriteEvent::Succeeded {
                self.note_success(id, step.time, is_enough);
            }
            if self.stalled.is_none() && self.cursors.iter().any(WriteCursor::is_open) {
                self.stalled = Some(self.stamp(step.time));
            }
        }
        None
    }

    fn note_success(&mut self, client: ClientId, time: Time, is_enough: IsEnough<'_>) {
        self.stalled = None;
        self.has_succeeded = true;
        for record in &mut self.records {
            record.asked = None;
            record.asked_in_vain = None;
        }
        if !self.has_passed && !self.awaits_fault && self.are_clients_patient {
            let now = self.stamp(time);
            let is_old = |since: Since| since.is_some_and(|since| since.time + self.allow(since, now) <= time);
            self.has_passed = self.find_majority(client, NodeMask::MAX, &is_old, is_enough).is_some();
        }
    }

    /// Returns the bound, together with the time that was excused between two moments.
    fn allow(&self, since: Stamp, now: Stamp) -> Duration {
        self.bound + Duration(now.excused.0 - since.excused.0)
    }

    fn judge(&mut self, client: ClientId, step: &Step, is_enough: IsEnough<'_>) -> Option<Failure> {
        let now = self.stamp(step.time);
        self.expire_requests(step.time);
        let is_old = |since: Since| {
            // A pause is added to the trying only afterwards, and may have begun before the stamp. True time rules
            // that out.
            since.is_some_and(|since| {
                let allowed = self.allow(since, now);
                since.tried + allowed <= now.tried && since.time + allowed <= now.time
            })
        };
        if !is_old(self.stalled) || !self.are_clients_patient {
            return None;
        }
        // A node that lags may need any time to catch up, and is of no use to a majority until then.
        let mut caught_up = 0;
        for (node, record) in self.records.iter().enumerate() {
            caught_up |= if is_old(Some(record.caught_up)) { bit(node) } else { 0 };
        }
        // A leader has to catch up too, whether or not the majority needs it.
        if self.health.leaders & !caught_up != 0 {
            return None;
        }
        let majority = self.find_majority(client, caught_up, &is_old, is_enough)?;
        let start = self.find_start(client, majority);

        // Clients may be stuck in their own timeouts, or keep to a follower. So the cluster is to blame only if each
        // node that could have served was asked, and had had half of the bound to get ready by then.
        let ready = start.time + Duration(self.bound.0 / 2);
        let was_asked = |node: usize| {
            self.records[node]
                .asked_in_vain
                .is_some_and(|asked| asked.time >= ready)
        };
        if !list_nodes(majority | self.health.leaders).all(was_asked) {
            self.has_doubt = true;
            return None;
        }
        self.has_failed = true;
        Some(self.describe(client, majority, start, step))
    }

    /// Returns a majority among `allowed` whose nodes, and whose links to each other and to `client`, have worked since
    /// a moment that `is_old`.
    fn find_majority(
        &self,
        client: ClientId,
        allowed: NodeMask,
        is_old: &dyn Fn(Since) -> bool,
        is_enough: IsEnough<'_>,
    ) -> Option<NodeMask> {
        let Health { nodes, members, .. } = &self.health;
        let client = &self.health.clients[client.index()];
        if !is_old(client.unhindered) {
            return None;
        }
        let mut candidates = 0;
        let mut links = vec![0; nodes.len()];
        for (index, node) in nodes.iter().enumerate() {
            if is_old(node.healthy) && is_old(client.linked[index]) {
                candidates |= bit(index);
            }
            for (peer, linked) in node.linked.iter().enumerate() {
                links[index] |= if is_old(*linked) { bit(peer) } else { 0 };
            }
        }
        let is_quorum = |set| members.is_quorum(set);
        let accept = |mut set: NodeMask| {
            // During a change the nodes disagree on the voters, and each needs a quorum of those that it knows.
            while let Some(node) = list_nodes(set).find(|node| !nodes[*node].members.is_quorum(set)) {
                set &= !bit(node);
            }
            (is_quorum(set) && is_enough(set)).then_some(set)
        };
        find_linked(candidates & allowed & members.all_voters(), &links, &is_quorum, &accept)
    }

    /// Returns since when no write has succeeded and `majority` has been ready for `client`.
    fn find_start(&self, client: ClientId, majority: NodeMask) -> Stamp {
        let client = &self.health.clients[client.index()];
        let mut start = self.stalled.max(client.unhindered);
        for index in list_nodes(majority) {
            let node = &self.health.nodes[index];
            start = start.max(node.healthy).max(client.linked[index]);
            start = start.max(Some(self.records[index].caught_up));
            for peer in list_nodes(majority) {
                start = start.max(node.linked[peer]);
            }
        }
        start.unwrap_or_default()
    }

    fn describe(&self, client: ClientId, majority: NodeMask, start: Stamp, step: &Step) -> Failure {
        let mut message = format!(
            "no write succeeded from {} to {}, although {client} could reach a healthy, connected majority all that \
             time: {}. `expect.progress` allows {}",
            round(start.time.0),
            round(step.time.0),
            name_nodes(majority),
            round(self.bound.0)
        );
        let leaders = (0..self.records.len()).filter(|node| self.records[*node].leads);
        let leaders = leaders.fold(0, |set, node| set | bit(node));
        for leader in list_nodes(leaders & !majority) {
            message += &format!(". n{leader} is not among them, and still considers itself the leader");
        }
        if leaders == 0 && self.are_leaders_known {
            message += ". No node considers itself the leader";
        }
        Failure {
            event: Some(step.seq),
            time: Some(step.time.0),
            nodes: list_nodes(majority | leaders).map(|node| node as u32).collect(),
            ..Failure::new(FailureKind::Liveness, PROGRESS, "no-write", message)
        }
    }
}

/// Rounds nanoseconds down to milliseconds.
fn round(ns: u64) -> Duration {
    Duration::from_millis(ns / 1_000_000)
}

fn name_nodes(set: NodeMask) -> String {
    let names: Vec<String> = list_nodes(set).map(|node| format!("n{node}")).collect();
    names.join(" ")
}
