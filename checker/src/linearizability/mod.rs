//! Linearizability (Herlihy and Wing 1990): can every operation be assigned a point between its call and its return
//! such that, in that order, all responses agree with the model?
//!
//! This module turns a history into a [`Report`]. It partitions by key, tries the methods in turn, and then either
//! replays the resulting order against the model or explains why no order exists.
//!
//! | module | owns |
//! |---|---|
//! | `methods` | the fast methods, one for each data type, and the choice among them |
//! | `refutation` | the contradictions that counting finds, before any long search |
//! | `core` | the few operations that make a history impossible |
//! | `report` | the verdict and its evidence, as data, prose, picture and page |
//! | `metered` | the memory that a key needs before any search |
//! | `one_key` | checks of a single key, from which `recorded::start` solves for its initial value |
//! | `by_name` | checks against a built-in model that is given by its name |
//!
//! The partitions, the general search, the verification of an order and the online checks are in `checker-core`.
//!
//! A verdict is never a guess. *Linearizable* carries an order that was replayed. *Not linearizable* follows from an
//! exhaustive search, either of a whole partition or of a core with all other operations free, or from a count that
//! the core's responses exceed; failing those, it follows from a fast method's proof, and the refusal says so. An
//! exhausted budget yields *unknown*.

#[cfg(feature = "by-name")]
mod by_name;
mod core;
pub(crate) mod internal;
mod metered;
mod methods;
#[cfg(feature = "recorded")]
pub(crate) mod one_key;
mod precompiled;
mod refutation;
mod report;

#[cfg(test)]
mod tests;

use crate::history::{History, OperationId, OwnedValue};
use crate::models::{Kind, Model, ModelMismatch};
use checker_core::budget::{Budget, SharedBudget};
use checker_core::memory::Memory;

pub use checker_core::budget::Spent;
pub use checker_core::linearizability::online::{CallId, OnlineCheck, OnlineVerdict, Steps};
pub use checker_core::linearizability::witness::{Witness, WitnessError};
pub use methods::portfolio::Method;
pub use report::refusal::{Attempt, OperationLine, Refusal};
pub use report::{Report, Unfinished, Verdict};

use checker_core::linearizability::partition::Partitions;
use checker_core::linearizability::search::Outcome;
use checker_core::linearizability::search::erased::{AnyCompiled, AnyModel, items};
use checker_core::linearizability::search::timeline::Item;
use checker_core::linearizability::witness::Replay;
pub(crate) use internal::*;
use methods::portfolio::{self, Decided};
use refutation::{Refuted, refute};
use report::counted;
use report::refusal::{self, Explained};

/// The limits and initial state of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// The maximum number of search steps across all keys, after which the verdict is unknown. A step tries one
    /// operation in one configuration. No wall clock is involved, so a history gets the same verdict on every machine.
    pub steps_max: u64,
    /// The maximum number of configurations kept for one key, beyond which the verdict is unknown. Each takes a few
    /// tens of bytes, plus one bit per in-flight operation.
    pub configurations_max: u64,
    /// The maximum number of steps for shrinking a core. If they run out, the refusal reports that the core may not be
    /// minimal. Explaining a refusal may cost this plus `steps_max`, in addition to the check.
    pub core_steps_max: u64,
    /// The initial value of a register, for models that have one.
    pub initial: Option<OwnedValue>,
}

impl Default for Options {
    /// Ten million steps, as many configurations, five million steps for the core, and the model's own initial value.
    fn default() -> Self {
        Options {
            steps_max: 10_000_000,
            configurations_max: 10_000_000,
            core_steps_max: 5_000_000,
            initial: None,
        }
    }
}

impl Options {
    /// Returns a [`steps_max`](Self::steps_max) that the length of `history` alone cannot exhaust: the default or fifty
    /// steps per operation, whichever is greater.
    pub fn steps_for(history: &History) -> u64 {
        Self::default().steps_max.max(50 * history.len() as u64)
    }
}

/// Checks `history` against `model`.
///
/// If several keys are not linearizable, reports the one whose unexplainable operation returned earliest.
///
/// # Errors
///
/// Fails if an operation does not fit the model.
pub fn check<M: Model>(history: &History, model: &M, options: &Options) -> Result<Report, ModelMismatch> {
    check_guided(history, model, options, Guide::default())
}

fn check_any(
    history: &History,
    model: &dyn AnyModel,
    options: &Options,
    guide: Guide<'_>,
) -> Result<Report, ModelMismatch> {
    let partitions = Partitions::new(history);
    let mut report = Report::new(history, model.name(), partitions.len());
    if let Some(order) = guide.order {
        let witness = Witness::split(order, partitions.len(), |id| partitions.of(history, id));
        let verified = witness.verify(history, model);
        let explains = verified.is_ok();
        report.order = Some(verified);
        if explains {
            report.methods = vec![(Method::Order, partitions.len())];
            report.verdict = Verdict::Linearizable(witness);
            return Ok(report);
        }
    }
    let memory = guide.memory_max.map(Memory::new);
    let memory = memory.as_ref();
    let mut check = Check {
        should_stop: guide.should_stop,
        history,
        model,
        options,
        budget: Budget::new(options.steps_max, options.configurations_max, guide.should_stop).within(memory),
        shared_budget: SharedBudget::new(
            options.steps_max.saturating_add(options.core_steps_max),
            guide.should_stop,
            memory,
        ),
        witness: Witness::default(),
        replay: Replay::new(history, model),
        refused: Vec::new(),
        unfinished: None,
        decided: [0; Method::ALL.len()],
    };
    for index in 0..partitions.len() {
        check.decide(partitions.get(index))?;
    }
    report.steps = options.steps_max - check.budget.steps;
    let decided = Method::ALL.into_iter().zip(check.decided);
    report.methods = decided.filter(|&(_, count)| count > 0).collect();
    let refusal = check.first_refusal()?;
    report.verdict = match (refusal, check.unfinished) {
        (Some(refusal), _) => Verdict::NotLinearizable(refusal),
        (None, Some(unfinished)) => Verdict::Unknown(unfinished),
        (None, None) => {
            check.replay.finish().unwrap_or_else(|error| refused_order(&error));
            Verdict::Linearizable(check.witness)
        }
    };
    report.is_out_of_memory = memory.is_some_and(Memory::has_run_out) && report.verdict.is_cut_short();
    Ok(report)
}

/// The fraction of the budget for the heuristic search, which is directed at the operation that must return and may
/// miss an order.
const DIRECTED_SHARE: u64 = 4;

/// The step limit for searching a partition that a method refused but could not explain.
const REFUSED_STEPS_MAX: u64 = 100_000;

fn refused_order(error: &WitnessError) {
    panic!("a method found an order that the model refuses: {error}")
}

/// A key that is not linearizable.
struct RefusedKey<'a> {
    /// A lower bound on the time at which the key became impossible.
    returned: u64,
    why: RefusalState<'a>,
}

enum RefusalState<'a> {
    Explained(Box<Refusal>),
    /// Not yet explained. Holds the key's operations and the one that the search could not get past.
    Searched(&'a [OperationId], OperationId),
}

/// The state of a check as it works through the partitions.
struct Check<'a> {
    should_stop: Option<&'a dyn Fn() -> bool>,
    history: &'a History,
    model: &'a dyn AnyModel,
    options: &'a Options,
    budget: Budget<'a>,
    /// The budget for explaining refusals.
    shared_budget: SharedBudget<'a>,
    witness: Witness,
    /// Verifies each order as soon as it is found, while its operations are still in cache. Skipped once the history is
    /// refused.
    replay: Replay<'a>,
    /// The keys that are not linearizable. The first to fail is reported.
    refused: Vec<RefusedKey<'a>>,
    /// The first key on which the search gave up.
    unfinished: Option<Unfinished>,
    /// Keys decided, by method.
    decided: [usize; Method::ALL.len()],
}

impl<'a> Check<'a> {
    fn decide(&mut self, ids: &'a [OperationId]) -> Result<(), ModelMismatch> {
        let (history, model) = (self.history, self.model);
        if let Some(memory) = self.budget.memory
            && !memory.reserve(metered::partition_bytes(history, model, ids))
        {
            self.give_up(ids, 0, Spent::Configurations);
            return Ok(());
        }
        match portfolio::decide(history, model, ids, &mut self.budget) {
            None => self.search(ids),
            Some((method, Decided::Order(order))) => {
                self.decided[method as usize] += 1;
                self.explain(order);
                Ok(())
            }
            Some((method, Decided::Impossible(impossible))) => self.refuse_by(ids, method, impossible),
            Some((method, Decided::Unlocated(impossible))) => self.refuse_unlocated(ids, method, &impossible),
        }
    }

    /// Refuses `ids`, which `method` refuted without finding the first impossible return. The search may find it. If
    /// the search gives up, the verdict still stands.
    fn refuse_unlocated(
        &mut self,
        ids: &'a [OperationId],
        method: Method,
        impossible: &portfolio::Impossible,
    ) -> Result<(), ModelMismatch> {
        let (history, model) = (self.history, self.model);
        let of_other_keys = self.unfinished.take();
        self.search(ids)?;
        if std::mem::replace(&mut self.unfinished, of_other_keys).is_none() {
            return Ok(());
        }
        let refusal =
            match refusal::explain_unlocated(history, model, ids, impossible, self.options, &self.shared_budget)? {
                Explained::Refusal(refusal) => refusal,
                Explained::Later | Explained::Unknown => {
                    refusal::unexplained(history, model, ids, method, impossible.stuck, None)
                }
            };
        self.decided[method as usize] += 1;
        self.refuse_for(refusal);
        Ok(())
    }

    /// Refuses `ids`, which `method` found impossible, with as much evidence as the search can provide.
    fn refuse_by(
        &mut self,
        ids: &'a [OperationId],
        method: Method,
        mut impossible: portfolio::Impossible,
    ) -> Result<(), ModelMismatch> {
        let (history, model) = (self.history, self.model);
        let refusal = loop {
            match refusal::explain(history, model, ids, &impossible, self.options, &self.shared_budget)? {
                Explained::Refusal(refusal) => break refusal,
                // The search found an order for the very moment that the method found impossible.
                Explained::Later if impossible.is_proven => return self.search(ids),
                Explained::Unknown => return self.refuse_unexplained(ids, method, &impossible),
                Explained::Later => {}
            }
            match portfolio::decide_later(history, model, ids, &impossible, &mut self.budget) {
                Some(later) => impossible = later,
                None => return self.refuse_unexplained(ids, method, &impossible),
            }
        };
        self.decided[method as usize] += 1;
        self.refuse_for(refusal);
        Ok(())
    }

    /// Refuses `ids`, which `method` found impossible but for which there is no explanation. Tries a short search
    /// first, and otherwise relies on `method`: at the moment that it named if it confirms that moment, or else for the
    /// complete history.
    fn refuse_unexplained(
        &mut self,
        ids: &'a [OperationId],
        method: Method,
        impossible: &portfolio::Impossible,
    ) -> Result<(), ModelMismatch> {
        let (history, model) = (self.history, self.model);
        let is_searched = refusal::is_searched(history, model, ids);
        if is_searched {
            let compiled = model.compile(history, ids, &|_| true)?;
            let items = items(history, ids, &*compiled);
            let most = self.options.steps_max.min(REFUSED_STEPS_MAX);
            let mut budget = self.shared_budget.budget(most, self.options.configurations_max);
            let most = budget.steps;
            let outcome = compiled.search(&items, &mut budget, 0);
            self.shared_budget.pay(most - budget.steps);
            if self.conclude(ids, &items, outcome).is_ok() {
                return Ok(());
            }
        }
        let stuck = impossible.stuck;
        let is_named =
            impossible.is_proven || portfolio::is_impossible_at(history, model, ids, stuck, &mut self.budget);
        let prefix = is_named.then_some(&impossible.prefix[..]);
        // Counting may supply the core, but it must not move the refusal to a later return. Long ledgers have
        // their own way to a core.
        let refuted = is_searched.then(|| refute(history, model, ids)).flatten();
        let refusal = match refuted.filter(|refuted| !is_named || refuted.stuck == stuck) {
            Some(refuted) => {
                counted::explain(history, model, ids, &refuted, prefix, self.options, &self.shared_budget)?
            }
            None => refusal::unexplained(history, model, ids, method, stuck, prefix),
        };
        self.decided[method as usize] += 1;
        self.refuse_for(refusal);
        Ok(())
    }

    /// Runs the general search on a partition that no fast method decides.
    fn search(&mut self, ids: &'a [OperationId]) -> Result<(), ModelMismatch> {
        let mut compiled = self.model.compile(self.history, ids, &|_| true)?;
        let items = items(self.history, ids, &*compiled);
        let (history, model) = (self.history, self.model);
        // Counting costs about as much as a search that meets no trouble, so it waits until a quick one has failed. A
        // ledger has already defeated its sweep, and its directed search is not quick.
        let is_ledger = model.kind(history) == Kind::Ledger;
        if is_ledger && let Some(refuted) = refute(history, model, ids) {
            return self.refuse_counted(ids, &refuted, compiled, &items);
        }
        let most = self.budget.steps / DIRECTED_SHARE;
        let mut directed =
            Budget::new(most, self.options.configurations_max, self.should_stop).within(self.budget.memory);
        let order = compiled.search_directed(&items, &mut directed);
        self.budget.steps -= most - directed.steps;
        if self.budget.memory.is_some() && directed.spent == Some(Spent::Configurations) {
            // The states that the directed search reached fill the memory. Drop them.
            compiled = self.model.compile(self.history, ids, &|_| true)?;
        }
        let mut refuted = None;
        let mut is_refuted = || {
            refuted = if is_ledger { None } else { refute(history, model, ids) };
            refuted.is_some()
        };
        let outcome = match order {
            Some(order) => Outcome::Order(order),
            None => compiled.search_unless(&items, &mut self.budget, &mut is_refuted),
        };
        if let Some(refuted) = refuted {
            return self.refuse_counted(ids, &refuted, compiled, &items);
        }
        if let Err(returns) = self.conclude(ids, &items, outcome) {
            let spent = self.budget.spent.expect("a search gives up when something is spent");
            self.give_up(ids, returns, spent);
        }
        Ok(())
    }

    /// Refuses `ids`, which counting refuted. A short search may still find an earlier impossible return.
    fn refuse_counted(
        &mut self,
        ids: &'a [OperationId],
        refuted: &Refuted,
        compiled: Box<dyn AnyCompiled + '_>,
        items: &[Item],
    ) -> Result<(), ModelMismatch> {
        let search = |budget: &mut Budget<'_>| compiled.search(items, budget, 0);
        let outcome = self.budget.part(counted::steps_max(ids), search);
        // The searches for the core need the memory.
        drop(compiled);
        if self.conclude(ids, items, outcome).is_err() {
            let (history, model) = (self.history, self.model);
            let refusal = counted::explain(history, model, ids, refuted, None, self.options, &self.shared_budget)?;
            self.decided[Method::Search as usize] += 1;
            self.refuse_for(refusal);
        }
        Ok(())
    }

    /// Leaves `ids` undecided after their first `returns` returns were explained.
    fn give_up(&mut self, ids: &[OperationId], returns: u32, spent: Spent) {
        let unfinished = || Unfinished::new(self.history, ids, returns, self.options.steps_max, spent);
        self.unfinished.get_or_insert_with(unfinished);
    }

    /// Records the outcome of a search of `ids`. If it was inconclusive, returns `Err` with the number of returns that
    /// it explained.
    fn conclude(&mut self, ids: &'a [OperationId], items: &[Item], outcome: Outcome) -> Result<(), u32> {
        match outcome {
            Outcome::Order(order) => {
                let order = order.into_iter().map(|item| ids[items[item as usize].step as usize]);
                self.explain(order.collect());
            }
            Outcome::Impossible { due, earliest, .. } => {
                let returned = items[earliest as usize].returned.expect("an item that is due returns");
                self.refuse(
                    returned,
                    RefusalState::Searched(ids, ids[items[due as usize].step as usize]),
                );
            }
            Outcome::Exhausted { returns } => return Err(returns),
        }
        self.decided[Method::Search as usize] += 1;
        Ok(())
    }

    fn explain(&mut self, order: Vec<OperationId>) {
        if self.refused.is_empty() {
            self.replay.order(&order).unwrap_or_else(|error| refused_order(&error));
        }
        self.witness.push_order(order);
    }

    fn refuse_for(&mut self, refusal: Box<Refusal>) {
        let returned = refusal.stuck.returned.expect("an operation that is stuck has returned");
        self.refuse(returned, RefusalState::Explained(refusal));
    }

    fn refuse(&mut self, returned: u64, why: RefusalState<'a>) {
        self.refused.push(RefusedKey { returned, why });
    }

    /// The refusal of the key that went wrong first.
    fn first_refusal(&mut self) -> Result<Option<Box<Refusal>>, ModelMismatch> {
        loop {
            let returns = self
                .refused
                .iter()
                .enumerate()
                .map(|(index, refused)| (refused.returned, index));
            let Some((_, first)) = returns.min() else {
                return Ok(None);
            };
            let refused = &mut self.refused[first];
            match &refused.why {
                RefusalState::Explained(refusal) => return Ok(Some(refusal.clone())),
                &RefusalState::Searched(ids, due) => {
                    let refusal = refusal::explain_searched(
                        self.history,
                        self.model,
                        ids,
                        due,
                        self.options,
                        &self.shared_budget,
                    )?;
                    // This key may have become impossible later than the search's bound, so another key may now be
                    // first.
                    refused.returned = refusal.stuck.returned.expect("an operation that is stuck has returned");
                    refused.why = RefusalState::Explained(Box::new(refusal));
                }
            }
        }
    }
}
