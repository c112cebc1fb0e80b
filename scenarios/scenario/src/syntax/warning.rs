//! A problem that is reported with its place in the file, although the scenario can run.

use crate::syntax::document;
use crate::syntax::error::{ReadError, ScenarioError};
use std::fmt;

/// A problem that does not keep a scenario from running.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Warning {
    /// The dotted path of the key at fault, such as `clock.drift` or `fault.2.kind`.
    pub path: String,
    /// The problem.
    pub what: String,
    /// The suggested fix.
    pub remedy: String,
}

impl Warning {
    #[doc(hidden)]
    pub fn new(path: &str, what: &str, remedy: &str) -> Self {
        Self {
            path: path.to_owned(),
            what: what.to_owned(),
            remedy: remedy.to_owned(),
        }
    }

    /// Renders the warning with its place in the scenario's source text.
    pub fn locate(&self, source_name: &str, text: &str, overrides: &[(String, String)]) -> String {
        let mark = document::mark_of(text, overrides, &self.path);
        let error = ReadError::unfit(mark, self.what.clone(), self.remedy.clone());
        ScenarioError::new(source_name, text, overrides, error).to_string()
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.what, self.remedy)
    }
}
