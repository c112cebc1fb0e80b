//! The built-in scenarios that the default sweep of a system file leaves out, and why.

use squall_run::run::registry::Info;
use squall_scenario::scenario::FOR_ANY_SYSTEM;
use squall_search::subject::Subject;

/// The scenarios that only some system files have, beside those for any system.
const OF_SOME_FILES: [&str; 4] = ["leader-pauses", "disk-errors", "situations", "first-boot"];

/// Returns each reason with its scenarios.
pub(super) fn list(system: &Info, swept: &[Subject]) -> Vec<(&'static str, Vec<&'static str>)> {
    let generic = FOR_ANY_SYSTEM.iter().map(|(name, _)| *name);
    let missing = generic
        .chain(OF_SOME_FILES)
        .filter(|name| system.scenario(name).is_err());
    let on_request = system.scenarios.iter().map(|builtin| builtin.name);
    let on_request = on_request.filter(|name| swept.iter().all(|subject| subject.name != *name));
    let explained = missing
        .map(|name| (explain_missing(name), name))
        .chain(on_request.map(|name| (explain_on_request(name), name)));

    let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
    for (why, name) in explained {
        match groups.iter_mut().find(|(known, _)| *known == why) {
            Some((_, names)) => names.push(name),
            None => groups.push((why, vec![name])),
        }
    }
    groups
}

/// Says why the system has no such scenario.
fn explain_missing(name: &str) -> &'static str {
    match name {
        "situations" => "no process has `situations`",
        "first-boot" => "`system.first_boot_faults` is off",
        _ => "they do not fit this system's nodes or clients, or need a system in Rust",
    }
}

/// Says why a scenario of the system runs only if it is named.
fn explain_on_request(name: &str) -> &'static str {
    match name {
        "races" => "`system.holds` is off",
        "rivals" | "leader-pauses" => "no process has a pattern `leader` or runs on several nodes",
        _ => "`system.durable` does not claim that writes survive their faults",
    }
}
