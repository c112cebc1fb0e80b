//! An acknowledgement is true when it leaves: the node's disk holds the term, and the leader's log up to the index
//! (Raft figure 2: "updated on stable storage before responding to RPCs").
//!
//! `leader-progress` and `committed-durable` notice a false one only if it arrives before the disk has caught up. An
//! acknowledgement that leaves after the disk has entered a later term is not checked, since that term's leader may
//! have replaced the entries.

use super::PropertyInfo;
use super::election_safety::ElectionSafety;
use super::ghost::{Ghost, LogPosition};
use super::names::{describe_entry, ends_at};
use super::observation::Role;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "acknowledged-durable",
    about: "a node acknowledges only the log of its term's leader, and only once the entries and the term are durable",
    source: "Raft figure 2 and section 5.3; thesis section 3.8",
};

/// An acknowledgement as it leaves a node.
#[derive(Clone, Copy, Debug)]
pub struct Acknowledgement {
    pub leader: u32,
    pub term: u64,
    pub index: u64,
}

impl Acknowledgement {
    /// Returns a violation whose message says that the node sent this acknowledgement, and goes on with `although`.
    #[cold]
    pub fn refute(self, step: Step, property: &'static str, rule: &'static str, although: &str) -> PropertyResult {
        let Self { leader, term, index } = self;
        let what = match index {
            0 => "a message of".to_owned(),
            _ => format!("entry {index} to"),
        };
        let node = step.node;
        let message = format!("n{node} acknowledged {what} n{leader} in term {term}, although {although}.");
        let violation = step.broken(property, rule, message);
        Err(violation.in_term(term).at_index(index).with_nodes([leader]))
    }
}

/// Checks an acknowledgement that the node sent.
#[inline]
pub fn sent(ghost: &Ghost, winners: &ElectionSafety, step: Step, sent: Acknowledgement) -> PropertyResult {
    let Acknowledgement { leader, term, index } = sent;
    let node = ghost.node(step.node);
    let refute = |rule, although: String| sent.refute(step, INFO.name, rule, &although);
    if node.durable.term < term {
        return refute("term-not-durable", format!("its disk holds term {}", node.durable.term));
    }
    // etcd answers a deposed leader with an acknowledgement of nothing, to tell it of the term.
    if node.durable.term > term || index == 0 {
        return Ok(());
    }
    // A crashed leader's log is still the one that it had sent.
    let source = ghost.node(leader);
    let source = (source.role == Role::Leader && source.role_term == term).then_some(&source.log);
    if source.is_none()
        && let Some(winner) = winners.winner(term).filter(|winner| *winner != leader)
    {
        return refute("not-the-leader", format!("n{winner} has won that term"));
    }
    let disk = &node.durable_log;
    // A node may vouch for what it knows to be committed, whatever the leader has sent. But in a later term it may have
    // learnt of another entry's commit while this acknowledgement waited for its sync.
    let is_on_disk = || ghost.committed_mark(index).is_none_or(|mark| disk.holds(index, mark));
    let mark = match source {
        _ if index <= node.commit && (node.term == term || is_on_disk()) => ghost.committed_mark(index),
        Some(log) if index > log.last() => {
            return refute("other-log", format!("the log of n{leader} {}", ends_at(log.last())));
        }
        Some(log) => log.mark(index).or_else(|| ghost.committed_mark(index)),
        // The leader's log is gone. Within the term, the node's own log has not changed up to the index.
        None => node.log.mark(index).filter(|_| node.term == term),
    };
    match mark {
        Some(mark) if !disk.holds(index, mark) => refute_entry(ghost, step, sent, mark),
        None if disk.last() < index => refute(EARLY, format!("the log on its disk {}", ends_at(disk.last()))),
        _ => Ok(()),
    }
}

const EARLY: &str = "acknowledged-early";

/// Tells an entry that is not durable yet from one that the node does not have at all.
#[cold]
fn refute_entry(ghost: &Ghost, step: Step, sent: Acknowledgement, mark: LogPosition) -> PropertyResult {
    let (node, index) = (ghost.node(step.node), sent.index);
    if node.term == sent.term && !node.log.holds(index, mark) {
        let held = describe_entry(&node.log, index, mark);
        let although = format!("that entry is of term {} and its own log {held}", mark.term);
        return sent.refute(step, INFO.name, "other-log", &although);
    }
    let although = format!("the log on its disk {}", describe_entry(&node.durable_log, index, mark));
    sent.refute(step, INFO.name, EARLY, &although)
}
