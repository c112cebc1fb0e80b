//! The order of runs in a trial: by scenario share, or as chosen by a search.
//!
//! A trial knows nothing about its bug. Each scenario gets a *share* of the trial's events, and the scenario furthest
//! below its share runs next, so many short runs mix with a few long ones. The order depends on event counts, which are
//! the same on every machine, and never on timing.

use crate::explore::{Candidate, CandidateOutcome, Search, Strategy};
use crate::scenario::Scenario;
use std::collections::VecDeque;

/// Where the runs of a trial come from.
pub(super) enum Source<'a> {
    /// Scenarios take turns according to their shares.
    Shares(Shares),
    /// A search supplies one generation at a time, split here into pending and finished candidates.
    Search {
        search: Box<Search<'a>>,
        coming: VecDeque<Candidate>,
        done: Vec<(Candidate, Vec<u64>)>,
        wants_states: bool,
    },
}

/// A scenario's initial charge in events, before division by its share. It gives large shares a head start.
const AHEAD: u64 = 2_500;

/// Tracks how much of its share each scenario has used.
pub(super) struct Shares {
    /// For each scenario, its events so far divided by its share, and its next seed.
    scenarios: Vec<(u64, u64)>,
    shares: Vec<u64>,
}

impl<'a> Source<'a> {
    /// Creates a source that starts at `first_seed`. Without a strategy it chooses by share.
    pub fn new(scenarios: &'a [Scenario], strategy: Option<Strategy>, first_seed: u64) -> Self {
        match strategy {
            Some(strategy) => Self::Search {
                search: Box::new(Search::new(scenarios, strategy, first_seed)),
                coming: VecDeque::new(),
                done: Vec::new(),
                wants_states: strategy == Strategy::Coverage,
            },
            None => Self::Shares(Shares {
                // Scenarios with large shares go first, without waiting for every other scenario to have a turn.
                scenarios: scenarios
                    .iter()
                    .map(|scenario| (AHEAD / share(&scenario.name), first_seed))
                    .collect(),
                shares: scenarios.iter().map(|scenario| share(&scenario.name)).collect(),
            }),
        }
    }

    /// Returns whether runs must record the states they visit.
    pub fn wants_states(&self) -> bool {
        matches!(self, Self::Search { wants_states: true, .. })
    }

    /// Returns the next candidate to run.
    pub fn next(&mut self) -> Candidate {
        match self {
            Self::Shares(shares) => shares.next(),
            Self::Search {
                search, coming, done, ..
            } => {
                if coming.is_empty() {
                    for (candidate, states) in done.drain(..) {
                        search.learn(candidate, &states);
                    }
                    coming.extend(search.generation());
                }
                coming.pop_front().expect("a generation is not empty")
            }
        }
    }

    /// Records that the candidate ran without finding anything.
    pub fn passed(&mut self, candidate: Candidate, outcome: CandidateOutcome) {
        match self {
            Self::Shares(shares) => shares.spent(candidate.scenario, outcome.events),
            Self::Search { done, .. } => done.push((candidate, outcome.states)),
        }
    }
}

impl Shares {
    fn next(&mut self) -> Candidate {
        let furthest = (0..self.scenarios.len()).min_by_key(|index| self.scenarios[*index].0);
        let scenario = furthest.expect("a plan has scenarios");
        let seed = &mut self.scenarios[scenario].1;
        let candidate = Candidate::of_seed(scenario, *seed);
        *seed = seed.wrapping_add(1);
        candidate
    }

    fn spent(&mut self, scenario: usize, events: u64) {
        // A run without events still uses up a turn.
        self.scenarios[scenario].0 += events.max(1).div_ceil(self.shares[scenario]);
    }
}

/// Returns a scenario's share. The two short swarms find the most bugs, so they get almost half of all events.
fn share(name: &str) -> u64 {
    match name {
        "gusts" | "pairwise" => 30,
        "swarm" => 4,
        _ => 1,
    }
}
