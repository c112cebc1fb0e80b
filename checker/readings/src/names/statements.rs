//! Finds the field that joins the rows of a transaction.

use checker_core::internal::formats::{Role, words};

use super::{Finder, only};

impl Finder<'_> {
    /// Returns the field that says to which transaction a row belongs.
    pub(super) fn find_transaction_id(&self) -> Option<String> {
        let free = self.list_free();
        let id = only(free.iter().filter(|field| field.is_named(words::TRANSACTION_IDS)))?;
        // The readings cannot add a further part to the keys inside a transaction.
        if free
            .iter()
            .any(|field| Role::Key.rank_name(&field.name).is_some() && !field.is_constant())
        {
            return None;
        }
        let call = self.field(Role::Call)?;
        let client = self.field(Role::Client).unwrap_or(id);
        let mut later_rows = (1..self.sample.records)
            .filter(|&row| id.is_as_before(row) && client.is_as_before(row))
            .peekable();
        // Where each statement has its own times, nothing says when the transaction committed.
        (later_rows.peek().is_some() && later_rows.all(|row| call.is_as_before(row))).then(|| id.name.clone())
    }
}
