//! The remarks below the table of nodes: who leads, which faults are in force, and who the members are.
//! `focus` is the explained event. `scene.lives` has each node's states over time, and `scene.tells` says which kinds
//! of state the nodes report.

use super::folded::{abridge, fold_remarks};
use super::ingredients::Ingredient;
use super::phrases::{self, span};
use super::selection::Selection;
use super::steps::listed;
use super::{Row, Scene};
use crate::timeline::state::life::Life;
use crate::timeline::state::{ActiveMembers, RoleName};
use crate::timeline::{faults, first_schema};
use checker::internal::sort;
use litemap::LiteMap;

/// The most names of roles that are compared. A trace is untrusted, and may have any number.
const WORDS_MAX: usize = 64;

/// Returns notable facts about the cluster at an event. `told` is what was selected for the story.
pub(crate) fn remarks(scene: &Scene<'_>, focus: Row, told: &Selection) -> Vec<String> {
    let timeline = scene.timeline;
    let name = |node: usize| timeline.name_lane(node);
    let mut remarks = Vec::new();
    let all = 0..scene.lives.len();
    let leaders: Vec<String> = all
        .clone()
        .filter(|node| scene.state(*node, focus).leads())
        .map(|node| describe_leader(scene, node, focus))
        .collect();
    match (leaders.len(), find_leader_name(scene)) {
        // In a system that reports no leaders, their absence means nothing.
        (0, _) if !scene.tells.leaders() => {}
        (0, None) => remarks.push("no node leads".to_owned()),
        (1, None) => remarks.push(format!("{} leads", leaders[0])),
        (count, None) => remarks.push(format!("{count} nodes lead: {}", listed(&leaders))),
        (0, Some(word)) => remarks.push(format!("no node is {word}")),
        (1, Some(word)) => remarks.push(format!("{word} is {}", leaders[0])),
        (count, Some(word)) => remarks.push(format!("{count} nodes are {word}: {}", listed(&leaders))),
    }
    remarks.extend(faults_in_force(scene, focus, &name));
    remarks.extend(configurations(scene, focus, &name));
    remarks.extend(told.remarks.iter().cloned());
    if timeline.header.is_first_schema() {
        remarks.extend(first_schema::caveats(timeline, focus));
    }
    remarks
}

/// Describes the faults that have begun and not ended, each with its age.
fn faults_in_force(scene: &Scene<'_>, focus: Row, name: &impl Fn(usize) -> String) -> Vec<String> {
    let now = scene.timeline.events[focus].t;
    let mut in_force = Vec::new();
    for fault in faults::list_bands(scene.timeline) {
        if fault.is_in_force(focus) {
            let node = fault.lanes.first().map_or_else(String::new, |lane| name(*lane));
            let label = match &*fault.kind {
                "cut" if scene.timeline.scenario.is_of_servers() => {
                    format!("the network is cut {}", faults::name_cut(scene.timeline, fault.row))
                }
                "cut" => format!("cut {}", phrases::plain(&fault.label)),
                "crash" => format!("{node} is down"),
                "pause" => format!("{node} is paused"),
                _ => phrases::plain(&fault.label),
            };
            in_force.push(format!("{label}, for the last {}", span(now - fault.from)));
        }
    }
    if scene.lives.len() > super::FEW_NODES {
        in_force = abridge(in_force, "faults are in force");
    }
    fold_remarks(&in_force)
}

/// Describes the nodes' configurations if they differ, or if the failure is about members and not every node simply
/// votes.
fn configurations(scene: &Scene<'_>, focus: Row, name: &impl Fn(usize) -> String) -> Vec<String> {
    let sorted = |nodes: &[u64]| {
        let mut nodes = nodes.to_vec();
        sort::ascending(&mut nodes);
        nodes
    };
    // The running nodes, grouped by their voters, outgoing voters and learners. The remark names the entry that a
    // configuration comes from, so one that comes from none (index 0) is left out.
    let mut groups: LiteMap<[Vec<u64>; 3], (&ActiveMembers, Vec<usize>)> = LiteMap::new();
    for (node, life) in scene.lives.iter().enumerate() {
        let is_up = scene.state(node, focus).is_up();
        if let Some(members) = life.members_at(focus).filter(|members| is_up && members.index > 0) {
            let named = [&members.voters, &members.outgoing, &members.learners].map(|nodes| sorted(nodes));
            let (_, nodes) = groups.entry(named).or_insert_with(|| (members, Vec::new()));
            nodes.push(node);
        }
    }
    let all_vote = |[voters, outgoing, _]: &[Vec<u64>; 3]| voters.len() == scene.lives.len() && outgoing.is_empty();
    let matters = scene.past(focus).is_about(Ingredient::Members) && !groups.keys().all(all_vote);
    if groups.len() < 2 && !matters {
        return Vec::new();
    }
    let told = groups.into_iter().map(|(_, (members, nodes))| {
        let uses = if nodes.len() == 1 { "uses" } else { "use" };
        // Nodes may have the same members from different entries or snapshots.
        let index = |node: &usize| scene.lives[*node].members_at(focus).map(|members| members.index);
        let origin = if nodes.iter().all(|node| index(node) == Some(members.index)) {
            format!("the configuration of entry {}", members.index)
        } else {
            "the same members".to_owned()
        };
        let names: Vec<String> = nodes.into_iter().map(name).collect();
        format!("{} {uses} {origin}: {}", listed(&names), phrases::members(members))
    });
    told.collect()
}

/// Returns the system's own name for a leader, if it has one. A node may lead before it updates the name of its role,
/// so a name that also occurs without leadership does not count.
fn find_leader_name(scene: &Scene<'_>) -> Option<RoleName> {
    let (mut leading, mut others) = (Vec::new(), Vec::new());
    for own in scene.lives.iter().flat_map(Life::own_roles) {
        let words = if own.primary { &mut leading } else { &mut others };
        if words.len() < WORDS_MAX && !words.contains(&own.word) {
            words.push(own.word);
        }
    }
    leading.into_iter().find(|word| !others.contains(word))
}

/// Describes a leader, as in `n1 (term 3, for 2 s, committed up to 7)`, without the parts that its system does not
/// report.
fn describe_leader(scene: &Scene<'_>, node: usize, focus: Row) -> String {
    let state = scene.state(node, focus);
    let election = scene.past(focus).find_election(node);
    let since = election.map(|row| scene.timeline.events[row].t);
    let now = scene.timeline.events[focus].t;
    let mut said = Vec::new();
    match state.own {
        Some(own) if scene.tells.epochs => said.push(format!("epoch {}", own.epoch)),
        // A role that the system names itself has no Raft term.
        Some(_) => {}
        None => said.push(format!("term {}", state.term)),
    }
    let tenure = since.map(|since| now.saturating_sub(since)).filter(|ns| *ns > 0);
    said.extend(tenure.map(|ns| format!("for {}", span(ns))));
    if scene.tells.log {
        said.push(format!("committed up to {}", state.commit));
    }
    match scene.timeline.programs[node].as_str() {
        "" => format!("{} ({})", scene.timeline.lanes[node], said.join(", ")),
        _ if said.is_empty() => scene.timeline.name_lane(node),
        _ => format!("{} {}", scene.timeline.name_lane(node), said.join(", ")),
    }
}
