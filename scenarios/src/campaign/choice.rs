//! Which scenario gets the next runs.
//!
//! Each has a weight, and gets events in proportion: the next runs are those of the scenario that has had the fewest
//! events for its weight. Events stand for time, and are the same on every machine. More weight has what is new, what
//! failed lately, and what reaches the rare.

use super::Ledger;
use crate::sweep::Tally;

/// So many of the last nights are lately.
const LATELY: usize = 3;
/// Rare is what fewer than one run in so many reaches.
const RARE: u64 = 100;
/// In fewer runs nothing can be called rare.
const RUNS_LEAST: u64 = 10 * RARE;

/// Why a scenario gets more than others, and how many times as much.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reason {
    /// No night has run it.
    New,
    /// One of the last three nights saw it fail.
    FailedLately,
    /// It has reached a situation, or had a fault, that fewer than one in a hundred of all runs have.
    ReachesRare,
}

impl Reason {
    /// How many times as much it gets.
    pub fn factor(self) -> u64 {
        match self {
            Self::New | Self::FailedLately => 3,
            Self::ReachesRare => 2,
        }
    }

    /// In words.
    pub fn about(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::FailedLately => "failed lately",
            Self::ReachesRare => "reaches what is rare",
        }
    }
}

/// Why a scenario gets more than others.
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
    let lately = ledger.nights.iter().rev().take(LATELY);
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

/// A scenario's part of a night.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Share {
    /// At least 1.
    pub weight: u64,
    /// Events that it has had.
    pub events: u64,
    /// Runs of earlier nights.
    pub before: u64,
}

/// The one that has had the fewest events for its weight, of several that with the fewest runs before; `None` if there
/// is none.
pub fn next(shares: &[Share]) -> Option<usize> {
    let all = shares.iter().enumerate();
    let had = |one: &Share, other: &Share| u128::from(one.events) * u128::from(other.weight);
    let next = all.min_by(|(_, one), (_, other)| {
        let by_events = had(one, other).cmp(&had(other, one));
        by_events.then(one.before.cmp(&other.before))
    });
    next.map(|(place, _)| place)
}
