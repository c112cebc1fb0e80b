//! A bank: money moves between accounts, and is never created or lost.
//!
//! A transfer is atomic. A saga (Garcia-Molina and Salem 1987) takes two steps: `reserve` debits the source and holds
//! the money, then `confirm` credits the destination or `cancel` refunds the source. In between, the money is in *no*
//! account, and reads must reflect that. The specification allows no other intermediate state.

use std::collections::BTreeMap;

use super::flow::{Flow, Token};
use super::{Accounts, Entry, Kind, Sequential};
use crate::history::{Atom, History, Op, Operation, OperationId, Output, OwnedValue, Value};
use crate::memory::{estimate_heap_bytes, tree_bytes, vec_bytes};
use crate::sort;

/// A set of accounts with initial balances. Balances never fall below zero unless [overdrafts are
/// allowed](Bank::with_overdraft).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bank {
    /// Every account and its initial balance, sorted by account.
    accounts: Vec<(OwnedValue, i64)>,
    /// Sagas that are reserved only once. The state can forget them once they settle, since no operation could tell.
    /// Sorted.
    begun_once: Vec<OwnedValue>,
    may_overdraw: bool,
}

/// A movement of money between two accounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Transfer {
    /// Indices into [`BankState::balances`].
    from: usize,
    to: usize,
    amount: i64,
}

/// The state of a [`Bank`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BankState {
    /// The balances, in account order. Their sum plus the money held by sagas is constant. Debts can exceed 64 bits.
    pub balances: Vec<i128>,
    /// The money held by each saga that has begun, or `None` once it is confirmed or cancelled.
    pub sagas: BTreeMap<OwnedValue, Option<Transfer>>,
}

/// A parsed bank operation. A transfer is `None` if either account does not exist.
enum BankRequest {
    Read,
    Transfer(Option<Transfer>),
    Reserve(OwnedValue, Option<Transfer>),
    /// Confirm a saga (`true`), or cancel it.
    Settle(OwnedValue, bool),
}

impl Bank {
    /// Creates a bank from a list `[[account, balance], …]`.
    ///
    /// # Errors
    ///
    /// When `initial` is malformed or names an account twice.
    pub fn new(initial: &OwnedValue) -> Result<Bank, &'static str> {
        let what = "the accounts of a bank are a list [[account, balance], …], each account once, balances from 0 and below 2^63 in all";
        let bank = Bank::with_overdraft(initial).map_err(|_| what)?;
        if bank.accounts.iter().any(|&(_, balance)| balance < 0) {
            return Err(what);
        }
        Ok(Bank {
            may_overdraw: false,
            ..bank
        })
    }

    /// Like [`Bank::new`], but allows negative balances, both initially and later.
    ///
    /// # Errors
    ///
    /// When `initial` is malformed or names an account twice.
    pub fn with_overdraft(initial: &OwnedValue) -> Result<Bank, &'static str> {
        let what = "the accounts of a bank are a list [[account, balance], …], each account once, balances and debts below 2^63 in all";
        let mut accounts: Vec<(OwnedValue, i64)> = listed(initial.as_value())
            .ok_or(what)?
            .into_iter()
            .map(|(account, balance)| (account.into(), balance))
            .collect();
        sort::by(&mut accounts, &Ord::cmp);
        let total = |sum: i64, &(_, balance): &(_, i64)| sum.checked_add(balance.checked_abs()?);
        accounts.iter().try_fold(0, total).ok_or(what)?;
        if accounts.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return Err(what);
        }
        Ok(Bank {
            accounts,
            begun_once: Vec::new(),
            may_overdraw: true,
        })
    }

    /// Returns the index of `account`. JSON object keys are strings, so "3" and 3 are interchangeable unless both
    /// exist.
    fn place(&self, account: Value<'_>) -> Option<usize> {
        let find = |account: Value<'_>| {
            let by_account = |(known, _): &(OwnedValue, i64)| known.as_value().cmp(&account);
            self.accounts.binary_search_by(by_account).ok()
        };
        find(account).or_else(|| find(other_name(account)?.as_value()))
    }

    /// Parses `[from, to, amount]`. The outer `None` means that the list is malformed.
    fn transfer<'v>(&self, mut items: impl Iterator<Item = Value<'v>>) -> Option<Option<Transfer>> {
        let (from, to, amount) = (items.next()?, items.next()?, items.next()?);
        let (Value::Integer(amount @ 0..), None) = (amount, items.next()) else {
            return None;
        };
        let places = self.place(from).zip(self.place(to));
        Some(places.map(|(from, to)| Transfer { from, to, amount }))
    }

    fn request(&self, history: &History, op: Op<Atom>) -> Option<BankRequest> {
        let items = |atom| match history.value(atom) {
            Value::List(list) => Some(list.iter()),
            Value::Null | Value::Integer(_) | Value::Text(_) | Value::Other(_) => None,
        };
        Some(match op {
            Op::Read { .. } => BankRequest::Read,
            Op::Transfer { value, .. } => BankRequest::Transfer(self.transfer(items(value)?)?),
            Op::Reserve { value, .. } => {
                let mut items = items(value)?;
                BankRequest::Reserve(items.next()?.into(), self.transfer(items)?)
            }
            Op::Confirm { value, .. } => BankRequest::Settle(history.value(value).into(), true),
            Op::Cancel { value, .. } => BankRequest::Settle(history.value(value).into(), false),
            _ => return None,
        })
    }

    /// Executes a request and returns whether it succeeded.
    fn execute(&self, state: &mut BankState, request: BankRequest) -> bool {
        match request {
            BankRequest::Read => true,
            BankRequest::Transfer(transfer) => transfer.is_some_and(|transfer| {
                let done = state.debit(transfer, self.may_overdraw);
                if done {
                    state.balances[transfer.to] += i128::from(transfer.amount);
                }
                done
            }),
            BankRequest::Reserve(saga, transfer) => transfer.is_some_and(|transfer| {
                let done = !state.sagas.contains_key(&saga) && state.debit(transfer, self.may_overdraw);
                if done {
                    state.sagas.insert(saga, Some(transfer));
                }
                done
            }),
            BankRequest::Settle(saga, confirmed) => match state.sagas.get_mut(&saga).and_then(Option::take) {
                Some(Transfer { from, to, amount }) => {
                    state.balances[if confirmed { to } else { from }] += i128::from(amount);
                    if self.begun_once.binary_search(&saga).is_ok() {
                        state.sagas.remove(&saga);
                    }
                    true
                }
                None => false,
            },
        }
    }

    /// Returns the balances in `read` in account order, or `None` unless it lists each account exactly once.
    fn balances(&self, read: Value<'_>) -> Option<Vec<i64>> {
        let listed = listed(read).filter(|listed| listed.len() == self.accounts.len())?;
        let mut balances = vec![None; listed.len()];
        for (account, balance) in listed {
            if balances[self.place(account)?].replace(balance).is_some() {
                return None;
            }
        }
        balances.into_iter().collect()
    }

    /// Explains why `read` does not list each account exactly once with a balance, or returns `None` if it does.
    fn misread(&self, read: Value<'_>) -> Option<String> {
        let Value::List(read) = read else { return None };
        let mut is_shown = vec![false; self.accounts.len()];
        for item in read.iter() {
            let (account, balance) = match item {
                Value::List(pair) if pair.len() == 2 => (pair.get(0)?, pair.get(1)?),
                other => return Some(format!("{other} is not an account with a balance")),
            };
            let Some(place) = self.place(account) else {
                return Some(format!("it shows account {account}, and there is none"));
            };
            if !matches!(balance, Value::Integer(_)) {
                return Some(format!(
                    "it shows {balance} for account {account}, which is not a balance"
                ));
            }
            if std::mem::replace(&mut is_shown[place], true) {
                return Some(format!("it shows account {account} more than once"));
            }
        }
        let missing = is_shown.iter().position(|is_shown| !is_shown)?;
        Some(format!("it does not show account {}", self.accounts[missing].0))
    }

    /// Adds the flows of a read. Each stock counts from the initial balance, and `Room` is the money in no account.
    fn push_read(&self, flows: &mut Vec<Flow<'_>>, read: Value<'_>) {
        let is_allowed = |balances: &Vec<i64>| self.may_overdraw || balances.iter().all(|&balance| balance >= 0);
        let Some(balances) = self.balances(read).filter(is_allowed) else {
            return flows.push(Flow::Never);
        };
        let mut total = 0;
        for (account, balance) in balances.into_iter().enumerate() {
            let gained = i128::from(balance) - i128::from(self.accounts[account].1);
            flows.push(Flow::Shows(Token::Money(account), gained));
            total += gained;
        }
        // First, because a wrong total needs no other operation to refute it.
        flows.insert(
            0,
            if total > 0 {
                Flow::Never
            } else {
                Flow::Shows(Token::Room, -total)
            },
        );
    }

    /// Adds the flows of a transfer that did not fail.
    fn push_transfer(&self, flows: &mut Vec<Flow<'_>>, Transfer { from, to, amount }: Transfer) {
        let (source, amount) = (Token::Money(from), amount.into());
        flows.extend([Flow::Gives(Token::Money(to), amount), Flow::Takes(source, amount)]);
        if !self.may_overdraw {
            flows.push(Flow::Floor(source, -i128::from(self.accounts[from].1)));
        }
    }

    /// Whether `read` lists the balances of `state`.
    fn shows(&self, state: &BankState, read: Value<'_>) -> bool {
        let read = self.balances(read);
        read.is_some_and(|read| read.into_iter().map(i128::from).eq(state.balances.iter().copied()))
    }
}

/// Returns the alternative spelling of an account name: an integer as a string, or vice versa.
pub fn other_name(account: Value<'_>) -> Option<OwnedValue> {
    match account {
        Value::Integer(number) => Some(OwnedValue::Text(number.to_string())),
        Value::Text(text) => {
            let number = text.parse::<i64>().ok()?;
            (number.to_string() == text).then_some(OwnedValue::Integer(number))
        }
        Value::Null | Value::Other(_) | Value::List(_) => None,
    }
}

/// Parses `[[account, balance], …]`.
fn listed(value: Value<'_>) -> Option<Vec<(Value<'_>, i64)>> {
    let Value::List(list) = value else { return None };
    list.iter().map(account_and_balance).collect()
}

fn account_and_balance(item: Value<'_>) -> Option<(Value<'_>, i64)> {
    let Value::List(pair) = item else { return None };
    match (pair.get(0), pair.get(1), pair.len()) {
        (Some(account), Some(Value::Integer(balance)), 2) => Some((account, balance)),
        _ => None,
    }
}

impl BankState {
    /// Debits the source account of `transfer`. Returns `false` if funds are insufficient.
    fn debit(&mut self, transfer: Transfer, may_overdraw: bool) -> bool {
        let balance = &mut self.balances[transfer.from];
        let amount = i128::from(transfer.amount);
        let enough = may_overdraw || *balance >= amount;
        if enough {
            *balance -= amount;
        }
        enough
    }
}

impl Sequential for Bank {
    type State = BankState;

    fn name(&self) -> &'static str {
        if self.may_overdraw { "bank-overdraft" } else { "bank" }
    }

    fn initial(&self) -> BankState {
        BankState {
            balances: self.accounts.iter().map(|&(_, balance)| balance.into()).collect(),
            sagas: BTreeMap::new(),
        }
    }

    #[expect(
        clippy::match_same_arms,
        reason = "an arm for each operation reads like the specification"
    )]
    fn mismatch(&self, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        match (self.request(history, op), output) {
            (Some(_), None)
            | (
                Some(BankRequest::Transfer(_) | BankRequest::Reserve(..) | BankRequest::Settle(..)),
                Some(Output::Done(_)),
            ) => None,
            (Some(BankRequest::Read), Some(Output::Value(Atom::List(_)))) => None,
            (Some(BankRequest::Read), _) => Some("a bank is read as a list [[account, balance], …]"),
            (Some(_), _) => Some("its output belongs to a different operation"),
            (None, _) => Some(
                "a bank has read, transfer [from, to, amount], reserve [saga, from, to, amount], confirm and cancel; amounts are integers from 0",
            ),
        }
    }

    fn apply(&self, state: &mut BankState, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        let Some(request) = self.request(history, op) else {
            return false;
        };
        let done = self.execute(state, request);
        match output {
            Some(Output::Value(read)) => self.shows(state, history.value(read)),
            Some(output) => output == Output::Done(done),
            None => true,
        }
    }

    /// Measures how much money is in the wrong account.
    fn distance(
        &self,
        state: &BankState,
        history: &History,
        op: Op<Atom>,
        output: Option<Output<Atom>>,
    ) -> Option<u64> {
        match (op, output?) {
            (Op::Read { .. }, Output::Value(read)) => {
                let Value::List(accounts) = history.value(read) else {
                    return None;
                };
                let mut far = 0u128;
                for account in accounts.iter() {
                    let (account, balance) = account_and_balance(account)?;
                    far = far.saturating_add(state.balances[self.place(account)?].abs_diff(balance.into()));
                }
                u64::try_from(far).ok()
            }
            (_, Output::Done(done)) => match self.request(history, op)? {
                BankRequest::Transfer(Some(transfer)) => {
                    let (balance, amount) = (state.balances[transfer.from], transfer.amount.into());
                    let is_enough = self.may_overdraw || balance >= amount;
                    let far = match (done, is_enough) {
                        (true, false) => balance.abs_diff(amount),
                        (false, true) => balance.abs_diff(amount).saturating_add(1),
                        _ => 0,
                    };
                    u64::try_from(far).ok()
                }
                _ => None,
            },
            _ => None,
        }
    }

    fn kind(&self) -> Kind {
        Kind::Ledger
    }

    fn accounts(&self) -> Accounts {
        Accounts {
            balances: self.accounts.iter().map(|&(_, balance)| balance).collect(),
            may_overdraw: self.may_overdraw,
        }
    }

    fn entry(&self, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<Entry> {
        if self.mismatch(history, op, output).is_some() {
            return None;
        }
        let done = match output {
            Some(Output::Done(done)) => Some(done),
            _ => None,
        };
        let name = |value| match value {
            Atom::List(_) => None,
            name => Some(name),
        };
        let (transfer, saga) = match (self.request(history, op)?, op) {
            (BankRequest::Read, _) => {
                return Some(match output {
                    Some(Output::Value(read)) => {
                        self.balances(history.value(read)).map_or(Entry::Never, Entry::Balances)
                    }
                    _ => Entry::Nothing,
                });
            }
            (BankRequest::Settle(_, is_confirmed), Op::Confirm { value, .. } | Op::Cancel { value, .. }) => {
                return Some(Entry::Settle(name(value)?, is_confirmed, done));
            }
            (
                BankRequest::Reserve(_, transfer),
                Op::Reserve {
                    value: Atom::List(list),
                    ..
                },
            ) => (transfer, Some(name(*history.list(list).first()?)?)),
            (BankRequest::Transfer(transfer), _) => (transfer, None),
            _ => return None,
        };
        Some(match (transfer, saga, done) {
            (None, _, Some(true)) => Entry::Never,
            (None, ..) => Entry::Nothing,
            (Some(_), None, Some(false)) if self.may_overdraw => Entry::Never,
            (Some(Transfer { from, to, amount }), None, done) => Entry::Transfer(from, to, amount, done),
            (Some(Transfer { from, to, amount }), Some(saga), done) => Entry::Reserve(saga, from, to, amount, done),
        })
    }

    fn among(&self, history: &History, ids: &[OperationId]) -> Self {
        let mut begun: Vec<OwnedValue> = Vec::new();
        for &id in ids {
            if let Some(BankRequest::Reserve(saga, _)) = self.request(history, history.operation(id).op) {
                begun.push(saga);
            }
        }
        sort::by(&mut begun, &Ord::cmp);
        let once = begun
            .chunk_by(|one, other| one == other)
            .filter(|equal| equal.len() == 1);
        Bank {
            begun_once: once.map(|equal| equal[0].clone()).collect(),
            ..self.clone()
        }
    }

    #[inline]
    fn remark(
        &self,
        history: &History,
        operation: &Operation,
        called: &mut dyn Iterator<Item = Operation>,
    ) -> Option<String> {
        let (Op::Read { .. }, Some(Output::Value(read))) = (operation.op, operation.output) else {
            return None;
        };
        if let Some(wrong) = self.misread(history.value(read)) {
            return Some(wrong);
        }
        let total = |sum: i128, balance: i64| sum + i128::from(balance);
        let shown = listed(history.value(read))?;
        let shown = shown.into_iter().map(|(_, balance)| balance).fold(0, total);
        let was = self.accounts.iter().map(|&(_, balance)| balance).fold(0, total);
        // A saga may be holding the missing money.
        let mut may_be_held = || {
            called
                .map(|operation| operation.op)
                .any(|op| matches!(op, Op::Reserve { .. }))
        };
        if shown == was || shown < was && may_be_held() {
            return None;
        }
        Some(format!(
            "the total is {shown}, it was {was}, and no transfer changes it"
        ))
    }

    fn heap_bytes(&self, state: &BankState) -> usize {
        let names = state
            .sagas
            .keys()
            .filter(|name| !matches!(name, OwnedValue::Integer(_)));
        vec_bytes(&state.balances)
            + tree_bytes::<(OwnedValue, Option<Transfer>)>(state.sagas.len())
            + names.map(estimate_heap_bytes).sum::<usize>()
    }

    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        match (self.request(history, operation.op), operation.output) {
            (Some(BankRequest::Read), Some(Output::Value(read))) => self.push_read(flows, history.value(read)),
            (_, Some(Output::Done(false))) => {}
            (Some(BankRequest::Transfer(Some(transfer))), _) => self.push_transfer(flows, transfer),
            (Some(BankRequest::Reserve(_, Some(transfer))), _) => {
                // The reservation stands in for the step that settles it, which pays either account.
                let amount = transfer.amount.into();
                flows.extend([
                    Flow::Gives(Token::Money(transfer.from), amount),
                    Flow::Gives(Token::Room, amount),
                ]);
                self.push_transfer(flows, transfer);
            }
            (Some(BankRequest::Transfer(None) | BankRequest::Reserve(_, None)), Some(_)) => flows.push(Flow::Never),
            _ => {}
        }
    }

    fn show(&self, state: &BankState, _: &History) -> String {
        let balances = self
            .accounts
            .iter()
            .zip(&state.balances)
            .map(|((account, _), balance)| format!("{account}: {balance}"));
        let held = state.sagas.iter().filter_map(|(saga, held)| {
            let held = held.as_ref()?;
            Some(format!("saga {saga} holds {}", held.amount))
        });
        super::joined(balances.chain(held))
    }
}
