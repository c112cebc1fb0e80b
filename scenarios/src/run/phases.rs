//! The two phases: faults strike while clients work; then the faults end, and the cluster has to recover.

use super::watch::links;
use super::{Checked, Phase, Recovering, Run};
use crate::recovery::{self, Milestone, Progress};
use crate::scenario::Lasting;
use crate::setup;
use crate::situations::Situation;
use crate::system::{Cluster, Survivors, System};
use crate::verdict::Failure;
use crate::workloads::WorldOf;
use simulator::{Duration, NodeId, Step, StepKind, Target, Time};
use std::collections::BTreeSet;

/// Within this time of the end of the faults, whoever has stopped of its own accord is back.
const BACK_WITHIN: Duration = Duration::from_millis(1_000);

impl<S: System> Run<'_, S> {
    pub(super) fn drive(&mut self) -> Checked {
        self.observe_all()?;
        self.resume()
    }

    /// Goes on until the run is over, or to the time at which it is to stand still.
    pub(super) fn resume(&mut self) -> Checked {
        if matches!(self.phase, Phase::Faults) {
            self.suffer_faults()?;
            if self.stands_still() {
                return Ok(());
            }
            self.end_faults()?;
        }
        self.recover()
    }

    /// The second phase: from milestone to milestone.
    fn recover(&mut self) -> Checked {
        loop {
            let (Recovering { progress, .. }, _) = self.recovering();
            let (milestone, deadline) = progress.next_deadline();
            let until = deadline.min(progress.next_look());
            let until = self.stop.map_or(until, |stop| stop.min(until));
            if let Some(step) = self.world.step_until(until) {
                self.stepped(&step)?;
                if may_recover(&step) && self.look() {
                    return self.at_rest();
                }
                continue;
            }
            if self.stands_still() {
                return Ok(());
            }
            if self.world.halted().is_none() && self.goes_on(milestone, deadline) {
                continue;
            }
            let missed = (milestone, self.faults_end, deadline);
            let (system, scenario) = (self.system, self.scenario);
            let (Recovering { lost, .. }, world) = self.recovering();
            return Err(Box::new(match world.halted() {
                Some(halt) => Failure::halted(&halt),
                None => recovery::why_not(system, world, lost, scenario, missed),
            }));
        }
    }

    /// The state of the second phase, and the world that it looks at.
    fn recovering(&mut self) -> (&mut Recovering, &WorldOf<S>) {
        match &mut self.phase {
            Phase::Recovery(recovery) => (recovery, &self.world),
            Phase::Faults => unreachable!("the cluster recovers once the faults have ended"),
        }
    }

    /// Whether there is time left until the deadline, or more because the cluster is on its way.
    fn goes_on(&mut self, milestone: Milestone, deadline: Time) -> bool {
        let system = self.system;
        let (Recovering { progress, lost, .. }, world) = self.recovering();
        if world.now() < deadline {
            progress.look_at_what_is_left(system, world, lost);
            true
        } else {
            progress.goes_on(system, milestone, world, lost)
        }
    }

    /// Whether the cluster has come to all milestones.
    fn look(&mut self) -> bool {
        let system = self.system;
        let (Recovering { progress, lost, .. }, world) = self.recovering();
        progress.look(system, world, lost)
    }

    fn stands_still(&self) -> bool {
        self.stop.is_some_and(|stop| self.world.now() >= stop)
    }

    fn end_faults(&mut self) -> Checked {
        let cluster = Cluster {
            flips: setup::flips(self.scenario, self.course),
            ..Cluster::new(self.scenario, &self.draw)
        };
        let nobody = BTreeSet::new();
        let allowance = self.system.catch_up(&Survivors::of(&self.world, &nobody), &cluster);
        let struck = self.world.applied().len();
        let fallen: Vec<NodeId> = self.world.nodes().filter(|node| !self.world.is_up(*node)).collect();
        self.world.heal();
        let retired = self.world.nodes().filter(|node| self.world.is_retired(*node));
        self.phase = Phase::Recovery(Box::new(Recovering {
            struck,
            progress: Progress::new(self.system, self.scenario, self.faults_end, allowance, &self.world),
            lost: retired.collect(),
        }));
        self.watcher.links(links::<S>(&self.world));
        self.observe_all()?;
        self.leave_some_behind(&fallen)
    }

    /// Some nodes do not come back from the faults, if the scenario says so.
    fn leave_some_behind(&mut self, fallen: &[NodeId]) -> Checked {
        let lasting = self.scenario.recovery.lasting;
        if lasting == Lasting::None && self.course.is_none_or(|course| course.losses.is_empty()) {
            return Ok(());
        }
        // Those that restart now do so first.
        while let Some(step) = self.world.step_until(self.faults_end) {
            self.stepped(&step)?;
        }
        // So do those that have stopped of their own accord: whoever is down already cannot be kept down, and what its
        // log says counts too.
        let is_away = |world: &WorldOf<S>, node| !world.is_up(node) && !world.is_retired(node);
        while self.world.nodes().any(|node| is_away(&self.world, node))
            && let Some(step) = self.world.step_until(self.faults_end + BACK_WITHIN)
        {
            self.stepped(&step)?;
        }
        let losses = match self.course {
            None => recovery::losses(self.system, &self.world, fallen, lasting, self.seed),
            Some(course) => course.losses.clone(),
        };
        for action in losses {
            let node = match action.target() {
                Some(Target::Node(node)) => Some(node),
                _ => None,
            };
            let step = self.world.apply(action);
            self.stepped(&step)?;
            self.recovering().0.lost.extend(node);
        }
        Ok(())
    }

    /// The first phase.
    fn suffer_faults(&mut self) -> Checked {
        loop {
            let until = self
                .triggers
                .next()
                .map_or(self.faults_end, |at| at.min(self.faults_end));
            let next = self.stop.map_or(until, |stop| stop.min(until));
            if let Some(step) = self.world.step_until(next) {
                self.stepped(&step)?;
                self.strike(self.world.events_of_instant())?;
            } else if self.world.halted().is_some() || (next < until && self.stands_still()) {
                return Ok(());
            } else {
                self.strike(u64::MAX)?;
                if self.world.now() >= self.faults_end {
                    return Ok(());
                }
            }
        }
    }

    /// Applies the faults that are due after so many events of this instant, and those that they bring about in turn.
    fn strike(&mut self, events: u64) -> Checked {
        loop {
            let now = self.world.now();
            while let Some((situation, node)) = self.watcher.take() {
                self.triggers.reached(now, situation, node);
            }
            let Some(strike) = self.triggers.due(now, events) else {
                return Ok(());
            };
            let (when, fault) = (strike.situation.map(Situation::name), strike.fault);
            self.world
                .note(None, "trigger", || serde_json::json!({ "fault": fault, "when": when }));
            let step = self.world.apply(strike.action.clone());
            let could = !matches!(step.kind, StepKind::Skipped { .. });
            if could {
                self.triggers.applied(now, fault, &strike.action, step.node);
            }
            if let (Some(struck), Some(origin), true) = (&mut self.struck, strike.origin, could) {
                struck.struck(origin);
            }
            self.stepped(&step)?;
        }
    }
}

/// Whether a step can have brought the cluster closer to its recovery: nodes become alike by a message, a sync or what
/// they have applied, and clients are through with their share at a timer of their own.
fn may_recover(step: &Step) -> bool {
    matches!(
        step.kind,
        StepKind::Delivered { .. } | StepKind::Synced { .. } | StepKind::Worked | StepKind::ClientTimer { .. }
    )
}
