//! The strategies that choose what to run next.
//!
//! A search produces candidates in fixed-size *generations*. It draws a whole generation before seeing any result, then
//! learns from the results in order. Its choices therefore depend on the first seed and the runs' behaviour, never on
//! thread scheduling.

use super::plan::{self, Bounds, Episode};
use crate::nemesis;
use crate::scenario::Scenario;
use crate::setup::Parameters;
use crate::swarm;
use serde::{Deserialize, Serialize};
use simulator::{PlannedFault, Stream, Time};
use std::collections::BTreeSet;

/// The number of candidates per generation.
pub const GENERATION: usize = 32;
/// The maximum number of runs kept for mutation.
const CORPUS_MAX: usize = 1_024;
/// The maximum number of episodes in a delay-bounded (PCT) plan.
const DEPTH: u64 = 6;

/// How candidates are chosen.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Strategy {
    /// Runs consecutive seeds.
    Random,
    /// Injects a few faults at random times. Most bugs need a few events in the right order, and the fewer events there
    /// are, the likelier any given order is. Based on probabilistic concurrency testing (Burckhardt et al. 2010), with
    /// held messages and the scenario's faults in place of priority changes.
    Pct,
    /// Keeps runs that reached new states and mutates their faults.
    Coverage,
}

impl Strategy {
    /// All strategies, in report order.
    pub const ALL: [Self; 3] = [Self::Random, Self::Pct, Self::Coverage];

    /// Returns the name used on the command line and in reports.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Random => "random",
            Self::Pct => "pct",
            Self::Coverage => "coverage",
        }
    }

    /// Returns a one-line description.
    pub const fn about(self) -> &'static str {
        match self {
            Self::Random => "seeds, one after the other",
            Self::Pct => "a few faults and delays at random times",
            Self::Coverage => "runs that reach new states are rerun with other faults",
        }
    }
}

/// The inputs of a run that a search proposes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Candidate {
    /// An index into the search's scenarios.
    pub scenario: usize,
    /// The seed for everything that `plan` does not override.
    pub seed: u64,
    /// The timed faults, or `None` to use those that the seed draws.
    pub plan: Option<Vec<PlannedFault>>,
    /// Whether to omit faults that are triggered by situations.
    pub without_triggers: bool,
    /// The index of the kept run that this candidate was mutated from.
    #[serde(skip)]
    parent: Option<usize>,
}

impl Candidate {
    /// Creates a candidate that runs a seed unmodified.
    pub fn of_seed(scenario: usize, seed: u64) -> Self {
        Self {
            scenario,
            seed,
            plan: None,
            without_triggers: false,
            parent: None,
        }
    }
}

/// A run that is kept for mutation.
#[derive(Clone, Debug)]
struct CorpusRun {
    scenario: usize,
    seed: u64,
    plan: Vec<PlannedFault>,
    bounds: Bounds,
    /// The number of states first reached by this run or its mutations.
    new_states: u64,
    /// The number of times this run has been mutated.
    tried: u64,
}

/// A search over scenarios, starting from a given seed.
#[derive(Clone, Debug)]
pub struct Search<'a> {
    scenarios: &'a [Scenario],
    strategy: Strategy,
    stream: Stream,
    next_seed: u64,
    next_scenario: usize,
    seen: BTreeSet<u64>,
    kept: Vec<CorpusRun>,
}

impl<'a> Search<'a> {
    /// Creates a search. Panics if `scenarios` is empty.
    pub fn new(scenarios: &'a [Scenario], strategy: Strategy, first_seed: u64) -> Self {
        assert!(!scenarios.is_empty(), "a search has a scenario");
        Self {
            scenarios,
            strategy,
            stream: Stream::new(first_seed, "explore", 0),
            next_seed: first_seed,
            next_scenario: 0,
            seen: BTreeSet::new(),
            kept: Vec::new(),
        }
    }

    /// Returns the number of distinct states seen so far.
    pub fn seen(&self) -> usize {
        self.seen.len()
    }

    /// Draws the next generation of candidates.
    pub fn generation(&mut self) -> Vec<Candidate> {
        (0..GENERATION).map(|_| self.candidate()).collect()
    }

    fn candidate(&mut self) -> Candidate {
        match self.strategy {
            Strategy::Random => self.fresh(),
            Strategy::Pct => self.few_episodes(),
            // Spend half of the budget on new starting points.
            Strategy::Coverage if self.kept.is_empty() || self.stream.below(2) == 0 => self.fresh(),
            Strategy::Coverage => self.changed(),
        }
    }

    /// The next seed of the next scenario.
    fn fresh(&mut self) -> Candidate {
        let (scenario, seed) = (self.next_scenario, self.next_seed);
        self.next_scenario = (scenario + 1) % self.scenarios.len();
        if self.next_scenario == 0 {
            self.next_seed = seed.wrapping_add(1);
        }
        Candidate::of_seed(scenario, seed)
    }

    /// Returns the next seed with a few episodes: about half are its own faults at new times, and the rest hold
    /// messages.
    fn few_episodes(&mut self) -> Candidate {
        let mut candidate = self.fresh();
        let Some((plan, bounds)) = drawn(&self.scenarios[candidate.scenario], candidate.seed) else {
            return candidate;
        };
        let at_start = |episode: &Episode| episode[0].at == Time(0);
        let (mut chosen, drawn): (Vec<Episode>, Vec<Episode>) = plan::episodes(&plan).into_iter().partition(at_start);
        for _ in 0..self.stream.range(1, DEPTH) {
            let own = self.stream.pick(&drawn).cloned();
            let episode = match own {
                Some(mut episode) if self.stream.below(2) == 0 => {
                    plan::place(&mut episode, bounds, &mut self.stream);
                    episode
                }
                _ => plan::held(bounds, &mut self.stream),
            };
            chosen.push(episode);
        }
        candidate.plan = Some(plan::join_episodes(chosen));
        candidate.without_triggers = true;
        candidate
    }

    /// Mutates the faults of a kept run, chosen as the best of three by new states per mutation.
    fn changed(&mut self) -> Candidate {
        let drawn: [usize; 3] = std::array::from_fn(|_| self.stream.below(self.kept.len() as u64) as usize);
        let worth = |index: &usize| (self.kept[*index].new_states << 16) / (1 + self.kept[*index].tried);
        let parent = drawn.into_iter().max_by_key(worth).expect("there are three");
        let kept = &mut self.kept[parent];
        kept.tried += 1;
        Candidate {
            scenario: kept.scenario,
            seed: kept.seed,
            plan: Some(plan::mutated(&kept.plan, kept.bounds, &mut self.stream)),
            without_triggers: false,
            parent: Some(parent),
        }
    }

    /// Records the states that a candidate reached, in any order. Returns how many are new.
    pub fn learn(&mut self, candidate: Candidate, states: &[u64]) -> u64 {
        if self.strategy != Strategy::Coverage {
            return 0;
        }
        let new_states = states.iter().filter(|state| self.seen.insert(**state)).count() as u64;
        if let Some(parent) = candidate.parent {
            self.kept[parent].new_states += new_states;
        }
        if new_states == 0 {
            return 0;
        }
        let Some((plan, bounds)) = drawn(&self.scenarios[candidate.scenario], candidate.seed) else {
            return new_states;
        };
        let kept = CorpusRun {
            scenario: candidate.scenario,
            seed: candidate.seed,
            plan: candidate.plan.unwrap_or(plan),
            bounds,
            new_states,
            tried: 0,
        };
        if self.kept.len() < CORPUS_MAX {
            self.kept.push(kept);
        } else {
            let index = self.stream.below(CORPUS_MAX as u64) as usize;
            self.kept[index] = kept;
        }
        new_states
    }
}

/// Returns a seed's fault plan and its mutation bounds, or `None` if the seed's draw conflicts with the overrides.
fn drawn(scenario: &Scenario, seed: u64) -> Option<(Vec<PlannedFault>, Bounds)> {
    let scenario = swarm::resolve(scenario, seed).ok()?;
    let draw = Parameters::new(&scenario, seed);
    let bounds = Bounds {
        nodes: draw.all_nodes(),
        end: Time(scenario.time.chaos_ns),
        message_kinds: scenario.known.message_kinds,
    };
    Some((nemesis::plan(&scenario, &draw, seed), bounds))
}
