//! What a run does about the restarts of hosted programs: those that a failed sync calls for, the soak that waits for a
//! late crash, and the losses that a restart explains.

use super::judgement::Judgement;
use super::{Checked, Run};
use crate::system::Runnable;
use crate::system::hooks::HostHooks;
use crate::system::own_workload::{Loss, OperationRecord, OwnWorkload};
use crate::verdict::Failure;
use crate::workloads::history;
use checker::history::History;
use checker::internal::sort;
use simulator::internal::supervisor::{Restart, Shutdown};
use simulator::{Duration, FaultAction, FaultClass, NodeId, Target, Time};

/// The subject under which a report counts a [`Loss::Allowed`].
pub(super) const ALLOWED_LOSS: &str = "a restart lost confirmed writes, as `system.durable` allows";

/// The faults that hold up no shutdown.
const HARMLESS: [FaultClass; 5] = [
    FaultClass::Crash,
    FaultClass::Restart,
    FaultClass::Upgrade,
    FaultClass::Reorder,
    FaultClass::ClockOffset,
];

impl<S: Runnable> Run<'_, S> {
    /// Restarts the nodes that may stay broken otherwise, as their operator would. Call it when the faults have ended.
    pub(super) fn restart_broken_nodes(&mut self) -> Checked {
        for node in self.world.nodes() {
            let hooks = self.system.host_hooks();
            if self.world.process(node).is_some_and(|it| hooks.needs_restart(it)) {
                // The nodes that are down come back first, or `max_down` might leave no room.
                self.run_until(self.faults_end)?;
                // A replay finds the same need, so the run plan must not have this crash.
                let step = self.world.apply_unrecorded(FaultAction::Crash {
                    target: Target::Node(node),
                    restart_after: Some(Duration::ZERO),
                });
                self.check_step(&step)?;
            }
        }
        Ok(())
    }

    /// Lets a cluster that has recovered run on, so that a late crash shows.
    pub(super) fn soak(&mut self) -> Checked {
        let length = self.system.host_hooks().soak(self.scenario);
        if length == Duration::ZERO {
            return Ok(());
        }
        let end = self.world.now() + length;
        self.run_until(end.min(Time(self.scenario.time.max_time_ns)))
    }

    fn run_until(&mut self, end: Time) -> Checked {
        while let Some(step) = self.world.step_until(end) {
            self.check_step(&step)?;
        }
        self.world
            .halted()
            .map_or(Ok(()), |halt| Err(Box::new(Failure::halted(&halt))))
    }

    /// Asks the system's own workload whether a restart explains the run's failure.
    pub(super) fn find_loss(&self, failure: &Failure) -> Option<Loss> {
        let own = self.own_workload.as_deref()?;
        let judge = |records: &[OperationRecord]| self.judge_records(own, records);
        match own.excuse(failure, &self.list_records(), &self.list_restarts(), &judge)? {
            // Whoever lists the loss among the known failures has called it a bug.
            Loss::Unclaimed(_) if failure.is_known(self.scenario) => None,
            loss => Some(loss),
        }
    }

    /// Asks that workload for a history which `squall check` excuses as the run has.
    pub(super) fn record_excused(&self) -> Option<History> {
        let own = self.own_workload.as_deref()?;
        let mut history = own.record_excused(&self.list_records(), &self.list_restarts())?;
        history.set_simulated_clients(self.draw.clients);
        Some(history)
    }

    fn list_restarts(&self) -> Vec<Restart> {
        let mut restarts = self
            .system
            .host_hooks()
            .list_restarts(self.world.node_config(NodeId(0)));
        restarts.extend(self.world.restarts());
        sort::by_any_key(&mut restarts, |restart| (restart.at, restart.node, restart.shutdown));
        // A pause, a stalled disk or a cut link may have used up a grace period. Otherwise the process had its chance.
        let mut disturbing = FaultClass::ALL.into_iter().filter(|class| !HARMLESS.contains(class));
        let is_disturbed = disturbing.any(|class| self.world.exposure().count(class) > 0);
        for restart in restarts.iter_mut().filter(|it| it.shutdown == Shutdown::Overdue) {
            restart.shutdown = if is_disturbed { Shutdown::Kill } else { Shutdown::Gentle };
        }
        restarts
    }

    /// Checks these operations as the run checks its own.
    fn judge_records(&self, own: &dyn OwnWorkload, records: &[OperationRecord]) -> Option<Failure> {
        let mut kept: Vec<&OperationRecord> = records.iter().collect();
        kept.retain(|record| !record.is_refused() || own.records_refusal(&record.operation));
        let mut failure = if own.follows_model() {
            let seen = history::history(kept, &self.effects, self.draw.clients);
            Judgement::of(self.scenario.workload.model, &seen).failure()?
        } else {
            own.judge(&kept, &self.record_with(own, &kept))?
        };
        self.explain_refusals(own, &mut failure);
        Some(failure)
    }
}
