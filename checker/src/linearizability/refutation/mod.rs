//! Refutes a history by counting, in one pass and without trying any order.
//!
//! A model describes each operation by its [`Flow`]s. The pass visits the returns in order. At each, it credits a stock
//! with everything that the operations called so far may have given, and debits only what certainly was taken. A
//! response that needs more than is left cannot be right in any order: a dequeue of a value that nobody had enqueued,
//! or more often than it was enqueued; a read of something that nobody had written; a set, list or counter that lacks
//! what was completed before the read began.
//!
//! Every operation is credited with what it could give without a response, unless it is named as a culprit. The
//! culprits are therefore a [core](super::core): they are impossible with all other operations free. Finding nothing
//! proves nothing, and the return that is found need not be the first impossible one.
//!
//! `strings` decides whether a string can be put together from writes and appends.

mod strings;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::history::{Atom, History, Operation, OperationId};
use crate::sort;
use checker_core::internal::{Flow, Token};
use checker_core::linearizability::search::erased::AnyModel;
use strings::Strings;

/// A return that no order explains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refuted {
    pub(crate) stuck: OperationId,
    /// The operations whose responses the proof uses, ascending. `stuck` is among them, and returned last.
    pub(crate) culprits: Vec<OperationId>,
}

/// Returns the first return among `ids` that counting refutes. The operations must fit the model.
pub(crate) fn refute(history: &History, model: &dyn AnyModel, ids: &[OperationId]) -> Option<Refuted> {
    let mut calls = ids.to_vec();
    sort::by_key(&mut calls, |&id| history.call(id));
    let mut returns = Vec::with_capacity(ids.len());
    returns.extend(ids.iter().filter_map(|&id| Some((history.returned(id)?, id))));
    // The sort is stable, so equal times stay in the order of the history, as at a cut.
    sort::by_key(&mut returns, |&(returned, _)| returned);
    let mut stocks = Stocks {
        history,
        model,
        stocks: HashMap::default(),
        strings: Strings::default(),
        flows: Vec::new(),
        answered: Vec::new(),
        lists: 0,
        kept: Vec::new(),
    };
    let mut calls = calls.into_iter().peekable();
    for (returned, stuck) in returns {
        while let Some(id) = calls.next_if(|&id| history.call(id) <= returned) {
            stocks.call(id);
        }
        if let Err(mut culprits) = stocks.complete(stuck, returned) {
            culprits.push(stuck);
            culprits.sort_unstable();
            culprits.dedup();
            return Some(Refuted { stuck, culprits });
        }
    }
    None
}

/// A completed operation that took from a stock.
struct Take {
    by: OperationId,
    returned: u64,
    /// The amount of this take and all earlier ones.
    total: i128,
}

#[derive(Default)]
struct Stock {
    given: i128,
    /// The operations whose responses showed that they gave less than they might have.
    withdrawn: Vec<OperationId>,
    /// Sorted by return.
    takes: Vec<Take>,
    /// The number of the last list that showed this value, and how often it has done so.
    listed: (u64, i128),
    /// Whether this value was ever added to [`Stocks::kept`].
    is_kept: bool,
}

impl Stock {
    /// Checks that `least` is left after the first `takes` takes. Fails with the operations that lowered the stock.
    fn cover(&self, least: i128, takes: usize) -> Result<(), Vec<OperationId>> {
        let takes = &self.takes[..takes];
        if self.given - takes.last().map_or(0, |take| take.total) >= least {
            return Ok(());
        }
        let takers = takes.iter().map(|take| take.by);
        Err(takers.chain(self.withdrawn.iter().copied()).collect())
    }

    /// Like [`cover`](Self::cover), for an observation that began at `call`. A take that had not returned by then may
    /// have come after it.
    fn show(&self, least: i128, call: u64) -> Result<(), Vec<OperationId>> {
        self.cover(least, self.takes.partition_point(|take| take.returned < call))
    }
}

/// The stocks of one key at one moment.
struct Stocks<'h> {
    history: &'h History,
    model: &'h dyn AnyModel,
    stocks: HashMap<Token, Stock, FxBuildHasher>,
    strings: Strings<'h>,
    /// Buffers for the flows of an operation without its response, and with it.
    flows: Vec<Flow<'h>>,
    answered: Vec<Flow<'h>>,
    /// The number of lists shown so far.
    lists: u64,
    /// The values that a read of everything must list, each with the operation that first left it there and its return.
    kept: Vec<(Atom, OperationId, u64)>,
}

impl Stocks<'_> {
    /// Fills `flows` with those of `operation` while it is in flight.
    fn load_unanswered(&mut self, operation: Operation) {
        let unanswered = Operation {
            returned: None,
            output: None,
            ..operation
        };
        self.flows.clear();
        self.model.flows(self.history, &unanswered, &mut self.flows);
    }

    fn call(&mut self, id: OperationId) {
        self.load_unanswered(self.history.operation(id));
        for &flow in &self.flows {
            match flow {
                Flow::Gives(token, amount) => self.stocks.entry(token).or_default().given += amount,
                Flow::Writes(text) => self.strings.write(self.history.text(text)),
                Flow::Appends(text) => self.strings.append(self.history.text(text)),
                // The other flows come with a response.
                _ => {}
            }
        }
    }

    /// Books the response of `id`. Fails with the other operations that it contradicts.
    fn complete(&mut self, id: OperationId, returned: u64) -> Result<(), Vec<OperationId>> {
        let operation = self.history.operation(id);
        self.answered.clear();
        self.model.flows(self.history, &operation, &mut self.answered);
        self.withdraw(id, operation);
        for place in 0..self.answered.len() {
            match self.answered[place] {
                Flow::Takes(token, amount) => {
                    let takes = &mut self.stocks.entry(token).or_default().takes;
                    let total = amount + takes.last().map_or(0, |take| take.total);
                    takes.push(Take {
                        by: id,
                        returned,
                        total,
                    });
                }
                // Everything that has returned has taken effect by now, whatever the order.
                Flow::Floor(token, least) => {
                    let stock = self.stocks.entry(token).or_default();
                    stock.cover(least, stock.takes.len())?;
                }
                Flow::Shows(token, least) => self.stocks.entry(token).or_default().show(least, operation.call)?,
                Flow::ShowsEach(place, values) => self.show_each(place, values, operation.call)?,
                Flow::Keeps(value) => {
                    let stock = self.stocks.entry(Token::value(value)).or_default();
                    if !std::mem::replace(&mut stock.is_kept, true) {
                        self.kept.push((value, id, returned));
                    }
                }
                Flow::ShowsAll(values) => self.show_all(values, operation.call)?,
                Flow::Reads(text) if !self.strings.can_form(self.history.text(text)) => return Err(Vec::new()),
                Flow::Never => return Err(Vec::new()),
                Flow::Gives(..) | Flow::Writes(_) | Flow::Appends(_) | Flow::Reads(_) => {}
            }
        }
        Ok(())
    }

    /// Takes back what `operation` was credited with at its call, if its response shows that it gave nothing.
    fn withdraw(&mut self, id: OperationId, operation: Operation) {
        if self.answered.iter().any(|flow| matches!(flow, Flow::Gives(..))) {
            return;
        }
        self.load_unanswered(operation);
        for &flow in &self.flows {
            if let Flow::Gives(token, amount) = flow {
                let stock = self.stocks.entry(token).or_default();
                stock.given -= amount;
                stock.withdrawn.push(id);
            }
        }
    }

    fn show_all(&mut self, values: &[Atom], call: u64) -> Result<(), Vec<OperationId>> {
        self.show_each(Atom::Null, values, call)?;
        let stocks = &self.stocks;
        let gap = |value: Atom| stocks.get(&Token::Gap(value));
        // Forgetting what may have been removed keeps this list about as short as the read.
        self.kept
            .retain(|&(value, ..)| gap(value).is_none_or(|gap| gap.given == 0));
        let is_missing = |&&(value, _, returned): &&(Atom, OperationId, u64)| {
            returned < call && stocks[&Token::value(value)].listed.0 != self.lists
        };
        let Some(&(value, by, _)) = self.kept.iter().find(is_missing) else {
            return Ok(());
        };
        let failed_removals = gap(value).map_or(&[][..], |gap| &gap.withdrawn);
        Err([&[by], failed_removals].concat())
    }

    fn show_each(&mut self, place: Atom, values: &[Atom], call: u64) -> Result<(), Vec<OperationId>> {
        self.lists += 1;
        for &value in values {
            let stock = self.stocks.entry(Token::Value(place, value)).or_default();
            let before = if stock.listed.0 == self.lists {
                stock.listed.1
            } else {
                0
            };
            stock.listed = (self.lists, before + 1);
            stock.show(before + 1, call)?;
        }
        Ok(())
    }
}
