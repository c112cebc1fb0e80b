//! Selects context beyond the causal chain. The chain shows why a message was sent, but not how its sender reached its
//! state. So the story adds how each node involved got its role, where each entry involved was appended, committed and
//! removed, and which faults were active. `evidence` adds what decides a known property, and `clues` what points to a
//! mistake in any protocol.

use super::length::Weight;
use super::past::Past;
use super::steps::listed;
use super::{Row, Scene, clues, disturbances, evidence, ingredients, own_clues, standstill, trails};
use crate::chronicle::Event;
use crate::timeline::faults::{self, Band};
use crate::timeline::operations::{RefusalRole, TracedOperation};
use crate::timeline::state::DisplayStatus;
use simulator::trace::LogLevel;
use simulator::trace::events::{TracedRole, Violated};
use simulator::{Endpoint, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// The number of hops before the explained step that count as its direct causes.
const NEAR_HOPS: usize = 3;
/// The maximum number of faults in a story.
const FAULTS_MAX: usize = 6;
/// The number of causal hops reported for a node's role change.
const ROLE_HOPS: usize = 4;
/// The maximum number of log entries to follow.
const ENTRIES_MAX: usize = 3;

/// A trace with fewer events up to the failure is short.
const SHORT_EVENTS: usize = 100;

/// The steps selected for a story, of which `length` keeps those that fit.
#[derive(Debug, Default)]
pub(crate) struct Narrative {
    /// The first event of each step, and the strongest reason to tell it.
    pub steps: BTreeMap<Row, Weight>,
    /// Whether the explained event has a causal chain worth reporting.
    pub has_cause: bool,
    /// What to add to the sentences of some steps.
    pub notes: BTreeMap<Row, String>,
    /// Remarks that sum up the evidence among the steps.
    pub remarks: Vec<String>,
    /// Sentences that point to the steps that matter most.
    pub leads: Vec<String>,
}

impl Narrative {
    /// Selects the steps of these events, unless they lie in the future.
    pub(crate) fn add(&mut self, past: Past<'_>, weight: Weight, events: impl IntoIterator<Item = Row>) {
        let roots = events.into_iter().map(|row| past.scene.units.root(row));
        for root in roots.filter(|root| *root <= past.focus) {
            let known = self.steps.entry(root).or_insert(weight);
            *known = weight.min(*known);
        }
    }
}

/// Selects the story of a failed recovery: when the faults ended, what has repeated since, and how the nodes got there.
pub(crate) fn select_for_recovery(scene: &Scene<'_>, focus: Row) -> Narrative {
    let (past, members) = (scene.past(focus), latest_members(scene, focus));
    let mut told = Narrative::default();
    let healed = scene.find_end_of_faults(focus);
    told.add(past, Weight::Anchor, healed);
    let evidence = evidence::of_recovery(past, &members);
    told.add(past, Weight::Key, evidence.events);
    told.add(past, Weight::Clue, evidence::disk_damage(past));
    told.remarks = evidence.remarks;
    let repeated = standstill::find(past, healed, &mut told);
    let is_new = |row: &Row| !repeated.contains(&scene.units.root(*row));
    for &node in &members {
        let changes = past.latest(node, &["role", "stand", "crash", "restart", "install", "truncate"]);
        let changes: Vec<Row> = changes.filter(is_new).collect();
        told.add(past, Weight::Clue, changes.first().copied());
        told.add(past, Weight::Context, changes);
        let found = own_clues::find(past, node, true);
        told.add(past, Weight::Context, found.events.into_iter().filter(is_new));
        told.remarks.extend(found.remarks);
    }
    told
}

/// Returns the nodes in the latest configuration, or all nodes if none was reported.
fn latest_members(scene: &Scene<'_>, focus: Row) -> BTreeSet<usize> {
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
pub(crate) fn select(scene: &Scene<'_>, focus: Row) -> Narrative {
    let (units, past) = (&scene.units, scene.past(focus));
    let named = named(scene);
    let (chain, _) = units.chain(focus, false);
    let mut told = Narrative {
        has_cause: true,
        ..Narrative::default()
    };
    told.add(past, Weight::Anchor, [focus]);
    told.add(past, Weight::Key, last_hops(scene, chain.clone(), NEAR_HOPS));
    told.add(past, Weight::Clue, chain.iter().copied());
    let served = operations(scene, focus);
    let mut cast = cast(scene, focus);
    if !scene.tells.log {
        // Without a log, nothing else says which nodes had a part in a wrong answer.
        cast.extend(served.iter().chain(&chain).filter_map(|row| past.node_of(*row)));
    }
    told.add(past, Weight::Setting, served.iter().copied());
    for &node in &cast {
        let steps = became(scene, node, focus);
        let weight = if leads(scene, node, focus) {
            Weight::Setting
        } else {
            Weight::Clue
        };
        told.add(past, weight, steps.first().copied());
        told.add(past, Weight::Context, steps);
    }
    told.add(
        past,
        Weight::Setting,
        (0..=focus).rfind(|row| past.event(*row).kind == "order"),
    );
    for entry in named.entries.iter().take(ENTRIES_MAX) {
        follow_entry(past, *entry, &cast, &mut told);
    }
    let evidence = evidence::of_violation(past, &named);
    told.add(past, Weight::Key, evidence.events);
    told.remarks = evidence.remarks;
    // The entries of a replicated log are followed by their own reports.
    if !scene.tells.log {
        let servers = served
            .iter()
            .filter(|row| scene.units.members(**row).any(|row| past.is_answer(row)));
        let mut holders = named.nodes.clone();
        holders.extend(
            servers
                .chain([&past.deciding_step()])
                .filter_map(|row| past.node_of(*row)),
        );
        let found = trails::follow(past, &holders);
        told.add(past, Weight::Key, found.events);
        told.leads.extend(found.remarks);
        told.add(
            past,
            Weight::Key,
            holders.iter().filter_map(|node| own_clues::find_crossing(past, *node)),
        );
    }
    let from = told.steps.keys().next().map_or(0, |row| past.event(*row).t);
    told.add(past, Weight::Setting, relevant_faults(scene, from, focus, &cast));
    // These may lie far back, so they must not widen the span in which faults count.
    told.add(
        past,
        Weight::Context,
        cast.iter().flat_map(|node| foundations(scene, *node, focus)),
    );
    disturbances::select(past, &mut told);
    let found = clues::find(past, &named, &cast);
    told.add(past, Weight::Clue, found.events);
    told.remarks.extend(found.remarks);
    let basis = clues::find_last_replies(past).unwrap_or_default();
    told.add(past, Weight::Key, basis.events);
    told.add(past, Weight::Key, evidence::find_survived_sync_failures(past));
    told.leads.extend(basis.remarks);
    if !scene.tells.log {
        // A quorum's other replies matter as much as its last one, but must not push out the way of a value.
        for (step, weight) in told.steps.clone() {
            told.add(past, weight.max(Weight::Setting), clues::other_replies(past, step));
            let stop = scene
                .timeline
                .cause(step)
                .filter(|_| past.event(step).kind == "restart");
            told.add(past, weight, stop);
        }
        // What never arrived is in no causal chain. In a shrunk run, every loss and every log line is likely to matter.
        if focus < SHORT_EVENTS {
            let is_telling = |row: &Row| {
                let event = past.event(*row);
                event.kind == "drop" || event.log_records().iter().any(|record| record.level <= LogLevel::Info)
            };
            told.add(past, Weight::Context, (0..=focus).filter(is_telling));
        }
    }
    told
}

/// Returns the nodes involved: the event's node, those named by the violation, the leaders, and the one that committed
/// most.
fn cast(scene: &Scene<'_>, focus: Row) -> BTreeSet<usize> {
    let timeline = scene.timeline;
    let mut cast = named(scene).nodes;
    cast.extend(timeline.lane_of(&timeline.events[focus]));
    let all = 0..scene.lives.len();
    cast.extend(all.clone().filter(|node| leads(scene, *node, focus)));
    let furthest = all.max_by_key(|node| (scene.state(*node, focus).commit, std::cmp::Reverse(*node)));
    cast.extend(furthest.filter(|_| scene.tells.log));
    cast.retain(|lane| *lane < scene.lives.len());
    cast
}

fn leads(scene: &Scene<'_>, node: usize, row: Row) -> bool {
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
fn named(scene: &Scene<'_>) -> Involved {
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
fn became(scene: &Scene<'_>, node: usize, focus: Row) -> Vec<Row> {
    let now = scene.state(node, focus);
    let states = scene.lives[node].states_until(focus).rev();
    let same = states.take_while(|(_, state)| (state.stand, state.own, state.term) == (now.stand, now.own, now.term));
    let Some((row, _)) = same.last() else {
        return Vec::new();
    };
    let (chain, _) = scene.units.chain(row, false);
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
fn foundations(scene: &Scene<'_>, node: usize, focus: Row) -> Vec<Row> {
    let timeline = scene.timeline;
    let last = |kind: &str, until: Row| {
        let is_it = |event: &Event| event.kind == kind && timeline.lane_of(event) == Some(node);
        timeline.events[..=until].iter().rposition(is_it)
    };
    let restart = last("restart", focus);
    let moments = restart.into_iter().chain([focus]);
    let snapshots = moments.flat_map(|until| [last("snapshot", until), last("install", until)]);
    let stopped = restart.and_then(|row| timeline.cause(row));
    let rows = snapshots.flatten().chain(restart).chain(stopped);
    rows.map(|row| scene.units.root(row)).collect()
}

/// Returns the last `hops` hops of a chain. A completed sync does not count as a hop.
pub(crate) fn last_hops(scene: &Scene<'_>, chain: Vec<Row>, hops: usize) -> Vec<Row> {
    let mut left = hops;
    let wanted = |root: &Row| {
        let is_hop = scene.units.written(*root).is_none();
        let fits = left > 0;
        left -= usize::from(is_hop && fits);
        fits
    };
    chain.into_iter().rev().take_while(wanted).collect()
}

/// Selects the steps in which the nodes involved appended or removed an entry, and those that first committed it.
fn follow_entry(past: Past<'_>, entry: u64, cast: &BTreeSet<usize>, told: &mut Narrative) {
    let mut deeds: BTreeMap<Row, &str> = BTreeMap::new();
    let (mut appended, mut committed) = (vec![None; past.nodes().len()], None);
    for row in 0..=past.focus {
        let (event, Some(node)) = (past.event(row), past.node_of(row)) else {
            continue;
        };
        let spans =
            |low: Option<u64>, high: Option<u64>| low.zip(high).is_some_and(|(low, high)| low < entry && entry <= high);
        let number = |field| event.fields.number(field);
        match &*event.kind {
            "commit" if committed.is_none() && spans(number("was"), number("index")) => committed = Some(row),
            "append" if cast.contains(&node) && spans(number("was"), number("last")) => appended[node] = Some(row),
            "truncate" if cast.contains(&node) && spans(number("last"), number("was")) => {
                deeds.extend(appended[node].map(|row| (row, "appends it")));
                deeds.insert(row, "removes it");
            }
            _ => {}
        }
    }
    deeds.extend(appended.into_iter().flatten().map(|row| (row, "appends it")));
    deeds.extend(committed.map(|row| (row, "is the first to commit it")));
    if let Some(row) = committed {
        let (chain, _) = past.scene.units.chain(row, false);
        told.add(past, Weight::Clue, last_hops(past.scene, chain, ROLE_HOPS));
    }
    told.add(past, Weight::Setting, deeds.keys().copied());
    let describe = |(row, deed): (&Row, &&str)| {
        let step = past.event(past.scene.units.root(*row)).seq;
        Some(format!("{} {deed} (#{step})", past.name(past.node_of(*row)?)))
    };
    let earlier = deeds.len().saturating_sub(trails::MOVES_MAX);
    let mut deeds: Vec<String> = deeds.iter().skip(earlier).filter_map(describe).collect();
    if earlier > 0 {
        deeds.insert(0, "…".to_owned());
    }
    if !deeds.is_empty() {
        told.leads.push(format!("entry {entry}: {}", listed(&deeds)));
    }
}

/// Returns the invocations and responses of the contradictory operations, and the steps that served them.
fn operations(scene: &Scene<'_>, focus: Row) -> Vec<Row> {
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
fn request_of(scene: &Scene<'_>, answer: Row) -> Option<Row> {
    let events = &scene.timeline.events;
    let response = &events[scene.units.root(answer)];
    (response.kind == "response").then_some(())?;
    let sequence = |event: &Event| event.fields.get("message")?.get("sequence")?.as_u64();
    let (server, client, asked) = (
        response.fields.text("from")?,
        response.fields.text("to")?,
        sequence(response)?,
    );
    let is_it = |event: &Event| {
        event.kind == "request"
            && event.fields.text("from").as_deref() == Some(&*client)
            && event.fields.text("to").as_deref() == Some(&*server)
            && sequence(event) == Some(asked)
    };
    let at = events[..answer].iter().rposition(is_it)?;
    Some(scene.units.root(at))
}

/// Returns the start and end events of the latest faults that hit the nodes involved during the story.
fn relevant_faults(scene: &Scene<'_>, from: u64, focus: Row, cast: &BTreeSet<usize>) -> Vec<Row> {
    let until = scene.timeline.events[focus].t;
    let bands = faults::list_bands(scene.timeline);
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
