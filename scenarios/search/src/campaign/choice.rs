//! Chooses the scenario to run next.
//!
//! Each scenario gets events in proportion to its weight: the one with the fewest events per weight runs next. Events
//! are a machine-independent proxy for time. A scenario weighs more if it is new, failed recently, or reaches rare
//! *situations*: named states of the cluster, such as a split vote.

use super::Ledger;
use squall_engine::internal::tally::Tally;

/// The number of nights that count as recent.
const RECENT_NIGHTS: usize = 3;
/// A situation or fault is rare if it occurs in fewer than one in this many runs.
const RARE: u64 = 100;
/// The minimum number of runs before anything counts as rare.
const RUNS_LEAST: u64 = 10 * RARE;

/// A reason to give a scenario extra weight.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reason {
    /// The scenario has never been run.
    New,
    /// The scenario failed in one of the last three nights.
    FailedLately,
    /// The scenario reached a situation or injected a fault that occurs in fewer than 1% of all runs.
    ReachesRare,
}

impl Reason {
    /// Returns the multiplier for the scenario's weight.
    pub fn factor(self) -> u64 {
        match self {
            Self::New | Self::FailedLately => 3,
            Self::ReachesRare => 2,
        }
    }

    /// Returns a short description.
    pub fn about(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::FailedLately => "failed lately",
            Self::ReachesRare => "reaches what is rare",
        }
    }
}

/// Returns the reasons to give this scenario extra weight, from what the `ledger` has recorded of earlier nights.
pub fn reasons(ledger: &Ledger, scenario: &str) -> Vec<Reason> {
    let mut own = Tally::default();
    let mut all = Tally::default();
    for past in &ledger.nights {
        if let Some(tally) = past.scenarios.get(scenario) {
            own.merge(tally);
        }
        all.merge(&past.total());
    }
    if own.runs == 0 {
        return vec![Reason::New];
    }
    let mut reasons = Vec::new();
    let latest_nights = ledger.nights.iter().rev().take(RECENT_NIGHTS);
    if latest_nights
        .filter_map(|past| past.scenarios.get(scenario))
        .any(|tally| tally.failed > 0)
    {
        reasons.push(Reason::FailedLately);
    }
    if reaches_something_rare(&own, &all) {
        reasons.push(Reason::ReachesRare);
    }
    reasons
}

/// Returns whether a scenario's `own` runs had a situation or a fault that is rare among `all` runs.
fn reaches_something_rare(own: &Tally, all: &Tally) -> bool {
    if all.runs < RUNS_LEAST {
        return false;
    }
    let mut situations = own.runs_with_situation.iter();
    let mut faults = own.runs_with_fault.iter();
    situations.any(|(situation, runs)| runs > 0 && all.runs_with_situation.count(situation) * RARE < all.runs)
        || faults.any(|(class, runs)| runs > 0 && all.runs_with_fault.count(class) * RARE < all.runs)
}

/// How much of a night a scenario is entitled to, and how much it has had.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Share {
    /// The relative weight, at least 1.
    pub weight: u64,
    /// The number of events run so far.
    pub events: u64,
    /// The number of runs in earlier nights.
    pub before: u64,
}

/// Returns the index of the share with the fewest events per weight, or `None` if there are no shares. Ties go to the
/// one with the fewest earlier runs.
pub fn next(shares: &[Share]) -> Option<usize> {
    let (index, _) = shares.iter().enumerate().min_by(|(_, one), (_, other)| {
        // Cross-multiplying compares the two fractions `events / weight` without rounding.
        let left = u128::from(one.events) * u128::from(other.weight);
        let right = u128::from(other.events) * u128::from(one.weight);
        left.cmp(&right).then(one.before.cmp(&other.before))
    })?;
    Some(index)
}
