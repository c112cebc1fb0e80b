//! Reads a `[[process]]`.

use super::layout::Layout;
use super::read::read_command;
use super::section::{Result, Section, shown};
use super::{File, Process, Readiness, situations};
use simulator::NodeId;

pub(crate) fn is_name_of_machine(name: &str) -> bool {
    let number = name.strip_prefix(['n', 'N', 'c', 'C']).filter(|it| !it.is_empty());
    name.eq_ignore_ascii_case("localhost") || number.is_some_and(|it| it.bytes().all(|it| it.is_ascii_digit()))
}

pub(super) fn read(section: &Section<'_>, file: &File, layout: &mut Layout) -> Result<Process> {
    let name = section.text("name").to_owned();
    if is_name_of_machine(&name) {
        let what = format!("\"{name}\" is the name of a machine already");
        return section.refuse("name", what, "name the process after its program");
    }
    let nodes = read_nodes(section, file.nodes)?;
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
    let upgrade = if section.table.contains_key("upgrade") {
        Some(read_command(section, "upgrade", file, layout, neighbours)?)
    } else {
        None
    };
    Ok(Process {
        command,
        upgrade,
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

fn read_nodes(section: &Section<'_>, count: u16) -> Result<Vec<NodeId>> {
    let all: Vec<NodeId> = (0..count).map(NodeId).collect();
    let Some(names) = section.find_texts("nodes") else {
        return Ok(all);
    };
    if let Some(unknown) = names
        .iter()
        .find(|name| all.iter().all(|node| node.to_string() != **name))
    {
        let remedy = format!("name nodes from n0 to n{}, or raise `cluster.nodes`", count - 1);
        return section.refuse("nodes", format!("there is no node \"{}\"", shown(unknown)), &remedy);
    }
    Ok(all
        .into_iter()
        .filter(|node| names.contains(&&*node.to_string()))
        .collect())
}
