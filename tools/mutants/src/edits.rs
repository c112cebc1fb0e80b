//! Insertions into a text, addressed by byte offsets in the original.

use std::collections::BTreeMap;
use std::ops::Range;

/// The insertions at one offset.
#[derive(Clone, Debug, Default)]
struct At {
    /// Closing text, innermost first.
    ends: Vec<String>,
    /// Opening text, outermost first.
    begins: Vec<String>,
}

/// The edits to one text. Add an enclosing edit before the edits inside it.
#[derive(Clone, Debug, Default)]
pub struct Edits(BTreeMap<usize, At>);

impl Edits {
    /// Writes `before` and `after` around a piece of the text.
    pub fn wrap(&mut self, piece: Range<usize>, before: impl Into<String>, after: impl Into<String>) {
        self.0.entry(piece.start).or_default().begins.push(before.into());
        self.0.entry(piece.end).or_default().ends.insert(0, after.into());
    }

    /// Inserts text at an offset, after any closing text and before any opening text.
    pub fn insert(&mut self, place: usize, text: impl Into<String>) {
        self.0.entry(place).or_default().ends.push(text.into());
    }

    /// Returns the text with all edits applied.
    pub fn applied(&self, text: &str) -> String {
        let mut edited = String::with_capacity(text.len() * 2);
        let mut from = 0;
        for (place, at) in &self.0 {
            edited.push_str(&text[from..*place]);
            at.ends
                .iter()
                .chain(&at.begins)
                .for_each(|piece| edited.push_str(piece));
            from = *place;
        }
        edited + &text[from..]
    }
}
