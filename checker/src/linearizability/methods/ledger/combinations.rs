//! Finds the combinations of postings that lead from one set of balances to another.
//!
//! No subset of a combination sums to zero. While some account is off target, every combination must contain a posting
//! that moves it closer, so the search branches on those. A posting that has been tried is excluded from later
//! branches, so each combination is found once.

use super::ledgers::{Posting, Saga};
use checker_core::budget::Budget;
use checker_core::linearizability::methods::paths::SUPPLY;

/// The maximum numbers of combinations and of postings in each.
const WAYS_MAX: usize = 64;
const POSTINGS_MAX: usize = 24;

/// Equal postings that can be used.
pub(crate) struct Group {
    pub(crate) posting: Posting,
    /// Operations in flight, by return.
    pub(crate) ops: Vec<u32>,
    /// The number of these postings that have an unknown outcome, and the ID of their sort.
    pub(crate) lost: u32,
    pub(crate) sort: u32,
}

impl Group {
    fn len(&self) -> u32 {
        self.ops.len() as u32 + self.lost
    }
}

/// The state of a search for combinations.
pub(crate) struct Combinations<'g> {
    groups: &'g [Group],
    /// For each group that ends a saga, whether the saga has begun; `true` for all other groups.
    has_begun: Vec<bool>,
    /// Each account's remaining difference from the target.
    far: Vec<i64>,
    /// The number of postings taken from each group, and whether further ones are excluded.
    taken: Vec<u32>,
    is_left_out: Vec<bool>,
    way: Vec<(u32, Posting)>,
    /// The combinations found, as operation or supply IDs with their postings.
    pub(crate) found: Vec<Vec<(u32, Posting)>>,
    /// Whether a limit was hit, so that `found` may be incomplete.
    pub(crate) is_cut: bool,
}

impl<'g> Combinations<'g> {
    pub(crate) fn new(groups: &'g [Group], has_begun: Vec<bool>, far: Vec<i64>) -> Self {
        Combinations {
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

    /// Finds all combinations with at most `lost` postings of unknown outcome. Returns `None` if the budget runs out.
    pub(crate) fn find(&mut self, lost: u32, budget: &mut Budget<'_>) -> Option<()> {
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

    /// Returns the groups that move an off-target account closer, for the account with the fewest such groups. The list
    /// is empty if a target is out of reach. Returns `None` if all accounts are on target.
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

    /// Adds a posting from `group`, with its prerequisite. Returns how many postings of unknown outcome may still
    /// follow, or `None` if it cannot be added.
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

    /// Removes the postings from index `before` on.
    fn give_back(&mut self, before: usize) {
        while self.way.len() > before {
            let (_, posting) = self.way.pop().expect("the way is longer");
            posting.apply(&mut self.far);
            let group = self.groups.iter().position(|group| group.posting == posting);
            self.taken[group.expect("it is of a group")] -= 1;
        }
    }
}
