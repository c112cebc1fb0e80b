//! A leader tells a transfer target to campaign only once the target holds its whole log (thesis §3.10, step 2). Any
//! earlier, the target loses the election and the group is needlessly left without a leader.
//!
//! Members that lost their disk or are in a later term than the leader are exempt: see [`LeaderProgress::holds`].

use super::PropertyInfo;
use super::ghost::Ghost;
use super::leader_progress::LeaderProgress;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "transfer-when-caught-up",
    about: "a leader tells a member to campaign only if it holds the leader's whole log",
    source: "thesis section 3.10",
};

/// Checks that the node, as leader of `term`, may tell `member` to campaign.
pub fn ordered(ghost: &Ghost, progress: &LeaderProgress, step: Step, term: u64, member: u32) -> PropertyResult {
    let leader = ghost.node(step.node);
    let last = leader.log.last();
    let (rule, message) = if !leader.leads() || leader.role_term != term {
        let message = format!(
            "n{}, which does not lead term {term}, told n{member} to campaign.",
            step.node
        );
        ("not-the-leader", message)
    } else if !progress.holds(ghost, step, member, last) {
        let message = format!(
            "n{}, leader of term {term}, told n{member} to campaign before the disk of n{member} held the \
             leader's log up to entry {last}.",
            step.node
        );
        ("told-too-early", message)
    } else {
        return Ok(());
    };
    let violation = step.broken(INFO.name, rule, message);
    Err(violation.in_term(term).at_index(last).with_nodes([member]))
}
