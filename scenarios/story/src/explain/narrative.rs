//! Selects context beyond the causal chain. The chain shows why a message was sent, but not how its sender reached its
//! state. So the story adds how each node involved got its role, where each entry involved was appended, committed and
//! removed, and which faults were active.

use super::elections::elections;
use super::evidence;
use super::folded::{Round, fold};
use super::ingredients::{self, Ingredient};
use super::phrases::{self, span};
use super::steps::{Steps, listed};
use super::{Row, Scene};
use crate::timeline::faults::{self, Band};
use crate::timeline::operations::{RefusalRole, TracedOperation};
use crate::timeline::state::{ActiveMembers, DisplayStatus, RoleName, term_at};
use crate::timeline::{Timeline, first_schema, place};
use simulator::trace::events::TracedRole;
use simulator::trace::events::Violated;
use simulator::{Endpoint, NodeId, TraceEvent};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of steps in a story.
const STORY_STEPS_MAX: usize = 36;
/// The maximum number of faults in a story.
const FAULTS_MAX: usize = 6;
/// The number of causal hops reported for a node's role change.
const ROLE_HOPS: usize = 4;
/// The maximum number of log entries to follow.
const ENTRIES_MAX: usize = 3;

/// The steps selected for a story, in order.
#[derive(Debug, Default)]
pub(crate) struct Narrative {
    /// The first event of each step.
    pub units: Vec<Row>,
    /// The number of earlier steps that did not fit.
    pub left_out: usize,
    /// Whether the explained event has a causal chain worth reporting.
    pub has_cause: bool,
    /// The repeated rounds, keyed by their last reported step.
    pub rounds: BTreeMap<Row, Round>,
    /// Remarks that sum up the evidence among the steps.
    pub remarks: Vec<String>,
}

/// Selects the story of a failed recovery: when the faults ended, and how the nodes changed before and after.
pub(crate) fn select_for_recovery(scene: &Scene<'_, '_>, focus: Row) -> Narrative {
    let events = &scene.timeline.events[..=focus];
    let members = latest_members(scene, focus);
    let tells = |event: &TraceEvent| {
        let is_of_member = scene.timeline.lane_of(event).is_none_or(|lane| members.contains(&lane));
        is_of_member
            && matches!(
                &*event.kind,
                "role" | "stand" | "crash" | "restart" | "install" | "truncate" | "heal"
            )
    };
    let telling = events.iter().enumerate().filter(|(_, event)| tells(event));
    let all: BTreeSet<Row> = telling.map(|(row, _)| scene.units.root(row)).collect();
    let all: Vec<Row> = all.into_iter().collect();
    let (told, rounds) = fold(scene.timeline, &scene.units, &all);
    let left_out = told.len().saturating_sub(STORY_STEPS_MAX);
    let evidence = evidence::of_recovery(scene.past(focus), &members);
    let mut units: BTreeSet<Row> = evidence.events.iter().map(|row| scene.units.root(*row)).collect();
    units.extend(&told[left_out..]);
    Narrative {
        left_out: told.iter().filter(|root| !units.contains(root)).count(),
        units: units.into_iter().collect(),
        remarks: evidence.remarks,
        has_cause: false,
        rounds,
    }
}

/// Returns the nodes in the latest configuration, or all nodes if none was reported.
fn latest_members(scene: &Scene<'_, '_>, focus: Row) -> BTreeSet<usize> {
    let all = 0..scene.lives.len();
    let latest = scene
        .lives
        .iter()
        .filter_map(|life| life.members_at(focus))
        .max_by_key(|members| members.index);
    let Some(members) = latest.filter(|members| members.index > 0) else {
        return all.collect();
    };
    let named = [&members.voters, &members.outgoing, &members.learners];
    let lane = |node: &u64| scene.timeline.lane(Endpoint::Node(NodeId(u16::try_from(*node).ok()?)));
    named.into_iter().flatten().filter_map(lane).collect()
}

/// Selects the story of an event.
pub(crate) fn select(scene: &Scene<'_, '_>, focus: Row) -> Narrative {
    let units = &scene.units;
    let (chain, _) = units.chain(focus, false);
    let mut told: BTreeSet<Row> = chain.iter().copied().collect();
    let cast = cast(scene, focus);
    for &node in &cast {
        told.extend(became(scene, node, focus));
    }
    let is_order = |event: &&TraceEvent| event.kind == "order";
    let ordered = scene.timeline.events[..=focus].iter().rposition(is_order);
    told.extend(ordered.map(|row| units.root(row)));
    for entry in named(scene).entries.into_iter().take(ENTRIES_MAX) {
        told.extend(fate_of(scene, entry, &cast, focus));
    }
    told.extend(operations(scene, focus));
    let evidence = evidence::of_violation(scene.past(focus), &named(scene).nodes);
    let decisive: Vec<Row> = evidence.events.iter().map(|row| units.root(*row)).collect();
    told.extend(&decisive);
    let from = told.first().map_or(0, |row| scene.timeline.events[*row].t);
    told.extend(relevant_faults(scene, from, focus, &cast));
    // These may lie far back, so they must not widen the span in which faults count.
    told.extend(cast.iter().flat_map(|node| foundations(scene, *node, focus)));
    told.retain(|row| *row <= focus);
    let mut units: Vec<Row> = told.into_iter().collect();
    // Keep the chain and the decisive events. Drop the others, oldest first.
    let mut left_out = 0;
    while units.len() > STORY_STEPS_MAX {
        let can_go = |row: &Row| !chain.contains(row) && !decisive.contains(row);
        let Some(first) = units.iter().position(can_go) else {
            break;
        };
        units.remove(first);
        left_out += 1;
    }
    Narrative {
        units,
        left_out,
        has_cause: true,
        rounds: BTreeMap::new(),
        remarks: evidence.remarks,
    }
}

/// Returns the nodes involved: the event's node, those named by the violation, the leaders, and the one that committed
/// most.
fn cast(scene: &Scene<'_, '_>, focus: Row) -> BTreeSet<usize> {
    let timeline = scene.timeline;
    let mut cast = named(scene).nodes;
    cast.extend(timeline.lane_of(timeline.events[focus]));
    let all = 0..scene.lives.len();
    cast.extend(all.clone().filter(|node| leads(scene, *node, focus)));
    let furthest = all.max_by_key(|node| (scene.state(*node, focus).commit, std::cmp::Reverse(*node)));
    cast.extend(furthest.filter(|_| scene.tells.log));
    cast.retain(|lane| *lane < scene.lives.len());
    cast
}

fn leads(scene: &Scene<'_, '_>, node: usize, row: Row) -> bool {
    scene.state(node, row).leads()
}

/// The nodes, entries and operations that a violation names.
#[derive(Debug, Default, PartialEq, Eq)]
struct Involved {
    /// The lanes of the nodes.
    nodes: BTreeSet<usize>,
    /// The indices of the log entries.
    entries: BTreeSet<u64>,
    /// The invocations of the operations.
    calls: BTreeSet<Row>,
}

fn named(scene: &Scene<'_, '_>) -> Involved {
    let Some(violated) = &scene.violated else {
        return Involved::default();
    };
    let timeline = scene.timeline;
    let node = |number: &u64| timeline.lane(Endpoint::Node(NodeId(u16::try_from(*number).ok()?)));
    let call = |seq: &u64| timeline.events.iter().position(|event| event.seq == *seq);
    Involved {
        nodes: violated.nodes.iter().filter_map(node).collect(),
        entries: violated.entries.iter().copied().collect(),
        calls: violated.operations.iter().filter_map(call).collect(),
    }
}

/// Returns the step in which a node took its current role, and the steps that led to it.
fn became(scene: &Scene<'_, '_>, node: usize, focus: Row) -> Vec<Row> {
    let states = &scene.lives[node].states;
    let now = scene.state(node, focus);
    let known = &states[..states.partition_point(|(row, _)| *row <= focus)];
    let other = known
        .iter()
        .rposition(|(_, state)| (state.stand, state.own, state.term) != (now.stand, now.own, now.term));
    let since = other.map_or(0, |other| other + 1);
    let Some((row, _)) = states.get(since).filter(|(row, _)| *row <= focus) else {
        return Vec::new();
    };
    let (chain, _) = scene.units.chain(*row, false);
    let is_elected = |violated: &Violated| ingredients::needs_elections(&violated.property);
    let hops = match now.stand {
        _ if !scene.violated.as_ref().is_none_or(is_elected) => 1,
        _ if now.leads() => ROLE_HOPS,
        DisplayStatus::Role(TracedRole::Candidate | TracedRole::PreCandidate) => ROLE_HOPS,
        _ => 2,
    };
    last_hops(scene, chain, hops)
}

/// Returns the origins of a node's log and state: its last restart, and the last snapshots it took and installed before
/// and after it.
fn foundations(scene: &Scene<'_, '_>, node: usize, focus: Row) -> Vec<Row> {
    let timeline = scene.timeline;
    let last = |kind: &str, until: Row| {
        let is_it = |event: &&TraceEvent| event.kind == kind && timeline.lane_of(event) == Some(node);
        timeline.events[..=until].iter().rposition(is_it)
    };
    let restart = last("restart", focus);
    let moments = restart.into_iter().chain([focus]);
    let snapshots = moments.flat_map(|until| [last("snapshot", until), last("install", until)]);
    let stopped = restart.and_then(|row| timeline.causes[row]);
    let rows = snapshots.flatten().chain(restart).chain(stopped);
    rows.map(|row| scene.units.root(row)).collect()
}

/// Returns the last `hops` hops of a chain. A completed sync does not count as a hop.
fn last_hops(scene: &Scene<'_, '_>, chain: Vec<Row>, hops: usize) -> Vec<Row> {
    let mut left = hops;
    let wanted = |root: &Row| {
        let is_hop = scene.units.written(*root).is_none();
        let fits = left > 0;
        left -= usize::from(is_hop && fits);
        fits
    };
    chain.into_iter().rev().take_while(wanted).collect()
}

/// Returns the steps in which the nodes involved appended or removed an entry, and those that first committed it.
fn fate_of(scene: &Scene<'_, '_>, entry: u64, cast: &BTreeSet<usize>, focus: Row) -> Vec<Row> {
    let timeline = scene.timeline;
    let (mut rows, mut committed) = (Vec::new(), false);
    let mut appended = vec![None; scene.lives.len()];
    for (row, event) in timeline.events.iter().enumerate().take(focus + 1) {
        let Some(node) = timeline.lane_of(event).filter(|node| *node < scene.lives.len()) else {
            continue;
        };
        let spans =
            |low: Option<u64>, high: Option<u64>| low.zip(high).is_some_and(|(low, high)| low < entry && entry <= high);
        let number = |field| Timeline::number(event, field);
        match &*event.kind {
            "commit" if !committed && spans(number("was"), number("index")) => {
                committed = true;
                let (chain, _) = scene.units.chain(row, false);
                rows.extend(last_hops(scene, chain, ROLE_HOPS));
            }
            "append" if cast.contains(&node) && spans(number("was"), number("last")) => appended[node] = Some(row),
            "truncate" if cast.contains(&node) && spans(number("last"), number("was")) => {
                rows.extend(appended[node].into_iter().chain([row]));
            }
            _ => {}
        }
    }
    rows.extend(appended.into_iter().flatten());
    rows.into_iter().map(|row| scene.units.root(row)).collect()
}

/// Returns the invocations and responses of the contradictory operations, and the steps that served them.
fn operations(scene: &Scene<'_, '_>, focus: Row) -> Vec<Row> {
    let mut rows = Vec::new();
    let named = named(scene).calls;
    let parts = [RefusalRole::Stuck, RefusalRole::Core, RefusalRole::Context];
    let asked = |one: &&TracedOperation| parts.contains(&one.part) || named.contains(&one.call);
    for operation in scene.operations.list.iter().filter(asked) {
        rows.push(scene.units.root(operation.call));
        if let Some(row) = operation.returned.filter(|row| *row <= focus) {
            let (chain, _) = scene.units.chain(row, false);
            rows.extend(last_hops(scene, chain, ROLE_HOPS));
            rows.extend(request_of(scene, row));
        }
    }
    rows
}

/// Returns the arrival of the request that a response answers. The response's direct cause may be a different event,
/// such as an acknowledgement.
fn request_of(scene: &Scene<'_, '_>, answer: Row) -> Option<Row> {
    let events = &scene.timeline.events;
    let response = events[scene.units.root(answer)];
    (response.kind == "response").then_some(())?;
    let sequence = |event: &TraceEvent| event.fields.get("message")?.get("sequence")?.as_u64();
    let (server, client, asked) = (
        response.fields.text("from")?,
        response.fields.text("to")?,
        sequence(response)?,
    );
    let is_it = |event: &&TraceEvent| {
        event.kind == "request"
            && event.fields.text("from").as_deref() == Some(&*client)
            && event.fields.text("to").as_deref() == Some(&*server)
            && sequence(event) == Some(asked)
    };
    let at = events[..answer].iter().rposition(is_it)?;
    Some(scene.units.root(at))
}

/// Returns the start and end events of the latest faults that hit the nodes involved during the story.
fn relevant_faults(scene: &Scene<'_, '_>, from: u64, focus: Row, cast: &BTreeSet<usize>) -> Vec<Row> {
    let until = scene.timeline.events[focus].t;
    let bands = faults::bands(scene.timeline);
    let touches = |band: &&Band| band.lanes.iter().any(|lane| cast.contains(lane));
    let inside = |band: &&Band| band.row <= focus && band.from <= until && band.to >= from;
    let changes_something = |band: &&Band| {
        let before = scene.past(band.row.saturating_sub(1));
        let ppm = before.event(band.row).fields.value("ppm").and_then(|ppm| ppm.as_i64());
        ppm.zip(before.node_of(band.row))
            .is_none_or(|(ppm, node)| ppm != before.drift(node))
    };
    let relevant = bands.iter().rev().filter(inside).filter(touches);
    let last = relevant.filter(changes_something).take(FAULTS_MAX);
    let with_end = |band: &Band| [Some(band.row), band.end.filter(|end| *end <= focus)];
    let rows = last.flat_map(with_end).flatten();
    rows.map(|row| scene.units.root(row)).collect()
}

/// Returns notable facts about the cluster at an event.
pub(crate) fn remarks(scene: &Scene<'_, '_>, focus: Row, told: &Narrative) -> Vec<String> {
    let timeline = scene.timeline;
    let name = |node: usize| timeline.lanes[node].to_string();
    let mut remarks = Vec::new();
    let all = 0..scene.lives.len();
    let leaders: Vec<String> = all
        .clone()
        .filter(|node| leads(scene, *node, focus))
        .map(|node| led(scene, node, focus))
        .collect();
    match (leaders.len(), own_word(scene)) {
        (0, _) if !scene.tells.leaders() => {}
        (0, None) => remarks.push("no node leads".to_owned()),
        (1, None) => remarks.push(format!("{} leads", leaders[0])),
        (count, None) => remarks.push(format!("{count} nodes lead: {}", listed(&leaders))),
        (0, Some(word)) => remarks.push(format!("no node is {word}")),
        (1, Some(word)) => remarks.push(format!("{word} is {}", leaders[0])),
        (count, Some(word)) => remarks.push(format!("{count} nodes are {word}: {}", listed(&leaders))),
    }
    let is_first_schema = timeline.trace.header.is_first_schema();
    // The account of the elections rests on who votes and on the recovered logs, and the first schema records neither.
    if leaders.is_empty() && super::is_liveness(&timeline.trace.footer.verdict) && !is_first_schema {
        remarks.extend(elections(scene, focus));
    }
    let now = timeline.events[focus].t;
    for band in faults::bands(timeline) {
        if band.is_in_force(focus) {
            let label = phrases::plain(&band.label);
            let node = band.lanes.first().map_or_else(String::new, |lane| name(*lane));
            let label = match &*band.kind {
                "cut" => format!("cut {label}"),
                "crash" => format!("{node} is down"),
                "pause" => format!("{node} is paused"),
                _ => label,
            };
            remarks.push(format!("{label}, for the last {}", span(now - band.from)));
        }
    }
    remarks.extend(configurations(scene, focus, &name));
    remarks.extend(told.remarks.iter().cloned());
    remarks.extend(differing(scene, focus, &name));
    if let Some(answer) = served(timeline, &scene.units, focus).filter(|_| told.has_cause) {
        remarks.push(answer);
    }
    if is_first_schema {
        remarks.extend(first_schema::caveats(timeline, focus));
    }
    remarks
}

/// Describes the nodes' configurations if they differ, or if the failure is about members and not every node simply
/// votes.
fn configurations(scene: &Scene<'_, '_>, focus: Row, name: &impl Fn(usize) -> String) -> Vec<String> {
    let sorted = |nodes: &[u64]| {
        let mut nodes = nodes.to_vec();
        nodes.sort_unstable();
        nodes
    };
    let mut of_nodes: BTreeMap<[Vec<u64>; 3], (&ActiveMembers, Vec<usize>)> = BTreeMap::new();
    for (node, life) in scene.lives.iter().enumerate() {
        let is_up = !matches!(
            scene.state(node, focus).stand,
            DisplayStatus::Crashed | DisplayStatus::Absent
        );
        if let Some(members) = life.members_at(focus).filter(|members| is_up && members.index > 0) {
            let named = [&members.voters, &members.outgoing, &members.learners].map(|nodes| sorted(nodes));
            let (_, nodes) = of_nodes.entry(named).or_insert_with(|| (members, Vec::new()));
            nodes.push(node);
        }
    }
    let is_plain = |[voters, outgoing, _]: &[Vec<u64>; 3]| voters.len() == scene.lives.len() && outgoing.is_empty();
    let matters = scene.past(focus).is_about(Ingredient::Members) && !of_nodes.keys().all(is_plain);
    if of_nodes.len() < 2 && !matters {
        return Vec::new();
    }
    let told = of_nodes.into_values().map(|(members, nodes)| {
        let uses = if nodes.len() == 1 { "uses" } else { "use" };
        // Nodes may have the same members from different entries or snapshots.
        let index = |node: &usize| scene.lives[*node].members_at(focus).map(|members| members.index);
        let origin = match nodes.iter().all(|node| index(node) == Some(members.index)) {
            true => format!("the configuration of entry {}", members.index),
            false => "the same members".to_owned(),
        };
        let names: Vec<String> = nodes.into_iter().map(name).collect();
        format!("{} {uses} {origin}: {}", listed(&names), phrases::members(members))
    });
    told.collect()
}

/// Returns the system's own name for a leader, if it has one.
fn own_word(scene: &Scene<'_, '_>) -> Option<RoleName> {
    let states = scene.lives.iter().flat_map(|life| &life.states);
    let mut own = states.filter_map(|(_, state)| state.own);
    own.find(|own| own.primary).map(|own| own.word)
}

fn led(scene: &Scene<'_, '_>, node: usize, focus: Row) -> String {
    let state = scene.state(node, focus);
    let states = &scene.lives[node].states;
    let known = states.partition_point(|(row, _)| *row <= focus);
    let since = states[..known]
        .iter()
        .rev()
        .take_while(|(_, then)| then.leads() && then.epoch() == state.epoch())
        .map(|(row, _)| scene.timeline.events[*row].t)
        .last();
    let now = scene.timeline.events[focus].t;
    let mut said = Vec::new();
    match state.own {
        Some(own) if scene.tells.epochs => said.push(format!("epoch {}", own.epoch)),
        Some(_) => {}
        None => said.push(format!("term {}", state.term)),
    }
    let since = since.map(|since| now.saturating_sub(since)).filter(|since| *since > 0);
    said.extend(since.map(|since| format!("for {}", span(since))));
    if scene.tells.log {
        said.push(format!("committed up to {}", state.commit));
    }
    format!("{} ({})", scene.timeline.lanes[node], said.join(", "))
}

/// The maximum number of entries compared below the commit index.
const COMPARED_MAX: u64 = 10_000;

/// Describes nodes whose logs conflict with a committed entry. If both nodes committed the entry, they have diverged.
/// If only one did, the other's entry is merely waiting to be overwritten, which is not worth mentioning in a passing
/// run.
fn differing(scene: &Scene<'_, '_>, focus: Row, name: &impl Fn(usize) -> String) -> Vec<String> {
    let all = 0..scene.lives.len();
    let commit = |node: usize| scene.state(node, focus).commit;
    let Some(best) = all.clone().max_by_key(|node| (commit(*node), std::cmp::Reverse(*node))) else {
        return Vec::new();
    };
    let term = |node: usize, index: u64| term_at(scene.lives[node].log_at(focus)?, index);
    let first = |other: usize, until: u64| {
        let from = until.saturating_sub(COMPARED_MAX).max(1);
        (from..=until)
            .filter_map(|index| Some((index, term(other, index)?, term(best, index)?)))
            .find(|(_, own, right)| own != right)
    };
    let remark = |other: usize| {
        let both = commit(other).min(commit(best));
        if let Some((index, own, right)) = first(other, both) {
            return Some(format!(
                "{} has committed entry {index} of term {own}, and {} one of term {right} there",
                name(other),
                name(best)
            ));
        }
        if scene.timeline.passed() {
            return None;
        }
        let (index, own, right) = first(other, commit(best).min(scene.state(other, focus).last))?;
        Some(format!(
            "{} has entry {index} of term {own}, not committed; {} has committed one of term {right} there",
            name(other),
            name(best)
        ))
    };
    all.filter(|other| *other != best).filter_map(remark).collect()
}

/// If the explained event is a response, says which node sent it.
fn served(timeline: &Timeline<'_>, units: &Steps<'_, '_>, focus: Row) -> Option<String> {
    let root = timeline.events[units.root(focus)];
    (root.kind == "response").then_some(())?;
    let sent = timeline.causes[units.root(focus)]?;
    let server: &TraceEvent = timeline.events[sent];
    let from = place(server)?;
    Some(format!(
        "{from} sent this response {} earlier",
        span(root.t.saturating_sub(server.t))
    ))
}
