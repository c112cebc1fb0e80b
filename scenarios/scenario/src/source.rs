//! The scenario from which a capsule's run was drawn.
//!
//! A capsule's own scenario has every choice fixed and no faults, so it gives no other run. To look for the capsule's
//! bug in other seeds, a retry needs the scenario as the user had it.

use crate::mixing::find_mixer;
use crate::spec::scenario::Scenario;
use crate::text::parse::parse;
use serde::{Deserialize, Serialize};

/// A scenario as text, which is read only if a retry needs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ScenarioSource {
    /// The scenario as TOML, with the overrides applied.
    pub scenario: String,
    /// The overrides of a swarm or a mixed scenario. They must also win over what each seed draws, so the text cannot
    /// express them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set: Vec<(String, String)>,
}

/// Returns the form in which a capsule records the scenario that it was drawn from.
pub fn to_source(scenario: &Scenario) -> ScenarioSource {
    let text = scenario.to_toml();
    let set = match &scenario.swarm {
        Some(swarm) => {
            // The text has this list too, but only an override draws its classes whatever the system claims.
            let listed = scenario.overrides.0.iter().filter(|(path, _)| path == "swarm.classes");
            listed.chain(&swarm.overrides).cloned().collect()
        }
        None if find_mixer(scenario).is_some() => list_overrides_in_force(scenario, &text),
        None => Vec::new(),
    };
    ScenarioSource { scenario: text, set }
}

/// Lists the overrides that leave the scenario's `text` as it is. Something may have changed the others' keys since.
fn list_overrides_in_force(scenario: &Scenario, text: &str) -> Vec<(String, String)> {
    let read = |set: &[(String, String)]| parse(&scenario.name, text, set, &scenario.known).ok();
    let plain = read(&[]);
    let mut overrides = scenario.overrides.0.to_vec();
    overrides.retain(|one| plain.is_some() && read(std::slice::from_ref(one)) == plain);
    overrides
}
