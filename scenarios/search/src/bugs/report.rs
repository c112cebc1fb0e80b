//! Statistics over one bug's trials: how often it was found, by which oracle, and quantiles of the cost.
//!
//! A trial that ran out of its budget is *censored*: we know only that finding the bug would have cost more.

use super::{Finding, Trial};
use serde::Serialize;
use squall_engine::checker::internal::sort;
use squall_run::recovery::RECOVERS;
use squall_run::run::LINEARIZABLE;
use squall_run::system::PlantedBug;

/// The trials of one bug, in the order of their ranges.
#[derive(Clone, Debug, Serialize)]
pub struct BugReport {
    /// The bug that was enabled in these trials.
    pub bug: &'static PlantedBug,
    /// The trials that checked every property.
    pub trials: Vec<Trial>,
    /// The trials that checked only what clients see.
    pub blind: Vec<Trial>,
}

/// A quantile over trials, some of which may be censored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case", tag = "is", content = "value")]
pub enum Quantile {
    /// The trial at this rank found the bug at this cost.
    Exactly(u64),
    /// The trial at this rank is censored, so its cost is only a lower bound.
    MoreThan(u64),
}

impl BugReport {
    pub(super) fn new(bug: &'static PlantedBug) -> Self {
        Self {
            bug,
            trials: Vec::new(),
            blind: Vec::new(),
        }
    }

    /// Inserts a trial in the order of the seed ranges, whatever the order in which the threads finish.
    pub(super) fn add(&mut self, blind: bool, trial: Trial) {
        let trials = if blind { &mut self.blind } else { &mut self.trials };
        let at = trials.partition_point(|other| other.first_seed < trial.first_seed);
        trials.insert(at, trial);
    }

    /// Returns the number of trials that found the bug.
    pub fn times_found(&self) -> usize {
        findings(&self.trials).count()
    }

    /// Returns the number of those trials that ended only because a conformance check saw the behaviour change.
    pub fn times_changed(&self) -> usize {
        findings(&self.trials)
            .filter(|finding| finding.is_conformance())
            .count()
    }

    /// Returns a copy in which a trial counts as censored if it only saw the behaviour change, and no harm.
    #[must_use]
    pub fn censor_changes(&self) -> Self {
        let mut report = self.clone();
        for trial in &mut report.trials {
            trial.found.take_if(|finding| finding.is_conformance());
        }
        report
    }

    /// Returns the number of blind trials that found the bug.
    pub fn times_found_blind(&self) -> usize {
        findings(&self.blind).count()
    }

    /// Returns whether blind trials found the bug, but only by clients that were never served again.
    pub fn is_only_an_outage(&self) -> bool {
        self.times_found_blind() > 0 && findings(&self.blind).all(|finding| finding.property == RECOVERS)
    }

    /// Returns whether a client could have seen the bug, as a non-linearizable history or a failure to recover.
    pub fn is_visible(&self) -> bool {
        let mut all = findings(&self.blind).chain(findings(&self.trials));
        all.any(|finding| finding.property == LINEARIZABLE || finding.property == RECOVERS)
    }

    /// Returns the first finding with the most frequent pair of scenario and property.
    pub fn typical(&self) -> Option<&Finding> {
        // `max_by_key` returns the last maximum, so reverse to get the first.
        findings(&self.trials).rev().max_by_key(|finding| {
            findings(&self.trials)
                .filter(|other| other.scenario == finding.scenario && other.property == finding.property)
                .count()
        })
    }

    /// Returns the given percentile of runs (one seed each) until detection, or `None` if there are no trials.
    pub fn runs(&self, percent: usize) -> Option<Quantile> {
        quantile(&self.trials, percent, |trial| trial.runs)
    }

    /// Returns the given percentile of CPU time until detection, in microseconds.
    pub fn cpu_us(&self, percent: usize) -> Option<Quantile> {
        quantile(&self.trials, percent, |trial| trial.cpu_us)
    }

    /// Returns the given percentile of CPU time until detection in blind trials, in microseconds.
    pub fn blind_cpu_us(&self, percent: usize) -> Option<Quantile> {
        quantile(&self.blind, percent, |trial| trial.cpu_us)
    }
}

/// Returns the median over all bugs of the median CPU time until detection, in microseconds, or `None` if there are no
/// bugs. Bugs found in fewer than half of their trials rank last.
pub fn median_of_medians<'a>(reports: impl IntoIterator<Item = &'a BugReport>) -> Option<Quantile> {
    let mut medians: Vec<Quantile> = reports.into_iter().filter_map(|report| report.cpu_us(50)).collect();
    sort::by_any_key(&mut medians, |median| match *median {
        Quantile::Exactly(value) => (false, value),
        Quantile::MoreThan(value) => (true, value),
    });
    // Of an even number, take the lower of the two in the middle.
    let middle = medians.len().checked_sub(1)? / 2;
    Some(medians[middle])
}

fn findings(trials: &[Trial]) -> impl DoubleEndedIterator<Item = &Finding> {
    trials.iter().filter_map(|trial| trial.found.as_ref())
}

/// Computes a nearest-rank quantile, ranking censored trials after all others.
fn quantile(trials: &[Trial], percent: usize, cost: impl Fn(&Trial) -> u64) -> Option<Quantile> {
    let mut values: Vec<(bool, u64)> = trials
        .iter()
        .map(|trial| (trial.found.is_none(), cost(trial)))
        .collect();
    // Each value is `(is_censored, cost)`, and `false` sorts first.
    sort::ascending(&mut values);
    let rank = (values.len() * percent).div_ceil(100).max(1);
    let &(is_censored, value) = values.get(rank - 1)?;
    Some(if is_censored {
        Quantile::MoreThan(value)
    } else {
        Quantile::Exactly(value)
    })
}
