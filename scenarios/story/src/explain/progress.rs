//! Where a cluster is stuck: a member that stays behind, a request that is never answered, or a leader that has
//! committed nothing yet or gives up. `Past` is the trace up to the explained event, and lists events latest first, by
//! their indices (*rows*). A *step* is a trigger, its *root*, with all that a node did in response.

use super::elections::last_entry;
use super::folded::abridge;
use super::past::{Evidence, Past};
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
    let position = |node: usize| (last_entry(past.scene, node, past.focus), past.state(node).commit);
    let running = members.iter().copied().filter(|node| past.state(*node).is_up());
    let behind = running.filter(|node| position(*node) < position(leader));
    let node = behind.min_by_key(|node| position(*node))?;
    let mut log_changes = past.latest(node, &["append", "truncate", "install", "recovered"]);
    let changed = log_changes.next()?;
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
    // The story gets the last message of each type, and the events that show how far each of the two logs has come.
    let highest = past.highest_ack(leader, node, MATCH_INDEX).map(|(_, row)| row);
    let appended = past.latest(leader, &["append"]).next();
    let landmarks = [Some(changed), highest, appended].into_iter().flatten();
    let recent = types.into_values().map(|(last, _)| last);
    Some(Evidence::new(recent.chain(landmarks), Some(remark)))
}

/// Follows the oldest request that a running node has not answered since it arrived.
pub(crate) fn unanswered(past: Past<'_>, members: &BTreeSet<usize>) -> Option<Evidence> {
    let mut pending = Vec::new();
    for &node in members {
        // The walk goes back in time, so it meets an answer before its request. Both have the client's sequence number.
        let mut answered = BTreeSet::new();
        for row in past.since_start(node, &["request", "send"]) {
            let client = past.peer_of(row).filter(|peer| !past.nodes().contains(peer));
            let Some(id) = client.and_then(|client| Some((client, carried(past.event(row), "/sequence")?))) else {
                continue;
            };
            if past.event(row).kind == "send" {
                answered.insert(id);
            } else if !answered.contains(&id) {
                pending.push((row, node));
            }
        }
    }
    let (row, node) = pending.into_iter().min()?;
    let (name, seq, age) = (past.name(node), past.event(row).seq, past.age(row));
    let remark = format!("{name} has not answered request #{seq}, which arrived {age} ago");
    Some(Evidence::new(round_trips(past, row), Some(remark)))
}

/// Reports a leader that has committed none of the entries of its own term.
pub(crate) fn uncommitted_term(past: Past<'_>, node: usize) -> Option<Evidence> {
    let state = past.state(node);
    let log = &past.scene.lives[node].log_at(past.focus).filter(|_| state.leads())?;
    let own = log.terms.iter().position(|(term, _)| *term == state.term)?;
    // Each term comes with the index of its last entry, so this is the last entry before the leader's term.
    let before = own.checked_sub(1).map_or(log.start.index, |span| log.terms[span].1);
    // If the log starts within this term, an entry of the term is in the snapshot, and so is committed.
    if state.commit > before || log.start.term == state.term {
        return None;
    }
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
    let before = past.until(root);
    let after = past.until(past.scene.steps.end(root));
    let old = before.state(node);
    let new = after.state(node);
    if new.stand != DisplayStatus::Role(TracedRole::Follower) || new.term != old.term {
        return None;
    }
    // A vote makes a log grow only if it wins the election, since a new leader appends an entry.
    if is_message(past.event(root), &["vote-reply"]) && new.last > old.last {
        return Some("it acts as the new leader and steps down within this one step".to_owned());
    }
    if !old.leads() {
        return None;
    }
    if let member @ ("learner" | "non-member") = membership(after, node) {
        return Some(format!("it steps down as a {member} in its own configuration"));
    }
    let silence = |peer| {
        let last_heard = before.received(node, peer).next()?;
        Some(format!("{} for {}", past.name(peer), before.age(last_heard)))
    };
    // If a message triggered this step, its sender has not been silent.
    let others = past.nodes().filter(|peer| Some(*peer) != past.peer_of(root));
    let silences = abridge(others.filter_map(silence).collect(), "nodes");
    (!silences.is_empty()).then(|| format!("it steps down, not having heard from {}", listed(&silences)))
}
