//! What an operation does to a ledger: accounts whose balances grow and shrink by what is posted, in any order.

use crate::history::Atom;

/// The accounts of a ledger at the start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Accounts {
    /// By number.
    pub balances: Vec<i64>,
    /// Whether a balance may fall below zero by a transfer.
    pub may_overdraw: bool,
}

/// One operation on a ledger with its answer. Accounts are numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Entry {
    /// It changed nothing, and nobody knows what it saw.
    Nothing,
    /// It has an answer that it cannot have, whatever the balances are.
    Never,
    /// The balances were these.
    Balances(Vec<i64>),
    /// An amount was added to an account, which nothing prevents; and what it held then, where that was told.
    Add(usize, i64, Option<i64>),
    /// An amount was to go from one account to another, if there is as much; whether it did (`None`: nobody knows).
    Transfer(usize, usize, i64, Option<bool>),
    /// The same in two steps, of which this is the first: the saga of this name was to take the amount and hold it. It
    /// can begin once.
    Reserve(Atom, usize, usize, i64, Option<bool>),
    /// The second: what the saga holds was to go to the other account (`true`), or back.
    Settle(Atom, bool, Option<bool>),
}
