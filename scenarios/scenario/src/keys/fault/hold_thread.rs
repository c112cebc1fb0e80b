//! The `target` of the fault `hold-thread`, which follows from its `when`.

use crate::keys::fault::shared::parse_nodes;
use crate::keys::pass::Keys;
use crate::spec::fault::When;
use crate::spec::scenario::Scenario;
use crate::spec::target::Target;
use crate::syntax::error::{ReadError, Result, shown};
use crate::syntax::section::Section;

const OBSERVED: &str = "observed";

/// Declares a `target` that is the thread that has reached `when`, in any process or in a named one.
pub(super) fn declare_thread(keys: &mut Keys<'_>, target: &mut Target, when: When, scenario: &Scenario) -> Result<()> {
    if let Some(section) = keys.reading() {
        check_schedule(&section, when, scenario)?;
    }
    let key = keys.key(
        "target",
        "whose thread to hold: observed (whichever has reached `when`), or a process",
    );
    let path = key.path();
    let written = target.to_string();
    let given = key.default_in_words(OBSERVED).text(Some(&written), "\"observed\"")?;
    let Some((word, mark)) = given.filter(|(word, _)| *word != OBSERVED) else {
        return Ok(());
    };
    let processes = scenario.known.processes.unwrap_or_default();
    let Some(process) = processes.iter().find(|process| process.name == word) else {
        return Err(ReadError::unfit(
            mark,
            format!(
                "`{path}` is \"{}\", which is no process, but the thread is held on the node that has reached `when`",
                shown(word)
            ),
            "leave `target` out, name a process, or write kind = \"pause\", which suspends any node",
        ));
    };
    if let When::Reached(trigger) = when
        && !process.situations.contains(&trigger.situation)
    {
        return Err(ReadError::unfit(
            mark,
            format!(
                "`{path}` is \"{}\", which has no situation `{}`",
                process.name, trigger.situation
            ),
            "leave `target` out, or add the situation to that [[process]]",
        ));
    }
    *target = parse_nodes(mark, &path, word, scenario)?;
    Ok(())
}

/// Refuses a hold that does not wait for a situation of the system file. Nothing else says which thread is meant.
fn check_schedule(section: &Section<'_>, when: When, scenario: &Scenario) -> Result<()> {
    let mut own: Vec<&str> = Vec::new();
    for process in scenario.known.processes.unwrap_or_default() {
        for name in process.situations {
            if !own.contains(name) {
                own.push(name);
            }
        }
    }
    let (key, what) = match when {
        When::Reached(trigger) if own.contains(&trigger.situation) => return Ok(()),
        When::Reached(trigger) => (
            "when",
            format!("is \"{}\", which no single thread reaches", trigger.situation),
        ),
        When::At { .. } => ("at", "does not say which thread to hold".to_owned()),
        When::Every(_) => ("every", "does not say which thread to hold".to_owned()),
    };
    let remedy = if own.is_empty() {
        "add situations.NAME = { function = \"…\" } to a [[process]] of the system file, and write when = \"NAME\""
            .to_owned()
    } else {
        format!("write `when` with a situation of the system file: {}", own.join(", "))
    };
    Err(ReadError::unfit(
        section.mark_of(&[key]),
        format!("`{}` {what}", section.path(key)),
        remedy,
    ))
}
