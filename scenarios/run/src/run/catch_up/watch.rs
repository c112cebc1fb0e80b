//! Decides from regular looks at a leader and its followers whether the demand to catch up is missed.

use crate::run::Checked;
use crate::run::progress::Tolerance;
use crate::system::NodeProgress;
use crate::system::hooks::ReplicationSizes;
use crate::verdict::{Failure, FailureKind};
use simulator::internal::condition::{LinkCondition, NodeCondition};
use simulator::{Duration, NodeId, Step, Time};
use squall_base::names::CATCH_UP;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{DurationRange, ProgressTimes, Scenario, WORKING_LOSS_MAX_PPM};
use std::collections::VecDeque;

const MILLION: u64 = 1_000_000;
const SECOND: u64 = 1_000_000_000;
/// The part of a link that a system is expected to use, in parts per million.
const USABLE_PPM: u64 = 750_000;
/// How many messages each lost one may waste.
const MESSAGES_PER_LOSS: u64 = 8;
const LOOKS_PER_TIMEOUT: u64 = 4;

/// What a run sees of the leader.
pub(super) struct LeaderSight {
    pub id: NodeId,
    pub condition: NodeCondition,
    pub decided: u64,
    pub sizes: Option<ReplicationSizes>,
    pub followers: Vec<FollowerSight>,
}

/// What a run sees of a follower that is up.
pub(super) struct FollowerSight {
    pub id: NodeId,
    pub condition: NodeCondition,
    pub progress: NodeProgress,
    /// From the leader, and back.
    pub links: [LinkCondition; 2],
}

/// The state of the leader at one look.
#[derive(Clone, Copy, Debug)]
struct Look {
    time: Time,
    leader: NodeId,
    decided: u64,
    requests: u64,
    /// The largest sizes that this leader has reported, if it reports any.
    sizes: Option<ReplicationSizes>,
}

/// A follower that lags, although it works and so does its link.
#[derive(Clone, Copy, Debug)]
struct Lag {
    since: Time,
    /// What the leader had decided by then.
    decided: u64,
    /// The bytes that the imagined follower still needs.
    backlog: u64,
    /// Since when that one has kept up, if it does.
    avoidable_since: Option<Time>,
    /// The follower's snapshot transfer at the last look.
    receiving: (u64, u64),
    /// Since when it has seemed up to date, if it does.
    level_since: Option<Time>,
}

/// What is known of a run in which followers must catch up.
#[derive(Clone, Debug)]
pub(in crate::run) struct CatchUpWatch {
    bound: Duration,
    election: DurationRange,
    heartbeat: Duration,
    write_time: Duration,
    tolerance: Tolerance,
    /// The capacity of a link's queue, in messages and in bytes.
    queue: (u64, u64),
    /// What the workload shows of the sizes, before any leader has reported them.
    least_sizes: ReplicationSizes,
    pub(super) next_look: Time,
    /// How many requests have reached a node.
    pub(super) requests: u64,
    /// The looks of the last `bound` at the present leader, oldest first.
    looks: VecDeque<Look>,
    /// By node.
    lags: Vec<Option<Lag>>,
    /// Whether a follower has caught up while entries were decided, or has failed to.
    pub(in crate::run) was_tested: bool,
}

impl CatchUpWatch {
    /// Returns the watch of a run whose system has this election timeout, or `None` if nothing is demanded.
    pub(in crate::run) fn new(scenario: &Scenario, draw: &Parameters, election: DurationRange) -> Option<Box<Self>> {
        // A replay knows only the size that was drawn, and must come to the same bound.
        let times = ProgressTimes::new(&draw.to_fixed(scenario), election);
        let links = &scenario.network.links;
        Some(Box::new(Self {
            bound: Duration(times.find_bound(scenario.expect.catch_up)?),
            election,
            heartbeat: Duration(scenario.cluster.heartbeat_ns),
            write_time: Duration(times.write_ns),
            tolerance: Tolerance::new(Duration(election.min_ns), Duration(scenario.disk.sync.max_ns)),
            queue: (links.queue.into(), links.queue_bytes),
            least_sizes: ReplicationSizes::new(0, draw.value_bytes, 0),
            next_look: Time::ZERO,
            requests: 0,
            looks: VecDeque::new(),
            lags: vec![None; draw.all_nodes().into()],
            was_tested: false,
        }))
    }

    /// Returns the leader as of the last look.
    pub(super) fn leader(&self) -> Option<NodeId> {
        self.looks.back().map(|look| look.leader)
    }

    pub(super) fn look(&mut self, leader: Option<&LeaderSight>, step: &Step) -> Checked {
        self.next_look = step.time + Duration(self.election.max_ns / LOOKS_PER_TIMEOUT);
        let leader = leader.filter(|leader| self.tolerance.admits_node(leader.condition));
        if leader.map(|leader| leader.id) != self.leader() {
            self.looks.clear();
            self.lags.fill(None);
        }
        let Some(leader) = leader else { return Ok(()) };
        let before = self.looks.back().copied();
        let known_sizes = before.and_then(|look| look.sizes).unwrap_or(self.least_sizes);
        let now = Look {
            time: step.time,
            leader: leader.id,
            decided: leader.decided,
            requests: self.requests,
            sizes: leader.sizes.map(|sizes| find_largest(sizes, known_sizes)),
        };
        self.looks.retain(|look| look.time + self.bound >= now.time);
        self.looks.push_back(now);

        // A node that is down, or no voter any more, does not get its lag back.
        let none = vec![None; self.lags.len()];
        let lags = std::mem::replace(&mut self.lags, none);
        for follower in &leader.followers {
            let lag = self.follow(follower, lags[follower.id.index()], &before.unwrap_or(now), &now);
            self.lags[follower.id.index()] = lag;
            if let Some(lag) = lag
                && lag.level_since.is_none()
                && let Some(avoidable) = lag.avoidable_since
                && avoidable + self.bound <= now.time
            {
                self.was_tested = true;
                return Err(Box::new(self.describe(follower, (lag.since, avoidable), &now, step)));
            }
        }
        Ok(())
    }

    /// Returns a follower's lag `now`, given its `lag` at the look `before`.
    fn follow(&mut self, follower: &FollowerSight, lag: Option<Lag>, before: &Look, now: &Look) -> Option<Lag> {
        if !self.tolerance.admits_node(follower.condition) {
            return None;
        }
        let rate = self.find_usable_rate(follower.links, now.sizes)?;
        let sizes = now.sizes.unwrap_or_default();
        let delay = self.allow_delay(follower.links, sizes, rate);
        // Without a look that old, as under a new leader, nothing is due yet.
        let due = self.looks.iter().rfind(|look| look.time + delay <= now.time)?.decided;
        let is_recent = follower.progress.decided >= due;
        let Some(mut lag) = lag else {
            // A transfer that was interrupted may be of a snapshot that is too old by now.
            let snapshots = if follower.progress.receiving.1 > 0 { 2 } else { 1 };
            let entries = now.decided.saturating_sub(follower.progress.decided);
            return (!is_recent).then_some(Lag {
                since: now.time,
                decided: now.decided,
                backlog: snapshots * sizes.snapshot + entries * sizes.entry,
                avoidable_since: None,
                receiving: follower.progress.receiving,
                level_since: None,
            });
        };
        // Each of a series of snapshots brings a follower close for a moment, so it has to stay there without one.
        let is_level = is_recent && lag.receiving == follower.progress.receiving;
        lag.receiving = follower.progress.receiving;
        lag.level_since = is_level.then(|| lag.level_since.unwrap_or(now.time));
        let election = Duration(self.election.max_ns);
        if lag.level_since.is_some_and(|since| since + election <= now.time) {
            self.was_tested |= lag.decided < now.decided;
            return None;
        }
        let carried = count_bytes(rate, now.time.since(before.time));
        lag.backlog = (lag.backlog + self.count_load(before, now)).saturating_sub(carried);
        let keeps_up = lag.backlog <= count_bytes(rate, delay) / 2;
        lag.avoidable_since = keeps_up.then(|| lag.avoidable_since.unwrap_or(now.time));
        Some(lag)
    }

    /// Returns the bytes per second that a system can be expected to get over a link, which is `u64::MAX` if it has no
    /// limit. Returns `None` if the link does not work, or nobody knows how much has to pass it.
    fn find_usable_rate(&self, links: [LinkCondition; 2], sizes: Option<ReplicationSizes>) -> Option<u64> {
        let works = |link: &LinkCondition| {
            !link.is_blocked
                && !link.is_held
                && link.loss_ppm <= WORKING_LOSS_MAX_PPM
                && link.extra_latency.0 <= self.election.min_ns
        };
        if !links.iter().all(works) {
            return None;
        }
        let Some(bandwidth) = links.iter().filter_map(|link| link.bandwidth).min() else {
            return Some(u64::MAX);
        };
        // A short queue drops what is sent in a burst, and so passes less than the link could.
        let (messages, bytes) = self.queue;
        let queue_bytes = bytes.min(messages.saturating_mul(sizes?.entry));
        let bandwidth = bandwidth.min(queue_bytes.saturating_mul(SECOND) / self.election.max_ns);
        let loss_ppm = links[0].loss_ppm.max(links[1].loss_ppm);
        let usable_ppm = USABLE_PPM * (MILLION - MESSAGES_PER_LOSS * loss_ppm) / MILLION;
        Some(bandwidth.saturating_mul(usable_ppm) / MILLION).filter(|rate| *rate > 0)
    }

    /// Returns how much later than its leader a follower may learn of a decision, and not count as lagging.
    fn allow_delay(&self, links: [LinkCondition; 2], sizes: ReplicationSizes, rate: u64) -> Duration {
        let entry_time = Duration(sizes.entry.saturating_mul(SECOND) / rate);
        Duration(self.election.max_ns) + self.write_time + links[0].extra_latency + links[1].extra_latency + entry_time
    }

    /// Returns the bytes that a follower has come to need between two looks.
    fn count_load(&self, before: &Look, now: &Look) -> u64 {
        let sizes = now.sizes.unwrap_or_default();
        let entries = now.decided.saturating_sub(before.decided);
        // Each write may have a message of its own, and each read a heartbeat.
        let requests = now.requests - before.requests;
        let heartbeats = now.time.since(before.time).0.div_ceil(self.heartbeat.0);
        let growth = sizes.snapshot - before.sizes.unwrap_or_default().snapshot;
        entries * sizes.entry + (requests + heartbeats) * sizes.message + growth
    }

    fn describe(&self, follower: &FollowerSight, (since, avoidable): (Time, Time), now: &Look, step: &Step) -> Failure {
        let round = |ns: u64| Duration::from_millis(ns / MILLION);
        let message = format!(
            "{} has lagged since {}. At {} it knows of entry {}, and its leader {} of entry {}. Both are healthy, and \
             their link could have carried all that was missing by {}. `expect.catch_up` allows {} more",
            follower.id,
            round(since.0),
            round(now.time.0),
            follower.progress.decided,
            now.leader,
            now.decided,
            round(avoidable.0),
            round(self.bound.0)
        );
        Failure {
            event: Some(step.seq),
            time: Some(step.time.0),
            node: Some(follower.id.0.into()),
            nodes: vec![follower.id.0.into(), now.leader.0.into()],
            ..Failure::new(FailureKind::Liveness, CATCH_UP, "follower-behind", message)
        }
    }
}

/// Returns the larger of each size. A log that was just compacted may show none of the entries that were sent.
fn find_largest(now: ReplicationSizes, before: ReplicationSizes) -> ReplicationSizes {
    ReplicationSizes::new(
        now.message.max(before.message),
        now.entry.max(before.entry),
        now.snapshot.max(before.snapshot),
    )
}

/// Returns how many bytes pass in `time`, at `rate` bytes per second.
fn count_bytes(rate: u64, time: Duration) -> u64 {
    u64::try_from(u128::from(rate) * u128::from(time.0) / u128::from(SECOND)).unwrap_or(u64::MAX)
}
