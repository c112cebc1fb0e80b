//! Ledgers: accounts whose balances are read as a whole, and to which operations post.
//!
//! This module lowers operations to that form. A saga is two postings, the second of which depends on the first.
//! Responses identify the operation that began a saga: it begins and ends only once, so if one operation reports
//! success, no other can have succeeded.

use std::rc::Rc;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::ledger_sweep::sweep;
use crate::history::{Atom, History, Operation, OperationId};
use crate::models::{self, Accounts};
use checker_core::budget::Budget;
use checker_core::internal::DataType;
use checker_core::linearizability::methods::decision::Decision;
use checker_core::linearizability::methods::lowering::{Lowered, Moment, NONE, Timed, by_call, by_return, known_at};

/// No account.
pub(crate) const NOWHERE: u32 = u32::MAX;

/// The maximum sum of all amounts.
const AMOUNTS_MAX: u64 = 1 << 60;

/// The role of a posting in a saga, which is identified by its index in [`Ledger::sagas`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Saga {
    None,
    Begin(u32),
    End(u32),
}

/// A movement of money from one account to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Posting {
    pub(crate) from: u32,
    pub(crate) to: u32,
    pub(crate) amount: i64,
    pub(crate) saga: Saga,
}

impl Posting {
    /// Returns the net change to `account`.
    pub(crate) fn change(&self, account: u32) -> i64 {
        i64::from(self.to == account) * self.amount - i64::from(self.from == account) * self.amount
    }

    pub(crate) fn apply(&self, balances: &mut [i64]) {
        if let Some(balance) = balances.get_mut(self.from as usize) {
            *balance -= self.amount;
        }
        if let Some(balance) = balances.get_mut(self.to as usize) {
            *balance += self.amount;
        }
    }

    pub(crate) fn take_back(&self, balances: &mut [i64]) {
        let back = Posting {
            amount: -self.amount,
            ..*self
        };
        back.apply(balances);
    }
}

/// The effect of an operation on a ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LedgerOp {
    /// Read the balances at this index of [`Ledger::reads`].
    Show(u32),
    Post(Posting),
    /// Like `Post`, but also observed the balances before the posting.
    Total(Posting, u32),
    /// The posting was rejected: funds were insufficient, or the saga was in the wrong state.
    Refuse(Posting),
    /// Changed nothing, but required the account to cover the amount.
    Afford(Posting),
}

/// The operations on one ledger, sorted by call.
pub(crate) struct Ledger {
    pub(crate) ops: Vec<Timed<LedgerOp>>,
    /// `None` for a result that no ledger state can produce.
    pub(crate) reads: Rc<[Option<Vec<i64>>]>,
    pub(crate) initial: Vec<i64>,
    /// For each saga, the operations that may have begun and ended it, or [`NONE`].
    pub(crate) sagas: Vec<(u32, u32)>,
    pub(crate) may_overdraw: bool,
}

impl Lowered for Ledger {
    type Effect = LedgerOp;

    fn ops(&self) -> &[Timed<LedgerOp>] {
        &self.ops
    }
}

/// The indices of the operations that may have begun or ended one saga, split into successful ones and those of unknown
/// outcome.
#[derive(Default)]
struct Steps {
    said: Vec<usize>,
    unknown: Vec<usize>,
}

impl Steps {
    fn add(&mut self, done: Option<bool>, at: usize) {
        match done {
            Some(true) => self.said.push(at),
            None => self.unknown.push(at),
            Some(false) => {}
        }
    }

    /// Returns the only candidate, or `Err` if there are several.
    fn only(&self) -> Result<Option<usize>, ()> {
        match (&self.said[..], &self.unknown[..]) {
            (&[one], _) | (&[], &[one]) => Ok(Some(one)),
            ([], []) => Ok(None),
            _ => Err(()),
        }
    }
}

/// The sagas of a ledger by name.
#[derive(Default)]
struct Sagas {
    numbers: HashMap<Atom, u32, FxBuildHasher>,
    /// Each saga's number and the steps that begin and end it, by number.
    steps: Vec<(u32, Steps, Steps)>,
}

impl Sagas {
    fn of(&mut self, name: Atom) -> &mut (u32, Steps, Steps) {
        let next = self.steps.len() as u32;
        let number = *self.numbers.entry(name).or_insert(next);
        if number == next {
            self.steps.push((number, Steps::default(), Steps::default()));
        }
        &mut self.steps[number as usize]
    }
}

impl Ledger {
    /// Lowers the operations `ids` as known at `until`. Returns `None` if one of them is not a ledger operation, or if
    /// the amount that a saga holds is ambiguous.
    pub(crate) fn new(
        history: &History,
        model: &dyn DataType,
        ids: &[OperationId],
        until: Option<Moment>,
    ) -> Option<Self> {
        let run = history.run(ids);
        let mut known: Vec<(usize, Operation, models::Entry)> = Vec::with_capacity(ids.len());
        let mut sagas = Sagas::default();
        for at in 0..ids.len() {
            let Some(operation) = known_at(run.get(at), at, until) else {
                continue;
            };
            let entry = model.entry(history, &operation)?;
            match entry {
                models::Entry::Reserve(name, .., done) => sagas.of(name).1.add(done, at),
                models::Entry::Settle(name, _, done) => sagas.of(name).2.add(done, at),
                _ => {}
            }
            known.push((at, operation, entry));
        }
        Self::of(known, &mut sagas, model.accounts())
    }

    fn of(known: Vec<(usize, Operation, models::Entry)>, sagas: &mut Sagas, accounts: Accounts) -> Option<Self> {
        // For each saga, its source account, destination account and held amount.
        let mut held: Vec<Option<(u32, u32, i64)>> = vec![None; sagas.steps.len()];
        let mut steps = vec![(None, None); sagas.steps.len()];
        for (saga, begins, ends) in &sagas.steps {
            steps[*saga as usize] = (begins.only().ok()?, ends.only().ok()?);
        }
        for (at, _, entry) in &known {
            if let &models::Entry::Reserve(name, from, to, amount, _) = entry {
                let saga = sagas.of(name).0 as usize;
                if steps[saga].0 == Some(*at) {
                    held[saga] = Some((from as u32, to as u32, amount));
                }
            }
        }
        let Accounts {
            balances: initial,
            may_overdraw,
        } = accounts;
        let (mut ops, mut reads) = (Vec::with_capacity(known.len()), Vec::new());
        let mut show = |read: Option<Vec<i64>>| {
            let is_near = |balance: &i64| balance.unsigned_abs() <= 2 * AMOUNTS_MAX;
            reads.push(read.filter(|read| read.len() == initial.len() && read.iter().all(is_near)));
            reads.len() as u32 - 1
        };
        let amounts = initial.iter().map(|balance| balance.unsigned_abs());
        let mut sum = amounts.fold(0u64, u64::saturating_add);
        let total = |balances: &[i64]| balances.iter().map(|&balance| i128::from(balance)).sum::<i128>();
        // Without deposits or sagas, the total is constant.
        let is_closed = sagas.steps.is_empty();
        let may_add = known.iter().any(|(.., entry)| matches!(entry, models::Entry::Add(..)));
        for (at, operation, entry) in known {
            let post = |from: usize, to: usize, amount, saga| Posting {
                from: from as u32,
                to: to as u32,
                amount,
                saga,
            };
            let done = |posting: Posting, done: Option<bool>| match done {
                Some(false) => Some(LedgerOp::Refuse(posting)),
                None if operation.returned.is_some() => None,
                _ => Some(LedgerOp::Post(posting)),
            };
            let what = match entry {
                models::Entry::Nothing => None,
                models::Entry::Never => Some(LedgerOp::Show(show(None))),
                models::Entry::Balances(read) => {
                    let is_possible = may_add || !is_closed || total(&read) == total(&initial);
                    Some(LedgerOp::Show(show(is_possible.then_some(read))))
                }
                models::Entry::Add(account, amount, held) => {
                    sum = sum.checked_add(amount.unsigned_abs())?;
                    let posting = post(NOWHERE as usize, account, amount, Saga::None);
                    Some(match held {
                        None => LedgerOp::Post(posting),
                        Some(held) => {
                            let before = held.checked_sub(amount).map(|before| vec![before]);
                            LedgerOp::Total(posting, show(before))
                        }
                    })
                }
                models::Entry::Transfer(from, to, amount, is_done) => {
                    sum = sum.checked_add(amount.unsigned_abs())?;
                    let posting = post(from, to, amount, Saga::None);
                    match done(posting, is_done) {
                        Some(LedgerOp::Post(_)) if from == to || amount == 0 => {
                            operation.returned.map(|_| LedgerOp::Afford(posting))
                        }
                        what => what,
                    }
                }
                models::Entry::Reserve(name, from, _, amount, is_done) => {
                    sum = sum.checked_add(amount.unsigned_abs())?;
                    let saga = sagas.of(name).0;
                    let can_be = steps[saga as usize].0 == Some(at);
                    let posting = post(from, NOWHERE as usize, amount, Saga::Begin(saga));
                    done(posting, is_done).filter(|what| can_be || matches!(what, LedgerOp::Refuse(_)))
                }
                models::Entry::Settle(name, is_confirmed, is_done) => {
                    let saga = sagas.of(name).0;
                    let can_be = steps[saga as usize].1 == Some(at);
                    match held[saga as usize] {
                        // The saga was settled, but apparently every attempt to begin it failed.
                        None if is_done == Some(true) => return None,
                        None => None,
                        Some((from, to, amount)) => {
                            let to = if is_confirmed { to } else { from };
                            let posting = post(NOWHERE as usize, to as usize, amount, Saga::End(saga));
                            done(posting, is_done).filter(|what| can_be || matches!(what, LedgerOp::Refuse(_)))
                        }
                    }
                }
            };
            // An operation that is correct for any balances still needs a position in the order.
            let idle = post(NOWHERE as usize, NOWHERE as usize, 0, Saga::None);
            let what = what.or(operation.returned.map(|_| LedgerOp::Afford(idle)));
            if let Some(what) = what
                && (operation.returned.is_some() || matches!(what, LedgerOp::Post(_)))
            {
                ops.push(Timed::new(&operation, at, what)?);
            }
        }
        if sum > AMOUNTS_MAX {
            return None;
        }
        let ops = by_call(ops);
        let mut places: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
        if !is_closed {
            for (place, op) in (0..).zip(&ops) {
                places.insert(op.at, place);
            }
        }
        let place = |at: Option<usize>| at.and_then(|at| places.get(&(at as u32)).copied()).unwrap_or(NONE);
        Some(Ledger {
            sagas: steps
                .into_iter()
                .map(|(begin, end)| (place(begin), place(end)))
                .collect(),
            ops,
            reads: reads.into(),
            initial,
            may_overdraw,
        })
    }

    /// Returns the completed operations sorted by return, with ties in history order.
    pub(crate) fn by_return(&self) -> Vec<u32> {
        by_return(&self.ops)
    }

    pub(crate) fn decide(&self, budget: &mut Budget<'_>) -> Decision {
        sweep(self, budget).into_decision(&self.ops)
    }
}
