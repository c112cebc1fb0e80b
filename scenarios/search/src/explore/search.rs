//! Chooses what to run next.
//!
//! A *plain* run is an unchanged seed. From such runs a search learns which *situations*, or named states of the
//! cluster, are rare. After this warm-up it also *steers* towards those, in two ways:
//!
//! - It *branches*: it repeats a run up to a rare moment, and tries several *futures* with other seeds and more faults.
//! - It *enriches* a *pairwise swarm*, a scenario in which each seed turns on a few features and classes of faults. It
//!   adds more of these *ingredients* than the seed has drawn.

use super::added_fault::AddedFault;
use super::archive::{Archive, Moment};
use super::candidate::{Batch, BranchPoint, Candidate, CandidateOutcome};
use super::draw_weighted;
use super::learned_faults::LearnedFaults;
use super::needs::Needs;
use super::warm_up::WarmUp;
use crate::sweep::schedule::{Job, Schedule, look_up_shares};
use serde::{Deserialize, Serialize};
use simulator::{Ratio, Stream, Time};
use squall_run::situations::Situation;
use squall_scenario::scenario::Scenario;
use squall_scenario::swarm;
use std::collections::BTreeMap;

/// The part of the later batches that are plain seeds too.
const PLAIN: Ratio = Ratio::from_percent(15);
/// The part of the others that start a pairwise swarm with added ingredients. The rest branch.
const ENRICHED: Ratio = Ratio::from_percent(60);
/// The number of futures that share the way to one moment.
const FUTURES: usize = 4;
/// The most added faults that wait for a situation in one future.
const WAITING_FAULTS_MAX: u64 = 10;
/// The part of those faults that have led to a situation before. The others are new.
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
    schedule: Schedule,
    first_seed: u64,
    /// The number of plain seeds so far.
    plain: u64,
    archive: Archive,
    learned_faults: LearnedFaults,
    /// What was learned about each pairwise swarm, by its index in `scenarios`.
    needs: BTreeMap<usize, Needs>,
}

impl<'a> Search<'a> {
    /// Creates a search. It begins to steer after `plain` runs, or with `None` once plain seeds reach no new states.
    /// Panics if `scenarios` is empty.
    pub fn new(scenarios: &'a [Scenario], strategy: Strategy, first_seed: u64, plain: Option<u64>) -> Self {
        assert!(!scenarios.is_empty(), "a search has a scenario");
        Self {
            scenarios,
            strategy,
            stream: Stream::new(first_seed, "explore", 0),
            warm_up: WarmUp::of(plain),
            schedule: Schedule::new(scenarios.len(), &look_up_shares(scenarios)),
            first_seed,
            plain: 0,
            archive: Archive::default(),
            learned_faults: LearnedFaults::default(),
            needs: BTreeMap::new(),
        }
    }

    /// Returns the number of distinct situations, orders of two situations, and shapes of the cluster seen so far.
    pub fn seen(&self) -> usize {
        self.archive.visited()
    }

    /// Chooses the next runs. [`Strategy::Branch`] needs them run with
    /// [`RunOptions::sightings`](squall_engine::run::RunOptions).
    pub fn propose(&mut self) -> Batch {
        let steers = self.strategy == Strategy::Branch && self.warm_up.is_over() && !self.stream.chance(PLAIN);
        if steers && let Some(batch) = self.propose_enriched().or_else(|| self.propose_branches()) {
            return batch;
        }
        self.propose_plain()
    }

    /// Proposes the next unchanged seed. Each scenario gets its share of these.
    fn propose_plain(&mut self) -> Batch {
        let Job { scenario, seed_index } = self.schedule.look_up(self.plain);
        self.plain += 1;
        Batch::of(Candidate::of_seed(scenario, self.first_seed.wrapping_add(seed_index)))
    }

    /// Sometimes proposes a new seed of a pairwise swarm, with the features and faults added that rare situations need.
    fn propose_enriched(&mut self) -> Option<Batch> {
        // Each swarm is equally likely.
        let (scenario, needs) = draw_weighted(self.needs.iter().map(|swarm| (swarm, 1)), &mut self.stream)?;
        if !self.stream.chance(ENRICHED) {
            return None;
        }
        let added = needs.draw(&mut self.stream);
        let seed = Candidate::of_seed(*scenario, self.stream.next_u64());
        (!added.is_empty()).then(|| Batch(vec![Candidate { added, ..seed }]))
    }

    /// Proposes several futures of one rare moment, or `None` if no moment is known yet.
    fn propose_branches(&mut self) -> Option<Batch> {
        let moment = self.archive.draw(&mut self.stream)?;
        Some(Batch((0..FUTURES).map(|_| self.future(&moment)).collect()))
    }

    /// Draws a way to go on from `moment`: a new seed, and faults to add. A fault's `on` is the situation that it waits
    /// for, and its `variant` is the seed of its kind, target and duration.
    fn future(&mut self, moment: &Moment) -> Candidate {
        let stream = &mut self.stream;
        let mut faults = Vec::new();
        // Half of the futures begin with a fault at once.
        if stream.below(2) == 0 {
            let variant = stream.next_u64();
            faults.push(AddedFault { on: None, variant });
        }
        for _ in 0..stream.range(0, WAITING_FAULTS_MAX) {
            let learned = if stream.chance(LEARNED) {
                self.learned_faults.draw(stream)
            } else {
                None
            };
            // A new fault waits for a situation that the original run reached, and so is likely to come again.
            faults.push(learned.unwrap_or_else(|| AddedFault {
                on: stream.pick(&moment.situations).copied(),
                variant: stream.next_u64(),
            }));
        }
        let mut future = Candidate::clone(&moment.run);
        future.branch_points.push(BranchPoint {
            at: moment.at,
            seed: stream.next_u64(),
            faults,
        });
        future
    }

    /// Learns from a proposed run which moments are rare, and what leads to them.
    pub fn learn(&mut self, outcome: &CandidateOutcome) {
        let run = &outcome.candidate;
        self.warm_up.count(self.seen());
        // Sightings are the states that the run passed through. There are none if it was stuck or did not record them.
        if outcome.sightings.is_empty() {
            return;
        }
        // A bit set lists each situation once, and in a fixed order.
        let reached_bits = outcome
            .situations()
            .fold(0, |set, (situation, _)| set | situation.bit());
        let reached: Vec<Situation> = Situation::all().filter(|one| reached_bits & one.bit() != 0).collect();
        self.archive.add(outcome, &reached);
        // A scenario that is written to fail allows no time for branches, and must not be enriched either.
        let may_steer = self.strategy == Strategy::Branch && outcome.branchable_until > Time(0);
        // A branch tells which added faults help. A run without one tells which ingredients do.
        if let Some(point) = run.branch_points.last() {
            self.learned_faults.credit(point, outcome);
        } else if may_steer {
            let ingredients = swarm::ingredients_of(&self.scenarios[run.scenario], run.seed, &run.added);
            // Only a pairwise swarm has any.
            if !ingredients.is_empty() {
                self.needs.entry(run.scenario).or_default().add(&ingredients, &reached);
            }
        }
    }
}
