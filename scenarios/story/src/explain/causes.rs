//! Ranks the causal past of the steps that a story already has.
//!
//! A step depends on the step that sent its message, and on all earlier steps of its own node. That is nearly the whole
//! run, so each step is ranked by how unusual it is (see `novelty`) and by its distance. Common steps do not count
//! towards a distance: an election is near a later read if nothing but heartbeats lies between them.

use super::novelty::{self, Trait};
use super::past::Past;
use super::selection::{Rank, Selection};
use super::takeovers;
use crate::lookup::LookupMap;
use crate::timeline::Row;
use checker::internal::sort;
use std::collections::BTreeSet;

/// The most steps that are ranked before each origin, which bounds the time and memory that a long trace takes.
const WINDOW: usize = 1_500;
/// A trait is rare if at most this many steps have it, and common from `COMMON` steps on.
const RARE: u32 = 6;
const COMMON: u32 = 40;
/// The distance that a rare step adds. A common one adds nothing, and any other 1.
const RARE_DISTANCE: u32 = 4;
/// The distance of a step outside the causal past. It may still show why something never reached a witness.
const OUTSIDE_DISTANCE: u32 = 200;
/// How much the sender of a message ranks behind its receiver, however ordinary its step is.
const HOP: u32 = 12;
/// How much a step falls behind if these double: its distance, the number of steps with its trait or its type of
/// message, and the number of those that are nearer.
const DISTANCE_WEIGHT: u32 = 4;
const COUNT_WEIGHT: u32 = 2;
const REPETITION_WEIGHT: u32 = 5;
/// How much a step falls behind if nothing visible comes of it.
const DULL: u32 = 7;
/// How much a step falls behind if it serves a client. The operations that matter are witnesses.
const FOR_CLIENTS: u32 = 8;
/// How much all steps of a replicated log fall behind. Its witnesses and evidence leave less to be guessed.
const REPORTED: u32 = 15;
/// The most steps that are told for a trait that many have.
const ALIKE_MAX: u32 = 2;
/// How much a step falls behind if it comes before all origins.
const EARLY: u32 = 5;
/// With fewer steps than this, every step is rare, and counting cannot tell what is ordinary.
const SHORT_RUN: usize = 60;
/// The most replies of one quorum.
const REPLIES_MAX: usize = 3;

/// Adds the past of the steps in `origins` to the selection.
pub(crate) fn select(past: Past<'_>, origins: &BTreeSet<Row>, selection: &mut Selection) {
    let roots = list_window(past, origins);
    selection.has_gaps = roots.len() >= WINDOW;
    let traits = novelty::find_rarest_traits(past, &roots);
    let distances = measure_distances(past, origins, &roots, &traits);
    let mut nearest_first: Vec<usize> = (0..roots.len()).rev().collect();
    sort::by_any_key(&mut nearest_first, |place| distances[*place]);
    // Between an acknowledged write and the read that misses it lies the step that lost it.
    let opening = origins.first().copied().filter(|_| origins.len() > 1).unwrap_or(0);
    let mut seen: LookupMap<u32, u32> = LookupMap::default();
    for place in nearest_first {
        let root = roots[place];
        let mut rank = Rank::ROUTINE;
        let is_padding = roots.len() < SHORT_RUN && is_ordinary(past, root, distances[place]);
        if !is_told_elsewhere(past, root) && !is_idle(past, root) && !is_padding {
            let ordinal = seen.entry(traits[place].id).or_default();
            *ordinal += 1;
            rank = rank_by_novelty(past, root, traits[place], *ordinal);
        }
        if root < opening {
            rank = rank.plus(EARLY);
        }
        let remoteness = weigh(1 + distances[place] / RARE_DISTANCE, DISTANCE_WEIGHT);
        selection.add(past, rank.plus(remoteness), [root]);
    }
    if !past.scene.tells.log {
        for (later, root) in (0..).zip(takeovers::find(past, &roots).into_iter().rev()) {
            let rank = if root < opening {
                Rank::CAUSE.plus(HOP)
            } else {
                Rank::FAULT
            };
            selection.add(past, rank.plus(later * HOP), [root]);
        }
    }
    // From the last step back, so that a step has its final rank when it passes that on.
    for &root in roots.iter().rev() {
        if let Some(rank) = selection.rank_of(root).filter(|rank| *rank < Rank::ROUTINE) {
            select_inputs(past, root, rank, selection);
        }
    }
}

/// Ranks a step by its rarest trait. `ordinal` is 1 for the nearest step with that trait: each further one says less.
fn rank_by_novelty(past: Past<'_>, root: Row, rarest: Trait, ordinal: u32) -> Rank {
    let is_repetition = ordinal > ALIKE_MAX && rarest.count > 2 * RARE;
    let mut rank = if is_repetition { Rank::ROUTINE } else { Rank::CAUSE };
    if !has_effect(past, root) {
        rank = rank.plus(DULL);
    }
    if is_for_clients(past, root) {
        rank = rank.plus(FOR_CLIENTS);
    }
    if past.scene.tells.log {
        rank = rank.plus(REPORTED);
    }
    let commonness = weigh(rarest.count.saturating_mul(rarest.type_count), COUNT_WEIGHT);
    rank.plus(commonness + weigh(ordinal, REPETITION_WEIGHT))
}

/// Ranks the steps that a reader needs in order to understand this one just behind it, however ordinary they are.
fn select_inputs(past: Past<'_>, root: Row, rank: Rank, selection: &mut Selection) {
    let sender = find_sender(past, root).filter(|sender| !is_told_elsewhere(past, *sender));
    // A step that waits for the disk and the step that goes on afterwards are two halves of one deed.
    let hop = if past.event(root).kind == "sync" { 0 } else { HOP };
    selection.add(past, rank.plus(hop), sender);
    selection.add(past, rank, find_sequel(past, root));
    selection.add(past, rank.plus(HOP / 2), list_awaited(past, root));
    if let Some(note) = note_first_reply(past, root) {
        selection.notes.insert(root, note);
    }
}

/// Returns the steps that are ranked, in order.
fn list_window(past: Past<'_>, origins: &BTreeSet<Row>) -> Vec<Row> {
    let mut roots = Vec::new();
    let mut left = 0;
    for root in past.roots().rev() {
        if origins.contains(&root) {
            left = WINDOW;
        }
        if left > 0 && past.event(root).place().is_some() && (origins.contains(&root) || !is_idle(past, root)) {
            left -= 1;
            roots.push(root);
        }
    }
    roots.reverse();
    roots
}

/// Returns for each of `roots` the length of its shortest way to an origin.
fn measure_distances(past: Past<'_>, origins: &BTreeSet<Row>, roots: &[Row], traits: &[Trait]) -> Vec<u32> {
    let timeline = past.scene.timeline;
    let mut distances = vec![0; roots.len()];
    let mut by_message: LookupMap<Row, u32> = origins.iter().map(|root| (*root, 0)).collect();
    // The distance of the next earlier step of each lane. The services of Maelstrom share one more lane.
    let services = timeline.lanes.len();
    let mut by_lane = vec![OUTSIDE_DISTANCE; services + 1];
    for (place, &root) in roots.iter().enumerate().rev() {
        let mut lanes = Vec::from_iter(timeline.lane_of(past.event(root)));
        let mut members = past.scene.steps.members(root);
        if members.any(|row| matches!(&*past.event(row).kind, "call" | "reply")) {
            lanes.push(services);
        }
        let ways = lanes.iter().map(|lane| by_lane[*lane]).chain(by_message.remove(&root));
        distances[place] = ways.min().unwrap_or(OUTSIDE_DISTANCE);
        let beyond = distances[place]
            + match traits[place].count {
                ..=RARE => RARE_DISTANCE,
                COMMON.. => 0,
                _ => 1,
            };
        for lane in lanes {
            by_lane[lane] = beyond;
        }
        if let Some(sender) = find_sender(past, root) {
            let known = by_message.entry(sender).or_insert(beyond);
            *known = beyond.min(*known);
        }
    }
    distances
}

/// Returns `weight` times the binary logarithm of a positive number, to a quarter of a bit and without floats.
fn weigh(number: u32, weight: u32) -> u32 {
    weight * u128::from(number).pow(4).ilog2() / 4
}

/// Returns the step that sent this one's message, or that asked for its sync.
fn find_sender(past: Past<'_>, root: Row) -> Option<Row> {
    // The step that last set a timer is rarely the reason for what happens when it expires.
    if past.event(root).kind == "timer" {
        return None;
    }
    Some(past.scene.steps.root(past.scene.timeline.cause(root)?))
}

/// If a step sends nothing and waits for the disk, returns the step in which its node goes on.
fn find_sequel(past: Past<'_>, root: Row) -> Option<Row> {
    let steps = &past.scene.steps;
    if past.scene.tells.log || steps.members(root).any(|row| past.event(row).kind == "send") {
        return None;
    }
    let asked = steps.of_kind(root, "sync-start").next()?;
    (asked..=past.focus)
        .take(WINDOW)
        .find(|row| past.scene.timeline.cause(*row) == Some(asked))
}

/// Returns whether a step takes a client's request, from the client or from a node that passes it on, or answers one.
fn is_for_clients(past: Past<'_>, root: Row) -> bool {
    let is_passed_on = find_sender(past, root).is_some_and(|sender| past.event(sender).kind == "request");
    past.event(root).kind == "request" || is_passed_on || past.scene.steps.members(root).any(|row| past.is_answer(row))
}

pub(crate) fn has_effect(past: Past<'_>, root: Row) -> bool {
    let steps = &past.scene.steps;
    steps.members(root).next().is_some()
        || past.event(root).state_update().is_some()
        || !steps.list_telling_records(root).is_empty()
}

/// Returns whether a step has nothing to tell, such as a timer on which its node does nothing.
pub(crate) fn is_idle(past: Past<'_>, root: Row) -> bool {
    match &*past.event(root).kind {
        "timer" | "worked" | "sync" => !has_effect(past, root),
        "skip" | "trigger" | "replay" | "hold" | "duplicate" => true,
        _ => false,
    }
}

/// Returns whether a step is ordinary in any protocol: it is part of the start of the cluster, or takes in a punctual
/// reply without a reaction. It is still told if a later step waited for it.
fn is_ordinary(past: Past<'_>, root: Row, distance: u32) -> bool {
    // The start is a boot, the messages that it sends, and their replies.
    let sender = find_sender(past, root).unwrap_or(root);
    let first = past.event(find_sender(past, sender).unwrap_or(sender));
    let is_reply = find_request(past, root).is_some() && !past.scene.steps.is_late(root);
    // Just before a witness, the lack of a reaction may be the fault.
    let is_far = distance > 2 * RARE_DISTANCE;
    first.t == 0 && matches!(&*first.kind, "boot" | "stand") || is_reply && is_far && !has_effect(past, root)
}

/// Returns whether the sentences of other steps say all that this one would.
fn is_told_elsewhere(past: Past<'_>, root: Row) -> bool {
    let event = past.event(root);
    let steps = &past.scene.steps;
    let reports = steps
        .rows(root)
        .any(|row| past.event(row).is_own() && !novelty::is_incidental(past, row));
    match &*event.kind {
        // The sender's sentence says that its message was lost.
        "drop" => true,
        // A node's sentences have what its clients asked and were told.
        _ if event.client.is_some() => !reports && steps.list_telling_records(root).is_empty(),
        // That nodes start, and connections open, shows in what they do next.
        "boot" => !reports,
        // A replicated log reports all that matters, so a write without a report is housekeeping.
        "timer"
            if steps.has_log
                && steps
                    .members(root)
                    .all(|row| matches!(&*past.event(row).kind, "write" | "sync-start")) =>
        {
            steps.describe_reported(root).is_empty()
        }
        "timer" => event.t == 0 && !reports && steps.members(root).all(|row| past.event(row).kind != "send"),
        _ if past.is_resent(root) => !has_effect(past, root),
        _ => past.name_kind(root) == "connect" && steps.members(root).any(|row| past.name_kind(row) == "accept"),
    }
}

/// If a node acts on a message, returns those that it took in silently just before, such as the rest of a quorum.
fn list_awaited(past: Past<'_>, root: Row) -> Vec<Row> {
    let steps = &past.scene.steps;
    let acts = past.event(root).kind == "deliver" && (root == past.focus || steps.members(root).next().is_some());
    let Some(node) = past.node_of(root).filter(|_| acts) else {
        return Vec::new();
    };
    // The reply to a single peer rests on that peer's message alone.
    let mut sends = steps.of_kind(root, "send").peekable();
    if sends.peek().is_some() && sends.all(|row| past.peer_of(row) == past.peer_of(root)) {
        return Vec::new();
    }
    // If the message is a reply, only what came after its request belongs to the round.
    let asked = find_request(past, root);
    let arrivals = past
        .until(root)
        .latest(node, &["deliver"])
        .skip(1)
        .take(2 * REPLIES_MAX);
    let arrivals = arrivals.take_while(|row| Some(*row) > asked);
    let alike = arrivals.filter(|row| asked.is_none() || past.name_kind(*row) == past.name_kind(root));
    alike
        .filter(|row| steps.members(*row).next().is_none())
        .take(REPLIES_MAX)
        .collect()
}

/// Says so if a node acts on the first reply to a broadcast, since a reader cannot see that no other was left out.
fn note_first_reply(past: Past<'_>, root: Row) -> Option<String> {
    let steps = &past.scene.steps;
    // A replicated log reports its votes and acknowledgements itself.
    if steps.has_log || steps.members(root).next().is_none() {
        return None;
    }
    // Of three nodes, a node and any one of its peers are a majority.
    if past.nodes().len() == 3 && past.peer_of(root) != past.node_of(root) {
        return None;
    }
    let request = find_request(past, root)?;
    let asked = steps.root(request);
    let is_broadcast = steps
        .members(asked)
        .any(|row| past.name_kind(row) == past.name_kind(request) && past.peer_of(row) != past.peer_of(request));
    let kind = past.name_kind(root);
    let arrivals = past.until(root).latest(past.node_of(root)?, &["deliver"]).skip(1);
    let is_first = arrivals
        .take_while(|row| *row > asked)
        .all(|row| past.name_kind(row) != kind);
    (is_broadcast && is_first).then(|| format!("the first {kind} since #{}", past.event(asked).seq))
}

/// If this step handles a reply, returns the node's send of the request.
fn find_request(past: Past<'_>, root: Row) -> Option<Row> {
    let mut replied = find_sender(past, root).filter(|_| past.event(root).kind == "deliver")?;
    // The peer may have waited for its disk.
    if past.event(replied).kind == "sync" {
        replied = find_sender(past, replied)?;
    }
    let request = past.scene.timeline.cause(replied)?;
    (past.event(replied).kind == "deliver" && past.node_of(request) == past.node_of(root)).then_some(request)
}
