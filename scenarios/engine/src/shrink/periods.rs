//! Reads a run plan as periods: when each fault begins, how long it is in force, and what it hits.
//!
//! A plan says this in three ways. A fault may carry its duration, a later action may end it, and the end of the fault
//! phase ends all that are left.

use super::change::span_of;
use crate::capsule::{Capsule, ends_a_fault};
use simulator::supervisor::{Order, ThreadHold};
use simulator::{DiskFault, Duration, Endpoint, FaultAction, NodeId, Target};
use squall_scenario::harness::name_fault;
use squall_scenario::scenario::{FaultKind, Scenario};

/// A sort of fault, such as `crash`. Faults of one sort differ only in their time, their length and their target.
pub(super) type Sort = &'static str;

/// The time for which one fault is in force. Times are in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Period {
    /// The position of the fault in the plan.
    pub index: usize,
    pub sort: Sort,
    /// The node that is hit, or `None` if there are several, or if the run chooses it.
    pub node: Option<NodeId>,
    pub from: u64,
    /// Equal to `from` for a fault that takes no time, such as a step of a clock.
    pub until: u64,
    /// Whether the node's process is not running meanwhile.
    pub is_down: bool,
}

impl Period {
    pub(super) fn length(&self) -> u64 {
        self.until - self.from
    }
}

/// Lists the periods of the faults that begin before `horizon`, in order, and cuts them off there. The end of the
/// fault phase does the same.
pub(super) fn list_periods(capsule: &Capsule, horizon: u64) -> Vec<Period> {
    let horizon = horizon.min(capsule.scenario.time.chaos_ns);
    let faults = &capsule.run_plan.faults;
    let mut periods = Vec::new();
    for (index, fault) in faults.iter().enumerate() {
        // A drift without a duration is a clock's usual rate, which `[clock]` has drawn.
        let is_usual_rate = matches!(fault.action, FaultAction::ClockDrift { lasts: None, .. });
        if ends_a_fault(&fault.action) || is_usual_rate || fault.at.0 > horizon {
            continue;
        }
        let from = fault.at.0;
        let mut until = horizon.min(from.saturating_add(find_own_length(&fault.action)));
        if let Some(end) = find_end(&fault.action) {
            let mut meanwhile = faults[index..].iter().take_while(|later| later.at.0 < until);
            until = meanwhile
                .find(|later| later.action == end)
                .map_or(until, |end| end.at.0);
        }
        periods.push(Period {
            index,
            sort: sort_of_action(&fault.action),
            node: find_node(&fault.action),
            from,
            until,
            is_down: takes_down(&fault.action),
        });
    }
    periods
}

/// Returns the nanoseconds after which a fault ends by itself, or `u64::MAX` if it does not.
fn find_own_length(action: &FaultAction) -> u64 {
    match *action {
        FaultAction::CrashLoop { times, up, down, .. } => (up + down).0.saturating_mul(times.into()),
        FaultAction::Wipe { after: lasts, .. }
        | FaultAction::Upgrade {
            restart_after: lasts, ..
        } => lasts.0,
        _ => match span_of(&mut action.clone()) {
            Some(span) => span.0,
            None if find_end(action).is_some() || takes_down(action) || ThreadHold::of(action).is_some() => u64::MAX,
            None => 0,
        },
    }
}

fn takes_down(action: &FaultAction) -> bool {
    // A stop leaves its node up, and several may be in force on one node. `limits/outages` counts stops. A hold of
    // a thread takes nothing down either.
    Order::of(action).is_none()
        && matches!(
            action,
            FaultAction::Crash { .. }
                | FaultAction::CrashAtDisk { .. }
                | FaultAction::CrashLoop { .. }
                | FaultAction::Wipe { .. }
                | FaultAction::Upgrade { .. }
        )
}

fn find_node(action: &FaultAction) -> Option<NodeId> {
    match action.target() {
        Some(Target::Node(node)) => Some(node),
        _ => None,
    }
}

/// Returns the action that ends this fault, if there is one. A fault may also end sooner by itself.
pub(super) fn find_end(onset: &FaultAction) -> Option<FaultAction> {
    let node = find_node(onset);
    Some(match *onset {
        FaultAction::Cut { id, .. } | FaultAction::Isolate { id, .. } => FaultAction::Mend { id },
        FaultAction::Hold { id, .. } | FaultAction::HoldAround { id, .. } => FaultAction::Release { id },
        FaultAction::Impair { id, .. } | FaultAction::ImpairAround { id, .. } => FaultAction::Restore { id },
        _ if ThreadHold::of(onset).is_some() => return None,
        FaultAction::Crash { .. } | FaultAction::CrashAtDisk { .. } => FaultAction::Restart { node: node? },
        FaultAction::Pause { .. } => FaultAction::Resume { node: node? },
        FaultAction::ClockFreeze { leap, .. } => FaultAction::ClockThaw { node: node?, leap },
        FaultAction::ClockDrift {
            target,
            ppm,
            lasts: Some(_),
        } => FaultAction::ClockDrift {
            target,
            ppm,
            lasts: Some(Duration::ZERO),
        },
        FaultAction::Disk { fault, .. } if fault.lasts().is_some() => FaultAction::MendDisk { node: node? },
        _ => return None,
    })
}

pub(super) fn sort_of_action(action: &FaultAction) -> Sort {
    let is_client = |party: &Endpoint| party.node().is_none();
    match action {
        FaultAction::Cut { from, .. } if from.iter().all(is_client) => "cut-clients",
        FaultAction::HoldAround { chosen, .. } if chosen.count.is_some() => "hold-some",
        _ if Order::of(action).is_some() => action.kind(),
        // The shrinker turns one into the other, to make a crash hit the same write after an edit.
        FaultAction::CrashAtDisk { .. } => "crash",
        FaultAction::Disk { fault, .. } => match fault {
            DiskFault::Error { .. } => "disk-error",
            DiskFault::Full { .. } => "disk-full",
            DiskFault::Stall { .. } => "disk-stall",
            DiskFault::Lie { .. } => "disk-lie",
            DiskFault::Rot | DiskFault::RotTail | DiskFault::Unreadable => "disk-rot",
            DiskFault::Misdirect => "disk-misdirect",
        },
        _ => action.kind(),
    }
}

/// Returns whether a scenario's fault at `index` puts actions of this sort into a plan.
pub(super) fn is_source_of(scenario: &Scenario, index: usize, sort: Sort) -> bool {
    let kind = &scenario.faults[index].kind;
    match kind {
        FaultKind::RollingRestart { .. } if scenario.known.processes.is_some() => sort == "stop",
        FaultKind::Partition { clients, .. } => sort == "cut" || *clients && sort == "cut-clients",
        FaultKind::CutLinks { .. } => sort == "cut",
        FaultKind::OneWay { .. } => sort == "isolate",
        FaultKind::Impair { .. } if kind.target().is_some() => sort == "impair-around",
        FaultKind::Clog { .. } | FaultKind::SwizzleClog { .. } => sort == "hold-around",
        FaultKind::ClogLink { .. } => sort == "hold",
        FaultKind::Hold { .. } => sort == "hold-some",
        FaultKind::ReplayOld { .. } => sort == "replay",
        FaultKind::RollingRestart { .. } | FaultKind::PowerLoss { .. } | FaultKind::CrashAtDisk { .. } => {
            sort == "crash"
        }
        _ => sort == name_fault(scenario, index),
    }
}
