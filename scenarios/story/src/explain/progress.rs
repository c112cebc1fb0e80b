//! What a Raft node has failed to get done: to answer a request, to commit in its own term, or to stay the leader.
//! `Past` is the trace up to the explained event, and lists events latest first, by their indices (*rows*).

use super::past::{Evidence, Past};
use super::phrases::{carried, is_message};
use crate::lookup::LookupSet;
use crate::timeline::Row;

/// Follows the oldest request that a running node has not answered since it arrived.
pub(crate) fn unanswered(past: Past<'_>, nodes: impl IntoIterator<Item = usize>) -> Option<Evidence> {
    let mut pending = Vec::new();
    for node in nodes {
        // The walk goes back in time, so it meets an answer before its request. Both have the client's sequence number.
        let mut answered = LookupSet::default();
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
    Some(Evidence::new(past.round_trips(row), Some(remark)))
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

/// Says so if a node wins an election and steps down within this step, since it then reports no role as a leader.
pub(crate) fn note_brief_lead(past: Past<'_>, root: Row) -> Option<String> {
    let node = past
        .node_of(root)
        .filter(|_| is_message(past.event(root), &["vote-reply"]))?;
    let old = past.until(root).state(node);
    let new = past.until(past.scene.steps.end(root)).state(node);
    // A vote makes a log grow only if it wins the election, since a new leader appends an entry.
    let has_won = new.term == old.term && new.last > old.last;
    (has_won && new.name() == "follower")
        .then(|| "it acts as the new leader and steps down within this one step".to_owned())
}
