//! What the methods that `defaults!` writes call. It is public for the macro alone.

use super::Mistake;
use crate::logbook::{self, Logbook, Role};
use crate::operation::Operation;
use crate::system::{Assumptions, Cluster, NodeStatus, Obstacle, PlantedBug, Survivors};
use crate::verdict::LINEARIZABLE;
use simulator::{NodeId, Process};
use squall_scenario::scenario::SettingValue;

pub use serde::Serialize;

pub fn members(command: &Operation) -> bool {
    command.changes_members()
}

pub fn transfer(command: &Operation) -> bool {
    matches!(command, Operation::Transfer { .. })
}

pub fn campaign(command: &Operation) -> bool {
    *command == Operation::Campaign
}

pub fn status(process: &impl Process, book: &Logbook) -> NodeStatus {
    let word = match book.role() {
        Role::Follower => "follower",
        Role::Learner => "learner",
        Role::PreCandidate => "pre-candidate",
        Role::Candidate => "candidate",
        Role::Leader => "leader",
    };
    NodeStatus {
        word,
        epoch: book.term(),
        is_primary: Some(process.is_primary()),
    }
}

pub fn find_obstacle<P: Process>(all: &Survivors<'_, P>, book: fn(&P) -> &Logbook) -> Option<Obstacle> {
    let leaders = all.up().filter(|(_, process)| process.is_primary());
    let (leader, leads) = leaders.max_by_key(|(_, process)| book(process).term())?;
    let members = book(leads).members();
    let members = members.voters.iter().chain(&members.outgoing).chain(&members.learners);
    let committed = (leader, book(leads).progress().decided);
    let members = members.map(|node| NodeId(*node as u16));
    all.member_behind(committed, members, |process| book(process).progress().applied)
}

/// Lists the properties in the checker's order.
#[track_caller]
pub fn list_properties(more: &[&str], fewer: &[&str]) -> Vec<&'static str> {
    let known = || checker::properties::PROPERTIES.iter().map(|property| property.name);
    if let Some(name) = more
        .iter()
        .chain(fewer)
        .find(|name| !known().any(|known| known == **name))
    {
        panic!(
            "`{name}` is no property of a log: choose from {}",
            Vec::from_iter(known()).join(", ")
        );
    }
    let is_listed = |name: &&str| (logbook::PROPERTIES.contains(name) || more.contains(name)) && !fewer.contains(name);
    known().filter(is_listed).collect()
}

pub fn assume(cluster: &Cluster<'_>) -> Assumptions {
    let has_lease = |node| cluster.scenario.setting_of(node, "reads") == Some(SettingValue::Word("lease"));
    let usual = Assumptions::usual(cluster.scenario);
    match (0..cluster.nodes()).any(has_lease) {
        true => usual.need_clocks_within(0, "system.reads = \"lease\""),
        false => usual,
    }
}

/// Describes mistakes, each with its second name, for a system that checks these log properties.
pub fn list_mistakes(listed: &[(Mistake, Option<&'static str>)], properties: &[&str]) -> Vec<PlantedBug> {
    let describe = |(mistake, name): &(Mistake, Option<&'static str>)| {
        let bug = Mistake::PLANTED[*mistake as usize];
        let name = name.unwrap_or(bug.name);
        PlantedBug { name, ..bug }
    };
    let mut bugs = match listed {
        [] => Mistake::PLANTED.to_vec(),
        _ => listed.iter().map(describe).collect(),
    };
    for bug in &mut bugs {
        // Each mistake reaches the clients in the end.
        bug.breaks = bug
            .breaks
            .filter(|name| properties.contains(name))
            .or(Some(LINEARIZABLE));
    }
    bugs
}
