//! Learns which ingredients of a pairwise swarm each *situation*, a named state of the cluster, needs.
//!
//! A *pairwise swarm* is a scenario that turns on a few *ingredients* for each seed: features and classes of faults,
//! which are known here by their indices.
//!
//! No branch can give a run a feature that its seed did not draw. So a search also starts runs that have what several
//! rare situations need, all at once.

use super::draw_weighted;
use simulator::Stream;
use squall_run::situations::Situation;
use std::collections::BTreeMap;

/// The most situations that one run is equipped for. With more, the ingredients keep each other from having an effect.
const SITUATIONS_PER_RUN_MAX: u64 = 6;
/// An ingredient whose excess is at most this many percent is never added.
const NOISE: u64 = 15;
/// An ingredient whose excess is above this many percent is always added.
const CERTAIN: u64 = 70;

/// How often each ingredient was present: in all runs, and in those that reached each situation.
#[derive(Clone, Debug, Default)]
pub(super) struct Needs {
    all: Presence,
    by_situation: BTreeMap<Situation, Presence>,
}

#[derive(Clone, Debug, Default)]
struct Presence {
    runs: u64,
    /// The number of these runs with each ingredient.
    with: BTreeMap<usize, u64>,
}

impl Presence {
    fn add(&mut self, ingredients: &[usize]) {
        self.runs += 1;
        for ingredient in ingredients {
            *self.with.entry(*ingredient).or_default() += 1;
        }
    }

    /// Returns about how many percent of the runs had `ingredient`. One more run is assumed that lacked it, so a few
    /// runs prove little, and the result stays below 100.
    fn percent(&self, ingredient: usize) -> u64 {
        100 * self.with[&ingredient] / (self.runs + 1)
    }
}

impl Needs {
    /// Counts a run.
    pub(crate) fn add(&mut self, ingredients: &[usize], reached: &[Situation]) {
        self.all.add(ingredients);
        for situation in reached {
            self.by_situation.entry(*situation).or_default().add(ingredients);
        }
    }

    /// Draws ingredients for a few rare situations. An ingredient's chance grows with its *excess*: how many of
    /// a situation's runs had it, beyond those that would have had it anyway.
    pub(crate) fn draw(&self, stream: &mut Stream) -> Vec<usize> {
        let mut ingredients = Vec::new();
        for _ in 0..stream.range(2, SITUATIONS_PER_RUN_MAX) {
            // Choose a situation, preferring those that few runs reached. The weight is 1 / (runs + 2) in fixed point.
            let weighted = self
                .by_situation
                .values()
                .map(|presence| (presence, (1 << 32) / (presence.runs + 2)));
            let Some(in_situation) = draw_weighted(weighted, stream) else {
                break;
            };
            for &ingredient in in_situation.with.keys() {
                // Say that 20% of all runs have the ingredient, and 60% of this situation's. That is 40 points more, of
                // 80 possible ones, so the excess is 50%.
                let usual = self.all.percent(ingredient);
                let excess = 100 * in_situation.percent(ingredient).saturating_sub(usual) / (100 - usual);
                if stream.range(NOISE, CERTAIN) < excess && !ingredients.contains(&ingredient) {
                    ingredients.push(ingredient);
                }
            }
        }
        ingredients
    }
}
