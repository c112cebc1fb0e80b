//! The milestones that a cluster must reach after the faults end. Each has its own deadline, in election timeouts.

use super::remaining::RemainingWork;
use super::{BACK_WITHIN, clients_are_served};
use crate::system::{Inspector, Runnable, Survivors};
use crate::workloads::WorldOf;
use crate::workloads::client::Client;
use simulator::{Duration, NodeId, Time};
use squall_scenario::scenario::{Pace, Scenario};
use std::collections::BTreeSet;

/// A step of recovery. The variants are in report order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Milestone {
    /// A surviving node is leader.
    Elect,
    /// All surviving members have the leader's state.
    Converge,
    /// Each client has been served a fresh operation.
    Serve,
    /// Every key has been read again.
    Durable,
}

impl Milestone {
    /// All milestones, in report order.
    pub const ALL: [Self; 4] = [Self::Elect, Self::Converge, Self::Serve, Self::Durable];

    /// Returns the `[recovery]` key that sets this milestone's bound.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Elect => "elect",
            Self::Converge => "converge",
            Self::Serve => "serve",
            Self::Durable => "durable",
        }
    }

    /// Returns a short description.
    pub const fn about(self) -> &'static str {
        match self {
            Self::Elect => "a leader is elected",
            Self::Converge => "all members have the leader's state",
            Self::Serve => "each client is served again",
            Self::Durable => "every key has been read again",
        }
    }

    /// Returns the scenario's bound for this milestone, in maximum election timeouts.
    fn bound(self, scenario: &Scenario) -> u32 {
        let recovery = &scenario.recovery;
        match self {
            Self::Elect => recovery.elect,
            Self::Converge => recovery.converge,
            Self::Serve => recovery.serve,
            Self::Durable => recovery.durable,
        }
    }
}

/// The time from the end of the faults until each milestone was first reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Reached([Option<Duration>; 4]);

impl Reached {
    /// Returns the time taken to reach `milestone`, or `None` if it was not reached.
    pub fn at(&self, milestone: Milestone) -> Option<Duration> {
        self.0[milestone as usize]
    }

    /// Returns all times in thousandths of an election timeout, rounded up.
    pub fn in_timeouts(&self, scenario: &Scenario) -> [Option<u64>; 4] {
        let timeout = scenario.cluster.election.max_ns;
        self.0
            .map(|reached| reached.map(|after| (after.0.saturating_mul(1_000)).div_ceil(timeout)))
    }
}

/// Tracks a cluster's recovery in one run.
#[derive(Clone, Debug)]
pub struct RecoveryProgress {
    faults_end: Time,
    /// When the faults have stopped holding the nodes up.
    pub(crate) calm_from: Time,
    /// The deadline of each milestone.
    deadlines: [Time; 4],
    /// The deadline for all milestones to hold at once.
    last: Time,
    /// No deadline is ever later than these, which follow from `recovery.firm`.
    firm: [Time; 4],
    /// The end of the clients' wait for a stopped process, as far as the deadlines have been postponed for it.
    held_until: Time,
    /// A process that is not back by then postpones nothing further.
    held_until_max: Time,
    reached: Reached,
    /// The remaining work. It is next sampled at `next_look`, and last shrank at `moved`.
    left: RemainingWork,
    next_look: Time,
    moved: Time,
    /// Until then a system may show no progress, by its own account.
    catch_up_ends: Time,
    /// The maximum time without progress while work remains.
    patience: Duration,
    /// Like `patience`, for waiting clients. It is longer because a client may have backed off.
    waiting: Duration,
    /// The time by which the cluster must be able to serve, unless it is still making progress.
    ready: Time,
    /// The longest that a client waits for one node.
    attempt_max: Duration,
}

/// The number of operation latencies allowed between two served operations. The remaining work is sampled `LOOKS` times
/// in that period.
const OPERATIONS: u64 = 8;
const LOOKS: u64 = 4;

impl RecoveryProgress {
    /// Computes the deadlines when the faults end. Lagging members get `allowance` extra time, and deadlines are capped
    /// at `time.settle` plus `allowance`. However, a deadline always leaves enough time for elections and operations at
    /// the scenario's latencies and sync times, and progress extends it: see [`RecoveryProgress::extend_deadline`].
    pub fn new<S: Runnable>(
        system: &S,
        scenario: &Scenario,
        faults_end: Time,
        allowance: Duration,
        world: &WorldOf<S>,
    ) -> Self {
        // `Pace` estimates how long elections and operations take at the scenario's latencies. A system may also have
        // an election timeout of its own, and then the longer estimate counts.
        let pace = Pace::of_scenario(scenario);
        let own_timeout = super::find_own_timeout(system, scenario);
        let own_elections = own_timeout.map_or(0, |timeout| Pace::with_election(scenario, timeout).elections_ns);
        let elections = Duration(pace.elections_ns.max(own_elections));
        let attempt_max = if system.description().traits.clients_back_off {
            pace.patience_ns(&scenario.workload)
        } else {
            scenario.workload.timeout_ns
        };
        let backed_off_attempts = Duration(attempt_max.saturating_mul(2));
        let time_to_serve = elections + Duration(pace.operation_ns.saturating_mul(OPERATIONS));
        // Before it backs off, a client waits a quarter of its timeout for each node that it tries.
        let two_attempts = Duration((scenario.workload.timeout_ns / 4).saturating_mul(2));
        let patience = time_to_serve + two_attempts;
        let last = faults_end + Duration(scenario.time.settle_ns) + allowance;
        // Some faults have effects that outlast them: a clock that was set back, or a queue of messages.
        let begin = faults_end
            .max(elections_begin_by(system, world))
            .max(timers_run_by::<S>(world))
            .max(world.backlog_until());
        let deadline = |milestone: Milestone| {
            let bound = u64::from(milestone.bound(scenario)).saturating_mul(scenario.cluster.election.max_ns);
            let (catch_up, least) = match milestone {
                Milestone::Elect => (Duration::ZERO, elections),
                _ => (allowance, time_to_serve),
            };
            // The scenario's bound, within `time.settle`, but never less than a correct system needs.
            (faults_end + Duration(bound) + catch_up).min(last).max(begin + least)
        };
        // A workload may itself wait before its last operations, and that is not the cluster's time.
        let clients = world.clients().filter_map(|id| world.client(id).client());
        let asked_from = faults_end + clients.map(Client::wait_before_last).max().unwrap_or(Duration::ZERO);
        let find_firm = |name: &str, length: u64| {
            let is_firm = scenario.recovery.firm_deadlines.iter().any(|key| key.ends_with(name));
            if is_firm {
                asked_from + Duration(length)
            } else {
                Time(u64::MAX)
            }
        };
        let firm_last = find_firm("settle", scenario.time.settle_ns);
        let firm = Milestone::ALL.map(|milestone| {
            let bound = u64::from(milestone.bound(scenario)).saturating_mul(scenario.cluster.election.max_ns);
            find_firm(milestone.name(), bound).min(firm_last)
        });
        Self {
            faults_end,
            calm_from: begin,
            firm,
            deadlines: Milestone::ALL.map(|milestone| deadline(milestone).min(firm[milestone as usize])),
            last: last.max(begin + time_to_serve).min(firm_last),
            held_until: faults_end,
            held_until_max: last,
            reached: Reached::default(),
            left: RemainingWork::new(system, world),
            next_look: faults_end,
            moved: faults_end,
            catch_up_ends: begin.max(faults_end + allowance),
            patience,
            waiting: patience + backed_off_attempts,
            ready: begin + time_to_serve,
            attempt_max: Duration(attempt_max),
        }
    }

    /// Returns when the remaining work should next be sampled.
    pub fn next_look(&self) -> Time {
        self.next_look
    }

    /// Samples the remaining work.
    pub fn sample_remaining_work<S: Runnable>(&mut self, system: &S, world: &WorldOf<S>, lost: &BTreeSet<NodeId>) {
        self.next_look = world.now() + Duration((self.patience.0 / LOOKS).max(1));
        if self.left.take_sample(system, world, lost) {
            self.moved = world.now();
        }
    }

    /// Returns whether the sample that was taken at `now` has shown no progress, although some was due. That is no
    /// verdict: the cluster may still recover before its deadline.
    pub(crate) fn is_stalled(&self, now: Time) -> bool {
        now > self.moved.max(self.catch_up_ends)
    }

    /// Extends an expired deadline if the cluster is still making progress, and returns whether it did. The remaining
    /// work must have shrunk within the time that the run's slowest links, disks and clients need for one step of it.
    pub fn extend_deadline<S: Runnable>(
        &mut self,
        system: &S,
        milestone: Milestone,
        world: &WorldOf<S>,
        lost: &BTreeSet<NodeId>,
    ) -> bool {
        // An election has no measure of progress.
        if milestone == Milestone::Elect {
            return false;
        }
        self.sample_remaining_work(system, world, lost);
        if self.postpone_for_hold::<S>(world) && self.next_deadline().1 > world.now() {
            return true;
        }
        let until = match milestone {
            Milestone::Serve | Milestone::Durable => (self.moved + self.waiting).max(self.found_by(lost.len())),
            Milestone::Elect | Milestone::Converge => self.moved + self.patience,
        };
        let until = until.min(self.firm[milestone as usize]);
        if until <= world.now() {
            return false;
        }
        let deadline = &mut self.deadlines[milestone as usize];
        *deadline = until.max(*deadline);
        self.last = until.max(self.last);
        true
    }

    /// Postpones the deadlines by the time for which the clients have held their last operations, and returns whether
    /// there was any.
    fn postpone_for_hold<S: Runnable>(&mut self, world: &WorldOf<S>) -> bool {
        let clients = world.clients().filter_map(|id| world.client(id).client()?.held_until());
        let held_until = clients.max().map(|until| until.min(self.held_until_max));
        let Some(held_until) = held_until.filter(|until| *until > self.held_until) else {
            return false;
        };
        let delay = Duration(held_until.0 - self.held_until.0);
        self.held_until = held_until;
        // A cluster that is not asked cannot serve, so even a firm deadline moves. That of `Converge` still bounds the
        // restart itself.
        for milestone in [Milestone::Serve, Milestone::Durable] {
            let firm = &mut self.firm[milestone as usize];
            *firm = Time(firm.0.saturating_add(delay.0));
        }
        for milestone in [Milestone::Converge, Milestone::Serve, Milestone::Durable] {
            let place = milestone as usize;
            self.deadlines[place] = (self.deadlines[place] + delay).min(self.firm[place]);
        }
        self.last += delay;
        true
    }

    /// Returns the time by which a client has reached a node that answers. It has backed off for as long as the outage
    /// lasted, and may yet wait out its current attempt and one at each of the `lost` nodes, each twice as long.
    fn found_by(&self, lost: usize) -> Time {
        let ready = self.ready.max(self.moved);
        let outage = ready.0 - self.faults_end.0;
        let attempt = |number: usize| Duration(outage.saturating_mul(1 << number.min(63)).min(self.attempt_max.0));
        (0..lost + 2).fold(ready, |time, number| time + attempt(number))
    }

    /// Returns the milestones reached so far.
    pub fn reached(&self) -> Reached {
        self.reached
    }

    /// Records newly reached milestones. Returns whether all have been reached and the cluster is still healthy.
    pub fn look<S: Runnable>(&mut self, system: &S, world: &WorldOf<S>, lost: &BTreeSet<NodeId>) -> bool {
        let survivors = &Survivors::of(world, lost);
        let now = world.now();
        let served = self.note(Milestone::Serve, now, || {
            all_clients::<S>(world, Client::is_being_served)
        }) && self.note(Milestone::Durable, now, || clients_are_served::<S>(world));
        // The time of convergence is recorded already, so the nodes need no other look until the clients are served.
        if !served && self.reached.at(Milestone::Converge).is_some() {
            return false;
        }
        let obstacle_free = self.note(Milestone::Elect, now, || system.inspector().is_led(survivors))
            && self.note_now(Milestone::Converge, now, || {
                system.inspector().is_free_of_obstacles(survivors)
            });
        obstacle_free && served
    }

    /// Checks a milestone that stays reached once it has been reached.
    fn note(&mut self, milestone: Milestone, now: Time, is_reached: impl FnOnce() -> bool) -> bool {
        self.reached.at(milestone).is_some() || self.note_now(milestone, now, is_reached)
    }

    /// Returns whether a milestone holds now, even if it was reached before. Records the first time that it does.
    fn note_now(&mut self, milestone: Milestone, now: Time, is_reached: impl FnOnce() -> bool) -> bool {
        let is_reached = is_reached();
        if is_reached {
            let since = Duration(now.0 - self.faults_end.0);
            self.reached.0[milestone as usize].get_or_insert(since);
        }
        is_reached
    }

    /// Returns the unreached milestone with the earliest deadline, and that deadline. If all were reached but do not
    /// hold at once, the cluster must converge again.
    pub fn next_deadline(&self) -> (Milestone, Time) {
        let mut first = None;
        for milestone in Milestone::ALL {
            let deadline = self.deadlines[milestone as usize];
            if self.reached.at(milestone).is_none() && first.is_none_or(|(_, earliest)| deadline < earliest) {
                first = Some((milestone, deadline));
            }
        }
        first.unwrap_or((Milestone::Converge, self.last))
    }
}

/// Returns the time by which every running node's next timer has fired. A node whose clock was set back legitimately
/// waits longer for its known leader, and ignores candidates in the meantime.
fn elections_begin_by<S: Runnable>(system: &S, world: &WorldOf<S>) -> Time {
    world
        .nodes()
        .filter_map(|id| {
            let deadline = system.inspector().waits_until(world.process(id)?)?;
            Some(world.clock(id).true_time(deadline))
        })
        .max()
        .unwrap_or(Time(0))
}

/// Returns the time from which the timers of all nodes run again. A clock that was set back holds up every timer that
/// was set before, and all timers of a node that keeps its time from running backwards. One may be for a restart.
fn timers_run_by<S: Runnable>(world: &WorldOf<S>) -> Time {
    let behind = world.nodes().filter_map(|node| world.clock_behind_until(node));
    behind.max().map_or(Time::ZERO, |until| until + BACK_WITHIN)
}

fn all_clients<S: Runnable>(world: &WorldOf<S>, is_so: impl Fn(&Client) -> bool) -> bool {
    let mut clients = world.clients().filter_map(|client| world.client(client).client());
    clients.all(is_so)
}
