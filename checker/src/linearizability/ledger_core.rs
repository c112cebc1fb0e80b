//! The operations that make a ledger impossible.
//!
//! Whatever happened before a read, after it the balances were those that it shows. So a question about the last
//! operations is asked of a short history that begins with a read: each that can have been the first of the core, in
//! turn. All others are free, and in this they may take effect at any later moment, and overdraw accounts: what is
//! still impossible is impossible. Whether less would do is not known then.
//!
//! Owns the choice of a core of a long history; those of short ones are the business of [`core`](super::core).

use std::rc::Rc;

use super::budget::{Budget, Purse};
use super::core::Core;
use super::ledger_sweep::is_impossible;
use super::ledgers::{Entry, Ledger, NOWHERE};
use super::lower::{NEVER, Timed};
use crate::history::OperationId;

/// Last operations that are tried first, and how many times as many next.
const WINDOW_MIN: usize = 8;
const WINDOW_GROWTH: usize = 4;

/// Most reads from which it is counted what an account can have held, the last ones first.
const READS_COUNTED_MAX: usize = 64;

/// Most steps of one question.
const QUESTION_STEPS_MAX: u64 = 20_000;

/// A core of `ledger`, which has the operations `ids` as they were known when the one at `last` returned. `None`: none
/// was found with `steps`.
pub(super) fn find(ledger: &Ledger, ids: &[OperationId], last: u32, steps: u64, purse: &Purse<'_>) -> Option<Core> {
    let stuck = (0..).zip(&ledger.ops).find(|(_, op)| op.at == last)?.0;
    let in_history = |ops: Vec<u32>| {
        let mut ops: Vec<&Timed<Entry>> = ops.into_iter().map(|op| &ledger.ops[op as usize]).collect();
        ops.sort_by_key(|op| (op.call, op.at));
        ops.into_iter().map(|op| ids[op.at as usize]).collect()
    };
    if let Entry::Show(read) = ledger.ops[stuck as usize].what
        && ledger.reads[read as usize].is_none()
    {
        return Some(Core {
            core: in_history(vec![stuck]),
            context: Vec::new(),
            is_minimal: true,
        });
    }
    // Who was refused a saga may have begun it, if he were free.
    if !ledger.sagas.is_empty() {
        return None;
    }
    // What needs money is lent it by the sweep, so it is counted.
    if !matches!(ledger.ops[stuck as usize].what, Entry::Show(_) | Entry::Total(..)) {
        return counted(ledger, stuck).map(|core| Core {
            is_minimal: core.len() == 1,
            core: in_history(core),
            context: Vec::new(),
        });
    }
    let mut budget = purse.budget(steps, u64::MAX);
    let most = budget.steps;
    let core = shrunk(ledger, stuck, &mut budget);
    purse.pay(most - budget.steps);
    Some(Core {
        core: in_history(core?),
        context: Vec::new(),
        is_minimal: false,
    })
}

/// `stuck` moved money, or was refused it, against what its account can have held: all the money that there is, or what
/// a read before it has shown with all that others may have moved since. That read is in the core then.
fn counted(ledger: &Ledger, stuck: u32) -> Option<Vec<u32>> {
    let of = ledger.ops[stuck as usize];
    let (posting, is_done) = match of.what {
        Entry::Post(posting) | Entry::Afford(posting) => (posting, true),
        Entry::Refuse(posting) => (posting, false),
        Entry::Show(_) | Entry::Total(..) => return None,
    };
    if posting.from == NOWHERE || ledger.may_overdraw {
        return None;
    }
    let moved = |op: &Timed<Entry>| match op.what {
        Entry::Post(posting) | Entry::Total(posting, _) | Entry::Refuse(posting) => Some(posting),
        Entry::Show(_) | Entry::Afford(_) => None,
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
            Entry::Show(shown) if op.returned < of.call => {
                Some((read, ledger.reads[shown as usize].as_ref()?[posting.from as usize]))
            }
            _ => None,
        })
        .collect();
    reads.sort_unstable_by_key(|&(read, _)| std::cmp::Reverse(ledger.ops[read as usize].returned));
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

/// Operations with `stuck` that are impossible, the last ones first tried; as few as can be shown.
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
        // What had returned before cannot come after a read of the window.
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

/// Whether `core` is shown to be impossible when all others are free, of which only those `near` matter. `None`: the
/// budget is spent.
fn impossible(ledger: &Ledger, near: &[u32], core: &[u32], budget: &mut Budget<'_>) -> Option<bool> {
    let op = |op: u32| &ledger.ops[op as usize];
    let shows = |one: u32| match op(one).what {
        Entry::Show(read) => ledger.reads[read as usize].clone(),
        Entry::Total(posting, read) => ledger.reads[read as usize].clone().map(|mut after| {
            posting.apply(&mut after);
            after
        }),
        Entry::Post(_) | Entry::Refuse(_) | Entry::Afford(_) => None,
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
                Entry::Show(_) | Entry::Total(..) if is_core => (of.what, true),
                Entry::Refuse(_) if is_core => continue,
                Entry::Show(_) | Entry::Afford(_) => continue,
                Entry::Post(posting) | Entry::Total(posting, _) | Entry::Refuse(posting) => {
                    (Entry::Post(posting), is_core && is_after)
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
        let mut question = Budget::of_steps(QUESTION_STEPS_MAX.min(budget.steps));
        let most = question.steps;
        let is_so = is_impossible(&after, &mut question);
        budget.step((most - question.steps).max(near.len() as u64 / 8))?;
        if !is_so {
            return Some(false);
        }
    }
    Some(true)
}
