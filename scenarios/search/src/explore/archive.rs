//! The moments that are worth branching from, after Go-Explore (Ecoffet et al., "First return, then explore", 2021).
//!
//! A run reports *sightings* of two kinds: *situations*, which are named states such as a split vote, and *shapes*,
//! which say roughly how far the nodes disagree. To *branch* is to repeat a run up to a moment, and go on differently.
//!
//! A *cell* is a shape, or one situation after another in the same run. Each cell counts the runs that visit it and
//! keeps one moment at which a run was there. A search branches from the cells with the fewest visits, which adds to
//! their visits, so no cell holds its attention for long. The number of cells is bounded.
//!
//! A moment is stored as the way to reach it: a seed, the branches from that seed, and a time. Returning to it means
//! repeating the run, and the futures that are tried from there share that cost. In exchange the archive is small, any
//! thread can take any moment, and systems that cannot be copied are searched too.

use super::candidate::{Candidate, CandidateOutcome};
use super::draw_weighted;
use simulator::{Ratio, Stream, Time};
use squall_run::situations::{ClusterShape, Landmark, SITUATIONS_MAX, Situation};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The part of the draws that go to shapes. There are far fewer shapes than pairs of situations.
const SHAPES: Ratio = Ratio::from_percent(25);
/// The score of a run whose faults a search may choose and prolong. For scale, a situation that is half as frequent as
/// another scores 4 points more.
const ANY_FAULT_BONUS: i64 = 60;
/// The score that a moment loses each time it is drawn, so that it gives way to others.
const DRAW_PENALTY: i64 = 16;
/// A run loses one point of score for this many events in the time of an election.
const EVENTS_PER_POINT: u64 = 7;

/// A moment of a run.
#[derive(Clone, Debug)]
pub(super) struct Moment {
    pub run: Arc<Candidate>,
    pub at: Time,
    /// The situations of the whole run.
    pub situations: Arc<[Situation]>,
    /// High if many rare situations came before, and if the run is cheap and has much time left.
    score: i64,
}

#[derive(Clone, Debug, Default)]
struct Cell {
    visits: u64,
    best: Option<Moment>,
}

impl Cell {
    /// Counts a visit, and keeps its moment if that is at least as good as the best. `None` is a visit from which no
    /// branch can start.
    fn visit(&mut self, moment: Option<&Moment>) {
        self.visits += 1;
        if moment.is_some_and(|new| self.best.as_ref().is_none_or(|best| new.score >= best.score)) {
            self.best = moment.cloned();
        }
    }

    /// Returns the cell's weight in a draw, which falls with the square of its visits. It is 0 only if the cell has no
    /// moment to branch from.
    fn weight(&self) -> u64 {
        if self.best.is_none() {
            return 0;
        }
        // Fixed point, since no float may decide anything.
        1 + (1 << 48) / (self.visits + 8).saturating_pow(2)
    }
}

/// Returns the score with which a run's moments start: higher if a search may choose its faults, and lower the more
/// events it takes to simulate. Time is counted in elections, so that fast and slow clusters compare.
fn base_score(outcome: &CandidateOutcome) -> i64 {
    let length_in_elections = (outcome.end.0 / outcome.election.0).max(1);
    let cost = outcome.events / length_in_elections / EVENTS_PER_POINT;
    i64::from(outcome.allows_any_fault) * ANY_FAULT_BONUS - cost.cast_signed()
}

#[derive(Clone, Debug, Default)]
pub(super) struct Archive {
    /// Indexed by `later * SITUATIONS_MAX + earlier`, and empty before the first run. The diagonal is for a situation
    /// alone.
    pairs: Vec<Cell>,
    pairs_visited: usize,
    shapes: BTreeMap<ClusterShape, Cell>,
    runs: u64,
}

impl Archive {
    /// Returns the number of cells that a run has visited.
    pub(crate) fn visited(&self) -> usize {
        self.pairs_visited + self.shapes.len()
    }

    /// Adds a finished run, which has `reached` these situations, to the cells that it has visited.
    ///
    /// Each sighting is a moment from which a later run could branch. A moment scores higher the rarer the situations
    /// that led up to it. Each cell counts the visit, and keeps the moment if it beats the one that it has.
    pub(crate) fn add(&mut self, outcome: &CandidateOutcome, reached: &[Situation]) {
        self.runs += 1;
        self.pairs.resize_with(SITUATIONS_MAX * SITUATIONS_MAX, Cell::default);
        let mut score = base_score(outcome);
        // This moves along the run, from sighting to sighting. A cell that keeps it makes a copy.
        let mut moment = Moment {
            run: Arc::new(outcome.candidate.clone()),
            at: Time(0),
            situations: reached.into(),
            score,
        };
        let last_branch = outcome.candidate.branch_points.last().map_or(Time(0), |point| point.at);
        // A run visits each cell at most once. `seen` is the bit set of its situations so far, and `paired` has, for
        // each situation, those with which it has been counted already.
        let mut seen = 0_u128;
        let mut paired = [0_u128; SITUATIONS_MAX];
        let mut shapes = Vec::new();
        for sighting in &outcome.sightings {
            if let Landmark::Situation(situation) = sighting.landmark
                && seen & situation.bit() == 0
            {
                seen |= situation.bit();
                score += self.surprise(situation);
            }
            moment.at = sighting.at;
            // A later moment costs more to return to, and leaves less time. So it loses points.
            let age_in_elections = moment.at.0 / outcome.election.0;
            moment.score = score - age_in_elections.cast_signed();
            // A run that has failed is a finding already. The moments before the last branch point belong to the run
            // from which this one branched.
            let can_branch =
                outcome.failure.is_none() && last_branch < moment.at && moment.at < outcome.branchable_until;
            let branchable = can_branch.then_some(&moment);
            match sighting.landmark {
                Landmark::Situation(later) => {
                    // Each situation so far forms one cell with this one.
                    let not_yet_paired = seen & !paired[later.index()];
                    self.visit_pairs(not_yet_paired, later, branchable);
                    paired[later.index()] = seen;
                }
                Landmark::Shape(shape) => {
                    if !shapes.contains(&shape) {
                        shapes.push(shape);
                        self.shapes.entry(shape).or_default().visit(branchable);
                    }
                }
            }
        }
    }

    /// Visits the cell "`later` after this one" of each situation in the bit set `earlier`.
    fn visit_pairs(&mut self, mut earlier: u128, later: Situation, moment: Option<&Moment>) {
        while earlier != 0 {
            let cell = &mut self.pairs[later.index() * SITUATIONS_MAX + earlier.trailing_zeros() as usize];
            self.pairs_visited += usize::from(cell.visits == 0);
            cell.visit(moment);
            // Clear the lowest bit.
            earlier &= earlier - 1;
        }
    }

    /// Returns the score for reaching a situation: 4 points, and 4 more each time its frequency halves.
    fn surprise(&self, situation: Situation) -> i64 {
        // The cell on the diagonal counts the runs that reached the situation at all.
        let visits = self.pairs[situation.index() * (SITUATIONS_MAX + 1)].visits;
        // Squaring doubles the resolution of the integer logarithm.
        let odds_squared = u128::from(self.runs).pow(2) / u128::from(visits + 1).pow(2);
        4 + 2 * i64::from(odds_squared.max(1).ilog2())
    }

    /// Draws the moment of a seldom visited cell, or returns `None` if there is none to draw.
    /// The draw counts as a visit and lowers the moment's score, so that other cells and moments get their turn.
    pub(crate) fn draw(&mut self, stream: &mut Stream) -> Option<Moment> {
        let cell = if stream.chance(SHAPES) && !self.shapes.is_empty() {
            let shape = draw_weighted(self.shapes.iter().map(|(shape, cell)| (*shape, cell.weight())), stream)?;
            self.shapes.get_mut(&shape)?
        } else {
            let index = draw_weighted(self.pairs.iter().map(Cell::weight).enumerate(), stream)?;
            &mut self.pairs[index]
        };
        cell.visits += 1;
        let moment = cell.best.as_mut()?;
        moment.score -= DRAW_PENALTY;
        Some(moment.clone())
    }
}
