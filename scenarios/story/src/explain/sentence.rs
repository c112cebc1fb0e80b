//! One sentence of a story, and its parts. `sentences` words it.

use super::phrases;
use crate::chronicle::Event;
use serde::ser::{Serialize, SerializeStruct, Serializer};
use std::fmt;

/// A description of one step. It displays as all its parts in one line, which is its `text` in JSON.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sentence {
    /// The sequence number of the step's first event.
    pub seq: u64,
    /// True time, in nanoseconds.
    pub t: u64,
    /// Where the step happened: a node, a client, or `world`.
    pub place: String,
    /// What happened, phrased with `place` as the subject.
    pub text: String,
    /// The changes of state, and each log record. Each begins a line.
    pub reported: Vec<String>,
    /// How many bytes of `text` only say what has set the step off.
    pub(crate) trigger_length: usize,
}

impl Sentence {
    pub(crate) fn at(event: &Event, text: String) -> Self {
        Self {
            seq: event.seq,
            t: event.t,
            place: phrases::at(event),
            text,
            reported: Vec::new(),
            trigger_length: 0,
        }
    }

    /// Returns all but what has set the step off. That may be nothing.
    pub(crate) fn describe_reaction(&self) -> String {
        self.to_string()[self.trigger_length..]
            .trim_start_matches([':', ';', ',', ' '])
            .to_owned()
    }

    /// Returns what happened, the changes of state, and each log record.
    pub fn parts(&self) -> Vec<&str> {
        [&self.text]
            .into_iter()
            .chain(&self.reported)
            .map(String::as_str)
            .collect()
    }
}

impl fmt::Display for Sentence {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.parts().join("; "))
    }
}

impl Serialize for Sentence {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Sentence", 4)?;
        fields.serialize_field("seq", &self.seq)?;
        fields.serialize_field("t", &self.t)?;
        fields.serialize_field("place", &self.place)?;
        fields.serialize_field("text", &self.to_string())?;
        fields.end()
    }
}
