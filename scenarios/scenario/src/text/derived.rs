//! Reads a written scenario again with other values for some keys.
//!
//! Some defaults derive from other keys, and `to_toml` spells them out. They stay as written while they fit, so that
//! seeds keep their runs. One that contradicts the new values is derived again.

use crate::spec::known::KnownNames;
use crate::spec::scenario::Scenario;
use crate::syntax::document::line_of;
use crate::syntax::error::ScenarioError;
use crate::text::parse::parse;
use crate::text::write::write_every_key;

/// The keys whose defaults depend on other keys, or that only some values of another key allow.
const DERIVED: [&str; 10] = [
    "network.tail_max",
    "disk.slow_max",
    "disk.torn",
    "time.settle",
    "workload.mix",
    "workload.value_bytes",
    "recovery.elect",
    "recovery.converge",
    "recovery.serve",
    "recovery.durable",
];

/// Parses the text of `scenario` with `overrides`. A key that is itself overridden is never derived again.
pub(crate) fn reread(
    name: &str,
    scenario: &Scenario,
    overrides: &[(String, String)],
) -> Result<Scenario, ScenarioError> {
    fit(name, &mut write_every_key(scenario), overrides, &scenario.known)
}

/// Removes from `text` the derived keys that keep it from being read, and reads it.
pub(crate) fn fit(
    name: &str,
    text: &mut String,
    overrides: &[(String, String)],
    known: &KnownNames,
) -> Result<Scenario, ScenarioError> {
    loop {
        let error = match parse(name, text, overrides, known) {
            Ok(read) => return Ok(read),
            Err(error) => error,
        };
        let problem = error.problem().to_string();
        let is_at_fault = |key: &&str| {
            problem.contains(&format!("`{key}`")) && !overrides.iter().any(|(path, _)| path.starts_with(key))
        };
        let Some(shorter) = DERIVED
            .into_iter()
            .filter(is_at_fault)
            .find_map(|key| remove_key(text, key))
        else {
            return Err(error);
        };
        *text = shorter;
    }
}

/// Returns the text without the line of `key`, or `None` if it has no such line.
fn remove_key(text: &str, key: &str) -> Option<String> {
    let mut lines: Vec<&str> = text.split_inclusive('\n').collect();
    let removed = lines.remove(line_of(text, key)? - 1);
    // For a key that is absent, that is the line of its section.
    (!removed.starts_with('[')).then(|| lines.concat())
}
