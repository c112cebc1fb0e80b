//! Describes what a seed has drawn, for the report of its run.

use crate::spec::scenario::Scenario;
use crate::text::write::{Table, list_tables};
use squall_base::names::RECOVERS;

/// The keys of a fault, with the values that only say that it lacks a rare feature.
const UNREMARKABLE: [(&str, &str); 4] = [
    ("around_observed", "false"),
    ("exclusive", "false"),
    ("region", "\"any\""),
    ("until_on_target", "false"),
];

/// Describes what a seed drew: one line per setting that differs from `base`, and one line per fault that a swarm or a
/// mixer has added.
pub fn difference(base: &Scenario, drawn: &Scenario) -> Vec<String> {
    let is_swarm = base.swarm.is_some();
    let before = list_tables(base);
    let mut said = Vec::new();
    let mut added = Vec::new();
    // A mixer marks its result in the keys at the top, which come first.
    for table in &list_tables(drawn)[1..] {
        let own = before.iter().find(|own| own.prefix == table.prefix);
        if table.is_fault() && (is_swarm || own.is_none()) {
            added.push(describe_fault(table, is_swarm));
        } else if !is_swarm || table.prefix != "expect." {
            let is_new = |line: &&_| own.is_none_or(|own| !own.lines.contains(line));
            for (name, value) in table.lines.iter().filter(is_new) {
                said.push(format!("{}{name} = {value}", table.prefix));
            }
        }
    }
    said.extend(added);
    if is_swarm && drawn.expect.properties != base.expect.properties {
        said.push(format!(
            "`{RECOVERS}` is not checked: members are removed without pre-vote"
        ));
    }
    said
}

fn describe_fault(fault: &Table, is_swarm: bool) -> String {
    let mut keys = Vec::new();
    for (name, value) in &fault.lines {
        // `stream` only makes up for the faults that were taken back.
        let is_plain = *name == "stream" || *name == "fires" && !is_swarm || UNREMARKABLE.contains(&(name, value));
        if !is_plain {
            keys.push(format!("{name} = {value}"));
        }
    }
    format!("fault {}", keys.join(", "))
}
