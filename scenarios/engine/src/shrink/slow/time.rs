//! Removes time from a slow run: the gaps between its faults and operations.

use super::episodes::list_episodes;
use super::stretches::Stretches;
use super::{Evidence, timeline};
use crate::shrink::change::{Edit, MILLISECOND, changed};
use checker::internal::sort;
use std::ops::Range;

/// A run with more operations loses those in a gap. In one with fewer, they bound the gaps as faults do.
const FEW_OPERATIONS: usize = 8;
/// What is left of a gap at least, in nanoseconds.
const GAP_MIN: u64 = 50 * MILLISECOND;
const GAPS_MAX: usize = 4;

/// Removes nearly all or half of each long gap, the longest first.
pub(in crate::shrink) fn shorter_gaps(evidence: &Evidence<'_>) -> Vec<Edit> {
    let capsule = evidence.capsule;
    let chaos = capsule.scenario.time.chaos_ns;
    let calls = evidence.list_tasks();
    let mut edits: Vec<Edit> = Vec::new();
    for gap in list_gaps(evidence) {
        let length = gap.end - gap.start;
        for left in sort::distinct([GAP_MIN, length / 2].into_iter()) {
            // A small gain is not worth an attempt.
            if length - left < (chaos / 8).max(GAP_MIN) {
                continue;
            }
            let stretches = Stretches::new(capsule, [0..gap.start + left / 2, gap.end - left / 2..chaos]);
            let calls = calls.clone();
            edits.push(Box::new(move |capsule| {
                Some(changed(capsule, |capsule| {
                    timeline::keep_time(capsule, &stretches, &calls);
                }))
            }));
        }
    }
    edits
}

/// Lists the longest times in which no fault and no important operation begins or ends.
fn list_gaps(evidence: &Evidence<'_>) -> Vec<Range<u64>> {
    let capsule = evidence.capsule;
    let chaos = capsule.scenario.time.chaos_ns;
    let mut calls = evidence.list_tasks();
    if calls.len() > FEW_OPERATIONS {
        calls = evidence.list_named();
    }
    let mut times = vec![0, chaos];
    times.extend(calls.iter().flat_map(|call| [call.from, call.until]));
    for episode in list_episodes(evidence) {
        times.extend([episode.time.start, episode.time.end]);
    }
    let times = sort::distinct(times.into_iter().filter(|time| *time <= chaos));
    let mut gaps = Vec::from_iter(times.windows(2).map(|pair| pair[0]..pair[1]));
    gaps.retain(|gap| gap.end - gap.start >= 2 * GAP_MIN);
    sort::by_any_key(&mut gaps, |gap| chaos - (gap.end - gap.start));
    gaps.truncate(GAPS_MAX);
    gaps
}
