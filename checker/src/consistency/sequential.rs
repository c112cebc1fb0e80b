//! Decides sequential consistency by trying the methods in turn, and replays every order that they find.

use std::collections::BTreeMap;

use super::conflict::{Conflict, Core, headline};
use super::interleavings::{self, Furthest, Orders, Outcome, Search};
use super::{SequentialOutcome, accesses, waits};
use crate::history::{History, OperationId};
use crate::linearizability::{Guide, Options, Verdict, check_guided};
use crate::models::{Model, ModelMismatch};
use crate::sort;
use crate::transactions::allowance::Allowance;
use checker_core::budget::Budget;
use checker_core::internal::DataType;

/// The steps of a short search: a few for each operation, and this many more.
const SHORT_STEPS: u64 = 20_000;
const SHORT_STEPS_PER_OPERATION: u64 = 20;

/// Checks `history` against `model` for sequential consistency, with at most about `memory_max` bytes besides the
/// history. Once `should_stop` returns `true`, the verdict is unknown. A refusal names few operations where it can.
///
/// # Errors
///
/// Fails if an operation does not fit the model.
pub fn decide_sequential<M: Model>(
    history: &History,
    model: &M,
    options: &Options,
    memory_max: u64,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<SequentialOutcome, ModelMismatch> {
    let guide = Guide {
        should_stop,
        memory_max: (memory_max < u64::MAX).then_some(memory_max),
        order: None,
    };
    // Why a history is not linearizable is of no interest here.
    let unexplained = Options {
        core_steps_max: 0,
        ..options.clone()
    };
    let report = check_guided(history, model, &unexplained, guide)?;
    if let Some(order) = order_of_linearizable(history, report.verdict) {
        return Ok(SequentialOutcome::Consistent(order));
    }
    let check = Check {
        history,
        model,
        search: &|ids, orders, budget, memory| interleavings::search(history, model, ids, orders, budget, memory),
        replays: &|order| replays(history, model, order),
        options,
        should_stop,
    };
    check.decide(Allowance::new(memory_max))
}

/// Returns the sequential order that a `verdict` on linearizability gives, if any.
pub(crate) fn order_of_linearizable(history: &History, verdict: Verdict) -> Option<Vec<OperationId>> {
    let Verdict::Linearizable(witness) = verdict else {
        return None;
    };
    let order = merge_by_time(history, &mut witness.orders());
    // In real-time order, a call made at the same instant as the client's previous response is concurrent with that
    // operation.
    preserves_program_order(history, &order).then_some(order)
}

/// Returns whether `order` has every completed operation once, keeps each client's order, and agrees with `model`.
fn replays<M: Model>(history: &History, model: &M, order: &[OperationId]) -> bool {
    let mut states = vec![model.initial(); history.keys().len()];
    let mut is_placed = vec![false; history.len()];
    let applies = |&id: &OperationId| {
        let state = &mut states[history.key_place(id) as usize];
        !std::mem::replace(&mut is_placed[id.index()], true) && model.apply(state, history, &history.operation(id))
    };
    order.iter().all(applies)
        && history
            .ids()
            .all(|id| is_placed[id.index()] || history.returned(id).is_none())
        && preserves_program_order(history, order)
}

/// A check of a history that is not known to be linearizable. It is compiled once for all models.
struct Check<'c> {
    history: &'c History,
    model: &'c dyn DataType,
    search: &'c Search<'c>,
    replays: &'c dyn Fn(&[OperationId]) -> bool,
    options: &'c Options,
    should_stop: Option<&'c dyn Fn() -> bool>,
}

impl Check<'_> {
    fn decide(&self, mut memory: Allowance) -> Result<SequentialOutcome, ModelMismatch> {
        if memory.take(self.history.len(), waits::ACCESS_BYTES).is_none() {
            return Ok(SequentialOutcome::OutOfMemory);
        }
        let mut budget = self.make_budget(self.options.steps_max);
        if let Some(accesses) = accesses::lower(self.history, self.model) {
            let most = budget.steps - budget.steps / 4;
            match budget.part(most, |budget| waits::decide(&accesses, budget, memory)) {
                waits::Outcome::Order(order) => {
                    let order: Vec<OperationId> = order.iter().map(|&index| accesses[index as usize].id).collect();
                    // The order may fail on what the accesses leave out.
                    if (self.replays)(&order) {
                        return Ok(SequentialOutcome::Consistent(order));
                    }
                }
                waits::Outcome::Impossible(deadlocks) => {
                    let mut core = Core { accesses, deadlocks };
                    core.shrink(&mut self.make_budget(self.options.core_steps_max), memory);
                    return Ok(SequentialOutcome::Inconsistent(core.explain(self.history)));
                }
                waits::Outcome::Unknown => {}
            }
        }
        self.search_interleavings(&mut budget, memory)
    }

    fn make_budget(&self, steps: u64) -> Budget<'_> {
        Budget::new(steps, self.options.configurations_max, self.should_stop)
    }

    fn search_interleavings(
        &self,
        budget: &mut Budget<'_>,
        memory: Allowance,
    ) -> Result<SequentialOutcome, ModelMismatch> {
        let history = self.history;
        let mut all: Vec<OperationId> = history.ids().collect();
        sort::by_key(&mut all, |&id| u64::from(history.key_place(id)));
        let keys: Vec<&[OperationId]> = all
            .chunk_by(|&one, &other| history.key_place(one) == history.key_place(other))
            .collect();
        let name_key = |ids: &[OperationId]| history.value(history.operation(ids[0]).op.key()).to_string();
        if keys.len() > 1 {
            let short = SHORT_STEPS + SHORT_STEPS_PER_OPERATION * all.len() as u64;
            let search = |budget: &mut Budget<'_>| (self.search)(&all, Orders::TimelyWrites, budget, memory);
            if let Outcome::Order(order) = budget.part(short.min(budget.steps / 4), search)? {
                return Ok(self.accept(order));
            }
            // One key has far fewer interleavings than all of them, and makes the better reason.
            let reserve = budget.steps / 2;
            for ids in &keys {
                let search = |budget: &mut Budget<'_>| self.search_twice(ids, budget, memory);
                if let Outcome::Impossible(furthest) = budget.part(budget.steps - reserve, search)? {
                    return Ok(self.describe_dead_end(Some(name_key(ids)), furthest));
                }
            }
        }
        Ok(match self.search_twice(&all, budget, memory)? {
            Outcome::Order(order) => self.accept(order),
            Outcome::Impossible(furthest) => {
                self.describe_dead_end((keys.len() == 1).then(|| name_key(&all)), furthest)
            }
            Outcome::Unknown => budget
                .spent
                .map_or(SequentialOutcome::OutOfMemory, SequentialOutcome::Unknown),
        })
    }

    /// Searches the orders that are likely with a part of `budget`, and then all orders.
    fn search_twice(
        &self,
        ids: &[OperationId],
        budget: &mut Budget<'_>,
        memory: Allowance,
    ) -> Result<Outcome, ModelMismatch> {
        let likely = |budget: &mut Budget<'_>| (self.search)(ids, Orders::TimelyWrites, budget, memory);
        match budget.part(budget.steps / 4, likely)? {
            Outcome::Order(order) => Ok(Outcome::Order(order)),
            Outcome::Impossible(_) | Outcome::Unknown => (self.search)(ids, Orders::All, budget, memory),
        }
    }

    fn accept(&self, order: Vec<OperationId>) -> SequentialOutcome {
        assert!(
            (self.replays)(&order),
            "the search found an order that the model refuses"
        );
        SequentialOutcome::Consistent(order)
    }

    /// Describes the furthest point that any order of `key`, or of all keys, reaches.
    fn describe_dead_end(&self, key: Option<String>, furthest: Furthest) -> SequentialOutcome {
        let history = self.history;
        let mut reason = format!(
            "{}\nthe longest order explains {} of {} completed operations, and then none of these can come next:\n",
            headline(key.as_deref()),
            furthest.explained,
            furthest.completed
        );
        let describe = |&id| {
            format!(
                "  {}  {}",
                history.name_client(history.operation(id).client),
                history.describe(id)
            )
        };
        reason += &furthest.next.iter().map(describe).collect::<Vec<String>>().join("\n");
        SequentialOutcome::Inconsistent(Conflict {
            key,
            operations: furthest.next,
            reason,
        })
    }
}

/// Merges per-key orders, sorting each operation by the latest call so far in its own order.
fn merge_by_time(history: &History, orders: &mut dyn Iterator<Item = &[OperationId]>) -> Vec<OperationId> {
    let mut merged: Vec<(u64, OperationId)> = Vec::new();
    for order in orders {
        let mut latest = 0;
        for &id in order {
            latest = latest.max(history.operation(id).call);
            merged.push((latest, id));
        }
    }
    // The sort is stable, so equal times stay in the order of their keys and places.
    sort::by_key(&mut merged, |&(latest, _)| latest);
    merged.into_iter().map(|(_, id)| id).collect()
}

/// Returns whether `order` places no operation after a later completed operation of the same client.
fn preserves_program_order(history: &History, order: &[OperationId]) -> bool {
    let mut first_behind: BTreeMap<u32, (u64, OperationId)> = BTreeMap::new();
    order.iter().rev().all(|&id| {
        let operation = history.operation(id);
        let own = (operation.call, id);
        let is_kept = first_behind.get(&operation.client).is_none_or(|&first| own < first);
        if operation.returned.is_some() {
            let first = first_behind.entry(operation.client).or_insert(own);
            *first = own.min(*first);
        }
        is_kept
    })
}
