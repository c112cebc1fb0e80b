//! Where the events of one trace lie on a page, which may show two.

use super::contents::{Contents, Rows};
use crate::timeline::Row;

/// One trace of a page.
pub(crate) struct Side<'a> {
    pub contents: &'a Contents<'a>,
    pub rows: Rows,
    /// The position on the page of each kept event. Empty if the page has no other trace.
    pub places: Vec<usize>,
}

impl<'a> Side<'a> {
    /// Keeps the events flagged in `keep`.
    pub(crate) fn new(contents: &'a Contents<'a>, keep: &[bool]) -> Self {
        Self {
            contents,
            rows: Rows::new(keep),
            places: Vec::new(),
        }
    }

    /// Returns the position on the page of the kept event number `at`.
    pub(super) fn place(&self, at: usize) -> usize {
        self.places.get(at).copied().unwrap_or(at)
    }

    /// Returns the position on the page of an event, or of the next kept one.
    pub(crate) fn place_row(&self, row: Row) -> usize {
        self.place(self.rows.at(row))
    }
}
