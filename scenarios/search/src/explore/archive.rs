//! The moments that are worth branching from, after Go-Explore (Ecoffet et al., "First return, then explore", 2021).
//!
//! A *cell* is a shape of the cluster, or one situation after another in the same run. Each cell counts the runs that
//! visit it and keeps one moment at which a run was there. A search branches from the cells with the fewest visits,
//! which adds to their visits, so no cell holds its attention for long. The number of cells is bounded.

use super::candidate::{Candidate, CandidateOutcome};
use super::weighted;
use simulator::{Ratio, Stream, Time};
use squall_engine::situations::{ClusterShape, Landmark, SITUATIONS_MAX, Situation};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The part of the draws that go to shapes. There are far fewer shapes than orders.
const SHAPES: Ratio = Ratio::from_percent(25);
/// The merit of a run whose faults a search may choose and prolong. Merit is measured in quarters of a bit of surprise.
const FREEDOM: i64 = 60;
/// The merit that a moment loses each time it is drawn, so that it gives way to others.
const WEAR: i64 = 16;
/// A run loses one point of merit for this many events in the time of an election.
const EVENTS_PER_POINT: u64 = 7;

/// A moment of a run.
#[derive(Clone, Debug)]
pub(super) struct Moment {
    pub run: Arc<Candidate>,
    pub at: Time,
    /// The situations of the whole run.
    pub situations: Arc<[Situation]>,
    /// High if many rare situations came before, and if the run is cheap and has much time left.
    merit: i64,
}

#[derive(Clone, Debug, Default)]
struct Cell {
    visits: u64,
    best: Option<Moment>,
}

impl Cell {
    fn visit(&mut self, moment: Option<&Moment>) {
        self.visits += 1;
        if moment.is_some_and(|new| self.best.as_ref().is_none_or(|best| new.merit >= best.merit)) {
            self.best = moment.cloned();
        }
    }

    fn weight(&self) -> u64 {
        self.best
            .as_ref()
            .map_or(0, |_| 1 + (1 << 48) / (self.visits + 8).saturating_pow(2))
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Archive {
    /// Indexed by `later * SITUATIONS_MAX + earlier`, and empty before the first run. The diagonal is for a situation
    /// alone.
    orders: Vec<Cell>,
    orders_visited: usize,
    shapes: BTreeMap<ClusterShape, Cell>,
    runs: u64,
}

impl Archive {
    /// Returns the number of cells that a run has visited.
    pub(crate) fn visited(&self) -> usize {
        self.orders_visited + self.shapes.len()
    }

    /// Counts the visits of a run that `reached` these situations, and keeps its moments where they beat a cell's best.
    pub(crate) fn add(&mut self, outcome: &CandidateOutcome, reached: &[Situation]) {
        self.runs += 1;
        self.orders.resize_with(SITUATIONS_MAX * SITUATIONS_MAX, Cell::default);
        let cost = outcome.events / (outcome.end.0 / outcome.election.0).max(1) / EVENTS_PER_POINT;
        let mut merit = i64::from(outcome.is_free) * FREEDOM - cost.cast_signed();
        let mut moment = Moment {
            run: Arc::new(outcome.candidate.clone()),
            at: Time(0),
            situations: reached.into(),
            merit,
        };
        let last_turn = outcome.candidate.turns.last().map_or(Time(0), |turn| turn.at);
        let (mut seen, mut seen_before, mut shapes) = (0_u128, [0_u128; SITUATIONS_MAX], Vec::new());
        for sighting in &outcome.sightings {
            if let Landmark::Situation(situation) = sighting.landmark
                && seen & situation.bit() == 0
            {
                seen |= situation.bit();
                merit += self.surprise(situation);
            }
            moment.at = sighting.at;
            moment.merit = merit - (moment.at.0 / outcome.election.0).cast_signed();
            let can_branch = outcome.failure.is_none() && last_turn < moment.at && moment.at < outcome.branchable_until;
            let moment = can_branch.then_some(&moment);
            match sighting.landmark {
                Landmark::Situation(later) => {
                    let mut earlier = seen & !std::mem::replace(&mut seen_before[later.index()], seen);
                    while earlier != 0 {
                        let cell = &mut self.orders[later.index() * SITUATIONS_MAX + earlier.trailing_zeros() as usize];
                        self.orders_visited += usize::from(cell.visits == 0);
                        cell.visit(moment);
                        earlier &= earlier - 1;
                    }
                }
                Landmark::Shape(shape) if !shapes.contains(&shape) => {
                    shapes.push(shape);
                    self.shapes.entry(shape).or_default().visit(moment);
                }
                Landmark::Shape(_) => {}
            }
        }
    }

    /// Returns the merit of reaching a situation: one bit, and another each time its frequency halves.
    fn surprise(&self, situation: Situation) -> i64 {
        let visits = self.orders[situation.index() * (SITUATIONS_MAX + 1)].visits;
        let odds_squared = u128::from(self.runs).pow(2) / u128::from(visits + 1).pow(2);
        4 + 2 * i64::from(odds_squared.max(1).ilog2())
    }

    /// Draws the moment of a seldom visited cell, or returns `None` if there is none to draw.
    pub(crate) fn draw(&mut self, stream: &mut Stream) -> Option<Moment> {
        let cell = if stream.chance(SHAPES) && !self.shapes.is_empty() {
            let shape = weighted(self.shapes.iter().map(|(shape, cell)| (*shape, cell.weight())), stream)?;
            self.shapes.get_mut(&shape)?
        } else {
            let index = weighted(self.orders.iter().map(Cell::weight).enumerate(), stream)?;
            &mut self.orders[index]
        };
        cell.visits += 1;
        let moment = cell.best.as_mut()?;
        moment.merit -= WEAR;
        Some(moment.clone())
    }
}
