//! Finds the steps that may show a mistake in any protocol, from the shape of the trace alone.
//!
//! The causal chain has only the last message before each step. A node that went wrong usually did so on something
//! that it had heard, written or decided before: the other replies of a quorum, the same message a second time, a value
//! that it took in, or a write that a crash undid.

use super::evidence::Evidence;
use super::ingredients;
use super::narrative::{Involved, last_hops};
use super::own_clues;
use super::past::Past;
use super::phrases;
use super::steps::listed;
use super::suspects::has_text;
use crate::timeline::Row;
use simulator::trace::events::Violated;
use std::collections::BTreeSet;

/// The maximum number of a node's steps that are searched for a suspect, counted from the explained one.
const SEARCHED_MAX: usize = 5_000;
/// The maximum number of other replies to one request, and of earlier copies of one message.
const REPLIES_MAX: usize = 4;
/// The maximum number of restarts over a page cache that are searched, counted from the explained step.
const RESTARTS_MAX: usize = 3;
/// The number of hops by which a value is followed back from the step that took it in.
const VALUE_HOPS: usize = 2;

/// Collects the clues. `cast` holds the nodes involved.
pub(crate) fn find(past: Past<'_>, named: &Involved, cast: &BTreeSet<usize>) -> Evidence {
    let mut found = Evidence::default();
    let root = past.scene.units.root(past.focus);
    found.add(repetition(past, root));
    found.add(insistence(past, root).filter(|_| past.is_failure()));
    for &node in cast {
        found.events.extend(lost_writes(past, node));
        found.events.extend(trace_cache(past, node));
    }
    let is_known = |violated: &Violated| !ingredients::of_property(&violated.property).is_empty();
    if past.is_failure() && !past.scene.violated.as_ref().is_some_and(is_known) {
        found.events.extend(precedent(past, root));
    }
    // A wrong answer is noticed at the client, and is the fault of the node that sent it.
    let culprit = past.node_of(root).or_else(|| past.peer_of(root));
    for &node in cast {
        let is_named = culprit == Some(node) || past.is_failure() && named.nodes.contains(&node);
        found.add([own_clues::find(past, node, culprit == Some(node))]);
        // The reports of a replicated log say more than its messages do, and `narrative` has followed them.
        if !past.scene.tells.log {
            found.events.extend(follow_suspects(past, node, is_named));
        }
    }
    found
}

/// Reports that the message of this step had arrived before, since the node last acted on its own or changed its role.
fn repetition(past: Past<'_>, root: Row) -> Option<Evidence> {
    let (event, node) = (past.event(root), past.node_of(root)?);
    (event.kind == "deliver").then_some(())?;
    let before = past.until(root);
    let since = before.latest(node, &["timer", "role", "stand", "restart"]).next();
    let arrivals = before
        .received(node, past.peer_of(root)?)
        .take_while(|row| Some(*row) > since);
    let content = event.fields.value("message")?;
    let copies = arrivals.filter(|row| past.event(*row).fields.value("message").as_ref() == Some(&content));
    let copies: Vec<Row> = copies.collect();
    (copies.len() > 1).then_some(())?;
    let shown = &copies[..copies.len().min(REPLIES_MAX)];
    let numbers: Vec<String> = shown
        .iter()
        .rev()
        .map(|row| format!("#{}", past.event(*row).seq))
        .collect();
    let remark = format!(
        "{} received an identical {} from {} {}{} {}",
        past.name(node),
        phrases::plain(&event.fields.text("type")?),
        past.name(past.peer_of(root)?),
        if copies.len() == 2 {
            "twice".to_owned()
        } else {
            format!("{} times", copies.len())
        },
        if shown.len() < copies.len() {
            ", most recently in"
        } else {
            ", in"
        },
        listed(&numbers)
    );
    let sends = shown.iter().filter_map(|row| past.scene.timeline.cause(*row));
    Some(Evidence::new(shown.iter().copied().chain(sends), Some(remark)))
}

/// Reports that this step answers a reply by sending the very request to which it was the reply.
fn insistence(past: Past<'_>, root: Row) -> Option<Evidence> {
    let units = &past.scene.units;
    let request = find_request(past, root)?;
    // Two messages count as the same if they read the same: a request may get a new serial number each time.
    let words = |row: Row| phrases::name_message(&past.event(row).restore(), &units.ingredients);
    let is_again = |row: &Row| {
        past.event(*row).kind == "send" && past.peer_of(*row) == past.peer_of(root) && words(*row) == words(request)
    };
    units.members(root).find(is_again)?;
    let remark = format!(
        "{} sent {} {} in #{}, and on getting the reply to that, sends it again",
        past.name(past.node_of(root)?),
        past.name(past.peer_of(root)?),
        words(request),
        past.event(units.root(request)).seq
    );
    Some(Evidence::new([request], Some(remark)))
}

/// If a node answers a client, or fails, in a step that no other node began, finds the last replies that it had got to
/// the kind of request that it sends there. What it believed of the others rests on them.
pub(crate) fn find_last_replies(past: Past<'_>) -> Option<Evidence> {
    let (units, root) = (&past.scene.units, past.deciding_step());
    let node = past
        .node_of(root)
        .filter(|_| past.is_failure() && past.event(root).kind == "request")?;
    let asks = |row: &Row| past.event(*row).kind == "send" && !past.is_answer(*row);
    let kind = past.name_kind(units.members(root).find(asks)?);
    let is_reply = |row: &Row| find_request(past, *row).is_some_and(|request| past.name_kind(request) == kind);
    let before = past.until(root);
    let last_of = |peer| before.received(node, peer).take(SEARCHED_MAX).find(is_reply);
    let replies: BTreeSet<Row> = past.nodes().filter_map(last_of).collect();
    let describe = |row: &Row| {
        let (sender, seq) = (past.name(past.peer_of(*row)?), past.event(*row).seq);
        Some(format!("{sender} {} before (#{seq})", before.age(*row)))
    };
    let replies: Vec<Row> = replies.into_iter().rev().take(REPLIES_MAX).collect();
    let told: Vec<String> = replies.iter().filter_map(describe).collect();
    told.first()?;
    let remark = format!(
        "{} sends {kind} in #{}; its last replies to an earlier one came from {}",
        past.name(node),
        past.event(root).seq,
        listed(&told)
    );
    Some(Evidence::new(replies, Some(remark)))
}

/// Returns the last step in which the node handled the same kind of event, which shows what it does otherwise.
fn precedent(past: Past<'_>, root: Row) -> Option<Row> {
    let (event, node) = (past.event(root), past.node_of(root)?);
    let is_alike = |row: &Row| {
        let other = past.event(*row);
        *row < root && other.kind == event.kind && other.fields.text("type") == event.fields.text("type")
    };
    past.since_start(node, &["timer", "deliver", "request"]).find(is_alike)
}

/// Returns a node's last crash if it lost or tore writes, and the first and the last of those writes.
fn lost_writes(past: Past<'_>, node: usize) -> Vec<Row> {
    let Some(crash) = past.latest(node, &["crash"]).next() else {
        return Vec::new();
    };
    let losses = past.scene.units.members(crash).map(|row| past.event(row));
    let losses = losses.filter(|event| matches!(&*event.kind, "lost" | "torn"));
    let writes: BTreeSet<u64> = losses.filter_map(|event| event.fields.number("write")).collect();
    let ends = writes.first().into_iter().chain(writes.last());
    let rows = ends.filter_map(|seq| past.scene.row_of(*seq).ok());
    rows.chain(writes.first().map(|_| crash)).collect()
}

/// Returns a node's last restart over data that it did not make durable, with the steps that left the data there and
/// took it away, and its last loss of file names.
fn trace_cache(past: Past<'_>, node: usize) -> Vec<Row> {
    let is_unsaved = |row: &Row| {
        let mut members = past
            .scene
            .units
            .members(past.scene.units.root(*row))
            .map(|row| past.event(row));
        !members.any(|event| event.kind == "squall:boot-sync" && event.fields.number("bytes") == Some(0))
    };
    let mut rows: Vec<Row> = past.latest(node, &["renames-lost"]).take(1).collect();
    if let Some(found) = past
        .latest(node, &["squall:cache-found"])
        .take(RESTARTS_MAX)
        .find(is_unsaved)
    {
        let before = past.until(found);
        let started = before.latest(node, &["restart"]).nth(1);
        rows.push(found);
        rows.extend(before.latest(node, &["squall:cache-kept"]).next());
        rows.extend(
            before
                .latest(node, &["squall:phantoms"])
                .next()
                .filter(|row| Some(*row) > started),
        );
        let losses = past.latest(node, &["squall:phantoms-gone", "squall:power-cut"]);
        rows.extend(losses.take_while(|row| *row > found).last());
    }
    rows
}

/// Returns the steps in which a node first heard of each suspect text and, if the violation names the node, the last
/// steps whose messages had a suspect number.
fn follow_suspects(past: Past<'_>, node: usize, is_named: bool) -> Vec<Row> {
    let suspects = &past.scene.units.suspects;
    let arrivals = past.latest(node, &["deliver", "request"]).take(SEARCHED_MAX);
    let content = |row: Row| Some((row, past.event(row).fields.value("message")?));
    let (mut firsts, mut numbered) = (vec![None; suspects.texts.len()], Vec::new());
    for (row, message) in arrivals.filter_map(content) {
        for (first, text) in firsts.iter_mut().zip(&suspects.texts) {
            if has_text(&message, text) {
                *first = Some(row);
            }
        }
        if is_named && numbered.len() < 2 && suspects.has_number(&message) {
            numbered.push(row);
        }
    }
    let follow = |row| last_hops(past.scene, past.scene.units.chain(row, false).0, VALUE_HOPS);
    firsts.into_iter().flatten().flat_map(follow).chain(numbered).collect()
}

/// If this step handles a reply, returns the node's send of the request.
fn find_request(past: Past<'_>, root: Row) -> Option<Row> {
    let (timeline, units) = (past.scene.timeline, &past.scene.units);
    let sent_for = |step: Row| timeline.cause(step).filter(|_| past.event(step).kind == "deliver");
    let mut replied = units.root(sent_for(root)?);
    // The peer may have waited for its disk.
    if past.event(replied).kind == "sync" {
        replied = units.root(timeline.cause(replied)?);
    }
    sent_for(replied).filter(|request| past.node_of(*request) == past.node_of(root))
}

/// If this step handles a reply, returns the earlier replies to the same broadcast, which complete its quorum.
pub(crate) fn other_replies(past: Past<'_>, root: Row) -> Vec<Row> {
    let Some((node, request)) = past.node_of(root).zip(find_request(past, root)) else {
        return Vec::new();
    };
    let (units, field) = (&past.scene.units, |row: Row, name| past.event(row).fields.value(name));
    let arrivals = past.until(root).latest(node, &["deliver"]);
    let alike = arrivals
        .take_while(|row| *row > units.root(request))
        .filter(|row| *row != root && field(*row, "type") == field(root, "type"));
    let replies = alike.filter_map(|row| Some((row, find_request(past, row)?)));
    let replies: Vec<(Row, Row)> = replies
        .filter(|(_, sent)| units.root(*sent) == units.root(request))
        .collect();
    // One step may broadcast many requests, such as one per slot. If none is the same, each peer got its own version.
    let is_same = |sent: Row| field(sent, "message") == field(request, "message");
    let is_broadcast = units
        .members(units.root(request))
        .any(|row| row != request && past.event(row).kind == "send" && is_same(row));
    let belongs =
        |(row, sent): &(Row, Row)| is_same(*sent) || !is_broadcast && past.peer_of(*row) != past.peer_of(root);
    replies
        .into_iter()
        .filter(belongs)
        .map(|(row, _)| row)
        .take(REPLIES_MAX)
        .collect()
}
