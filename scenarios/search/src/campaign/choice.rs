//! Chooses the scenario to run next.
//!
//! Each scenario gets events in proportion to its weight: the one with the fewest events per weight runs next. Events
//! are a machine-independent proxy for time. A scenario weighs more if it is new, failed recently, or reaches rare
//! situations.

use super::Ledger;
use crate::sweep::Tally;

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

/// Returns the reasons to give this scenario extra weight.
pub fn reasons(ledger: &Ledger, scenario: &str) -> Vec<Reason> {
    let mut own = Tally::default();
    let mut all = Tally::default();
    for past in &ledger.nights {
        past.scenarios
            .get(scenario)
            .into_iter()
            .for_each(|tally| own.merge(tally));
        past.scenarios.values().for_each(|tally| all.merge(tally));
    }
    if own.runs == 0 {
        return vec![Reason::New];
    }
    let lately = ledger.nights.iter().rev().take(RECENT_NIGHTS);
    let mut failed = lately.filter_map(|past| past.scenarios.get(scenario));
    let is_rare = |(with, of_all): (u64, u64)| with > 0 && all.runs >= RUNS_LEAST && of_all * RARE < all.runs;
    let situations = own.runs_with_situation.iter();
    let mut situations = situations.map(|(situation, with)| (with, all.runs_with_situation.count(situation)));
    let faults = own.runs_with_fault.iter();
    let mut faults = faults.map(|(class, with)| (with, all.runs_with_fault.count(class)));
    let reasons = [
        (failed.any(|tally| tally.failed > 0), Reason::FailedLately),
        (situations.any(is_rare) || faults.any(is_rare), Reason::ReachesRare),
    ];
    reasons
        .into_iter()
        .filter_map(|(is_so, reason)| is_so.then_some(reason))
        .collect()
}

/// A scenario's share of a night.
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
    let all = shares.iter().enumerate();
    let had = |one: &Share, other: &Share| u128::from(one.events) * u128::from(other.weight);
    let next = all.min_by(|(_, one), (_, other)| {
        let by_events = had(one, other).cmp(&had(other, one));
        by_events.then(one.before.cmp(&other.before))
    });
    next.map(|(place, _)| place)
}
