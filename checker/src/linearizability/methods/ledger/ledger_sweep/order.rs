//! Reconstructs an order of all operations from the sweep's postings.

use crate::linearizability::methods::ledger::ledgers::{Ledger, LedgerOp, NOWHERE, Posting, Saga};
use checker_core::linearizability::methods::lowering::NEVER;
use checker_core::linearizability::methods::paths::{Placement, SUPPLY};
use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;
use std::collections::VecDeque;

/// Builds an order from `placements`, placing each read-only operation as soon as its response is correct. Returns
/// `None` if one is never placed.
pub(super) fn order(
    ledger: &Ledger,
    needs_money: bool,
    by_return: &[u32],
    sorts: &HashMap<Posting, u32, FxBuildHasher>,
    placements: &[Placement],
) -> Option<Vec<u32>> {
    let mut supplies: Vec<VecDeque<u32>> = vec![VecDeque::new(); sorts.len()];
    let mut book = LedgerReplay {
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
                LedgerOp::Post(posting) if op.returned == NEVER => supplies[sorts[&posting] as usize].push_back(index),
                LedgerOp::Show(_) | LedgerOp::Refuse(_) | LedgerOp::Afford(_) => book.wait(index),
                LedgerOp::Post(_) | LedgerOp::Total(..) => {}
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

/// The state of the ledger while an order is being built.
struct LedgerReplay<'a> {
    ledger: &'a Ledger,
    needs_money: bool,
    balances: Vec<i64>,
    is_posted: Vec<bool>,
    waiting: Vec<u32>,
    order: Vec<u32>,
}

impl LedgerReplay<'_> {
    fn is_seen(&self, index: u32) -> bool {
        let has = |op: u32| self.is_posted.get(op as usize).is_some_and(|&is_posted| is_posted);
        match self.ledger.ops[index as usize].what {
            LedgerOp::Show(read) => self.ledger.reads[read as usize].as_ref() == Some(&self.balances),
            LedgerOp::Afford(posting) => !self.needs_money || !self.lacks_funds(posting),
            LedgerOp::Refuse(posting) => {
                let lacks_funds = self.lacks_funds(posting);
                let of = |saga: u32| self.ledger.sagas[saga as usize];
                !self.needs_money
                    || match posting.saga {
                        Saga::None => lacks_funds,
                        Saga::Begin(saga) => lacks_funds || has(of(saga).0),
                        Saga::End(saga) => !has(of(saga).0) || has(of(saga).1),
                    }
            }
            LedgerOp::Post(_) | LedgerOp::Total(..) => false,
        }
    }

    fn lacks_funds(&self, posting: Posting) -> bool {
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
        if let LedgerOp::Post(posting) | LedgerOp::Total(posting, _) = self.ledger.ops[by as usize].what {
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
