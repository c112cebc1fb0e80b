//! Decides any model with few states, using a sweep over calls and returns that keeps every non-dominated
//! configuration.
//!
//! As in [`just_in_time`](crate::linearizability::methods::register::just_in_time), a configuration consists of the
//! state, the effects that in-flight operations still *owe*, and the operations that are still *usable*. An operation
//! owes nothing once it could have taken effect unobserved: either because it leaves the state unchanged, or just
//! before another operation that reaches the same state with or without it. It can still be used later instead, until
//! it returns. Conflicts between several unobserved operations are ignored, so "impossible" is final, but success
//! counts only if an explicit order can be reconstructed.
//!
//! Operations of unknown outcome form an unlimited supply. If the order uses more than exist, the supply is counted
//! ([`Spare`]).
//!
//! This module also reconstructs an order of all operations from the sweep's placements.

use std::collections::VecDeque;

use super::Outcome;
use super::automaton::{AnyAutomaton, DEAD};
use super::timeline::{Item, Timeline};
use crate::budget::Budget;
use crate::linearizability::methods::lowering::NONE;
use crate::linearizability::methods::paths::{Paths, Placement, SUPPLY, Slots};
use crate::linearizability::methods::supply::{CLOSELY, Spare};
use crate::sort;

/// The beam widths (best configurations kept per state) of the first sweeps, and the number of configurations examined
/// per unit of width at a return. If these sweeps fail, an exhaustive one follows.
const WIDTHS: [usize; 3] = [4, 16, 64];
const QUEUED_PER_WIDTH: usize = 64;

/// The maximum number of configurations while processing a return.
const CONFIGURATIONS_MAX: usize = 1 << 14;

/// The cost, in steps, of placing an operation, including those that take effect unobserved.
const PLACING_STEPS: u64 = 4;

/// The maximum number of final configurations, cheapest first, for which reconstructing an order is attempted.
const ORDERS_TRIED_MAX: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct StateConfig {
    state: u32,
    owes: Slots,
    usable: Slots,
    /// The last placement that led here, in [`Paths`].
    path: u32,
    /// The number of operations of unknown outcome used; `spare` counts the remaining ones.
    cost: u32,
    spare: Spare,
}

impl StateConfig {
    /// Whether `self` can do all that `other` can.
    fn dominates(&self, other: &Self) -> bool {
        self.state == other.state
            && self.owes & !other.owes == 0
            && other.usable & !self.usable == 0
            && self.spare.covers(other.spare, CLOSELY)
    }

    fn is_better(&self, other: &Self) -> bool {
        self.dominates(other) && (self.cost <= other.cost || !other.dominates(self))
    }
}

/// An operation that can be placed.
#[derive(Clone, Copy)]
struct StepCandidate {
    step: u32,
    /// Empty if the operation comes from a supply.
    slot: Slots,
    by: u32,
}

/// Sweeps over `items`, which take the `steps` of `automaton`. Keeps at most `tails_max` orders that lead up to the
/// unexplainable return. Returns `None` if inconclusive.
pub fn sweep(
    automaton: &mut dyn AnyAutomaton,
    steps: &[u32],
    items: &[Item],
    budget: &mut Budget<'_>,
    tails_max: usize,
) -> Option<Outcome> {
    for width in WIDTHS {
        let mut narrow = StateSweep::new(automaton, steps, items, true)?;
        narrow.width = width;
        if narrow.run(budget)? {
            continue;
        }
        if let Some(order) = narrow.outcome(false, 0) {
            return Some(order);
        }
    }
    let mut uncounted = StateSweep::new(automaton, steps, items, false)?;
    let stuck = uncounted.run(budget)?;
    if let Some(outcome) = uncounted.outcome(stuck, tails_max) {
        return Some(outcome);
    }
    let mut counted = StateSweep::new(automaton, steps, items, true)?;
    let stuck = counted.run(budget)?;
    counted
        .outcome(stuck, tails_max)
        .filter(|outcome| counted.is_exact || matches!(outcome, Outcome::Order(_)))
}

struct StateSweep<'a> {
    automaton: &'a mut dyn AnyAutomaton,
    steps: &'a [u32],
    items: &'a [Item],
    timeline: Timeline,
    /// Whether supplies are finite.
    counts: bool,
    /// The slots that are taken.
    flight: Slots,
    /// The distinct steps of the operations of unknown outcome; `lost` counts those called so far.
    sorts: Vec<u32>,
    lost: usize,
    configurations: Vec<StateConfig>,
    paths: Paths,
    is_exact: bool,
    /// The beam width: the number of best configurations kept per state.
    width: usize,
}

impl<'a> StateSweep<'a> {
    /// Returns `None` if there are no returns, or too many operations are in flight at once.
    fn new(automaton: &'a mut dyn AnyAutomaton, steps: &'a [u32], items: &'a [Item], counts: bool) -> Option<Self> {
        let timeline = Timeline::new(items);
        let (width, _) = timeline.widths();
        (timeline.len() > 0 && width <= Slots::BITS as usize).then(|| StateSweep {
            automaton,
            steps,
            items,
            timeline,
            counts,
            flight: 0,
            sorts: Vec::new(),
            lost: 0,
            configurations: vec![StateConfig {
                state: 0,
                owes: 0,
                usable: 0,
                path: NONE,
                cost: 0,
                spare: Spare::default(),
            }],
            paths: Paths::default(),
            is_exact: true,
            width: usize::MAX,
        })
    }

    fn slot(&self, item: u32) -> Slots {
        1 << self.timeline.slot(item)
    }

    /// Returns `Some(true)` if the sweep got stuck at the timeline's current return, and `None` if it gave up.
    fn run(&mut self, budget: &mut Budget<'_>) -> Option<bool> {
        loop {
            self.call()?;
            budget.step(self.configurations.len() as u64)?;
            budget.holds(|| self.paths.bytes() + self.automaton.bytes())?;
            if !self.settle(budget)? {
                return Some(true);
            }
            let configurations = self.configurations.iter_mut();
            self.paths
                .collect(configurations.map(|configuration| &mut configuration.path));
            if !self.timeline.advance() {
                return Some(false);
            }
        }
    }

    /// Adds the operations that were called by the time of the next return.
    fn call(&mut self) -> Option<()> {
        for place in 0..self.timeline.pending().len() {
            let item = self.timeline.pending()[place];
            let (slot, step) = (self.slot(item), self.steps[item as usize]);
            if self.flight & slot != 0 {
                continue;
            }
            self.flight |= slot;
            let is_usable = !self.automaton.is_read_only(step);
            for configuration in &mut self.configurations {
                let owes = self.items[item as usize].required
                    && self.automaton.next(configuration.state, step)? != configuration.state;
                configuration.owes |= if owes { slot } else { 0 };
                configuration.usable |= if is_usable { slot } else { 0 };
            }
        }
        for &item in &self.timeline.optional()[self.lost..] {
            let step = self.steps[item as usize];
            if self.automaton.is_read_only(step) {
                continue;
            }
            let sort = self.sorts.iter().position(|&other| other == step);
            let sort = sort.unwrap_or_else(|| {
                self.sorts.push(step);
                self.sorts.len() - 1
            });
            if self.counts {
                for configuration in &mut self.configurations {
                    self.is_exact &= configuration.spare.add(sort);
                }
            }
        }
        self.lost = self.timeline.optional().len();
        Some(())
    }

    /// Advances every configuration until the due operation owes nothing. Returns `Some(false)`, leaving them
    /// unchanged, if none gets there.
    fn settle(&mut self, budget: &mut Budget<'_>) -> Option<bool> {
        let (due, event) = (self.slot(self.timeline.due()), self.timeline.position());
        let (mut settled, mut open, mut queue) = (Antichain::default(), Antichain::default(), Vec::new());
        for &configuration in &self.configurations {
            if configuration.owes & due == 0 {
                settled.insert(without(configuration, due));
            }
            // This is the operation's last chance to take effect.
            if (configuration.owes | configuration.usable) & due != 0 {
                open.insert(configuration);
                queue.push(configuration);
            }
        }
        let mut next = 0;
        while let Some(&from) = queue.get(next) {
            next += 1;
            if !open.has(&from) {
                continue;
            }
            for candidate in self.candidates(&from) {
                budget.step(PLACING_STEPS + open.len as u64 / 256)?;
                let Some(to) = self.place(&from, candidate)? else {
                    continue;
                };
                let is_settled = to.owes & due == 0 && (from.owes & due != 0 || candidate.slot == due);
                let is_open = candidate.slot != due && (to.owes | to.usable) & due != 0;
                let settles = is_settled && settled.lacks(&without(to, due));
                let goes_on = is_open && open.lacks(&to);
                if !settles && !goes_on {
                    continue;
                }
                let to = StateConfig {
                    path: self.paths.push(from.path, candidate.by, event),
                    ..to
                };
                if settles {
                    settled.insert(without(to, due));
                }
                if goes_on {
                    open.insert(to);
                    queue.push(to);
                }
            }
            if queue.len().max(settled.len) > CONFIGURATIONS_MAX {
                return None;
            }
            if settled.len > 0 && queue.len() / QUEUED_PER_WIDTH > self.width {
                break;
            }
        }
        if settled.len == 0 {
            return Some(false);
        }
        for of in settled.of.iter_mut().filter(|of| of.len() > self.width) {
            // Fewest debts first, then the lowest cost, then the most usable operations.
            sort::by_key(of, |one| {
                let burden = u64::from(one.owes.count_ones()) << 32 | u64::from(one.cost);
                (burden, u64::from(one.usable.count_zeros()))
            });
            of.truncate(self.width);
        }
        self.configurations = settled.of.into_iter().flatten().collect();
        self.flight &= !due;
        Some(true)
    }

    /// Returns the placeable operations. Among equal ones, it picks the first to return and the first that must take
    /// effect.
    fn candidates(&self, from: &StateConfig) -> Vec<StepCandidate> {
        let mut found: Vec<StepCandidate> = Vec::new();
        for &item in self.timeline.pending() {
            let (slot, step) = (self.slot(item), self.steps[item as usize]);
            let equal = found.iter().filter(|other| other.step == step);
            let is_done = equal.fold(false, |is_done, other| {
                is_done || from.owes & slot == 0 || from.owes & other.slot != 0
            });
            if from.usable & slot != 0 && !is_done {
                found.push(StepCandidate { step, slot, by: item });
            }
        }
        for (sort, &step) in self.sorts.iter().enumerate() {
            found.push(StepCandidate {
                step,
                slot: 0,
                by: SUPPLY + sort as u32,
            });
        }
        found
    }

    /// Returns `from` after `candidate` takes effect, or `Some(None)` if it cannot or changes nothing.
    #[expect(clippy::option_option, reason = "`None` gives up, as elsewhere")]
    fn place(&mut self, from: &StateConfig, candidate: StepCandidate) -> Option<Option<StateConfig>> {
        let StepCandidate { step, slot, by } = candidate;
        let state = self.automaton.next(from.state, step)?;
        let mut spare = from.spare;
        if state == DEAD || state == from.state || slot == 0 && self.counts && !spare.take((by - SUPPLY) as usize) {
            return Some(None);
        }
        let owes = self.left_after(from.state, (step, state), from.owes & !slot)?;
        Some(Some(StateConfig {
            state,
            owes,
            usable: from.usable & !slot,
            cost: from.cost + u32::from(slot == 0),
            spare,
            path: from.path,
        }))
    }

    /// Returns the subset of `owes` that is still owed after `step` leads from `from` to `to`. Drops the operations
    /// that can take effect unobserved, in sequence, just before the step, and those that change nothing after it.
    fn left_after(&mut self, from: u32, (step, to): (u32, u32), mut owes: Slots) -> Option<Slots> {
        let (mut state, mut place) = (from, 0);
        while let Some(&item) = self.timeline.pending().get(place) {
            place += 1;
            let other = self.slot(item);
            if owes & other == 0 {
                continue;
            }
            // Also check without the other unobserved operations, which may end up taking effect elsewhere.
            if self.is_unseen(from, item, (step, to))? && self.is_unseen(state, item, (step, to))? {
                let after = self.automaton.next(state, self.steps[item as usize])?;
                owes &= !other;
                if after != state {
                    (state, place) = (after, 0);
                }
            }
        }
        for place in 0..self.timeline.pending().len() {
            let item = self.timeline.pending()[place];
            let other = self.slot(item);
            if owes & other != 0 && self.automaton.next(to, self.steps[item as usize])? == to {
                owes &= !other;
            }
        }
        Some(owes)
    }

    /// Returns whether `item` can take effect in `state` such that `step` then still leads to `to`.
    fn is_unseen(&mut self, state: u32, item: u32, (step, to): (u32, u32)) -> Option<bool> {
        let after = self.automaton.next(state, self.steps[item as usize])?;
        Some(after != DEAD && self.automaton.next(after, step)? == to)
    }

    /// Returns the result of the run, or `None` if no order can be reconstructed.
    fn outcome(&mut self, is_stuck: bool, tails_max: usize) -> Option<Outcome> {
        let mut configurations = std::mem::take(&mut self.configurations);
        sort::by_key(&mut configurations, |configuration| u64::from(configuration.cost));
        if !is_stuck {
            return configurations.iter().take(ORDERS_TRIED_MAX).find_map(|configuration| {
                let path = self.paths.of(configuration.path);
                self.order(&path, self.timeline.len()).map(Outcome::Order)
            });
        }
        let (due, returns) = (self.timeline.due(), self.timeline.position());
        let mut earliest = due;
        if tails_max == 0 {
            let cheapest = self.paths.of(configurations.first()?.path);
            if self.order(&cheapest, returns).is_none() {
                earliest = self.timeline.due();
            }
        }
        let (mut tails, mut states) = (Vec::new(), Vec::new());
        for configuration in configurations {
            if tails.len() < tails_max && !states.contains(&configuration.state) {
                let path = self.paths.of(configuration.path);
                if let Some(order) = self.order(&path, returns) {
                    tails.push(order);
                    states.push(configuration.state);
                }
            }
        }
        let is_shown = tails_max == 0 || !tails.is_empty();
        is_shown.then_some(Outcome::Impossible {
            due,
            earliest,
            returns,
            tails,
        })
    }

    /// Builds an order from `placements` for the first `returns` returns, placing each unobserved operation as soon as
    /// it fits. Returns `None` if one never fits or a supply is overdrawn; the timeline is then left at the first
    /// unexplained return.
    fn order(&mut self, placements: &[Placement], returns: u32) -> Option<Vec<u32>> {
        let mut is_placed = vec![false; self.items.len()];
        for placement in placements {
            if let Some(placed) = is_placed.get_mut(placement.by as usize) {
                *placed = true;
            }
        }
        self.timeline.rewind(0);
        let mut supplies: Vec<VecDeque<u32>> = vec![VecDeque::new(); self.sorts.len()];
        let (mut state, mut order) = (0, Vec::with_capacity(self.items.len()));
        let (mut lost, mut next) = (0, 0);
        while self.timeline.position() < returns {
            for &item in &self.timeline.optional()[lost..] {
                let sort = self.sorts.iter().position(|&sort| sort == self.steps[item as usize]);
                if let Some(sort) = sort {
                    supplies[sort].push_back(item);
                }
            }
            lost = self.timeline.optional().len();
            let event = self.timeline.position();
            self.take_unseen(state, None, &mut is_placed, &mut order)?;
            while let Some(placement) = placements.get(next).filter(|placement| placement.event == event) {
                next += 1;
                let by = match placement.by.checked_sub(SUPPLY) {
                    None => placement.by,
                    Some(sort) => supplies[sort as usize].pop_front()?,
                };
                let step = self.steps[by as usize];
                let to = self.automaton.next(state, step)?;
                self.take_unseen(state, Some((step, to)), &mut is_placed, &mut order)?;
                order.push(by);
                state = to;
                self.take_unseen(state, None, &mut is_placed, &mut order)?;
            }
            if !is_placed[self.timeline.due() as usize] && self.items[self.timeline.due() as usize].required {
                return None;
            }
            if !self.timeline.advance() {
                break;
            }
        }
        Some(order)
    }

    /// Places the in-flight operations that leave `from` unchanged or, given the next step and its target in `before`,
    /// whose effect that step hides.
    fn take_unseen(
        &mut self,
        from: u32,
        before: Option<(u32, u32)>,
        is_placed: &mut [bool],
        order: &mut Vec<u32>,
    ) -> Option<()> {
        let (mut state, mut place) = (from, 0);
        while let Some(&item) = self.timeline.pending().get(place) {
            place += 1;
            if is_placed[item as usize] || !self.items[item as usize].required {
                continue;
            }
            let after = self.automaton.next(state, self.steps[item as usize])?;
            let is_unseen = match before {
                None => after == state,
                Some(before) => self.is_unseen(from, item, before)? && self.is_unseen(state, item, before)?,
            };
            if is_unseen {
                is_placed[item as usize] = true;
                order.push(item);
                if after != state {
                    // An operation that did not fit before may fit now.
                    (state, place) = (after, 0);
                }
            }
        }
        Some(())
    }
}

/// `configuration` once the operation in `slot` has returned.
fn without(configuration: StateConfig, slot: Slots) -> StateConfig {
    StateConfig {
        usable: configuration.usable & !slot,
        ..configuration
    }
}

/// Mutually non-dominated configurations, grouped by state.
#[derive(Default)]
struct Antichain {
    of: Vec<Vec<StateConfig>>,
    len: usize,
}

impl Antichain {
    fn of(&self, state: u32) -> &[StateConfig] {
        self.of.get(state as usize).map_or(&[], Vec::as_slice)
    }

    fn has(&self, one: &StateConfig) -> bool {
        self.of(one.state).contains(one)
    }

    /// Returns whether no stored configuration is better than `one`.
    fn lacks(&self, one: &StateConfig) -> bool {
        !self.of(one.state).iter().any(|other| other.is_better(one))
    }

    /// Adds `one` unless another is better, and drops those that are worse.
    fn insert(&mut self, one: StateConfig) {
        if !self.lacks(&one) {
            return;
        }
        let state = one.state as usize;
        if self.of.len() <= state {
            self.of.resize(state + 1, Vec::new());
        }
        let of = &mut self.of[state];
        let before = of.len();
        of.retain(|other| !one.is_better(other));
        of.push(one);
        self.len = self.len + of.len() - before;
    }
}
