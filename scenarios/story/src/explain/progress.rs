//! Where a cluster is stuck: a member that stays behind, a request that is never answered, or a leader that has
//! committed nothing yet or gives up.

use super::elections;
use super::evidence::Evidence;
use super::folded::abridge;
use super::past::Past;
use super::phrases::{self, MATCH_INDEX, carried, is_message};
use super::steps::listed;
use super::table::membership;
use crate::timeline::Row;
use crate::timeline::state::DisplayStatus;
use simulator::trace::events::TracedRole;
use std::collections::{BTreeMap, BTreeSet};

/// Returns a step, the fate of the messages it sent, and the fate of the immediate replies.
fn round_trips(past: Past<'_>, root: Row) -> impl Iterator<Item = Row> {
    let with_replies = move |arrival| past.outcomes(arrival).chain([arrival]);
    past.outcomes(root).flat_map(with_replies).chain([root])
}

/// Reports a node that has campaigned, and whose last redirect sent a client to a node that was not the leader.
pub(crate) fn stale_redirect(past: Past<'_>, node: usize) -> Option<Evidence> {
    let mut sends = past.since_start(node, &["send"]);
    let row = sends.find(|row| is_message(past.event(*row), &["not-leader"]))?;
    sends.find(|row| is_message(past.event(*row), &["pre-vote", "request-vote"]))?;
    let named = format!("n{}", carried(past.event(row), "/reply/not-leader/leader")?);
    let other = past.nodes().find(|other| past.name(*other) == named)?;
    let (name, ago) = (past.name(node), past.ago(row));
    let remark = format!("{name} told a client {ago} that {named} was the leader, which it was not");
    (!past.until(row).state(other).leads()).then(|| Evidence::new([], Some(remark)))
}

/// Describes the traffic between a leader and the running member that is furthest behind it.
pub(crate) fn laggard(past: Past<'_>, leader: usize, members: &BTreeSet<usize>) -> Option<Evidence> {
    let position = |node: usize| (elections::last(past.scene, node, past.focus), past.state(node).commit);
    let behind = |node: &usize| past.state(*node).is_up() && position(*node) < position(leader);
    let node = members
        .iter()
        .copied()
        .filter(behind)
        .min_by_key(|node| position(*node))?;
    let changed = past
        .latest(node, &["append", "truncate", "install", "recovered"])
        .next()?;
    // For each type of message, its last arrival and the number of arrivals.
    let mut types: BTreeMap<String, (Row, usize)> = BTreeMap::new();
    let since = past.exchange(leader, node).take_while(|row| *row > changed);
    for row in since.filter(|row| past.event(*row).kind == "deliver") {
        let name = phrases::plain(&past.event(row).fields.text("type").unwrap_or_default());
        types.entry(name).or_insert((row, 0)).1 += 1;
    }
    let counts: Vec<String> = types
        .iter()
        .map(|(name, (_, count))| format!("{name} × {count}"))
        .collect();
    let remark = format!(
        "{}'s log has not grown for {}; in that time it and {} exchanged {}",
        past.name(node),
        past.age(changed),
        past.name(leader),
        if counts.is_empty() {
            "nothing".to_owned()
        } else {
            listed(&counts)
        }
    );
    let highest = past.highest_ack(leader, node, MATCH_INDEX).map(|(_, row)| row);
    let appended = past.latest(leader, &["append"]).next();
    let landmarks = [Some(changed), highest, appended].into_iter().flatten();
    let recent = types.into_values().map(|(last, _)| last);
    Some(Evidence::new(recent.chain(landmarks), Some(remark)))
}

/// Follows the oldest request that a running node has not answered since it arrived.
pub(crate) fn unanswered(past: Past<'_>, members: &BTreeSet<usize>) -> Option<Evidence> {
    let oldest = |&node: &usize| {
        let (mut answered, mut oldest) = (BTreeSet::new(), None);
        for row in past.since_start(node, &["request", "send"]) {
            let client = past.peer_of(row).filter(|lane| !past.nodes().contains(lane));
            let Some(id) = client.and_then(|client| Some((client, carried(past.event(row), "/sequence")?))) else {
                continue;
            };
            if past.event(row).kind == "send" {
                answered.insert(id);
            } else if !answered.contains(&id) {
                oldest = Some((row, node));
            }
        }
        oldest
    };
    let (row, node) = members.iter().filter_map(oldest).min()?;
    let (name, seq, age) = (past.name(node), past.event(row).seq, past.age(row));
    let remark = format!("{name} has not answered request #{seq}, which arrived {age} ago");
    Some(Evidence::new(round_trips(past, row), Some(remark)))
}

/// Reports a leader that has committed none of the entries of its own term.
pub(crate) fn uncommitted_term(past: Past<'_>, node: usize) -> Option<Evidence> {
    let state = past.state(node);
    let log = &past.scene.lives[node].log_at(past.focus).filter(|_| state.leads())?;
    let own = log.terms.iter().position(|(term, _)| *term == state.term)?;
    let before = own.checked_sub(1).map_or(log.start.index, |span| log.terms[span].1);
    // If the log starts within this term, an entry of the term is in the snapshot, and so is committed.
    (state.commit <= before && log.start.term != state.term).then_some(())?;
    let remark = format!(
        "{} has committed nothing in its own term, which begins at entry {}: its commit index is {}",
        past.name(node),
        before.saturating_add(1),
        state.commit
    );
    Some(Evidence::new([], Some(remark)))
}

/// Describes the circumstances if a leader steps down in this step without entering a later term.
pub(crate) fn step_down(past: Past<'_>, root: Row) -> Option<String> {
    let node = past.node_of(root)?;
    let (before, after) = (past.until(root), past.until(past.scene.steps.end(root)));
    let (was, is) = (before.state(node), after.state(node));
    if is.stand != DisplayStatus::Role(TracedRole::Follower) || is.term != was.term {
        return None;
    }
    if is_message(past.event(root), &["vote-reply"]) && is.last > was.last {
        return Some("it acts as the new leader and steps down within this one step".to_owned());
    }
    was.leads().then_some(())?;
    if let member @ ("learner" | "non-member") = membership(after, node) {
        return Some(format!("it steps down as a {member} in its own configuration"));
    }
    let heard = |peer| {
        Some(format!(
            "{} for {}",
            past.name(peer),
            before.age(before.received(node, peer).next()?)
        ))
    };
    let others = past.nodes().filter(|peer| Some(*peer) != past.peer_of(root));
    let silences = abridge(others.filter_map(heard).collect(), "nodes");
    (!silences.is_empty()).then(|| format!("it steps down, not having heard from {}", listed(&silences)))
}
