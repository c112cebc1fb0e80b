//! State Machine Safety: no two nodes commit or apply different entries at the same index (Raft figure 3, §5.4.3).
//!
//! The check is stateless and reads the global record of commits, where the first commit of an index is final. It
//! compares hash chains, so checking one index covers all earlier ones.

use super::PropertyInfo;
use super::ghost::{Ghost, chain_next};
use super::names::{describe_entry, name_holders};
use super::observation::EntryMark;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "state-machine-safety",
    about: "once an entry is committed at an index, no node ever commits or applies a different one there",
    source: "Raft figure 3 and section 5.4.3; etcd and CCF LogInv; Vanlightly NoLogDivergence",
};

/// Checks that the node's log, which it is about to commit up to `index`, matches the committed log.
pub fn committed(ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
    let shared = index.min(ghost.committed_last());
    let Some(first) = ghost.committed(shared) else {
        return Ok(());
    };
    let log = &ghost.node(step.node).log;
    if log.holds(shared, first.mark) {
        return Ok(());
    }
    let message = format!(
        "n{} committed up to entry {index}, but its log {}, where the leader of term {} had committed an entry of term \
         {}{}.",
        step.node,
        describe_entry(log, shared, first.mark),
        first.leader_term,
        first.mark.term,
        name_holders(ghost, shared, first.mark)
    );
    Err(step
        .broken(INFO.name, "committed-another-entry", message)
        .in_term(first.mark.term)
        .at_index(shared))
}

/// Checks that `entry`, applied at or below the node's commit index, is the committed one.
pub fn applied(ghost: &Ghost, step: Step, entry: &EntryMark) -> PropertyResult {
    let index = entry.index;
    let first = ghost
        .committed(index)
        .expect("an applied entry is committed, as apply-order checked");
    let before = ghost
        .committed_mark(index - 1)
        .expect("the record of commits has no holes");
    if chain_next(before.chain, entry.term, entry.digest) == first.mark.chain {
        return Ok(());
    }
    let message = format!(
        "n{} applied an entry {index} of term {} that is not the committed entry {index} of term {}{}.",
        step.node,
        entry.term,
        first.mark.term,
        name_holders(ghost, index, first.mark)
    );
    Err(step
        .broken(INFO.name, "applied-another-entry", message)
        .in_term(entry.term)
        .at_index(index))
}

/// Checks that a snapshot about to be installed, in memory or on disk, has the term of the committed entry at `index`.
pub fn installed(ghost: &Ghost, step: Step, index: u64, term: u64) -> PropertyResult {
    let first = ghost
        .committed_mark(index)
        .expect("a snapshot of committed entries was checked by index-order");
    if first.term == term {
        return Ok(());
    }
    let message = format!(
        "n{} installed a snapshot up to entry {index} of term {term}, but the committed entry {index} is of term {}.",
        step.node, first.term
    );
    Err(step
        .broken(INFO.name, "installed-another-entry", message)
        .in_term(term)
        .at_index(index))
}
