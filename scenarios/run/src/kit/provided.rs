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

/// Returns the role and term that a node's logbook has.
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

/// Returns the first member that has not applied all that the leader of the highest term has committed.
pub fn find_obstacle<P: Process>(all: &Survivors<'_, P>, book: fn(&P) -> &Logbook) -> Option<Obstacle> {
    let leaders = all.up().filter(|(_, process)| process.is_primary());
    let (leader, leader_process) = leaders.max_by_key(|(_, process)| book(process).term())?;
    let members = book(leader_process).members();
    let members = members.voters.iter().chain(&members.outgoing).chain(&members.learners);
    let committed = (leader, book(leader_process).progress().decided);
    let members = members.map(|node| NodeId(*node as u16));
    all.member_behind(committed, members, |process| book(process).progress().applied)
}

/// Lists a logbook's usual properties, with `more` and without `fewer`, in the checker's order.
#[track_caller]
pub fn list_properties(more: &[&str], fewer: &[&str]) -> Vec<&'static str> {
    let mut names: Vec<_> = checker::properties::PROPERTIES
        .iter()
        .map(|property| property.name)
        .collect();
    if let Some(name) = more.iter().chain(fewer).find(|name| !names.contains(name)) {
        panic!("`{name}` is no property of a log: choose from {}", names.join(", "));
    }
    names.retain(|name| (logbook::PROPERTIES.contains(name) || more.contains(name)) && !fewer.contains(name));
    names
}

/// Returns the usual assumptions. If a node reads under a lease, clocks must also run at one rate.
pub fn assume(cluster: &Cluster<'_>) -> Assumptions {
    let has_lease = |node| cluster.scenario.setting_of(node, "reads") == Some(SettingValue::Word("lease"));
    let usual = Assumptions::usual(cluster.scenario);
    if (0..cluster.nodes()).any(has_lease) {
        usual.need_clocks_within(0, "system.reads = \"lease\"")
    } else {
        usual
    }
}

/// Describes the `listed` mistakes, or all if none is listed, as bugs that `--bug` can switch on. A name beside a
/// mistake replaces its usual one. `properties` are those that the system checks.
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
        // `breaks` names the check that should catch the bug. If the system lacks that check, its clients still see the
        // harm, as a history that is not linearizable.
        if !bug.breaks.is_some_and(|name| properties.contains(&name)) {
            bug.breaks = Some(LINEARIZABLE);
        }
    }
    bugs
}
