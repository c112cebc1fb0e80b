//! The keys at the top of a file, before any section.

use crate::keys::pass::Keys;
use crate::keys::sections::find_path;
use crate::spec::known::KnownNames;
use crate::spec::limits::SCHEMA;
use crate::spec::scenario::Scenario;
use crate::syntax::error::{Problem, ReadError, Result, shown};

/// Declares all three keys.
pub(crate) fn declare_top(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    // This comes first, because anything else may differ in a file for another version.
    declare_schema(keys)?;
    if let Some(top) = keys.reading() {
        top.only(&[
            "schema", "name", "about", "system", "cluster", "time", "network", "disk", "budget", "clock", "workload",
            "node", "operator", "fault", "recovery", "expect", "swarm",
        ])
        .map_err(|error| suggest_section(error, &scenario.known))?;
    }
    declare_name(keys, &mut scenario.name)?;
    declare_about(keys, &mut scenario.about)
}

/// A key that some section has was more likely misplaced than misspelled: `nodes` means `cluster.nodes`, not `node`.
fn suggest_section(mut error: ReadError, known: &KnownNames) -> ReadError {
    if let Problem::UnknownKey { key, nearest, .. } = &mut *error.problem {
        *nearest = find_path(key, known).or(*nearest);
    }
    error
}

fn declare_schema(keys: &mut Keys<'_>) -> Result<()> {
    let given = keys
        .key("schema", "the format and its version, \"squall-scenario/1\" (required)")
        .required("schema = \"squall-scenario/1\" as the first line")?
        .text(Some(SCHEMA), "\"squall-scenario/1\"")?;
    match given {
        None | Some((SCHEMA, _)) => Ok(()),
        Some((other, mark)) => Err(ReadError::new(
            mark,
            Problem::Schema {
                found: shown(other),
                supported: SCHEMA,
            },
        )),
    }
}

fn declare_name(keys: &mut Keys<'_>, field: &mut String) -> Result<()> {
    const LONGEST: usize = 64;
    let key = keys.key(
        "name",
        "the scenario's name in reports, in lower-case letters, digits and hyphens (required)",
    );
    let key = key.required("name = \"my-scenario\" near the top")?;
    let Some((name, mark)) = key.text(Some(field), "\"leader-isolation\"")? else {
        return Ok(());
    };
    if !is_kebab_case(name) || name.len() > LONGEST {
        let remedy = format!(
            "write lower-case letters and digits joined by single hyphens, a letter first, at most {LONGEST} in all, \
             such as \"leader-isolation\""
        );
        return Err(ReadError::unfit(
            mark,
            format!("\"{}\" cannot be the name of a scenario", shown(name)),
            remedy,
        ));
    }
    *field = name.to_owned();
    Ok(())
}

/// Declares `about`. A list of scenarios reads only this key.
pub(crate) fn declare_about(keys: &mut Keys<'_>, field: &mut String) -> Result<()> {
    const LONGEST: usize = 2_000;
    let key = keys.key("about", "what the scenario is for, in one paragraph");
    let Some((text, mark)) = key.text(Some(field), "\"What the scenario is for\"")? else {
        return Ok(());
    };
    let folded = squall_base::plain::fold(text);
    if folded.chars().count() > LONGEST {
        let what = format!("`about` is {} characters long", folded.chars().count());
        return Err(ReadError::unfit(
            mark,
            what,
            format!("say it in at most {LONGEST}, and the rest in comments"),
        ));
    }
    *field = folded;
    Ok(())
}

/// Returns whether `name` is kebab-case: groups of lower-case letters and digits joined by single hyphens, starting
/// with a letter.
fn is_kebab_case(name: &str) -> bool {
    let plain = |group: &str| !group.is_empty() && group.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit());
    name.starts_with(|c: char| c.is_ascii_lowercase()) && name.split('-').all(plain)
}
