//! Plain seeds from several scenarios.
//!
//! Each scenario gets a *share* of the events, and the scenario furthest below its share runs next, so many short runs
//! mix with a few long ones. The order depends on event counts, which are the same on every machine.

use super::Candidate;
use squall_engine::scenario::Scenario;

/// The events that a run is expected to take, until it has ended.
const EXPECTED: u64 = 2_500;

/// Tracks how much of its share each scenario has used.
#[derive(Clone, Debug)]
pub(super) struct Shares(Vec<Account>);

#[derive(Clone, Debug)]
struct Account {
    share: u64,
    events: u64,
    next_seed: u64,
}

impl Shares {
    pub(crate) fn new(scenarios: &[Scenario], first_seed: u64) -> Self {
        let account = |scenario: &Scenario| Account {
            share: share(&scenario.name),
            // Scenarios with large shares go first, without waiting for every other scenario to have a turn.
            events: EXPECTED,
            next_seed: first_seed,
        };
        Self(scenarios.iter().map(account).collect())
    }

    /// Returns the next seed of the scenario that is furthest behind.
    pub(crate) fn next(&mut self) -> Candidate {
        let accounts = self.0.iter_mut().enumerate();
        let furthest = accounts.min_by_key(|(_, account)| account.events / account.share);
        let (scenario, account) = furthest.expect("a search has a scenario");
        let candidate = Candidate::of_seed(scenario, account.next_seed);
        account.next_seed = account.next_seed.wrapping_add(1);
        account.events += EXPECTED;
        candidate
    }

    /// Charges a finished run with its true cost. A run without events still uses up a turn.
    pub(crate) fn settle(&mut self, scenario: usize, events: u64) {
        let account = &mut self.0[scenario];
        account.events = account.events + events.max(account.share) - EXPECTED;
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
