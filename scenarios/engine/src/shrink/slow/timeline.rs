//! Keeps only some of a run's faults, operations and time, and leaves what is kept as far apart as it was.

use super::holds;
use super::stretches::Stretches;
use crate::capsule::Capsule;
use crate::shrink::change::{CHAOS_MIN, MILLISECOND};
use crate::shrink::periods::{Period, find_onset, list_periods};
use simulator::{Duration, FaultAction};
use squall_run::timetable::Call;

/// Removes the faults that are not `kept`, with the actions that end them.
pub(super) fn keep_faults(capsule: &mut Capsule, kept: &[Period]) {
    let all = list_periods(capsule, u64::MAX);
    let faults = std::mem::take(&mut capsule.run_plan.faults);
    let mut ends = Vec::new();
    for period in kept {
        let onset = &faults[period.index].action;
        ends.extend(onset.end(onset.node()).map(|end| (period.until, end)));
    }
    for (index, fault) in faults.into_iter().enumerate() {
        let is_kept = if fault.action.describe().is_end {
            ends.iter().any(|(at, end)| *at == fault.at.0 && *end == fault.action)
        } else {
            // An action without a period, such as the usual rate of a clock, is no fault to choose from.
            kept.iter().any(|period| period.index == index) || all.iter().all(|period| period.index != index)
        };
        if is_kept {
            capsule.run_plan.faults.push(fault);
        }
    }
}

/// Removes the operations that are not `kept`. The others begin when they did, if each takes as long as it did.
pub(super) fn keep_operations(capsule: &mut Capsule, kept: &[Call]) {
    for (client, list) in capsule.run_plan.clients.iter_mut().enumerate() {
        let old = std::mem::take(&mut list.tasks);
        let mut free_at = 0;
        for call in kept.iter().filter(|call| call.client == client) {
            let mut task = old[call.task].clone();
            task.pause = Duration(call.from.saturating_sub(free_at));
            list.tasks.push(task);
            free_at = call.until;
        }
        // A long rest would delay the last reads of a short run.
        list.rest = Duration::ZERO;
    }
}

/// Removes the time outside the `stretches`, and those of the `calls` that begin there. No other operation is kept.
pub(super) fn keep_time(capsule: &mut Capsule, stretches: &Stretches, calls: &[Call]) {
    let mut kept = Vec::new();
    for call in calls.iter().filter(|call| stretches.contains(call.from)) {
        kept.push(Call {
            from: stretches.map(call.from),
            until: stretches.map(call.until),
            ..*call
        });
    }
    keep_operations(capsule, &kept);
    for fault in &mut capsule.run_plan.faults {
        let from = fault.at.0;
        let onset = find_onset(fault);
        fault.at.0 = stretches.map(from);
        if let FaultAction::Call(strike) = &mut fault.action {
            strike.waited.0 = stretches.map(onset) - fault.at.0;
        }
        if let Some(span) = fault.action.length_mut() {
            let moved = stretches.map(from.saturating_add(span.0)) - fault.at.0;
            span.0 = span.0.min(moved.max(MILLISECOND));
        }
    }
    holds::keep_time(capsule, stretches);
    for scripted in &mut capsule.scenario.orders {
        scripted.at_ns = stretches.map(scripted.at_ns);
    }
    let chaos = stretches.length().max(CHAOS_MIN);
    capsule.run_plan.faults.retain(|fault| fault.at.0 <= chaos);
    capsule.scenario.end_faults_at(chaos);
}
