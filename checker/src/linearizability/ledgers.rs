//! Ledgers: accounts whose balances are read as a whole, and to which operations post.
//!
//! Owns the operations in that form. A saga is two postings, of which the second needs the first. Which operation began
//! one is told by the answers: a saga begins and ends once, so where an operation says that it did, no other can have.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::budget::Budget;
use super::ledger_sweep::{Swept, sweep};
use super::lower::{Lowered, Moment, NEVER, NONE, Timed, by_call, by_time, known_at};
use super::portfolio::{Contradiction, Decision};
use crate::history::{Atom, History, Operation, OperationId};
use crate::models::{self, Accounts, DataType};

/// No account.
pub(super) const NOWHERE: u32 = u32::MAX;

/// Greatest sum of all amounts.
const AMOUNTS_MAX: u64 = 1 << 60;

/// The part that a posting has in a saga, which is named by its place in [`Ledger::sagas`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Saga {
    None,
    Begin(u32),
    End(u32),
}

/// What goes from one account to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Posting {
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) amount: i64,
    pub(super) saga: Saga,
}

impl Posting {
    /// By how much it changes `account`.
    pub(super) fn change(&self, account: u32) -> i64 {
        i64::from(self.to == account) * self.amount - i64::from(self.from == account) * self.amount
    }

    pub(super) fn apply(&self, balances: &mut [i64]) {
        if let Some(balance) = balances.get_mut(self.from as usize) {
            *balance -= self.amount;
        }
        if let Some(balance) = balances.get_mut(self.to as usize) {
            *balance += self.amount;
        }
    }

    pub(super) fn take_back(&self, balances: &mut [i64]) {
        let back = Posting {
            amount: -self.amount,
            ..*self
        };
        back.apply(balances);
    }
}

/// What an operation did to a ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entry {
    /// The balances were these, by their place in [`Ledger::reads`].
    Show(u32),
    Post(Posting),
    /// As `Post`, and the balances before were these.
    Total(Posting, u32),
    /// It could not be posted: there was too little in the account, or the saga was not where it had to be.
    Refuse(Posting),
    /// It changed nothing, and needed as much in the account.
    Afford(Posting),
}

/// The operations on one ledger by call.
pub(super) struct Ledger {
    pub(super) ops: Vec<Timed<Entry>>,
    /// `None` for what no ledger can show.
    pub(super) reads: Rc<[Option<Vec<i64>>]>,
    pub(super) initial: Vec<i64>,
    /// For each saga the operation that can have begun it, and the one that can have ended it; or [`NONE`].
    pub(super) sagas: Vec<(u32, u32)>,
    pub(super) may_overdraw: bool,
}

impl Lowered for Ledger {
    type What = Entry;

    fn ops(&self) -> &[Timed<Entry>] {
        &self.ops
    }
}

/// The operations that may have begun or ended one saga: whether they say so, and where they are.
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

    /// The only one that can have; `Err`: there are several.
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
    /// Their numbers, with the steps that begin and end them.
    steps: BTreeMap<Atom, (u32, Steps, Steps)>,
}

impl Sagas {
    fn of(&mut self, name: Atom) -> &mut (u32, Steps, Steps) {
        let next = self.steps.len() as u32;
        self.steps
            .entry(name)
            .or_insert_with(|| (next, Steps::default(), Steps::default()))
    }
}

impl Ledger {
    /// The operations `ids` as they were known at `until`; `None` when one of them is not of a ledger, or nobody can
    /// say what a saga holds.
    pub(super) fn new(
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
        // For each saga what it holds, and between which accounts.
        let mut held: Vec<Option<(u32, u32, i64)>> = vec![None; sagas.steps.len()];
        let mut steps = vec![(None, None); sagas.steps.len()];
        for (saga, begins, ends) in sagas.steps.values() {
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
        // Where nothing is added and nothing held, the total never changes.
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
                Some(false) => Some(Entry::Refuse(posting)),
                None if operation.returned.is_some() => None,
                _ => Some(Entry::Post(posting)),
            };
            let what = match entry {
                models::Entry::Nothing => None,
                models::Entry::Never => Some(Entry::Show(show(None))),
                models::Entry::Balances(read) => {
                    let is_possible = may_add || !is_closed || total(&read) == total(&initial);
                    Some(Entry::Show(show(is_possible.then_some(read))))
                }
                models::Entry::Add(account, amount, held) => {
                    sum = sum.checked_add(amount.unsigned_abs())?;
                    let posting = post(NOWHERE as usize, account, amount, Saga::None);
                    Some(match held {
                        None => Entry::Post(posting),
                        Some(held) => {
                            let before = held.checked_sub(amount).map(|before| vec![before]);
                            Entry::Total(posting, show(before))
                        }
                    })
                }
                models::Entry::Transfer(from, to, amount, is_done) => {
                    sum = sum.checked_add(amount.unsigned_abs())?;
                    let posting = post(from, to, amount, Saga::None);
                    match done(posting, is_done) {
                        Some(Entry::Post(_)) if from == to || amount == 0 => {
                            operation.returned.map(|_| Entry::Afford(posting))
                        }
                        what => what,
                    }
                }
                models::Entry::Reserve(name, from, _, amount, is_done) => {
                    sum = sum.checked_add(amount.unsigned_abs())?;
                    let saga = sagas.of(name).0;
                    let can_be = steps[saga as usize].0 == Some(at);
                    let posting = post(from, NOWHERE as usize, amount, Saga::Begin(saga));
                    done(posting, is_done).filter(|what| can_be || matches!(what, Entry::Refuse(_)))
                }
                models::Entry::Settle(name, is_confirmed, is_done) => {
                    let saga = sagas.of(name).0;
                    let can_be = steps[saga as usize].1 == Some(at);
                    match held[saga as usize] {
                        // Only one that was refused, it seems.
                        None if is_done == Some(true) => return None,
                        None => None,
                        Some((from, to, amount)) => {
                            let to = if is_confirmed { to } else { from };
                            let posting = post(NOWHERE as usize, to as usize, amount, Saga::End(saga));
                            done(posting, is_done).filter(|what| can_be || matches!(what, Entry::Refuse(_)))
                        }
                    }
                }
            };
            // What is right whatever the balances are has its place in the order all the same.
            let idle = post(NOWHERE as usize, NOWHERE as usize, 0, Saga::None);
            let what = what.or(operation.returned.map(|_| Entry::Afford(idle)));
            if let Some(what) = what
                && (operation.returned.is_some() || matches!(what, Entry::Post(_)))
            {
                ops.push(Timed::new(&operation, at, what)?);
            }
        }
        if sum > AMOUNTS_MAX {
            return None;
        }
        let ops = by_call(ops);
        let mut places: BTreeMap<usize, u32> = BTreeMap::new();
        if !is_closed {
            places.extend((0..).zip(&ops).map(|(place, op)| (op.at as usize, place)));
        }
        let place = |at: Option<usize>| at.and_then(|at| places.get(&at).copied()).unwrap_or(NONE);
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

    /// The operations that returned, by return; equal returns in the order of the history.
    pub(super) fn by_return(&self) -> Vec<u32> {
        let ops = &self.ops;
        let mut order = by_time(ops.len() as u32, |op| ops[op as usize].returned);
        order.retain(|&op| ops[op as usize].returned != NEVER);
        order.sort_by_key(|&op| ops[op as usize].moment());
        order
    }

    pub(super) fn decide(&self, budget: &mut Budget<'_>) -> Decision {
        let in_partition = |order: Vec<u32>| order.into_iter().map(|op| self.ops[op as usize].at).collect();
        match sweep(self, budget) {
            Swept::Order(order) => Decision::Order(in_partition(order)),
            Swept::GaveUp => Decision::Undecided,
            Swept::Stuck(due, before) => {
                let due = &self.ops[due as usize];
                let mut contradiction = Contradiction::everything();
                contradiction.add(due.at, due.returned);
                contradiction.before = before.map(in_partition);
                Decision::Impossible(contradiction)
            }
        }
    }
}
