//! Finds the operations that an unknown field singles out, as `"exc": "Timeout"` or `"rc": -1` does.
//!
//! Such a field may say that they did not end as recorded, whatever its name. Most such fields are harmless, so the
//! file is not refused. The history keeps the operations as a [`Doubt`](crate::history::Doubt), which matters only
//! if it fails with their outcomes and not without.

use crate::history::{OPERATIONS, OperationId, Place};

/// What a field's value is like.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Look {
    /// Zero, or a word or a code for success.
    Fine,
    True,
    False,
    Other,
}

/// The operations with a known result that have one unknown field.
#[derive(Default)]
pub(super) struct Outliers {
    /// For each row of [`OPERATIONS`], how many have each look other than `Fine`, and the place of the first.
    counts: Vec<[(u64, Option<Place>); 3]>,
    marked: Vec<(OperationId, u8, Look)>,
}

impl Outliers {
    pub(super) fn add(&mut self, id: OperationId, row: usize, look: Look, place: Place) {
        // A record may have a field twice, and is one operation all the same.
        if look != Look::Fine && self.marked.last().is_none_or(|(last, ..)| *last != id) {
            self.counts.resize(OPERATIONS.len(), Default::default());
            let (count, first) = &mut self.counts[row][look as usize - 1];
            *count += 1;
            first.get_or_insert(place);
            self.marked.push((id, row as u8, look));
        }
    }

    /// Returns the operations that look unlike the others of their kind, and the place of one. `totals` has the number
    /// of operations with a known result for each row, with or without the field.
    pub(super) fn find(&self, totals: &[u64]) -> Option<(Place, Vec<OperationId>)> {
        let stands_out = |row: usize, look: Look| {
            let [(trues, _), (falses, _), (others, _)] = self.counts[row];
            let fine = totals[row].saturating_sub(trues + falses + others);
            match look {
                // Errors may be frequent, but a field that is nearly always set is rather a number or a name.
                Look::Other => 2 * fine >= others,
                Look::True => trues <= fine + falses,
                Look::False => falses <= trues,
                Look::Fine => false,
            }
        };
        let mut marked = self
            .marked
            .iter()
            .filter(|(_, row, look)| stands_out((*row).into(), *look))
            .peekable();
        let &&(_, row, look) = marked.peek()?;
        let place = self.counts[usize::from(row)][look as usize - 1].1?;
        Some((place, marked.map(|(id, ..)| *id).collect()))
    }
}
