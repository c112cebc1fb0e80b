//! Chooses what to run next.

use super::ambush::{Ambush, Recipes};
use super::archive::{Archive, Moment};
use super::candidate::{Batch, Candidate, CandidateOutcome, Turn};
use super::needs::Needs;
use super::warm_up::WarmUp;
use super::weighted;
use crate::sweep::rota::{Job, Rota, look_up_shares};
use serde::{Deserialize, Serialize};
use simulator::{Ratio, Stream, Time};
use squall_engine::scenario::Scenario;
use squall_engine::situations::Situation;
use squall_engine::swarm;
use std::collections::BTreeMap;

/// The part of the later batches that are plain seeds too.
const PLAIN: Ratio = Ratio::from_percent(15);
/// The part of the others that start a pairwise swarm with added ingredients. The rest branch.
const ENRICHED: Ratio = Ratio::from_percent(60);
/// The number of futures that share the way to one moment.
const FUTURES: usize = 4;
/// The most ambushes that wait in one future.
const AMBUSHES_MAX: u64 = 10;
/// The part of the ambushes that are learned ones. The others are new.
const LEARNED: Ratio = Ratio::from_percent(85);

/// How runs are chosen.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Strategy {
    /// Runs consecutive seeds.
    Random,
    /// Returns to moments that few runs reach, and goes on from them in other ways.
    Branch,
}

impl Strategy {
    /// All strategies, in report order.
    pub const ALL: [Self; 2] = [Self::Random, Self::Branch];

    /// Returns the name used on the command line and in reports.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Random => "random",
            Self::Branch => "branch",
        }
    }

    /// Returns a one-line description.
    pub const fn about(self) -> &'static str {
        match self {
            Self::Random => "seeds, one after the other",
            Self::Branch => "branches from rare moments",
        }
    }
}

/// A search over scenarios. Its choices depend only on its first seed and on the order of calls.
#[derive(Clone, Debug)]
pub struct Search<'a> {
    scenarios: &'a [Scenario],
    strategy: Strategy,
    stream: Stream,
    warm_up: WarmUp,
    rota: Rota,
    first_seed: u64,
    /// The number of plain seeds so far.
    plain: u64,
    archive: Archive,
    recipes: Recipes,
    /// What was learned about each pairwise swarm, by its index in `scenarios`.
    needs: BTreeMap<usize, Needs>,
}

impl<'a> Search<'a> {
    /// Creates a search. Panics if `scenarios` is empty.
    pub fn new(scenarios: &'a [Scenario], strategy: Strategy, first_seed: u64) -> Self {
        assert!(!scenarios.is_empty(), "a search has a scenario");
        Self {
            scenarios,
            strategy,
            stream: Stream::new(first_seed, "explore", 0),
            warm_up: WarmUp::default(),
            rota: Rota::new(scenarios.len(), &look_up_shares(scenarios)),
            first_seed,
            plain: 0,
            archive: Archive::default(),
            recipes: Recipes::default(),
            needs: BTreeMap::new(),
        }
    }

    /// Begins to steer after this many runs, even if plain seeds still reach new states.
    #[must_use]
    pub fn steering_after(mut self, runs: Option<u64>) -> Self {
        self.warm_up = WarmUp::of(runs);
        self
    }

    /// Returns the number of distinct situations, orders of two situations, and shapes of the cluster seen so far.
    pub fn seen(&self) -> usize {
        self.archive.visited()
    }

    /// Chooses the next runs. [`Strategy::Branch`] needs them run with
    /// [`RunOptions::sightings`](squall_engine::run::RunOptions).
    pub fn propose(&mut self) -> Batch {
        let steers = self.strategy == Strategy::Branch && self.warm_up.is_over() && !self.stream.chance(PLAIN);
        let steered = steers.then(|| self.enriched().or_else(|| self.branches())).flatten();
        steered.unwrap_or_else(|| self.next_plain())
    }

    fn next_plain(&mut self) -> Batch {
        let Job { scenario, seed_index } = self.rota.look_up(self.plain);
        self.plain += 1;
        Batch::of(Candidate::of_seed(scenario, self.first_seed.wrapping_add(seed_index)))
    }

    fn enriched(&mut self) -> Option<Batch> {
        let (scenario, needs) = weighted(self.needs.iter().map(|swarm| (swarm, 1)), &mut self.stream)?;
        let added = self.stream.chance(ENRICHED).then(|| needs.draw(&mut self.stream))?;
        let seed = Candidate::of_seed(*scenario, self.stream.next_u64());
        (!added.is_empty()).then(|| Batch(vec![Candidate { added, ..seed }]))
    }

    fn branches(&mut self) -> Option<Batch> {
        let moment = self.archive.draw(&mut self.stream)?;
        Some(Batch((0..FUTURES).map(|_| self.future(&moment)).collect()))
    }

    /// Draws a way to go on from `moment`.
    fn future(&mut self, moment: &Moment) -> Candidate {
        let stream = &mut self.stream;
        let mut ambushes = Vec::new();
        if stream.below(2) == 0 {
            let variant = stream.next_u64();
            ambushes.push(Ambush { on: None, variant });
        }
        for _ in 0..stream.range(0, AMBUSHES_MAX) {
            let learned = stream.chance(LEARNED).then(|| self.recipes.draw(stream)).flatten();
            ambushes.push(learned.unwrap_or_else(|| Ambush {
                on: stream.pick(&moment.situations).copied(),
                variant: stream.next_u64(),
            }));
        }
        let mut future = Candidate::clone(&moment.run);
        let (at, seed) = (moment.at, stream.next_u64());
        future.turns.push(Turn { at, seed, ambushes });
        future
    }

    /// Learns from a proposed run.
    pub fn learn(&mut self, outcome: &CandidateOutcome) {
        let run = &outcome.candidate;
        self.warm_up.count(self.seen());
        if outcome.sightings.is_empty() {
            return;
        }
        let reached = outcome
            .situations()
            .fold(0, |set, (situation, _)| set | situation.bit());
        let reached: Vec<Situation> = Situation::all().filter(|one| reached & one.bit() != 0).collect();
        self.archive.add(outcome, &reached);
        if let Some(turn) = run.turns.last() {
            self.recipes.credit(turn, outcome);
        } else if self.strategy == Strategy::Branch && outcome.branchable_until > Time(0) {
            let ingredients = swarm::ingredients_of(&self.scenarios[run.scenario], run.seed, &run.added);
            if !ingredients.is_empty() {
                self.needs.entry(run.scenario).or_default().add(&ingredients, &reached);
            }
        }
    }
}
