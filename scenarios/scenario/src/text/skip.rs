//! Leaving properties out by name: `expect.skip`, and the override behind `--skip-property`.
//!
//! The reader takes these names off `expect.properties`, and a [`Scenario`] has only what is left. So whatever carries
//! a scenario, such as a capsule or a trace, carries the omission too.

use crate::spec::scenario::Scenario;
use crate::syntax::document::{self, SKIP, TomlTable};
use crate::syntax::error::{SKIP_ALSO, ScenarioError, SourceMark};
use crate::syntax::value::{quoted, unknown_word};

impl Scenario {
    /// Leaves a property out, as `expect.skip` does.
    ///
    /// # Errors
    /// Fails if the system has no such property. The error names the nearest one.
    pub fn skip_property(&mut self, name: &str) -> Result<(), ScenarioError> {
        if !self.known.properties.contains(&name) {
            let error = unknown_word(SourceMark::Whole, SKIP, name, self.known.properties);
            return Err(ScenarioError::new(&self.name, "", &[], error));
        }
        self.expect.properties.retain(|property| property != name);
        Ok(())
    }

    /// Returns the properties of the system that this scenario does not check.
    pub fn unchecked_properties(&self) -> Vec<&'static str> {
        let is_unchecked = |name: &&str| self.expect.properties.iter().all(|checked| checked != name);
        self.known.properties.iter().copied().filter(is_unchecked).collect()
    }
}

/// Takes the skips out of the overrides that a swarm applies again to each scenario that it draws. That step may
/// adjust what was drawn, and a seed must be the same run whatever is checked.
pub(crate) fn settle_for_swarm(scenario: &mut Scenario, document: &mut TomlTable) {
    let unchecked: Vec<String> = scenario.unchecked_properties().into_iter().map(quoted).collect();
    let Some(swarm) = &mut scenario.swarm else { return };
    swarm.overrides.retain(|(path, _)| path != SKIP && path != SKIP_ALSO);
    // These would bring a skipped property back.
    let lists_properties = |(path, _): &(String, String)| path == "expect" || path == "expect.properties";
    if swarm.overrides.iter().any(lists_properties) && document::find(document, SKIP).is_some() {
        swarm
            .overrides
            .push((SKIP.to_owned(), format!("[{}]", unchecked.join(", "))));
    }
}
