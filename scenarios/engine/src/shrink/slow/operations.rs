//! Removes operations from a slow run. Each that is kept begins when it did.

use super::episodes::{list_episodes, measure_wait};
use super::stretches::add_slack;
use super::{Evidence, timeline};
use crate::capsule::Capsule;
use crate::shrink::change::{Edit, changed};
use serde_json::Value;
use squall_run::timetable::Call;

/// How many of the operations before a fault or a failure are tried alone.
const LAST_COUNTS: [usize; 3] = [1, 4, 16];

/// Keeps only a few operations that may be enough for the failure, the fewest first.
pub(in crate::shrink) fn likely_operations(evidence: &Evidence<'_>) -> Vec<Edit> {
    let capsule = evidence.capsule;
    let tasks = evidence.list_tasks();
    let named = evidence.list_named();
    let mut guesses = vec![Vec::new()];
    if let (Some(first), Some(last)) = (named.first(), named.last()) {
        let keys: Vec<Option<Value>> = named.iter().map(|call| find_key(capsule, call)).collect();
        let of_keys = select(&tasks, |call| keys.contains(&find_key(capsule, call)));
        // What the first has found in its key was put there just before.
        let earlier = select(&of_keys, |call| call.from < first.from);
        guesses.extend(LAST_COUNTS.map(|count| take_last(&earlier, count)));
        guesses.push(select(&tasks, |call| (first.from..=last.from).contains(&call.from)));
        guesses.push(select(&of_keys, |call| call.from <= last.from));
    } else {
        // A test or a panic names none. It may need a little data, or an operation that the last fault has hit.
        let last_fault = list_episodes(evidence).last().map(|episode| episode.periods[0]);
        let onset = last_fault.map_or(u64::MAX, |period| period.from + measure_wait(evidence, &period));
        let earlier = select(&tasks, |call| call.from <= onset);
        guesses.extend(LAST_COUNTS.map(|count| take_last(&earlier, count)));
        let later = select(&tasks, |call| call.until >= onset);
        guesses.push(later.into_iter().take(capsule.run_plan.clients.len()).collect());
    }
    for client in 0..capsule.run_plan.clients.len() {
        guesses.push(select(&tasks, |call| call.client == client));
    }
    let mut choices: Vec<Vec<Call>> = Vec::new();
    for guess in guesses {
        let choice = select(&tasks, |call| named.contains(call) || guess.contains(call));
        // Smaller gains are left to `cuts::fewer_operations`.
        if choice.len() < tasks.len() && choice.len() <= tasks.len() * 2 / 3 && !choices.contains(&choice) {
            choices.push(choice);
        }
    }
    checker::internal::sort::by_any_key(&mut choices, Vec::len);
    choices.into_iter().map(keep_only).collect()
}

fn keep_only(kept: Vec<Call>) -> Edit {
    Box::new(move |capsule| {
        Some(changed(capsule, |capsule| {
            timeline::keep_operations(capsule, &kept);
            add_slack(capsule);
        }))
    })
}

fn select(calls: &[Call], is_kept: impl Fn(&Call) -> bool) -> Vec<Call> {
    calls.iter().copied().filter(is_kept).collect()
}

fn take_last(calls: &[Call], count: usize) -> Vec<Call> {
    calls[calls.len().saturating_sub(count)..].to_vec()
}

fn find_key(capsule: &Capsule, call: &Call) -> Option<Value> {
    let operation = &capsule.run_plan.clients[call.client].tasks[call.task].operation;
    serde_json::to_value(operation).ok()?.get("key").cloned()
}
