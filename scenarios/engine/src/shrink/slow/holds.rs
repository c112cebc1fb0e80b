//! Removes holds of threads and slow sites. Each is one decision, whose number says when it was drawn.

use super::Evidence;
use super::stretches::{Stretches, add_slack};
use crate::capsule::Capsule;
use crate::shrink::change::{Edit, changed};
use crate::shrink::cuts::list_chunks;
use simulator::internal::delays::find_hold_interval;
use simulator::{DecisionIndex, Subject};
use squall_scenario::scenario::SettingValue;
use std::sync::Arc;

/// The most chunks of one size.
const CHUNKS_MAX: usize = 16;

pub(in crate::shrink) fn count(capsule: &Capsule) -> usize {
    capsule.run_plan.count_holds()
}

/// Removes all holds, and turns them off so that fresh decisions have none either.
pub(in crate::shrink) fn without_holds(capsule: &Capsule) -> Capsule {
    let mut smaller = capsule.clone();
    retain(&mut smaller, |_, _| false);
    for (at, setting, value) in capsule.scenario.settings.each(&capsule.scenario.known) {
        if setting.is_noise() && value == SettingValue::Flag(true) {
            smaller.scenario.settings.set(at, SettingValue::Flag(false));
        }
    }
    smaller
}

/// Removes all holds, or else chunks of them. The earliest go first, since a race mostly shows at once.
pub(in crate::shrink) fn fewer_holds(evidence: &Evidence<'_>) -> Vec<Edit> {
    let mut holds = Vec::new();
    for (subject, place, _) in evidence.capsule.run_plan.decisions.iter() {
        if let Some(interval) = find_hold_interval(subject) {
            holds.push((u64::from(place.number) * interval, subject, place));
        }
    }
    checker::internal::sort::by_any_key(&mut holds, |(time, ..)| *time);
    let mut edits: Vec<Edit> = Vec::new();
    for (from, to) in list_chunks(holds.len(), CHUNKS_MAX) {
        let gone = Vec::from_iter(holds[from..to].iter().map(|(_, subject, place)| (*subject, *place)));
        edits.push(Box::new(move |capsule| {
            let mut smaller = changed(capsule, add_slack);
            retain(&mut smaller, |subject, place| !gone.contains(&(subject, place)));
            Some(if count(&smaller) == 0 {
                without_holds(&smaller)
            } else {
                smaller
            })
        }));
    }
    edits
}

/// Keeps the holds for which `keep` returns true, and all other decisions.
fn retain(capsule: &mut Capsule, keep: impl Fn(Subject, DecisionIndex) -> bool) {
    let decisions = Arc::make_mut(&mut capsule.run_plan.decisions);
    decisions.retain(|subject, place, _| find_hold_interval(subject).is_none() || keep(subject, place));
}

/// Moves the holds with their time. Those outside the `stretches` go, unless they are so few that each may be needed.
pub(super) fn keep_time(capsule: &mut Capsule, stretches: &Stretches) {
    let are_few = are_few(capsule);
    let old = Arc::clone(&capsule.run_plan.decisions);
    retain(capsule, |_, _| false);
    let new = Arc::make_mut(&mut capsule.run_plan.decisions);
    for (subject, mut place, value) in old.iter() {
        let Some(interval) = find_hold_interval(subject) else {
            continue;
        };
        let time = u64::from(place.number) * interval;
        if are_few || stretches.contains(time) {
            place.number = (stretches.map(time) / interval) as u32;
            // Several may have moved to one time.
            while new.get(subject, place).is_some() {
                place.number += 1;
            }
            new.insert(subject, place, value);
        }
    }
}

/// Returns whether a run has some holds, but fewer than fresh decisions would draw in the shortest run.
pub(in crate::shrink) fn are_few(capsule: &Capsule) -> bool {
    (1..=8).contains(&count(capsule))
}
