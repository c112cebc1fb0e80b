//! Leader Completeness: an entry committed in a term is in the logs of the leaders of all later terms (Raft figure 3,
//! §5.4).
//!
//! The check is stateless and reads the global record of commits. It runs when a node wins an election. Because the
//! leader of an old term may learn of a commit late, it also runs against the leaders of later terms on each new
//! commit.

use super::PropertyInfo;
use super::ghost::{Ghost, LogPosition};
use super::names::describe_entry;
use super::violation::{PropertyResult, Step, Violation};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "leader-completeness",
    about: "a leader's log holds every entry that was committed in an earlier term",
    source: "Raft figure 3 and section 5.4; etcd LeaderCompletenessInv; Vanlightly LeaderHasAllAckedValues",
};

/// Checks that the new leader of `term` holds every entry committed in earlier terms.
pub fn won(ghost: &Ghost, step: Step, term: u64) -> PropertyResult {
    let index = ghost.committed_before_term(term);
    let Some(committed) = ghost.committed(index) else {
        return Ok(());
    };
    if ghost.node(step.node).log.holds(index, committed.mark) {
        return Ok(());
    }
    Err(incomplete(
        ghost,
        step,
        step.node,
        term,
        index,
        committed.mark,
        committed.leader_term,
    ))
}

/// Checks that leaders of later terms hold the entry at `index`, which is in the node's log and about to be committed.
pub fn committed(ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
    let node = ghost.node(step.node);
    if index <= ghost.committed_last() {
        return Ok(());
    }
    let mark = node
        .log
        .mark(index)
        .expect("a commit index within the log was checked by index-order");
    for (other, leader) in ghost.nodes() {
        if leader.leads() && leader.role_term > node.role_term && !leader.log.holds(index, mark) {
            return Err(incomplete(
                ghost,
                step,
                other,
                leader.role_term,
                index,
                mark,
                node.role_term,
            ));
        }
    }
    Ok(())
}

#[cold]
fn incomplete(
    ghost: &Ghost,
    step: Step,
    leader: u32,
    term: u64,
    index: u64,
    mark: LogPosition,
    leader_term: u64,
) -> Box<Violation> {
    let message = format!(
        "n{leader}, leader of term {term}, lacks entry {index} of term {}, which the leader of term {leader_term} \
         committed; its log {}.",
        mark.term,
        describe_entry(&ghost.node(leader).log, index, mark)
    );
    step.broken(INFO.name, "lacks-committed-entry", message)
        .in_term(term)
        .at_index(index)
        .with_nodes([leader])
}
