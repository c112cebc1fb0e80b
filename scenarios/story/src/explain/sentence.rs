//! One sentence of a story, and its parts. `sentences` words it.

use serde::Serialize;

/// What introduces the changes of state in a sentence, and each log record.
pub(super) const LEADS: [&str; 2] = ["; state: ", "; log: "];

/// A description of one step.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Sentence {
    /// The sequence number of the step's first event.
    pub seq: u64,
    /// True time, in nanoseconds.
    pub t: u64,
    /// Where the step happened: a node, a client, or `world`.
    pub place: String,
    /// What happened, phrased with `place` as the subject.
    pub text: String,
}

impl Sentence {
    /// Splits the text into what happened, the changes of state, and each log record.
    pub fn split_parts(&self) -> Vec<&str> {
        let (mut parts, mut rest) = (Vec::new(), self.text.as_str());
        while let Some(end) = find_reported(rest) {
            parts.push(&rest[..end]);
            rest = &rest[end + "; ".len()..];
        }
        parts.push(rest);
        parts
    }

    /// Adds to what happened, before the changes of state and the log records.
    pub(crate) fn add_note(&mut self, note: &str) {
        self.text
            .insert_str(find_reported(&self.text).unwrap_or(self.text.len()), note);
    }
}

/// Returns where the changes of state or a log record begin in a sentence.
fn find_reported(text: &str) -> Option<usize> {
    LEADS.iter().filter_map(|lead| text.find(lead)).min()
}
