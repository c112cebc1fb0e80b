//! The JSON Schemas that are derived from the types of what Squall writes.
//!
//! They are stored in the folder `schemas`, because compiling `schemars` and its derives would lengthen every user's
//! first build by 3 %. A test derives them, and fails if a file differs.

#[cfg(test)]
mod tests;

/// A format whose schema is derived.
#[derive(Clone, Copy, Debug)]
pub enum Derived {
    /// The lines of a trace.
    Trace,
    /// The result of a sweep.
    Results,
    /// The lines of a sweep's journal.
    Journal,
    /// The output of `squall check`.
    Verdict,
}

impl Derived {
    /// Returns the stored schema.
    pub fn read(self) -> serde_json::Value {
        let text = match self {
            Self::Trace => include_str!("../schemas/trace.json"),
            Self::Results => include_str!("../schemas/results.json"),
            Self::Journal => include_str!("../schemas/journal.json"),
            Self::Verdict => include_str!("../schemas/verdict.json"),
        };
        serde_json::from_str(text).expect("a stored schema is JSON")
    }
}
