//! Reads a run plan as periods: when each fault begins, how long it is in force, and what it hits.
//!
//! A plan says this in three ways. A fault may carry its duration, a later action may end it, and the end of the fault
//! phase ends all that are left. A strike at a call begins when it hit in the recorded run, however long it had waited.

use crate::capsule::{Capsule, ScheduledFault};
use checker::internal::sort;
use simulator::{Endpoint, FaultAction, NodeId};
use squall_scenario::scenario::{FaultKind, Scenario};

/// A sort of fault, such as `crash`. Faults of one sort differ only in their time, their length and their target.
pub(super) type Sort = &'static str;

/// The sorts of the strikes at calls: those that end a process, and all others.
pub(super) const KILL_AT_CALL: Sort = "kill-at-call";
const AT_CALL: Sort = "call";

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

    pub(super) fn is_strike(&self) -> bool {
        matches!(self.sort, KILL_AT_CALL | AT_CALL)
    }
}

/// Returns the time at which a fault takes effect, in nanoseconds.
pub(super) fn find_onset(fault: &ScheduledFault) -> u64 {
    match &fault.action {
        FaultAction::Call(strike) => fault.at.0.saturating_add(strike.waited.0),
        _ => fault.at.0,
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
        let from = find_onset(fault);
        if fault.action.describe().is_end || is_usual_rate || from > horizon {
            continue;
        }
        let mut until = horizon.min(from.saturating_add(find_own_length(&fault.action)));
        if let Some(end) = fault.action.end(fault.action.node()) {
            let mut meanwhile = faults[index..].iter().take_while(|later| later.at.0 < until);
            until = meanwhile
                .find(|later| later.action == end)
                .map_or(until, |end| end.at.0);
        }
        periods.push(Period {
            index,
            sort: sort_of_action(&fault.action),
            node: find_victim(&fault.action),
            from,
            until,
            is_down: fault.action.describe().takes_node_down,
        });
    }
    sort::by_any_key(&mut periods, |period| period.from);
    periods
}

fn find_victim(action: &FaultAction) -> Option<NodeId> {
    match action {
        // A strike knows only the node of the caller.
        FaultAction::Call(strike) if strike.effect.kills_callee() => None,
        _ => action.node(),
    }
}

/// Returns the nanoseconds after which a fault ends by itself, or `u64::MAX` if it does not.
fn find_own_length(action: &FaultAction) -> u64 {
    match *action {
        FaultAction::CrashLoop { times, up, down, .. } => (up + down).0.saturating_mul(times.into()),
        FaultAction::Wipe { after: lasts, .. }
        | FaultAction::Upgrade {
            restart_after: lasts, ..
        } => lasts.0,
        FaultAction::HoldThread(hold) => hold.resume_after.map_or(u64::MAX, |lasts| lasts.0),
        FaultAction::Call(ref strike) => strike.lasts.0,
        _ => match action.length() {
            Some(span) => span.0,
            None if action.end(action.node()).is_some() || action.describe().takes_node_down => u64::MAX,
            None => 0,
        },
    }
}

pub(super) fn sort_of_action(action: &FaultAction) -> Sort {
    let is_client = |party: &Endpoint| party.node().is_none();
    match action {
        FaultAction::Cut { from, .. } if from.iter().all(is_client) => "cut-clients",
        FaultAction::Call(strike) if strike.effect.kills() => KILL_AT_CALL,
        _ => action.describe().sort,
    }
}

/// Returns whether a scenario's fault at `index` puts actions of this sort into a plan.
pub(super) fn is_source_of(scenario: &Scenario, index: usize, sort: Sort) -> bool {
    let kind = &scenario.faults[index].kind;
    match kind {
        FaultKind::RollingRestart { .. } if scenario.known.processes.is_some() => sort == "stop",
        FaultKind::Partition { clients, .. } => sort == "cut" || *clients && sort == "cut-clients",
        FaultKind::Impair { .. } if kind.target().is_some() => sort == "impair-around",
        FaultKind::Call { .. } => matches!(sort, KILL_AT_CALL | AT_CALL),
        _ => sort == kind.describe().sort.unwrap_or(kind.name()),
    }
}
