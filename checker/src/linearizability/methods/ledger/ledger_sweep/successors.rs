//! Finds the configurations that may follow one of the sweep, on the way to a return.

use super::{GENEROUS, LedgerConfig, LedgerSweep, UNPAID_POSTINGS_MAX};
use crate::linearizability::methods::ledger::combinations::{Combinations, Group};
use crate::linearizability::methods::ledger::ledgers::{LedgerOp, NOWHERE, Posting, Saga};
use crate::sort;
use checker_core::budget::Budget;
use checker_core::linearizability::methods::lowering::NONE;
use checker_core::linearizability::methods::paths::SUPPLY;

impl LedgerSweep<'_> {
    /// Returns the successors of `from` on the way to the return of `due`, which is still owed.
    pub(super) fn expand(
        &mut self,
        from: &LedgerConfig,
        due: u32,
        event: u32,
        budget: &mut Budget<'_>,
    ) -> Option<Vec<LedgerConfig>> {
        let mut found = Vec::new();
        if let LedgerOp::Post(posting) = self.ledger.ops[due as usize].what {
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
                LedgerOp::Show(read) => self.lead_to(from, read, op == due, &groups, event, budget, &mut found)?,
                LedgerOp::Total(posting, read) => {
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
                LedgerOp::Refuse(posting) => self.help(from, posting, false, event, &mut found),
                LedgerOp::Afford(posting) => self.help(from, posting, true, event, &mut found),
                LedgerOp::Post(_) => unreachable!("a posting observes nothing"),
            }
        }
        Some(found)
    }

    /// Applies to `from` each required in-flight posting that would lack funds after `posting`, which leads from `from`
    /// to `to`.
    fn post_before(
        &mut self,
        from: &LedgerConfig,
        to: &LedgerConfig,
        posting: Posting,
        event: u32,
        found: &mut Vec<LedgerConfig>,
    ) {
        if posting.from == NOWHERE || self.ledger.may_overdraw || !self.is_thrifty {
            return;
        }
        for (op, other) in self.in_flight(to) {
            if other.from == posting.from && self.lacks_funds(to, other) {
                found.extend(self.post(from, other, op, event));
            }
        }
    }

    /// The postings in flight that `one` owes.
    fn in_flight(&self, one: &LedgerConfig) -> Vec<(u32, Posting)> {
        let mut slots = one.owes & self.now.postings;
        let mut found = Vec::with_capacity(slots.count_ones() as usize);
        while slots != 0 {
            let op = self.now.at[slots.trailing_zeros() as usize];
            slots &= slots - 1;
            if let LedgerOp::Post(posting) = self.ledger.ops[op as usize].what {
                found.push((op, posting));
            }
        }
        found
    }

    /// Adds successors of `from` that help `posting` succeed (if `can`) or fail: single postings to or from its
    /// account, and the postings that those depend on.
    fn help(&mut self, from: &LedgerConfig, posting: Posting, can: bool, event: u32, found: &mut Vec<LedgerConfig>) {
        // Several postings together may help where no single one does.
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

    /// Returns the postings available in `from`, with equal ones grouped.
    fn groups(&self, from: &LedgerConfig) -> Vec<Group> {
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
            sort::by_key(&mut group.ops, |&op| {
                let op = &self.ledger.ops[op as usize];
                (op.returned, u64::from(op.at))
            });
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

    /// Follows every combination of postings that leads from `from` to the result of `read`.
    #[expect(clippy::too_many_arguments, reason = "what is found is collected over several reads")]
    fn lead_to(
        &mut self,
        from: &LedgerConfig,
        read: u32,
        is_due: bool,
        groups: &[Group],
        event: u32,
        budget: &mut Budget<'_>,
        found: &mut Vec<LedgerConfig>,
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
        let mut ways = Combinations::new(groups, has_begun, far);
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
            // Allow one more than the minimum that suffices.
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
            match self.post_all(from, &mut left, event, budget) {
                Some(to) => found.push(to),
                // Other postings might have covered the shortfall temporarily.
                None => self.now.is_exact = false,
            }
        }
        Some(())
    }

    /// Applies all postings in `left` to `from` in some valid order. Returns `None` if there is no such order, or
    /// if the budget runs out.
    fn post_all(
        &mut self,
        from: &LedgerConfig,
        left: &mut Vec<(u32, Posting)>,
        event: u32,
        budget: &mut Budget<'_>,
    ) -> Option<LedgerConfig> {
        if left.is_empty() {
            return Some(from.clone());
        }
        for place in 0..left.len() {
            let (by, posting) = left[place];
            if let Some(to) = self.post(from, posting, by, event) {
                left.remove(place);
                if let Some(all) = self.post_all(&to, left, event, budget) {
                    return Some(all);
                }
                left.insert(place, (by, posting));
                // If one posting is never covered, every order of the others is tried.
                budget.step(u64::from(left.len() > UNPAID_POSTINGS_MAX))?;
                budget.holds(|| self.bytes(from, 0))?;
            }
        }
        None
    }
}
