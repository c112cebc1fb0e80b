//! From a text and its overrides to a scenario.

use crate::keys::former::{Stored, restore_former_values};
use crate::spec::known::KnownNames;
use crate::spec::limits::MAX_TEXT;
use crate::spec::scenario::{GivenOverrides, Scenario};
use crate::syntax::document;
use crate::syntax::error::{Problem, ReadError, Result, ScenarioError, SourceMark};
use crate::syntax::section::Section;
use crate::text::read::read_swarm;
use crate::text::{alternatives, rerated, skip};

/// Parses and validates a scenario. `source_name` identifies it in errors: a file path or the name of a built-in.
///
/// `overrides` are applied in order, before validation. Each has a dotted path (`cluster.nodes`, `workload.mix.read`,
/// `fault.0.every`) and a value, which is parsed as TOML if possible (`5`, `true`, `[1, 4]`) and treated as a string
/// otherwise (`2s..4s`).
///
/// # Errors
///
/// Returns the first problem found, with its location and a suggested fix. No text or override causes a panic.
///
/// # Examples
///
/// ```
/// # extern crate squall_scenario as squall;
/// use squall::scenario::{KnownNames, parse};
///
/// // A registered system has its names in `Info::known`.
/// let known = KnownNames::new("mine");
/// let overrides = [("cluster.nodes".to_owned(), "5".to_owned())];
/// let text = "schema = \"squall-scenario/1\"\nname = \"calm\"\n";
/// let scenario = parse("calm", text, &overrides, &known)?;
/// assert_eq!(scenario.cluster.nodes.options(), [5]);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn parse(
    source_name: &str,
    text: &str,
    overrides: &[(String, String)],
    known: &KnownNames,
) -> Result<Scenario, ScenarioError> {
    read_text(text, overrides, known).map_err(|error| ScenarioError::new(source_name, text, overrides, error))
}

/// Like [`parse`], for a text that Squall has stored with a run: in a capsule, a trace, a finding or a journal. A
/// key whose default has changed since keeps the value that the run had.
///
/// # Errors
///
/// As for [`parse`].
pub fn parse_stored(
    source_name: &str,
    text: &str,
    overrides: &[(String, String)],
    known: &KnownNames,
) -> Result<Scenario, ScenarioError> {
    read_stored(text, overrides, known, Stored::Other)
        .map_err(|error| ScenarioError::new(source_name, text, overrides, error))
}

/// Like [`parse_stored`], for the scenario of a capsule's own run.
///
/// # Errors
///
/// As for [`parse`].
pub fn parse_of_capsule(source_name: &str, text: &str, known: &KnownNames) -> Result<Scenario, ScenarioError> {
    read_stored(text, &[], known, Stored::Capsule).map_err(|error| ScenarioError::new(source_name, text, &[], error))
}

fn read_stored(text: &str, overrides: &[(String, String)], known: &KnownNames, stored: Stored) -> Result<Scenario> {
    let mut scenario = read_text(text, overrides, known)?;
    // The overrides need no look, since a stored text has them applied.
    restore_former_values(&mut scenario, document::read(text)?, stored);
    Ok(scenario)
}

fn read_text(text: &str, overrides: &[(String, String)], known: &KnownNames) -> Result<Scenario> {
    if text.len() > MAX_TEXT {
        let problem = Problem::TooLong {
            bytes: text.len(),
            max: MAX_TEXT,
        };
        return Err(ReadError::new(SourceMark::Whole, problem));
    }
    let mut document = document::read(text)?;
    let is_of_swarm = |path: &str| path.split('.').next() == Some("swarm");
    let sets_swarm = overrides.iter().any(|(path, _)| is_of_swarm(path));
    let is_swarm = document.get("swarm").is_some() || sets_swarm;
    let without_overrides = sets_swarm.then(|| document.clone());
    for (index, (path, value)) in overrides.iter().enumerate() {
        // A swarm's faults do not exist until they are drawn.
        if !(is_swarm && path.starts_with("fault.")) {
            document::set(&mut document, index, path, value)?;
        }
    }
    let mut scenario = alternatives::read(&mut document, known)?;
    scenario.overrides = GivenOverrides(overrides.into());
    // Whoever adds an expectation to a generic scenario knows the system, and wants it met.
    if overrides
        .iter()
        .any(|(path, _)| path == "expect.fired" || path == "expect.reach" || path.ends_with(".fires"))
    {
        scenario.expect.is_generic = false;
    }
    if let Some(swarm) = &mut scenario.swarm {
        let last = overrides.iter().filter(|(path, _)| !is_of_swarm(path));
        swarm.overrides = last.cloned().collect();
        skip::settle_for_swarm(&mut scenario, &mut document);
    }
    if let Some(document) = without_overrides {
        // If the file's `[swarm]` is only valid with the overrides, its rates have no baseline to scale from.
        let swarm = read_swarm(&Section::top(&document), known).ok().flatten();
        rerated::rerate(&mut scenario, swarm.as_ref(), overrides);
    }
    Ok(scenario)
}
