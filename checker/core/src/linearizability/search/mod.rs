//! The search of Wing and Gong (1993) with Lowe's memoisation (2017), on configurations relative to the frontier.
//!
//! The search processes returns in order and places operations *just in time*: when an operation that has not taken
//! effect must return, a sequence of in-flight operations ending with it is placed; nothing is placed otherwise. (Any
//! linearization can be put into this form, since an effect that is not needed by a return can happen after it.) A
//! configuration consists of the next return, the state, and one bit per in-flight operation, so memory is not
//! quadratic in the length of the history.
//!
//! These exact reductions keep the search small:
//!
//! 1. A read-only operation in flight whose output fits the state is placed at once, without a branch.
//! 2. Among equal in-flight operations, only the first to return is tried; among equal operations of unknown outcome,
//!    only the earliest.
//! 3. Operations of unknown outcome are tried last. One whose effect the next operation would overwrite unobserved is
//!    not placed, since the same configuration is reached without it.
//! 4. A configuration is pruned if one with the same state has already failed while using a subset of its operations of
//!    unknown outcome.
//!
//! If the search does not finish quickly and the model has few states, a [sweep](state_sweep) takes over. If
//! that is inconclusive, the search runs again.
//!
//! This module knows nothing of histories, clocks or models. Its budget counts steps, each of which tries one operation
//! in one configuration.
//!
//! `timeline` and `bits` track what is in flight, `automaton` numbers the states for the sweep, and `erased` hides a
//! model's types from the rest of the checker. `interference` stands in for the writes that the search for a core
//! leaves out.

pub mod automaton;
pub mod bits;
pub mod erased;
mod interference;
pub mod state_sweep;
pub mod timeline;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::budget::Budget;
use crate::memory::{Memory, block_bytes, estimate_heap_bytes, growing_bytes, table_bytes};
use crate::models::Specification;
use automaton::Automaton;
use bits::Bits;
use state_sweep::sweep;
use timeline::{Item, Timeline};

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The items in an order that explains them all.
    Order(Vec<u32>),
    /// No order explains the return of `due`, which is return number `returns`. All returns before that of `earliest`
    /// can be explained. The two are equal if there are `tails`; a sweep that records no order may get further than any
    /// real order does.
    Impossible {
        due: u32,
        earliest: u32,
        returns: u32,
        tails: Vec<Vec<u32>>,
    },
    /// The budget is spent; the first `returns` returns can be explained.
    Exhausted { returns: u32 },
}

/// Searches heuristically within `budget`, directed at the results of in-flight reads. Operations that bring the state
/// closest to one are tried first, and those of unknown outcome only if they bring it closer. `None` does not mean that
/// no order exists.
pub(crate) fn search_directed<S: Specification>(
    specification: &S,
    steps: &[S::Step],
    items: &[Item],
    budget: &mut Budget<'_>,
) -> Option<Vec<u32>> {
    // Most models have no distances, so ask before any work is done.
    let returning = items.iter().filter(|item| item.returned.is_some());
    let first = returning.min_by_key(|item| item.returned)?;
    specification.distance(&specification.initial(), &steps[first.step as usize])?;
    let timeline = Timeline::new(items);
    let mut search = Search::<S, Box<[u64]>>::new(specification, steps, items, timeline);
    (search.is_directed, search.memory) = (true, budget.memory);
    (search.explore(budget) == Some(true)).then_some(search.trail)
}

/// Runs a search, deducting its steps from `budget`. Keeps up to `tails_max` orders that lead up to the unexplainable
/// return, each ending in a different state.
pub fn search<S: Specification>(
    specification: &S,
    steps: &[S::Step],
    items: &[Item],
    budget: &mut Budget<'_>,
    tails_max: usize,
) -> Outcome {
    search_unless(specification, steps, items, budget, tails_max, &mut || false)
}

/// Like [`search`], but asks `is_futile` once unless a quick search decides, and gives up if it returns `true`.
pub(crate) fn search_unless<S: Specification>(
    specification: &S,
    steps: &[S::Step],
    items: &[Item],
    budget: &mut Budget<'_>,
    tails_max: usize,
    is_futile: &mut dyn FnMut() -> bool,
) -> Outcome {
    let run = |budget: &mut Budget<'_>| {
        let timeline = Timeline::new(items);
        let (completed, optional) = timeline.widths();
        if completed.max(optional) <= 64 {
            run::<S, u64>(specification, steps, items, timeline, budget, tails_max)
        } else {
            run::<S, Box<[u64]>>(specification, steps, items, timeline, budget, tails_max)
        }
    };
    let quick = QUICK_STEPS + QUICK_STEPS_PER_ITEM * items.len() as u64;
    if quick < budget.steps {
        let outcome = budget.part(quick, run);
        if !matches!(outcome, Outcome::Exhausted { .. }) || is_futile() || budget.spent.is_some() {
            return outcome;
        }
        // The search is slow. With few states, a sweep is faster.
        let (mut automaton, taken) = Automaton::new(specification, steps, items, budget.memory);
        let swept = budget.part(budget.steps / 4 * 3, |budget| {
            sweep(&mut automaton, &taken, items, budget, tails_max)
        });
        if let Some(outcome) = swept {
            return outcome;
        }
        if budget.spent.is_some() {
            return outcome;
        }
    } else if is_futile() {
        return Outcome::Exhausted { returns: 0 };
    }
    run(budget)
}

/// The step limit of the initial quick search.
const QUICK_STEPS: u64 = 1 << 12;
const QUICK_STEPS_PER_ITEM: u64 = 32;

/// [`search`], with sets of operations in flight that are wide enough for `timeline`.
pub fn run<S: Specification, B: Bits>(
    specification: &S,
    steps: &[S::Step],
    items: &[Item],
    timeline: Timeline,
    budget: &mut Budget<'_>,
    tails_max: usize,
) -> Outcome {
    let mut search = Search::<S, B>::new(specification, steps, items, timeline);
    match search.explore(budget) {
        Some(true) => return Outcome::Order(search.trail),
        None => {
            return Outcome::Exhausted {
                returns: search.furthest,
            };
        }
        Some(false) => {}
    }
    let mut tails = Tails {
        at: search.furthest,
        max: tails_max,
        states: Vec::new(),
        orders: Vec::new(),
    };
    if tails_max > 0 {
        // Repeat the search now that its end is known. Keeping the orders during the first pass would have copied one
        // at every return.
        search.restart();
        search.tails = Some(tails);
        let mut same = Budget::of_steps(u64::MAX);
        search.explore(&mut same);
        tails = search.tails.take().expect("put in above");
    }
    search.timeline.rewind(0);
    while search.timeline.position() < search.furthest {
        search.timeline.advance();
    }
    Outcome::Impossible {
        due: search.timeline.due(),
        earliest: search.timeline.due(),
        returns: search.furthest,
        tails: tails.orders,
    }
}

/// The next move to try in a configuration.
enum Candidate<S> {
    /// No moves are left.
    None,
    /// Let the due item return without effect.
    Skip,
    /// Place this item, which leads to this state.
    Place(u32, S),
}

/// A configuration in which the due item has not taken effect, and how far its alternatives have been tried.
struct SearchFrame<S, B> {
    position: u32,
    /// Next candidate: nothing at all ([`SKIP`]), then the pending items, then the optional ones.
    cursor: u32,
    /// Length of the trail here.
    trail: u32,
    state: S,
    done: B,
    used: B,
    /// For the directed search: the placeable items, best last, and whether they include items of unknown outcome.
    ranked: Vec<u32>,
    has_optional: bool,
    /// The state before the last placed item, if that item was optional and its effect is still unobserved.
    before_optional: Option<S>,
}

/// Orders that lead up to the return that cannot be explained.
struct Tails<S> {
    at: u32,
    max: usize,
    states: Vec<S>,
    orders: Vec<Vec<u32>>,
}

/// Maps each failed (return, placed completed items, state) to a list of the sets of optional items used.
type Failed<S, B> = HashMap<(u32, B, S), u32, FxBuildHasher>;

/// The candidate that lets the due item return without effect, if that is allowed.
const SKIP: u32 = 0;

/// End of a list in [`Search::failed_used`].
const END: u32 = u32::MAX;

struct Search<'a, S: Specification, B> {
    specification: &'a S,
    steps: &'a [S::Step],
    items: &'a [Item],
    timeline: Timeline,
    /// For each optional item, by slot: the slot of the equal one that must be used before it.
    optional_before: Vec<u32>,
    frames: Vec<SearchFrame<S::State, B>>,
    trail: Vec<u32>,
    failed: Failed<S::State, B>,
    failed_used: Vec<(B, u32)>,
    furthest: u32,
    is_directed: bool,
    /// The limit of the directed search, which reaches many states between two looks at its budget.
    memory: Option<&'a Memory>,
    /// Configuration comparisons that have not yet been charged to the budget.
    unpaid: u64,
    /// The heap behind the largest state so far. Only tracked within a limit of memory.
    state_bytes: usize,
    tails: Option<Tails<S::State>>,
}

impl<'a, S: Specification, B: Bits> Search<'a, S, B> {
    fn new(specification: &'a S, steps: &'a [S::Step], items: &'a [Item], timeline: Timeline) -> Self {
        let optional_before = chain_equal(steps, items, timeline.all_optional());
        Search {
            specification,
            steps,
            items,
            timeline,
            optional_before,
            frames: Vec::new(),
            trail: Vec::with_capacity(items.len()),
            failed: HashMap::default(),
            failed_used: Vec::new(),
            furthest: 0,
            is_directed: false,
            memory: None,
            unpaid: 0,
            state_bytes: 0,
            tails: None,
        }
    }

    fn restart(&mut self) {
        assert!(
            self.frames.is_empty(),
            "a search ends with every configuration given up"
        );
        self.timeline.rewind(0);
        self.trail.clear();
        self.failed.clear();
        self.failed_used.clear();
    }

    fn step(&self, state: &S::State, item: u32) -> Option<S::State> {
        self.specification
            .step(state, &self.steps[self.items[item as usize].step as usize])
    }

    /// Returns the memory that the search and its specification hold.
    fn bytes(&self) -> usize {
        let (completed, optional) = self.timeline.widths();
        let (done, used) = (B::heap_bytes(completed), B::heap_bytes(optional));
        let ranked = if self.is_directed {
            block_bytes(4 * completed)
        } else {
            0
        };
        let frames = growing_bytes(&self.frames) + self.frames.len() * (done + used + ranked + 2 * self.state_bytes);
        let failed = table_bytes::<((u32, B, S::State), u32)>(self.failed.len(), self.failed.capacity())
            + self.failed.len() * (done + self.state_bytes);
        let failed_used = growing_bytes(&self.failed_used) + self.failed_used.len() * used;
        frames + failed + failed_used + self.specification.heap_bytes()
    }

    /// Returns `Some(true)` if the trail explains everything, and `None` if the budget runs out.
    fn explore(&mut self, budget: &mut Budget<'_>) -> Option<bool> {
        let (completed, optional) = self.timeline.widths();
        if self.timeline.len() == 0
            || self.enter(
                self.specification.initial(),
                B::empty(completed),
                B::empty(optional),
                None,
            )
        {
            return Some(true);
        }
        while let Some(frame) = self.frames.last() {
            budget.step(std::mem::take(&mut self.unpaid) / 8)?;
            if budget.memory.is_some() {
                self.state_bytes = self.state_bytes.max(estimate_heap_bytes(&frame.state));
                budget.holds(|| self.bytes())?;
            }
            self.timeline.rewind(frame.position);
            self.trail.truncate(frame.trail as usize);
            let ended = match self.next_candidate(budget)? {
                Candidate::None => {
                    if !budget.keeps(self.failed_used.len()) {
                        return None;
                    }
                    self.give_up();
                    false
                }
                Candidate::Skip => {
                    let frame = self.frames.last().expect("the loop's condition");
                    let (state, done, used) = (frame.state.clone(), frame.done.clone(), frame.used.clone());
                    !self.timeline.advance() || self.enter(state, done, used, None)
                }
                Candidate::Place(item, state) => self.place(item, state),
            };
            if ended {
                return Some(true);
            }
        }
        Some(false)
    }

    /// Places `item` in the last frame's configuration, which takes it to `state`. `true` when no return is left.
    fn place(&mut self, item: u32, state: S::State) -> bool {
        let frame = self.frames.last().expect("an item is placed in a frame");
        let (mut done, mut used) = (frame.done.clone(), frame.used.clone());
        let Item { returned, required, .. } = self.items[item as usize];
        let slot = self.timeline.slot(item);
        if returned.is_some() {
            done.insert(slot);
        } else {
            used.insert(slot);
        }
        let before_optional = (!required).then(|| frame.state.clone());
        self.trail.push(item);
        self.enter(state, done, used, before_optional)
    }

    /// Places everything that needs no choice and pushes a frame at the first return that does, unless that
    /// configuration is known to fail. `true` when no return is left.
    fn enter(&mut self, state: S::State, mut done: B, used: B, mut before_optional: Option<S::State>) -> bool {
        loop {
            if self.absorb(&state, &mut done) {
                before_optional = None;
            }
            let due = self.timeline.slot(self.timeline.due());
            if !done.contains(due) {
                break;
            }
            done.remove(due);
            before_optional = None;
            if !self.timeline.advance() {
                return true;
            }
        }
        let position = self.timeline.position();
        self.furthest = self.furthest.max(position);
        if self.has_failed(position, &state, &done, &used) {
            return false;
        }
        self.keep_tail(position, &state);
        let trail = self.trail.len() as u32;
        let cursor = if self.items[self.timeline.due() as usize].required {
            SKIP + 1
        } else {
            SKIP
        };
        self.frames.push(SearchFrame {
            position,
            cursor,
            trail,
            state,
            done,
            used,
            ranked: Vec::new(),
            has_optional: false,
            before_optional,
        });
        if self.is_directed {
            let mut frame = self.frames.pop().expect("pushed above");
            // Checking every item against every in-flight read is most of the work.
            self.unpaid += 8 * self.nearing(self.timeline.pending().len());
            frame.ranked = self.near(&frame, false);
            self.frames.push(frame);
        }
        false
    }

    /// Places every in-flight read-only item that fits `state`. Returns whether there were any.
    fn absorb(&mut self, state: &S::State, done: &mut B) -> bool {
        let mut any = false;
        for index in 0..self.timeline.pending().len() {
            let item = self.timeline.pending()[index];
            let slot = self.timeline.slot(item);
            let step = &self.steps[self.items[item as usize].step as usize];
            if self.specification.is_read_only(step) && !done.contains(slot) && self.step(state, item).is_some() {
                done.insert(slot);
                self.trail.push(item);
                any = true;
            }
        }
        any
    }

    /// Returns the last frame's next move, or `None` if the budget runs out.
    fn next_candidate(&mut self, budget: &mut Budget<'_>) -> Option<Candidate<S::State>> {
        let mut frame = self.frames.pop().expect("called with a frame");
        let candidate = self.candidate(&mut frame, budget);
        self.frames.push(frame);
        candidate
    }

    fn candidate(&self, frame: &mut SearchFrame<S::State, B>, budget: &mut Budget<'_>) -> Option<Candidate<S::State>> {
        if frame.cursor == SKIP {
            frame.cursor += 1;
            return Some(Candidate::Skip);
        }
        if self.is_directed {
            return self.directed_candidate(frame, budget);
        }
        let pending = self.timeline.pending();
        let optional = self.timeline.optional();
        loop {
            let place = (frame.cursor - SKIP - 1) as usize;
            let Some(&item) = pending.get(place).or_else(|| optional.get(place - pending.len())) else {
                return Some(Candidate::None);
            };
            frame.cursor += 1;
            budget.step(1)?;
            let superfluous = if place < pending.len() {
                frame.done.contains(self.timeline.slot(item)) || self.has_equal(&pending[..place], item, &frame.done)
            } else {
                self.is_superfluous(item, &frame.used)
            };
            if superfluous {
                continue;
            }
            let Some(state) = self.step(&frame.state, item) else {
                continue;
            };
            let is_idle = state == frame.state && !self.items[item as usize].required;
            let unseen = |before: &S::State| self.step(before, item).as_ref() == Some(&state);
            if !is_idle && !frame.before_optional.as_ref().is_some_and(unseen) {
                return Some(Candidate::Place(item, state));
            }
            // The specification keeps the state, though the search does not go there.
            budget.holds(|| self.bytes())?;
        }
    }

    fn directed_candidate(
        &self,
        frame: &mut SearchFrame<S::State, B>,
        budget: &mut Budget<'_>,
    ) -> Option<Candidate<S::State>> {
        loop {
            budget.step(1)?;
            if let Some(item) = frame.ranked.pop() {
                if let Some(state) = self.step(&frame.state, item) {
                    return Some(Candidate::Place(item, state));
                }
            } else if frame.has_optional {
                return Some(Candidate::None);
            } else {
                frame.has_optional = true;
                budget.step(self.nearing(self.timeline.optional().len()))?;
                frame.ranked = self.near(frame, true);
            }
        }
    }

    /// Returns the cost, in steps, of ranking `items` items by distance.
    fn nearing(&self, items: usize) -> u64 {
        items as u64 * (1 + self.timeline.pending().len() as u64 / 2)
    }

    /// Returns the items that can be placed in `frame`, ranked by how close they bring the state to the result of an
    /// in-flight read, best last. Items of unknown outcome are included only if they reduce the distance.
    fn near(&self, frame: &SearchFrame<S::State, B>, is_optional: bool) -> Vec<u32> {
        let (pending, optional) = (self.timeline.pending(), self.timeline.optional());
        let due = self.timeline.due();
        let step = |item: u32| &self.steps[self.items[item as usize].step as usize];
        let is_open = |item: u32| !frame.done.contains(self.timeline.slot(item));
        let is_read = |item: &u32| is_open(*item) && self.specification.is_read_only(step(*item));
        let mut goals: Vec<u32> = pending.iter().copied().filter(is_read).collect();
        if goals.is_empty() {
            if self.step(&frame.state, due).is_some() {
                return if is_optional { Vec::new() } else { vec![due] };
            }
            goals.push(due);
        }
        let far = |state: &S::State| {
            let far = goals
                .iter()
                .filter_map(|&goal| self.specification.distance(state, step(goal)));
            far.min().unwrap_or(0)
        };
        let now = far(&frame.state);
        let among = if is_optional { optional } else { pending };
        let mut near: Vec<(u64, bool, u32)> = Vec::new();
        for (place, &item) in among.iter().enumerate() {
            let is_superfluous = if is_optional {
                self.is_superfluous(item, &frame.used)
            } else {
                !is_open(item) || self.has_equal(&pending[..place], item, &frame.done)
            };
            if is_superfluous || self.specification.is_read_only(step(item)) {
                continue;
            }
            if let Some(state) = self.step(&frame.state, item) {
                let then = far(&state);
                if !is_optional || then < now {
                    near.push((then, item != due, item));
                }
                if self.memory.is_some_and(|memory| !memory.allows(self.bytes())) {
                    break;
                }
            }
        }
        rank(near)
    }

    /// Returns whether an unplaced item of `earlier` can replace `item`: it must be equal, and required if `item` is.
    fn has_equal(&self, earlier: &[u32], item: u32, done: &B) -> bool {
        let replaces = |&other: &u32| {
            let (other_item, item) = (&self.items[other as usize], &self.items[item as usize]);
            !done.contains(self.timeline.slot(other))
                && (other_item.required || !item.required)
                && self.steps[other_item.step as usize] == self.steps[item.step as usize]
        };
        earlier.iter().any(replaces)
    }

    /// Whether the optional `item` is used up, or an equal one comes before it.
    fn is_superfluous(&self, item: u32, used: &B) -> bool {
        let slot = self.timeline.slot(item);
        let before = self.optional_before[slot as usize];
        used.contains(slot) || before != END && !used.contains(before)
    }

    fn give_up(&mut self) {
        let frame = self.frames.pop().expect("called with a frame");
        let place = u32::try_from(self.failed_used.len()).expect("the budget keeps failed configurations below 2^32");
        let after = self
            .failed
            .insert((frame.position, frame.done, frame.state), place)
            .unwrap_or(END);
        self.failed_used.push((frame.used, after));
    }

    fn has_failed(&mut self, position: u32, state: &S::State, done: &B, used: &B) -> bool {
        if self.failed.is_empty() {
            return false;
        }
        let mut next = self
            .failed
            .get(&(position, done.clone(), state.clone()))
            .copied()
            .unwrap_or(END);
        while next != END {
            self.unpaid += 1;
            let (fewer, after) = &self.failed_used[next as usize];
            if fewer.is_subset(used) {
                return true;
            }
            next = *after;
        }
        false
    }

    fn keep_tail(&mut self, position: u32, state: &S::State) {
        let Some(tails) = &mut self.tails else { return };
        if tails.at == position && tails.orders.len() < tails.max && !tails.states.contains(state) {
            tails.states.push(state.clone());
            tails.orders.push(self.trail.clone());
        }
    }
}

/// Returns the items of `near`, each of which comes with its distance and whether it can wait, the best last.
fn rank(mut near: Vec<(u64, bool, u32)>) -> Vec<u32> {
    near.sort_unstable();
    near.iter().rev().map(|&(.., item)| item).collect()
}

/// For each of the `optional` items: the slot of the equal one that must be used before it, or [`END`].
fn chain_equal<T: Eq + std::hash::Hash>(steps: &[T], items: &[Item], optional: &[u32]) -> Vec<u32> {
    let mut last: HashMap<&T, u32, FxBuildHasher> = HashMap::default();
    let before = |(slot, &item): (usize, &u32)| {
        last.insert(&steps[items[item as usize].step as usize], slot as u32)
            .unwrap_or(END)
    };
    optional.iter().enumerate().map(before).collect()
}
