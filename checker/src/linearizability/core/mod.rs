//! Finds a core: a small set of operations that makes a history impossible.
//!
//! Deleting operations would be unsound: without a write, a read of its value is impossible for a reason that the
//! original history does not have. An operation that leaves the core is therefore *set free* instead: its response is
//! forgotten, and it may have taken effect at any time between its call and its return, or not at all (a free
//! compare-and-set writes unconditionally). This only permits more orders, so if the history is still impossible, the
//! remaining operations are the cause, whatever the others did. A core is *minimal* if freeing any one of its
//! operations makes the rest explainable. (Freeing is monotone, so one pass over single operations is enough.)
//!
//! Both claims are verified. A core is proven impossible by an exhaustive search in which every other relevant
//! operation is free ([`relevance`]). A subset is proven possible by an order, which is replayed
//! against the model. If neither can be proven within the budget, no claim is made, and the core may not be minimal.
//!
//! The *context* closes the core. It is a minimal set of free operations that, with all others deleted, explains the
//! rest of the core whenever one core operation is freed. Core and context together form a self-contained history that
//! shows the violation, including the write whose value a stale read returns.
//!
//! This module chooses the candidate cores and the operations to free; it uses the common search.
//!
//! `excerpt` is the history as it was known at the impossible return. The search's *interference* stands in for the
//! writes that it leaves out.

pub(super) mod excerpt;
pub(super) mod relevance;

use super::methods::set::set_sweep::sweep;
use super::methods::set::sets::Sets;
use super::methods::sweep_outcome::SweepOutcome;
use crate::history::{Atom, History, OperationId, Output};
use crate::models::{Action, Kind, ModelMismatch};
use crate::sort;
use crate::transactions::strict_order;
use checker_core::budget::SharedBudget;
use checker_core::linearizability::search::Outcome;
use checker_core::linearizability::search::erased::AnyModel;
use checker_core::linearizability::search::timeline::Item;
use excerpt::{Cut, Excerpt, set_free};
use relevance::{RelevantOps, relevant_ops};

/// The minimum number of trailing operations tried as a core.
const WINDOW_MIN: usize = 4;

/// A single query may use this fraction of the budget, but at least `QUESTION_STEPS_MIN` steps; after that it stays
/// undecided. When many operations are free at once, their possible effects explode, and a different query is decided
/// sooner.
const QUESTION_SHARE: u64 = 64;
const QUESTION_STEPS_MIN: u64 = 1 << 14;

/// The maximum size of a context. Listing every element that a read of a large set returned explains nothing.
const CONTEXT_MAX: usize = 128;

/// The maximum number of times that a candidate is extended with operations whose responses its order contradicts.
const ENLARGED_MAX: usize = 8;

/// The core of an impossible history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Core {
    /// Sorted by call, like `context`.
    pub(crate) core: Vec<OperationId>,
    pub(crate) context: Vec<OperationId>,
    /// Whether core and context were both fully shrunk.
    pub(crate) is_minimal: bool,
}

/// The result of searching for a core.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CoreOutcome {
    Core(Core),
    /// All operations can be ordered: the history is not impossible at this cut.
    Possible,
    /// The budget ran out before a core was proven.
    Unknown,
}

/// The inputs of a search for a core.
pub(crate) struct CoreSearch<'a> {
    pub(crate) history: &'a History,
    pub(crate) model: &'a dyn AnyModel,
    /// The operations of the key, ascending.
    pub(crate) ids: &'a [OperationId],
    pub(crate) cut: Cut,
    /// Operations that reportedly contradict each other, ascending. May be empty.
    pub(crate) hint: &'a [OperationId],
    /// Whether a search has already proven the full set of operations impossible at this cut.
    pub(crate) is_proven: bool,
    /// Whether to give up with [`CoreOutcome::Possible`] as soon as the hint has an order.
    pub(crate) trusts_hint: bool,
    /// The number of trailing operations to try first if there is no hint.
    pub(crate) window: usize,
    /// The step limit for proving a core.
    pub(crate) steps: u64,
    /// The step limit for shrinking the core.
    pub(crate) shrink_steps: u64,
    /// The budget shared by all queries.
    pub(crate) shared_budget: &'a SharedBudget<'a>,
}

impl CoreSearch<'_> {
    pub(crate) fn run(mut self) -> Result<CoreOutcome, ModelMismatch> {
        if !self.hint.is_empty() {
            // A method's contradiction may include operations that were called after the cut.
            let mut candidate = self.hint.to_vec();
            candidate.retain(|&id| self.cut.was_called(self.history, id));
            for round in 0..ENLARGED_MAX {
                let mut shrink = self.shrink(&candidate);
                match shrink.ask(&shrink.all(), None, self.steps)? {
                    Feasibility::Impossible => return shrink.run(self.shrink_steps).map(CoreOutcome::Core),
                    Feasibility::Unknown => break,
                    Feasibility::Possible(_) if round == 0 && self.trusts_hint => return Ok(CoreOutcome::Possible),
                    Feasibility::Possible(order) => {
                        let more = self.against_answers(&shrink, &order);
                        if more.is_empty() {
                            break;
                        }
                        candidate.extend(more);
                        candidate.sort_unstable();
                        candidate.dedup();
                    }
                }
                self.steps -= shrink.spent.min(self.steps);
            }
        }
        self.widen()
    }

    /// Shrinks the hint, which is proven to be a core.
    pub(crate) fn shrink_hint(self) -> Result<Core, ModelMismatch> {
        self.shrink(self.hint).run(self.shrink_steps)
    }

    /// Tries the hint together with a growing number of trailing operations.
    fn widen(&mut self) -> Result<CoreOutcome, ModelMismatch> {
        let mut called: Vec<OperationId> = self.ids.to_vec();
        called.retain(|&id| self.cut.was_called(self.history, id));
        sort::by_key(&mut called, |&id| self.history.call(id));
        let mut size = self.window;
        loop {
            let is_everything = size >= called.len();
            let last = &called[called.len().saturating_sub(size)..];
            let mut candidate: Vec<OperationId> = self.hint.iter().chain(last).copied().collect();
            candidate.retain(|&id| self.cut.was_called(self.history, id));
            // Include the operations that were in flight at the same time.
            let start = last.iter().map(|&id| self.history.call(id)).min().unwrap_or(0);
            candidate.extend(self.in_flight(&called[..called.len() - last.len()], start, size));
            candidate.sort_unstable();
            candidate.dedup();
            let mut shrink = self.shrink(&candidate);
            if is_everything && self.is_proven {
                return shrink.run(self.shrink_steps).map(CoreOutcome::Core);
            }
            let most = if self.is_proven {
                question_steps_max(self.shrink_steps)
            } else {
                self.steps
            };
            match shrink.ask(&shrink.all(), None, most)? {
                Feasibility::Impossible => return shrink.run(self.shrink_steps).map(CoreOutcome::Core),
                Feasibility::Possible(_) if is_everything => return Ok(CoreOutcome::Possible),
                Feasibility::Unknown if is_everything => return Ok(CoreOutcome::Unknown),
                Feasibility::Possible(_) | Feasibility::Unknown => {}
            }
            self.steps -= shrink.spent.min(self.steps);
            size = size.saturating_mul(if self.window > WINDOW_MIN { 8 } else { 2 });
        }
    }

    /// Returns the last `most` operations of `earlier` that are still in flight at `start`.
    fn in_flight(&self, earlier: &[OperationId], start: u64, most: usize) -> Vec<OperationId> {
        let goes_on = |id: &OperationId| {
            let known = self.cut.known(self.history.operation(*id), *id);
            known.returned.is_none_or(|returned| returned >= start)
        };
        earlier.iter().rev().copied().filter(goes_on).take(most).collect()
    }

    fn shrink(&self, candidate: &[OperationId]) -> CoreShrinker<'_> {
        CoreShrinker::new(self, candidate)
    }

    /// Returns the operations outside the candidate whose effect in `order` contradicts their response. If there are
    /// any, a collection also adds every completed removal, since any of them could play that role.
    fn against_answers(&self, shrink: &CoreShrinker<'_>, order: &[usize]) -> Vec<OperationId> {
        let excerpt = &shrink.excerpt;
        let mut state = self.model.start(&excerpt.history);
        let mut against = Vec::new();
        for &place in order {
            let operation = excerpt.operation(place);
            let is_of_candidate = shrink.candidate.binary_search(&place).is_ok();
            if !is_of_candidate && !state.is_same_after(&operation, &set_free(operation)) {
                against.push(excerpt.of[place]);
            }
            let operation = if is_of_candidate {
                operation
            } else {
                set_free(operation)
            };
            state.apply(&operation);
        }
        if !against.is_empty() && shrink.is_collection {
            let is_removal = |&&place: &&usize| excerpt.operation(place).returned.is_some() && shrink.removes[place];
            against.extend(shrink.free.iter().filter(is_removal).map(|&place| excerpt.of[place]));
        }
        against
    }
}

/// Returns the step limit of a single query, given the `budget` of all queries.
pub(crate) fn question_steps_max(budget: u64) -> u64 {
    (budget / QUESTION_SHARE).max(QUESTION_STEPS_MIN)
}

/// Whether some operations can be explained when all others are free.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Feasibility {
    /// An order that was verified by replay.
    Possible(Vec<usize>),
    Impossible,
    Unknown,
}

/// A candidate core and the other operations relevant to it. Operations are indices into the excerpt.
struct CoreShrinker<'a> {
    model: &'a dyn AnyModel,
    excerpt: Excerpt,
    candidate: Vec<usize>,
    free: Vec<usize>,
    /// Free operations that are represented by interference.
    elsewhere: Vec<usize>,
    is_collection: bool,
    /// For collections: whether each operation is a removal.
    removes: Vec<bool>,
    /// For collections: the operations on elements that the hint does not mention. Omitting them leaves a history of
    /// the same type. Ascending.
    aside: Vec<usize>,
    kind: Kind,
    /// The steps taken so far; `end` is the limit.
    spent: u64,
    end: u64,
    shared_budget: &'a SharedBudget<'a>,
}

impl<'a> CoreShrinker<'a> {
    /// `candidate` is ascending.
    fn new(core_search: &CoreSearch<'a>, candidate: &[OperationId]) -> Self {
        let &CoreSearch {
            history,
            model,
            ids,
            cut,
            hint,
            shared_budget,
            ..
        } = core_search;
        let RelevantOps { free, elsewhere } = relevant_ops(history, model, ids, candidate, cut);
        let mut all: Vec<OperationId> = candidate.iter().chain(&free).chain(&elsewhere).copied().collect();
        all.sort_unstable();
        let excerpt = Excerpt::new(history, all, cut);
        let places = |ids: &[OperationId]| -> Vec<usize> { ids.iter().filter_map(|&id| excerpt.place(id)).collect() };
        let (candidate, free, elsewhere) = (places(candidate), places(&free), places(&elsewhere));
        let kind = model.kind(&excerpt.history);
        let is_collection = matches!(
            kind,
            Kind::Queue | Kind::Stack | Kind::PriorityQueue | Kind::LeastPriorityQueue
        );
        let (mut removes, mut aside) = (Vec::new(), Vec::new());
        if is_collection {
            let element = |place: usize| match model.action(&excerpt.history, &excerpt.operation(place)) {
                Some(Action::Insert(value) | Action::Remove(Some(value))) => Some(value),
                _ => None,
            };
            let mut of_hint: Vec<Atom> = places(hint).into_iter().filter_map(element).collect();
            of_hint.sort_unstable();
            let inserts = |place: usize| {
                matches!(
                    model.action(&excerpt.history, &excerpt.operation(place)),
                    Some(Action::Insert(_))
                )
            };
            removes = (0..excerpt.of.len()).map(|place| !inserts(place)).collect();
            if !of_hint.is_empty() {
                let is_aside =
                    |&place: &usize| element(place).is_some_and(|value| of_hint.binary_search(&value).is_err());
                aside = (0..excerpt.of.len()).filter(is_aside).collect();
            }
        }
        CoreShrinker {
            model,
            excerpt,
            candidate,
            free,
            elsewhere,
            is_collection,
            removes,
            aside,
            kind,
            spent: 0,
            end: u64::MAX,
            shared_budget,
        }
    }

    fn all(&self) -> Vec<usize> {
        self.candidate.clone()
    }

    /// Shrinks the candidate, which was shown to be impossible, with at most `budget` steps.
    fn run(mut self, budget: u64) -> Result<Core, ModelMismatch> {
        let question = question_steps_max(budget);
        self.end = self.spent.saturating_add(budget);
        let left = |shrink: &Self| shrink.end.saturating_sub(shrink.spent).min(question);
        let mut is_minimal = true;
        let mut kept = self.candidate.clone();
        // Operations that were still in flight are rarely the cause.
        let returned: Vec<usize> = kept
            .iter()
            .copied()
            .filter(|&place| self.excerpt.operation(place).returned.is_some())
            .collect();
        if returned.len() < kept.len() {
            let most = left(&self);
            if self.ask(&returned, None, most)? == Feasibility::Impossible {
                kept = returned;
            }
        }
        sort::by_key(&mut kept, |&place| self.excerpt.operation(place).call);
        let core = self.delete(kept, &mut is_minimal, |shrink, rest| {
            let most = left(shrink);
            Ok(match shrink.ask(rest, None, most)? {
                Feasibility::Impossible => Some(true),
                Feasibility::Possible(_) => Some(false),
                Feasibility::Unknown => None,
            })
        })?;
        // The context consists of the operations used by the orders that explain the rest of the core.
        let mut is_used = vec![false; self.excerpt.of.len()];
        let mut is_closed = true;
        for &one in &core {
            if self.is_spent() {
                (is_minimal, is_closed) = (false, false);
                break;
            }
            let rest: Vec<usize> = core.iter().copied().filter(|&place| place != one).collect();
            let most = left(&self);
            match self.ask(&rest, None, most)? {
                Feasibility::Possible(order) => order.into_iter().for_each(|place| is_used[place] = true),
                Feasibility::Impossible | Feasibility::Unknown => (is_minimal, is_closed) = (false, false),
            }
        }
        let mut context: Vec<usize> = (0..is_used.len())
            .filter(|place| is_used[*place] && !core.contains(place))
            .collect();
        if context.len() > CONTEXT_MAX {
            (is_minimal, is_closed) = (false, false);
        }
        if is_closed {
            // Failed operations make poor explanations, so try to delete them first.
            sort::by_key(&mut context, |&place| {
                let operation = self.excerpt.operation(place);
                (u64::from(operation.output != Some(Output::Done(false))), operation.call)
            });
            context = self.delete(context, &mut is_minimal, |shrink, rest| {
                for &one in &core {
                    let kept: Vec<usize> = core.iter().copied().filter(|&place| place != one).collect();
                    let mut present: Vec<usize> = core.iter().chain(rest).copied().collect();
                    present.sort_unstable();
                    let most = left(shrink);
                    match shrink.ask(&kept, Some(&present), most)? {
                        Feasibility::Possible(_) => {}
                        Feasibility::Impossible => return Ok(Some(false)),
                        Feasibility::Unknown => return Ok(None),
                    }
                }
                Ok(Some(true))
            })?;
        } else {
            context.clear();
        }
        let ids = |mut places: Vec<usize>| {
            sort::by_key(&mut places, |&place| (self.excerpt.operation(place).call, place as u64));
            places.into_iter().map(|place| self.excerpt.of[place]).collect()
        };
        Ok(Core {
            core: ids(core),
            context: ids(context),
            is_minimal,
        })
    }

    fn is_spent(&self) -> bool {
        self.spent >= self.end || self.shared_budget.left() == 0
    }

    /// Deletes ever smaller chunks from `set`, oldest first, as long as `holds` remains true.
    fn delete(
        &mut self,
        mut set: Vec<usize>,
        is_minimal: &mut bool,
        mut holds: impl FnMut(&mut Self, &[usize]) -> Result<Option<bool>, ModelMismatch>,
    ) -> Result<Vec<usize>, ModelMismatch> {
        let mut size = set.len();
        while size > 0 {
            let mut start = 0;
            while start < set.len() {
                let end = (start + size).min(set.len());
                let rest: Vec<usize> = set[..start].iter().chain(&set[end..]).copied().collect();
                match holds(self, &rest)? {
                    Some(true) => set = rest,
                    Some(false) => start = end,
                    None if self.is_spent() => {
                        *is_minimal = false;
                        return Ok(set);
                    }
                    None => {
                        *is_minimal &= size > 1;
                        start = end;
                    }
                }
            }
            size = if size == 1 { 0 } else { size.div_ceil(2) };
        }
        Ok(set)
    }

    /// Searches for an order in which only `kept` must be explained and all other operations are free. Considers the
    /// operations `present` (ascending) if given, or else all relevant ones.
    fn ask(&mut self, kept: &[usize], present: Option<&[usize]>, most: u64) -> Result<Feasibility, ModelMismatch> {
        let mut kept = kept.to_vec();
        kept.sort_unstable();
        if let Some(present) = present {
            return self.search(&kept, present, false, most);
        }
        let mut all: Vec<usize> = self.candidate.iter().chain(&self.free).copied().collect();
        all.sort_unstable();
        if kept.iter().any(|place| self.aside.binary_search(place).is_ok()) {
            // Omitting the other elements makes the search smaller, and a contradiction without them is still a
            // contradiction.
            let near: Vec<usize> = all
                .iter()
                .copied()
                .filter(|place| {
                    self.aside.binary_search(place).is_err()
                        || self.removes[*place] && kept.binary_search(place).is_err()
                })
                .collect();
            let rest: Vec<usize> = kept
                .iter()
                .copied()
                .filter(|place| self.aside.binary_search(place).is_err())
                .collect();
            if self.search(&rest, &near, false, most)? == Feasibility::Impossible {
                return Ok(Feasibility::Impossible);
            }
        }
        self.search(&kept, &all, !self.elsewhere.is_empty(), most)
    }

    fn search(
        &mut self,
        kept: &[usize],
        present: &[usize],
        has_interference: bool,
        most: u64,
    ) -> Result<Feasibility, ModelMismatch> {
        // Compiling takes time too, so charge for it.
        self.spent += present.len() as u64;
        self.shared_budget.pay(present.len() as u64);
        let Some(most) = most.checked_sub(present.len() as u64) else {
            return Ok(Feasibility::Unknown);
        };
        let answer = match self.kind {
            Kind::Set => self.sweep_set(kept, present, most),
            Kind::Transactions => self.order_transactions(kept, present, most),
            _ => None,
        };
        if let Some(answer) = answer {
            return Ok(answer);
        }
        let excerpt = &self.excerpt;
        let ids: Vec<OperationId> = present.iter().map(|&place| excerpt.id(place)).collect();
        let counts = |id: OperationId| kept.binary_search(&id.index()).is_ok();
        let compiled = self.model.compile(&excerpt.history, &ids, &counts)?;
        let mut items = Vec::with_capacity(present.len());
        for (step, &place) in present.iter().enumerate() {
            let operation = excerpt.operation(place);
            let required = operation.returned.is_some() && counts(ids[step]);
            if required || !compiled.is_read_only(step) {
                items.push(Item {
                    step: step as u32,
                    call: operation.call,
                    returned: operation.returned,
                    required,
                });
            }
        }
        let real = items.len();
        let steps: Vec<usize> = items.iter().map(|item| present[item.step as usize]).collect();
        let mut budget = self.shared_budget.budget(most, u64::MAX);
        let most = budget.steps;
        let outcome = compiled.search_among_others(items, has_interference, &mut budget);
        self.pay(most - budget.steps);
        Ok(match outcome {
            Outcome::Impossible { .. } => Feasibility::Impossible,
            Outcome::Exhausted { .. } => Feasibility::Unknown,
            Outcome::Order(order) => {
                let place = |item: u32| steps.get(item as usize).copied().filter(|_| (item as usize) < real);
                let order: Vec<Option<usize>> = order.into_iter().map(place).collect();
                self.replay(order, kept)
                    .map_or(Feasibility::Unknown, Feasibility::Possible)
            }
        })
    }

    fn pay(&mut self, steps: u64) {
        self.spent += steps;
        self.shared_budget.pay(steps);
    }

    /// Like [`search`](Self::search), for transactions. Returns `None` if their dependencies are inconclusive.
    fn order_transactions(&mut self, kept: &[usize], present: &[usize], most: u64) -> Option<Feasibility> {
        let excerpt = &self.excerpt;
        let known = present.iter().map(|&place| {
            let operation = excerpt.operation(place);
            let is_kept = kept.binary_search(&place).is_ok();
            (excerpt.id(place), if is_kept { operation } else { set_free(operation) })
        });
        let mut budget = self.shared_budget.budget(most, u64::MAX);
        let most = budget.steps;
        let found = strict_order(&excerpt.history, &self.model.registers(), known, &mut budget);
        self.pay(most - budget.steps);
        Some(match found? {
            Err(_) => Feasibility::Impossible,
            Ok(order) => {
                let order = order.into_iter().map(|id| Some(id.index())).collect();
                self.replay(order, kept)
                    .map_or(Feasibility::Unknown, Feasibility::Possible)
            }
        })
    }

    /// Like [`search`](Self::search), for a set. Returns `None` if the sweep is inconclusive.
    fn sweep_set(&mut self, kept: &[usize], present: &[usize], most: u64) -> Option<Feasibility> {
        let excerpt = &self.excerpt;
        let known = |at: usize| {
            let operation = excerpt.operation(present[at]);
            let is_kept = kept.binary_search(&present[at]).is_ok();
            Some((if is_kept { operation } else { set_free(operation) }, is_kept))
        };
        let sets = Sets::of(&excerpt.history, self.model, present.len(), known)?;
        let mut budget = self.shared_budget.budget(most, u64::MAX);
        let most = budget.steps;
        let swept = sweep(&sets, &mut budget);
        self.pay(most - budget.steps);
        match swept {
            SweepOutcome::GaveUp => None,
            SweepOutcome::Stuck(..) => Some(Feasibility::Impossible),
            SweepOutcome::Order(order) => {
                let place = |op: u32| Some(present[sets.ops[op as usize].at as usize]);
                let order = self.replay(order.into_iter().map(place).collect(), kept);
                Some(order.map_or(Feasibility::Unknown, Feasibility::Possible))
            }
        }
    }

    /// Replaces the interference in `order` with free operations, and returns the result if it explains `kept`
    /// according to both the model and real time.
    fn replay(&self, order: Vec<Option<usize>>, kept: &[usize]) -> Option<Vec<usize>> {
        let order = self.without_interference(order)?;
        let excerpt = &self.excerpt;
        let (mut state, mut latest_call) = (self.model.start(&excerpt.history), 0);
        let mut is_placed = vec![false; excerpt.of.len()];
        for &place in &order {
            let operation = excerpt.operation(place);
            latest_call = operation.call.max(latest_call);
            let is_late = operation.returned.is_some_and(|returned| returned < latest_call);
            let operation = if kept.binary_search(&place).is_ok() {
                operation
            } else {
                set_free(operation)
            };
            if is_late || std::mem::replace(&mut is_placed[place], true) || !state.apply(&operation) {
                return None;
            }
        }
        let is_explained = |place: &usize| is_placed[*place] || excerpt.operation(*place).returned.is_none();
        kept.iter().all(is_explained).then_some(order)
    }

    /// Replaces each interference step in `order` with the eligible free operation that returns first.
    fn without_interference(&self, order: Vec<Option<usize>>) -> Option<Vec<usize>> {
        if order.iter().all(Option::is_some) {
            return order.into_iter().collect();
        }
        let of = |place: usize| self.excerpt.operation(place);
        let returned = |place: usize| of(place).returned.unwrap_or(u64::MAX);
        let mut unused = self.elsewhere.clone();
        let mut first_return = vec![u64::MAX; order.len() + 1];
        for (index, place) in order.iter().enumerate().rev() {
            first_return[index] = place.map_or(u64::MAX, returned).min(first_return[index + 1]);
        }
        let mut latest_call = 0;
        let mut whole = Vec::with_capacity(order.len());
        for (index, place) in order.into_iter().enumerate() {
            let place = match place {
                Some(place) => place,
                None => {
                    let fits = |&(_, &place): &(usize, &usize)| {
                        returned(place) >= latest_call && of(place).call <= first_return[index]
                    };
                    let fitting = unused.iter().enumerate().filter(fits);
                    let (at, _) = fitting.min_by_key(|&(_, &place)| (returned(place), of(place).call))?;
                    unused.swap_remove(at)
                }
            };
            latest_call = of(place).call.max(latest_call);
            whole.push(place);
        }
        Some(whole)
    }
}
