//! When a node becomes leader, a quorum of its active configuration has voted for it in that term (Raft §5.2).
//!
//! A vote counts once it has been sent or made durable, including the winner's own. The check runs at the election
//! itself, so it catches a vote that was counted twice or belongs to a different term even if no second leader results.
//! A sole voter asks nobody, and may lead while it writes its vote. `election-safety` notices if it wins that term
//! again after a crash.

use super::PropertyInfo;
use super::ghost::Ghost;
use super::names::names;
use super::one_durable_vote::OneDurableVote;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "elected-by-quorum",
    about: "a leader has the votes of a quorum of its configuration, given in its term",
    source: "Raft section 5.2; raft.tla BecomeLeader",
};

/// Checks that the node has the votes to lead `term`.
pub fn won(ghost: &Ghost, votes: &OneDurableVote, step: Step, term: u64) -> PropertyResult {
    let configuration = ghost.configurations.get(ghost.node(step.node).membership.active());
    let voted = |voter| votes.given(voter, term) == Some(step.node);
    if configuration.decides(voted) || configuration.decides(|voter| voter == step.node) {
        return Ok(());
    }
    let voters: Vec<u32> = ghost
        .nodes()
        .map(|(node, _)| node)
        .filter(|node| voted(*node))
        .collect();
    let votes = match voters[..] {
        [] => "without a vote".to_owned(),
        [one] => format!("with only the vote of n{one}"),
        _ => format!("with only the votes of {}", names(voters.iter().copied())),
    };
    let message = format!(
        "n{} became leader of term {term} {votes}; it needs {}.",
        step.node,
        configuration.name_quorum()
    );
    let violation = step.broken(INFO.name, "too-few-votes", message);
    Err(violation.in_term(term).with_nodes(voters))
}
