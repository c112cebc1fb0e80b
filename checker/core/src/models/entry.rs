//! Abstract operations on a ledger: a set of accounts whose postings commute.

use crate::history::Atom;

/// The initial accounts of a ledger.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Accounts {
    /// The initial balances, indexed by account number.
    pub balances: Vec<i64>,
    /// Whether a transfer may make a balance negative.
    pub may_overdraw: bool,
}

/// A ledger operation with its response. Accounts are identified by index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Entry {
    /// An operation with no effect and no known result.
    Nothing,
    /// An operation whose response is impossible in every state.
    Never,
    /// A read that returned these balances.
    Balances(Vec<i64>),
    /// An unconditional addition: the account, the amount, and the resulting balance if reported.
    Add(usize, i64, Option<i64>),
    /// A transfer, subject to funds: the source, the destination, the amount, and whether it succeeded if known.
    Transfer(usize, usize, i64, Option<bool>),
    /// The first step of a saga, which debits and holds the amount: the saga's name, then the fields of a transfer. A
    /// saga can begin only once.
    Reserve(Atom, usize, usize, i64, Option<bool>),
    /// The second step of a saga: its name, whether the money goes to the destination (`true`) or is refunded, and
    /// whether the step succeeded if known.
    Settle(Atom, bool, Option<bool>),
}
