//! A group quiesces, stopping heartbeats and elections, only when the leader's whole log is committed and on every
//! member's disk. Otherwise a lagging member would never catch up.
//!
//! Members that lost their disk or are in a later term than the leader are exempt: see [`LeaderProgress::holds`].

use super::PropertyInfo;
use super::ghost::Ghost;
use super::leader_progress::LeaderProgress;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "quiet-when-settled",
    about: "a leader lets its group go quiet only when its whole log is committed and on every member's disk",
    source: "CockroachDB replica quiescence; TiKV hibernated regions",
};

/// Checks that the node, as leader of `term`, may tell `member` to quiesce.
pub fn ordered(ghost: &Ghost, progress: &LeaderProgress, step: Step, term: u64, member: u32) -> PropertyResult {
    let leader = ghost.node(step.node);
    let last = leader.log.last();
    let (rule, what) = if leader.commit < last {
        let what = format!("it had committed only up to entry {} of {last}", leader.commit);
        ("uncommitted", what)
    } else if !progress.holds(ghost, step, member, last) {
        let what = format!("the disk of n{member} did not hold its log up to entry {last}");
        ("member-behind", what)
    } else {
        return Ok(());
    };
    let message = format!(
        "n{}, leader of term {term}, let the group go quiet although {what}.",
        step.node
    );
    let violation = step.broken(INFO.name, rule, message);
    Err(violation.in_term(term).at_index(last).with_nodes([member]))
}
