//! The scripted events of a run that did not happen once and at their time, each with the reason.
//!
//! A scripted event is a fault or an operator's command to which the scenario gives a fixed time, or a fault `call`.
//!
//! A crash is skipped if its node is down or `max_down` is reached, and a pause or a freeze if its node already has
//! one. A disk stall or a drift replaces an earlier one. A command is retried until it is acknowledged or the faults
//! end. A fault without a `target` may hit a spare that has not joined. It then has no effect, and is not reported.

use super::Run;
use crate::activity::{Activity, Counter};
use crate::nemesis::{EffectEvidence, FaultOrigin, explain_unmatched, list_turns};
use crate::run_plan::RunPlan;
use crate::system::Runnable;
use serde::Serialize;
use simulator::{Duration, FaultAction, SkipReason};
use squall_base::plain;
use squall_scenario::mixing::list_added;
use squall_scenario::scenario::{FaultKind, Fires, Order, Rolled, When, order_path};
use std::fmt;

/// A fault or a command that did not happen as the scenario has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct Deviation {
    /// The dotted path of its section, such as `fault.1` or `operator.0`.
    pub path: String,
    /// What was to happen, such as `crash at 1.2s`.
    pub event: String,
    /// What happened instead, and why.
    pub outcome: String,
}

impl fmt::Display for Deviation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` ({}) {}", self.path, self.event, self.outcome)
    }
}

impl Deviation {
    /// Returns the strikes of a plan whose call its run has never made. A change of the program may have renamed it.
    #[inline]
    pub fn list_gone_strikes(plan: &RunPlan, counts: &Activity) -> Vec<Self> {
        let mut gone = Vec::new();
        for fault in &plan.faults {
            if let FaultAction::Call(strike) = &fault.action
                && Counter::CallMade.get(counts, &strike.call) == 0
            {
                gone.push(Self {
                    path: "plan".to_owned(),
                    event: format!("{} at `{}`", strike.effect.name(), plain::line(&strike.call)),
                    outcome: "never struck: this run did not make that call".to_owned(),
                });
            }
        }
        gone
    }
}

impl<S: Runnable> Run<'_, S> {
    /// Returns the deviations so far, faults first.
    pub(super) fn list_deviations(&self) -> Vec<Deviation> {
        let mut deviations = Vec::new();
        for index in 0..self.scenario.faults.len() {
            let deviation = self.find_skips(index).or_else(|| self.find_shortfall(index));
            deviations.extend(deviation.or_else(|| self.find_unmatched(index)));
        }
        // Each scripted command has an operator of its own, in the scenario's order.
        let operators = self
            .world
            .clients()
            .filter_map(|client| self.world.client(client).scripted());
        for (index, (operator, scripted)) in operators.zip(&self.scenario.orders).enumerate() {
            if let Some(outcome) = operator.find_deviation(self.world.now()) {
                deviations.push(Deviation {
                    outcome,
                    path: order_path(self.scenario, index),
                    event: format!("{} at {}", describe(&scripted.order), Duration(scripted.at_ns)),
                });
            }
        }
        deviations
    }

    /// Returns the deviation of the scenario's fault number `index`, if the world has refused to apply it.
    fn find_skips(&self, index: usize) -> Option<Deviation> {
        // One fault may become several actions in the world's plan. `origins` names the fault of each action.
        let mut reasons: Vec<SkipReason> = Vec::new();
        for (action_index, origin) in self.origins.iter().enumerate() {
            if origin.is_some_and(|origin| origin.fault == index) {
                reasons.extend(self.world.why_skipped(action_index));
            }
        }
        // Actions that were triggered during the run are not in that plan, and `fault_effects` has their skips.
        let of_plan = reasons.first().map(|reason| (reasons.len(), *reason));
        let (count, reason) = of_plan.or_else(|| self.fault_effects.as_ref()?.skips_of(index))?;
        let fault = &self.scenario.faults[index];
        let kind = fault.kind.name();
        let planned = self.origins.iter().flatten().filter(|origin| origin.fault == index);
        let is_never_met =
            matches!(fault.kind, FaultKind::Stop { .. }) && fault.fires != Fires::Off && count == planned.count();
        let event = match (fault.when, fault.kind, reason) {
            (When::At { ns }, ..) => format!("{kind} at {}", Duration(ns)),
            (_, FaultKind::Pause { .. } | FaultKind::HoldThread { .. }, SkipReason::AlreadySo) => kind.to_owned(),
            // That is most likely a wrong `target`, as the child of a process that has none.
            (When::Every(_), _, SkipReason::NoTarget) if is_never_met => kind.to_owned(),
            // Any other fault that repeats is meant to fire only where it can.
            _ => return None,
        };

        let mut whys = vec![self.explain_skip(reason, index)];
        for other in reasons.into_iter().map(|reason| self.explain_skip(reason, index)) {
            if !whys.contains(&other) {
                whys.push(other);
            }
        }
        let why = whys.join(", or ");
        // These kinds have one action for each node, so `count` is a number of nodes.
        let is_one_group = !fault.kind.group().is_empty() && matches!(fault.when, When::At { .. });
        let hits_each = is_one_group
            || matches!(
                fault.kind,
                FaultKind::PowerLoss { .. } | FaultKind::RollingRestart { .. } | FaultKind::Upgrade { .. }
            );
        let extent = if hits_each {
            format!(" on {count} of the nodes")
        } else if count == 1 {
            String::new()
        } else {
            format!(" {count} times")
        };
        Some(Deviation {
            path: format!("fault.{index}"),
            event,
            outcome: format!("was skipped{extent}: {why}"),
        })
    }

    /// Says why the world has skipped an action of the fault number `index`, in the terms of the scenario.
    fn explain_skip(&self, reason: SkipReason, index: usize) -> String {
        match (reason, self.scenario.faults[index].kind) {
            (SkipReason::TooManyDown, FaultKind::Stop { .. }) => "its `max_down` left no room for it".to_owned(),
            (SkipReason::NoTarget, FaultKind::Stop { target, .. }) if target.is_of_child => {
                "no process of its `target` was ready and had a child".to_owned()
            }
            (SkipReason::NoTarget, FaultKind::Stop { .. }) => "no running process matched its `target`".to_owned(),
            (SkipReason::NoTarget, FaultKind::HoldThread { target, .. })
                if target != squall_scenario::scenario::Target::Observed =>
            {
                format!("no running thread of {target} was the last on its node to reach a situation")
            }
            (SkipReason::NoTarget, FaultKind::HoldThread { .. }) => {
                "the process that had reached its situation had ended".to_owned()
            }
            (SkipReason::TooManyDown, _) => {
                let most = self.scenario.max_down(self.draw.all_nodes().into());
                format!("`max_down` allows {most} of the nodes to be down, and no more")
            }
            (SkipReason::NoTarget, _) => "no running node matched its `target`".to_owned(),
            (SkipReason::NothingSettled, _) => {
                "no data (of its `file` and `region`, if it has them) had been durable for `disk.rot_age`".to_owned()
            }
            (SkipReason::AlreadySo, kind) => kind.describe().why_pointless.to_owned(),
        }
    }

    /// Returns the deviation of the scripted fault number `index` if, by the end of the fault phase, it had not reached
    /// all its nodes or had hit nothing.
    fn find_shortfall(&self, index: usize) -> Option<Deviation> {
        let fault = &self.scenario.faults[index];
        let When::At { ns } = fault.when else { return None };
        let origins = self.origins.iter().flatten();
        let planned: Vec<&FaultOrigin> = origins.filter(|origin| origin.fault == index).collect();
        // If the run ended during its fault phase, the fault might still have taken effect.
        if planned.is_empty() || self.world.now() < self.faults_end {
            return None;
        }
        let is_upgrade = matches!(fault.kind, FaultKind::Upgrade { .. });
        let count_turns =
            |name| list_turns(self.scenario.known.processes, self.draw.all_nodes(), name, is_upgrade).len();
        let nodes = match fault.kind {
            FaultKind::RollingRestart { rolled, .. } | FaultKind::Upgrade { rolled, .. } => match rolled {
                Rolled::Nodes => count_turns(None),
                Rolled::Process(name) => count_turns(Some(name)),
                // The scenario has asked for no particular nodes.
                Rolled::AnyProcess => 0,
            },
            _ => 0,
        };
        let had_no_effect = |origin: &&FaultOrigin| match origin.shows_as {
            // Applying such an action is its effect.
            EffectEvidence::AtOnce => false,
            EffectEvidence::Link(id) => !self.world.is_effective(id),
            EffectEvidence::Strike => !self.world.call_faults().has_struck(index),
            EffectEvidence::Class(classes) => classes.iter().all(|class| self.world.exposure().count(*class) == 0),
        };
        let outcome = match fault.kind {
            _ if planned.len() < nodes => {
                format!(
                    "had reached {} of the {nodes} nodes when `time.chaos` ended",
                    planned.len()
                )
            }
            // One action with an effect is enough. The arms below explain why there was none.
            _ if !planned.iter().all(had_no_effect) => return None,
            FaultKind::CrashAtDisk { .. } => {
                "never fired: its node made too few disk operations before `time.chaos` ended; lower `within`"
                    .to_owned()
            }
            FaultKind::DiskMisdirect { .. } => {
                "never fired: its node made no write that could go astray before `time.chaos` ended".to_owned()
            }
            FaultKind::DiskFull { .. } => "had no effect: no write or sync of its node needed more space".to_owned(),
            FaultKind::DiskError { .. } | FaultKind::DiskStall { .. } => {
                "had no effect: its node made no sync while it lasted".to_owned()
            }
            FaultKind::Isolate { clients: false, .. }
            | FaultKind::OneWay { clients: false, .. }
            | FaultKind::Clog { clients: false, .. }
                if self.scenario.known.processes.is_some() =>
            {
                "met no message between nodes; add `clients = true` for those of clients and tests".to_owned()
            }
            _ if matches!(planned[0].shows_as, EffectEvidence::Link(_)) => {
                "met no message: none was sent there, or another fault had already stopped it".to_owned()
            }
            _ => return None,
        };
        Some(Deviation {
            path: format!("fault.{index}"),
            event: format!("{} at {}", fault.kind.name(), Duration(ns)),
            outcome,
        })
    }

    /// Returns the deviation of the fault number `index` if it is a `call` that had not struck when the faults ended.
    fn find_unmatched(&self, index: usize) -> Option<Deviation> {
        let fault = &self.scenario.faults[index];
        let calls = self.world.call_faults();
        // A user's `fires = "off"` allows a run without a strike, but the pattern may be mistyped all the same.
        let is_mixed_in = list_added(self.scenario).any(|(added, _)| added == index);
        let is_call = matches!(fault.kind, FaultKind::Call { .. });
        if !is_call || is_mixed_in || calls.has_struck(index) || self.world.now() < self.faults_end {
            return None;
        }
        let order = calls.orders.iter().find(|it| it.order.fault == index);
        let event = match order.map(|it| it.since.0) {
            None | Some(0) => "call".to_owned(),
            Some(ns) => format!("call from {} on", Duration(ns)),
        };
        Some(Deviation {
            path: format!("fault.{index}"),
            event,
            outcome: format!(
                "never struck: {}",
                explain_unmatched(fault, order.is_some(), &self.count_activity())?
            ),
        })
    }
}

fn describe(order: &Order) -> String {
    match order {
        Order::Add(node) => format!("add n{node}"),
        Order::AddLearner(node) => format!("add_learner n{node}"),
        Order::Remove(node) => format!("remove n{node}"),
        Order::Members { .. } => "members".to_owned(),
        Order::Transfer(node) => format!("transfer to n{node}"),
        Order::Campaign(node) => format!("campaign of n{node}"),
    }
}
