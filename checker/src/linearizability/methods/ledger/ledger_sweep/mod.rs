//! Decides ledgers with a sweep over calls and returns that keeps every non-dominated configuration.
//!
//! As in `just_in_time`, a configuration consists of the
//! current state and the effects that in-flight operations still *owe*, and nothing is posted until a return requires
//! it. The difference is that postings commute:
//!
//! 1. At a return, the sweep posts only the returning operation, or postings that lead to the result of an in-flight
//!    read. Everything else can wait.
//! 2. A combination of postings that leads to a read's result is followed only if no subset sums to zero, since such a
//!    subset can also wait.
//! 3. Among equal postings, the one that returns first is used first, and one of unknown outcome last.
//! 4. A posting needs sufficient funds and a rejected one needs insufficient funds; other postings are applied one at a
//!    time to bring that about.
//!
//! A first, *thrifty* pass uses few postings of unknown outcome. It finds most orders, but its failure is no proof.
//! Impossibility is proven by a pass that allows overdrafts and follows every combination.
//!
//! `successors` applies these rules, and `order` reconstructs an order of all operations from the sweep's postings.

mod order;
mod successors;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::ledgers::{Ledger, LedgerOp, NOWHERE, Posting, Saga};
use crate::linearizability::methods::sweep_outcome::SweepOutcome;
use crate::sort;
use checker_core::budget::Budget;
use checker_core::linearizability::methods::lowering::{NEVER, NONE};
use checker_core::linearizability::methods::paths::{Paths, SUPPLY, Slots};
use checker_core::memory::vec_bytes;
use order::order;

/// The maximum number of configurations at one time. A thrifty pass keeps only the cheapest once it exceeds
/// `THRIFTY_MAX`.
const CONFIGURATIONS_MAX: usize = 1024;
const THRIFTY_MAX: usize = 64;
const THRIFTY_KEPT: usize = 32;
const GENEROUS_OPEN_MAX: usize = 256;

/// The limits on postings of unknown outcome after the first, second and later backtracks: the maximum in one
/// combination for the returning read, and for any other read.
const GENEROUS: [(u32, u32); 3] = [(1, 0), (1, 1), (3, 1)];

/// The number of returns between checkpoints, the maximum number of checkpoints, and the initial backtracking distance
/// in returns.
const MARK_EVERY: u32 = 8;
const MARKS_MAX: usize = 256;
const BACK_MIN: u32 = 8;

/// The cost, in steps, of expanding a configuration.
const EXPANDING_STEPS: u64 = 8;

/// The orders of up to this many postings are tried at no cost in steps.
const UNPAID_POSTINGS_MAX: usize = 4;

/// The fraction of the budget available for proving that no order exists after none was found.
const SHOWING_SHARE: u64 = 16;

/// Sweeps over `ledger`.
pub(crate) fn sweep(ledger: &Ledger, budget: &mut Budget<'_>) -> SweepOutcome {
    let (thrifty, is_exact) = LedgerSweep::new(ledger, true).run(budget);
    match thrifty {
        SweepOutcome::Stuck(..) if !is_exact => {}
        swept => return swept,
    }
    let most = budget.steps / SHOWING_SHARE;
    let shown = budget.part(most, |part| LedgerSweep::new(ledger, false).run(part));
    match shown {
        // An order from this pass may overdraw accounts.
        (SweepOutcome::Stuck(due, _), true) => SweepOutcome::Stuck(due, None),
        _ => SweepOutcome::GaveUp,
    }
}

/// Returns whether `ledger` is proven impossible even with overdrafts allowed.
pub(crate) fn is_impossible(ledger: &Ledger, budget: &mut Budget<'_>) -> bool {
    matches!(
        LedgerSweep::new(ledger, false).run(budget),
        (SweepOutcome::Stuck(..), true)
    )
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct LedgerConfig {
    balances: Vec<i64>,
    owes: Slots,
    /// The sorts of the used postings of unknown outcome, as a sorted multiset.
    used: Vec<u32>,
    path: u32,
}

/// A *sort*: a class of equal postings of unknown outcome.
struct Sort {
    posting: Posting,
    count: u32,
}

struct LedgerSweep<'a> {
    ledger: &'a Ledger,
    /// If set, few postings of unknown outcome are tried first and withdrawals must be covered. Otherwise every
    /// combination is followed and overdrafts are allowed.
    is_thrifty: bool,
    /// The current or former slot of each called operation.
    slots: Vec<u8>,
    sorts: Vec<Sort>,
    sort_of: HashMap<Posting, u32, FxBuildHasher>,
    now: LedgerCheckpoint,
    paths: Paths,
    /// The checkpoints for backtracking. Postings of unknown outcome are used generously up to return `generous_until`.
    marks: Vec<LedgerCheckpoint>,
    generous_until: u32,
    /// The number of configurations in `marks` when the last was added.
    marked: usize,
    /// An index into [`GENEROUS`].
    generosity: usize,
}

/// The state of a sweep at one return.
#[derive(Clone, Default)]
struct LedgerCheckpoint {
    /// How many operations had returned, and how many had been called.
    event: u32,
    called: usize,
    /// For each slot its operation, or [`NONE`].
    at: Vec<u32>,
    vacant: Vec<u8>,
    /// The slots of plain postings, and of postings that return the total.
    postings: Slots,
    totals: Slots,
    configurations: Vec<LedgerConfig>,
    /// Whether the search has been exhaustive so far.
    is_exact: bool,
    /// The value of `called` at the last time that nothing was in flight.
    quiet: usize,
}

impl<'a> LedgerSweep<'a> {
    fn new(ledger: &'a Ledger, is_thrifty: bool) -> Self {
        LedgerSweep {
            ledger,
            is_thrifty,
            slots: vec![0; ledger.ops.len()],
            sorts: Vec::new(),
            sort_of: HashMap::default(),
            now: LedgerCheckpoint {
                configurations: vec![LedgerConfig {
                    balances: ledger.initial.clone(),
                    owes: 0,
                    used: Vec::new(),
                    path: NONE,
                }],
                is_exact: true,
                ..LedgerCheckpoint::default()
            },
            paths: Paths::default(),
            marks: Vec::new(),
            generous_until: 0,
            marked: 0,
            generosity: 0,
        }
    }

    /// Returns the result and whether the search was exhaustive.
    fn run(mut self, budget: &mut Budget<'_>) -> (SweepOutcome, bool) {
        let ops = &self.ledger.ops;
        let by_return = self.ledger.by_return();
        // The return at which the sweep last got stuck, and how far it backtracked.
        let (mut stuck, mut back) = (0, 0);
        while let Some(&due) = by_return.get(self.now.event as usize) {
            let event = self.now.event;
            if self.is_thrifty && event.is_multiple_of(MARK_EVERY) && !self.sorts.is_empty() {
                if self.marks.len() == MARKS_MAX {
                    self.marks.drain(..MARKS_MAX / 2);
                }
                self.marks.push(self.now.clone());
                self.marked = self.marks.iter().map(|mark| mark.configurations.len()).sum();
            }
            let end = ops[due as usize].returned;
            while ops.get(self.now.called).is_some_and(|op| op.call <= end) {
                if !self.call(self.now.called as u32) {
                    return (SweepOutcome::GaveUp, false);
                }
                self.now.called += 1;
            }
            match self.settle(due, event, budget) {
                None => return (SweepOutcome::GaveUp, false),
                Some(true) => {}
                Some(false) if self.is_proof(due) => return self.stuck(due, &by_return, true),
                Some(false) => {
                    if event > stuck || back == 0 {
                        (back, self.generosity) = (BACK_MIN, 0);
                    } else {
                        back = back.saturating_mul(2);
                        self.generosity = (self.generosity + 1).min(GENEROUS.len() - 1);
                    }
                    stuck = stuck.max(event);
                    if !self.go_back(stuck.saturating_sub(back)) {
                        return self.stuck(due, &by_return, false);
                    }
                    self.generous_until = stuck + 1;
                    continue;
                }
            }
            let now = &mut self.now;
            now.event += 1;
            if now.at.len() == now.vacant.len() && self.sorts.is_empty() {
                // With nothing in flight and no unknown outcomes, every order yields these balances.
                (now.is_exact, now.quiet) = (true, now.called);
            }
            let marked = self.marks.iter_mut().flat_map(|mark| &mut mark.configurations);
            let configurations = now.configurations.iter_mut().chain(marked);
            self.paths.collect(configurations.map(|one| &mut one.path));
        }
        match self.order(&by_return) {
            Some(order) => (SweepOutcome::Order(order), self.now.is_exact),
            None => (SweepOutcome::GaveUp, false),
        }
    }

    /// Returns whether the lack of a configuration for `due` proves that it cannot return.
    fn is_proof(&self, due: u32) -> bool {
        let now = &self.now;
        match self.ledger.ops[due as usize].what {
            LedgerOp::Show(read) | LedgerOp::Total(_, read) if self.ledger.reads[read as usize].is_none() => true,
            _ if now.called - now.quiet == 1 && self.sorts.is_empty() => true,
            LedgerOp::Refuse(_) => false,
            _ => now.is_exact,
        }
    }

    fn stuck(self, due: u32, by_return: &[u32], is_exact: bool) -> (SweepOutcome, bool) {
        let before = self.order(&by_return[..self.now.event as usize]);
        (SweepOutcome::Stuck(due, before), is_exact)
    }

    /// Backtracks to the last checkpoint at or before `event`. Returns `false` if no such checkpoint remains.
    fn go_back(&mut self, event: u32) -> bool {
        let place = self.marks.partition_point(|mark| mark.event <= event);
        let Some(mark) = place.checked_sub(1).map(|place| self.marks[place].clone()) else {
            return false;
        };
        self.marks.truncate(place - 1);
        for op in &self.ledger.ops[mark.called..self.now.called] {
            if let (NEVER, LedgerOp::Post(posting)) = (op.returned, op.what) {
                self.sorts[self.sort_of[&posting] as usize].count -= 1;
            }
        }
        self.now = mark;
        true
    }

    /// Returns the order of a configuration that survives the returns `by_return`.
    fn order(&self, by_return: &[u32]) -> Option<Vec<u32>> {
        let best = self.now.configurations.iter().min_by_key(|one| one.used.len());
        let path = self.paths.of(best.expect("a sweep goes on from configurations").path);
        order(self.ledger, self.is_thrifty, by_return, &self.sort_of, &path)
    }

    /// Returns `false` if too many operations are in flight.
    fn call(&mut self, index: u32) -> bool {
        let op = self.ledger.ops[index as usize];
        if op.returned == NEVER {
            if let LedgerOp::Post(posting) = op.what {
                let next = self.sorts.len() as u32;
                let sort = *self.sort_of.entry(posting).or_insert(next);
                if sort == next {
                    self.sorts.push(Sort { posting, count: 0 });
                }
                self.sorts[sort as usize].count += 1;
            }
            return true;
        }
        let now = &mut self.now;
        let place = match now.vacant.pop() {
            Some(place) => place,
            None if now.at.len() == Slots::BITS as usize => return false,
            None => {
                now.at.push(NONE);
                now.at.len() as u8 - 1
            }
        };
        now.at[usize::from(place)] = index;
        self.slots[index as usize] = place;
        let slot: Slots = 1 << place;
        match op.what {
            LedgerOp::Post(_) => now.postings |= slot,
            LedgerOp::Total(..) => now.totals |= slot,
            _ => {}
        }
        let mut configurations = std::mem::take(&mut now.configurations);
        for one in &mut configurations {
            if !self.is_seen(one, op.what) {
                one.owes |= slot;
            }
        }
        self.now.configurations = configurations;
        true
    }

    /// Returns whether `entry` is read-only and its response is correct in `one`.
    fn is_seen(&self, one: &LedgerConfig, entry: LedgerOp) -> bool {
        match entry {
            LedgerOp::Show(read) => self.ledger.reads[read as usize].as_ref() == Some(&one.balances),
            LedgerOp::Refuse(posting) => {
                !self.is_thrifty
                    || match posting.saga {
                        Saga::End(saga) => !self.has_begun(one, saga) || self.has_ended(one, saga),
                        Saga::Begin(saga) => self.lacks_funds(one, posting) || self.has_begun(one, saga),
                        Saga::None => self.lacks_funds(one, posting),
                    }
            }
            LedgerOp::Afford(posting) => !self.is_thrifty || !self.lacks_funds(one, posting),
            LedgerOp::Post(_) | LedgerOp::Total(..) => false,
        }
    }

    /// Returns whether the account has insufficient funds for `posting`.
    fn lacks_funds(&self, one: &LedgerConfig, posting: Posting) -> bool {
        posting.from != NOWHERE && !self.ledger.may_overdraw && one.balances[posting.from as usize] < posting.amount
    }

    fn has_begun(&self, one: &LedgerConfig, saga: u32) -> bool {
        self.has_taken_effect(one, self.ledger.sagas[saga as usize].0)
    }

    fn has_ended(&self, one: &LedgerConfig, saga: u32) -> bool {
        self.has_taken_effect(one, self.ledger.sagas[saga as usize].1)
    }

    fn has_taken_effect(&self, one: &LedgerConfig, op: u32) -> bool {
        if op == NONE || op as usize >= self.now.called {
            return false;
        }
        let of = self.ledger.ops[op as usize];
        if let (NEVER, LedgerOp::Post(posting)) = (of.returned, of.what) {
            return one.used.binary_search(&self.sort_of[&posting]).is_ok();
        }
        let place = self.slots[op as usize];
        self.now.at[usize::from(place)] != op || one.owes & 1 << place == 0
    }

    /// Applies `posting` to `from` on behalf of `by`, an in-flight operation or a supply. Returns `None` if it is not
    /// allowed.
    fn post(&mut self, from: &LedgerConfig, posting: Posting, by: u32, event: u32) -> Option<LedgerConfig> {
        if self.is_thrifty && self.lacks_funds(from, posting) {
            // Postings that sum to zero might still have covered it temporarily.
            self.now.is_exact = false;
            return None;
        }
        if matches!(posting.saga, Saga::End(saga) if !self.has_begun(from, saga)) {
            return None;
        }
        let mut to = from.clone();
        posting.apply(&mut to.balances);
        match by.checked_sub(SUPPLY) {
            None => to.owes &= !(1 << self.slots[by as usize]),
            Some(sort) => {
                let place = to.used.partition_point(|&other| other <= sort);
                to.used.insert(place, sort);
            }
        }
        let mut observers = to.owes & !self.now.postings;
        while observers != 0 {
            let place = observers.trailing_zeros() as usize;
            observers &= observers - 1;
            if self.is_seen(&to, self.ledger.ops[self.now.at[place] as usize].what) {
                to.owes &= !(1 << place);
            }
        }
        to.path = self.paths.push(from.path, by, event);
        Some(to)
    }

    /// Advances every configuration until `due` owes nothing. Returns `Some(false)`, leaving them unchanged, if none
    /// gets there, and `None` if the budget runs out.
    fn settle(&mut self, due: u32, event: u32, budget: &mut Budget<'_>) -> Option<bool> {
        let place = self.slots[due as usize];
        let slot: Slots = 1 << place;
        budget.step(self.now.configurations.len() as u64)?;
        if self.now.configurations.iter().any(|one| one.owes & slot != 0) {
            let mut settled: Vec<LedgerConfig> = Vec::new();
            let mut open: Vec<LedgerConfig> = Vec::new();
            for one in &self.now.configurations {
                let into = if one.owes & slot == 0 { &mut settled } else { &mut open };
                into.push(one.clone());
            }
            let mut next = 0;
            while next < open.len() {
                let from = open[next].clone();
                next += 1;
                budget.step(EXPANDING_STEPS + open.len() as u64 / 8)?;
                budget.holds(|| self.bytes(&from, open.len() + settled.len()))?;
                for to in self.expand(&from, due, event, budget)? {
                    if to.owes & slot == 0 {
                        self.insert(&mut settled, to);
                    } else if !open.iter().any(|other| self.dominates(other, &to)) {
                        open.push(to);
                    }
                }
                let is_generous = event < self.generous_until;
                let most = if is_generous {
                    GENEROUS_OPEN_MAX
                } else {
                    CONFIGURATIONS_MAX
                };
                if open.len().max(settled.len()) > most {
                    if !self.is_thrifty {
                        return None;
                    }
                    self.now.is_exact = false;
                    if settled.is_empty() {
                        return None;
                    }
                    break;
                }
            }
            if settled.is_empty() {
                return Some(false);
            }
            if self.is_thrifty && settled.len() > THRIFTY_MAX {
                sort::by_key(&mut settled, |one| one.used.len() as u64);
                settled.truncate(THRIFTY_KEPT);
                self.now.is_exact = false;
            }
            self.now.configurations = settled;
        }
        let now = &mut self.now;
        now.at[usize::from(place)] = NONE;
        now.vacant.push(place);
        now.postings &= !slot;
        now.totals &= !slot;
        Some(true)
    }

    /// Returns the memory that the sweep holds if it has `more` configurations like `one` besides its own.
    fn bytes(&self, one: &LedgerConfig, more: usize) -> usize {
        let each = size_of::<LedgerConfig>() + vec_bytes(&one.balances) + vec_bytes(&one.used);
        self.paths.bytes() + (self.marked + self.now.configurations.len() + more) * each
    }

    /// Whether `one` can do all that `other` can.
    fn dominates(&self, one: &LedgerConfig, other: &LedgerConfig) -> bool {
        (one.owes ^ other.owes) & (self.now.postings | self.now.totals) == 0
            && one.owes & !other.owes == 0
            && one.balances == other.balances
            && is_part(&one.used, &other.used)
            && (self.ledger.sagas.is_empty() || self.sagas_used(one).eq(self.sagas_used(other)))
    }

    /// Returns the used postings of unknown outcome that belong to sagas; these enable other postings.
    fn sagas_used<'o>(&'o self, one: &'o LedgerConfig) -> impl Iterator<Item = u32> + 'o {
        let is_of_saga = |sort: &u32| self.sorts[*sort as usize].posting.saga != Saga::None;
        one.used.iter().copied().filter(is_of_saga)
    }

    /// Adds `one` unless another dominates it, and drops those that it dominates.
    fn insert(&self, kept: &mut Vec<LedgerConfig>, one: LedgerConfig) {
        if !kept.iter().any(|other| self.dominates(other, &one)) {
            kept.retain(|other| !self.dominates(&one, other));
            kept.push(one);
        }
    }
}

/// Returns whether the sorted multiset `part` is contained in `whole`.
fn is_part(part: &[u32], whole: &[u32]) -> bool {
    let mut rest = whole.iter();
    part.len() <= whole.len() && part.iter().all(|one| rest.any(|other| other == one))
}
