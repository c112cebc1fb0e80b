//! A leader hands over to a member that has everything: it tells a member to stand for election only once the member's
//! log is its own (thesis §3.10, step 2). Told earlier, the member loses the election, and the group is without a
//! leader for nothing.
//!
//! Not asked of a member that has lost its disk, or is in a later term than the leader: see [`LeaderProgress::holds`].

use super::PropertyInfo;
use super::ghost::Ghost;
use super::leader_progress::LeaderProgress;
use super::violation::{Step, Verdict};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "transfer-when-caught-up",
    about: "a leader tells only a member that holds its whole log to stand for election",
    source: "thesis section 3.10",
};

/// The node of this step, as leader of `term`, has told `member` to stand.
pub fn ordered(ghost: &Ghost, progress: &LeaderProgress, step: Step, term: u64, member: u32) -> Verdict {
    let leader = ghost.node(step.node);
    let last = leader.log.last();
    let (rule, message) = if !leader.leads() || leader.role_term != term {
        let message = format!(
            "node {}, which does not lead term {term}, told node {member} to stand for election.",
            step.node
        );
        ("not-the-leader", message)
    } else if !progress.holds(ghost, step, member, last) {
        let message = format!(
            "node {}, leader of term {term}, told node {member} to stand for election, whose disk does not hold its log up to entry {last}.",
            step.node
        );
        ("told-too-early", message)
    } else {
        return Ok(());
    };
    let violation = step.broken(INFO.name, rule, message);
    Err(violation.in_term(term).at_index(last).with_nodes([member]))
}
