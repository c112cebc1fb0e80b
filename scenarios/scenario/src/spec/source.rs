//! What a capsule records beside its run: the scenario from which that was drawn, and the real files that it read.
//!
//! A capsule's own scenario has every choice fixed and no faults, so it gives no other run. To look for the capsule's
//! bug in other seeds, a retry needs the scenario as the user had it.

use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A scenario as text, which is read only if a retry needs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ScenarioSource {
    /// The scenario as TOML, with the overrides applied.
    pub scenario: String,
    /// The overrides of a swarm. They must also win over what each seed draws, so the text cannot express them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set: Vec<(String, String)>,
}

/// A file of the real machine, as it was when a run read it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RealFile {
    /// Where it was. A capsule may have any text here.
    pub path: String,
    /// The hash of its content, in hexadecimal.
    pub blake3: String,
}

/// Where a scenario keeps both, and what has been overridden. They take no part in comparisons, since a scenario
/// that is written as TOML and read again has lost them.
#[derive(Clone, Debug, Default)]
pub(crate) struct SourceSlot {
    pub scenario: Option<Arc<ScenarioSource>>,
    pub real_files: Option<Arc<[RealFile]>>,
    /// The paths of the overrides with which it was read.
    pub overridden: Arc<[String]>,
}

impl PartialEq for SourceSlot {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for SourceSlot {}
