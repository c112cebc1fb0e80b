//! The host names that processes have looked up in vain. A mock that lacks its name is never called.

use squall_base::plain;
use squall_hosting::add_lines;
use squall_run::verdict::Failure;

const NAMES_MAX: usize = 5;

/// The first of those names in a run.
#[derive(Clone, Default)]
pub(crate) struct UnknownNames(Vec<String>);

impl UnknownNames {
    pub(crate) fn note(&mut self, name: &str) {
        let name: String = plain::line(name).into();
        if self.0.len() < NAMES_MAX && !self.0.contains(&name) {
            self.0.push(name);
        }
    }

    pub(crate) fn add_hint(&self, failure: &mut Failure) {
        let heading = "These host names were looked up, but nobody has them. If one is needed, add it to the `hosts` \
                       of a [[process]]";
        add_lines(&mut failure.details, heading, &self.0);
    }
}
