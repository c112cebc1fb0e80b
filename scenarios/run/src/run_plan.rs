//! A run as data: the fault schedule, each client's requests and the random decisions. A run plan spells out everything
//! a seed determines, so it can be saved, edited in one place and run without the seed.

use crate::system::Runnable;
use crate::workloads::WorldOf;
use crate::workloads::tasks::Tasks;
use serde::{Deserialize, Serialize};
use simulator::{Decisions, FaultAction, PlannedFault, Time};
use squall_scenario::budget::Damageable;
use squall_scenario::scenario::Flips;
use std::sync::Arc;

/// The maximum number of faults in a run plan.
pub const FAULTS_MAX: usize = 100_000;

/// The inputs of a run. Everything else that happens follows from them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunPlan {
    /// The faults, sorted by time. Faults at the same instant fire in this order.
    pub faults: Vec<ScheduledFault>,
    /// Failures that persist after the fault phase: nodes that never come back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<FaultAction>,
    /// The tasks of each client, indexed by client ID. A client that is not listed does nothing.
    pub clients: Vec<Tasks>,
    /// The operator's commands, if the scenario has an operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub orders: Option<Tasks>,
    /// The nodes whose disks may be damaged.
    #[serde(default)]
    pub damageable: Damageable,
    /// The settings that upgrades flip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flips: Option<Flips>,
    /// The other random choices, such as each message's latency. One that is not listed takes its neutral default:
    /// minimum latency, no loss, no failure.
    #[serde(default)]
    pub decisions: Arc<Decisions>,
}

/// A fault and the time at which it fires.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScheduledFault {
    /// True time in nanoseconds.
    pub at: Time,
    /// The number of events at the same instant that run first. If there are fewer, the fault fires after the last one.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub after: u64,
    /// The action and its target.
    pub action: FaultAction,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks for a reference")]
fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl RunPlan {
    /// Extracts the run plan from a recording world. `struck` is the number of faults applied by the end of the fault
    /// phase, or `None` if that phase has not ended.
    ///
    /// `damageable` and `flips` keep their defaults: they are fixed before the run, and the world does not know them.
    pub fn of<S: Runnable>(world: &WorldOf<S>, struck: Option<usize>) -> Self {
        let mut plan = Self::default();
        for (index, applied) in world.applied().iter().enumerate() {
            let action = applied.fault.action.clone();
            // Every run heals by itself. If a node panics during that, the run is still in its first phase.
            if action == FaultAction::Heal {
                continue;
            }
            if struck.is_none_or(|struck| index < struck) {
                plan.faults.push(ScheduledFault {
                    at: applied.fault.at,
                    after: applied.after,
                    action,
                });
            } else {
                plan.losses.push(action);
            }
        }
        plan.add_strikes(&world.call_faults().struck);
        // Scripted commands are already in the scenario.
        for id in world.clients() {
            let actor = world.client(id);
            if let Some(client) = actor.client() {
                plan.clients.push(client.tasks());
            } else if let Some(operator) = actor.operator() {
                plan.orders.get_or_insert_with(|| operator.tasks());
            }
        }
        plan.set_decisions(world.decisions());
        plan
    }

    /// Adds the strikes at calls, each before the other faults of its instant.
    fn add_strikes(&mut self, strikes: &[PlannedFault]) {
        for PlannedFault { at, action } in strikes.iter().rev().cloned() {
            let place = self.faults.partition_point(|fault| fault.at < at);
            self.faults.insert(place, ScheduledFault { at, after: 0, action });
        }
    }

    /// Keeps the decisions that a replay needs. Apart from [`of`](Self::of), which every system's crate compiles.
    fn set_decisions(&mut self, mut decisions: Decisions) {
        // The draws of the topic `Work` chose the operations and pauses, which the plan lists as tasks instead.
        decisions.retain(|subject, _, _| subject.topic != simulator::Topic::Work);
        self.decisions = Arc::new(decisions);
    }

    /// Returns the faults that fire before any other event at their instant.
    pub fn planned(&self) -> impl Iterator<Item = PlannedFault> + '_ {
        let first = self.faults.iter().filter(|fault| fault.after == 0);
        first.map(|fault| PlannedFault {
            at: fault.at,
            action: fault.action.clone(),
        })
    }

    /// Returns the faults that fire after other events at their instant.
    pub fn afterwards(&self) -> impl Iterator<Item = &ScheduledFault> + '_ {
        self.faults.iter().filter(|fault| fault.after > 0)
    }

    /// Returns the tasks of `client`.
    pub fn tasks_of(&self, client: u16) -> Tasks {
        self.clients.get(usize::from(client)).cloned().unwrap_or_default()
    }

    /// Returns whether any fault redelivers old messages.
    pub fn replays_old(&self) -> bool {
        self.faults
            .iter()
            .any(|fault| matches!(fault.action, FaultAction::Replay { .. }))
    }

    /// Counts the faults and permanent losses, excluding actions that only end a fault.
    pub fn strikes(&self) -> usize {
        let faults = self.faults.iter().filter(|fault| !ends_a_fault(&fault.action));
        faults.count() + self.losses.len()
    }

    /// Counts the holds of threads and the slow sites, which are faults but are listed among the decisions.
    pub fn count_holds(&self) -> usize {
        let subjects = self.decisions.iter().map(|(subject, ..)| subject);
        subjects
            .filter_map(simulator::internal::delays::find_hold_interval)
            .count()
    }

    /// Counts the client operations and operator commands.
    pub fn operations(&self) -> usize {
        let all = self.clients.iter().chain(&self.orders);
        all.map(|tasks| tasks.tasks.len()).sum()
    }
}

/// Returns whether `action` only ends an earlier fault.
pub fn ends_a_fault(action: &FaultAction) -> bool {
    action.describe().is_end
}
