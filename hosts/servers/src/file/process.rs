//! Reads a `[[process]]`.

use super::layout::Layout;
use super::lifecycle::{self, Lifecycle};
use super::neighbours::read_command;
use super::placement::{self, Placement, is_name_of_machine};
use super::section::{Result, Section};
use super::{Command, File, Process, Readiness, situations};
use simulator::Duration;
use toml::Value;

impl File {
    /// Returns the longest `stop_grace` of a process that faults can stop.
    pub(crate) fn find_longest_grace(&self) -> Duration {
        let stopped = self.processes.iter().filter(|it| !it.is_fixture);
        stopped.map(|it| it.lifecycle.stop_grace).max().unwrap_or_default()
    }
}

pub(super) fn read(
    section: &Section<'_>,
    file: &File,
    placement: &mut Placement,
    layout: &mut Layout,
) -> Result<Process> {
    let name = section.text("name").to_owned();
    if is_name_of_machine(&name) {
        let what = format!("\"{name}\" is the name of a machine already");
        return section.refuse("name", what, "name the process after its program");
    }
    let nodes = placement.place(section)?;
    let is_neighbour = |other: &&Process| other.nodes.iter().any(|node| nodes.contains(node));
    let neighbours = file.processes.iter().filter(is_neighbour);
    if neighbours.clone().any(|other| other.name == name) {
        let what = format!("a node has two processes called \"{name}\"");
        return section.refuse("name", what, "give them other names, or other `nodes`");
    }
    let is_fixture = section.flag("fixture");
    if is_fixture && section.table.contains_key("upgrade") {
        let what = "a fixture is never stopped, so it cannot be upgraded".to_owned();
        return section.refuse(
            "upgrade",
            what,
            "remove this key, or write `dependency` in place of `fixture`",
        );
    }
    if is_fixture && section.table.contains_key("dependency") && !section.flag("dependency") {
        let what = "a fixture is always a dependency".to_owned();
        return section.refuse("dependency", what, "remove this key, or `fixture`");
    }
    let ready = match section.find_pattern("ready")? {
        None => Readiness::Listens,
        Some(pattern) if pattern.as_str().is_empty() => Readiness::AtOnce,
        Some(pattern) => Readiness::Prints(pattern),
    };
    let neighbours = neighbours.map(|other| &other.command);
    let command = read_command(section, "command", file, layout, neighbours.clone())?;
    Ok(Process {
        lifecycle: lifecycle::read(section, &command, file, layout)?,
        command,
        upgrade: read_upgrade(section, file, layout, neighbours)?,
        has_replicas: section.table.contains_key("replicas"),
        hosts: placement::read_hosts(section)?,
        drains: section.flag("drains"),
        name,
        nodes,
        ready,
        after: Vec::new(),
        is_supervised: section.flag("supervised"),
        is_dependency: is_fixture || section.flag("dependency"),
        is_fixture,
        leader: section.find_pattern("leader")?,
        follower: section.find_pattern("follower")?,
        situations: situations::read(section, file)?,
    })
}

/// Reads the next version, as if its `image` and its `command` stood in the section itself.
fn read_upgrade<'a>(
    section: &Section<'_>,
    file: &File,
    layout: &mut Layout,
    neighbours: impl Iterator<Item = &'a Command>,
) -> Result<Option<(Command, Lifecycle)>> {
    let mut table = section.table.clone();
    let (key, own) = match table.remove("upgrade") {
        None => return Ok(None),
        Some(Value::Table(own)) => ("command", own),
        Some(text) => ("upgrade", toml::Table::from_iter([("upgrade".to_owned(), text)])),
    };
    table.extend(own.clone());
    let next = section.with_table(&table);
    let read = read_command(&next, key, file, layout, neighbours)
        .and_then(|command| Ok((lifecycle::read(&next, &command, file, layout)?, command)));
    match read {
        Ok((lifecycle, command)) => Ok(Some((command, lifecycle))),
        // The first version has passed the same checks, so the mistake is one of this key.
        Err(mistake) => section.refuse("upgrade", mistake.what, &mistake.remedy),
    }
}
