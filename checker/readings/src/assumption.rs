//! A value of `--assume`, as a row of the tables in `mapping` and `readings`.

/// Stands in a table for the name of any field of the file.
pub(crate) const ANY_FIELD: &str = "FIELD";

/// Stands in a table for the name of any operation.
pub(crate) const ANY_OPERATION: &str = "OPERATION";

/// One `--assume SUBJECT=MEANING`, and what it says about a file.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Assumption {
    /// What stands before `=`. A word in capitals stands for any name.
    pub subject: &'static str,
    /// What stands after `=`.
    pub meaning: &'static str,
    /// What the user says by it, as a clause.
    pub about: &'static str,
}

impl Assumption {
    pub(crate) const fn new(subject: &'static str, meaning: &'static str, about: &'static str) -> Self {
        Self {
            subject,
            meaning,
            about,
        }
    }

    /// Returns whether `--assume SUBJECT=MEANING` is this assumption.
    pub(crate) fn matches(&self, subject: &str, meaning: &str) -> bool {
        self.meaning == meaning && (self.subject == subject || matches!(self.subject, ANY_FIELD | ANY_OPERATION))
    }
}
