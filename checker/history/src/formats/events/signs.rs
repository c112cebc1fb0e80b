//! What single events have shown that matters only for the file as a whole.

use crate::formats::error::{HistoryError, Place};
use crate::import::{LineNames, Note};

#[derive(Default)]
pub(super) struct Signs {
    pub(super) has_invocations: bool,
    /// What the first marker lacks. If all records seem to be markers, their names were not understood.
    pub(super) first_marker: Option<HistoryError>,
    /// The first completion of a file that began without an invocation, and its process.
    pub(super) uninvoked: Option<(Place, u32)>,
    /// The first event without a process.
    pub(super) unnamed: Option<Place>,
    /// The keyword processes that were taken for a nemesis.
    pub(super) nemeses: Vec<String>,
    pub(super) has_appends: bool,
    /// The first read of several items in no order.
    pub(super) unordered_read: Option<Place>,
    /// The first completion whose value is neither its invocation's nor an answer, and their number.
    pub(super) unread_values: Option<(Place, usize)>,
    /// The same for completions with other accesses than their invocation.
    pub(super) other_accesses: Option<(Place, usize)>,
}

impl Signs {
    pub(super) fn list_notes(&self, lines: &LineNames) -> Vec<Note> {
        let mut notes = Vec::new();
        if self.uninvoked.is_some() {
            notes.push(Note::new(
                "format",
                "completions alone; times count them in the file's order",
            ));
        }
        if self.unnamed.is_some() {
            let text = "events without a process, each paired with the one request in flight that it fits";
            notes.push(Note::new("clients", text).guessed());
        }
        if !self.nemeses.is_empty() {
            let text = format!(":{}, which did no operation of a client", self.nemeses.join(", :"));
            notes.push(Note::new("nemesis", text).guessed());
        }
        for (sign, what) in [
            (
                self.unread_values,
                "completions whose value is neither their request nor an answer that is checked",
            ),
            (
                self.other_accesses,
                "transactions that count as completed, not as invoked",
            ),
        ] {
            let describe =
                |(first, count): (Place, usize)| format!("{what}: {count}, the first in {}", lines.name(first.line));
            notes.extend(sign.map(|sign| Note::new("values", describe(sign))));
        }
        notes
    }
}
