//! Applies the options of another tool, which a system accepts as shorthands for `--set`. This is no stable interface.
//!
//! The system declares them, the command line records which were given, and whoever loads a scenario expands them. From
//! there on only the overrides exist, so journals, fleets and lines for a replay need not know the options.

pub use crate::system::shorthands::{Overrides, Shorthand, Shorthands};

use crate::run::registry;
use squall_scenario::scenario::Scenario;
use std::sync::OnceLock;

static GIVEN: OnceLock<Vec<(&'static str, String)>> = OnceLock::new();

/// Returns the options of the first system that has declared any.
pub fn find_declared() -> Option<&'static Shorthands> {
    registry::find_shorthands()
}

/// Records the name and value of each option that the user gave. The first call wins.
pub fn give(options: Vec<(&'static str, String)>) {
    GIVEN.get_or_init(|| options);
}

/// Returns the value that the user gave for an option.
pub fn find_given(name: &str) -> Option<&'static str> {
    let (_, value) = GIVEN.get()?.iter().find(|(given, _)| *given == name)?;
    Some(value)
}

/// Returns the name of some option that the user gave.
pub fn find_any_given() -> Option<&'static str> {
    GIVEN.get()?.first().map(|(name, _)| *name)
}

/// Returns whether a built-in scenario runs only on request.
pub fn is_test(system: &str, scenario: &str) -> bool {
    find_declared().is_some_and(|declared| declared.system == system && (declared.is_test)(scenario))
}

/// Returns the overrides that the given options stand for.
///
/// # Errors
/// Returns what is wrong, with a remedy.
pub fn expand(scenario: &Scenario) -> Result<Overrides, String> {
    let (Some(declared), Some(given)) = (find_declared(), find_any_given()) else {
        return Ok(Vec::new());
    };
    if scenario.known.system != declared.system {
        return Err(format!(
            "--{given} is for the system {}, but this scenario is for {}: change it with --set",
            declared.system, scenario.known.system
        ));
    }
    (declared.expand)(scenario)
}
