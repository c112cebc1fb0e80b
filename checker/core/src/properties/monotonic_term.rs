//! Terms never decrease: in a node's memory, on its disk, across a restart, or along its log (Raft §5.1).
//!
//! A log also never holds an entry from a term that its node has not entered. The check is stateless and uses the
//! mirrored term.

use super::PropertyInfo;
use super::ghost::Ghost;
use super::observation::EntryMark;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "monotonic-term",
    about: "a node's term never falls, in memory, on disk or over a restart, nor do terms along its log",
    source: "Raft section 5.1; CCF MonotonicTermProp, MonoTermInv and MonoLogInv",
};

/// Checks the current term that the node reports.
pub fn entered(ghost: &Ghost, step: Step, term: u64) -> PropertyResult {
    let before = ghost.node(step.node).term;
    if term >= before {
        return Ok(());
    }
    let message = format!("n{} went from term {before} back to term {term}.", step.node);
    Err(step.broken(INFO.name, "term-fell", message).in_term(term))
}

/// Checks a term that is about to become durable.
pub fn durable(ghost: &Ghost, step: Step, term: u64) -> PropertyResult {
    let before = ghost.node(step.node).durable.term;
    if term >= before {
        return Ok(());
    }
    let message = format!(
        "the disk of n{} held term {before}, and now holds term {term}.",
        step.node
    );
    Err(step.broken(INFO.name, "durable-term-fell", message).in_term(term))
}

/// Checks the term that the node recovers at boot.
pub fn booted(ghost: &Ghost, step: Step, term: u64) -> PropertyResult {
    let before = ghost.node(step.node).durable.term;
    if term >= before {
        return Ok(());
    }
    let message = format!(
        "n{} restarted in term {term}, although its disk had held term {before}.",
        step.node
    );
    Err(step.broken(INFO.name, "term-lost-at-restart", message).in_term(term))
}

/// Checks the term of an entry that the node is about to append or recover.
pub fn appended(ghost: &Ghost, step: Step, entry: &EntryMark) -> PropertyResult {
    let node = ghost.node(step.node);
    let EntryMark { index, term, .. } = *entry;
    let before = node.log.last_mark().term;
    let (rule, message) = if term < before {
        (
            "log-term-fell",
            format!(
                "n{} holds entry {index} of term {term} after entry {} of the later term {before}.",
                step.node,
                node.log.last()
            ),
        )
    } else if term > node.term {
        let current = node.term;
        (
            "entry-of-a-later-term",
            format!(
                "n{}, in term {current}, holds entry {index} of the later term {term}.",
                step.node
            ),
        )
    } else {
        return Ok(());
    };
    Err(step.broken(INFO.name, rule, message).in_term(term).at_index(index))
}
