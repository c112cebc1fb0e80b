//! Finds the core of an impossible ledger history.
//!
//! A read fixes the balances, whatever happened before it. A query about the last operations can therefore run on a
//! short history that begins with a read; each read that could be the core's first is tried in turn. All other
//! operations are free, which here also lets them take effect arbitrarily late and overdraw accounts. A history that is
//! still impossible is truly impossible, but the core is not known to be minimal.
//!
//! This module handles long histories; [`core`](crate::linearizability::core) handles short ones.

use std::rc::Rc;

use super::ledger_sweep::is_impossible;
use super::ledgers::{Ledger, LedgerOp, NOWHERE};
use crate::history::OperationId;
use crate::linearizability::core::Core;
use crate::sort;
use checker_core::budget::{Budget, SharedBudget};
use checker_core::linearizability::methods::lowering::{NEVER, Timed};

/// The number of trailing operations tried first, and the factor by which it grows.
const WINDOW_MIN: usize = 8;
const WINDOW_GROWTH: usize = 4;

/// The maximum number of reads, latest first, that are used to bound an account's balance.
const READS_COUNTED_MAX: usize = 64;

/// The step limit of one query.
const QUESTION_STEPS_MAX: u64 = 20_000;

/// Finds a core of `ledger`, which holds the operations `ids` as known when the one at `last` returned. Returns `None`
/// if none is found within `steps`.
pub(crate) fn find(
    ledger: &Ledger,
    ids: &[OperationId],
    last: u32,
    steps: u64,
    shared_budget: &SharedBudget<'_>,
) -> Option<Core> {
    let stuck = (0..).zip(&ledger.ops).find(|(_, op)| op.at == last)?.0;
    let in_history = |ops: Vec<u32>| {
        let mut ops: Vec<&Timed<LedgerOp>> = ops.into_iter().map(|op| &ledger.ops[op as usize]).collect();
        sort::by_key(&mut ops, |op| (op.call, u64::from(op.at)));
        ops.into_iter().map(|op| ids[op.at as usize]).collect()
    };
    if let LedgerOp::Show(read) = ledger.ops[stuck as usize].what
        && ledger.reads[read as usize].is_none()
    {
        return Some(Core {
            core: in_history(vec![stuck]),
            context: Vec::new(),
            is_minimal: true,
        });
    }
    // Once set free, an operation that failed to begin a saga might have begun it.
    if !ledger.sagas.is_empty() {
        return None;
    }
    // The sweep allows overdrafts, so an operation that depends on funds needs a counting argument.
    if !matches!(ledger.ops[stuck as usize].what, LedgerOp::Show(_) | LedgerOp::Total(..)) {
        return counted(ledger, stuck).map(|core| Core {
            is_minimal: core.len() == 1,
            core: in_history(core),
            context: Vec::new(),
        });
    }
    let mut budget = shared_budget.budget(steps, u64::MAX);
    let most = budget.steps;
    let core = shrunk(ledger, stuck, &mut budget);
    shared_budget.pay(most - budget.steps);
    Some(Core {
        core: in_history(core?),
        context: Vec::new(),
        is_minimal: false,
    })
}

/// Returns a core if the success or failure of `stuck` contradicts a bound on its account's balance. The bound is
/// either the total money, or an earlier read adjusted by everything that may have moved since; that read is then part
/// of the core.
fn counted(ledger: &Ledger, stuck: u32) -> Option<Vec<u32>> {
    let of = ledger.ops[stuck as usize];
    let (posting, is_done) = match of.what {
        LedgerOp::Post(posting) | LedgerOp::Afford(posting) => (posting, true),
        LedgerOp::Refuse(posting) => (posting, false),
        LedgerOp::Show(_) | LedgerOp::Total(..) => return None,
    };
    if posting.from == NOWHERE || ledger.may_overdraw {
        return None;
    }
    let moved = |op: &Timed<LedgerOp>| match op.what {
        LedgerOp::Post(posting) | LedgerOp::Total(posting, _) | LedgerOp::Refuse(posting) => Some(posting),
        LedgerOp::Show(_) | LedgerOp::Afford(_) => None,
    };
    let others = || (0..).zip(&ledger.ops).filter(|&(op, _)| op != stuck);
    let is_closed = others()
        .filter_map(|(_, op)| moved(op))
        .all(|posting| posting.from != NOWHERE);
    if is_done && is_closed && ledger.initial.iter().sum::<i64>() < posting.amount {
        return Some(vec![stuck]);
    }
    let mut reads: Vec<(u32, i64)> = others()
        .filter_map(|(read, op)| match op.what {
            LedgerOp::Show(shown) if op.returned < of.call => {
                Some((read, ledger.reads[shown as usize].as_ref()?[posting.from as usize]))
            }
            _ => None,
        })
        .collect();
    sort::by_key(&mut reads, |&(read, _)| u64::MAX - ledger.ops[read as usize].returned);
    let contradicts = |&(read, shown): &(u32, i64)| {
        let since = ledger.ops[read as usize].call;
        let changes = others()
            .filter(|(_, op)| op.returned >= since)
            .filter_map(|(_, op)| moved(op));
        let changes = changes.map(|other| other.change(posting.from));
        if is_done {
            shown + changes.filter(|&change| change > 0).sum::<i64>() < posting.amount
        } else {
            shown + changes.filter(|&change| change < 0).sum::<i64>() >= posting.amount
        }
    };
    let (read, _) = reads.into_iter().take(READS_COUNTED_MAX).find(contradicts)?;
    Some(vec![read, stuck])
}

/// Returns the smallest set containing `stuck` that can be proven impossible, trying the latest operations first.
fn shrunk(ledger: &Ledger, stuck: u32, budget: &mut Budget<'_>) -> Option<Vec<u32>> {
    let returned = |op: &u32| ledger.ops[*op as usize].returned;
    let known: Vec<u32> = (0..ledger.ops.len() as u32)
        .filter(|op| returned(op) != NEVER)
        .collect();
    let mut size = WINDOW_MIN;
    let (mut core, near) = loop {
        let last = &known[known.len().saturating_sub(size)..];
        let start = ledger.ops[*last.first()? as usize]
            .call
            .min(ledger.ops[stuck as usize].call);
        // An operation that returned earlier cannot follow a read in the window.
        let near: Vec<u32> = (0..ledger.ops.len() as u32)
            .filter(|op| returned(op) >= start)
            .collect();
        let is_known = |op: &u32| returned(op) != NEVER && ledger.ops[*op as usize].call >= start;
        let window: Vec<u32> = near.iter().copied().filter(is_known).collect();
        if impossible(ledger, &near, &window, budget)? {
            break (window, near);
        }
        if size >= known.len() {
            return None;
        }
        size *= WINDOW_GROWTH;
    };
    let mut size = core.len().div_ceil(2);
    loop {
        let mut start = 0;
        while start < core.len() {
            let end = (start + size).min(core.len());
            if core[start..end].contains(&stuck) {
                start = end;
                continue;
            }
            let rest: Vec<u32> = core[..start].iter().chain(&core[end..]).copied().collect();
            match impossible(ledger, &near, &rest, budget) {
                None => return Some(core),
                Some(true) => core = rest,
                Some(false) => start = end,
            }
        }
        if size == 1 {
            return Some(core);
        }
        size = size.div_ceil(2);
    }
}

/// Returns whether `core` is proven impossible when all other operations are free, of which only `near` matter. Returns
/// `None` if the budget runs out.
fn impossible(ledger: &Ledger, near: &[u32], core: &[u32], budget: &mut Budget<'_>) -> Option<bool> {
    let op = |op: u32| &ledger.ops[op as usize];
    let shows = |one: u32| match op(one).what {
        LedgerOp::Show(read) => ledger.reads[read as usize].clone(),
        LedgerOp::Total(posting, read) => ledger.reads[read as usize].clone().map(|mut after| {
            posting.apply(&mut after);
            after
        }),
        LedgerOp::Post(_) | LedgerOp::Refuse(_) | LedgerOp::Afford(_) => None,
    };
    let reads: Vec<(u32, Vec<i64>)> = core.iter().filter_map(|&one| Some((one, shows(one)?))).collect();
    let Some(end) = reads.iter().map(|&(read, _)| op(read).returned).min() else {
        return Some(false);
    };
    for (first, balances) in reads.into_iter().filter(|&(read, _)| op(read).call <= end) {
        let since = op(first);
        let mut ops = Vec::with_capacity(near.len());
        for &one in near {
            let of = op(one);
            if one == first || of.returned < since.call {
                continue;
            }
            let is_core = core.binary_search(&one).is_ok();
            let is_after = of.call > since.returned;
            let (what, is_required) = match of.what {
                LedgerOp::Show(_) | LedgerOp::Total(..) if is_core => (of.what, true),
                LedgerOp::Refuse(_) if is_core => continue,
                LedgerOp::Show(_) | LedgerOp::Afford(_) => continue,
                LedgerOp::Post(posting) | LedgerOp::Total(posting, _) | LedgerOp::Refuse(posting) => {
                    (LedgerOp::Post(posting), is_core && is_after)
                }
            };
            ops.push(Timed {
                returned: if is_required { of.returned } else { NEVER },
                what,
                ..*of
            });
        }
        let after = Ledger {
            ops,
            reads: Rc::clone(&ledger.reads),
            initial: balances,
            sagas: Vec::new(),
            may_overdraw: true,
        };
        let mut question = Budget::of_steps(QUESTION_STEPS_MAX.min(budget.steps)).within(budget.memory);
        let most = question.steps;
        let is_so = is_impossible(&after, &mut question);
        budget.step((most - question.steps).max(near.len() as u64 / 8))?;
        if !is_so {
            return Some(false);
        }
    }
    Some(true)
}
