//! The two phases of a run: faults are injected while clients work, then the faults end and the cluster must recover.

use super::watch::links;
use super::{Branch, Checked, Phase, Recovering, Run};
use crate::recovery::{self, BACK_WITHIN, LossChooser, Milestone, RecoveryProgress};
use crate::setup;
use crate::system::hooks::{HostHooks, TestScript};
use crate::system::{Cluster, Survivors, System};
use crate::verdict::{Failure, FailureKind};
use crate::workloads::WorldOf;
use simulator::pulse::Stage;
use simulator::{NodeId, Process, Step, StepKind, Target, Time};
use squall_scenario::scenario::PermanentLoss;
use std::collections::BTreeSet;

impl<S: System> Run<'_, S> {
    /// Runs from the first boot until the cluster has recovered or a check has failed, and takes `branches` on the way.
    pub(super) fn drive(&mut self, branches: &[Branch]) -> Checked {
        self.observe_all()?;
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
            let until = self.stop.map_or(until, |stop| stop.min(until));
            if let Some(step) = &self.world.step_until(until) {
                self.check_step(step)?;
                if may_recover(step) && self.has_recovered() {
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

    /// Makes the checks that need a cluster which has recovered.
    fn finish(&mut self) -> Checked {
        self.at_rest()?;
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
        if world.now() < deadline {
            progress.sample_remaining_work(system, world, lost);
            true
        } else {
            progress.extend_deadline(system, milestone, world, lost)
        }
    }

    /// Returns whether the cluster has reached all milestones.
    fn has_recovered(&mut self) -> bool {
        let system = self.system;
        let (Recovering { progress, lost, .. }, world) = self.recovering();
        progress.look(system, world, lost)
    }

    fn is_paused(&self) -> bool {
        self.stop.is_some_and(|stop| self.world.now() >= stop)
    }

    /// Heals the world and begins the recovery phase.
    fn end_faults(&mut self) -> Checked {
        let cluster = Cluster {
            flips: setup::flips(self.scenario, self.run_plan),
            ..Cluster::new(self.scenario, &self.draw)
        };
        // Lagging nodes get extra time to catch up. No node counts as permanently lost yet.
        let none_lost = BTreeSet::new();
        let extra_time = self.system.catch_up(&Survivors::of(&self.world, &none_lost), &cluster);
        let faults_applied = self.world.applied().len();
        let down_before_healing: Vec<NodeId> = self.world.nodes().filter(|node| !self.world.is_up(*node)).collect();
        // Only triggered faults need to see who sends to whom.
        self.world.watch_departures(false);
        self.world.watch_recipients(false);
        self.world.heal();
        // A retired node has lost its disk and never restarts.
        let retired = self.world.nodes().filter(|node| self.world.is_retired(*node));
        // A scenario may list several cluster sizes. The deadlines must depend only on the one that was drawn, because
        // a replay of this run knows no other.
        let mut sized = self.scenario.clone();
        self.draw.fix(&mut sized);
        self.phase = Phase::Recovery(Box::new(Recovering {
            faults_applied,
            progress: RecoveryProgress::new(self.system, &sized, self.faults_end, extra_time, &self.world),
            lost: retired.collect(),
        }));
        self.watcher.links(links::<S>(&self.world));
        self.observe_all()?;
        self.apply_permanent_losses(&down_before_healing)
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

    /// Runs the fault phase, until it ends or the run is paused.
    ///
    /// The world fires the planned faults by itself. Those that depend on what happens in the run are `triggers`, so
    /// the world is never stepped beyond the next of them.
    pub(super) fn run_fault_phase(&mut self) -> Checked {
        loop {
            let until = self
                .triggers
                .next()
                .map_or(self.faults_end, |at| at.min(self.faults_end));
            let next = self.stop.map_or(until, |stop| stop.min(until));
            // Borrowed, because a copy would wait for the stores that have just written the step.
            if let Some(step) = &self.world.step_until(next) {
                self.check_step(step)?;
                self.check_steadiness(step)?;
                self.look_for_cues(step);
                // The step may have reached a situation that a fault waits for, or the time of a queued fault.
                if self.watcher.has_news() || self.triggers.next().is_some_and(|at| at <= step.time) {
                    self.fire_due_faults(self.world.events_of_instant())?;
                }
            } else if self.world.halted().is_some() || (next < until && self.is_paused()) {
                // If the pause falls exactly on `until`, the branch below first fires what is due then.
                return Ok(());
            } else {
                // No event is left at this instant, so a fault is due however many events it has waited for.
                self.fire_due_faults(u64::MAX)?;
                if self.world.now() >= self.faults_end {
                    return Ok(());
                }
            }
        }
    }

    /// Applies the faults that are due after `events` events at this instant, and any faults that they trigger.
    #[inline(never)]
    fn fire_due_faults(&mut self, events: u64) -> Checked {
        loop {
            let now = self.world.now();
            while let Some((situation, node)) = self.watcher.take() {
                self.triggers.reached(now, situation, node);
            }
            let Some(pending) = self.triggers.due(now, events) else {
                return Ok(());
            };
            let when = self.triggers.name_cause(&pending);
            let fault = pending.fault;
            self.world
                .note(None, "trigger", || serde_json::json!({ "fault": fault, "when": when }));
            let action = self
                .triggers
                .resolve(&pending.action, |node| self.world.count_drifts(node));
            // The origin is the `[[fault]]` that the action injects. Its aim has details that the action cannot
            // hold, such as whether a crash cuts the power.
            let aim = pending.origin.map(|origin| self.scenario.find_aim(origin.fault));
            let step = self.world.apply_aimed(action, aim.unwrap_or_default());
            let was_applied = !matches!(step.kind, StepKind::Skipped { .. });
            if was_applied {
                self.triggers.applied(now, fault, &pending.action, step.node);
            }
            // The report says which of the scenario's faults had an effect, and which were skipped.
            if let (Some(effects), Some(origin)) = (&mut self.fault_effects, pending.origin) {
                match step.kind {
                    StepKind::Skipped { reason } => effects.skip(origin, reason),
                    _ => effects.struck(origin),
                }
            }
            self.check_step(&step)?;
            self.look_for_cues(&step);
        }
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
