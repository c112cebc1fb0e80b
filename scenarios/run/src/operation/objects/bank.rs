//! A bank: accounts, transfers, and sagas.
//!
//! A saga is a two-step transfer, for accounts that are managed separately: `reserve` withdraws the money, `confirm`
//! delivers it, and `cancel` compensates by returning it. Each step is a log entry. Any client that finds an abandoned
//! saga cancels it, also through the log. Nodes never cancel on a timer, because it would fire at a different log
//! position on each node.

use super::{CallResult, Datum, ObjectState};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The number of accounts in every bank. They are numbered `0..ACCOUNTS`.
pub const ACCOUNTS: i64 = 6;

/// The initial balance of each account.
pub const OPENING_BALANCE: i64 = 100;

/// An operation on a bank.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BankCall {
    /// Move an amount atomically. Refused if the paying account has insufficient funds.
    Transfer {
        /// The account that pays.
        from: i64,
        /// The account that receives.
        to: i64,
        /// The amount to move; must not be negative.
        amount: i64,
    },
    /// Withdraw an amount and hold it for a saga. Refused if funds are insufficient or the saga ID has been used.
    Reserve {
        /// The saga's unique ID.
        saga: i64,
        /// The account that pays.
        from: i64,
        /// The account to credit on confirmation.
        to: i64,
        /// The amount to hold; must not be negative.
        amount: i64,
    },
    /// Deliver a saga's reserved amount. Refused if there is no reservation.
    Confirm(i64),
    /// Return a saga's reserved amount. Refused if there is no reservation.
    Cancel(i64),
    /// Read all balances.
    Read,
}

impl BankCall {
    pub(super) fn is_query(&self) -> bool {
        *self == Self::Read
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Transfer { .. } => "transfer",
            Self::Reserve { .. } => "reserve",
            Self::Confirm(_) => "confirm",
            Self::Cancel(_) => "cancel",
            Self::Read => "read",
        }
    }
}

/// Accounts and sagas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bank {
    balances: BTreeMap<i64, i64>,
    /// Each saga's reservation, or `None` once it is settled.
    sagas: BTreeMap<i64, Option<Reservation>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Reservation {
    from: i64,
    to: i64,
    amount: i64,
}

impl Default for Bank {
    fn default() -> Self {
        Self {
            balances: (0..ACCOUNTS).map(|account| (account, OPENING_BALANCE)).collect(),
            sagas: BTreeMap::new(),
        }
    }
}

impl Bank {
    /// Withdraws the amount if the funds suffice and the destination account exists.
    fn debit(&mut self, Reservation { from, to, amount }: Reservation) -> bool {
        let known = self.balances.contains_key(&to);
        match self.balances.get_mut(&from) {
            Some(balance) if known && (0..=*balance).contains(&amount) => {
                *balance -= amount;
                true
            }
            _ => false,
        }
    }

    fn credit(&mut self, account: i64, amount: i64) {
        if let Some(balance) = self.balances.get_mut(&account) {
            *balance += amount;
        }
    }

    /// Ends a saga, and pays its reserved amount to the account that `payee` picks. Returns whether it had a
    /// reservation.
    fn settle(&mut self, saga: i64, payee: impl FnOnce(Reservation) -> i64) -> bool {
        let held = self.sagas.get_mut(&saga).and_then(Option::take);
        if let Some(held) = held {
            self.credit(payee(held), held.amount);
        }
        held.is_some()
    }
}

impl ObjectState for Bank {
    type Call = BankCall;

    fn apply(&mut self, call: &BankCall) -> CallResult {
        CallResult::Done(match *call {
            BankCall::Transfer { from, to, amount } => {
                let done = self.debit(Reservation { from, to, amount });
                if done {
                    self.credit(to, amount);
                }
                done
            }
            BankCall::Reserve { saga, from, to, amount } => {
                let held = Reservation { from, to, amount };
                let done = !self.sagas.contains_key(&saga) && self.debit(held);
                if done {
                    self.sagas.insert(saga, Some(held));
                }
                done
            }
            BankCall::Confirm(saga) => self.settle(saga, |held| held.to),
            BankCall::Cancel(saga) => self.settle(saga, |held| held.from),
            BankCall::Read => {
                return CallResult::Value(Datum::List(
                    self.balances
                        .iter()
                        .map(|(account, balance)| Datum::List(vec![Datum::Number(*account), Datum::Number(*balance)]))
                        .collect(),
                ));
            }
        })
    }
}
