//! From a text and its overrides to a scenario.

use crate::spec::known::KnownNames;
use crate::spec::limits::MAX_TEXT;
use crate::spec::scenario::Scenario;
use crate::syntax::document;
use crate::syntax::error::{Problem, ReadError, Result, ScenarioError, SourceMark};
use crate::syntax::section::Section;
use crate::text::alternatives;
use crate::text::read::read_swarm;
use crate::text::rerated;
use crate::text::skip;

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
/// use squall::scenario::{KnownNames, Model, parse};
///
/// let known = KnownNames {
///     system: "mine",
///     systems: |_| None,
///     models: &[Model::Kv],
///     properties: &["linearizable"],
///     fault_classes: &["crash"],
///     situations: &[],
///     swarm_classes: &[],
///     message_kinds: &[],
///     settings: &[],
///     system_keys: &["name"],
///     cluster_keys: &["nodes", "spares", "election", "heartbeat", "apply"],
///     node_keys: &["nodes"],
///     client_connections: true,
///     has_files: false,
/// };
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
/// setting whose [default has changed](crate::format::Setting::formerly) since keeps the value that the run had.
///
/// # Errors
///
/// As for [`parse`].
#[doc(hidden)]
pub fn parse_stored(
    source_name: &str,
    text: &str,
    overrides: &[(String, String)],
    known: &KnownNames,
) -> Result<Scenario, ScenarioError> {
    let mut scenario = parse(source_name, text, overrides, known)?;
    for setting in scenario.known.settings {
        // The overrides need no look, since a stored text has them applied.
        if let Some(former) = setting.former_default
            && !document::has_key(text, &setting.path())
        {
            scenario.set(setting, former);
        }
    }
    scenario.imply_old_disk(text);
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
    scenario.settings.extensions.source.overrides = overrides.into();
    // Whoever adds an expectation to a generic scenario knows the system, and wants it met.
    if overrides
        .iter()
        .any(|(path, _)| path == "expect.fired" || path == "expect.reach" || path.ends_with(".fires"))
    {
        scenario.settings.extensions.is_generic = false;
    }
    // Likewise, whoever lists classes in an override wants them drawn, whatever the system claims. Edition 2 does that,
    // and gives such a command line the runs that it had before the built-in swarm moved to edition 3.
    let is_set = |key: &str| overrides.iter().any(|(path, _)| path == key);
    if scenario.swarm_edition() == 3 && is_set("swarm.classes") && !is_set("swarm.edition") {
        scenario.settings.extensions.swarm_edition = 2;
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
