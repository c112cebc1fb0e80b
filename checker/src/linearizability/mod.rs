//! Linearizability (Herlihy and Wing 1990): can every operation be given one moment between its call and its return,
//! such that the operations, in the order of those moments, answer as the model does?
//!
//! Owns the way from a history to a [`Report`]: partition by key, ask the methods in turn, and then either replay the
//! order that was found against the model or explain why there is none. The pieces: `portfolio` has the table of the
//! methods and chooses; `lower` brings operations into their form. The fast methods are `zones` with `misses` and
//! `windows`, `settling` with `flight`, `paths`, `settle_replay` and `spare`, `lists`, `sets` with `set_sweep`,
//! `ledgers` with `ledger_sweep`, `ways` and `ledger_core`, `dependencies`, and `elements` with `queues`, `stacks` and
//! `priorities`; `timeline`, `bits` and `search`, with `automaton` and `state_sweep` for few states, find an order in
//! any model, which `object` hides from all that need not know its types. `witness` verifies an order; `core` with
//! `excerpt`, `freedom` and `wild` finds what makes a history impossible; `refusal`, `sentence`, `prose`, `picture`,
//! `page` and `report` say why. `online` and `in_order` check while a history comes about.
//!
//! A verdict is never guessed: *linearizable* carries an order that was replayed, *not linearizable* follows from an
//! exhausted search: of a whole partition, or of a core with all others free; where that is beyond the budget, from the
//! proof of a fast method, and the refusal says so. A spent budget says *unknown*.

mod automaton;
mod bits;
mod core;
mod dependencies;
mod elements;
mod excerpt;
mod failed_cas;
mod flight;
mod freedom;
mod in_order;
mod interference;
mod ledger_core;
mod ledger_sweep;
mod ledgers;
mod lists;
mod local_repair;
mod lower;
mod object;
mod online;
mod page;
mod partition;
mod paths;
mod picture;
mod portfolio;
mod priorities;
mod prose;
mod queues;
mod refusal;
mod report;
mod search;
mod sentence;
mod set_sweep;
mod sets;
mod settle_replay;
mod settling;
mod spare;
mod stacks;
mod state_sweep;
mod timeline;
mod ways;
mod witness;
mod zones;

#[cfg(test)]
mod tests;

use crate::budget;
use crate::history::{History, OperationId, OwnedValue};
use crate::models::{self, Misfit, Model, ModelError, Visitor};

pub use budget::Spent;
pub use in_order::{InOrder, OutOfOrder};
pub use online::{CallId, Online, OnlineCheck};
pub use page::{PAGE_OPERATIONS_MAX, page};
pub use picture::{PICTURE_OPERATIONS_MAX, picture};
pub use portfolio::Method;
pub use refusal::{Attempt, OperationLine, Refusal};
pub use report::{Report, Unfinished, Verdict, has_answers};
pub use witness::{Witness, WitnessError};

use budget::{Budget, Purse};
use object::{AnyCompiled, AnyModel};
use partition::Partitions;
use portfolio::Decided;
use refusal::Explained;
use search::Outcome;
use timeline::Item;
use witness::Replay;

/// How far a check goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Most steps of the search, over all keys; then the verdict is unknown. A step is one operation tried in one
    /// configuration. No wall clock: the same history gives the same verdict everywhere.
    pub steps_max: u64,
    /// Most configurations that the search keeps for one key; then the verdict is unknown. One takes some tens of
    /// bytes, and an eighth of a byte for each operation in flight.
    pub configurations_max: u64,
    /// Most steps to shrink a refusal; then the core may not be minimal, and says so. To explain one may cost as much
    /// as this and `steps_max` together, on top of the check.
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
    /// A [`steps_max`](Self::steps_max) that the length of `history` alone does not spend: the default, or fifty steps
    /// for each operation if that is more.
    pub fn steps_for(history: &History) -> u64 {
        Self::default().steps_max.max(50 * history.len() as u64)
    }
}

/// Why a check did not start.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CheckError {
    /// There is no such model, or it cannot begin as it was told to.
    #[error(transparent)]
    Model(#[from] ModelError),
    /// An operation that the model cannot mean.
    #[error(transparent)]
    Misfit(#[from] Misfit),
}

/// Checks `history` against the model called `model`, one of [`MODELS`](crate::models::MODELS).
///
/// # Errors
///
/// When there is no such model, it cannot begin as `options` say, or an operation does not fit it.
pub fn check_history(history: &History, model: &str, options: &Options) -> Result<Report, CheckError> {
    check_history_guided(history, model, options, Guide::default())
}

/// As [`check_history`], with what the caller knows.
///
/// # Errors
///
/// As [`check_history`].
pub fn check_history_guided(
    history: &History,
    model: &str,
    options: &Options,
    guide: Guide<'_>,
) -> Result<Report, CheckError> {
    struct Check<'a>(&'a History, &'a Options, Guide<'a>);
    impl Visitor for Check<'_> {
        type Output = Result<Report, Misfit>;
        fn visit<M: Model>(self, model: &M) -> Self::Output {
            check_guided(self.0, model, self.1, self.2)
        }
    }
    Ok(models::visit(
        model,
        options.initial.as_ref(),
        Check(history, options, guide),
    )??)
}

/// Verifies `witness` against `history` and the model called `model`, which begins as `initial`: without any search.
///
/// # Errors
///
/// When there is no such model, or it cannot begin so; within that, what is wrong with the witness.
pub fn verify_history(
    history: &History,
    model: &str,
    initial: Option<&OwnedValue>,
    witness: &Witness,
) -> Result<Result<(), WitnessError>, ModelError> {
    struct Verify<'a>(&'a History, &'a Witness);
    impl Visitor for Verify<'_> {
        type Output = Result<(), WitnessError>;
        fn visit<M: Model>(self, model: &M) -> Self::Output {
            self.1.verify(self.0, model)
        }
    }
    models::visit(model, initial, Verify(history, witness))
}

/// What a caller adds to a check besides its [`Options`].
#[derive(Clone, Copy, Default)]
pub struct Guide<'a> {
    /// An order in which the operations may have taken effect: by the log index at which each was applied, say.
    /// Operations that need not have happened may be missing. If it explains the history, that is the verdict; if it
    /// does not, the other methods are asked, and [`Report::order`] says why it did not.
    pub order: Option<&'a [OperationId]>,
    /// Asked every few thousand steps; once it says yes, the verdict is unknown. For a deadline on the caller's clock.
    pub should_stop: Option<&'a dyn Fn() -> bool>,
}

/// Checks `history` against `model`.
///
/// Of several keys that are not linearizable the one is reported that went wrong first: whose unexplainable operation
/// returned earliest.
///
/// # Errors
///
/// When an operation does not fit the model.
pub fn check<M: Model>(history: &History, model: &M, options: &Options) -> Result<Report, Misfit> {
    check_guided(history, model, options, Guide::default())
}

/// As [`check`], with what the caller knows.
///
/// # Errors
///
/// When an operation does not fit the model.
pub fn check_guided<M: Model>(
    history: &History,
    model: &M,
    options: &Options,
    guide: Guide<'_>,
) -> Result<Report, Misfit> {
    check_any(history, model, options, guide)
}

fn check_any(history: &History, model: &dyn AnyModel, options: &Options, guide: Guide<'_>) -> Result<Report, Misfit> {
    let partitions = Partitions::new(history);
    let (unknown_outcomes, succeeded) = history.outcomes();
    let mut report = Report {
        model: model.name(),
        operations: history.operations().len(),
        unknown_outcomes,
        succeeded,
        has_answers: has_answers(history),
        import: history.import().clone(),
        keys: partitions.len(),
        steps: 0,
        methods: Vec::new(),
        order: None,
        verdict: Verdict::Linearizable(Witness::default()),
    };
    if let Some(order) = guide.order {
        let witness = Witness::split(order, partitions.len(), |id| partitions.of(history, id));
        let verified = witness.verify_any(history, model);
        let explains = verified.is_ok();
        report.order = Some(verified);
        if explains {
            report.methods = vec![(Method::Order, partitions.len())];
            report.verdict = Verdict::Linearizable(witness);
            return Ok(report);
        }
    }
    let mut check = Check {
        should_stop: guide.should_stop,
        history,
        model,
        options,
        budget: Budget::new(options.steps_max, options.configurations_max, guide.should_stop),
        purse: Purse::new(
            options.steps_max.saturating_add(options.core_steps_max),
            guide.should_stop,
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
    Ok(report)
}

/// The part of the budget that a search may take which is drawn to what must return, and may overlook an order.
const DRAWN_SHARE: u64 = 4;

/// Most steps of a search for what a method has refused and cannot explain.
const REFUSED_STEPS_MAX: u64 = 100_000;

fn refused_order(error: &WitnessError) {
    panic!("a method found an order that the model refuses: {error}")
}

/// A key that is not linearizable.
struct Refused<'a> {
    /// When it became impossible, or no later.
    returned: u64,
    why: Why<'a>,
}

enum Why<'a> {
    Explained(Box<Refusal>),
    /// Still to be explained: the operations of the key, and the one that the search could not get beyond.
    Searched(&'a [OperationId], OperationId),
}

/// One check on its way through the partitions.
struct Check<'a> {
    should_stop: Option<&'a dyn Fn() -> bool>,
    history: &'a History,
    model: &'a dyn AnyModel,
    options: &'a Options,
    budget: Budget<'a>,
    /// For explaining refusals.
    purse: Purse<'a>,
    witness: Witness,
    /// Verifies each order as soon as there is one, while its operations are at hand; unless the history is refused
    /// anyway.
    replay: Replay<'a>,
    /// The keys that went wrong; the one that did first is reported.
    refused: Vec<Refused<'a>>,
    /// The first key that was given up.
    unfinished: Option<Unfinished>,
    /// Keys decided, by method.
    decided: [usize; Method::ALL.len()],
}

impl<'a> Check<'a> {
    fn decide(&mut self, ids: &'a [OperationId]) -> Result<(), Misfit> {
        let (history, model) = (self.history, self.model);
        match portfolio::decide(history, model, ids, &mut self.budget) {
            None => self.search(ids),
            Some((method, Decided::Order(order))) => {
                self.decided[method as usize] += 1;
                self.explain(order);
                Ok(())
            }
            Some((method, Decided::Impossible(impossible))) => self.refuse_by(ids, method, impossible),
        }
    }

    /// Refuses `ids`, of which `method` says that they are impossible, as far as the search can show it.
    fn refuse_by(
        &mut self,
        ids: &'a [OperationId],
        method: Method,
        mut impossible: portfolio::Impossible,
    ) -> Result<(), Misfit> {
        let (history, model) = (self.history, self.model);
        let refusal = loop {
            match refusal::explain(history, model, ids, &impossible, self.options, &self.purse)? {
                Explained::Refusal(refusal) => break refusal,
                // An order of everything known at that moment, which the method has called impossible.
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

    /// Refuses `ids`, which `method` calls impossible without anything that explains it: by a search if it is short,
    /// else on the word of `method`, as it was known at the moment that it has named, if it says the same of that; else
    /// with everything known.
    fn refuse_unexplained(
        &mut self,
        ids: &'a [OperationId],
        method: Method,
        impossible: &portfolio::Impossible,
    ) -> Result<(), Misfit> {
        let (history, model) = (self.history, self.model);
        if refusal::is_searched(history, model, ids) {
            let compiled = model.compile(history, ids, &|_| true)?;
            let items = items(history, ids, &*compiled);
            let most = self.options.steps_max.min(REFUSED_STEPS_MAX);
            let mut budget = self.purse.budget(most, self.options.configurations_max);
            let most = budget.steps;
            let outcome = compiled.search(&items, &mut budget, 0);
            self.purse.pay(most - budget.steps);
            if self.conclude(ids, &items, outcome).is_ok() {
                return Ok(());
            }
        }
        let stuck = impossible.stuck;
        let is_named =
            impossible.is_proven || portfolio::is_impossible_at(history, model, ids, stuck, &mut self.budget);
        let prefix = is_named.then_some(&impossible.prefix[..]);
        let refusal = refusal::unexplained(history, model, ids, method, stuck, prefix);
        self.decided[method as usize] += 1;
        self.refuse_for(refusal);
        Ok(())
    }

    /// The general search, for what no fast method decides.
    fn search(&mut self, ids: &'a [OperationId]) -> Result<(), Misfit> {
        let compiled = self.model.compile(self.history, ids, &|_| true)?;
        let items = items(self.history, ids, &*compiled);
        let most = self.budget.steps / DRAWN_SHARE;
        let mut drawn = Budget::new(most, self.options.configurations_max, self.should_stop);
        let order = compiled.search_drawn(&items, &mut drawn);
        self.budget.steps -= most - drawn.steps;
        let outcome = match order {
            Some(order) => Outcome::Order(order),
            None => compiled.search(&items, &mut self.budget, 0),
        };
        if let Err(returns) = self.conclude(ids, &items, outcome) {
            let spent = self.budget.spent.expect("a search gives up when something is spent");
            let unfinished = || Unfinished::new(self.history, ids, returns, self.options.steps_max, spent);
            self.unfinished.get_or_insert_with(unfinished);
        }
        Ok(())
    }

    /// Takes what a search has found out about `ids`; `Err`: nothing but that so many returns can be explained.
    fn conclude(&mut self, ids: &'a [OperationId], items: &[Item], outcome: Outcome) -> Result<(), u32> {
        match outcome {
            Outcome::Order(order) => {
                let order = order.into_iter().map(|item| ids[items[item as usize].step as usize]);
                self.explain(order.collect());
            }
            Outcome::Impossible { due, earliest, .. } => {
                let returned = items[earliest as usize].returned.expect("an item that is due returns");
                self.refuse(returned, Why::Searched(ids, ids[items[due as usize].step as usize]));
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
        self.refuse(returned, Why::Explained(refusal));
    }

    fn refuse(&mut self, returned: u64, why: Why<'a>) {
        self.refused.push(Refused { returned, why });
    }

    /// The refusal of the key that went wrong first.
    fn first_refusal(&mut self) -> Result<Option<Box<Refusal>>, Misfit> {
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
                Why::Explained(refusal) => return Ok(Some(refusal.clone())),
                &Why::Searched(ids, due) => {
                    let refusal =
                        refusal::explain_searched(self.history, self.model, ids, due, self.options, &self.purse)?;
                    // It may have become impossible later than the search could tell, and another key before.
                    refused.returned = refusal.stuck.returned.expect("an operation that is stuck has returned");
                    refused.why = Why::Explained(Box::new(refusal));
                }
            }
        }
    }
}

/// What has to be searched: every operation of the partition but the reads of unknown outcome, which say nothing.
fn items(history: &History, ids: &[OperationId], compiled: &dyn AnyCompiled) -> Vec<Item> {
    let mut items = Vec::with_capacity(ids.len());
    for (step, &id) in ids.iter().enumerate() {
        let operation = history.operation(id);
        if operation.returned.is_some() || !compiled.is_read_only(step) {
            items.push(Item {
                step: step as u32,
                call: operation.call,
                returned: operation.returned,
                required: operation.returned.is_some(),
            });
        }
    }
    items
}
