//! Ledgers: a sweep over the calls and returns that keeps every configuration worth keeping.
//!
//! As in [`settling`](super::settling), a configuration is what is held and what each operation in flight still *owes*,
//! and nothing is posted before a return demands it. What is new is that postings commute:
//!
//! 1. Before a return nothing is posted but the operation itself, or all that leads to what a read in flight has shown:
//!    everything else can wait.
//! 2. Of the ways to what a read has shown only those are followed of which no part adds up to nothing: such a part can
//!    wait, too.
//! 3. Of equal postings the one that returns first is used, and one of unknown outcome last.
//! 4. Postings that need money, and refusals, which need that there is none, are helped to it by single postings.
//!
//! Where there are postings of unknown outcome, few of them are used first (*thrift*): most orders are found so, and
//! "impossible" is not said of it. What is impossible is so although accounts may be overdrawn and every way is
//! followed.
//!
//! Owns the sweep, and the way back from its postings to an order of all operations.

use std::collections::VecDeque;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::budget::Budget;
use super::ledgers::{Entry, Ledger, NOWHERE, Posting, Saga};
use super::lower::{NEVER, NONE};
use super::paths::{Paths, Placement, SUPPLY};
use super::ways::{Group, Ways};

/// Most configurations at one moment, and of how many the cheapest are kept where thrift decides.
const CONFIGURATIONS_MAX: usize = 1024;
const THRIFTY_MAX: usize = 64;
const THRIFTY_KEPT: usize = 32;
const GENEROUS_OPEN_MAX: usize = 256;

/// How generous the sweep is with postings of unknown outcome the first time that it goes back, the second, and so on:
/// most of them on one way to what the operation that returns has seen, and to what another has.
const GENEROUS: [(u32, u32); 3] = [(1, 0), (1, 1), (3, 1)];

/// Returns between two places to which the sweep can go back, how many there are, and how many returns it goes back
/// first.
const MARK_EVERY: u32 = 8;
const MARKS_MAX: usize = 256;
const BACK_MIN: u32 = 8;

/// Steps that it costs to see what a configuration can become.
const EXPANDING_STEPS: u64 = 8;

/// The part of the budget that is left for showing that there is no order, after none was found.
const SHOWING_SHARE: u64 = 16;

/// Operations in flight, by slot.
type Slots = u128;

/// What a sweep found.
pub(super) enum Swept {
    Order(Vec<u32>),
    /// This operation cannot return; and an order of all that had returned before.
    Stuck(u32, Option<Vec<u32>>),
    GaveUp,
}

/// Sweeps over `ledger`.
pub(super) fn sweep(ledger: &Ledger, budget: &mut Budget<'_>) -> Swept {
    let (thrifty, is_exact) = Sweep::new(ledger, true).run(budget);
    match thrifty {
        Swept::Stuck(..) if !is_exact => {}
        swept => return swept,
    }
    let most = budget.steps / SHOWING_SHARE;
    let mut showing = Budget::of_steps(most);
    let shown = Sweep::new(ledger, false).run(&mut showing);
    budget.steps -= most - showing.steps;
    match shown {
        // Its orders may need more money than there was.
        (Swept::Stuck(due, _), true) => Swept::Stuck(due, None),
        _ => Swept::GaveUp,
    }
}

/// Whether nothing explains `ledger`, also if accounts may be overdrawn.
pub(super) fn is_impossible(ledger: &Ledger, budget: &mut Budget<'_>) -> bool {
    matches!(Sweep::new(ledger, false).run(budget), (Swept::Stuck(..), true))
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Configuration {
    balances: Vec<i64>,
    owes: Slots,
    /// Sorts of postings of unknown outcome that were used, ascending, each as often as it was.
    used: Vec<u32>,
    path: u32,
}

/// Postings of unknown outcome that are equal.
struct Sort {
    posting: Posting,
    count: u32,
}

struct Sweep<'a> {
    ledger: &'a Ledger,
    /// Whether few postings of unknown outcome are tried first, and accounts must hold what is taken; otherwise every
    /// way is followed, and accounts may be overdrawn.
    is_thrifty: bool,
    /// For each operation that was called the slot that it has or had.
    slots: Vec<u8>,
    sorts: Vec<Sort>,
    sort_of: HashMap<Posting, u32, FxBuildHasher>,
    now: Moment,
    paths: Paths,
    /// Where the sweep can go back to, and up to which return it is generous with postings of unknown outcome.
    marks: Vec<Moment>,
    generous_until: u32,
    /// A place in [`GENEROUS`].
    generosity: usize,
}

/// What a sweep knows at one return.
#[derive(Clone, Default)]
struct Moment {
    /// How many operations had returned, and how many had been called.
    event: u32,
    called: usize,
    /// For each slot its operation, or [`NONE`].
    at: Vec<u32>,
    vacant: Vec<u8>,
    /// The slots of postings, and of those that tell the total.
    postings: Slots,
    totals: Slots,
    configurations: Vec<Configuration>,
    /// Whether nothing was overlooked.
    is_exact: bool,
    /// How many operations had been called when last none was in flight.
    quiet: usize,
}

impl<'a> Sweep<'a> {
    fn new(ledger: &'a Ledger, is_thrifty: bool) -> Self {
        Sweep {
            ledger,
            is_thrifty,
            slots: vec![0; ledger.ops.len()],
            sorts: Vec::new(),
            sort_of: HashMap::default(),
            now: Moment {
                configurations: vec![Configuration {
                    balances: ledger.initial.clone(),
                    owes: 0,
                    used: Vec::new(),
                    path: NONE,
                }],
                is_exact: true,
                ..Moment::default()
            },
            paths: Paths::default(),
            marks: Vec::new(),
            generous_until: 0,
            generosity: 0,
        }
    }

    /// What was found, and whether nothing was overlooked.
    fn run(mut self, budget: &mut Budget<'_>) -> (Swept, bool) {
        let ops = &self.ledger.ops;
        let by_return = self.ledger.by_return();
        // Where it got stuck last, and how far it went back.
        let (mut stuck, mut back) = (0, 0);
        while let Some(&due) = by_return.get(self.now.event as usize) {
            let event = self.now.event;
            if self.is_thrifty && event.is_multiple_of(MARK_EVERY) && !self.sorts.is_empty() {
                if self.marks.len() == MARKS_MAX {
                    self.marks.drain(..MARKS_MAX / 2);
                }
                self.marks.push(self.now.clone());
            }
            let end = ops[due as usize].returned;
            while ops.get(self.now.called).is_some_and(|op| op.call <= end) {
                if !self.call(self.now.called as u32) {
                    return (Swept::GaveUp, false);
                }
                self.now.called += 1;
            }
            match self.settle(due, event, budget) {
                None => return (Swept::GaveUp, false),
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
                // Nothing in flight, nothing lost: whatever the order was, these are the balances.
                (now.is_exact, now.quiet) = (true, now.called);
            }
            let marked = self.marks.iter_mut().flat_map(|mark| &mut mark.configurations);
            let configurations = now.configurations.iter_mut().chain(marked);
            self.paths.collect(configurations.map(|one| &mut one.path));
        }
        match self.order(&by_return) {
            Some(order) => (Swept::Order(order), self.now.is_exact),
            None => (Swept::GaveUp, false),
        }
    }

    /// Whether it is shown that `due` cannot return, since no configuration lets it.
    fn is_proof(&self, due: u32) -> bool {
        let now = &self.now;
        match self.ledger.ops[due as usize].what {
            Entry::Show(read) | Entry::Total(_, read) if self.ledger.reads[read as usize].is_none() => true,
            _ if now.called - now.quiet == 1 && self.sorts.is_empty() => true,
            Entry::Refuse(_) => false,
            _ => now.is_exact,
        }
    }

    fn stuck(self, due: u32, by_return: &[u32], is_exact: bool) -> (Swept, bool) {
        let before = self.order(&by_return[..self.now.event as usize]);
        (Swept::Stuck(due, before), is_exact)
    }

    /// Goes back to the last mark that is not after `event`. `false`: there is none to which it has not gone yet.
    fn go_back(&mut self, event: u32) -> bool {
        let place = self.marks.partition_point(|mark| mark.event <= event);
        let Some(mark) = place.checked_sub(1).map(|place| self.marks[place].clone()) else {
            return false;
        };
        self.marks.truncate(place - 1);
        for op in &self.ledger.ops[mark.called..self.now.called] {
            if let (NEVER, Entry::Post(posting)) = (op.returned, op.what) {
                self.sorts[self.sort_of[&posting] as usize].count -= 1;
            }
        }
        self.now = mark;
        true
    }

    /// The order of a configuration that is left once these have returned.
    fn order(&self, by_return: &[u32]) -> Option<Vec<u32>> {
        let best = self.now.configurations.iter().min_by_key(|one| one.used.len());
        let path = self.paths.of(best.expect("a sweep goes on from configurations").path);
        order(self.ledger, self.is_thrifty, by_return, &self.sort_of, &path)
    }

    /// `false` when too many operations are in flight.
    fn call(&mut self, index: u32) -> bool {
        let op = self.ledger.ops[index as usize];
        if op.returned == NEVER {
            if let Entry::Post(posting) = op.what {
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
            Entry::Post(_) => now.postings |= slot,
            Entry::Total(..) => now.totals |= slot,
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

    /// Whether `entry` changes nothing, and its answer is right in `one`.
    fn is_seen(&self, one: &Configuration, entry: Entry) -> bool {
        match entry {
            Entry::Show(read) => self.ledger.reads[read as usize].as_ref() == Some(&one.balances),
            Entry::Refuse(posting) => {
                !self.is_thrifty
                    || match posting.saga {
                        Saga::End(saga) => !self.has_begun(one, saga) || self.has_ended(one, saga),
                        Saga::Begin(saga) => self.is_poor(one, posting) || self.has_begun(one, saga),
                        Saga::None => self.is_poor(one, posting),
                    }
            }
            Entry::Afford(posting) => !self.is_thrifty || !self.is_poor(one, posting),
            Entry::Post(_) | Entry::Total(..) => false,
        }
    }

    /// Whether there is too little in the account for `posting`.
    fn is_poor(&self, one: &Configuration, posting: Posting) -> bool {
        posting.from != NOWHERE && !self.ledger.may_overdraw && one.balances[posting.from as usize] < posting.amount
    }

    fn has_begun(&self, one: &Configuration, saga: u32) -> bool {
        self.has_taken_effect(one, self.ledger.sagas[saga as usize].0)
    }

    fn has_ended(&self, one: &Configuration, saga: u32) -> bool {
        self.has_taken_effect(one, self.ledger.sagas[saga as usize].1)
    }

    fn has_taken_effect(&self, one: &Configuration, op: u32) -> bool {
        if op == NONE || op as usize >= self.now.called {
            return false;
        }
        let of = self.ledger.ops[op as usize];
        if let (NEVER, Entry::Post(posting)) = (of.returned, of.what) {
            return one.used.binary_search(&self.sort_of[&posting]).is_ok();
        }
        let place = self.slots[op as usize];
        self.now.at[usize::from(place)] != op || one.owes & 1 << place == 0
    }

    /// `from` after `posting`, done by the operation in flight or of the supply `by`; `None` where it cannot be.
    fn post(&mut self, from: &Configuration, posting: Posting, by: u32, event: u32) -> Option<Configuration> {
        if self.is_thrifty && self.is_poor(from, posting) {
            // What adds up to nothing may still lend it money.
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

    /// Every configuration to one in which `due` owes nothing. `Some(false)`: there is none, and all are as they were;
    /// `None`: the budget is spent.
    fn settle(&mut self, due: u32, event: u32, budget: &mut Budget<'_>) -> Option<bool> {
        let place = self.slots[due as usize];
        let slot: Slots = 1 << place;
        budget.step(self.now.configurations.len() as u64)?;
        if self.now.configurations.iter().any(|one| one.owes & slot != 0) {
            let mut settled: Vec<Configuration> = Vec::new();
            let mut open: Vec<Configuration> = Vec::new();
            for one in &self.now.configurations {
                let into = if one.owes & slot == 0 { &mut settled } else { &mut open };
                into.push(one.clone());
            }
            let mut next = 0;
            while next < open.len() {
                let from = open[next].clone();
                next += 1;
                budget.step(EXPANDING_STEPS + open.len() as u64 / 8)?;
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
                settled.sort_by_key(|one| one.used.len());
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

    /// Whether `one` can do all that `other` can.
    fn dominates(&self, one: &Configuration, other: &Configuration) -> bool {
        (one.owes ^ other.owes) & (self.now.postings | self.now.totals) == 0
            && one.owes & !other.owes == 0
            && one.balances == other.balances
            && is_part(&one.used, &other.used)
            && (self.ledger.sagas.is_empty() || self.sagas_used(one).eq(self.sagas_used(other)))
    }

    /// The postings of sagas among those of unknown outcome that were used: others can follow them.
    fn sagas_used<'o>(&'o self, one: &'o Configuration) -> impl Iterator<Item = u32> + 'o {
        let is_of_saga = |sort: &u32| self.sorts[*sort as usize].posting.saga != Saga::None;
        one.used.iter().copied().filter(is_of_saga)
    }

    /// Adds `one` unless another dominates it, and drops those that it dominates.
    fn insert(&self, kept: &mut Vec<Configuration>, one: Configuration) {
        if !kept.iter().any(|other| self.dominates(other, &one)) {
            kept.retain(|other| !self.dominates(&one, other));
            kept.push(one);
        }
    }

    /// What `from` can become on the way to the return of `due`, which owes something.
    fn expand(
        &mut self,
        from: &Configuration,
        due: u32,
        event: u32,
        budget: &mut Budget<'_>,
    ) -> Option<Vec<Configuration>> {
        let mut found = Vec::new();
        if let Entry::Post(posting) = self.ledger.ops[due as usize].what {
            match self.post(from, posting, due, event) {
                Some(to) => {
                    self.post_before(from, &to, posting, event, &mut found);
                    found.push(to);
                }
                None => self.help(from, posting, true, event, &mut found),
            }
        }
        let groups = self.groups(from);
        let mut observers = from.owes & !self.now.postings;
        while observers != 0 {
            let op = self.now.at[observers.trailing_zeros() as usize];
            observers &= observers - 1;
            match self.ledger.ops[op as usize].what {
                Entry::Show(read) => self.lead_to(from, read, op == due, &groups, event, budget, &mut found)?,
                Entry::Total(posting, read) => {
                    let mut ready = Vec::new();
                    if self.ledger.reads[read as usize].as_ref() == Some(&from.balances) {
                        ready.push(from.clone());
                    } else {
                        self.lead_to(from, read, op == due, &groups, event, budget, &mut ready)?;
                    }
                    for one in ready {
                        found.extend(self.post(&one, posting, op, event));
                    }
                }
                Entry::Refuse(posting) => self.help(from, posting, false, event, &mut found),
                Entry::Afford(posting) => self.help(from, posting, true, event, &mut found),
                Entry::Post(_) => unreachable!("a posting observes nothing"),
            }
        }
        Some(found)
    }

    /// Postings in flight that must take effect and cannot any more once `posting` has, which leads from `from` to
    /// `to`: before it.
    fn post_before(
        &mut self,
        from: &Configuration,
        to: &Configuration,
        posting: Posting,
        event: u32,
        found: &mut Vec<Configuration>,
    ) {
        if posting.from == NOWHERE || self.ledger.may_overdraw || !self.is_thrifty {
            return;
        }
        for (op, other) in self.in_flight(to) {
            if other.from == posting.from && self.is_poor(to, other) {
                found.extend(self.post(from, other, op, event));
            }
        }
    }

    /// The postings in flight that `one` owes.
    fn in_flight(&self, one: &Configuration) -> Vec<(u32, Posting)> {
        let mut slots = one.owes & self.now.postings;
        let mut found = Vec::with_capacity(slots.count_ones() as usize);
        while slots != 0 {
            let op = self.now.at[slots.trailing_zeros() as usize];
            slots &= slots - 1;
            if let Entry::Post(posting) = self.ledger.ops[op as usize].what {
                found.push((op, posting));
            }
        }
        found
    }

    /// What brings `from` nearer to where `posting` can take effect (`can`), or cannot: single postings to its account,
    /// or from it, and such as those need.
    fn help(&mut self, from: &Configuration, posting: Posting, can: bool, event: u32, found: &mut Vec<Configuration>) {
        // Several together may help where none does by itself.
        self.now.is_exact &= !self.is_thrifty;
        let lost = self.sorts.iter().enumerate().filter(|&(sort, of)| {
            let used = from.used.iter().filter(|&&other| other as usize == sort).count();
            of.count as usize > used
        });
        let lost = lost.map(|(sort, of)| (SUPPLY + sort as u32, of.posting));
        let mut helpers = self.in_flight(from);
        helpers.extend(lost);
        let mut accounts = vec![posting.from];
        let mut next = 0;
        while let Some(&account) = accounts.get(next) {
            next += 1;
            for &(by, other) in &helpers {
                let is_of_saga = match (posting.saga, other.saga) {
                    (Saga::End(one), Saga::Begin(other)) => can && one == other,
                    (Saga::End(one), Saga::End(other)) | (Saga::Begin(one), Saga::Begin(other)) => !can && one == other,
                    _ => false,
                };
                let moves = if can { other.to } else { other.from };
                if !is_of_saga && (account == NOWHERE || moves != account) {
                    continue;
                }
                match self.post(from, other, by, event) {
                    Some(to) if !found.contains(&to) => found.push(to),
                    Some(_) => {}
                    None => {
                        let begins = |&&(_, begin): &&(u32, Posting)| match (begin.saga, other.saga) {
                            (Saga::Begin(one), Saga::End(other)) => one == other,
                            _ => false,
                        };
                        if let Some(&(by, begin)) = helpers.iter().find(begins) {
                            found.extend(self.post(from, begin, by, event));
                        } else if can && other.from != NOWHERE && !accounts.contains(&other.from) {
                            accounts.push(other.from);
                        }
                    }
                }
            }
        }
    }

    /// What can be posted in `from`, equal postings together.
    fn groups(&self, from: &Configuration) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        for (op, posting) in self.in_flight(from) {
            match groups.iter_mut().find(|group| group.posting == posting) {
                Some(group) => group.ops.push(op),
                None => groups.push(Group {
                    posting,
                    ops: vec![op],
                    lost: 0,
                    sort: NONE,
                }),
            }
        }
        for group in &mut groups {
            group
                .ops
                .sort_unstable_by_key(|&op| self.ledger.ops[op as usize].moment());
        }
        if self.is_thrifty && self.now.event >= self.generous_until {
            return groups;
        }
        for (sort, of) in (0..).zip(&self.sorts) {
            let used = from.used.iter().filter(|&&other| other == sort).count() as u32;
            if of.count == used {
                continue;
            }
            let lost = of.count - used;
            match groups.iter_mut().find(|group| group.posting == of.posting) {
                Some(group) => (group.lost, group.sort) = (lost, sort),
                None => groups.push(Group {
                    posting: of.posting,
                    ops: Vec::new(),
                    lost,
                    sort,
                }),
            }
        }
        groups
    }

    /// All ways from `from` to what a read has shown.
    #[expect(clippy::too_many_arguments, reason = "what is found is collected over several reads")]
    fn lead_to(
        &mut self,
        from: &Configuration,
        read: u32,
        is_due: bool,
        groups: &[Group],
        event: u32,
        budget: &mut Budget<'_>,
        found: &mut Vec<Configuration>,
    ) -> Option<()> {
        let Some(read) = &self.ledger.reads[read as usize] else {
            return Some(());
        };
        let has_begun: Vec<bool> = groups
            .iter()
            .map(|group| match group.posting.saga {
                Saga::End(saga) => self.has_begun(from, saga),
                _ => true,
            })
            .collect();
        let far: Vec<i64> = read.iter().zip(&from.balances).map(|(to, from)| to - from).collect();
        let mut ways = Ways::new(groups, has_begun, far);
        let lost = if self.sorts.is_empty() {
            0
        } else if !self.is_thrifty {
            u32::MAX
        } else if event >= self.generous_until {
            self.now.is_exact = false;
            0
        } else {
            let (due, open) = GENEROUS[self.generosity];
            if is_due { due } else { open }
        };
        if self.is_thrifty {
            // One more than the fewest that will do.
            for most in 0..=lost {
                ways.find(most, budget)?;
                if !ways.found.is_empty() {
                    if most < lost {
                        ways.find(most + 1, budget)?;
                    }
                    break;
                }
            }
            self.now.is_exact &= self.sorts.is_empty();
        } else {
            ways.find(lost, budget)?;
        }
        self.now.is_exact &= !ways.is_cut;
        for way in ways.found {
            let mut left: Vec<(u32, Posting)> = way;
            match self.post_all(from, &mut left, event) {
                Some(to) => found.push(to),
                // Others may lend what is missing for a while.
                None => self.now.is_exact = false,
            }
        }
        Some(())
    }

    /// `from` after all postings `left`, in an order in which each can be; `None` where there is none.
    fn post_all(&mut self, from: &Configuration, left: &mut Vec<(u32, Posting)>, event: u32) -> Option<Configuration> {
        if left.is_empty() {
            return Some(from.clone());
        }
        for place in 0..left.len() {
            let (by, posting) = left[place];
            if let Some(to) = self.post(from, posting, by, event) {
                left.remove(place);
                if let Some(all) = self.post_all(&to, left, event) {
                    return Some(all);
                }
                left.insert(place, (by, posting));
            }
        }
        None
    }
}

/// Whether the ascending `part` is in `whole`, as often as it is.
fn is_part(part: &[u32], whole: &[u32]) -> bool {
    let mut rest = whole.iter();
    part.len() <= whole.len() && part.iter().all(|one| rest.any(|other| other == one))
}

/// The order in which `placements` post; what changes nothing gets its place as soon as its answer is right. `None`
/// where something never does.
fn order(
    ledger: &Ledger,
    needs_money: bool,
    by_return: &[u32],
    sorts: &HashMap<Posting, u32, FxBuildHasher>,
    placements: &[Placement],
) -> Option<Vec<u32>> {
    let mut supplies: Vec<VecDeque<u32>> = vec![VecDeque::new(); sorts.len()];
    let mut book = Book {
        ledger,
        needs_money,
        balances: ledger.initial.clone(),
        is_posted: vec![false; ledger.ops.len()],
        waiting: Vec::new(),
        order: Vec::with_capacity(ledger.ops.len()),
    };
    let (mut called, mut next) = (0, 0);
    for (event, &due) in (0..).zip(by_return) {
        let end = ledger.ops[due as usize].returned;
        while let Some(op) = ledger.ops.get(called).filter(|op| op.call <= end) {
            let index = called as u32;
            called += 1;
            match op.what {
                Entry::Post(posting) if op.returned == NEVER => supplies[sorts[&posting] as usize].push_back(index),
                Entry::Show(_) | Entry::Refuse(_) | Entry::Afford(_) => book.wait(index),
                Entry::Post(_) | Entry::Total(..) => {}
            }
        }
        while let Some(placement) = placements.get(next).filter(|placement| placement.event == event) {
            next += 1;
            let by = match placement.by.checked_sub(SUPPLY) {
                None => placement.by,
                Some(sort) => supplies[sort as usize].pop_front()?,
            };
            book.post(by);
        }
    }
    let is_late = |&&op: &&u32| by_return.contains(&op);
    book.waiting.iter().find(is_late).is_none().then_some(book.order)
}

/// The ledger along an order.
struct Book<'a> {
    ledger: &'a Ledger,
    needs_money: bool,
    balances: Vec<i64>,
    is_posted: Vec<bool>,
    waiting: Vec<u32>,
    order: Vec<u32>,
}

impl Book<'_> {
    fn is_seen(&self, index: u32) -> bool {
        let has = |op: u32| self.is_posted.get(op as usize).is_some_and(|&is_posted| is_posted);
        match self.ledger.ops[index as usize].what {
            Entry::Show(read) => self.ledger.reads[read as usize].as_ref() == Some(&self.balances),
            Entry::Afford(posting) => !self.needs_money || !self.is_poor(posting),
            Entry::Refuse(posting) => {
                let is_poor = self.is_poor(posting);
                let of = |saga: u32| self.ledger.sagas[saga as usize];
                !self.needs_money
                    || match posting.saga {
                        Saga::None => is_poor,
                        Saga::Begin(saga) => is_poor || has(of(saga).0),
                        Saga::End(saga) => !has(of(saga).0) || has(of(saga).1),
                    }
            }
            Entry::Post(_) | Entry::Total(..) => false,
        }
    }

    fn is_poor(&self, posting: Posting) -> bool {
        posting.from != NOWHERE && !self.ledger.may_overdraw && self.balances[posting.from as usize] < posting.amount
    }

    fn wait(&mut self, index: u32) {
        if self.is_seen(index) {
            self.order.push(index);
        } else {
            self.waiting.push(index);
        }
    }

    fn post(&mut self, by: u32) {
        if let Entry::Post(posting) | Entry::Total(posting, _) = self.ledger.ops[by as usize].what {
            posting.apply(&mut self.balances);
        }
        self.order.push(by);
        self.is_posted[by as usize] = true;
        let mut place = 0;
        while let Some(&waiting) = self.waiting.get(place) {
            if self.is_seen(waiting) {
                self.order.push(waiting);
                self.waiting.remove(place);
            } else {
                place += 1;
            }
        }
    }
}
