//! The faults that a seed adds to a built-in scenario: stalls, chains, strikes and a last restart.
//!
//! An *episode* is one fault or one chain of them that is long enough for a failover. Episodes follow each other with
//! just enough time between them for the cluster to serve again, and most hit the leader.

use super::{MILLISECOND, SECOND, millis, round};
use crate::calls::UNUSUAL;
use crate::file::File;
use simulator::{StopSignal, Stream};
use squall_hosting::workload::Durability;
use squall_scenario::mixing::{Group, add_fault};
use squall_scenario::scenario::{
    DurationRange, Fault, FaultKind, Impaired, Impairment, Scenario, Side, Signalling, Target, Trigger, When,
};
use std::ops::Range;

/// A long fault phase gets no more, and is left to its timers afterwards.
const EPISODES_MAX: usize = 12;
/// An aimed crash comes at one of this many disk operations. Half of them come within the first few, where a step that
/// has just been logged is still under way.
const OPERATIONS_MAX: u32 = 20;
const OPERATIONS_FEW: u32 = 5;
/// A longer absence would leave too little of the run for the catching up.
const ABSENCE_MAX: u64 = 10 * SECOND;
const NEW_LEADER: &str = "leader:new";
const HALF: u32 = 500_000;
/// A lone server has no peer to catch up with, so a longer outage would only waste the run.
const OUTAGE_SHORT: DurationRange = millis(10, 200);

pub(super) struct Episodes<'a> {
    pub file: &'static File,
    pub scenario: &'a mut Scenario,
    pub stream: Stream,
    /// No restart is harsher than what the servers claim to survive.
    pub durability: Durability,
}

impl Episodes<'_> {
    pub(super) fn may_restart(&self) -> bool {
        self.durability >= Durability::Stop
    }

    pub(super) fn fill_fault_phase(&mut self) {
        // A cluster needs a moment for its first requests, and a fault at the very end would not last.
        let mut at = self.draw_elections(5, 25);
        match self.stream.below(8) {
            0..3 if self.file.nodes > 1 && self.knows_leader() => return self.chase_leaders(),
            3 | 4 if self.file.nodes > 1 => return self.add_relay(at),
            // Only at the start is the cluster sure to be healthy, and the stall to have its full length.
            5 => {}
            _ => {
                let victim = self.draw_victim();
                at += self.add_long_stall(at, victim);
            }
        }
        let end = self.scenario.time.chaos_ns.saturating_sub(self.count_elections(60));
        for _ in 0..EPISODES_MAX {
            if at >= end {
                break;
            }
            at += if self.file.nodes > 1 {
                self.add_to_cluster(at) + self.draw_elections(10, 35)
            } else {
                self.add_to_lone_server(at) + self.draw_elections(100, 300)
            };
        }
    }

    /// Takes each leader away soon after its election, and only until there is another. No time is spent waiting.
    fn chase_leaders(&mut self) {
        let lasts = exactly(self.count_elections(200));
        let pauses = self.stream.below(3) == 0;
        let reign = DurationRange {
            min_ns: self.count_elections(5),
            max_ns: self.count_elections(30),
        };
        let after_election = When::Reached(Trigger {
            situation: NEW_LEADER,
            probability_ppm: 2 * HALF,
            after: reign,
            limit: 2 * EPISODES_MAX as u32,
        });
        let first = When::At {
            ns: self.draw_elections(5, 25).min(self.scenario.time.chaos_ns / 2),
        };
        for (when, target, group) in [
            (first, Target::Leader, Group::Plain),
            (after_election, Target::Observed, Group::Chain),
        ] {
            let kind = if pauses {
                FaultKind::Pause { target, lasts }
            } else {
                isolate(target, lasts)
            };
            let mut fault = Fault::optional(when, kind);
            fault.until = Some(NEW_LEADER);
            if reign.min_ns < self.scenario.time.chaos_ns {
                add_fault(self.scenario, group, fault);
            }
        }
    }

    /// Takes one leader after another away, each just as the one before returns. So every election needs a node that
    /// has missed a whole term, and nothing covers for a mistake in its catching up.
    fn add_relay(&mut self, mut at: u64) {
        let mut group = Group::Plain;
        let mut node = self.stream.below(self.file.nodes.into()) as u32;
        for _ in 0..EPISODES_MAX {
            let length = self.draw_elections(95, 140);
            let target = if self.knows_leader() {
                Target::Leader
            } else {
                Target::Node(node)
            };
            let outage = self.draw_outage(target, length);
            self.add(group, at, outage);
            at += length - self.draw_elections(0, 5).min(length);
            node = (node + 1) % u32::from(self.file.nodes);
            group = Group::Chain;
        }
    }

    /// Adds an episode that begins at `at`, and returns its length.
    fn add_to_cluster(&mut self, at: u64) -> u64 {
        let target = self.draw_victim();
        let length = self.draw_elections(85, 130);
        let lasts = exactly(length);
        match self.stream.below(16) {
            0..2 => return self.add_long_stall(at, target),
            2..7 => return self.add_late_link_and_pause(at, target),
            7..9 => return self.add_absence_and_failover(at),
            9 => return self.add_failover_twice(at, target),
            10 => self.add(Group::Plain, at, FaultKind::Pause { target, lasts }),
            11..14 if self.may_restart() => self.add(Group::Plain, at, crash_at_disk(target, lasts, OPERATIONS_FEW)),
            14 if self.may_restart() => self.add_stop(Group::Plain, at, target, lasts),
            _ => self.add(Group::Plain, at, isolate(target, lasts)),
        }
        length
    }

    /// `calls` crashes a server at each kind of disk operation, but never among other faults. The runs that have found
    /// InfluxDB's dropped series (`swarm` 3) and DuckDB's lost commits (`failing-disks` 2) have these episodes.
    fn add_to_lone_server(&mut self, at: u64) -> u64 {
        if !self.may_restart() || self.stream.below(4) == 0 {
            return self.add_long_stall(at, Target::Any);
        }
        self.add(
            Group::Plain,
            at,
            crash_at_disk(Target::Any, OUTAGE_SHORT, OPERATIONS_MAX),
        );
        OUTAGE_SHORT.max_ns
    }

    /// Stalls a disk or a process for several election timeouts, so that leases and sessions end too.
    fn add_long_stall(&mut self, at: u64, target: Target) -> u64 {
        let length = self.draw_elections(180, 320);
        let lasts = exactly(length);
        let kind = match self.stream.below(4) {
            0 => FaultKind::Pause { target, lasts },
            _ => FaultKind::DiskStall { target, lasts },
        };
        self.add(Group::LongStall, at, kind);
        length
    }

    /// Makes a node's links late, and then pauses it until its peers have gone on without it. It wakes to old answers,
    /// repeated requests and new ones.
    fn add_late_link_and_pause(&mut self, at: u64, target: Target) -> u64 {
        let lead = self.draw_elections(2, 15);
        let latency = lead + self.draw_elections(1, 10);
        // If what it sends is late, it still takes requests, and is paused with all of them half done.
        let side = if self.stream.below(4) == 0 { Side::In } else { Side::Out };
        let late = FaultKind::Impair {
            links: Impaired::Around {
                target,
                side,
                clients: false,
            },
            by: Impairment {
                loss_ppm: 0,
                latency: exactly(latency),
                bandwidth: None,
            },
            lasts: exactly(lead),
        };
        self.add(Group::Plain, at, late);
        let pause = latency + self.draw_elections(100, 190);
        let lasts = exactly(pause);
        self.add(
            Group::Chain,
            at + round(lead * 3 / 4),
            FaultKind::Pause { target, lasts },
        );
        lead + pause
    }

    /// Keeps a follower away, and takes the leader just as the follower begins to catch up.
    fn add_absence_and_failover(&mut self, at: u64) -> u64 {
        let absence = self.draw_elections(30, 100);
        let follower = if self.knows_leader() {
            Target::Backup
        } else {
            Target::Any
        };
        let away = self.draw_outage(follower, absence);
        self.add(Group::Plain, at, away);
        let start = absence + self.draw_elections(0, 15);
        let length = self.draw_elections(85, 130);
        let leader = self.draw_outage(self.find_leader(), length);
        self.add(Group::Chain, at + start, leader);
        start + length
    }

    /// Takes a leader away, and its successor just as the first one returns.
    fn add_failover_twice(&mut self, at: u64, target: Target) -> u64 {
        let first = self.draw_elections(95, 130);
        let away = self.draw_outage(target, first);
        self.add(Group::Plain, at, away);
        let second = self.draw_elections(85, 130);
        // Afterwards the first one may take itself for the leader too.
        let start = first - self.draw_elections(0, 5).min(first);
        let successor = self.draw_outage(self.find_leader(), second);
        self.add(Group::Chain, at + start, successor);
        start + second
    }

    fn draw_outage(&mut self, target: Target, length: u64) -> FaultKind {
        let lasts = exactly(length);
        match self.stream.below(3) {
            0 => FaultKind::Pause { target, lasts },
            1 if self.may_restart() => crash_at_disk(target, lasts, OPERATIONS_FEW),
            _ => isolate(target, lasts),
        }
    }

    /// Strikes the calls on files that this run's other faults bring about, and that no run of `calls` may meet, such
    /// as those that repair a torn log.
    pub(super) fn strike_unusual_calls(&mut self) {
        let kind = FaultKind::Call {
            from: None,
            to: None,
            path: None,
            text: Some(UNUSUAL),
            effect: None,
            lasts: exactly(0),
        };
        self.add(Group::Plain, 0, kind);
    }

    /// Restarts all processes just before the faults end, since some damage is read only at a start.
    pub(super) fn restart_all(&mut self) {
        let at = self.scenario.time.chaos_ns.saturating_sub(2 * MILLISECOND);
        for node in 0..self.file.nodes {
            self.add_stop(Group::LastRestart, at, Target::Node(node.into()), exactly(MILLISECOND));
        }
    }

    /// Stops one process after another gently, so that the calls of a shutdown and of an outage come by. `steps` has
    /// the times, in 32nds of the fault phase. The first outage is long enough for the others to miss the process,
    /// which each `turn` is another.
    pub(super) fn stop_in_background(&mut self, turn: u64, steps: Range<u64>) {
        let chaos = self.scenario.time.chaos_ns;
        let outage = exactly(self.count_elections(150).min(round(chaos / 8)));
        let processes = self.file.processes.iter().filter(|it| !it.is_fixture).cycle();
        let victims = processes.skip((turn % self.file.processes.len() as u64) as usize);
        // Several processes take longer to be back in service than one.
        let is_lone = self.file.nodes == 1 && self.file.processes.len() == 1;
        for (step, process) in steps.clone().step_by(if is_lone { 1 } else { 3 }).zip(victims) {
            let mut target = Signalling::new(Target::Any, StopSignal::Term);
            target.process = Some(&process.name);
            let lasts = if step == steps.start { outage } else { OUTAGE_SHORT };
            self.add(Group::Plain, round(chaos / 32 * step), stop(target, lasts, Some(1)));
        }
    }

    /// Keeps one replica away from the start, and restarts the others just before it returns. They then have little of
    /// what it has missed in memory, and must send it from their files. Returns `false` without such replicas.
    pub(super) fn leave_one_behind(&mut self, turn: u64) -> bool {
        let mut processes = self.file.processes.iter();
        let replicated = processes.find(|it| it.nodes.len() >= 3 && !it.is_dependency && !it.is_fixture);
        let Some(process) = replicated.filter(|_| self.durability >= Durability::Kill) else {
            return false;
        };
        let returns_at = round(self.scenario.time.chaos_ns / 3).min(ABSENCE_MAX);
        for (place, node) in process.nodes.iter().enumerate() {
            let mut target = Signalling::new(Target::Node(node.0.into()), StopSignal::Kill);
            target.process = Some(&process.name);
            let is_behind = place as u64 == turn % process.nodes.len() as u64;
            let at = round(returns_at / 10 * if is_behind { 1 } else { 9 });
            let lasts = if is_behind {
                exactly(returns_at - at)
            } else {
                OUTAGE_SHORT
            };
            self.add(Group::Plain, at, stop(target, lasts, None));
        }
        // A strike before then could undo what the others have saved.
        self.scenario.faults[0].when = When::At { ns: returns_at };
        true
    }

    /// Stops processes, which leaves the page cache. So a system that syncs late loses nothing by it.
    fn add_stop(&mut self, group: Group, at: u64, target: Target, lasts: DurationRange) {
        // A limit of all nodes would count for the scenario's crashes too.
        let max_down = (group != Group::LastRestart).then_some(1);
        let signal = if self.durability == Durability::Stop {
            StopSignal::Term
        } else {
            StopSignal::Kill
        };
        self.add(group, at, stop(Signalling::new(target, signal), lasts, max_down));
    }

    fn add(&mut self, group: Group, at: u64, kind: FaultKind) {
        match kind {
            FaultKind::CrashAtDisk { target, lasts, .. } if self.durability == Durability::Stop => {
                self.add_stop(group, at, target, lasts);
            }
            _ if at < self.scenario.time.chaos_ns => {
                // Another fault may have left it nothing to do.
                add_fault(self.scenario, group, Fault::optional(When::At { ns: at }, kind));
            }
            _ => {}
        }
    }

    fn knows_leader(&self) -> bool {
        self.file.processes.iter().any(|process| process.leader.is_some())
    }

    fn find_leader(&self) -> Target {
        if self.knows_leader() {
            Target::Leader
        } else {
            Target::Any
        }
    }

    /// Returns a target that is the same node for all faults of a chain.
    fn draw_victim(&mut self) -> Target {
        if self.knows_leader() && self.stream.below(8) > 0 {
            return Target::Leader;
        }
        Target::Node(self.stream.below(self.file.nodes.into()) as u32)
    }

    /// Returns this many hundredths of the longest election timeout.
    fn count_elections(&self, hundredths: u64) -> u64 {
        round(self.scenario.cluster.election.max_ns.min(60 * SECOND) * hundredths / 100)
    }

    fn draw_elections(&mut self, least: u64, most: u64) -> u64 {
        round(
            self.stream
                .range(self.count_elections(least), self.count_elections(most)),
        )
    }
}

const fn exactly(ns: u64) -> DurationRange {
    DurationRange { min_ns: ns, max_ns: ns }
}

fn isolate(target: Target, lasts: DurationRange) -> FaultKind {
    FaultKind::Isolate {
        target,
        lasts,
        clients: false,
        keeps: 0,
    }
}

fn stop(target: Signalling, lasts: DurationRange, max_down: Option<u32>) -> FaultKind {
    FaultKind::Stop {
        target,
        lasts,
        max_down,
    }
}

fn crash_at_disk(target: Target, lasts: DurationRange, within: u32) -> FaultKind {
    FaultKind::CrashAtDisk {
        target,
        lasts,
        within,
        middle_ppm: HALF,
        max_down: None,
    }
}
