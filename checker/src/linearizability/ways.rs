//! Which postings lead from some balances to others.
//!
//! Of each way no part adds up to nothing: some account is wrong, so one of the postings that bring it nearer is on
//! every way; and what was tried once is left out of the ways that come after it, so that each is found once.

use super::budget::Budget;
use super::ledgers::{Posting, Saga};
use super::paths::SUPPLY;

/// Most ways, and most postings on one.
const WAYS_MAX: usize = 64;
const POSTINGS_MAX: usize = 24;

/// Equal postings that can be used.
pub(super) struct Group {
    pub(super) posting: Posting,
    /// Operations in flight, by return.
    pub(super) ops: Vec<u32>,
    /// How many there are of unknown outcome, and the name of their sort.
    pub(super) lost: u32,
    pub(super) sort: u32,
}

impl Group {
    fn len(&self) -> u32 {
        self.ops.len() as u32 + self.lost
    }
}

/// A search for ways.
pub(super) struct Ways<'g> {
    groups: &'g [Group],
    /// For each group that ends a saga whether that has begun; `true` for all others.
    has_begun: Vec<bool>,
    /// What each account lacks.
    far: Vec<i64>,
    /// How many of each group are on the way, and whether no more may be.
    taken: Vec<u32>,
    is_left_out: Vec<bool>,
    way: Vec<(u32, Posting)>,
    /// Each way: operations, or names of supplies, with what they post.
    pub(super) found: Vec<Vec<(u32, Posting)>>,
    /// Whether there may be more ways than were found.
    pub(super) is_cut: bool,
}

impl<'g> Ways<'g> {
    pub(super) fn new(groups: &'g [Group], has_begun: Vec<bool>, far: Vec<i64>) -> Self {
        Ways {
            taken: vec![0; groups.len()],
            is_left_out: vec![false; groups.len()],
            groups,
            has_begun,
            far,
            way: Vec::new(),
            found: Vec::new(),
            is_cut: false,
        }
    }

    /// Finds all ways with at most `lost` postings of unknown outcome. `None`: the budget is spent.
    pub(super) fn find(&mut self, lost: u32, budget: &mut Budget<'_>) -> Option<()> {
        self.found.clear();
        self.search(lost, budget)
    }

    fn search(&mut self, lost: u32, budget: &mut Budget<'_>) -> Option<()> {
        budget.step(1)?;
        let Some(nearing) = self.nearing(lost) else {
            if self.found.len() == WAYS_MAX {
                self.is_cut = true;
            } else {
                self.found.push(self.way.clone());
            }
            return Some(());
        };
        if self.way.len() >= POSTINGS_MAX || self.is_cut {
            self.is_cut = true;
            return Some(());
        }
        for &group in &nearing {
            let before = self.way.len();
            if let Some(left) = self.take(group, lost) {
                self.search(left, budget)?;
            }
            self.give_back(before);
            self.is_left_out[group] = true;
        }
        for group in nearing {
            self.is_left_out[group] = false;
        }
        Some(())
    }

    /// The groups that bring an account nearer which is wrong: that for which there are fewest. None where too little
    /// is left. `None`: no account is wrong.
    fn nearing(&self, lost: u32) -> Option<Vec<usize>> {
        let mut fewest: Option<Vec<usize>> = None;
        for (account, &far) in self.far.iter().enumerate() {
            if far == 0 {
                continue;
            }
            let (mut nearing, mut sum) = (Vec::new(), 0i64);
            for (place, group) in self.groups.iter().enumerate() {
                let by = group.posting.change(account as u32);
                let left = group.len() - self.taken[place];
                let is_there = left > 0 && (lost > 0 || (self.taken[place] as usize) < group.ops.len());
                if !self.is_left_out[place] && is_there && (by > 0) == (far > 0) && by != 0 {
                    nearing.push(place);
                    sum = sum.saturating_add(by.saturating_mul(i64::from(left)));
                }
            }
            if sum.unsigned_abs() < far.unsigned_abs() {
                return Some(Vec::new());
            }
            if fewest.as_ref().is_none_or(|fewest| nearing.len() < fewest.len()) {
                fewest = Some(nearing);
            }
        }
        fewest
    }

    /// Puts one of `group` on the way, with what it needs; how many of unknown outcome may follow. `None`: it cannot
    /// be.
    fn take(&mut self, group: usize, lost: u32) -> Option<u32> {
        let of = &self.groups[group];
        let mut left = lost;
        if let Saga::End(saga) = of.posting.saga
            && !self.has_begun[group]
        {
            let begins = |other: &Group| other.posting.saga == Saga::Begin(saga);
            let begin = self.groups.iter().position(begins)?;
            if self.taken[begin] == 0 {
                if self.is_left_out[begin] {
                    return None;
                }
                left = self.take(begin, left)?;
            }
        }
        let taken = self.taken[group] as usize;
        let by = match of.ops.get(taken) {
            Some(&op) => op,
            None => {
                left = left.checked_sub(1)?;
                SUPPLY + of.sort
            }
        };
        self.taken[group] += 1;
        of.posting.take_back(&mut self.far);
        self.way.push((by, of.posting));
        Some(left)
    }

    /// Takes everything off the way from `before` on.
    fn give_back(&mut self, before: usize) {
        while self.way.len() > before {
            let (_, posting) = self.way.pop().expect("the way is longer");
            posting.apply(&mut self.far);
            let group = self.groups.iter().position(|group| group.posting == posting);
            self.taken[group.expect("it is of a group")] -= 1;
        }
    }
}
