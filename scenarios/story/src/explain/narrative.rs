//! Selects context beyond the causal chain. The chain shows why a message was sent, but not how its sender reached its
//! state. So the story adds how each node involved got its role, where each entry involved was appended, committed and
//! removed, and which faults were active. `evidence` adds what decides a known property, and `clues` what points to a
//! mistake in any protocol.

use super::folded::{Round, fold};
use super::ingredients;
use super::{Row, Scene, clues, evidence, own_clues};
use crate::timeline::Timeline;
use crate::timeline::faults::{self, Band};
use crate::timeline::operations::{RefusalRole, TracedOperation};
use crate::timeline::state::DisplayStatus;
use simulator::trace::events::{TracedRole, Violated};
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
    /// The steps that were selected for what they show, so that their numbers must not be folded away.
    pub telling: BTreeSet<Row>,
}

/// Selects the story of a failed recovery: when the faults ended, and how the nodes changed before and after.
pub(crate) fn select_for_recovery(scene: &Scene<'_, '_>, focus: Row) -> Narrative {
    let events = &scene.timeline.events[..=focus];
    let members = latest_members(scene, focus);
    let tells = |event: &TraceEvent| {
        let is_of_member = scene.timeline.lane_of(event).is_none_or(|lane| members.contains(&lane));
        let is_change = matches!(
            &*event.kind,
            "role" | "stand" | "crash" | "restart" | "install" | "truncate" | "heal"
        );
        is_of_member && is_change
    };
    let telling = events.iter().enumerate().filter(|(_, event)| tells(event));
    let all: BTreeSet<Row> = telling.map(|(row, _)| scene.units.root(row)).collect();
    let all: Vec<Row> = all.into_iter().collect();
    let (told, rounds) = fold(scene.timeline, &scene.units, &all);
    let left_out = told.len().saturating_sub(STORY_STEPS_MAX);
    let mut evidence = evidence::of_recovery(scene.past(focus), &members);
    evidence.add(
        members
            .iter()
            .map(|node| own_clues::find(scene.past(focus), *node, true)),
    );
    let mut units: BTreeSet<Row> = evidence.events.iter().map(|row| scene.units.root(*row)).collect();
    let telling = units.clone();
    units.extend(&told[left_out..]);
    Narrative {
        telling,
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
    let (units, past) = (&scene.units, scene.past(focus));
    let named = named(scene);
    let (chain, _) = units.chain(focus, false);
    let mut told: BTreeSet<Row> = chain.iter().copied().collect();
    let served = operations(scene, focus);
    let mut cast = cast(scene, focus);
    if !scene.tells.log {
        // Without a log, nothing else says which nodes had a part in a wrong answer.
        cast.extend(served.iter().chain(&chain).filter_map(|row| past.node_of(*row)));
    }
    told.extend(served);
    for &node in &cast {
        told.extend(became(scene, node, focus));
    }
    let is_order = |event: &&TraceEvent| event.kind == "order";
    let ordered = scene.timeline.events[..=focus].iter().rposition(is_order);
    told.extend(ordered.map(|row| units.root(row)));
    for entry in named.entries.iter().take(ENTRIES_MAX) {
        told.extend(fate_of(scene, *entry, &cast, focus));
    }
    let mut evidence = evidence::of_violation(past, &named);
    let roots = |rows: &[Row]| -> BTreeSet<Row> { rows.iter().map(|row| units.root(*row)).collect() };
    let decisive = roots(&evidence.events);
    told.extend(&decisive);
    let from = told.first().map_or(0, |row| scene.timeline.events[*row].t);
    let faults = relevant_faults(scene, from, focus, &cast);
    told.extend(&faults);
    // These may lie far back, so they must not widen the span in which faults count.
    told.extend(cast.iter().flat_map(|node| foundations(scene, *node, focus)));
    let found = clues::find(past, &named, &cast);
    evidence.remarks.extend(found.remarks);
    let clues = roots(&found.events);
    told.extend(&clues);
    if !scene.tells.log {
        let steps = told.iter().filter(|step| **step <= focus);
        let replies: Vec<Row> = steps.flat_map(|step| clues::other_replies(past, *step)).collect();
        told.extend(replies);
    }
    told.retain(|row| *row <= focus);
    // Keep the chain and the decisive events. Drop the context before clues and faults, and of each the oldest first.
    let can_go = |row: &Row| !chain.contains(row) && !decisive.contains(row);
    let mut dropped: Vec<Row> = told.iter().copied().filter(can_go).collect();
    dropped.sort_by_key(|row| clues.contains(row) || faults.contains(row));
    dropped.truncate(told.len().saturating_sub(STORY_STEPS_MAX));
    Narrative {
        units: told.into_iter().filter(|row| !dropped.contains(row)).collect(),
        left_out: dropped.len(),
        has_cause: true,
        rounds: BTreeMap::new(),
        remarks: evidence.remarks,
        telling: &decisive | &clues,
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
pub(crate) struct Involved {
    /// The lanes of the nodes.
    pub nodes: BTreeSet<usize>,
    /// The indices of the log entries.
    pub entries: BTreeSet<u64>,
    /// The invocations of the operations.
    pub calls: BTreeSet<Row>,
}

/// Returns what the violation names, in its fields or only in its message.
fn named(scene: &Scene<'_, '_>) -> Involved {
    let Some(violated) = &scene.violated else {
        return Involved::default();
    };
    let timeline = scene.timeline;
    let node = |number: &u64| timeline.lane(Endpoint::Node(NodeId(u16::try_from(*number).ok()?)));
    let call = |seq: &u64| timeline.events.iter().position(|event| event.seq == *seq);
    let words = violated.message.split(|c: char| !c.is_alphanumeric());
    let mentioned: Vec<u64> = words.filter_map(|word| word.strip_prefix('n')?.parse().ok()).collect();
    Involved {
        nodes: violated.nodes.iter().chain(&mentioned).filter_map(node).collect(),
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
    let is_elected = |violated: &Violated| ingredients::needs_elections(&violated.property, &scene.units.ingredients);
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
pub(crate) fn last_hops(scene: &Scene<'_, '_>, chain: Vec<Row>, hops: usize) -> Vec<Row> {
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
