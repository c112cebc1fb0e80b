//! Entries that a leader commits are on the disks of a majority of the voters (Raft §5.3; etcd
//! `CommittedIsDurableInv`).
//!
//! The check is stateless and reads the mirrored disks. It requires a majority of each voter set of the leader's active
//! configuration: both sets while joint, and never learners. The disk of a node that is down counts, but the leader's
//! memory does not. Entries that a faulty disk lost (`Damaged`) count until the end of the run, because the node
//! acknowledged them and a leader may receive that late. If the configuration changes in the same event as the commit,
//! the previous one is also accepted. An entry of an earlier term that is committed already needs no new majority.
//!
//! Only a leader decides that an entry is committed, so no other node may be the first to commit it. `commit-own-term`
//! checks that the leader may commit the entry by counting, and `configuration-of-log` that it uses the right
//! configuration.

use super::PropertyInfo;
use super::configuration::{ConfigurationId, majority};
use super::ghost::{Ghost, LogPosition};
use super::names::names;
use super::observation::At;
use super::violation::{PropertyResult, Step, Violation};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "committed-durable",
    about: "what a leader commits is on the disks of a majority, and nobody commits before a leader does",
    source: "Raft section 5.3; etcd CommittedIsDurableInv and QuorumLogInv; Vanlightly CommittedEntriesReachMajority",
};

/// Checks that the node may advance its commit index to `index`, which is within its log. For a leader, `under` is the
/// configuration in which the entry has a quorum of copies, if any.
pub fn committed(ghost: &Ghost, step: Step, index: u64, under: Option<ConfigurationId>) -> PropertyResult {
    let node = ghost.node(step.node);
    if !node.leads() {
        let first = ghost.committed_last();
        if index <= first {
            return Ok(());
        }
        let (node, role) = (step.node, node.role.name());
        let message = format!(
            "n{node}, a {role}, committed entry {index}, but no leader has committed entry {}.",
            first + 1
        );
        let violation = step.broken(INFO.name, "ahead-of-leaders", message);
        return Err(violation.at_index(index).about_entries([first]));
    }
    if under.is_some() {
        return Ok(());
    }
    let mark = node
        .log
        .mark(index)
        .expect("a commit index within the log was checked by index-order");
    // A leader may learn from a late message what its predecessor has committed, under another configuration.
    if mark.term < node.role_term && index <= ghost.committed_last() {
        return Ok(());
    }
    let under = node.membership.active();
    Err(too_few(ghost, step, "too-few-copies", under, index, mark).in_term(node.role_term))
}

/// Checks at the end of the run that the committed log is still on a majority of disks, in the configuration that
/// committed its last entry.
pub fn at_rest(ghost: &Ghost, at: At) -> PropertyResult {
    let index = ghost.committed_last();
    let Some(committed) = ghost.committed(index) else {
        return Ok(());
    };
    let under = ghost.decided_under;
    if ghost.durable_under(under, index, committed.mark) {
        return Ok(());
    }
    let mut voters = ghost.configurations.get(under).voter_sets().flatten();
    let lacks = |voter: &&u32| !ghost.node(**voter).durable_log.holds(index, committed.mark);
    let node = voters.find(lacks).copied().expect("a majority of the voters lacks it");
    let step = Step { at, node };
    Err(too_few(ghost, step, "copies-lost", under, index, committed.mark))
}

#[cold]
fn too_few(
    ghost: &Ghost,
    step: Step,
    rule: &'static str,
    under: ConfigurationId,
    index: u64,
    mark: LogPosition,
) -> Box<Violation> {
    let holders_of = |voters: &[u32]| -> Vec<u32> {
        let holds = |voter: &u32| ghost.node(*voter).durable_log.holds(index, mark);
        voters.iter().copied().filter(holds).collect()
    };
    let short = ghost
        .configurations
        .get(under)
        .voter_sets()
        .find(|voters| holders_of(voters).len() < majority(voters));
    let voters = short.expect("a voter set without a majority of copies was found");
    let holders = holders_of(voters);
    let copies = match holders.len() {
        0 => "on no voter's disk".to_owned(),
        _ => format!("durable only on {}", names(holders)),
    };
    let message = format!(
        "entry {index} of term {} is committed, but it is {copies}; a majority of {} is {}.",
        mark.term,
        names(voters.iter().copied()),
        majority(voters)
    );
    step.broken(INFO.name, rule, message)
        .at_index(index)
        .with_nodes(voters.iter().copied())
}
