//! The committed log is immutable: a node never removes a committed entry, nor loses one in a restart (Raft §5.4.3).
//!
//! The check is stateless, but the exact rule is subtle, because a *correct* node may remove a committed entry. A node
//! that lags in an old term can hold an entry, truncate it at the request of an old leader that lacks it, and only
//! later learn of the new term in which that entry was committed. A truncation is therefore a violation
//!
//! - if it is at or below the node's own commit index; or
//! - if the node holds a committed entry there and has reached the term of the leader that committed it, since every
//!   leader it can follow from then on holds that entry.
//!
//! A restart must recover every entry that is durable, committed, and not truncated in memory since the last boot,
//! whatever happened to unsynced writes. This catches a disk that ignores a sync.
//!
//! Truncations on disk are not checked separately. Each follows one in memory, possibly so late that the node's term
//! and the committed log have advanced. `committed-durable` notices any entry that is wrongly removed.

use super::PropertyInfo;
use super::ghost::{Ghost, LogPosition};
use super::names::ends_at;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "committed-immutable",
    about: "a node never removes, or loses at a restart, an entry that it holds and must know to be committed",
    source: "Raft section 5.4.3; CCF CommittedLogAppendOnlyProp",
};

/// Checks that the node may truncate its in-memory log at `from`, which is within the log.
pub fn truncated(ghost: &Ghost, step: Step, from: u64) -> PropertyResult {
    let node = ghost.node(step.node);
    if from <= node.commit {
        let commit = node.commit;
        let message = format!(
            "n{} removed its entries from {from} on, although it had committed up to entry {commit}.",
            step.node
        );
        return Err(step
            .broken(INFO.name, "truncated-own-commit", message)
            .in_term(node.term)
            .at_index(from)
            .about_entries([commit]));
    }
    // Matching logs share a prefix, so if any later entry is held and committed, this one is too.
    let Some(committed) = ghost.committed(from) else {
        return Ok(());
    };
    if committed.leader_term > node.term || !node.log.holds(from, committed.mark) {
        return Ok(());
    }
    let message = format!(
        "n{}, in term {}, removed its entries from {from} on, although entry {from} of term {} was committed by the \
         leader of term {}.",
        step.node, node.term, committed.mark.term, committed.leader_term
    );
    Err(step
        .broken(INFO.name, "truncated-committed", message)
        .in_term(node.term)
        .at_index(from))
}

/// Returns the last committed position that the node must recover when it boots.
pub fn survivor(ghost: &Ghost, step: Step) -> Option<(u64, LogPosition)> {
    let node = ghost.node(step.node);
    let untouched = node.truncated_from.saturating_sub(1);
    let index = node.durable_log.last().min(untouched).min(ghost.committed_last());
    let mark = ghost.committed(index)?.mark;
    node.durable_log.holds(index, mark).then_some((index, mark))
}

/// Checks that a node that has just booted still holds `survivor`.
pub fn booted(ghost: &Ghost, step: Step, survivor: Option<(u64, LogPosition)>) -> PropertyResult {
    let Some((index, mark)) = survivor else { return Ok(()) };
    let log = &ghost.node(step.node).log;
    if log.holds(index, mark) {
        return Ok(());
    }
    let message = format!(
        "n{} restarted without entry {index} of term {}, which is committed and was on its disk; its log {}.",
        step.node,
        mark.term,
        ends_at(log.last())
    );
    Err(step
        .broken(INFO.name, "lost-at-restart", message)
        .in_term(mark.term)
        .at_index(index))
}
