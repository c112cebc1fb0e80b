//! The parts of a run's fault phase that an edit keeps, and the slack at its end.

use crate::capsule::Capsule;
use crate::shrink::change::MILLISECOND;
use std::ops::Range;

/// How much later a failure may come after an edit, in nanoseconds.
const SLACK: u64 = 250 * MILLISECOND;

/// The stretches of a fault phase that are kept, in nanoseconds. They are in order, and apart.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Stretches(Vec<Range<u64>>);

impl Stretches {
    /// Joins the `ranges`, and ends them with the capsule's fault phase.
    pub(super) fn new(capsule: &Capsule, ranges: impl IntoIterator<Item = Range<u64>>) -> Self {
        let chaos = capsule.scenario.time.chaos_ns;
        let mut ranges = Vec::from_iter(ranges);
        checker::internal::sort::by_any_key(&mut ranges, |range| range.start);
        let mut joined: Vec<Range<u64>> = Vec::new();
        for range in ranges.into_iter().filter(|range| range.start < chaos) {
            let end = range.end.min(chaos);
            match joined.last_mut() {
                Some(last) if range.start <= last.end => last.end = last.end.max(end),
                _ => joined.push(range.start..end),
            }
        }
        Self(joined)
    }

    pub(super) fn length(&self) -> u64 {
        self.0.iter().map(|range| range.end - range.start).sum()
    }

    pub(super) fn contains(&self, time: u64) -> bool {
        self.0.iter().any(|range| range.contains(&time))
    }

    /// Returns what a time becomes when the stretches follow each other from the start of the run.
    pub(super) fn map(&self, time: u64) -> u64 {
        let within = self
            .0
            .iter()
            .map(|range| time.clamp(range.start, range.end) - range.start);
        // A fault that outlasts the last stretch keeps its length, and ends with the fault phase.
        let beyond = time.saturating_sub(self.0.last().map_or(0, |last| last.end));
        within.sum::<u64>() + beyond
    }
}

/// Lengthens the fault phase if the run has ended within it. The search trims it there, but after an edit the failure
/// may come a little later.
pub(super) fn add_slack(capsule: &mut Capsule) {
    if capsule.outcome.end <= capsule.scenario.time.chaos_ns {
        capsule.scenario.time.chaos_ns += SLACK.max(capsule.scenario.time.chaos_ns / 8);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stretches_follow_each_other_from_the_start() {
        let stretches = Stretches(vec![10..20, 50..60]);
        assert_eq!(stretches.length(), 20);
        let times = [0, 10, 15, 30, 55, 60, 70];
        assert_eq!(times.map(|time| stretches.map(time)), [0, 0, 5, 10, 15, 20, 30]);
    }
}
