//! The two phases of a run: faults are injected while clients work, then the faults end and the cluster must recover.
//!
//! In either phase a run can *pause* at a given time, so that a search can copy it there or change its course.

use super::watch::links;
use super::{Branch, Checked, Phase, Recovering, Run};
use crate::nemesis::PendingAction;
use crate::out_of_line::collect_nodes;
use crate::recovery::{self, BACK_WITHIN, LossChooser, Milestone, RecoveryProgress};
use crate::setup;
use crate::system::hooks::{HostHooks, TestScript};
use crate::system::own_workload::Aftermath;
use crate::system::{Cluster, Inspector, Runnable, Survivors};
use crate::verdict::{Failure, FailureKind};
use crate::workloads::WorldOf;
use simulator::internal::pulse::Stage;
use simulator::{NodeId, Process, Step, StepKind, Target, Time};
use squall_scenario::scenario::{PermanentLoss, find_aim};
use std::collections::BTreeSet;

/// Tells `fire_due_faults` that no event is left at this instant, so that no fault waits for one.
const ALL_EVENTS: u64 = u64::MAX;

impl<S: Runnable> Run<'_, S> {
    /// Runs from the first boot until the cluster has recovered or a check has failed, and takes `branches` on the way.
    pub(super) fn drive(&mut self, branches: &[Branch]) -> Checked {
        self.observe_all()?;
        self.system.host_hooks().show_world(&mut self.world)?;
        // Only systems that poll their timers have test scripts. For all others, the constant removes this branch at
        // compile time.
        if S::Process::POLLS_TIMER
            && let Some(script) = self.system.host_hooks().test_script(self.world.node_config(NodeId(0)))
        {
            return self.follow_script(&*script);
        }
        for branch in branches {
            self.take_branch(branch)?;
        }
        self.resume()
    }

    /// Continues until the run ends or reaches its pause time.
    pub(super) fn resume(&mut self) -> Checked {
        if matches!(self.phase, Phase::Faults) {
            self.run_fault_phase()?;
            if self.is_paused() {
                return Ok(());
            }
            self.end_faults()?;
        }
        self.recover()
    }

    /// Runs the recovery phase until all milestones, such as electing a leader, are reached or one misses its deadline.
    fn recover(&mut self) -> Checked {
        loop {
            let (Recovering { progress, .. }, _) = self.recovering();
            let (milestone, deadline) = progress.next_deadline();
            let until = deadline.min(progress.next_look());
            let until = self.limit_to_pause(until);
            if let Some(step) = &self.world.step_until(until) {
                self.check_step(step)?;
                if (may_recover(step) || S::Process::POLLS_TIMER && self.has_machines()) && self.has_recovered() {
                    return self.finish();
                }
                continue;
            }
            // No event is left before `until`, so it is time to pause, to sample the progress, or to meet a deadline.
            if self.is_paused() {
                return Ok(());
            }
            if self.world.halted().is_none() {
                if self.has_time_left(milestone, deadline) {
                    continue;
                }
                // Check once more: the cluster may have recovered in a kind of step that `may_recover` leaves out.
                if self.has_recovered() {
                    return self.finish();
                }
                // That check may have found this milestone reached, and then the next has a deadline of its own.
                if self.recovering().0.progress.next_deadline() != (milestone, deadline) {
                    continue;
                }
            }
            // The deadline has passed, or the simulator has halted and cannot go on.
            let missed = (milestone, self.faults_end, deadline);
            let system = self.system;
            let scenario = self.scenario;
            let (Recovering { lost, .. }, world) = self.recovering();
            return Err(Box::new(match world.halted() {
                Some(halt) => Failure::halted(&halt),
                None => recovery::why_not(system, world, lost, scenario, missed),
            }));
        }
    }

    /// Returns whether the nodes are machines with processes. Those can recover in any step: a test ends at an answer,
    /// and a process gets ready at a timer.
    fn has_machines(&self) -> bool {
        self.world
            .process(NodeId(0))
            .is_some_and(|node| node.supervisor().is_some())
    }

    /// Makes the checks that need a cluster which has recovered.
    fn finish(&mut self) -> Checked {
        self.world.pulse().set_stalled(false);
        self.at_rest()?;
        self.soak()?;
        self.wait_for_bounds()
    }

    /// Borrows the recovery state together with the world.
    fn recovering(&mut self) -> (&mut Recovering, &WorldOf<S>) {
        match &mut self.phase {
            Phase::Recovery(recovery) => (recovery, &self.world),
            Phase::Faults => unreachable!("the cluster recovers once the faults have ended"),
        }
    }

    /// Returns whether the deadline is still ahead, or was extended because the cluster is making progress.
    fn has_time_left(&mut self, milestone: Milestone, deadline: Time) -> bool {
        let system = self.system;
        let (Recovering { progress, lost, .. }, world) = self.recovering();
        let has_time_left = if world.now() < deadline {
            progress.sample_remaining_work(system, world, lost);
            true
        } else {
            progress.extend_deadline(system, milestone, world, lost)
        };
        // A sweep whose time is up must not drop such a run, and then pass.
        world.pulse().set_stalled(progress.is_stalled(world.now()));
        has_time_left
    }

    /// Returns whether the cluster has reached all milestones.
    fn has_recovered(&mut self) -> bool {
        let system = self.system;
        let (Recovering { progress, lost, .. }, world) = self.recovering();
        progress.look(system, world, lost)
    }

    fn is_paused(&self) -> bool {
        self.pause_at.is_some_and(|pause_at| self.world.now() >= pause_at)
    }

    /// Returns `time`, or the time of the pause if that comes first.
    fn limit_to_pause(&self, time: Time) -> Time {
        self.pause_at.map_or(time, |pause_at| pause_at.min(time))
    }

    /// Heals the world and begins the recovery phase.
    fn end_faults(&mut self) -> Checked {
        let cluster = Cluster {
            flips: setup::flips(self.scenario, self.run_plan),
            ..Cluster::new(self.scenario, &self.draw)
        };
        // Lagging nodes get extra time to catch up. No node counts as permanently lost yet.
        let none_lost = BTreeSet::new();
        let extra_time = self
            .system
            .inspector()
            .catch_up(&Survivors::of(&self.world, &none_lost), &cluster);
        let faults_applied = self.world.applied().len();
        let down_before_healing: Vec<NodeId> = self.world.nodes().filter(|node| !self.world.is_up(*node)).collect();
        // Only triggered faults need to see who sends to whom.
        self.world.watch_departures(false);
        self.world.watch_traffic(false);
        self.world.heal();
        // A retired node has lost its disk and never restarts.
        let lost = collect_nodes(&mut self.world.nodes().filter(|node| self.world.is_retired(*node)));
        // A scenario may list several cluster sizes. The deadlines must depend only on the one that was drawn, because
        // a replay of this run knows no other.
        let sized = self.draw.to_fixed(self.scenario);
        let progress = RecoveryProgress::new(self.system, &sized, self.faults_end, extra_time, &self.world);
        self.tell_aftermath(progress.calm_from);
        self.phase = Phase::Recovery(Box::new(Recovering {
            faults_applied,
            progress,
            lost,
        }));
        self.watcher.links(links::<S>(&self.world));
        self.observe_all()?;
        self.restart_broken_nodes()?;
        self.apply_permanent_losses(&down_before_healing)
    }

    /// Tells the clients of a system's own workload what the faults have left behind.
    fn tell_aftermath(&mut self, calm_from: Time) {
        let aftermath = Aftermath {
            faults_end: self.faults_end,
            calm_from,
            has_faults: !self.world.exposure().is_zero(),
        };
        for id in self.world.clients() {
            if let Some(client) = self.world.client_mut(id).client_mut() {
                client.note_aftermath(aftermath);
            }
        }
    }

    /// Keeps some nodes unavailable after the faults end, if the scenario asks for it.
    fn apply_permanent_losses(&mut self, down_before_healing: &[NodeId]) -> Checked {
        let lasting = self.scenario.recovery.lasting;
        if lasting == PermanentLoss::None && self.run_plan.is_none_or(|run_plan| run_plan.losses.is_empty()) {
            return Ok(());
        }
        // First let the restarts that are due now happen.
        while let Some(step) = self.world.step_until(self.faults_end) {
            self.check_step(&step)?;
        }
        // Also wait for nodes that stopped themselves: a node that is already down cannot be crashed permanently, and
        // its log affects the choice.
        while self
            .world
            .nodes()
            .any(|node| !self.world.is_up(node) && !self.world.is_retired(node))
            && let Some(step) = self.world.step_until(self.faults_end + BACK_WITHIN)
        {
            self.check_step(&step)?;
        }
        let assumptions = self.system.assumptions(&Cluster::new(self.scenario, &self.draw));
        let chooser = LossChooser::new(self.system, &self.world, assumptions, self.draw.nodes);
        let losses = match self.run_plan {
            None => chooser.draw(down_before_healing, lasting, self.seed),
            // Shrinking may have changed the run so that the plan's losses would leave no quorum.
            Some(run_plan) => chooser.keep_affordable(&run_plan.losses),
        };
        for action in losses {
            let node = match action.target() {
                Some(Target::Node(node)) => Some(node),
                _ => None,
            };
            let step = self.world.apply(action);
            self.check_step(&step)?;
            self.recovering().0.lost.extend(node);
        }
        Ok(())
    }

    /// Runs the fault phase, until it ends, the run pauses, or the simulator halts.
    ///
    /// The world fires the faults with a fixed time by itself. A *triggered* fault waits for something to happen, such
    /// as an election. It is then queued in `self.triggers` with its time, and this loop has to fire it.
    pub(super) fn run_fault_phase(&mut self) -> Checked {
        self.schedule_calls();
        loop {
            let next_fault_or_end = match self.triggers.next() {
                Some(next_fault) => next_fault.min(self.faults_end),
                None => self.faults_end,
            };
            let until = self.limit_to_pause(next_fault_or_end.min(self.next_call.at));
            // The step is borrowed because copying it slows this loop down.
            if let Some(step) = &self.world.step_until(until) {
                self.check_step(step)?;
                // A system may promise to keep its leader, or to keep serving, even during the faults.
                self.check_steadiness(step)?;
                self.fire_faults_after(step)?;
                continue;
            }
            if self.world.halted().is_some() {
                // The recovery phase reports the halt.
                return Ok(());
            }
            // An aimed client begins its operation after all other events of that instant.
            if self.next_call.at <= until {
                self.make_call()?;
                continue;
            }

            // All events up to `until` have run, and the clock stands there. If a fault is due at the very time of the
            // pause, it fires before the run pauses.
            let pause_comes_first = until < next_fault_or_end;
            if pause_comes_first && self.is_paused() {
                return Ok(());
            }
            self.fire_due_faults(ALL_EVENTS)?;
            if self.world.now() >= self.faults_end {
                return Ok(());
            }
        }
    }

    /// Queues the faults that `step` triggers, and fires those that are due.
    ///
    /// A fault can wait for a *cue*, which is a single event such as a message of some kind, or for a *situation*,
    /// which is a state of the cluster such as a split vote.
    #[inline(always)]
    pub(super) fn fire_faults_after(&mut self, step: &Step) -> Checked {
        self.look_for_cues(step);
        // This test only saves the call, which has nothing to do after most steps.
        if self.watcher.has_new_situations() || self.triggers.next().is_some_and(|at| at <= step.time) {
            self.fire_due_faults(self.world.events_of_instant())?;
        }
        Ok(())
    }

    /// Fires the triggered faults that are due now, and any that these trigger in turn.
    ///
    /// Several events can share one instant, and a fault can be queued to fire after a certain number of them.
    /// `events_done` says how many have run at this instant.
    #[cold]
    #[inline(never)]
    fn fire_due_faults(&mut self, events_done: u64) -> Checked {
        loop {
            let now = self.world.now();
            while let Some((situation, node)) = self.watcher.take() {
                self.triggers.reached(now, situation, node);
            }
            let Some(pending) = self.triggers.due(now, events_done) else {
                return Ok(());
            };
            if self.triggers.stop_for_healing(&pending) {
                self.heal_majority()?;
                continue;
            }
            let step = self.apply_triggered(&pending);
            self.check_step(&step)?;
            self.look_for_cues(&step);
        }
    }

    /// Applies one action of a triggered fault to the world, and records whether it took effect.
    fn apply_triggered(&mut self, pending: &PendingAction) -> Step {
        let now = self.world.now();
        let when = self.triggers.name_cause(pending);
        let fault = pending.fault;
        self.world
            .note(None, "trigger", || serde_json::json!({ "fault": fault, "when": when }));
        let mut action = self
            .triggers
            .resolve(&pending.action, |node| self.world.count_drifts(node));
        self.triggers.prolong(now, &mut action);
        // The origin is the scenario's `[[fault]]` that the action injects. Its aim has details that the action cannot
        // hold, such as whether a crash cuts the power.
        let aim = pending.origin.map(|origin| find_aim(self.scenario, origin.fault));
        let step = self.world.apply(action.with_aim(aim.unwrap_or_default()));
        let was_applied = !matches!(step.kind, StepKind::Skipped { .. });
        if was_applied {
            self.triggers.applied(now, fault, &pending.action, step.node);
            if let Some(aim) = self.aim.as_mut().filter(|_| self.triggers.starts_exclusive(pending)) {
                aim.note_cut(now);
            }
        }
        // The report says which of the scenario's faults had an effect, and which were skipped.
        if let (Some(effects), Some(origin)) = (&mut self.fault_effects, pending.origin) {
            match step.kind {
                StepKind::Skipped { reason } => effects.skip(origin, reason),
                _ => effects.struck(origin),
            }
        }
        step
    }

    /// Runs a test script in place of the two phases. That is a user's test code, which asks for faults itself and
    /// decides when the run is over.
    fn follow_script(&mut self, script: &dyn TestScript) -> Checked {
        let mut until = self.faults_end.min(script.deadline());
        loop {
            if let Some(verdict) = script.find_verdict() {
                return verdict;
            }
            let step = match script.take_fault() {
                // A replay runs the test again, which asks for the fault again. So the run plan must not have it.
                Some(fault) => Some(self.world.apply_unrecorded(fault)),
                None => self.world.step_until(until),
            };
            if let Some(step) = step {
                self.check_step(&step)?;
            } else if let Some(halt) = self.world.halted() {
                return Err(Box::new(Failure::halted(&halt)));
            } else if until < script.deadline() {
                // The scenario's own faults end as in any other run, and the test goes on.
                self.world.heal();
                until = script.deadline();
            } else {
                return Err(Box::new(script.time_out()));
            }
        }
    }

    /// Tells the watchdog that an event is over. Ends the run if nobody waits for its result any longer.
    #[inline(always)]
    pub(super) fn begin_checks(&self) -> Checked {
        let pulse = self.world.pulse();
        pulse.enter(Stage::Checking);
        if pulse.is_abandoned() { Err(abandon()) } else { Ok(()) }
    }

    /// Tells the watchdog that the time until the next event is the harness's own, and may be long.
    pub(super) fn begin_long_work(&self) {
        self.world.pulse().enter(Stage::Concluding);
    }
}

/// Returns whether a step could advance recovery. Nodes converge through messages, syncs and applied entries; clients
/// finish their last operations on a timer.
fn may_recover(step: &Step) -> bool {
    matches!(
        step.kind,
        StepKind::Delivered { .. } | StepKind::Synced { .. } | StepKind::Worked | StepKind::ClientTimer { .. }
    )
}

#[cold]
fn abandon() -> Box<Failure> {
    let message = "nobody waits for this run any longer".to_owned();
    Box::new(Failure::new(FailureKind::Inconclusive, "run", "abandoned", message))
}
